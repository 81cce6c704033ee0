"""Messages about circles and polls in a list, for tests of the pure rules."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from functools import partial
from hashlib import sha256
from typing import Any

from lichen.apps.circles import content, rules, versions
from lichen.apps.circles.content import Poll, Report, Vote
from lichen.apps.circles.kinds import Kind
from lichen.feed.circles import Circle, read_circle
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.feed.statements import Statement

DAY_MS = 86_400_000
START_MS = 1_900_000_000_000
DEADLINE_MS = START_MS + 7 * DAY_MS
GROUP, OTHER_GROUP = (f"%{letter * 42}A=.cloaked" for letter in "GH")
DATES = ["2031-05-17T18:30:00.000Z", "2031-05-18T18:30:00.000Z", "2031-05-19T18:30:00.000Z"]
AGREE, DISAGREE, ABSTAIN, BLOCK = range(4)


def person(name: object) -> FeedId:
    return feed_id_from_bytes(sha256(f"person {name}".encode()).digest())


def message_id(name: object) -> MsgId:
    return msg_id_from_bytes(sha256(f"message {name}".encode()).digest())


def crowd(count: int, name: object = "") -> list[FeedId]:
    return [person((name, number)) for number in range(count)]


ANA, BEN, CY, DEE, EVE = map(person, ("Ana", "Ben", "Cy", "Dee", "Eve"))


def tally_of(key: str, statements: Sequence[Statement]) -> rules.Tally:
    """Return the state of a poll for a reader who has these statements."""
    read = partial(content.read_poll_messages, statements=statements)
    messages = read(key)
    assert messages is not None
    circle = read_circle(messages.poll.circle, statements) if messages.poll.circle else None
    tally = versions.tallies(messages, circle, read)[messages.poll.key]
    assert tally is not None
    return tally


class StatementLog:
    """Everybody's messages. They are public, unless ``readers`` is set."""

    def __init__(self, readers: str = "") -> None:
        self.readers = readers
        self.statements: list[Statement] = []
        self.feeds: defaultdict[FeedId, list[Statement]] = defaultdict(list)

    def write(
        self,
        author: FeedId,
        members: Mapping[str, Any],
        at_ms: float = START_MS,
        *,
        readers: str | None = None,
        received_ms: float | None = None,
    ) -> Statement:
        statement = Statement(
            message_id(len(self.statements)),
            author,
            len(self.feeds[author]) + 1,
            members,
            self.readers if readers is None else readers,
            at_ms,
            at_ms if received_ms is None else received_ms,
        )
        self.statements.append(statement)
        self.feeds[author].append(statement)
        return statement

    def found(self, steward: FeedId, *members: FeedId, **changes: Any) -> MsgId:
        """Found a circle; a second entry adds the members and makes the changes."""
        key = self.write(steward, {"type": "circle", "name": "Mill Lane"}).key
        if members or changes:
            self.enter(key, steward, key, add=[*members], **changes)
        return key

    def enter(self, key: MsgId, author: FeedId, after: object = None, /, **changes: Any) -> MsgId:
        """Write an entry of the minutes, by default after the last one."""
        links = {"circle": key, "after": after or self.circle(key).last}
        return self.write(author, {"type": "circle", **links, **changes}).key

    def circle(self, key: MsgId) -> Circle:
        circle = read_circle(key, self.statements)
        assert circle is not None
        return circle

    def ask(
        self,
        kind: str,
        circle: MsgId | None = None,
        choices: Sequence[object] = (),
        *,
        asker: FeedId = ANA,
        details: Mapping[str, Any] | None = None,
        **members: Any,
    ) -> Poll:
        poll_details = {
            "type": Kind(kind).traits.details_type,
            "choices": [*choices],
            **(details or {}),
        }
        question = {"type": "poll", "version": "v1", "title": "Well?", "details": poll_details}
        question |= {"closesAt": content.encode_time(DEADLINE_MS), "circle": circle}
        poll = content.parse_poll(self.write(asker, question | members))
        assert poll is not None
        return poll

    def answer(
        self,
        poll: Poll,
        author: FeedId,
        *choices: int,
        at_ms: float = START_MS,
        guest: str = "",
        **members: Any,
    ) -> Statement:
        answer = content.encode_answer(poll, Vote(choices, **members), guest=guest)
        return self.write(author, answer, at_ms)

    def withdraw(self, poll: Poll, author: FeedId, at_ms: float = START_MS) -> Statement:
        return self.write(author, content.encode_answer(poll, None), at_ms)

    def report(
        self, poll: Poll, author: FeedId, child: MsgId, totals: tuple[int, ...] | None
    ) -> Statement:
        """Report the totals of a child circle; None contests its report."""
        return self.answer(poll, author, report=Report(child, None, totals))

    def close(
        self,
        poll: Poll,
        author: FeedId | None = None,
        listed: Sequence[Statement] | None = None,
        **changes: Any,
    ) -> Statement:
        """Close a poll as its closer would, unless the arguments say otherwise."""
        tally = self.tally(poll)
        after = tally.circle.last if tally.circle else None
        close = content.encode_close(poll, after, tally.count.answers, tally.count.totals)
        if listed is not None:
            close["counted"] = "".join(content.mark_of(answer.key) for answer in listed)
        return self.write(author or tally.closer or poll.asker, close | changes)

    def tally(self, poll: Poll, without: Collection[FeedId] = ()) -> rules.Tally:
        """Return the state of a poll for a reader who lacks some feeds."""
        return tally_of(poll.key, [s for s in self.statements if s.author not in without])
