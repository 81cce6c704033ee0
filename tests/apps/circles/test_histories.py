"""Random histories of a circle: what a reader has checked never changes, and readers agree.

Each person is a peer who acts on the messages that it has. The network splits and heals, and feeds
arrive in pieces. Two people lie in two thirds of the histories. No feed forks.

``History`` has the messages of Lichen 0.2. ``ChangingHistory`` adds changes of polls, pins,
deputies, replaced members and seats that move. ``KeyedHistory`` also has removals for good and
changes of the key.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from functools import cache
from itertools import dropwhile, product
from random import Random
from types import SimpleNamespace
from typing import Any

import pytest
from msgspec.structs import replace
from statement_log import (
    DATES,
    DAY_MS,
    DEADLINE_MS,
    GROUP,
    OTHER_GROUP,
    START_MS,
    StatementLog,
    crowd,
    message_id,
)

from lichen.apps.circles import content, corrections, rules, versions
from lichen.apps.circles.content import Close, Poll, PollMessages, Report, Vote
from lichen.apps.circles.kinds import Kind
from lichen.apps.circles.membership import notices
from lichen.apps.circles.rules import CHECKED, INVALID, OPEN, REPORTED, Tally
from lichen.feed import circles, group_access
from lichen.feed.boxes.later_keys import FIRST_KEY, encode_switch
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
from lichen.feed.group_access import EXCLUDE, INIT, Access, Record, Visibility
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import Statement

pytestmark = pytest.mark.slow


PEOPLE = crowd(6)
STEPS = 45
OF_CIRCLES = (CIRCLE, MEMBER, CLOSE)
SEATS = [message_id("street"), message_id("other street")]
OPTIONS = {"proposal": (), "choice": "abc", "date": DATES, "pledge": (1, 2, 4)}
ENDS = [start.replace("T18", "T20") for start in DATES]
DIGESTS = ["of the original", "of an edit"]
UNCOUNTED = {CIRCLE: ("replaces", "digest", "moved"), MEMBER: ("continues",)}
"""The fields that Lichen 0.3 ignores, by the type of their message."""
NEXT_STATES = {
    OPEN: {OPEN, REPORTED, CHECKED, INVALID},
    REPORTED: {REPORTED, CHECKED, INVALID},
    CHECKED: {CHECKED},
    INVALID: {INVALID},
}


def result_of(tally: Tally) -> object:
    return tally.close.statement.key, tally.close.marks, tally.count.totals, tally.verdict


def count_of(tally: Tally) -> object:
    counted = [answer.statement.key for answer in tally.count.answers]
    return tally.state, counted, tally.count.totals, tally.verdict


def released_count_of(tally: Tally) -> object:
    """Leave out the past shifts of former members, which Lichen 0.3 does not show."""
    if tally.poll.starts and tally.circle:
        members = tally.circle.members
        return tally.state, [answer for answer in tally.count.answers if answer.author in members]
    return count_of(tally)


def without_uncounted(statement: Statement) -> Statement:
    ignored = UNCOUNTED.get(statement.type, ())
    counted_fields = {
        name: value for name, value in statement.content.items() if name not in ignored
    }
    return replace(statement, content=counted_fields)


class Reader:
    """A peer. Whenever it looks at its messages, it compares what it sees with what it saw."""

    def __init__(self, feed: FeedId, circle: MsgId, seen: Counter[str]) -> None:
        self.feed = feed
        self._key = circle
        self._seen = seen
        self.filed: defaultdict[object, list[Statement]] = defaultdict(list)
        self._new: list[Statement] = []
        self.clock: Counter[FeedId] = Counter()
        self.circle: Circle | None = None
        self.tallies: dict[MsgId, Tally] = {}

    def receive(self, statements: list[Statement]) -> None:
        self._new += statements
        for statement in statements:
            self.clock[statement.author] += 1
            subjects = {*subjects_of(statement)} if statement.type in OF_CIRCLES else set()
            for subject in subjects.union(content.subjects_of(statement)):
                self.filed[subject].append(statement)

    def look(self) -> None:
        new, self._new, before = self._new, [], self.circle
        changed = {statement.content.get("root", statement.key): None for statement in new}
        polls = {key: content.read_poll_messages(key, self.filed[key]) for key in changed}
        if any(statement.type in OF_CIRCLES for statement in new):
            self.circle = read_circle(self._key, self.filed[self._key])
            polls = {key: tally.messages for key, tally in self.tallies.items()} | polls
        if before is not None:
            assert self.circle.minutes[: len(before.minutes)] == before.minutes, "minutes changed"
        for messages in filter(None, polls.values()):
            key = messages.poll.key
            tally = rules.tally(messages, self.circle)
            if key in self.tallies:
                self._compare(self.tallies[key], tally)
            self.tallies[key] = tally

    def _compare(self, before: Tally, now: Tally) -> None:
        assert now.state in NEXT_STATES[before.state], "a state went back"
        if before.state != OPEN and now.state != INVALID:
            assert result_of(now) == result_of(before), "a result changed"
        self._seen[f"{before.state} to {now.state}"] += 1


class History:
    """Six people, a circle that the first of them founds, and up to three polls."""

    PLACES = ("", GROUP)

    def __init__(self, seed: int, seen: Counter[str], *, has_liars: bool) -> None:
        self.rng = rng = Random(seed)
        self.seen = seen
        self.now_ms = START_MS
        self.log = StatementLog(rng.choice(self.PLACES))
        self.liars = rng.sample(PEOPLE, 2) if has_liars else []
        self.circle = self.log.found(*PEOPLE[:4], seats=rng.choice([None, self.seats()]))
        self.readers = [self.new_reader(feed) for feed in PEOPLE]
        self.readers[0].receive([*self.log.statements])
        self.sides = dict.fromkeys(PEOPLE, 0)
        self.honest_closes: set[MsgId] = set()
        self.polls: list[Poll] = []

    def new_reader(self, feed: FeedId) -> Reader:
        return Reader(feed, self.circle, self.seen)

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
                other for other in self.readers if self.sides[other.feed] == self.sides[reader.feed]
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
        rng = self.rng
        is_liar = reader.feed in self.liars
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
            circle_args = (self.circle, PEOPLE[0], reader.circle.last)
            self.write(reader, encode_request(*circle_args, is_joined=rng.random() < 0.7))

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
        return self.rng.choice(
            [*(entry.statement.key for entry in reader.circle.minutes), SEATS[0]]
        )

    def enter(self, reader: Reader) -> None:
        rng = self.rng
        somebody = self.rng.choice(PEOPLE)
        change = rng.choice([
            {"add": reader.circle.applicants() or [somebody]},
            {"remove": reader.circle.leavers() or [somebody]},
            {"steward": somebody},
            {"seats": self.seats()},
            {"pass": rng.choice(RULES), "quorum": rng.choice([0, 50, 75])},
        ])  # fmt: skip
        self.record(reader, change)

    def record(self, reader: Reader, change: dict[str, Any]) -> None:
        position = {"circle": self.circle, "after": self.after(reader)}
        self.write(reader, {"type": "circle", **position, **change})

    def seats(self) -> dict[FeedId, MsgId | None]:
        return {feed: self.rng.choice([*SEATS, None]) for feed in self.rng.sample(PEOPLE, 4)}

    def ask(self, reader: Reader) -> None:
        kind = self.rng.choice([*OPTIONS, "proposal"])
        circle = self.circle if self.rng.random() < 0.9 else None
        more = {"pass": self.rng.choice(RULES), "count": self.rng.choice([None, "people"])}
        self.polls.append(self.log.ask(kind, circle, OPTIONS[kind], asker=reader.feed, **more))
        reader.receive([self.polls[-1].statement])

    def answer(self, reader: Reader, poll: Poll) -> None:
        rng = self.rng
        options = len(poll.options)
        choice = options if self.lies(reader, 0.15) else rng.choice([0, rng.randrange(options)])
        companions = (*rng.sample(PEOPLE, rng.choice([0, 0, 1])),)
        vote = Vote((choice,), (rng.randrange(options),), 1, companions)
        seat = rng.choice(SEATS) if self.lies(reader, 0.1) else None
        if seat := seat or (poll.counts_people and reader.circle.seats.get(reader.feed)):
            totals = (*(rng.randrange(3) for _ in range(poll.width)),)
            vote = Vote(report=Report(seat, None, totals if rng.random() < 0.8 else None))
        self.write(reader, content.encode_answer(poll, vote if rng.random() < 0.9 else None))

    def close(self, reader: Reader, tally: Tally) -> None:
        rng = self.rng
        poll = tally.poll
        count = tally.count
        after = self.after(reader) if poll.circle else None
        close = content.encode_close(poll, after, count.answers, count.totals)
        if self.lies(reader, 0.7):
            answer_keys = [
                statement.key
                for statement in reader.filed[poll.key]
                if statement.type == content.POSITION
            ]
            extra = content.mark_of(rng.choice([*answer_keys, message_id("unknown")]))
            rest = count.answers[1:]
            close |= rng.choice([
                {"totals": [rng.randrange(3) for _ in count.totals]},
                {"totals": None},
                {"counted": close["counted"] + extra},
                {"counted": "".join(map(content.mark_of, answer_keys[-3:]))},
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
        self.seen["hand-overs"] += len({entry.state.steward for entry in first.circle.minutes}) - 1

    def _facts(self, tally: Tally) -> Iterator[str]:
        yield f"questions {tally.state} {tally.problem}".strip()
        if tally.state == CHECKED:
            yield f"verdicts {tally.verdict.name}"
            if tally.latest.verdict != tally.verdict:
                yield "verdicts that uncounted answers would change"
            if len(tally.messages.closes) > 1:
                yield "verdicts with further closes"
            if any(answer.vote.report for answer in tally.count.answers):
                yield "verdicts with reports"


class VersionReader(Reader):
    """A reader who applies changes and replacements. ``tallies`` has the versions that it shows."""

    def __init__(self, feed: FeedId, circle: MsgId, seen: Counter[str]) -> None:
        super().__init__(feed, circle, seen)
        self.held: list[Statement] = []
        self.keys = {FIRST_KEY}
        self.hidden: set[MsgId] = set()
        """The polls that lead to no version."""
        self._closed: dict[MsgId, Tally] = {}
        self._counted: dict[MsgId, Statement] = {}

    def receive(self, statements: list[Statement]) -> None:
        super().receive(statements)
        self.held += statements

    def counted(self) -> list[Statement]:
        return self.held

    def look(self) -> None:
        counted = {statement.key: statement for statement in self.counted()}
        before = self.circle
        if counted == self._counted:
            return
        self._counted = counted
        self.circle = read_circle(self._key, self._about(self._key))
        assert entries(self.circle)[: len(entries(before))] == entries(before), "minutes changed"
        read = cache(lambda key: content.read_poll_messages(key, self._about(key)))
        tallies: dict[MsgId, Tally | None] = {}
        for key, statement in counted.items():
            if statement.type == content.POLL and key not in tallies and read(key):
                tallies |= versions.tallies(read(key), self.circle, read)
        self.tallies = {tally.poll.key: tally for tally in tallies.values() if tally}
        self.hidden = {key for key, tally in tallies.items() if tally is None}
        self._compare_closed()

    def _compare_closed(self) -> None:
        for key, before in self._closed.items():
            if key in self.tallies:
                self._compare(before, self.tallies[key])
            else:
                assert key in self._counted, "a result disappeared"
                assert self._counted[key].is_silenced, "a result disappeared"
        self._closed |= {key: tally for key, tally in self.tallies.items() if tally.state != OPEN}

    def _about(self, subject: MsgId) -> list[Statement]:
        return [
            self._counted[statement.key]
            for statement in self.filed[subject]
            if statement.key in self._counted
        ]


class ChangingHistory(History):
    """Polls are also corrected, extended, withdrawn and replaced; by liars, those of anybody."""

    def new_reader(self, feed: FeedId) -> Reader:
        return VersionReader(feed, self.circle, self.seen)

    def run(self) -> None:
        for reader in self.readers[1:3]:
            self.ask(reader)
        super().run()

    def act(self, reader: Reader) -> None:
        polls = [*reader.tallies.values()]
        if self.rng.random() < 0.5 and (still_open := [e for e in polls if e.state == OPEN]):
            self.answer(reader, self.rng.choice(still_open).poll)
            reader.look()
            polls = [*reader.tallies.values()]
        own = [tally for tally in polls if tally.state == OPEN and self.is_in_charge(reader, tally)]
        own = polls if self.lies(reader, 0.3) else own
        is_steward = reader.circle.steward == reader.feed
        members = reader.circle.members
        orphans = [
            tally for tally in polls if not (tally.poll.asker in members or tally.is_stranded)
        ]
        if is_steward and self.rng.random() < 0.3:
            self.enter(reader)
        elif is_steward and orphans and self.rng.random() < 0.3:
            self.withdraw(reader, self.rng.choice(orphans))
        elif self.rng.random() < 0.05:
            self.ask_for_seat(reader)
        elif own and self.rng.random() < 0.4:
            changes = [self.correct, self.withdraw, self.omit, self.replace]
            self.rng.choices(changes, [3, 1, 1, 6])[0](reader, self.rng.choice(own))
        else:
            super().act(reader)

    def is_in_charge(self, reader: Reader, tally: Tally) -> bool:
        return reader.feed == (reader.circle.steward if tally.is_stranded else tally.poll.asker)

    def any_id(self) -> MsgId:
        """Return the id of any message, even of one of the next, so that cycles can form."""
        count = len(self.log.statements)
        coming = message_id(count + self.rng.randrange(2))
        earlier = message_id(self.rng.randrange(count))
        return self.rng.choice([coming, earlier, *(poll.key for poll in self.polls)])

    def write(self, reader: Reader, members: dict[str, Any]) -> Statement:
        if members["type"] == content.POSITION:
            saw = reader.tallies[members["root"]].correction_key
            members |= {"saw": self.any_id() if self.lies(reader, 0.5) else saw}
        if members["type"] == content.POSITION and self.lies(reader, 0.2):
            members |= {"root": self.any_id()}
        return super().write(reader, members)

    def enter(self, reader: Reader) -> None:
        rng = self.rng
        change = rng.choice([
            {"pin": rng.choice([self.any_id(), None]), "digest": rng.choice([*DIGESTS, None])},
            *(self.replacement(reader) for _ in range(2)),
            self.seat_move(reader),
            {"deputy": rng.choice([*PEOPLE, None])},
            *({"remove": [poll.asker]} for poll in rng.choices(self.polls, k=3)),
            {"remove": [reader.feed], "steward": rng.choice(PEOPLE[:4])},
        ])  # fmt: skip
        if reader.circle.replaced and rng.random() < 0.4:
            self.record(reader, self.replacement(reader))
        elif rng.random() < 0.65:
            self.record(reader, change)
        else:
            super().enter(reader)

    def replacement(self, reader: Reader) -> dict[str, Any]:
        """Return an entry that replaces a member, or undoes that. A liar's names anybody."""
        rng = self.rng
        undone = [(new, old) for old, new in reader.circle.replaced.items()]
        old, new = rng.choice([*undone, (rng.choice(reader.circle.members), rng.choice(PEOPLE))])
        entry = {"add": [new], "remove": [old], "replaces": {new: old}}
        if self.lies(reader, 0.6):
            entry |= rng.choice([
                {"replaces": {new: old, old: new}},
                {"replaces": dict(zip(PEOPLE, rng.choices(PEOPLE, k=6), strict=True))},
                {"remove": rng.choice([[], [old, new]])},
                {"add": [], "replaces": {old: old}},
            ])  # fmt: skip
        return entry

    def seat_move(self, reader: Reader) -> dict[str, Any]:
        """Return an entry that moves a seat with its delegates. A liar's moves none, or both."""
        old, new = self.rng.sample(SEATS, 2)
        seats = {feed: new for feed, seat in reader.circle.seats.items() if seat == old}
        if self.lies(reader, 0.5):
            return {"moved": {old: self.rng.choice(SEATS), new: old}}
        return {"seats": seats or {reader.feed: new}, "moved": {old: new}}

    def ask_for_seat(self, reader: Reader) -> None:
        """Ask for a seat that continues another. A liar's continues itself, or anything."""
        old, new = self.rng.sample(SEATS, 2)
        old = self.rng.choice([new, self.circle, self.any_id()]) if self.lies(reader, 0.7) else old
        request = encode_request(self.circle, PEOPLE[0], reader.circle.last, is_joined=True)
        self.write(reader, request | {"seat": new, "continues": old})

    def ask(self, reader: Reader) -> None:
        rng = self.rng
        kind = rng.choice([*OPTIONS, "date", "date", "date", "sign-up"])
        details = {"type": Kind(kind).traits.details_type, "choices": [*OPTIONS.get(kind, "abc")]}
        if kind == "date":
            details |= self.dates(reader)
        if kind == "sign-up":
            starts = [content.encode_time(START_MS + days * DAY_MS) for days in (2, 5, 7)]
            starts = rng.choices(starts, k=rng.randint(2, 4)) if self.lies(reader, 0.5) else starts
            details |= {"needed": [1, 2, 1], "starts": starts, "ends": ENDS}
        poll_content = {
            "type": content.POLL,
            "title": "Well?",
            "details": details,
            "circle": self.circle,
        }
        poll_content |= {"closesAt": content.encode_time(DEADLINE_MS)}
        poll_content |= {"count": rng.choice([None, None, None, "people"])}
        self.polls.append(content.parse_poll(self.write(reader, poll_content)))

    def dates(self, reader: Reader) -> dict[str, Any]:
        """Return some dates with their ends. Those of a liar repeat, or end before they begin."""
        rng = self.rng
        if self.lies(reader, 0.4):
            return {
                "choices": rng.choices(DATES, k=3),
                "ends": rng.choices(ENDS, k=rng.randrange(5)),
            }
        chosen = sorted(rng.sample(range(3), rng.randint(1, 3)))
        ends = [ENDS[index] if rng.random() < 0.8 else None for index in chosen]
        return {"choices": [DATES[index] for index in chosen], "ends": ends}

    def correct(self, reader: Reader, tally: Tally) -> None:
        days = self.rng.randint(-7 if reader.feed in self.liars else 0, 3)
        title = self.rng.choice([None, "Well?", "When?"])
        self.write(
            reader, content.encode_change(tally.poll, title, "", DEADLINE_MS + days * DAY_MS)
        )

    def withdraw(self, reader: Reader, tally: Tally) -> None:
        self.write(reader, content.encode_withdrawal(tally.poll))

    def omit(self, reader: Reader, tally: Tally) -> None:
        answers = [(feed, reader.clock[feed]) for feed in self.rng.sample(PEOPLE, 2)]
        self.write(reader, content.encode_omission(tally.poll, answers))

    def replace(self, reader: Reader, tally: Tally) -> None:
        poll = tally.poll
        is_asker = tally.poll.asker == reader.feed
        new = {**poll.statement.content, "replaces": poll.key, "saw": tally.correction_key}
        if is_asker and poll.kind == "date":
            new["details"] = new["details"] | self.dates(reader)
            self.withdraw(reader, tally)
        elif is_asker and not self.lies(reader, 0.5):
            return
        if self.lies(reader, 0.2):  # two polls that replace each other
            first = self.write(reader, new | {"replaces": message_id(len(self.log.statements) + 1)})
            new["replaces"] = first.key
            self.seen["cycles"] += 1
        elif self.lies(reader, 0.5):
            new |= self.rng.choice([
                {"replaces": self.any_id()},
                {"saw": self.any_id()},
                {"title": self.rng.choice(["Who?", None])},
                {"circle": self.rng.choice([None, *SEATS])},
                {"details": self.rng.choice(self.polls).statement.content["details"]},
                {"details": new["details"] | {"choices": new["details"]["choices"][1:]}},
            ])  # fmt: skip
        self.write(reader, new)

    def check_the_end(self) -> None:
        super().check_the_end()
        circle = self.readers[0].circle
        assert circle.deputy in {None, *circle.members} - {circle.steward}, "a wrong deputy"
        self.seen.update(deputies=bool(circle.deputy), pins=bool(circle.pin))
        for tally in self.readers[0].tallies.values():
            self.check_writers(tally, circle)
            self.check_without_changes(tally)
        self.check_replacements(circle)
        self.check_seats(circle)
        self.check_pin(circle)
        self.check_without_new_fields(self.readers[0])

    def check_replacements(self, circle: Circle) -> None:
        """Only the steward says whose key was replaced, and no key leads back to itself."""
        entries = [entry.statement.content for entry in circle.minutes]
        replacements = {pair for entry in entries for pair in entry.get("replaces", {}).items()}
        for old, new in circle.replaced.items():
            assert (new, old) in replacements, "a stranger"
            assert old not in circle.members, "a member has two keys"
            last = old
            for _ in PEOPLE:
                last = circle.replaced.get(last, last)
            assert last not in circle.replaced, "a cycle of keys"
            assert old in circle.earlier_keys(circle.newest_key(old)), "a key is forgotten"
        self.seen["replaced members"] += len(circle.replaced)

    def check_seats(self, circle: Circle) -> None:
        """A seat that has moved is gone, so a street never has two."""
        seated = {*circle.seats.values()}
        assert seated.isdisjoint(circle.moved_seats), "a street has two seats"
        assert seated.issuperset(circle.moved_seats.values()), "a seat has moved nowhere"
        self.seen["moved seats"] += len(circle.moved_seats)
        self.seen["requests to move a seat"] += any(e.continues for e in circle.requests.values())

    def check_pin(self, circle: Circle) -> None:
        """Whatever digests others write, only the one with which it was pinned approves an edit."""
        entries = [entry.statement.content for entry in circle.minutes]
        approved = [entry.get("digest") for entry in entries if entry.get("pin")][-1:]
        stewards = {entry.state.steward for entry in circle.minutes}
        for author, digest in product({*PEOPLE} - stewards, DIGESTS if circle.pin else ()):
            post = SimpleNamespace(digest=digest, edit=SimpleNamespace(author=author, sequence=1))
            assert notices._is_approved(circle, post) == (digest in approved), "a wrong notice"
            self.seen["approved edits"] += digest in approved

    def check_without_new_fields(self, reader: VersionReader) -> None:
        """A reader who ignores them, as Lichen 0.3 does, has the same members and counts."""
        other = self.new_reader(reader.feed)
        other.keys = reader.keys
        other.receive([*map(without_uncounted, reader.held)])
        other.look()
        for name in ("steward", "members", "seats", "deputy", "pin"):
            assert getattr(other.circle, name) == getattr(reader.circle, name), "a field counts"
        with_fields = {key: released_count_of(tally) for key, tally in reader.tallies.items()}
        without_fields = {key: released_count_of(tally) for key, tally in other.tallies.items()}
        assert with_fields == without_fields, "a field counts"

    def check_writers(self, tally: Tally, circle: Circle) -> None:
        """Nobody but its asker and the stewards can change a poll, or take it away."""
        first, *later = tally.versions.values()
        stewards = {entry.state.steward for entry in circle.minutes}
        changes = [tally.extension, tally.correction and tally.correction.statement]
        changes += [version.statement for version in later]
        assert {change.author for change in changes if change} <= {first.asker, *stewards}, (
            "a stranger"
        )
        states = [entry.state for entry in circle.minutes]
        since_admission = dropwhile(lambda state: tally.poll.asker not in state.members, states)
        heirs = {
            state.steward for state in since_admission if tally.poll.asker not in state.members
        }
        writers = {tally.poll.asker, *heirs}
        assert not tally.withdrawal or tally.withdrawal.author in writers, "a stranger"
        if tally.poll.statement.is_silenced:
            own = (e.statement for e in tally.messages.answers)
            heard = (e for e in own if e.content["root"] == tally.poll.key and not e.is_silenced)
            assert {statement.author for statement in heard} - {tally.poll.asker}, (
                "a silenced question"
            )

    def check_without_changes(self, tally: Tally) -> None:
        """A reader who ignores all changes, as Lichen 0.2 does, is behind at worst."""
        known = [statement for statement in self.released() if statement.type != content.OMIT]
        if messages := content.read_poll_messages(tally.poll.key, known):
            plain = rules.tally(messages, read_circle(self.circle, known))
            if plain.state == CHECKED:
                assert (tally.state, tally.verdict) == (CHECKED, plain.verdict), "versions differ"
            if plain.state == INVALID:
                assert tally.state == INVALID, "versions differ"

    def released(self) -> list[Statement]:
        """Return the messages that Lichen 0.2 can read."""
        return self.log.statements

    def _facts(self, tally: Tally) -> Iterator[str]:
        yield from super()._facts(tally)
        counted = tally.count.answers if tally.state == CHECKED else ()
        facts = {
            "extensions": tally.extension,
            "withdrawals": tally.withdrawal,
            "withdrawals by a steward": (
                tally.withdrawal and tally.withdrawal.author != tally.poll.asker
            ),
            "take-overs": tally.predecessor and tally.predecessor.asker != tally.poll.asker,
            "false replacements": tally.poll.replaces and not tally.predecessor,
            "rotas": tally.poll.starts and tally.count.answers,
            "verdicts after a correction": any(corrections.earlier_text(tally, e) for e in counted),
            "verdicts with carried answers": any(
                answer.statement.content["root"] != tally.poll.key for answer in counted
            ),
            "verdicts with silenced answers": any(
                answer.statement.is_silenced for answer in counted
            ),
        }
        yield from filter(facts.get, facts)


class KeyReader(VersionReader):
    """A reader who has some keys of the group, and counts messages by their visibility."""

    def __init__(self, feed: FeedId, history: KeyedHistory) -> None:
        super().__init__(feed, history.circle, history.seen)
        self.access = Access()
        self._key_of = history.key_of

    def counted(self) -> list[Statement]:
        opened = [e for e in self.held if e.readers == GROUP and self._key_of[e.key] in self.keys]
        records = [Record(Statement(message_id("group"), PEOPLE[0], 1, {"type": INIT}, GROUP))]
        records += [
            Record(replace(statement, content=reduced), self._key_of[statement.key])
            for statement in opened
            if (reduced := group_access.record_content(statement.content, GROUP))
        ]
        self.access = group_access.read_access(records)
        others = [statement for statement in self.held if statement.readers != GROUP]
        return [*others, *filter(None, map(self._as_counted, opened))]

    def visibility(self, message: Statement) -> Visibility:
        key = self._key_of[message.key]
        return self.access.rules.visibility(message.author, message.sequence, key, message.type)

    def _as_counted(self, message: Statement) -> Statement | None:
        visibility = self.visibility(message)
        if visibility is Visibility.VOID:
            return None
        return message if visibility is Visibility.SHOWN else group_access.silenced(message)


class KeyedHistory(ChangingHistory):
    """People are also removed for good, and the key changes. Liars get every key, and mix them."""

    PLACES = (GROUP,)

    def __init__(self, seed: int, seen: Counter[str], *, has_liars: bool) -> None:
        self.key_of: defaultdict[MsgId, str] = defaultdict(lambda: FIRST_KEY)
        self.keys = [FIRST_KEY]
        self.writes_under = dict.fromkeys(PEOPLE, FIRST_KEY)
        super().__init__(seed, seen, has_liars=has_liars)

    def new_reader(self, feed: FeedId) -> Reader:
        return KeyReader(feed, self)

    def sync(self, reader: KeyReader, *others: Reader) -> None:
        if reader.feed in self.liars or reader.feed not in reader.access.left:
            reader.keys.update(self.rng.choices(self.keys, k=3))
        super().sync(reader, *others)

    def act(self, reader: KeyReader) -> None:
        access = reader.access
        feed = reader.feed
        if self.lies(reader, 0.2):
            self.abuse_keys(reader)
        elif feed in access.rules.removed and self.lies(reader, 0.3):
            self.ask(reader)
        elif access.newest_key not in reader.keys:
            self.seen["members without the key"] += 1
        elif feed in self.liars or access.rules.limit_of(feed) > reader.clock[feed]:
            if self.writes_under[feed] != access.newest_key:
                self.switch(reader, access.newest_key)
            if feed in access.awaited():
                self.write(reader, {"type": MEMBER, "circle": self.circle, "reads": 2})
            super().act(reader)

    def write(self, reader: Reader, members: dict[str, Any]) -> Statement:
        statement = super().write(reader, members | {"recps": [GROUP]})
        key = self.writes_under[reader.feed]
        self.key_of[statement.key] = self.rng.choice(self.keys) if self.lies(reader, 0.1) else key
        return statement

    def switch(self, reader: Reader, key: str) -> None:
        self.write(reader, encode_switch(key))
        self.writes_under[reader.feed] = key

    def abuse_keys(self, reader: KeyReader) -> None:
        rng = self.rng
        self.write(reader, rng.choice([
            {"type": EXCLUDE, "excludes": [reader.circle.steward, rng.choice(PEOPLE)]},
            {"type": CIRCLE, "name": "Mine", "continues": self.circle, "add": self.liars},
            {"type": CIRCLE, "name": "Mine", "key": "mine", "until": dict.fromkeys(PEOPLE, 0)},
            {"type": MEMBER, "circle": self.circle, "reads": rng.choice([1, 3, "2"])},
            encode_switch(rng.choice([*self.keys, "mine"])),
        ]))  # fmt: skip

    def enter(self, reader: KeyReader) -> None:
        circle = reader.circle
        somebody = self.rng.choice([*PEOPLE[:4], *self.liars])
        if (circle.removals.still_reading and not reader.access.awaited()) or self.lies(
            reader, 0.1
        ):
            self.keys.append(f"key {len(self.keys)}")
            reader.keys.add(self.keys[-1])
            self.record(reader, {"key": self.keys[-1], "until": self.until(reader, PEOPLE)})
            self.switch(reader, self.keys[-1])
        elif self.rng.random() < 0.4 and (somebody != reader.feed or self.lies(reader, 1)):
            self.record(reader, {"remove": [somebody], "until": self.until(reader, [somebody])})
            self.write(reader, {"type": EXCLUDE, "excludes": [somebody]})
        else:
            super().enter(reader)

    def until(self, reader: Reader, people: list[FeedId]) -> dict[FeedId, int]:
        return {feed: 0 if self.lies(reader, 0.5) else reader.clock[feed] for feed in people}

    def check_the_end(self) -> None:
        for reader in self.readers:
            reader.keys.update(self.keys)
            reader.look()
        super().check_the_end()
        first = self.readers[0]
        assert all(reader.access == first.access for reader in self.readers), "readers differ"
        self.check_silenced_questions(first)
        self.check_nobody_is_locked_out(first)
        self.seen["changes of the key"] += len(first.access.keys)
        self.seen.update(
            f"messages {first.visibility(statement).name.lower()}" for statement in first.held
        )

    def check_silenced_questions(self, reader: KeyReader) -> None:
        """A silenced question stays if a member has answered it, and never by its asker's doing."""
        circle = reader.circle
        counted = reader.counted()
        for poll in (
            statement
            for statement in counted
            if statement.type == content.POLL and statement.is_silenced
        ):
            messages = content.read_poll_messages(poll.key, counted)
            if messages is None or messages.poll.circle != circle.id:
                continue
            voters = {
                answer.author for answer in messages.answers if not answer.statement.is_silenced
            }
            voters.discard(poll.author)
            if voters.intersection(circle.remaining()):
                assert poll.key not in reader.hidden, "an answered question is hidden"
                self.seen["silenced questions with answers"] += 1
            elif voters.isdisjoint(circle.ever_members):
                assert poll.key not in reader.tallies, "a silenced question is shown"
                self.seen["silenced questions without answers"] += 1

    def check_nobody_is_locked_out(self, reader: KeyReader) -> None:
        """An honest member whom no steward has removed for good is in the group, and is heard."""
        entries = [entry.statement.content for entry in reader.circle.minutes]
        removed = {
            feed for entry in entries if "until" in entry for feed in entry.get("remove", ())
        }
        for feed in {*reader.circle.members} - removed - {*self.liars}:
            post = self.write(self.readers[PEOPLE.index(feed)], {"type": "post"})
            visibilities = {*map(reader.visibility, self.log.feeds[post.author])}
            assert feed not in reader.access.left, "somebody is locked out"
            assert visibilities == {Visibility.SHOWN}, "somebody is locked out"

    def released(self) -> list[Statement]:
        """Leave out two cases in which nothing is promised.

        The key changes only once no member runs Lichen 0.2. And that version counts the closes
        and entries that a liar writes under the first key after a switch, which later ones ignore.
        """
        reader = self.readers[0]
        first = [statement for statement in reader.held if self.key_of[statement.key] == FIRST_KEY]
        valid = [
            e for e in first if e.readers != GROUP or reader.visibility(e) is not Visibility.VOID
        ]
        return [] if reader.access.keys else valid


def entries(circle: Circle | None) -> list[MsgId]:
    return [entry.statement.key for entry in circle.minutes] if circle else []


def run_histories(seeds: range, kind: type[History] = History) -> Counter[str]:
    """Return how often each thing happened."""
    seen: Counter[str] = Counter()
    for seed in seeds:
        try:
            kind(seed, seen, has_liars=seed % 3 > 0).run()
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


@pytest.mark.parametrize("count", [20, pytest.param(500, marks=pytest.mark.campaign)])
def test_no_change_of_a_poll_changes_a_checked_verdict(count: int) -> None:
    seen = +run_histories(range(count), ChangingHistory)
    print("".join(f"\n{seen[name]:9,} {name}" for name in sorted(seen)))
    assert seen.keys() >= {
        *("extensions", "withdrawals", "take-overs", "false replacements", "cycles", "rotas"),
        *("verdicts after a correction", "verdicts with carried answers", "deputies", "pins"),
        *("replaced members", "moved seats", "requests to move a seat", "approved edits"),
        "withdrawals by a steward",
    }


@pytest.mark.parametrize("count", [20, pytest.param(500, marks=pytest.mark.campaign)])
def test_removals_and_keys_change_no_verdict_and_lock_nobody_out(count: int) -> None:
    seen = +run_histories(range(count), KeyedHistory)
    print("".join(f"\n{seen[name]:9,} {name}" for name in sorted(seen)))
    assert seen.keys() >= {
        *("changes of the key", "members without the key"),
        *("messages silenced", "messages void"),
        *("silenced questions with answers", "silenced questions without answers"),
    }
    assert seen["verdicts with silenced answers"] >= count // 200


# Wrong rules, each in place of one function of the real ones


def cut_off_by_timestamp(messages: PollMessages, electorate: Any, _close: Close) -> Any:
    timely = rules.latest_answers(messages.answers, messages.poll.deadline_ms)
    return CHECKED, "", rules.count_of(messages.poll, electorate, timely)


def anybody_closes(messages: PollMessages, _circle: Circle | None) -> Close | None:
    return min(messages.closes, key=lambda close: close.statement.claimed_ms, default=None)


def last_close_counts(
    messages: PollMessages, circle: Circle | None, real: Any = rules.first_close
) -> Any:
    if (first := real(messages, circle)) is None:
        return None
    return [close for close in messages.closes if close.statement.author == first.statement.author][
        -1
    ]


def todays_members_vote(
    messages: PollMessages, circle: Circle | None, real: Any = rules.tally
) -> Tally:
    minutes = circle and (*(replace(entry, state=circle) for entry in circle.minutes),)
    return real(messages, circle and replace(circle, minutes=minutes))


@pytest.mark.parametrize(
    ("name", "wrong"),
    [
        ("_check", cut_off_by_timestamp),
        ("first_close", anybody_closes),
        ("first_close", last_close_counts),
        ("tally", todays_members_vote),
    ],
)
def test_a_wrong_rule_is_caught(
    monkeypatch: pytest.MonkeyPatch, name: str, wrong: Callable[..., Any]
) -> None:
    monkeypatch.setattr(rules, name, wrong)
    with pytest.raises(AssertionError, match=r"^(a result changed|a state went back)"):
        run_histories(range(100))


def anybody_excludes(_circle: Circle, statements: list[Statement]) -> frozenset[FeedId]:
    return frozenset(
        feed for statement in statements for feed in statement.content.get("people", ())
    )


def silence_hides_all(_statement: Statement) -> None:
    return None


def anybody_replaces(new: Poll, old: PollMessages, _circle: Circle | None) -> bool:
    return new.has_options_of(old.poll) and new.kind == old.poll.kind


def all_replacements_hold(changes: list[Any]) -> dict[FeedId, FeedId]:
    return {old: new for change in changes for old, new in circles.replaced_by(change).items()}


def any_steward_withdraws(circle: Circle | None, _asker: FeedId) -> set[FeedId]:
    return {entry.state.steward for entry in circle.minutes} if circle else set()


@pytest.mark.campaign
@pytest.mark.parametrize(
    ("module", "name", "wrong", "words"),
    [
        (group_access, "_left", anybody_excludes, "somebody is locked out"),
        (group_access, "silenced", silence_hides_all, "a state went back|a result|versions differ"),
        (versions, "_is_replacement", anybody_replaces, "a stranger"),
        (circles, "_replaced", all_replacements_hold, "a member has two keys|a cycle"),
        (corrections, "stewards_without", any_steward_withdraws, "a stranger"),
        (versions, "_has_members_answer", lambda *_: True, "a silenced question"),
        (versions, "_has_members_answer", lambda *_: False, "an answered question is hidden"),
    ],
)
def test_a_wrong_rule_for_changes_or_keys_is_caught(
    monkeypatch: pytest.MonkeyPatch, module: Any, name: str, wrong: Callable[..., Any], words: str
) -> None:
    monkeypatch.setattr(module, name, wrong)
    with pytest.raises(AssertionError, match=f"^({words})"):
        run_histories(range(100), KeyedHistory)
