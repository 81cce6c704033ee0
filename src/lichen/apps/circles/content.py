"""The messages of a poll, and their parsed forms.

``parse_*`` reads one message, and ``encode_*`` builds the content of one for publishing.
``read_poll_messages`` gathers a poll with the messages that name it as their ``root``, for
``rules.py`` to count. Whether an author may write a message is decided there and in
``corrections.py`` and ``versions.py``, not here. ``docs/reference/messages.md`` has the formats.

``poll``, ``position`` (an answer) and ``poll-resolution`` (an outcome or a withdrawal) are
types of Patchbay, another Scuttlebutt program (see ssb-poll-schema), with added *members*, which
here means the fields of a JSON object. ``poll-change``, ``poll-omit`` and ``poll-close`` are
Lichen's. A *close* ends a poll, and lists the counted answers by their *marks*, the beginnings of
their ids. The *closer* is who may write it: the asker, or the *steward*, who keeps the *minutes*, a
circle's record of its people and decisions.

A circle can have a *seat* in a wider one. It then answers a *copy* of the wider circle's poll, and
its delegate *reports* the totals there. A message's *readers* are the public, a private group, or
the people of a conversation. A *silenced* message is one that its group does not show, such as one
that was written after its author was removed for good.

Content is untrusted. Parsing depends on nothing but the signed messages, so that all peers agree.
That is why texts and times are read with ``lichen.text.pinned``, which gives the same result on
every version of Python. The base class ``Hidden`` keeps private texts out of ``repr`` and logs.

``time_of`` dates a message. It is no part of parsing: it also depends on the time of receipt, so
peers can disagree about it.
"""

import datetime as dt
from collections.abc import Iterable, Mapping, Sequence
from operator import attrgetter
from typing import Final, TypeGuard, assert_never

from lichen.apps.circles.kinds import Kind
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import CLOSE, MAJORITY, RULES, feeds_in
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.feed.statements import Statement
from lichen.text.pinned import parse_datetime, pinned_line
from lichen.words import moment_at

POLL = "poll"
POSITION = "position"
RESOLUTION = "poll-resolution"
CHANGE = "poll-change"
GATHERING = "gathering"
"""An event of the gatherings app. One that announces a chosen date names its ``poll``."""
OMIT = "poll-omit"
OPTIONS_MAX: Final = 30
"""The most options that Lichen writes. It reads more, as other programs have no limit."""
STEPS_MAX: Final = 12
"""The most steps of a pledge, which are the totals at which people can promise to act."""
LINE_CHARACTERS_MAX: Final = 200
"""The greatest length of a title, an option or a guest's name."""
UNIT_CHARACTERS_MAX: Final = 30
NUMBER_MAX: Final = 10**13
"""Amounts, reported totals and the steps that Lichen writes stay below this.

So a sum of 200, the most answers in a close, is still exact in JavaScript.
"""
PARTS: Final = 100
"""With a unit, steps, amounts and totals are whole numbers of hundredths."""
REPEATS_FIELD: Final = "repeats"
MARK_CHARACTERS: Final = 20
"""The characters of an answer's id that a close lists: 120 bits.

Whole ids would make the close of a large circle too long for one message.
"""
DAY_MS: Final = 86_400_000
YEARS: Final = range(1971, 3000)
"""A time outside these years is treated as absent. So a parsed time is never 0."""
_KINDS_BY_TYPE: Final = {kind.traits.details_type: kind for kind in Kind}

Content = dict[str, JsonValue]


class Text(Hidden, frozen=True):
    """A wording of a poll, and the message that has set it."""

    statement: Statement
    title: str
    body: str
    names: Mapping[str, str] = {}
    """The corrected names of slots, by their signed labels."""

    def reads_like(self, other: Text) -> bool:
        """Return whether two wordings have the same title and description."""
        return (self.title, self.body) == (other.title, other.body)


class Poll(Hidden, frozen=True, kw_only=True):
    """A ``poll``, the message that asks a question."""

    statement: Statement
    kind: Kind
    title: str
    options: tuple[str, ...]
    """Texts, times in ISO 8601, or the numbers of a pledge's steps."""
    body: str = ""
    numbers: tuple[int, ...] = ()
    """For each option: its time in milliseconds, its step, or how many people its slot needs.

    Empty for a proposal, a choice and a task.
    """
    starts: tuple[int, ...] = ()
    """In a rota (a sign-up for dated shifts), when each shift begins. Empty in any other poll."""
    ends: tuple[int | None, ...] = ()
    """For each date or shift, its end or None. Empty if none has an end."""
    days: tuple[int, ...] | None = None
    """The indexes of the options that are whole days.

    None if the message does not say; a time at the start of a day in ``zone`` then means that day.
    """
    unit: str = ""
    """What the amounts of a pledge measure, such as "EUR". Empty if it counts people."""
    zone: str = ""
    """The name of the time zone of the dates or shifts."""
    deadline_ms: int | None = None
    circle: MsgId | None = None
    rule: str = MAJORITY
    quorum: int = 0
    """The percentage of the voters who must answer a proposal."""
    origin: MsgId | None = None
    """In a copy, the poll of the widest circle from which it was passed down."""
    counts_people: bool = False
    """Seats report the totals of their circles, instead of having one vote."""
    replaces: MsgId | None = None
    """The earlier version of the question, whose answers this poll claims to carry over."""
    saw: MsgId | None = None
    """In the version with which a steward takes a poll over, the latest correction that they had.
    """
    signed_as: Mapping[str, str] = {}
    """If ``options`` has corrected names of slots: the signed label for each shown one."""

    @property
    def key(self) -> MsgId:
        """Return the id."""
        return self.statement.key

    @property
    def asker(self) -> FeedId:
        """Return the author."""
        return self.statement.author

    @property
    def repeats(self) -> MsgId | None:
        """Return the poll of an earlier circle that this one claims to ask again.

        Unlike ``replaces``, that carries no answers over.
        """
        original_id = self.statement.content.get(REPEATS_FIELD)
        return original_id if is_msg_id(original_id) else None

    @property
    def text(self) -> Text:
        """Return the original wording."""
        return Text(self.statement, self.title, self.body)

    @property
    def times(self) -> tuple[int, ...]:
        """Return when each date or shift begins; empty for other options."""
        return self.numbers if self.kind.traits.has_dates else self.starts

    def has_options_of(self, other: Poll) -> bool:
        """Return whether two versions of a poll have the same dates, steps or slots."""
        has_slots = self.kind.traits.has_slots
        if has_slots and (self.options, self.starts) != (other.options, other.starts):
            return False
        return (self.numbers, self.ends, self.days) == (other.numbers, other.ends, other.days)

    def end_of(self, index: int) -> int | None:
        """Return when a date or a shift ends, if the poll says so."""
        return self.ends[index] if self.ends else None

    @property
    def width(self) -> int:
        """Return the number of totals. A date poll has every "yes", then every "if need be"."""
        return len(self.options) * (2 if self.kind.traits.takes_maybe else 1)


class Report(Hidden, frozen=True):
    """What a delegate says about the result of the copy in the circle that they represent."""

    circle: MsgId
    close: MsgId | None
    """The close of the copy, from which the totals come."""
    totals: tuple[int, ...] | None
    """None contests what the seat's other delegate reports, so that it does not count."""


class Vote(Hidden, frozen=True):
    """What an answer says, with options as indexes."""

    choices: tuple[int, ...] = ()
    maybe: tuple[int, ...] = ()
    """The dates that are accepted only "if need be". None of them is in ``choices``."""
    amount: int = 1
    """In a pledge with a unit, the hundredths that are promised; otherwise 1."""
    companions: tuple[FeedId, ...] = ()
    """The people without whom a pledge does not hold."""
    report: Report | None = None
    """If set, the answer gives a seat's totals, and the other fields are unused."""


class SignedAnswer(Hidden, frozen=True):
    """A ``position``, the message that answers a poll."""

    statement: Statement
    vote: Vote | None
    """None withdraws the earlier answers that the author gave for the same person."""
    guest: str = ""
    """The name of the person for whom the author signs up; empty for the author."""
    reason: str = ""
    is_done: bool = False
    """The author says that they have kept their pledge."""
    saw: MsgId | None = None
    """The latest correction of the poll that the author had."""
    unseen: tuple[int, ...] = ()
    """If ``versions.py`` carried the answer over, the dates that the answered version lacked."""
    has_lost_slot: bool = False
    """``versions.py`` carried the answer over to a sign-up that lacks one of its slots."""
    lapsed: tuple[int, ...] = ()
    """The slots that the answer took until its author left the circle. Set by ``rota.py``."""

    @property
    def author(self) -> FeedId:
        """Return who signed it."""
        return self.statement.author

    @property
    def report(self) -> Report | None:
        """Return the report that it makes for a seat, if it is one."""
        return self.vote.report if self.vote else None

    @property
    def covers_all_versions(self) -> bool:
        """Return whether the author saw the slots that they had in other versions of a sign-up.

        Lichen 0.3.0 shows each version as a list of its own, and does not write this flag.
        """
        return self.statement.content.get("allVersions") is True

    @property
    def is_personal(self) -> bool:
        """Return whether the answer is a person's vote, and not a report or a withdrawal."""
        return self.vote is not None and self.vote.report is None


class Omission(Hidden, frozen=True):
    """A ``poll-omit``: the closer will list no answer of these people up to these sequences.

    Somebody who has withdrawn an answer can then answer another copy without counting twice.
    """

    statement: Statement
    answers: Mapping[FeedId, int]


class PollChange(Hidden, frozen=True):
    """A ``poll-change``, which corrects or extends a poll. What is None stays as it was."""

    statement: Statement
    title: str | None
    body: str | None
    deadline_ms: int | None
    names: Mapping[str, str] = {}
    """The corrected names of slots, by their signed labels."""


class Close(Hidden, frozen=True):
    """A ``poll-close``. ``totals`` is None if the message is malformed."""

    statement: Statement
    marks: tuple[str, ...]
    totals: tuple[int, ...] | None


class Outcome(Hidden, frozen=True):
    """A ``poll-resolution``, which says what follows from a poll.

    The fields from ``verdict`` on are for a copy. With them, its steward relays the close that
    decided the question in the widest circle, which the copy's readers may not be able to read.
    """

    statement: Statement
    choices: tuple[int, ...]
    body: str
    verdict: str = ""
    totals: tuple[int, ...] = ()
    close: MsgId | None = None
    settled: int | None = None
    """The option with which the asker of the deciding poll has settled its tie."""
    is_left_out: bool = False
    """The deciding close lacks the totals of this copy."""


class PollMessages(Hidden, frozen=True):
    """A poll with its answers, closes and outcomes, each sorted by author and sequence.

    Only messages with the same readers as the poll belong to it. Of silenced messages, only polls,
    answers and closes remain, since the check of a close depends on them.
    """

    poll: Poll
    answers: tuple[SignedAnswer, ...] = ()
    malformed: frozenset[str] = frozenset()
    """The marks of the answers that do not fit the poll.

    A close that lists one is invalid, whereas one that lists an unknown mark is not checked yet.
    """
    closes: tuple[Close, ...] = ()
    outcomes: tuple[Outcome, ...] = ()
    omissions: tuple[Omission, ...] = ()
    omitted_before: Mapping[FeedId, int] = {}
    """The sequence of each person's last answer that a version's closer has omitted.

    Set by ``versions.py``, so that an omitted answer stays omitted in a new version.
    """
    changes: tuple[PollChange, ...] = ()
    withdrawals: tuple[Statement, ...] = ()
    replacements: Mapping[FeedId, MsgId] = {}
    """Each author's first poll that claims to replace this one."""


def mark_of(key: MsgId) -> str:
    """Return the part of an answer's id that a close lists, which begins after the "%"."""
    return key[1 : 1 + MARK_CHARACTERS]


def time_of(statement: Statement) -> float:
    """Return the claimed time of a message or the time of its receipt, whichever is earlier.

    So a date in the future gains nothing, and an old message that arrives late is still old. A date
    before 1970 counts as 0.
    """
    return max(0, min(statement.claimed_ms, statement.received_ms))


def subjects_of(statement: Statement) -> list[JsonValue]:
    """Return the ids under which the index of polls files a message.

    A poll is filed under its own id, its asker, the version that it replaces, its circle, its
    origin and its readers. A gathering is filed under the poll that it names. Any other message is
    filed under its poll, an answer also under its author, and a report also under the close that it
    names. The index ignores values that are no ids, such as None.
    """
    content = statement.content
    if statement.type == POLL:
        places = [content.get("circle"), content.get("origin"), *statement.readers.split()]
        return [statement.key, statement.author, content.get("replaces"), *places]
    if statement.type == GATHERING:
        return [content.get("poll")]
    close = _members(content.get("report")).get("close")
    return [content.get("root"), close, statement.author if statement.type == POSITION else None]


def read_poll_messages(key: str, statements: Sequence[Statement]) -> PollMessages | None:
    """Parse the poll with the id ``key``, and the messages that are filed under that id.

    Returns None if the poll is missing, of an unknown kind, or has malformed options.
    """
    opening = next(
        (statement for statement in statements if statement.key == key and statement.type == POLL),
        None,
    )
    poll = None if opening is None else parse_poll(opening)
    if opening is None or poll is None:
        return None
    types = (POSITION, CHANGE, OMIT, CLOSE, RESOLUTION)
    by_type: dict[object, list[Statement]] = {message_type: [] for message_type in types}
    replacements: dict[FeedId, MsgId] = {}
    for statement in sorted(statements, key=attrgetter("author", "sequence")):
        is_ignored = statement.is_silenced and statement.type in (RESOLUTION, CHANGE, OMIT)
        if statement.readers != opening.readers or is_ignored:
            continue
        if statement.type == POLL and statement.content.get("replaces") == key:
            replacements.setdefault(statement.author, statement.key)
        elif statement.content.get("root") == key:
            by_type.get(statement.type, []).append(statement)
    answers = {statement.key: parse_answer(poll, statement) for statement in by_type[POSITION]}
    # Lichen 0.4.0 to 0.6.0 signed a *fallback* with a sign-up's new version: a note on the taken
    # slots for 0.3.0, in the form of a correction. It must not change the wording.
    changes = [change for change in by_type[CHANGE] if change.content.get("fallback") is not True]
    outcomes = [
        resolution for resolution in by_type[RESOLUTION] if not is_withdrawal(resolution.content)
    ]
    return PollMessages(
        poll=poll,
        answers=tuple(filter(None, answers.values())),
        malformed=frozenset(
            mark_of(answer_id) for answer_id, answer in answers.items() if answer is None
        ),
        closes=tuple(parse_close(poll, close) for close in by_type[CLOSE]),
        outcomes=tuple(parse_outcome(poll, outcome) for outcome in outcomes),
        changes=tuple(map(parse_change, changes)),
        withdrawals=tuple(
            resolution for resolution in by_type[RESOLUTION] if is_withdrawal(resolution.content)
        ),
        replacements=replacements,
        omissions=tuple(map(parse_omission, by_type[OMIT])),
    )


def is_withdrawal(content: Mapping[str, JsonValue]) -> bool:
    """Return whether a ``poll-resolution`` withdraws its poll. One with a result never does."""
    return content.get("withdrawn") is True and "result" not in content


def title_of(content: Mapping[str, JsonValue]) -> str:
    """Return the title of a poll as one line."""
    return _line(content.get("title"))


def kind_of(content: Mapping[str, JsonValue]) -> Kind | None:
    """Return the kind of a poll or an answer, or None if it is unknown."""
    details_type = _members(content.get("details")).get("type")
    return _KINDS_BY_TYPE.get(details_type) if isinstance(details_type, str) else None


def is_for_board(content: Mapping[str, JsonValue]) -> bool:
    """Return whether a poll is of a kind that the board lists."""
    kind = kind_of(content)
    return kind is not None and kind.traits.is_on_board


def parse_poll(statement: Statement) -> Poll | None:
    """Parse a ``poll``; None if its kind is unknown or its options are malformed.

    Any other malformed member gets its default.
    """
    content = statement.content
    kind = kind_of(statement.content)
    details = _members(content.get("details"))
    parsed = None if kind is None else _parse_options(kind, details)
    if kind is None or parsed is None:
        return None
    body, rule, quorum = map(content.get, ("body", "pass", "quorum"))
    circle = _as_msg_id(content.get("circle"))
    origin = _as_msg_id(content.get("origin"))
    traits = kind.traits
    options, numbers = parsed
    can_pass_down = circle is not None and traits.can_pass_down
    starts = _parse_starts(details.get("starts"), len(options)) if traits.has_slots else ()
    times = numbers if traits.has_dates else starts
    return Poll(
        statement=statement,
        kind=kind,
        title=title_of(content),
        options=options,
        numbers=numbers,
        starts=starts,
        ends=_parse_ends(details.get("ends"), times),
        days=_numbers(details.get("days"), len(times)) if times else None,
        body=body if isinstance(body, str) else "",
        unit=_parse_unit(details.get("unit")) if traits.has_steps else "",
        zone=_line(details.get("zone")),
        deadline_ms=_parse_time(content.get("closesAt")) if traits.has_deadline else None,
        circle=circle,
        rule=rule if isinstance(rule, str) and rule in RULES else MAJORITY,
        quorum=quorum if _is_number(quorum, 101) else 0,
        origin=origin if can_pass_down else None,
        counts_people=can_pass_down and content.get("count") == "people",
        replaces=_as_msg_id(content.get("replaces")) if traits.can_be_replaced else None,
        saw=_as_msg_id(content.get("saw")),
    )


def parse_answer(poll: Poll, statement: Statement) -> SignedAnswer | None:
    """Parse a ``position``; None if it does not fit the poll."""
    content = statement.content
    details = _members(statement.content.get("details"))
    traits = poll.kind.traits
    # Only an explicit null withdraws: an answer with several options has no ``choice`` at all. A
    # report has the null too, since it chooses nothing itself.
    is_withdrawn = details.get("choice", 0) is None and "report" not in content
    vote = None if is_withdrawn else _parse_vote(poll, details, content.get("report"))
    if details.get("type") != traits.details_type or (vote is None and not is_withdrawn):
        return None
    reason = content.get("reason")
    return SignedAnswer(
        statement=statement,
        vote=vote,
        guest=_line(content.get("guest")) if traits.takes_guests else "",
        reason=reason if isinstance(reason, str) else "",
        is_done=details.get("done") is True,
        saw=_as_msg_id(content.get("saw")),
    )


def parse_change(statement: Statement) -> PollChange:
    """Parse a ``poll-change``."""
    body = statement.content.get("body")
    return PollChange(
        statement=statement,
        title=title_of(statement.content) or None,
        body=body if isinstance(body, str) else None,
        deadline_ms=_parse_time(statement.content.get("closesAt")),
        names=_parse_names(statement.content.get("names")),
    )


def parse_close(poll: Poll, statement: Statement) -> Close:
    """Parse a ``poll-close``. A malformed one still ends the poll."""
    counted = statement.content.get("counted")
    size = MARK_CHARACTERS
    if not isinstance(counted, str) or len(counted) % size:
        return Close(statement, (), None)
    marks = tuple(counted[start : start + size] for start in range(0, len(counted), size))
    return Close(statement, marks, _totals(poll, statement.content.get("totals"), 2**53))


def parse_outcome(poll: Poll, statement: Statement) -> Outcome:
    """Parse a ``poll-resolution``."""
    body = statement.content.get("body")
    result = _members(statement.content.get("result"))
    settled = result.get("settled")
    return Outcome(
        statement=statement,
        choices=_indexes(poll, statement.content.get("choices")) or (),
        body=body if isinstance(body, str) else "",
        verdict=_line(result.get("verdict")),
        totals=_totals(poll, result.get("totals"), 2**53) or (),
        close=_as_msg_id(result.get("close")),
        settled=settled if _is_number(settled, len(poll.options)) else None,
        is_left_out=result.get("counted") is False,
    )


def parse_omission(statement: Statement) -> Omission:
    """Parse a ``poll-omit``."""
    pairs = _members(statement.content.get("answers")).items()
    answers = {
        feed: sequence
        for feed, sequence in pairs
        if is_feed_id(feed) and _is_number(sequence, 2**53)
    }
    return Omission(statement, answers)


def parse_report(poll: Poll, value: JsonValue) -> Report | None:
    """Parse the member ``report`` of an answer; None if it is malformed."""
    report = _members(value)
    circle = _as_msg_id(report.get("circle"))
    totals = _totals(poll, report.get("totals"), NUMBER_MAX)
    # Totals that are null or absent contest the other delegate's report, and are not malformed.
    if circle is None or (totals is None and report.get("totals") is not None):
        return None
    return Report(circle, _as_msg_id(report.get("close")), totals)


def encode_poll(poll: Poll) -> Content:
    """Return the content that opens a poll; its ``statement`` is not used."""
    traits = poll.kind.traits
    choices: Sequence[JsonValue] = poll.numbers if traits.has_steps else poll.options
    details = _without_empty({
        "type": traits.details_type,
        "choices": [*choices],
        "needed": [*poll.numbers] if traits.has_slots else None,
        "unit": poll.unit,
        "zone": poll.zone,
        "starts": [*map(encode_time, poll.starts)],
    })  # fmt: skip
    if any(poll.ends):
        details["ends"] = [encode_time(end_ms) if end_ms else None for end_ms in poll.ends]
    # An empty list is written too, or readers would take a time at midnight for a whole day.
    if poll.days is not None:
        details["days"] = [*poll.days]
    return _without_empty({
        "type": POLL,
        "version": "v1",
        "title": poll.title,
        "body": poll.body,
        "closesAt": poll.deadline_ms and encode_time(poll.deadline_ms),
        "details": details,
        "circle": poll.circle,
        "pass": poll.rule if traits.has_pass_rule else None,
        "quorum": poll.quorum,
        "origin": poll.origin,
        "count": "people" if poll.counts_people else None,
        "replaces": poll.replaces,
        "saw": poll.saw if poll.replaces else None,
    })  # fmt: skip


def encode_answer(
    poll: Poll,
    vote: Vote | None,
    branch: Iterable[MsgId] = (),
    *,
    reason: str = "",
    guest: str = "",
    is_done: bool = False,
    saw: MsgId | None = None,
) -> Content:
    """Return the content of an answer, or of a withdrawal if ``vote`` is None.

    ``branch`` lists the author's previous answer, and ``saw`` is the latest correction of the poll.
    """
    details: Content = {"type": poll.kind.traits.details_type}
    content = _reply(POSITION, poll, branch)
    content |= _without_empty({"reason": reason, "guest": guest, "saw": saw})
    if poll.kind.traits.has_slots and poll.replaces:
        content["allVersions"] = True
    if vote is None or vote.report is not None:
        details["choice"] = None
        # So that scuttle-poll, Patchbay's library, also drops the earlier answer.
        if poll.kind.traits.has_dates:
            details["choices"] = []
    elif poll.kind.traits.takes_several:
        details["choices"] = [*vote.choices]
        details |= _without_empty({"maybe": [*vote.maybe]})
    else:
        amount = vote.amount if poll.unit else None
        details["choice"] = vote.choices[0]
        details |= _without_empty({"amount": amount, "with": [*vote.companions], "done": is_done})
    if vote is not None and (report := vote.report):
        totals: JsonValue = None if report.totals is None else [*report.totals]
        content["report"] = {"circle": report.circle, "close": report.close, "totals": totals}
    return content | {"details": details}


def encode_close(
    poll: Poll, after: MsgId | None, counted: Iterable[SignedAnswer], totals: Sequence[int]
) -> Content:
    """Return the content that closes a poll. ``after`` is the last entry of the minutes."""
    marks = "".join(mark_of(answer.statement.key) for answer in counted)
    circle_fields = _without_empty({"circle": poll.circle, "after": after})
    return {"type": CLOSE, "root": poll.key, **circle_fields, "counted": marks, "totals": [*totals]}


def encode_omission(poll: Poll, answers: Iterable[tuple[FeedId, int]]) -> Content:
    """Return a ``poll-omit``. Each pair is a feed and the sequence of its last omitted answer."""
    return {"type": OMIT, "root": poll.key, "answers": dict(answers)}


def encode_outcome(poll: Poll, choices: Sequence[int], body: str) -> Content:
    """Return the content that states the outcome of a poll."""
    return {**_reply(RESOLUTION, poll, ()), "choices": [*choices], **_without_empty({"body": body})}


def encode_change(
    poll: Poll,
    title: str | None = None,
    body: str | None = None,
    deadline_ms: int | None = None,
    names: Mapping[str, str] | None = None,
) -> Content:
    """Return the content that corrects or extends a poll. An empty body removes the old one."""
    content: Content = {"type": CHANGE, "root": poll.key}
    content |= _without_empty(
        {"title": title, "closesAt": deadline_ms and encode_time(deadline_ms)}
    )
    if names:
        content["names"] = [{"slot": label, "name": name} for label, name in names.items()]
    return content if body is None else content | {"body": body}


def encode_withdrawal(poll: Poll) -> Content:
    """Return the content that withdraws a poll. Other programs show its body."""
    return encode_outcome(poll, (), "Withdrawn") | {"withdrawn": True}


def encode_time(epoch_ms: int) -> str:
    """Return a time as JavaScript's ``toISOString`` writes it."""
    return f"{moment_at(epoch_ms // 1000, dt.UTC):%Y-%m-%dT%H:%M:%S}.000Z"


def _reply(message_type: str, poll: Poll, branch: Iterable[MsgId]) -> Content:
    """Return what answers and outcomes share. An empty ``branch`` is replaced by the poll's id."""
    heads: list[JsonValue] = [*branch] or [poll.key]
    return {"type": message_type, "version": "v1", "root": poll.key, "branch": heads}


def _without_empty(members: Content) -> Content:
    """Return the members without those that are None, False, zero or empty."""
    return {name: value for name, value in members.items() if value}


def _parse_options(
    kind: Kind, details: Mapping[str, JsonValue]
) -> tuple[tuple[str, ...], tuple[int, ...]] | None:
    """Return the values of ``Poll.options`` and ``Poll.numbers``; None if they are malformed."""
    if fixed := kind.traits.fixed_options:
        return fixed, ()
    choices = details.get("choices")
    if not isinstance(choices, list) or not choices:
        return None
    options = tuple(
        str(choice) if type(choice) in (int, float) else _line(choice) for choice in choices
    )
    raw_numbers: JsonValue
    match kind:
        case Kind.CHOICE | Kind.PROPOSAL | Kind.TASK:
            return options, ()
        case Kind.DATE:
            raw_numbers = [*map(_parse_time, choices)]
        case Kind.PLEDGE:
            raw_numbers = choices
        case Kind.SIGN_UP:
            raw_numbers = details.get("needed")
        case _:
            assert_never(kind)
    listed = raw_numbers if isinstance(raw_numbers, list) else []
    # Each option needs a positive number. The steps of a pledge must also rise, and be at most
    # ``STEPS_MAX``.
    numbers = [number for number in listed if _is_number(number, NUMBER_MAX * 10) and number]
    is_ordered = not kind.traits.has_steps or numbers == sorted({*numbers})[:STEPS_MAX]
    return (options, tuple(numbers)) if len(numbers) == len(options) and is_ordered else None


def _parse_names(value: JsonValue) -> dict[str, str]:
    """Return the corrected names of slots by their signed labels, without empty names."""
    entries = map(_members, value if isinstance(value, list) else [])
    return {
        _line(entry.get("slot")): name for entry in entries if (name := _line(entry.get("name")))
    }


def _parse_starts(value: JsonValue, count: int) -> tuple[int, ...]:
    """Return the start of each slot, or nothing unless all have one."""
    listed = value if isinstance(value, list) else []
    starts = tuple(filter(None, map(_parse_time, listed)))
    return starts if len(starts) == len(listed) == count else ()


def _parse_ends(value: JsonValue, starts: Sequence[int]) -> tuple[int | None, ...]:
    """Return the end of each option, or nothing if none has one.

    An end that is not after its start is treated as absent.
    """
    if not isinstance(value, list) or len(value) != len(starts):
        return ()
    spans = zip(starts, map(_parse_time, value), strict=True)
    ends = tuple(end if end and end > start else None for start, end in spans)
    return ends if any(ends) else ()


def _parse_unit(value: JsonValue) -> str:
    """Return a unit, or "?" if nothing of it is printable.

    An empty unit would turn a pledge of amounts into one that counts people.
    """
    is_given = isinstance(value, str) and value != ""
    return (pinned_line(str(value), UNIT_CHARACTERS_MAX) or "?") if is_given else ""


def _parse_vote(poll: Poll, details: Mapping[str, JsonValue], report: JsonValue) -> Vote | None:
    """Return what an answer chooses or reports; None if that does not fit the poll."""
    if report is not None:
        parsed = parse_report(poll, report)
        return None if parsed is None else Vote(report=parsed)
    traits = poll.kind.traits
    raw_choices = details.get("choices") if traits.takes_several else [details.get("choice")]
    choices = _indexes(poll, raw_choices)
    maybe = _indexes(poll, details.get("maybe", [])) if traits.takes_maybe else ()
    amount = details.get("amount") if poll.unit else 1
    if choices is None or maybe is None or not _is_number(amount, NUMBER_MAX) or not amount:
        return None
    companions = feeds_in(details.get("with")) if traits.takes_companions else []
    return Vote(choices, tuple(sorted(set(maybe) - set(choices))), amount, tuple(companions))


def _indexes(poll: Poll, value: JsonValue) -> tuple[int, ...] | None:
    """Return a list of options, sorted and once each; None unless all are options of the poll."""
    numbers = _numbers(value, len(poll.options))
    return None if numbers is None else tuple(sorted({*numbers}))


def _totals(poll: Poll, value: JsonValue, limit: int) -> tuple[int, ...] | None:
    """Return a poll's totals; None unless there are ``Poll.width`` of them, below ``limit``."""
    numbers = _numbers(value, limit)
    return numbers if numbers is not None and len(numbers) == poll.width else None


def _numbers(value: JsonValue, limit: int) -> tuple[int, ...] | None:
    """Return a list of whole numbers below a limit, or None for anything else."""
    if not isinstance(value, list):
        return None
    numbers = tuple(number for number in value if _is_number(number, limit))
    return numbers if len(numbers) == len(value) else None


def _is_number(value: object, limit: int) -> TypeGuard[int]:
    """Return whether a value is a whole number from 0 to below ``limit``, and not a boolean."""
    return type(value) is int and 0 <= value < limit


def _parse_time(value: JsonValue) -> int | None:
    """Return a time in ISO 8601 as milliseconds; None if it is malformed or not in ``YEARS``."""
    moment = parse_datetime(value) if isinstance(value, str) else None
    if moment is None:
        return None
    # A time without an offset is UTC, so that it does not depend on the reader's zone.
    aware = moment if moment.tzinfo else moment.replace(tzinfo=dt.UTC)
    return round(aware.timestamp() * 1000) if moment.year in YEARS else None


def _members(value: JsonValue) -> Mapping[str, JsonValue]:
    """Return a JSON object, or an empty one for any other value."""
    return value if isinstance(value, dict) else {}


def _as_msg_id(value: JsonValue) -> MsgId | None:
    return value if is_msg_id(value) else None


def _line(value: JsonValue) -> str:
    """Return a member as one short line; empty if it is no text.

    Even a title must read alike on all peers, because a replacement counts only if it repeats it.
    """
    return pinned_line(value, LINE_CHARACTERS_MAX) if isinstance(value, str) else ""
