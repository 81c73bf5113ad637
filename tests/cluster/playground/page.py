# SPDX-License-Identifier: Apache-2.0
"""Operates the playground in a browser, as a visitor does."""
import os
from pathlib import Path

from browser import Browser


class Page(Browser):
    def open(self, story: str) -> None:
        self.evaluate(f"location.hash = '{story}'")
        self.wait_for(f"document.querySelector('[aria-current=true]').hash === '#{story}'")

    def open_paused(self, story: str) -> None:
        self.open(story)
        self.press("reset")

    def press(self, *actions: str) -> None:
        for action in actions:
            self.click(f"[data-do='{action}']")

    def repeat(self, action: str, until: str) -> None:
        """Presses a button until an element matches the selector."""
        assert self.evaluate(f"""{{
            const find = selector => document.querySelector(selector);
            for (let i = 0; i < 500 && !find(`{until}`); i++)
                find("[data-do={action}]").click();
            find(`{until}`) !== null
        }}"""), f"never saw {until}: {self.texts('#history li')}"

    def commit(self, node: int, index: int) -> None:
        self.repeat("step", f"#log-{node} [title='Entry {index}: committed']")

    def finish(self, name: str) -> None:
        self.repeat("next", "[data-do=onward]")
        if directory := os.environ.get("SCREENSHOTS"):
            self.screenshot(Path(directory, f"{name}.png"))

    def log(self, node: int, state: str = "entry") -> str:
        return " ".join(self.texts(f"#log-{node} .{state} b"))

    def has_said(self, words: str) -> None:
        said = self.texts("#narration, #history li")
        assert any(words in line for line in said), f"{words!r} is not in {said}"

    def skip(self, chapters: int) -> None:
        """The first click plays a chapter, and the second one skips to its end."""
        self.evaluate(f"""for (let i = 0; i < {2 * chapters}; i++)
            document.querySelector("[data-do=next]").click()""")

    def choose_bug(self, bug: str) -> None:
        self.evaluate(f"""{{
            const menu = document.getElementById("bug-menu");
            menu.value = "{bug}";
            menu.dispatchEvent(new Event("change", {{bubbles: true}}));
        }}""")

    def client(self) -> str:
        return ", ".join(self.texts("#client text"))

    def is_in_sight(self, selector: str) -> bool:
        return bool(self.evaluate(f"""{{
            const box = document.querySelector("{selector}").getBoundingClientRect();
            box.height > 0 && box.top >= 0 && box.bottom <= innerHeight && box.right <= innerWidth
        }}"""))
