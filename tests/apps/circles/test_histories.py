"""Random histories of a circle: what a reader has checked never changes, and readers agree.

Each person is a peer who acts on the messages that it has. The network splits and heals, and feeds
arrive in pieces. Two people lie in two thirds of the histories. No feed forks.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from random import Random
from typing import Any

import pytest
from msgspec.structs import replace
from statement_log import (
    DATES,
    DEADLINE_MS,
    GROUP,
    OTHER_GROUP,
    START_MS,
    StatementLog,
    crowd,
    message_id,
)

from lichen.apps.circles import content, rules
from lichen.apps.circles.content import Close, Poll, PollMessages, Report, Vote
from lichen.apps.circles.rules import CHECKED, INVALID, OPEN, REPORTED, Tally
from lichen.feed.circles import (
    CIRCLE,
    CLOSE,
    MEMBER,
    RULES,
    Circle,
    encode_request,
    read_circle,
    subjects_of,
)
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import Statement

PEOPLE = crowd(6)
STEPS = 45
OF_CIRCLES = (CIRCLE, MEMBER, CLOSE)
SEATS = [message_id("street"), message_id("other street")]
OPTIONS = {"proposal": (), "choice": "abc", "date": DATES, "pledge": (1, 2, 4)}
NEXT_STATES = {
    OPEN: {OPEN, REPORTED, CHECKED, INVALID},
    REPORTED: {REPORTED, CHECKED, INVALID},
    CHECKED: {CHECKED},
    INVALID: {INVALID},
}


class Reader:
    """A peer. Whenever it looks at its messages, it compares what it sees with what it saw."""

    def __init__(self, feed: FeedId, circle: MsgId, seen: Counter[str]) -> None:
        self.feed, self._key, self._seen = feed, circle, seen
        self.filed: defaultdict[object, list[Statement]] = defaultdict(list)
        self._new: list[Statement] = []
        self.clock: Counter[FeedId] = Counter()
        self.circle: Circle | None = None
        self.tallies: dict[MsgId, Tally] = {}

    def receive(self, statements: list[Statement]) -> None:
        self._new += statements
        for each in statements:
            self.clock[each.author] += 1
            subjects = {*subjects_of(each)} if each.type in OF_CIRCLES else set()
            for subject in subjects.union(content.subjects_of(each)):
                self.filed[subject].append(each)

    def look(self) -> None:
        new, self._new, before = self._new, [], self.circle
        changed = {each.content.get("root", each.key): None for each in new}
        polls = {key: content.read_poll_messages(key, self.filed[key]) for key in changed}
        if any(each.type in OF_CIRCLES for each in new):
            self.circle = read_circle(self._key, self.filed[self._key])
            polls = {key: tally.messages for key, tally in self.tallies.items()} | polls
        if before is not None:
            assert self.circle.minutes[: len(before.minutes)] == before.minutes, "minutes changed"
        for messages in filter(None, polls.values()):
            key, tally = messages.poll.key, rules.tally(messages, self.circle)
            if key in self.tallies:
                self._compare(self.tallies[key], tally)
            self.tallies[key] = tally

    def _compare(self, before: Tally, now: Tally) -> None:
        assert now.state in NEXT_STATES[before.state], "a state went back"
        if before.state != OPEN and now.state != INVALID:
            result = (now.close, now.count.totals, now.verdict)
            assert result == (before.close, before.count.totals, before.verdict), "a result changed"
        self._seen[f"{before.state} to {now.state}"] += 1


class History:
    """Six people, a circle that the first of them founds, and up to three polls."""

    def __init__(self, seed: int, seen: Counter[str], *, has_liars: bool) -> None:
        self.rng = rng = Random(seed)
        self.seen, self.now_ms = seen, START_MS
        self.log = StatementLog(rng.choice(["", GROUP]))
        self.liars = rng.sample(PEOPLE, 2) if has_liars else []
        self.circle = self.log.found(*PEOPLE[:4], seats=rng.choice([None, self.seats()]))
        self.readers = [Reader(feed, self.circle, seen) for feed in PEOPLE]
        self.readers[0].receive([*self.log.statements])
        self.sides = dict.fromkeys(PEOPLE, 0)
        self.honest_closes: set[MsgId] = set()
        self.polls: list[Poll] = []

    def run(self) -> None:
        rng = self.rng
        for reader in rng.sample(self.readers, 4):
            self.sync(reader, self.readers[0])
        self.ask(self.readers[0])
        for step in range(STEPS):
            self.now_ms = START_MS + (DEADLINE_MS - START_MS) * 1.8 * step / STEPS
            if rng.random() < 0.1:
                count = rng.randint(1, 3)
                self.sides = {feed: rng.randrange(count) for feed in PEOPLE}
            reader = rng.choice(self.readers)
            near = [
                each for each in self.readers if self.sides[each.feed] == self.sides[reader.feed]
            ]
            self.sync(reader, *rng.choices(near, k=2))
            if reader.circle is not None:
                self.act(reader)
        for reader in self.readers:
            self.sync(reader, *self.readers)
            reader.receive([s for s in self.log.statements if s.sequence > reader.clock[s.author]])
            reader.look()
        self.check_the_end()

    def sync(self, reader: Reader, *others: Reader) -> None:
        """Fetch the beginning of some feeds, or all of them."""
        new = []
        for feed, held_back in zip(PEOPLE, self.rng.choices([0, 0, 0, 1, 3], k=6), strict=True):
            last = max(0, *(other.clock[feed] - held_back for other in others))
            new += self.log.feeds[feed][reader.clock[feed] : last]
        self.rng.shuffle(new)
        reader.receive(new)
        reader.look()

    def act(self, reader: Reader) -> None:
        rng, is_liar = self.rng, reader.feed in self.liars
        tally = rng.choice([*reader.tallies.values()] or [None])
        due = [t for t in reader.tallies.values() if (t.closer, t.state) == (reader.feed, OPEN)]
        if due and rng.random() < (0.9 if self.now_ms > DEADLINE_MS else 0.1):
            self.close(reader, due[0])
        elif tally and is_liar and rng.random() < 0.15:
            self.close(reader, tally)
        elif rng.random() < (
            0.4 if reader.circle.steward == reader.feed else 0.15 if is_liar else 0
        ):
            self.enter(reader)
        elif len(self.polls) < 3 and rng.random() < 0.15:
            self.ask(reader)
        elif tally and rng.random() < 0.9:
            self.answer(reader, tally.poll)
        else:
            place = (self.circle, PEOPLE[0], reader.circle.last)
            self.write(reader, encode_request(*place, is_joined=rng.random() < 0.7))

    def lies(self, reader: Reader, chance: float) -> bool:
        return reader.feed in self.liars and self.rng.random() < chance

    def write(self, reader: Reader, members: dict[str, Any]) -> Statement:
        at_ms = START_MS if self.lies(reader, 0.5) else self.now_ms
        readers = self.rng.choice(["", GROUP, OTHER_GROUP]) if self.lies(reader, 0.1) else None
        statement = self.log.write(reader.feed, members, at_ms, readers=readers)
        reader.receive([statement])
        return statement

    def after(self, reader: Reader) -> MsgId:
        """Return the last entry of the minutes; for a liar, maybe an earlier or unknown one."""
        if not self.lies(reader, 0.3):
            return reader.circle.last
        return self.rng.choice([*(each.statement.key for each in reader.circle.minutes), SEATS[0]])

    def enter(self, reader: Reader) -> None:
        rng, somebody = self.rng, self.rng.choice(PEOPLE)
        change = rng.choice([
            {"add": reader.circle.applicants() or [somebody]},
            {"remove": reader.circle.leavers() or [somebody]},
            {"steward": somebody},
            {"seats": self.seats()},
            {"pass": rng.choice(RULES), "quorum": rng.choice([0, 50, 75])},
        ])  # fmt: skip
        place = {"circle": self.circle, "after": self.after(reader)}
        self.write(reader, {"type": "circle", **place, **change})

    def seats(self) -> dict[FeedId, MsgId | None]:
        return {feed: self.rng.choice([*SEATS, None]) for feed in self.rng.sample(PEOPLE, 4)}

    def ask(self, reader: Reader) -> None:
        kind = self.rng.choice([*OPTIONS, "proposal"])
        circle = self.circle if self.rng.random() < 0.9 else None
        more = {"pass": self.rng.choice(RULES), "count": self.rng.choice([None, "people"])}
        self.polls.append(self.log.ask(kind, circle, OPTIONS[kind], asker=reader.feed, **more))
        reader.receive([self.polls[-1].statement])

    def answer(self, reader: Reader, poll: Poll) -> None:
        rng, options = self.rng, len(poll.options)
        choice = options if self.lies(reader, 0.15) else rng.choice([0, rng.randrange(options)])
        companions = (*rng.sample(PEOPLE, rng.choice([0, 0, 1])),)
        vote = Vote((choice,), (rng.randrange(options),), 1, companions)
        seat = rng.choice(SEATS) if self.lies(reader, 0.1) else None
        if seat := seat or (poll.counts_people and reader.circle.seats.get(reader.feed)):
            totals = (*(rng.randrange(3) for _ in range(poll.width)),)
            vote = Vote(report=Report(seat, None, totals if rng.random() < 0.8 else None))
        self.write(reader, content.encode_answer(poll, vote if rng.random() < 0.9 else None))

    def close(self, reader: Reader, tally: Tally) -> None:
        rng, poll, count = self.rng, tally.poll, tally.count
        after = self.after(reader) if poll.circle else None
        close = content.encode_close(poll, after, count.answers, count.totals)
        if self.lies(reader, 0.7):
            given = [each.key for each in reader.filed[poll.key] if each.type == content.POSITION]
            extra = content.mark_of(rng.choice([*given, message_id("unknown")]))
            rest = count.answers[1:]
            close |= rng.choice([
                {"totals": [rng.randrange(3) for _ in count.totals]},
                {"totals": None},
                {"counted": close["counted"] + extra},
                {"counted": "".join(map(content.mark_of, given[-3:]))},
                content.encode_close(poll, after, rest, rules.add_up(poll, rest)),
            ])  # fmt: skip
        statement = self.write(reader, close)
        if reader.feed not in self.liars:
            self.honest_closes.add(statement.key)
            reader.look()
            assert reader.tallies[poll.key].state == CHECKED, "an honest close did not hold"

    def check_the_end(self) -> None:
        first, *others = self.readers
        for other in others:
            assert (other.circle, other.tallies) == (first.circle, first.tallies), "readers differ"
            assert [*other.circle.seats] == [*first.circle.seats], "readers differ"
        for tally in first.tallies.values():
            if tally.close and tally.close.statement.key in self.honest_closes:
                assert tally.state == CHECKED, "an honest close did not hold"
            self.seen.update(self._facts(tally))
        self.seen["hand-overs"] += len({each.state.steward for each in first.circle.minutes}) - 1

    def _facts(self, tally: Tally) -> Iterator[str]:
        yield f"questions {tally.state} {tally.problem}".strip()
        if tally.state == CHECKED:
            yield f"verdicts {tally.verdict.name}"
            if tally.latest.verdict != tally.verdict:
                yield "verdicts that uncounted answers would change"
            if len(tally.messages.closes) > 1:
                yield "verdicts with further closes"
            if any(each.vote.report for each in tally.count.answers):
                yield "verdicts with reports"


def run_histories(seeds: range) -> Counter[str]:
    """Return how often each thing happened."""
    seen: Counter[str] = Counter()
    for seed in seeds:
        try:
            History(seed, seen, has_liars=seed % 3 > 0).run()
        except AssertionError as error:
            error.add_note(f"seed {seed}")
            raise
    return seen


@pytest.mark.parametrize("count", [200, pytest.param(10_000, marks=pytest.mark.campaign)])
def test_checked_verdicts_never_change_and_readers_agree(count: int) -> None:
    seen = run_histories(range(count))
    print("".join(f"\n{seen[name]:9,} {name}" for name in sorted(seen)))
    assert seen["questions checked"] > count
    assert seen["verdicts that uncounted answers would change"] > count / 10
    problems = ("malformed", "not-an-answer", "not-a-member", "twice", "wrong-totals")
    assert seen.keys() >= {
        *(f"{before} to {now}" for before, states in NEXT_STATES.items() for now in states),
        *(f"questions invalid {problem}" for problem in problems),
        *(f"verdicts {name}" for name in (*rules.VERDICTS, "with reports", "with further closes")),
    }
    assert seen["hand-overs"]


# Wrong rules, each in place of one function of the real ones


def cut_off_by_timestamp(messages: PollMessages, electorate: Any, _close: Close) -> Any:
    timely = rules.latest_answers(messages.answers, messages.poll.deadline_ms)
    return CHECKED, "", rules.count_of(messages.poll, electorate, timely)


def anybody_closes(messages: PollMessages, _circle: Circle | None) -> Close | None:
    return min(messages.closes, key=lambda each: each.statement.claimed_ms, default=None)


def last_close_counts(
    messages: PollMessages, circle: Circle | None, real: Any = rules._first_close
) -> Any:
    if (first := real(messages, circle)) is None:
        return None
    return [each for each in messages.closes if each.statement.author == first.statement.author][-1]


def todays_members_vote(
    messages: PollMessages, circle: Circle | None, real: Any = rules.tally
) -> Tally:
    minutes = circle and (*(replace(each, state=circle) for each in circle.minutes),)
    return real(messages, circle and replace(circle, minutes=minutes))


@pytest.mark.parametrize(
    ("name", "wrong"),
    [
        ("_check", cut_off_by_timestamp),
        ("_first_close", anybody_closes),
        ("_first_close", last_close_counts),
        ("tally", todays_members_vote),
    ],
)
def test_a_wrong_rule_is_caught(
    monkeypatch: pytest.MonkeyPatch, name: str, wrong: Callable[..., Any]
) -> None:
    monkeypatch.setattr(rules, name, wrong)
    with pytest.raises(AssertionError, match=r"^(a result changed|a state went back)"):
        run_histories(range(100))
