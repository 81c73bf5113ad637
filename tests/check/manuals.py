# SPDX-License-Identifier: Apache-2.0
"""The checks of manuals.sh, to be run in the root of the sources."""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

MANUALS = {path.name: path.read_text() for path in sorted(Path("man").glob("*.[1-8]"))}
# A section is cited in capitals or in quotes, followed by "in" and its manual.
CITATION = re.compile(r'(?:"([A-Z][^"]{2,60})"|\b([A-Z_]{3,}(?: [A-Z_]+)*))'
                      r' in \[?(raftfs[a-z.-]*)\((\d)\)')
OLD = re.compile(r"\blevel \d|(?<![\d.])0\.\d+\.\d(?!\.?\d)", re.IGNORECASE)


def plain(text: str) -> str:
    """Return one line, in which roff and Markdown cite a manual alike."""
    text = re.sub(r"(?m)^\.Dq (.*)", r'"\1"', text)
    text = " ".join(re.sub(r"(?m)^\.Xr (\S+) (\d)", r"\1(\2)", text).split())
    return re.sub(r"`man (\d) (\S+)`", r"\2(\1)", text)


def has_section(manual: str, title: str) -> bool:
    return title.lower() in re.findall(r"(?m)^\.s[hs] (.*)", MANUALS.get(manual, "").lower())


def missing_sections(text: str) -> Iterator[str]:
    for quoted, capitals, name, number in CITATION.findall(plain(text)):
        if not has_section(f"{name}.{number}", quoted or capitals):
            yield f'{name}({number}) has no section "{quoted or capitals}"'


def complaints() -> Iterator[str]:
    for planted in ("See NO\nSUCH in\n.Xr raftfs 7 .", 'See "No such" in `man 7\nraftfs`.'):
        if not any(missing_sections(planted)):
            yield f"a planted citation was not found: {planted}"
    for pattern in ("man/*.[1-8]", "*.md", "docs/*.md", "docker/*.md"):
        for path in sorted(Path().glob(pattern)):
            yield from (f"{path}: {each}" for each in missing_sections(path.read_text()))
    for name, text in MANUALS.items():
        for title in re.findall(r"(?m)^\.Sx (.*?)(?: [.,;)])*$", text):
            if not has_section(name, title):
                yield f'man/{name} has no section "{title}"'
        if name != "raftfsctl-upgrade.8":
            for words in OLD.findall(plain(text)):
                yield f'man/{name}: "{words}" belongs in raftfsctl-upgrade(8)'
    listed = re.findall(r"A problem is about ([^;]*)", MANUALS["raftfsctl.8"])[0]
    source = Path("fs/control/health.c").read_text()
    for check in re.findall(r'\{"(\w+)", .*, (?:true|false)\}', source):
        if check not in re.findall(r"\w+", listed):
            yield f'man/raftfsctl.8 does not name the check "{check}" of health'


if __name__ == "__main__":
    sys.exit("\n".join(complaints()) or None)
