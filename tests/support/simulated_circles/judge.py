"""Compares what peers publish and show with the count by hand.

It sees the app only as a person does: through the results of methods, and English sentences.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from itertools import combinations

from lichen.apps.circles import api
from lichen.apps.circles.wording import Wording
from lichen.words import words_for
from simulated_circles.count import Message, Record, Verdict
from simulated_circles.peers import MemoryPeer, Network

SAY = Wording(words_for("en"), str)
DONE = 2
CLOCKS_DIFFER_MS = 3_600_000
"""A close that arrives less than this before its deadline need not be marked."""


class Judge:
    """Collects the first case of each fault, and counts the cases that it has judged."""

    def __init__(self, network: Network) -> None:
        self.faults: dict[str, str] = {}
        self.seen: Counter[str] = Counter()
        self._peers = network.peers
        self._all = Record(network.messages)

    def find(self, fault: str, peer: MemoryPeer, about: Message, detail: object = "") -> None:
        circle_name = self._all.messages[about["circle"] or about.key]["name"]
        self.faults.setdefault(
            fault, f"{peer.name}, {about['title'] or ''} in {circle_name}: {detail}"
        )

    # What is published

    def check_message(self, message: Message) -> None:
        if message["type"] == "poll-close":
            self._check_close(message)
        elif message["type"] == "poll-omit":
            self._check_omission(message)

    def _check_omission(self, message: Message) -> None:
        record = self._all.within(message.known)
        poll = self._all.messages[message["root"]]
        self.seen["omissions"] += 1
        if any(
            answer.is_vote and answer.author in message["answers"] for answer in record.due(poll)
        ):
            self.find("an answer that should count is omitted", self._peers[message.author], poll)

    def _check_close(self, message: Message) -> None:
        closer = self._peers[message.author]
        record = self._all.within(message.known)
        poll = record.messages[message["root"]]
        listed = record.listed(message)
        votes = record.flat(listed)
        if wrong := {*votes} ^ {*record.flat(record.due(poll))}:
            self.find("a close lists the wrong answers", closer, poll, self._names(wrong))
        if len({vote.author for vote in votes}) < len(votes):
            self.find("somebody counts twice", closer, poll, self._names(votes))
        is_early = message.true_ms < record.deadline_ms(poll)
        if message.is_automatic and is_early and not self._is_full(poll, message):
            self.find("a peer closes early by itself", closer, poll)
        if record.is_withdrawn(poll):
            self.find("a withdrawn question is closed", closer, poll)
        self._count_close(record, poll, message)

    def _count_close(self, record: Record, poll: Message, message: Message) -> None:
        listed = record.listed(message)
        self.seen["closes with carried answers"] += any(e["root"] != poll.key for e in listed)
        self.seen["closes by a peer" if message.is_automatic else "closes by hand"] += 1
        self.seen["closes with reports"] += any(answer["report"] for answer in listed)
        then, now = (
            snapshot.roll(poll["circle"]) for snapshot in (record.within(poll.known), record)
        )
        self.seen["closes after a hand-over"] += then.steward != now.steward
        self.seen["closes after a departure"] += bool(then.members - now.members)
        self.seen["closes after an admission"] += bool(now.members - then.members)
        self.seen["closes after a change of rule"] += then.rule != now.rule

    # What is shown at any time

    def look(self, peer: MemoryPeer, key: str) -> api.PollDetails:
        """Return a question as a person sees it, after judging that by the messages they have."""
        details = peer.call(api.GetPoll(key))
        poll = self._all.messages[details.id]
        if details.cannot_answer == "no-circle" or poll.kind == "task":
            return details
        if details.state == "invalid":
            self.find("an honest close is invalid", peer, poll)
        elif details.state != "open":
            self._check_result(peer, poll, details)
        elif details.is_withdrawn:
            self.seen["withdrawals shown"] += 1
            if not any(map(self._all.is_withdrawn, self._all.versions(self._all.top(poll)))):
                self.find("a question is withdrawn without its asker", peer, poll)
        elif not poll["origin"]:
            self._check_running_count(peer, poll, details)
            self._check_correction(peer, poll, details)
        return details

    def _check_correction(self, peer: MemoryPeer, poll: Message, details: api.PollDetails) -> None:
        changes = self._known(peer).find("poll-change", root=poll.key)
        last = next((change for change in reversed(changes) if change["title"]), None)
        for row in details.answers if last else ():
            answer = self._all.messages[row.message]
            # A new key repeats an answer with the wording that the old one saw.
            may_be_repeated = len(self._all.keys_of(answer.author)) > 1
            if answer.is_vote and answer.author != last.author and not may_be_repeated:
                is_earlier = last.key not in answer.known
                self.seen["answers before a correction"] += is_earlier
                if bool(row.earlier_text) != is_earlier:
                    self.find("“before the correction” is wrong", peer, poll, self._names([answer]))

    def _check_result(self, peer: MemoryPeer, poll: Message, details: api.PollDetails) -> None:
        close = self._all.close(poll)
        totals = self._all.totals(poll, self._all.flat(self._all.listed(close)))
        if _totals(details) != totals:
            self.find("the totals are wrong", peer, poll, f"{_totals(details)}, not {totals}")
        if details.verdict is not None:
            self._check_verdict(peer, poll, details)
        closed_ms = min(close.claimed_ms, peer.received_ms[close.key] + CLOCKS_DIFFER_MS)
        if closed_ms < self._all.within(close.known).deadline_ms(poll) and not self._is_full(
            poll, close
        ):
            self.seen["early closes shown"] += 1
            if not codes(details) & {"early", "arrived-early"}:
                self.find("an early close is not marked", peer, poll)

    def _check_verdict(self, peer: MemoryPeer, poll: Message, details: api.PollDetails) -> None:
        verdict = self._verdict(self._all.top(poll))
        status = SAY.status(details, peer.now_ms)
        if _named(details.verdict) != verdict:
            self.find(f"the verdict should be {verdict[0]}", peer, poll, status)
        self.seen[f"verdicts {verdict[0]}"] += 1
        outcomes = self._known(peer).find("poll-resolution", root=poll.key)
        if verdict[0] == "tie" and outcomes and len(outcomes[-1]["choices"]) == 1:
            self.seen["settled ties"] += 1
            if status.startswith("A tie"):
                self.find("a settled tie stays a tie", peer, poll, status)

    def _check_running_count(
        self, peer: MemoryPeer, poll: Message, details: api.PollDetails
    ) -> None:
        record = self._known(peer)
        totals = record.totals(poll, record.flat(record.due(poll)))
        if _totals(details) != totals:
            self.find("the running count is wrong", peer, poll, f"{_totals(details)}, not {totals}")
        uncounted = {row.author for row in details.answers if not row.is_counted}
        for answer in record.dropped(poll):
            self.seen["answers of former members shown"] += 1
            if answer.author not in uncounted:
                self.find("a former member's answer vanishes", peer, poll, self._names([answer]))
        if poll.kind == "pledge":
            self._check_progress(peer, poll, SAY.progress(details))
        if details.cannot_answer == "delegate":
            street = record.messages[record.roll(poll["circle"]).seats[peer.id]]
            if bool(street["recps"]) != bool(poll["recps"]):
                self.find("a delegate is sent where the question cannot go", peer, poll)

    def _check_progress(self, peer: MemoryPeer, poll: Message, sentence: str) -> None:
        record = self._known(peer)
        met = [poll.options[step] for step in record.verdict(poll, record.due(poll))[1]]
        if [*map(int, re.findall(r"Enough so far for (\d+)", sentence))] != met:
            self.find("“enough so far” is wrong", peer, poll, f"{sentence} Met: {met}")
        if match := re.search(r"(\d+) more .* needed to make (\d+)", sentence):
            steps = range(poll.options.index(int(match[2])), len(poll.options))
            fewest = min(self._fewest(record, poll, step) for step in steps)
            self.seen["people needed"] += 1
            if int(match[1]) != fewest:
                self.find("“more people are needed” is wrong", peer, poll, f"{sentence} {fewest}")
        if match := re.search(
            r"With (.*?)(?: and (\d+) \w+ more,)? it would reach (\d+)", sentence
        ):
            companions = re.findall(r"@\S+25519", match[1])
            more = match[2] or 0
            needed = int(match[3])
            total = _total_with(record, poll, poll.options.index(needed), companions)
            self.seen["people named as needed"] += 1
            if int(more) != max(0, needed - total):
                self.find("“with them it would reach” is wrong", peer, poll, f"{sentence} {total}")

    def _fewest(self, record: Record, poll: Message, step: int) -> int:
        """Return how few further pledges reach a step, by trying all who are waited for."""
        due = record.due(poll)
        roll = record.roll(poll["circle"])
        votes = [answer for answer in due if answer.is_vote]
        willing = {vote.author for vote in votes if vote["details"]["choice"] <= step}
        companions = {feed for vote in votes for feed in vote["details"].get("with", ())}
        awaited = (companions & roll.members) - willing
        return min(
            size + max(0, poll.options[step] - _total_with(record, poll, step, more))
            for size in range(len(awaited) + 1)
            for more in combinations(awaited, size)
        )

    def check_forecast(self, peer: MemoryPeer, before: api.PollDetails, step: int) -> None:
        """Compare what a pledge was said to change with what it has just changed."""
        record = self._known(peer)
        poll = self._all.messages[before.id]
        met = next(iter(record.verdict(poll, record.due(poll))[1]), None)
        self.seen["forecasts"] += 1
        if before.if_chosen[step] != met:
            detail = f"step {before.if_chosen[step]}, not {met}"
            self.find("an answer changes something else than was said", peer, poll, detail)

    def check_refusal(self, peer: MemoryPeer, key: str) -> None:
        """While all are in touch, only an answer that counts elsewhere may keep a member out."""
        record = self._all
        poll = self._all.messages[key]
        roll = record.roll(poll["circle"])
        is_asked = peer.id in roll.present and not (poll["count"] and peer.id in roll.seats)
        if is_asked and not record.close(poll) and peer.now_ms < record.deadline_ms(poll):
            self.seen["second answers refused"] += 1
            others = [
                relative for relative in record.family(poll) if relative["circle"] != poll["circle"]
            ]
            keys = record.keys_of(peer.id)
            if not any(_counts(record, relative, feed) for relative in others for feed in keys):
                details = peer.call(api.GetPoll(key))
                self.find("somebody can count nowhere", peer, poll, details.cannot_answer)

    # What is shown when all have met, and have done what they were told

    def check_end(self) -> None:
        for poll in self._all.find("poll"):
            roll = self._all.roll(poll["circle"])
            for peer, details in self._readers(poll):
                if poll.kind != "task":
                    self._check_own_answer(peer, poll, details)
                if peer.id in roll.present:
                    self._check_finished(peer, poll, details)
        for circle in self._all.find("circle"):
            if not circle["after"]:
                self._check_steward(circle)

    def check_reach(self) -> None:
        """Every member has every open question that some member has."""
        for poll in self._all.find("poll"):
            members = [self._peers[feed] for feed in sorted(self._all.roll(poll["circle"]).present)]
            lacking = [member for member in members if poll.key not in member.received_ms]
            if lacking and lacking != members and not self._all.close(poll):
                self.find("a member lacks an open question", lacking[0], poll)

    def check_streets_count(self) -> None:
        """Without bad luck, each answer that a street has counted is counted in the village."""
        for copy in self._all.find("poll"):
            top = self._all.top(copy)
            close = self._all.close(copy)
            if not copy["origin"] or not close or not (final := self._all.close(top)):
                continue
            seats = self._all.within(final.known).roll(top["circle"]).seats
            if copy["circle"] in seats.values() and not self._is_full(top, final):
                self.seen["streets that had to count"] += 1
                if lost := {*self._all.listed(close)} - {*self._counted(top)}:
                    closer = self._peers[close.author]
                    self.find("the votes of a street vanish", closer, copy, self._names(lost))

    def _readers(self, poll: Message) -> Iterator[tuple[MemoryPeer, api.PollDetails]]:
        people = {*self._all.roll(poll["circle"]).present, *self._all.latest(poll)}
        for peer in map(self._peers.get, sorted(people)):
            if (
                poll.key in peer.received_ms
                and (details := self.look(peer, poll.key)).id == poll.key
            ):
                yield peer, details

    def _check_own_answer(self, peer: MemoryPeer, poll: Message, details: api.PollDetails) -> None:
        answer = self._known(peer).latest(poll).get(peer.id)
        top = self._all.top(poll)
        if not (answer and answer.is_vote and self._all.close(top)):
            return
        if details.replaced_by and answer["root"] != poll.key:
            return  # it is judged with the version that it answers
        counts = self._said(poll, answer) in [self._said(poll, e) for e in self._counted(top)]
        row = next(
            (candidate for candidate in details.answers if candidate.message == answer.key), None
        )
        is_told = details.is_withdrawn or bool(row and not row.is_counted)
        who = "a member" if peer.id in self._all.roll(poll["circle"]).present else "a former member"
        where = "passed-down " if poll["origin"] else ""
        self.seen["answers counted" if counts else f"answers of {who} not counted"] += 1
        detail = f"{SAY.status(details, peer.now_ms)}, notes {sorted(codes(details))}"
        if not counts and not is_told:
            self.find(f"{who} is not told that their {where}answer is lost", peer, poll, detail)
        if counts and is_told and details.state == "checked":
            self.find("an answer that counts is shown as not counted", peer, poll, detail)

    def _check_finished(self, peer: MemoryPeer, poll: Message, details: api.PollDetails) -> None:
        detail = f"{SAY.status(details, peer.now_ms)}, notes {sorted(codes(details))}"
        if poll.kind == "task":
            choices = [
                answer["details"]["choice"]
                for answer in self._known(peer).latest(poll).values()
                if answer.author in self._all.before(answer).roll(poll["circle"]).members
            ]
            self.seen["done tasks"] += DONE in choices
            if DONE in choices and details.task.status != "done":
                self.find("a done task is needed again", peer, poll)
        elif details.state == "reported":
            self.find("a member can never check a result", peer, poll, detail)
        elif details.state == "open" and not (
            details.is_withdrawn or "steward-left" in codes(details)
        ):
            self.find("nobody closes a question, and nothing says what to do", peer, poll, detail)

    def _check_steward(self, circle: Message) -> None:
        roll = self._all.roll(circle.key)
        for peer in map(self._peers.get, sorted(roll.present) if roll.steward in roll.left else ()):
            if "steward-left" not in codes(peer.call(api.GetCircle(circle.key))):
                self.find("nobody is told that the steward has left", peer, circle)

    def _known(self, peer: MemoryPeer) -> Record:
        return self._all.within(peer.received_ms)

    def _said(self, poll: Message, answer: Message) -> object:
        """Return a value that is equal for somebody's answers with the same meaning."""
        is_date = poll.kind == "meetingTime"
        meaning = self._all.totals(poll, [answer]) if is_date else answer["details"]
        return answer.author, self._all.messages[answer["root"]]["circle"], meaning

    def _counted(self, poll: Message) -> list[Message]:
        return self._all.flat(self._all.listed(self._all.close(poll)))

    def _verdict(self, poll: Message) -> Verdict:
        close = self._all.close(poll)
        return self._all.within(close.known).verdict(poll, self._all.listed(close))

    def _is_full(self, poll: Message, close: Message) -> bool:
        """Return whether a pledge was closed at its highest step, which needs no deadline."""
        is_pledge = poll.kind == "pledge" and not poll["origin"]
        return is_pledge and close["totals"][-1] >= poll.options[-1]

    def _names(self, messages: Iterable[Message]) -> str:
        return ", ".join(sorted(self._peers[message.author].name for message in messages))


def codes(details: api.PollDetails | api.CircleDetails) -> set[str]:
    return {note.code for note in details.notes}


def _total_with(record: Record, poll: Message, step: int, more: Collection[str]) -> int:
    """Return the total of a step after further pledges, which change no street's closed count."""
    due = record.due(poll)
    reported = record.acting(record.flat(answer for answer in due if answer["report"]), step)
    return len(reported | record.acting((answer for answer in due if answer.is_vote), step, more))


def _counts(record: Record, poll: Message, feed: str) -> bool:
    """Return whether the close of a question lists somebody's vote, or would do so."""
    close = record.close(poll)
    answers = record.listed(close) if close else record.due(poll)
    return any(answer.author == feed and answer.is_vote for answer in answers)


def _named(verdict: api.Verdict) -> Verdict:
    return verdict.name, verdict.choices


def _totals(summary: api.PollSummary) -> list[int]:
    maybe = [option.maybe for option in summary.options if summary.kind == "date"]
    return [*(option.total for option in summary.options), *maybe]
