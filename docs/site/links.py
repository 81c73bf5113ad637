# SPDX-License-Identifier: Apache-2.0
"""Links the pages to each other, and adds the files that they refer to."""
import os.path
import re
from pathlib import Path
from urllib.parse import unquote, urlsplit

from bs4 import NavigableString, Tag

from pages import HEADINGS, Page, one_line, read_page

PLAYGROUND_URL = "playground/index.html"
MANUAL = re.compile(r"((?:mount\.)?raftfs[\w.-]*)\((\d)\)")
MAN_COMMAND = re.compile(r"man (?:(\d) )?([\w.-]+)")
# A mention publishes only documents and the Raft core, which the lessons explain. Any other file
# needs a link, because it could be private, like the secret of a cluster in Docker.
MENTIONED_FILE = re.compile(r"(?!build)\w[\w/-]*\.md|raft/\w+\.[ch]")


class Site:
    def __init__(self, paths: list[str]) -> None:
        self.pages = {path: read_page(path) for path in paths}
        # A manual is known under each name of its section NAME.
        self.manuals = {f"{name.text}({path[-1]})": path for path, page in self.pages.items()
                        if page.kind == "manual" for name in page.body.select(".names .Nm")}
        self.pictures: dict[str, str] = {}  # the path for each URL
        self.errors: list[str] = []
        self.unlinked = list(paths)
        while self.unlinked:
            path = self.unlinked.pop()
            if self.pages[path].kind != "source":
                self.rewrite_links(path)
                self.link_code(path)
                self.link_manuals(path)

    def page(self, path: str) -> Page:
        if path not in self.pages:
            self.pages[path] = read_page(path)
            self.unlinked.append(path)
        return self.pages[path]

    def href(self, origin: str, target: str, anchor: str = "") -> str:
        """Returns the link from one file's page to another's, or notes why there is none."""
        if target.endswith(PLAYGROUND_URL):
            url = PLAYGROUND_URL
        elif target.startswith(("../", "/")) or not os.path.isfile(target):
            self.errors.append(f"{origin}: the repository has no file {target}")
            return ""
        elif target.endswith((".png", ".svg")):
            url = target.removeprefix("docs/")
            self.pictures[url] = target
        else:
            url = self.page(target).url
            if anchor and not self.page(target).body.find(id=unquote(anchor)):
                self.errors.append(f"{origin}: {target} has no anchor #{anchor}")
        url = os.path.relpath(url, Path(self.pages[origin].url).parent)
        return f"{url}#{anchor}" if anchor else url

    def new_link(self, origin: str, target: str, anchor: str = "") -> Tag:
        return self.pages[origin].body.new_tag("a", href=self.href(origin, target, anchor))

    def rewrite_links(self, path: str) -> None:
        for tag in self.pages[path].body.select("a[href], img[src]"):
            attribute = "href" if tag.name == "a" else "src"
            url = urlsplit(tag[attribute])
            if not url.scheme and not url.netloc:
                target = os.path.normpath(Path(path).parent / unquote(url.path))
                tag[attribute] = self.href(path, target if url.path else path, url.fragment)
            elif tag.name == "img":
                self.errors.append(f"{path}: the picture {tag['src']} is on another host")

    def link_code(self, path: str) -> None:
        """Links `man 7 raftfs`, `make playground` and `raft/core/extensions/repair.c`."""
        for code in self.pages[path].body.select("code, .Pa"):
            target = mentioned_file(one_line(code.text), self.manuals)
            if target and target != path and can_link(code):
                code.wrap(self.new_link(path, target))

    def link_manuals(self, path: str) -> None:
        """Links raftfs(7). The manuals of other programs are not on the site."""
        for text in filter(can_link, self.pages[path].body(string=MANUAL)):
            end = 0
            for match in MANUAL.finditer(text):
                target = self.manuals.get(match[0], f"man/{match[1]}.{match[2]}")
                anchor = cited_section(self.pages[target], match) if target in self.pages else ""
                link = self.new_link(path, target, anchor)
                link.string = match[0]
                text.insert_before(text[end:match.start()], link)
                end = match.end()
            text.replace_with(text[end:])


def can_link(node: Tag | NavigableString) -> bool:
    """A comment has no text."""
    return bool(node.text) and not node.find_parent(["a", "pre", *HEADINGS])


def mentioned_file(code: str, manuals: dict[str, str]) -> str | None:
    if code == "make playground":
        return PLAYGROUND_URL
    if command := MAN_COMMAND.fullmatch(code):
        names = [f"{command[2]}({section})" for section in command[1] or "8257"]  # as man(1)
        return next((manuals[name] for name in names if name in manuals), None)
    return code if MENTIONED_FILE.fullmatch(code) and os.path.isfile(code) else None


def cited_section(manual: Page, mention: re.Match[str]) -> str:
    """Returns the anchor for "READS in raftfs(7)" or "raftfs(7), READS", or an empty string."""
    before = one_line(mention.string[:mention.start()])
    after = one_line(mention.string[mention.end():])
    for heading in sorted(manual.body(HEADINGS, id=True), key=lambda h: -len(h.text)):
        name = rf'["“]?\b{re.escape(one_line(heading.text))}\b["”]?'
        if re.search(f"{name} (in|of)$", before) or re.match(f"(,|,? ?under) {name}", after):
            return str(heading["id"])
    return ""
