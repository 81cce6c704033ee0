"""A count by hand: one list of people and their answers, made from the raw messages.

It imports nothing of Lichen, and follows the guide to circles. Everybody is honest here, so it
checks no message, and reads them in the order in which they were written.
"""

import datetime as dt
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from itertools import takewhile
from math import inf
from typing import Any

MARK_CHARACTERS = 20
Verdict = tuple[str, tuple[int, ...]]


@dataclass(frozen=True, eq=False)
class Message:
    """A message, with facts that no reader has."""

    key: str
    author: str
    sequence: int
    content: Mapping[str, Any]
    claimed_ms: float
    true_ms: float
    known: frozenset[str]
    """The messages that its author had."""
    is_automatic: bool

    def __getitem__(self, name: str) -> Any:
        return self.content.get(name)

    @property
    def kind(self) -> str:
        return self["details"]["type"]

    @property
    def options(self) -> list[Any]:
        return self["details"]["choices"]

    @property
    def is_vote(self) -> bool:
        """Whether an answer is neither a withdrawal nor a report."""
        return self["details"].get("choice", 0) is not None


@dataclass
class Roll:
    """The people and the rules of a circle."""

    steward: str
    members: set[str]
    """The people whom the minutes list."""
    left: set[str] = field(default_factory=set)
    seats: dict[str, str] = field(default_factory=dict)
    """In the order of their seating. The first delegate of a seat answers for it."""
    rule: str = "majority"
    quorum: int = 0

    @property
    def present(self) -> set[str]:
        return self.members - self.left

    def enter(self, entry: Message) -> None:
        self.members = self.members.union(entry["add"] or ()).difference(entry["remove"] or ())
        seated = entry["seats"] or {}
        seats = {feed: seat for feed, seat in self.seats.items() if feed not in seated} | seated
        self.seats = {feed: seat for feed, seat in seats.items() if seat and feed in self.members}
        self.steward = entry["steward"] or self.steward
        self.rule = entry["pass"] or self.rule
        self.quorum = entry.content.get("quorum", self.quorum)


class Record:
    """All messages, or those that one person has."""

    def __init__(
        self, messages: Mapping[str, Message], known: Collection[str] | None = None
    ) -> None:
        self.messages = messages
        self._known = messages if known is None else known

    def within(self, known: Collection[str]) -> Record:
        return Record(self.messages, known)

    def find(self, kind: str, **members: object) -> list[Message]:
        wanted = {"type": kind, **members}.items()
        matching = (
            message for message in self.messages.values() if wanted <= message.content.items()
        )
        return [message for message in matching if message.key in self._known]

    def roll(self, circle: str) -> Roll:
        root = self.messages[circle]
        roll = Roll(root.author, {root.author})
        for entry in (root, *Record(self.messages).find("circle", circle=circle)):
            if entry.key not in self._known:
                break
            roll.enter(entry)
        requests = self.find("circle-member", circle=circle)
        joined = {
            request.author: request["joined"] for request in requests if "joined" in request.content
        }
        roll.left = {feed for feed in joined if not joined[feed]}
        return roll

    def keys_of(self, feed: str) -> set[str]:
        """Return a key, and those whose place it has taken in any circle, directly or not."""
        keys = {feed}
        pairs = [
            pair for entry in self.find("circle") for pair in (entry["replaces"] or {}).items()
        ]
        for _ in pairs:
            keys |= {old for new, old in pairs if new in keys}
        return keys

    def before(self, message: Message) -> Record:
        """Return all that anybody had written before a message."""
        return self.within({*takewhile(lambda key: key != message.key, self.messages)})

    def versions(self, poll: Message) -> list[Message]:
        """Return a question as it was first asked, and then its replacements."""
        while poll["replaces"] in self._known:
            poll = self.messages[poll["replaces"]]
        versions = [poll]
        for candidate in self.find("poll"):
            if self.messages.get(candidate["replaces"]) in versions:
                versions.append(candidate)
        return versions

    def top(self, poll: Message) -> Message:
        """Return the question that decides: for a copy, the version whose result came back."""
        if not poll["origin"]:
            return poll if self.close(poll) else self.versions(poll)[-1]
        for resolution in reversed(self.find("poll-resolution", root=poll.key)):
            if resolution["result"]:
                return self.messages[self.messages[resolution["result"]["close"]]["root"]]
        return self.versions(self.messages[poll["origin"]])[-1]

    def family(self, poll: Message) -> list[Message]:
        """Return the versions of a question in the village, and its copies in the streets."""
        tops = self.versions(self.top(poll))
        return [*tops, *(copy for top in tops for copy in self.find("poll", origin=top.key))]

    def is_withdrawn(self, poll: Message) -> bool:
        """Return whether a question was withdrawn. For a copy, the village's close wins."""
        outcomes = self.find("poll-resolution", root=poll.key)
        return any(e["withdrawn"] for e in outcomes) and not any(e["result"] for e in outcomes)

    def about(self, kind: str, poll: Message) -> list[Message]:
        """Return the messages of a type about all versions of a question."""
        keys = {version.key for version in self.versions(poll)}
        return [message for message in self.find(kind) if message["root"] in keys]

    def deadline_ms(self, poll: Message) -> float:
        times = [
            message["closesAt"] for message in (poll, *self.find("poll-change", root=poll.key))
        ]
        moments = map(dt.datetime.fromisoformat, filter(None, times))
        return max((moment.timestamp() * 1000 for moment in moments), default=inf)

    def close(self, poll: Message) -> Message | None:
        return next(iter(self.find("poll-close", root=poll.key)), None)

    def latest(self, poll: Message, until_ms: float = inf) -> dict[str, Message]:
        """Return each person's last answer, which may be a withdrawal or a report."""
        answers = self.about("position", poll)
        return {
            answer.author: answer
            for answer in answers
            if answer.claimed_ms <= until_ms or answer["report"]
        }

    def due(self, poll: Message) -> list[Message]:
        """Return the answers and reports that a close would have to list: one for each voter."""
        roll = self.roll(poll["circle"])
        latest = self.latest(poll, self.deadline_ms(poll))
        by_voter: dict[str, Message] = {}
        for feed in self._left_in_time(poll):
            latest.pop(feed, None)
        for feed in (*roll.seats, *sorted(roll.members)):
            answer = latest.get(feed)
            voter = voter_of(poll, roll, feed)
            must_report = poll["count"] and voter != feed
            if answer and (_reports_for(answer, voter) if must_report else answer.is_vote):
                by_voter.setdefault(voter, answer)
        omissions = self.about("poll-omit", poll)
        return [answer for answer in by_voter.values() if not _is_omitted(answer, omissions)]

    def _left_in_time(self, poll: Message) -> set[str]:
        """Return who has left before the deadline, whatever the minutes say."""
        leaves = self.find("circle-member", circle=poll["circle"], joined=False)
        left_ms = {leave.author: leave.claimed_ms for leave in leaves}
        return {f for f in self.roll(poll["circle"]).left if left_ms[f] <= self.deadline_ms(poll)}

    def dropped(self, poll: Message) -> list[Message]:
        """Return the timely votes of people without a seat or a new key who are members no more."""
        entries = self.find("circle", circle=poll["circle"])
        others = {feed for e in entries for feed in (e["seats"] or {})}
        others |= {feed for e in entries for feed in (e["replaces"] or {}).values()}
        others |= self.roll(poll["circle"]).members
        removed_ms = {feed: e.claimed_ms for e in reversed(entries) for feed in e["remove"] or ()}
        return [
            answer
            for feed, answer in self.latest(poll, self.deadline_ms(poll)).items()
            if answer.is_vote
            and feed not in others
            and answer.claimed_ms <= removed_ms.get(feed, 0)
            and not _is_omitted(answer, self.about("poll-omit", poll))
        ]

    def listed(self, close: Message) -> list[Message]:
        answers = Record(self.messages).find("position")
        return [
            answer for answer in answers if answer.key[1 : 1 + MARK_CHARACTERS] in close["counted"]
        ]

    def flat(self, answers: Iterable[Message]) -> list[Message]:
        """Return answers with each report replaced by the answers behind it."""
        flattened = []
        for answer in answers:
            report = answer["report"]
            flattened += (
                self.flat(self.listed(self.messages[report["close"]])) if report else [answer]
            )
        return flattened

    def totals(self, poll: Message, votes: Collection[Message]) -> list[int]:
        """Return a number for each option; for dates all "yes", then all "if need be"."""
        indexes = range(len(poll.options))
        if poll.kind == "pledge":
            return [len(self.acting(votes, step)) for step in indexes]
        if poll.kind != "meetingTime":
            return [sum(vote["details"]["choice"] == index for vote in votes) for index in indexes]
        return [
            sum(date in self._dates(vote, how) for vote in votes)
            for how in ("choices", "maybe")
            for date in poll.options
        ]

    def acting(self, votes: Iterable[Message], step: int, more: Collection[str] = ()) -> set[str]:
        """Return who acts at a step of a pledge, if ``more`` people pledge without a condition.

        Only totals leave a street, so a companion has to pledge in the same circle.
        """
        willing = [vote for vote in votes if vote["details"]["choice"] <= step]
        while True:
            pledgers = {(vote.author, self._circle(vote)) for vote in willing}
            satisfied = [
                vote
                for vote in willing
                if all(
                    feed in more or (feed, self._circle(vote)) in pledgers
                    for feed in vote["details"].get("with", ())
                )
            ]
            if satisfied == willing:
                return {*more, *(vote.author for vote in willing)}
            willing = satisfied

    def verdict(self, poll: Message, answers: Collection[Message]) -> Verdict:
        totals = self.totals(poll, self.flat(answers))
        count = len(poll.options)
        if poll.kind == "proposal":
            return self._decision(poll, answers, totals), ()
        if poll.kind == "pledge":
            met = [step for step in range(count) if totals[step] >= poll.options[step]]
            return ("met", (max(met),)) if met else ("not-met", ())
        if not any(totals):
            return "nothing", ()
        scores = [(sum(totals[index::count]), totals[index]) for index in range(count)]
        best = tuple(index for index in range(count) if scores[index] == max(scores))
        return "tie" if best[1:] else "chosen", best

    def _decision(self, poll: Message, answers: Collection[Message], totals: list[int]) -> str:
        """Decide a proposal. It must meet the rules under which it was asked, and today's."""
        then, today = (record.roll(poll["circle"]) for record in (self.within(poll.known), self))
        voters = {voter_of(poll, today, feed) for feed in today.members}
        turnout = sum(bool(self.flat([answer])) for answer in answers)
        if 100 * turnout < max(poll["quorum"] or 0, then.quorum, today.quorum) * len(voters):
            return "no-quorum"
        agree, disagree, _, vetoes = totals
        cast = agree + disagree + vetoes
        holds = {
            "majority": 2 * agree > cast,
            "two-thirds": 3 * agree >= 2 * cast > 0,
            "consent": 2 * agree > cast and not vetoes,
        }
        is_passed = all(holds[rule] for rule in (poll["pass"], then.rule, today.rule))
        return "passed" if is_passed else "rejected"

    def _circle(self, answer: Message) -> str:
        return self.messages[answer["root"]]["circle"]

    def _dates(self, answer: Message, how: str) -> list[str]:
        offered = self.messages[answer["root"]].options
        return [offered[index] for index in answer["details"].get(how, ())]


def voter_of(poll: Message, roll: Roll, feed: str) -> str:
    """Return the seat for which somebody answers, or else the person."""
    is_by_seat = poll["count"] or poll.kind in ("proposal", "chooseOne")
    return roll.seats.get(feed, feed) if is_by_seat else feed


def _is_omitted(answer: Message, omissions: Iterable[Message]) -> bool:
    """Return whether a closer has promised to leave out a vote. The judge checks each promise."""
    last = max((omission["answers"].get(answer.author, 0) for omission in omissions), default=0)
    return answer.is_vote and answer.sequence <= last


def _reports_for(answer: Message, seat: str) -> bool:
    return bool(answer["report"]) and answer["report"]["circle"] == seat
