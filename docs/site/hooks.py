# SPDX-License-Identifier: Apache-2.0
"""The hooks by which MkDocs gets its pages from the whole repository. It runs in the root."""
import json
import os.path
from glob import glob
from pathlib import Path
from typing import Any

from bs4 import Tag
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File

from links import PLAYGROUND_URL, Site
from pages import HEADINGS, Page, one_line, search_entries

SHORT_CELL_CHARACTERS = 40  # a longer text is hard to read in a narrow column
pages: dict[str, Page] = {}  # by URL


def menu_of(sections: dict[str, list[Any]]) -> dict[str, tuple[str, str | None]]:
    """Returns the section and the label for each path. The first pattern that matches counts."""
    menu: dict[str, tuple[str, str | None]] = {}
    for section, items in sections.items():
        for item in items:
            [(label, pattern)] = item.items() if isinstance(item, dict) else [(None, item)]
            for path in sorted(glob(pattern)):
                menu.setdefault(path, (section, label))
    return menu


def markdown_name(url: str) -> str:
    """MkDocs applies the theme only to files that are named like Markdown."""
    return url.removesuffix(".html") + ".md"


def on_files(files: Any, config: Any) -> None:
    menu = menu_of(config.extra["menu"])
    site = Site(list(menu))
    if site.errors:
        raise PluginError("\n".join(["Correct these links:", *sorted(site.errors)]))
    pages.update({page.url: page for page in site.pages.values()})

    paths = {markdown_name(page.url): path for path, page in site.pages.items()}
    for name, path in (paths | site.pictures).items():
        file = File(name, config.docs_dir, config.site_dir, use_directory_urls=False)
        file.abs_src_path = os.path.abspath(path)
        files.append(file)

    sections: dict[str, list[dict[str, str]]] = {}
    for path, (section, label) in menu.items():
        page = site.pages[path]
        sections.setdefault(section, []).append({label or page.title: markdown_name(page.url)})
    config.nav = [{section: items} for section, items in sections.items()]


def on_page_markdown(_markdown: str, **_: object) -> str:
    return ""  # pages.py has converted it


def prepare_cells(table: Tag) -> None:
    """Prepares for a narrow screen, on which assets/site.js may stack the cells of each row."""
    labels = [one_line(header.text) for header in table("th")]
    for row in table("tr"):
        for cell, label in zip(row("td")[1:], labels[1:]):
            cell["data-label"] = label
    for cell in table("td"):
        if len(one_line(cell.text)) > SHORT_CELL_CHARACTERS:
            cell["class"] = "prose"


def on_page_content(_html: str, page: Any, **_: object) -> str:
    ours = pages[page.file.dest_uri]
    body = ours.body
    page.meta = {"kind": ours.kind, "title": ours.title, "headings": body(["h2", "h3"])}
    for table in body("table"):
        prepare_cells(table)
        table.wrap(body.new_tag("div", attrs={"class": "scrolls"}))
    for heading in body(HEADINGS[1:]):
        heading.append(body.new_tag("a", attrs={
            "class": "anchor", "href": f"#{heading['id']}", "aria-label": "Link to this section"}))
    return str(body)


def copy_playground(source: Path, target: Path) -> None:
    back = '<a href="../index.html" style="margin-left: auto">Documentation</a>'
    target.parent.mkdir(exist_ok=True)
    target.write_text(source.read_text().replace("</header>", f"{back}</header>", 1))


def on_post_build(config: Any) -> None:
    copy_playground(Path(config.extra["playground"]), Path(config.site_dir, PLAYGROUND_URL))
    entries = [entry for page in pages.values() if page.kind != "source"
               for entry in search_entries(page)]
    Path(config.site_dir, "entries.js").write_text(f"setEntries({json.dumps(entries)});\n")
