# SPDX-License-Identifier: Apache-2.0
"""Takes the picture of the playground for the README: a leader is cut off with an entry that it
cannot commit, and its successor replicates a write. `make picture` runs this.

usage: picture.py PAGE PICTURE"""
import sys
import tempfile
from pathlib import Path

from page import Page

STYLE = """
    body { padding: 8px; font-family: "DejaVu Sans"; }
    header, footer, #short-menu, #story, h2 small, .column > :not(:first-child) { display: none; }
    .column > * { flex: 1; }
    #network { max-height: 310px; }
    #narration { height: 36px; }"""


def stage(page: Page) -> None:
    page.open("failover")
    page.press("isolate 1", "write 1")
    page.commit(2, 3)
    leader = page.texts(".node.leader .name")[-1][1:]
    page.press(f"write {leader}")
    page.commit(5, 4)
    page.repeat("step", "#messages:not(:has(.dot))")
    page.press(f"write {leader}")
    page.evaluate("player.toggle(); player.advance(300); player.toggle(); draw()")


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="raftfs-test.", ignore_cleanup_errors=True) as profile:
        page = Page(profile)
        try:
            page.resize(1100, 700)
            page.load(Path(sys.argv[1]).resolve())
            page.evaluate(f"document.querySelector('style').append(`{STYLE}`)")
            stage(page)
            page.call("Emulation.setDeviceMetricsOverride", width=1100, deviceScaleFactor=1.25,
                      height=page.evaluate("document.body.offsetHeight"), mobile=False)
            page.screenshot(Path(sys.argv[2]))
        finally:
            page.close()


if __name__ == "__main__":
    main()
