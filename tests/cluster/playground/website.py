# SPDX-License-Identifier: Apache-2.0
"""The cases of website.sh. Browser fails a case whose page loads anything from a network."""
import json
import os
import re
import shutil
import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Iterator
from urllib.parse import unquote, urlsplit

from browser import Browser

SITE = Path(os.environ["BUILD"], "site").resolve()
PLAYGROUND = SITE / "playground/index.html"
DESKTOP, PHONE = (1366, 768), (360, 740)


class Reader(Browser):
    """Waits for a new page by its events, because a script fails if its page is replaced."""

    url = ""
    is_loaded = False

    def receive(self) -> Any:
        message = super().receive()
        if message.get("method") == "Page.frameNavigated":
            frame = message["params"]["frame"]
            self.url, self.is_loaded = frame["url"] + frame.get("urlFragment", ""), False
        elif message.get("method") == "Page.loadEventFired":
            self.is_loaded = True
        return message

    @contextmanager
    def arriving_at(self, url: str) -> Iterator[None]:
        self.url = ""
        yield
        while self.url in ("", "about:blank") or not self.is_loaded:
            self.receive()
        assert self.url.endswith(url), f"arrived at {self.url} instead of {url}"
        # Chromium ignores the mouse and the keyboard until it has drawn the page.
        self.evaluate("new Promise(r => requestAnimationFrame(() => requestAnimationFrame(r)))")

    def load(self, path: Path) -> None:
        with self.arriving_at(path.as_uri()):
            self.call("Page.navigate", url=path.as_uri())


def hrefs(page: Reader, selector: str) -> list[str]:
    return list(page.evaluate(
        f"[...document.querySelectorAll({json.dumps(selector)})].map(a => a.href)"))


def search(page: Reader, words: str) -> list[str]:
    page.click("#Site-query")
    page.evaluate("document.activeElement.select()")
    page.call("Input.insertText", text=words)
    page.wait_for("!document.getElementById('Site-results').hidden")
    return [url.removeprefix(f"{SITE.as_uri()}/") for url in hrefs(page, "#Site-results a")]


def press(page: Reader, key: str, text: str = "") -> None:
    page.call("Input.dispatchKeyEvent", type="keyDown", key=key, text=text,
              windowsVirtualKeyCode=13 if key == "Enter" else 0)


def examine(page: Reader, path: Path) -> set[str]:
    """Checks how one page is shown, and returns its anchors."""
    page.load(path)
    assert page.evaluate("document.styleSheets.length && document.title"), f"{path} is bare"
    assert page.evaluate("[...document.images].every(i => i.naturalWidth)"), f"{path}: a picture"
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth"), f"{path} is wide"
    if path == PLAYGROUND:
        return set(page.evaluate("ALL_STORIES.map(story => story.id)"))
    cut = page.evaluate("""[...document.querySelectorAll('.scrolls')]
        .filter(e => e.scrollWidth > e.clientWidth).map(e => e.querySelector('tr').innerText)""")
    assert not cut, f"{path}: these tables hide a column: {cut}"
    plain = page.evaluate("""{
        const text = document.querySelector('main').cloneNode(true);
        text.querySelectorAll('a[href], pre, h1, h2, h3').forEach(e => e.remove());
        text.textContent
    }""")
    assert not (names := re.findall(r"raftfs[\w.-]*\(\d\)", plain)), f"{path}: no link to {names}"
    anchors = page.evaluate("[...document.querySelectorAll('[id]')].map(e => e.id)")
    assert len(anchors) == len(set(anchors)), f"{path} has an anchor twice"
    return set(anchors)


def every_link_leads_to_a_page_that_fits_a_phone(page: Reader) -> None:
    search(page, "raftfs")
    results = page.evaluate("entries.map(entry => new URL(entry.url, location).href)")
    page.resize(*PHONE)
    anchors: dict[Path, set[str]] = {}

    def follow(origin: str, urls: list[str]) -> None:
        for url in map(urlsplit, set(urls)):
            if url.scheme in ("http", "https", "mailto"):
                continue
            path = Path(unquote(url.path))
            broken = f"{origin} has a broken link to {url.geturl()}"
            if path not in anchors:
                assert path.is_file() and SITE in path.parents, broken
                anchors[path] = examine(page, path) | {""}
                follow(str(path), hrefs(page, "a[href]"))
            assert unquote(url.fragment) in anchors[path], broken

    follow("this test", [(SITE / "index.html").as_uri()])
    wanted = {SITE / f"{path}.html" for path in Path("man").glob("*.[0-9]")}
    wanted |= {SITE / f"{path.stem}.html" for path in Path("docs").glob("*.md")}
    wanted |= set(SITE.rglob("*.html"))
    assert wanted == set(anchors), f"no link leads to {wanted - set(anchors)}"
    follow("the search", results)
    print(f"  {len(anchors)} pages, {len(results)} entries of the search")


def search_finds_guides_and_manuals(page: Reader) -> None:
    page.load(SITE / "man/raftfs.7.html")
    assert "man/raftfs.8.html#keep-mount" in search(page, "--keep-mount")[:3]
    assert "recipes.html#run-a-cron-job-on-one-node" in search(page, "Cron job")[:3]
    assert search(page, "key-value")[0] == "key-value.html"
    assert search(page, "raftfsctl-run(8)")[0] == "man/raftfsctl-run.8.html"
    assert any(url.startswith("programs.html#Item-") for url in search(page, "postfix")[:3])
    assert search(page, "<b>[(*\\ xyzzy") == []
    assert page.texts("#Site-results") == ["No results"]


def search_works_by_keyboard(page: Reader) -> None:
    press(page, "/", "/")
    assert page.evaluate("[document.activeElement.id, query.value]") == ["Site-query", ""]
    for arrows, chosen in (0, 0), (2, 1):
        page.load(SITE / "tutorial.html")
        found = search(page, "--cooldown")
        for _ in range(arrows):
            press(page, "ArrowDown")
        with page.arriving_at(found[chosen]):
            press(page, "Enter", "\r")
        assert page.evaluate("""document.querySelector(':target').getBoundingClientRect().top >=
            document.querySelector('header').offsetHeight"""), "the header covers the result"


def phone_reaches_the_menu_and_the_playground(page: Reader) -> None:
    page.resize(*PHONE)
    page.click("#Site-toggle")
    with page.arriving_at("tutorial.html"):
        page.click("#Site-menu [href='tutorial.html']")
    with page.arriving_at("playground/index.html"):
        page.click("header [href^=playground]")
    with page.arriving_at("site/index.html"):
        page.click("header [href='../index.html']")


def link_back_covers_nothing_in_the_playground(page: Reader) -> None:
    page.load(PLAYGROUND)
    for size in (1280, 720), DESKTOP, (1440, 790), (1920, 1080), (1024, 768), PHONE:
        page.resize(*size)
        covered = page.evaluate("""{
            const link = document.querySelector("header a").getBoundingClientRect();
            const overlaps = box => box.left < link.right && link.left < box.right &&
                box.top < link.bottom && link.top < box.bottom;
            [...document.querySelectorAll("header :not(a), nav > *, #short-menu, main")]
                .filter(e => overlaps(e.getBoundingClientRect())).map(e => e.tagName)
        }""")
        assert not covered, f"at {size}, the link to the documentation covers {covered}"


def build_with(root: Path, readme: str) -> subprocess.CompletedProcess[str]:
    """Builds a site of this README and one manual."""
    shutil.copytree("docs/site", root / "docs/site")
    for name in "man/raftfs.7", "raft/core/raft.h", "docker/secret":
        (root / name).parent.mkdir()
        (root / name).write_text("#include <stdint.h>")
    (root / "man/raftfs.7").write_text(
        ".Dd\n.Dt RAFTFS 7\n.Os\n.Sh NAME\n.Nm raftfs ,\n.Nm raftfs-alias\n.Nd test\n"
        ".Sh OLD READS\n.Sx OLD READS ,\n.Xr raftfs-alias 7 ,\n.Xr open 2\n")
    (root / "README.md").write_text(readme)
    return subprocess.run(
        ["mkdocs", "build", "--config-file=docs/site/mkdocs.yml", f"--site-dir={root}/site"],
        env={**os.environ, "PYTHONPATH": "docs/site", "PLAYGROUND": str(PLAYGROUND)},
        cwd=root, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def mentions_become_links(page: Reader) -> None:
    with tempfile.TemporaryDirectory(prefix="raftfs-test.") as root:
        site = Path(root, "site")
        built = build_with(Path(root), "# A\n- raftfs(7), open(2), `man raftfs`, `docker/secret`\n"
                           "  - OLD\n    READS in raftfs(7), `raft/core/raft.h` "
                           "<!-- raftfs(9) -->\n")
        assert built.returncode == 0, built.stdout
        manual = (site / "man/raftfs.7.html").as_uri()
        source = site / "source/raft/core/raft.h.html"
        page.load(site / "index.html")
        assert hrefs(page, "main > ul > li > a") == [manual, manual]
        assert hrefs(page, "main li li a") == [f"{manual}#OLD_READS", source.as_uri()]
        page.load(site / "man/raftfs.7.html")
        assert hrefs(page, "main p a") == [f"{manual}#OLD_READS", manual]
        page.load(source)
        assert page.texts("pre") == ["#include <stdint.h>"]


def broken_links_fail_the_build(_: Reader) -> None:
    with tempfile.TemporaryDirectory(prefix="raftfs-test.") as root:
        built = build_with(Path(root), "# A\n[b](gone) [c](#c) raftfs(9) ![d](//localhost/d.png)")
    assert built.returncode != 0
    for error in "no file gone", "no anchor #c", "no file man/raftfs.9", "is on another host":
        assert error in built.stdout, built.stdout


CASES = [
    search_finds_guides_and_manuals,
    search_works_by_keyboard,
    phone_reaches_the_menu_and_the_playground,
    link_back_covers_nothing_in_the_playground,
    mentions_become_links,
    broken_links_fail_the_build,
    every_link_leads_to_a_page_that_fits_a_phone,
]


def main() -> None:
    cases = [case for case in CASES if os.environ.get("ONLY", "") in ("", case.__name__)]
    assert cases, "ONLY names no case"
    with tempfile.TemporaryDirectory(prefix="raftfs-test.", ignore_cleanup_errors=True) as profile:
        page = Reader(profile)
        try:
            for case in cases:
                print(case.__name__, flush=True)
                page.resize(*DESKTOP)
                page.load(SITE / "index.html")
                case(page)
        finally:
            page.close()


if __name__ == "__main__":
    main()
