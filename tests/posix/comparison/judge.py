# SPDX-License-Identifier: Apache-2.0
"""Decides whether a local disk gives the results and the tree that the mounts gave.

There is no model. The steps are played in a local directory, without those that have failed for
a permitted cause. Where an exception allows a second outcome, they are played again in that
variation: for example, an old read is moved before the changes that it has missed.

The numbers are those of the exceptions in docs/guarantees.md, and quotations are from the manual.
"""
import re
from collections.abc import Iterator
from typing import NamedTuple

import local
from cluster import MOUNTS, Trouble
from draw import DIRECTORIES
from mounted import Record, is_half_done
from sources import BEGUN_BYTES_MAX
from story import COPIES, READS, SLOW, TIMEOUT_SECONDS, WRITES, Event, Result, Step
from tree import Tree, differing, show_bytes

MOMENT_SECONDS = SLOW  # how late a busy machine may do what it should do at once
ONE_STEP_SECONDS = 0.1 + MOMENT_SECONDS
BEGUN_PAUSE_SECONDS = 0.1
BUFFER_BYTES_MIN = 1024
CONTENT_READS = ("reads", "read", "pread", "content", "sendfile", "splice")
MISSED_TRUNCATION = "truncation in an outage"

Order = list[Step]
Outcomes = dict[Step, local.Outcome]


class Verdict(NamedTuple):
    agreed: int  # the number of steps before the difference
    difference: str = ""
    exceptions: tuple[str, ...] = ()


class Judge:
    def __init__(self, record: Record, troubles: list[Trouble]) -> None:
        self.events, self.trees = record
        self.troubles = troubles
        # For a read that may have finished a begun value, the step that corrects its position.
        self.seeks: dict[Step, Step] = {}

    # What is known about an event

    def during(self, kind: str, event: Event, node: int = 0) -> list[Trouble]:
        return [each for each in self.troubles
                if (each.kind, each.node) == (kind, node or event.step.node)
                and each.begin <= event.end and event.begin <= each.end]

    def before(self, event: Event) -> list[Event]:
        return self.events[:self.events.index(event)]

    def opens_of(self, event: Event) -> list[Event]:
        return [each for each in self.before(event)
                if each.step.verb == "open" and each.step.descriptors[0] in event.step.descriptors]

    def may_be_old(self, event: Event) -> bool:
        """An old read never covers a change that has succeeded, unless that derives from it."""
        step = event.step
        return (step.verb in (*READS, "close", "fsync") or step.derives or "UN" in step.arguments
                or (step.verb == "open" and not re.search("TRUNC|EXCL", step.line))
                or bool(event.result.error))

    def missed_by(self, event: Event) -> list[Event]:
        """Return the changes of other nodes that the event need not see (1 and 2), latest first."""
        missed = []
        for each in reversed(self.before(event)):
            if each.step.node == event.step.node:
                # The kernel answers a rename of a file onto itself, even during a cut.
                is_cut_off = any(each.end < cut.end for cut in self.during("cut", each))
                if not (self.may_be_old(each) or each.step.truncates or is_cut_off):
                    break
            elif each.step.verb not in READS and (
                    any(each.end > outage.begin - MOMENT_SECONDS
                        for outage in self.during("outage", event))
                    or (each in event.truncations and event.begin - each.end < ONE_STEP_SECONDS)):
                missed.append(each)
        return missed

    def may_miss_truncation(self, event: Event) -> bool:
        """1: "During an outage, reads do not wait for the truncation"."""
        return any(self.during("outage", event, each.step.node) for each in event.truncations)

    def may_time_out(self, event: Event) -> bool:
        """A change fails "within --timeout, or immediately if the node has already been without a
        leader for that long"."""
        return MOUNTS == "soft" and any(event.end - outage.begin > TIMEOUT_SECONDS
                                        for outage in self.during("outage", event))

    def has_old_path(self, event: Event, outcomes: Outcomes) -> bool:
        """The event came in an outage, during which another node changed one of its paths.
        That includes "the directories and links that the program used just before the open"."""
        walks = [each for each in self.before(event) if each.step.process == event.step.process
                 and not (each.step.is_program or event.step.is_program)
                 and self.during("outage", each)][-1:]
        others = [each for each in self.events for outage in self.during("outage", event)
                  if each.step.node != event.step.node and each.step in outcomes
                  and outage.begin - MOMENT_SECONDS < each.end and each.begin < outage.end]
        return any(route != outcomes[each.step].after.routes[path] for each in others
                   for path, route in outcomes[each.step].before.routes.items()
                   if event.step.names(path)
                   or (path in DIRECTORIES and any(walk.step.names(path) for walk in walks)))

    def has_missed_change(self, event: Event) -> bool:
        return bool(self.during("outage", event) and self.missed_by(event))

    def is_outdated(self, look: Event, event: Event) -> bool:
        """Has another node made a change that the look has missed, or later in that outage?"""
        return self.has_missed_change(look) or any(
            each.step.node != look.step.node and each.step.verb not in READS
            and look.begin < each.end and each.begin < outage.end
            for outage in self.during("outage", look) for each in self.before(event))

    def old_looks(self, event: Event) -> list[Step]:
        """Return the steps of its process that may have shown it an outdated file."""
        return [each.step for each in (*self.before(event), event)
                if each.step.process == event.step.process and self.is_outdated(each, event)
                and (each is not event or each.step.is_program or each.step.derives)]

    def may_be_overtaken(self, event: Event) -> bool:
        """It has waited through an outage in which another node has changed something. Or it
        "follows one that has failed in an outage", and another node has made a change since."""
        def is_overtaken(earlier: Event) -> bool:
            return self.has_missed_change(earlier) or bool(
                earlier.failures and self.during("outage", earlier)) and any(
                each.step.node != event.step.node and each.step.verb not in READS
                and each.end > earlier.begin for each in self.before(event))

        return self.has_missed_change(event) or any(
            set(each.step.descriptors) & set(event.step.descriptors)
            and (each.failures or each.step.truncates) and is_overtaken(each)
            for each in self.before(event))

    def lockers(self, event: Event) -> list[Event]:
        return [each for each in (*self.before(event), event) if each.step.locks]

    def lost_locks(self, event: Event) -> list[Event]:
        return [each for each in self.lockers(event)
                if self.during("expiry", event, each.step.node)]

    def has_paused(self, last: Event, event: Event) -> bool:
        """raftfs may have been waiting in an outage, and during any step that has used it."""
        between = self.before(event)[self.events.index(last) + 1:]
        waited = sum(each.end - each.begin for each in between if each.step.verb != "pause")
        return event.begin - last.end - waited > BEGUN_PAUSE_SECONDS and not any(
            self.during("outage", each) for each in (last, *between, event))

    # The exceptions

    def permitted_failures(self, event: Event, outcomes: Outcomes) -> Iterator[str]:
        step = event.step
        if self.may_time_out(event):
            yield from ("EROFS", "ETIMEDOUT")
        if step.is_signalled and self.during("outage", event):
            yield "EINTR"
        if any(each.step.process == step.process for each in self.lost_locks(event)):  # 4
            yield "EIO"
        # A descriptor that was opened by an old path takes no changes.
        for opened in [event] if step.is_program else self.opens_of(event):
            if step.verb not in READS and self.has_old_path(opened, outcomes):
                yield "ESTALE"
        if step.verb not in READS and (looks := self.old_looks(event)):
            yield "EBUSY"
            if any(each.derives or each.verb in CONTENT_READS or "RDONLY" in each.arguments
                   for each in looks):
                yield "ESTALE"
        if step.verb not in READS and self.may_be_overtaken(event):
            yield "EIO"
        # Without a session, deleted "files that only this node was using are freed".
        if self.during("expiry", event) and any(
                outcomes[opened.step].after.inode(opened.step.arguments[1])
                not in outcomes[each.step].after.inodes.values()
                for opened in self.opens_of(event) if opened.step in outcomes
                for each in self.before(event) if each.step in outcomes and each.end > opened.end):
            yield "ESTALE"

    def old_reads(self, order: Order, event: Event) -> Iterator[Order]:
        """1, 2: the latest steps of the event's node come before the changes that it has missed."""
        if event.step not in order or not self.may_be_old(event):
            return
        end = order.index(event.step) + 1
        for missed in self.missed_by(event):
            if missed.step in order[:end]:
                begin = order.index(missed.step)
                moved = sorted(order[begin:end], key=lambda step: step.node != event.step.node)
                yield order[:begin] + moved + order[end:]

    def is_late_first_write(self, event: Event) -> bool:
        """2: the truncation comes with this write, after another process has changed the file."""
        return event.step.verb in WRITES + COPIES and any(
            opened.step.descriptors[0] == event.step.descriptors[0]
            and (event.begin - opened.end < ONE_STEP_SECONDS or self.during("outage", each))
            and each.end > opened.end and each.step.verb not in READS
            and (each.step.process != event.step.process or each.step.is_program)
            for opened in event.truncations for each in self.before(event))

    def read_of_begun_value(self, event: Event, outcomes: Outcomes) -> bytes:
        """2: return what this read gives if it "gets the rest of the old content".
        Wherever that rule does not hold, this is what a local disk gives."""
        is_read_only = all("RDONLY" in opened.step.line for opened in self.opens_of(event))
        begun, data, is_replaced, sequel, last = b"", b"", False, range(0), event
        is_within_call = False
        for each in (*self.before(event), event):
            step = each.step
            if (step.process == event.step.process and step.locks and not step.is_program
                    and "UN" not in step.arguments and not each.result.error):
                is_within_call = False
            if step.descriptors != event.step.descriptors or step not in outcomes:
                continue
            if not (source := outcomes[step].source):
                continue
            offset, content, size = source.offset, source.content, int(step.arguments[1])
            goes_on = offset in sequel and not self.has_paused(last, each)
            is_spliced = not content.startswith(begun[:offset])
            is_replaced = goes_on and is_spliced and (is_replaced or source.was_emptied)
            if not (is_replaced and content and is_within_call and offset == sequel[-1]):
                begun = content
            data = begun[offset:offset + size]
            holds = (is_read_only and len(begun) <= BEGUN_BYTES_MAX and (offset == 0 or goes_on)
                     and each.result.value == show_bytes(data))
            sequel, last = range(offset + 1, offset + 1 + len(data) * holds), each
            is_within_call = (size >= BUFFER_BYTES_MIN or offset + size >= len(begun)
                              or (size == 1 and data != b"\n"))
        return data

    def begun_values(self, order: Order, event: Event) -> Iterator[Order]:
        step = event.step
        if step.verb not in ("read", "pread") or step not in order:
            return
        outcomes, _ = local.play(order)
        source, data = outcomes[step].source, self.read_of_begun_value(event, outcomes)
        if source and event.result.value == show_bytes(data):
            position = f"{source.offset + len(data)} SET" if step.verb == "read" else "0 CUR"
            self.seeks[step] = Step(f"{step.process} lseek {step.arguments[0]} {position}")
            at = order.index(step) + 1
            yield order[:at] + [self.seeks[step]] + order[at:]

    def may_meet_released_lock(self, event: Event) -> bool:
        """4: a release is late after a close, and in an outage of the node that held the lock."""
        return event.step.locks and event.result.error in ("EAGAIN", "exit 1") and any(
            self.during("outage", event, held.step.node)
            or (each.step.verb == "close" and each.step.descriptors == held.step.descriptors
                and event.begin - each.end < MOMENT_SECONDS)
            for held in self.lockers(event)[:-1] for each in self.before(event))

    def may_meet_cached_owner(self, event: Event, order: Order) -> bool:
        """The kernel refuses a call through a descriptor by its cached owner (raftfs-calls(7))."""
        if event.step.verb not in ("chmod", "chown", "utime") or event.result.error != "EPERM":
            return False
        outcomes, _ = local.play(order)
        is_stale = False
        for opened in self.opens_of(event):
            inode = outcomes[opened.step].after.inode(opened.step.arguments[1])
            for each in (each for each in self.before(event) if each.step in outcomes):
                _, before, after, _ = outcomes[each.step]
                if each.step.node != event.step.node:
                    is_stale |= before.owners.get(inode) != after.owners.get(inode)
                elif each.step.verb in ("open", "stat") and not self.during("outage", each):
                    is_stale &= each.step.descriptors != event.step.descriptors
        return is_stale

    def variations(self, order: Order, agreed: int) -> Iterator[tuple[str, Order]]:
        for event in self.events[agreed:agreed + 1]:
            if self.may_meet_released_lock(event):
                yield "late release", [step for step in order if step is not event.step]
            if self.may_meet_cached_owner(event, order):
                yield "cached owner", [step for step in order if step is not event.step]
            for each in (event, *self.opens_of(event)):
                yield from (("old read", varied) for varied in self.old_reads(order, each))
            yield from (("begun value", varied) for varied in self.begun_values(order, event))
        for event in self.events[:agreed]:
            step = event.step
            earlier = {each.step for each in self.before(event)}
            at = max((i + 1 for i, each in enumerate(order) if each in earlier), default=0)
            if "ETIMEDOUT" in event.failures and step not in order:  # 3
                close = [Step(f"{step.process} close {step.arguments[0]}")] * (step.verb == "open")
                yield "late change", order[:at] + [step, *close] + order[at:]
            # 1: it has found the old name, and so has created nothing. Its result hides that.
            if (step.verb == "open" and "CREAT" in step.line) or "[ -e " in step.line:
                for each in self.events[self.events.index(event):agreed]:  # So may later reads.
                    if each.step.node == step.node:
                        yield from (("old read", varied) for varied in self.old_reads(order, each))
            if self.is_late_first_write(event):
                truncation = Step(f"{step.process} truncate {step.arguments[0]} 0")
                yield "one step", order[:at] + [truncation] + order[at:]

    def reason_to_stop(self, order: Order, agreed: int) -> str:
        """Name the exception, if any, whose outcome no order of whole steps can reproduce."""
        for event in self.events[agreed:agreed + 1]:
            # Some programs do not print the error that they got, such as the head of uutils.
            if event.step.is_program and event.result.error and event.failures <= {"EIO"}:
                if set(self.permitted_failures(event, local.play(order)[0])) - {"EINTR"}:
                    return "unnamed failure"
            if event.step.locks and not event.result.error and self.lost_locks(event):  # 4
                return "lost lock"
            if event.step.verb in READS and not event.failures:
                # 1: the node has caught up between two requests of the step.
                if (self.during("outage", event) and self.missed_by(event)
                        and not any(event.end < cut.end for cut in self.during("cut", event))):
                    return "partly old read"
                if self.may_miss_truncation(event):
                    return MISSED_TRUNCATION
        for each in self.events[:agreed + 1]:
            if each.step.derives and (self.may_miss_truncation(each)
                                      or (each.step.verb != "edits" and self.missed_by(each))):
                return "derived from an old read"  # 1
            # The file keeps its content until the close, and for good if a write fails.
            empties = each.step.verb == "open" and each.step.truncates
            if empties and not each.failures and self.has_missed_change(each):
                return "overtaken O_TRUNC"
            # Some go on after an error, as `ln -f` of uutils does if its unlink fails.
            may_ignore = each.step.verb == "derives" or "uutils sort" in each.step.line
            if may_ignore and not each.failures and (
                    self.may_time_out(each) or self.old_looks(each)):
                return "ignored failure"
        return ""

    # The comparison

    def changes_the_past(self, event: Event, outcomes: Outcomes) -> bool:
        """No step that was moved as an old read may change anything, and neither may a descriptor
        that it has opened, unless the path still leads to that file."""
        order = list(outcomes)
        for moved in (event, *self.opens_of(event)[:1]):
            overtaken = [each.step for each in self.before(moved) if moved.step in order
                         and each.step in order[order.index(moved.step):]]
            if not overtaken:
                continue
            _, before, after, _ = outcomes[moved.step]
            if before != after:
                return True
            if moved is not event and not self.may_be_old(event):
                path = moved.step.arguments[1]
                return all(outcomes[step].after.inode(path) != after.inode(path)
                           for step in order[max(map(order.index, overtaken)):])
        return False

    def compare_step(self, event: Event, outcomes: Outcomes) -> str:
        if event.failures:
            if event.failures.isdisjoint(self.permitted_failures(event, outcomes)):
                return f"mount: {event.result}\nlocal: no such failure, and it has no cause"
        elif event.step in outcomes:
            result = outcomes[event.step].result
            if self.seeks.get(event.step) in outcomes:
                result = Result(show_bytes(self.read_of_begun_value(event, outcomes)))
            if result[:2] != event.result[:2]:
                return f"mount: {event.result}\nlocal: {result}"
            if self.changes_the_past(event, outcomes):
                return "it has changed a file that its path no longer led to"
        return ""

    def compare_trees(self, expected: Tree, outcomes: Outcomes) -> str:
        """A step that is half done may leave temporary files, and any state of the files that it
        would have changed. All other files must be right."""
        for node, found in self.trees.items():
            names = differing(expected, found)
            for event in filter(is_half_done, self.events):
                names &= set(expected)
                for each in (event, *event.truncations):
                    names -= outcomes[each.step].touched(each.step)
            if names:
                return "\n".join(f"{name} on n{node}: {found.get(name)}\n"
                                 f"{name} local: {expected.get(name)}" for name in sorted(names))
        return ""

    def compare(self, order: Order) -> Verdict:
        outcomes, tree = local.play(order)
        for index, event in enumerate(self.events):
            if difference := self.compare_step(event, outcomes):
                return Verdict(index, f"{event.step.line}\n{difference}")
        difference = self.compare_trees(tree, outcomes)
        return Verdict(len(self.events), difference and f"the final tree\n{difference}")

    def search(self, order: Order, verdict: Verdict) -> Verdict:
        """Follow each variation that explains the difference. Return the one that gets furthest."""
        if not verdict.difference:
            return verdict
        best = verdict
        for name, varied in self.variations(order, verdict.agreed):
            other = self.compare(varied)._replace(exceptions=(*verdict.exceptions, name))
            if other.agreed > verdict.agreed:
                other = self.search(varied, other)
            if not other.difference:
                return other
            best = max(best, other, key=lambda each: each.agreed)
        return best

    def decide(self) -> Verdict:
        order = [event.step for event in self.events
                 if not event.failures or event.step.verb == "close" or is_half_done(event)]
        first = self.compare(order)
        verdict = self.search(order, first)
        # A variation can give the old content too, by putting the truncation before earlier writes.
        if verdict.difference and self.reason_to_stop(order, first.agreed) == MISSED_TRUNCATION:
            verdict = first
        if verdict.difference and (reason := self.reason_to_stop(order, verdict.agreed)):
            return Verdict(verdict.agreed, "", (*verdict.exceptions, f"{reason} (rest not judged)"))
        return verdict
