# SPDX-License-Identifier: Apache-2.0
"""Tells a finding as a story."""
from history import NEVER, Call
from plan import to_story
from shrink import Example


def outcome_of(call: Call) -> str:
    parts = [f"value {call.value}"] * (call.verb in ("write", "store", "commit"))
    if call.error:
        parts.append(call.error)
    elif call.verb == "fork":
        parts.append(call.result.name)
    elif call.result is not None:
        parts.append(f"inode {call.result}" if call.verb == "open" else str(call.result))
    return " -> " + ", ".join(parts) if parts else ""


def tell(example: Example) -> str:
    history, finding = example.history, example.finding
    start = history.calls[0].begin
    lines = [(moment, f"{moment - start:7.3f}          *** {text}")
             for moment, text in example.faults]
    told = set()
    for call in history.calls:
        if call.process.name[0] == "z" and call is not finding.call:  # reads the final tree
            result = call.verb, call.inode, outcome_of(call)
            if call.begin < history.quiet or call.verb not in ("read", "query") or result in told:
                continue
            told.add(result)
        end = "never" if call.end == NEVER else f"{call.end - start:.3f}"
        mark = "   <=== " + finding.kind if call is finding.call else ""
        inode = f" (inode {call.inode})" * (call.process.name[0] == "z" and call.inode != 0)
        lines.append((call.begin, f"{call.begin - start:7.3f} {end:>7}  {call}{inode}"
                      f"{outcome_of(call)}{mark}"))
    for episode in history.episodes:
        facts = ", ".join(f"{fact} n{node}" for fact, node in sorted(episode.facts))
        lines.append((episode.end, f"{episode.end - start:7.3f}          *** over: {facts}"))
    health = {f"health of n{node}: {line}" for node, text in history.health.items()
              for line in text.splitlines() if f"{history.directory}/" in line}
    return "\n".join([line for _, line in sorted(lines)] + sorted(health)
                     + [finding.text] * bool(finding.text)
                     + [f"repeat it with: STORY='{to_story(example.plan)}' tests/posix/checker.sh"])
