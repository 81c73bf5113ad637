# SPDX-License-Identifier: Apache-2.0
"""Converts one file of the repository to HTML. All paths are relative to its root."""
import html
import re
import subprocess
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from bs4 import BeautifulSoup, Tag
from markdown_it import MarkdownIt

HEADINGS = ["h1", "h2", "h3", "h4"]
# The documents are in GitHub's dialect. The parser of MkDocs would flatten their nested lists.
MARKDOWN = MarkdownIt("commonmark").enable(["table", "strikethrough"])


@dataclass
class Page:
    kind: str  # guide, manual or source
    url: str  # relative to the root of the site
    title: str
    body: BeautifulSoup


def one_line(text: str) -> str:
    return " ".join(text.split())


def anchor_items(items: list[Tag]) -> None:
    """Lets the search lead to these rows of tables or terms of lists."""
    for number, item in enumerate(items):
        item["id"] = f"Item-{number}"


def guide_url(path: str) -> str:
    if path == "README.md":
        return "index.html"
    # Some filesystems could not keep SECURITY.md and docs/security.md in one directory.
    name = path.removeprefix("docs/") if path.startswith("docs/") else f"project/{path}"
    return name.removesuffix(".md").replace("README", "index") + ".html"


def read_guide(path: str) -> Page:
    """Headings get the same anchors as on GitHub, so that a link works in both places."""
    body = BeautifulSoup(MARKDOWN.render(Path(path).read_text()), "html.parser")
    uses: Counter[str] = Counter()
    for heading in body(HEADINGS):
        anchor = re.sub(r"[^\w -]", "", heading.text.lower()).replace(" ", "-")
        heading["id"] = f"{anchor}-{uses[anchor]}" if uses[anchor] else anchor
        uses[anchor] += 1
    anchor_items([row.td for row in body("tr") if row.td and row.td.text])
    return Page("guide", guide_url(path), body.h1.text if body.h1 else path, body)


def read_manual(path: str) -> Page:
    title = "{}({})".format(*Path(path).name.rsplit(".", 1))
    text = subprocess.check_output(["mandoc", "-Thtml", "-Ofragment", path], text=True)
    body = BeautifulSoup(f"<h1>{title}</h1>{text}", "html.parser")
    body.section["class"] = "names"
    for margin in body.select(".head, .foot, #NAME"):
        margin.decompose()
    for heading in body(HEADINGS, class_=True):
        heading.name = "h2" if "Sh" in heading["class"] else "h3"
    # mdoc(7) has no header rows, so the manuals set the first row in bold.
    for row in body.select(".Bl-column > tr:first-child"):
        if all(cell.select_one(".Sy") for cell in row("td") if cell.text.strip()):
            for cell in row("td"):
                cell.name = "th"
    # An .Xr becomes plain text, which links.py treats like a mention in a guide.
    for link in body.select("a.Xr, a.In, a.permalink"):
        link.unwrap()
    body.smooth()
    anchor_items(body("dt", id=False))
    return Page("manual", f"{path}.html", title, body)


def read_source(path: str) -> Page:
    text = f"<h1>{html.escape(path)}</h1><pre>{html.escape(Path(path).read_text())}</pre>"
    return Page("source", f"source/{path}.html", path, BeautifulSoup(text, "html.parser"))


def read_page(path: str) -> Page:
    if path.endswith(".md"):
        return read_guide(path)
    return read_manual(path) if path.startswith("man/") else read_source(path)


def search_entries(page: Page) -> list[dict[str, str]]:
    """Each section is an entry, and so is each row of a guide and each option of a manual."""
    entries = [{"url": page.url, "page": page.title, "heading": "", "text": ""}]

    def add_children(parent: Tag, entry: dict[str, str]) -> None:
        for node in parent.children:
            if not node.name:
                entry["text"] += node.text
            elif node.name in (*HEADINGS[1:], "dt", "td") and node.get("id"):
                entry = {"url": f"{page.url}#{node['id']}", "page": page.title,
                         "heading": one_line(node.text), "text": ""}
                entries.append(entry)
            elif node.name not in ("h1", "thead"):
                entry["text"] += " | " if node.name == "td" and entry["text"].strip() else ""
                add_children(node, entry)

    add_children(page.body, entries[0])
    return [{**entry, "text": one_line(entry["text"])} for entry in entries]
