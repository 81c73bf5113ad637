# SPDX-License-Identifier: Apache-2.0
"""The controls of the playground work, its stories end as they say, and each bug breaks an
invariant only while it is switched on. The argument is the HTML file."""
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

from page import Page

DOCS = Path(__file__).resolve().parents[3] / "docs"
SOURCES = DOCS / "playground"
DESKTOP, LAPTOP, PHONE = (1366, 900), (1366, 650), (375, 812)

# The number of nodes, what n1 has committed at the end, and a part of the narration.
STORIES = {
    "election": (3, "no-op", "becomes the leader of term 1"),
    "split-vote": (5, "no-op", "becomes the leader of term 2"),
    "replication": (3, "no-op x=1 x=2", "n1 commits entry 3, which a majority has saved"),
    "recovery": (3, "no-op x=1 no-op x=3", "drops entry 3 (x=2)"),
    "set-and-get": (3, "no-op x=1", "n3 answers the read with x=1"),
    "failover": (5, "no-op x=1 no-op x=2", "becomes the leader of term 2"),
    "snapshots": (3, "x=5", "n3 replaces its log up to index 5 with a snapshot"),
    "batching": (3, "no-op x=1 x=2 x=3 x=4 x=5 no-op", "n2 appends entries 2–6"),
    "membership": (4, "no-op x=1 config joint config", "n4 has caught up"),
}
BUGS = {
    "figure-8": "Leader completeness. A commit is lost: n1 committed entry 2 (x=1), "
                "but n5 leads term 4 without it.",
    "double-vote": "Election safety. Term 1 has two leaders: n1 and n5.",
    "forgotten-vote": "Election safety. Term 1 has two leaders: n1 and n3.",
    "blind-commit": "State machine safety. At index 2, n2 committed no-op of term 2, "
                    "but n1 committed x=1 of term 1.",
    "late-append": "Leader completeness. A commit is lost: n1 committed entry 3 (x=2), "
                   "but n2 leads term 2 without it.",
    "stale-read": "Linearizable reads. A read on n2 returned x=0, "
                  "although x=1 was committed before it began.",
}


def expect(got: object, wanted: object) -> None:
    assert got == wanted, f"expected {wanted!r}, got {got!r}"


def leader_that_is_cut_off_loses_its_entry(page: Page) -> None:
    page.open_paused("free-3")
    page.press("write 0")
    page.has_said("There is no leader")
    page.press("timeout 1")
    page.repeat("step", "#log-1.leader")
    page.press("write 1")
    page.commit(3, 2)
    expect([page.log(n, "committed") for n in (1, 2, 3)], ["no-op x=1"] * 3)
    page.press("cut 1 2", "cut 1 3", "write 1")
    page.commit(2, 3)
    expect(page.log(1), "no-op x=1 x=2")
    page.press("mend 1 2", "heal")
    page.commit(1, 3)
    expect(page.log(1), "no-op x=1 no-op")
    page.has_said("drops entry 3 (x=2)")
    expect(page.texts(".broken"), [])


def stories_end_as_they_say(page: Page) -> None:
    for story, (size, log, words) in STORIES.items():
        page.open(story)
        page.finish(story)
        expect((story, len(page.texts(".node")), page.log(1, "committed")), (story, size, log))
        page.has_said(words)
        expect(page.texts(".broken"), [])


def bugs_do_harm_only_when_switched_on(page: Page) -> None:
    for bug, verdict in BUGS.items():
        page.open(bug)
        page.press("bug")
        expect(page.texts(".broken"), [])
        page.finish(bug)
        expect(page.texts("#verdict"), [f"Broken: {verdict}"])
        page.press("bug")
        expect(page.texts("#verdict b, .broken"), ["All invariants hold."])


def verdict_follows_the_nodes_and_not_the_story(page: Page) -> None:
    page.open("double-vote")
    page.press("bug")
    page.finish("double-vote")
    page.press("chapter 2")
    expect(page.texts(".broken"), [])
    page.click("#messages li:last-child [data-do^=drop]")  # the duplicate
    page.repeat("step", "#log-5.leader")
    expect(page.texts(".broken"), [])

    page.press("reset", "next")
    page.wait_for("document.querySelector('[data-do=onward]') !== null")
    page.press("write 1", "write 5")
    expect(page.texts("#invariants .broken b"), ["Election safety", "Log matching"])


def step_back_undoes_and_allows_another_future(page: Page) -> None:
    page.open("replication")
    before = page.texts("#logs, #messages, #narration")
    page.press("write 1 5", "step", "crash 1", "back", "back", "back")
    expect(page.texts("#logs, #messages, #narration"), before)
    page.press("write 1")
    page.commit(3, 2)
    expect(page.log(3), "no-op x=1")


def nodes_crash_restart_and_join(page: Page) -> None:
    page.open("failover")
    page.press("select 2", "crash 2", "select 1", "compact 1", "add 1", "add 1")
    page.has_said("the previous membership change is not complete")
    page.commit(6, 5)
    expect((page.log(6, "snapshot"), page.log(2)), ("x=1", "no-op x=1"))
    page.press("select 2", "restart 2")
    page.commit(2, 5)


def messages_are_dropped_delayed_and_duplicated(page: Page) -> None:
    page.open_paused("free-3")
    page.press("timeout 1", "drop 1", "hold 2", "duplicate 2")
    expect(page.texts("#messages b"), ["n1 → n3"] * 2)
    page.commit(3, 1)
    page.press("release 2")
    page.repeat("step", ".message.votes.reply")
    page.has_said("n3 rejects n1’s pre-vote request for term 1, because it is already in term 1")


def cluster_runs_until_it_is_paused(page: Page) -> None:
    page.evaluate("document.getElementById('speed').value = 5")
    page.open("free-5")
    page.wait_for("document.querySelector('.node.leader') !== null")
    page.press("toggle")
    picture = "document.getElementById('network').innerHTML"
    before = page.evaluate(picture)
    for _ in range(3):
        page.evaluate("new Promise(requestAnimationFrame)")
    expect(page.evaluate(picture), before)


def random_clicks_raise_no_false_alarm(page: Page) -> None:
    page.open_paused("free-3")
    page.evaluate("""
        let seed = 1;
        const random = count => (seed = seed * 48271 % 2147483647) % count;
        for (let i = 0; i < 120; i++) {
            const buttons = document.querySelectorAll([
                "#actions :enabled", "#actions :enabled", "button.owner, #messages :enabled",
                "[data-do=heal], [data-do^=restart], .down .owner"][random(4)]);
            buttons[random(buttons.length)].click();
            for (let steps = random(20); steps > 0; steps--)
                player.step();
            draw();
        }""")
    assert len(page.texts(".entry.committed")) > 10, page.texts(".log")
    expect(page.texts(".broken"), [])


def node_that_loads_a_snapshot_refuses_to_compact(page: Page) -> None:
    page.open("replication")
    page.press("select 3", "isolate 3", "write 1 5")
    page.commit(1, 6)
    page.press("select 1", "compact 1", "select 3")
    page.repeat("step", "#messages:not(:has(.entries))")
    page.press("heal")
    page.repeat("step", "#messages [data-do^=duplicate]:disabled")  # the snapshot
    page.repeat("step", "#messages:not(:has(:disabled))")
    page.press("compact 3")
    expect(page.texts(".broken"), [])
    page.has_said("n3 is loading a snapshot")
    page.repeat("step", "#log-3 .snapshot")


def no_button_breaks_the_page_at_any_moment(page: Page) -> None:
    page.evaluate(Path(__file__).with_name("visitor.js").read_text())
    page.evaluate("pressAtRareMoments()")
    count = 12 if os.environ.get("LONG") else 2
    for seed in range(1, count + 1):
        page.evaluate(f"visit({seed}, 'correct')")
    for seed in range(1, count // 2 + 1):
        page.evaluate(f"visit({seed}, BUGS[{seed} % BUGS.length].patch)")
    page.evaluate("floodWithDuplicates()")


def vote_is_split(page: Page) -> None:
    page.open("split-vote")
    page.skip(2)
    expect(page.texts(".node.candidate .name, .node.leader .name"), ["n1", "n5"])
    expect(re.findall(r"term 1 · voted (n.)", " ".join(page.texts(".owner"))),
           ["n1", "n1", "n5", "n5"])
    expect(page.texts("#messages li"), ["None."])
    page.skip(2)
    winner, = page.texts(".node.leader .name")
    assert page.texts(".tale p")[0].startswith(f"{winner} wins term 2.")


def client_shows_what_it_was_told(page: Page) -> None:
    page.open("replication")
    expect(page.client(), "Client, no request yet")
    page.press("write 1")
    page.commit(1, 2)
    expect(page.client(), "Client: write x=1, confirmed by n1")
    page.press("back")
    expect(page.client(), "Client: write x=1, waiting for n1")
    page.press("crash 1")
    expect(page.client(), "Client: write x=1, outcome unknown")
    page.press("write 0")
    expect(page.client(), "Client: write, no leader")

    page.open("set-and-get")
    page.skip(1)
    for state in "waiting for n3", "n3 answers x=1", "failed":
        page.skip(1)
        expect(page.client(), f"Client: read, {state}")
        assert page.is_in_sight("#client .request")


def committed_entries_are_drawn_so_after_a_crash(page: Page) -> None:
    page.open("figure-8")
    page.finish("figure-8-correct")
    expect(page.log(1, "saved"), "x=1 no-op")
    page.press("bug")
    expect(page.log(1, "committed"), "no-op x=1")
    page.press("chapter 3")
    expect((page.log(1, "committed"), page.log(3, "saved")), ("no-op x=1", ""))

    page.open("stale-read")
    page.skip(1)
    expect((page.log(1, "committed"), page.log(2, "unaware")), ("no-op x=1", "x=1"))
    page.press("restart 1")
    expect(page.log(1, "unaware"), "x=1")


def free_play_has_a_switch_for_each_bug(page: Page) -> None:
    page.open_paused("free-3")
    expect(len(page.texts("#bug-menu option")), len(BUGS))
    page.choose_bug("forgotten-vote")
    for vote in "no vote", "voted n1":
        page.press("timeout 1")
        page.repeat("step", "#log-1.leader")
        page.press("select 2", "crash 2")
        assert vote in page.texts("#log-2 .owner")[0], page.texts(".owner")
        page.press("bug")
    page.open("free-5")
    expect(page.evaluate("document.getElementById('bug-menu').value"), "figure-8")
    expect(page.texts("[aria-checked=true]"), [])


def page_fits_a_laptop(page: Page) -> None:
    page.resize(*LAPTOP)
    parts = [".play", ".tale", "#network", "#logs", "nav a:last-child"]
    for story in "election", "free-5":
        page.open(story)
        expect([part for part in [*parts, "#actions"] if not page.is_in_sight(part)], [])
    page.open("figure-8")
    page.press("bug")
    page.finish("laptop-figure-8")
    expect([part for part in [*parts, "#verdict"] if not page.is_in_sight(part)], [])


def page_fits_a_phone(page: Page) -> None:
    page.resize(*PHONE)
    for story in "batching", "figure-8":
        page.open(story)
        page.finish(f"phone-{story}")
        expect(page.evaluate("document.documentElement.scrollWidth"), PHONE[0])
    page.press("bug")
    expect(page.texts("#verdict b"), ["Broken: Leader completeness."])


def guide_and_stories_link_to_each_other(page: Page) -> None:
    links = {}
    for section in (DOCS / "learn-raft.md").read_text().split("\n## "):
        for story in re.findall(r"\(playground/index.html#(.*?)\)", section):
            links[story] = section.split("\n")[0]
    menu = page.evaluate("[...document.querySelectorAll('nav a')].map(a => a.hash.slice(1))")
    expect(menu, [*STORIES, *BUGS, "free-3", "free-5"])
    expect(sorted(links), sorted(menu))
    for story, heading in links.items():
        page.open(story)
        expect(page.texts("[data-do=guide]"), [f"Guide: {heading}"])


def guide_is_part_of_the_page(page: Page) -> None:
    page.open("recovery")
    page.press("guide")
    position = page.texts("#guide h2").index("4. Consistency and recovery") + 1
    assert page.is_in_sight(f"#guide h2:nth-of-type({position})")
    page.click("#guide [href='#figure-8']")
    page.wait_for("document.querySelector('#story h2').textContent === 'Figure 8'")
    assert not page.is_in_sight("#guide")
    expect(page.texts("a:not([href^='#'])"), [])


def page_also_runs_from_its_sources(page: Page) -> None:
    page.load(SOURCES / "index.html")
    expect(len(page.texts(".node")), 3)


def page_that_is_not_built_says_how_to_build_it(page: Page) -> None:
    assert "make playground" not in page.evaluate("document.body.innerText")
    with tempfile.TemporaryDirectory(prefix="raftfs-test.") as scratch:
        shutil.copytree(SOURCES, f"{scratch}/page", ignore=shutil.ignore_patterns("cores.js"))
        page.load(Path(scratch, "page/index.html"))
        assert "make playground" in page.evaluate("document.body.innerText")


CASES = [
    leader_that_is_cut_off_loses_its_entry,
    stories_end_as_they_say,
    bugs_do_harm_only_when_switched_on,
    verdict_follows_the_nodes_and_not_the_story,
    step_back_undoes_and_allows_another_future,
    nodes_crash_restart_and_join,
    messages_are_dropped_delayed_and_duplicated,
    cluster_runs_until_it_is_paused,
    random_clicks_raise_no_false_alarm,
    node_that_loads_a_snapshot_refuses_to_compact,
    no_button_breaks_the_page_at_any_moment,
    vote_is_split,
    client_shows_what_it_was_told,
    committed_entries_are_drawn_so_after_a_crash,
    free_play_has_a_switch_for_each_bug,
    page_fits_a_laptop,
    page_fits_a_phone,
    guide_and_stories_link_to_each_other,
    guide_is_part_of_the_page,
    page_also_runs_from_its_sources,
    page_that_is_not_built_says_how_to_build_it,
]


def main() -> None:
    cases = [case for case in CASES if os.environ.get("ONLY", "") in ("", case.__name__)]
    assert cases, "ONLY names no case"
    with tempfile.TemporaryDirectory(prefix="raftfs-test.", ignore_cleanup_errors=True) as profile:
        lone_copy = Path(shutil.copy(sys.argv[1], f"{profile}/raft playground.html"))
        page = Page(profile)
        try:
            for case in cases:
                print(case.__name__, flush=True)
                page.resize(*DESKTOP)
                page.load(lone_copy)
                case(page)
        finally:
            page.close()


if __name__ == "__main__":
    main()
