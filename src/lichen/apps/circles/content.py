"""The messages of a poll, and their parsed forms.

``poll``, ``position`` and ``poll-resolution`` are Patchbay's types (ssb-poll-schema) with added
members; ``poll-change`` and ``poll-close`` are Lichen's. Content is untrusted.
Parsing depends on nothing but the signed messages, so that all readers agree.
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
OMIT = "poll-omit"
OPTIONS_MAX: Final = 30
"""The most options that Lichen writes. It reads more, as other programs have no limit."""
STEPS_MAX: Final = 12
LINE_CHARACTERS_MAX: Final = 200
"""The greatest length of a title, an option or a guest's name."""
UNIT_CHARACTERS_MAX: Final = 30
NUMBER_MAX: Final = 10**13
"""The largest step, amount or reported total; a sum of 200 is still exact in JavaScript."""
PARTS: Final = 100
"""With a unit, steps, amounts and totals are whole numbers of hundredths."""
REPEATS_FIELD: Final = "repeats"
MARK_CHARACTERS: Final = 20
"""The characters of an answer's id that a close lists: 120 bits."""
YEARS: Final = range(1971, 3000)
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
    """A ``poll``. An option is a text, a time in ISO 8601, or the number of a pledge's step."""

    statement: Statement
    kind: Kind
    title: str
    options: tuple[str, ...]
    body: str = ""
    numbers: tuple[int, ...] = ()
    """For each option: its time in milliseconds, its step, or the people that it needs."""
    starts: tuple[int, ...] = ()
    """In a rota, the time at which each slot begins. Empty in any other poll."""
    ends: tuple[int | None, ...] = ()
    """For each date or shift, its end or None. Empty if none has an end."""
    days: tuple[int, ...] | None = None
    """The options that are whole days. If None, those at the start of a day in ``zone``."""
    unit: str = ""
    zone: str = ""
    deadline_ms: int | None = None
    circle: MsgId | None = None
    rule: str = MAJORITY
    quorum: int = 0
    origin: MsgId | None = None
    """The top poll, if this is a copy that was passed down."""
    counts_people: bool = False
    """Seats report the totals of their circles, instead of having one vote."""
    replaces: MsgId | None = None
    """The poll whose answers this one claims to carry over."""
    saw: MsgId | None = None
    """In a steward's replacement, the correction that it takes over."""
    signed_as: Mapping[str, str] = {}
    """If ``options`` has corrected names of slots, the signed label for each."""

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
        """Return the poll of a continued circle that this one claims to ask again."""
        named = self.statement.content.get(REPEATS_FIELD)
        return named if is_msg_id(named) else None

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
        """Return the length of its totals. A date poll has all "yes", then all "if need be"."""
        return len(self.options) * (2 if self.kind.traits.takes_maybe else 1)


class Report(Hidden, frozen=True):
    """The totals of a child circle, from the close with this id. None contests the report."""

    circle: MsgId
    close: MsgId | None
    totals: tuple[int, ...] | None


class Vote(Hidden, frozen=True):
    """What an answer says, with options as indexes."""

    choices: tuple[int, ...] = ()
    maybe: tuple[int, ...] = ()
    amount: int = 1
    companions: tuple[FeedId, ...] = ()
    report: Report | None = None


class SignedAnswer(Hidden, frozen=True):
    """A ``position``. Without a ``vote`` it withdraws the earlier ones."""

    statement: Statement
    vote: Vote | None
    guest: str = ""
    reason: str = ""
    is_done: bool = False
    saw: MsgId | None = None
    """The latest correction that its author had."""
    unseen: tuple[int, ...] = ()
    """If it was carried over, the dates that the answered poll did not have."""
    has_lost_slot: bool = False
    """It was carried over to a sign-up that lacks one of its slots."""
    lapsed: tuple[int, ...] = ()
    """The slots that it took until its author, who has come back, left the circle."""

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
        """Return whether its author saw the slots that they had in other versions of a sign-up."""
        return self.statement.content.get("allVersions") is True

    @property
    def is_personal(self) -> bool:
        """Return whether it is a person's vote, and neither a report nor a withdrawal."""
        return self.vote is not None and self.vote.report is None


class Omission(Hidden, frozen=True):
    """A ``poll-omit``: the closer will list no answer of these people up to these sequences."""

    statement: Statement
    answers: Mapping[FeedId, int]


class PollChange(Hidden, frozen=True):
    """A ``poll-change``. What is None stays as it was."""

    statement: Statement
    title: str | None
    body: str | None
    deadline_ms: int | None
    names: Mapping[str, str] = {}


class Close(Hidden, frozen=True):
    """A ``poll-close``. ``totals`` is None if the message is malformed."""

    statement: Statement
    marks: tuple[str, ...]
    totals: tuple[int, ...] | None


class Outcome(Hidden, frozen=True):
    """A ``poll-resolution``. For a copy, it has the verdict and totals of the deciding close."""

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
    """A poll with its answers, closes and outcomes, sorted by author and sequence.

    Only messages with the same readers as the poll belong to it. Of silenced messages, only those
    remain on which the check of a close depends.
    """

    poll: Poll
    answers: tuple[SignedAnswer, ...] = ()
    malformed: frozenset[str] = frozenset()
    """The marks of answers that fit no option."""
    closes: tuple[Close, ...] = ()
    outcomes: tuple[Outcome, ...] = ()
    omissions: tuple[Omission, ...] = ()
    omitted_before: Mapping[FeedId, int] = {}
    """The last answer of each person that the closer of another version has omitted."""
    changes: tuple[PollChange, ...] = ()
    withdrawals: tuple[Statement, ...] = ()
    replacements: Mapping[FeedId, MsgId] = {}
    """Each author's first poll that claims to replace this one."""


def mark_of(key: MsgId) -> str:
    """Return the part of an answer's id that a close lists."""
    return key[1 : 1 + MARK_CHARACTERS]


def subjects_of(statement: Statement) -> list[JsonValue]:
    """Return the ids under which the view indexes a message."""
    content = statement.content
    if statement.type == POLL:
        places = [content.get("circle"), content.get("origin"), *statement.readers.split()]
        return [statement.key, statement.author, content.get("replaces"), *places]
    if statement.type == GATHERING:
        return [content.get("poll")]
    close = _members(content.get("report")).get("close")
    return [content.get("root"), close, statement.author if statement.type == POSITION else None]


def read_poll_messages(key: str, statements: Sequence[Statement]) -> PollMessages | None:
    """Parse a poll and the messages about it; None if it is missing, or of an unknown kind."""
    first = next((each for each in statements if each.key == key and each.type == POLL), None)
    poll = None if first is None else parse_poll(first)
    if first is None or poll is None:
        return None
    types = (POSITION, CHANGE, OMIT, CLOSE, RESOLUTION)
    about: dict[object, list[Statement]] = {each: [] for each in types}
    replacements: dict[FeedId, MsgId] = {}
    for each in sorted(statements, key=attrgetter("author", "sequence")):
        is_void = each.is_silenced and each.type in (RESOLUTION, CHANGE, OMIT)
        if each.readers != first.readers or is_void:
            continue
        if each.type == POLL and each.content.get("replaces") == key:
            replacements.setdefault(each.author, each.key)
        elif each.content.get("root") == key:
            about.get(each.type, []).append(each)
    answers = {each.key: parse_answer(poll, each) for each in about[POSITION]}
    changes = [each for each in about[CHANGE] if each.content.get("fallback") is not True]
    outcomes = [each for each in about[RESOLUTION] if not is_withdrawal(each.content)]
    return PollMessages(
        poll=poll,
        answers=tuple(filter(None, answers.values())),
        malformed=frozenset(mark_of(each) for each, answer in answers.items() if answer is None),
        closes=tuple(parse_close(poll, each) for each in about[CLOSE]),
        outcomes=tuple(parse_outcome(poll, each) for each in outcomes),
        changes=tuple(map(parse_change, changes)),
        withdrawals=tuple(each for each in about[RESOLUTION] if is_withdrawal(each.content)),
        replacements=replacements,
        omissions=tuple(map(parse_omission, about[OMIT])),
    )


def is_withdrawal(content: Mapping[str, JsonValue]) -> bool:
    """Return whether a ``poll-resolution`` withdraws its poll. One with a result never does."""
    return content.get("withdrawn") is True and "result" not in content


def title_of(content: Mapping[str, JsonValue]) -> str:
    """Return the title of a poll as one line."""
    return _line(content.get("title"))


def kind_of(content: Mapping[str, JsonValue]) -> Kind | None:
    """Return the kind of a poll or an answer, or None if it is unknown."""
    named = _members(content.get("details")).get("type")
    return _KINDS_BY_TYPE.get(named) if isinstance(named, str) else None


def is_for_board(content: Mapping[str, JsonValue]) -> bool:
    """Return whether a poll is of a kind that the board lists."""
    kind = kind_of(content)
    return kind is not None and kind.traits.is_on_board


def parse_poll(statement: Statement) -> Poll | None:
    """Parse a ``poll``; None if its kind is unknown or its options are malformed."""
    content = statement.content
    kind = kind_of(statement.content)
    details = _members(content.get("details"))
    parsed = None if kind is None else _parse_options(kind, details)
    if kind is None or parsed is None:
        return None
    body, rule, quorum = map(content.get, ("body", "pass", "quorum"))
    circle = _key(content.get("circle"))
    origin = _key(content.get("origin"))
    traits = kind.traits
    is_added_up = circle is not None and traits.can_pass_down
    starts = _parse_starts(details.get("starts"), len(parsed[0])) if traits.has_slots else ()
    times = parsed[1] if traits.has_dates else starts
    return Poll(
        statement=statement,
        kind=kind,
        title=title_of(content),
        options=parsed[0],
        numbers=parsed[1],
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
        origin=origin if is_added_up else None,
        counts_people=is_added_up and content.get("count") == "people",
        replaces=_key(content.get("replaces")) if traits.can_be_replaced else None,
        saw=_key(content.get("saw")),
    )


def parse_answer(poll: Poll, statement: Statement) -> SignedAnswer | None:
    """Parse a ``position``; None if it does not fit the poll."""
    content = statement.content
    details = _members(statement.content.get("details"))
    traits = poll.kind.traits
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
        saw=_key(content.get("saw")),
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
        close=_key(result.get("close")),
        settled=settled if _is_number(settled, len(poll.options)) else None,
        is_left_out=result.get("counted") is False,
    )


def parse_omission(statement: Statement) -> Omission:
    """Parse a ``poll-omit``."""
    given = _members(statement.content.get("answers")).items()
    answers = {feed: last for feed, last in given if is_feed_id(feed) and _is_number(last, 2**53)}
    return Omission(statement, answers)


def parse_report(poll: Poll, value: JsonValue) -> Report | None:
    """Parse the member ``report`` of an answer; None if it is malformed."""
    report = _members(value)
    circle = _key(report.get("circle"))
    totals = _totals(poll, report.get("totals"), NUMBER_MAX)
    if circle is None or (totals is None and report.get("totals") is not None):
        return None
    return Report(circle, _key(report.get("close")), totals)


def encode_poll(poll: Poll) -> Content:
    """Return the content that opens a poll; its ``statement`` is not used."""
    traits = poll.kind.traits
    choices: Sequence[JsonValue] = poll.numbers if traits.has_steps else poll.options
    details = _present({
        "type": traits.details_type,
        "choices": [*choices],
        "needed": [*poll.numbers] if traits.has_slots else None,
        "unit": poll.unit,
        "zone": poll.zone,
        "starts": [*map(encode_time, poll.starts)],
    })  # fmt: skip
    if any(poll.ends):
        details["ends"] = [encode_time(each) if each else None for each in poll.ends]
    if poll.days is not None:
        details["days"] = [*poll.days]
    return _present({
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
    """Return the content of an answer. ``branch`` lists the author's previous one."""
    details: Content = {"type": poll.kind.traits.details_type}
    content = _reply(POSITION, poll, branch)
    content |= _present({"reason": reason, "guest": guest, "saw": saw})
    if poll.kind.traits.has_slots and poll.replaces:
        content["allVersions"] = True
    if vote is None or vote.report is not None:
        details["choice"] = None
        if poll.kind.traits.has_dates:  # so that scuttle-poll also drops the earlier answer
            details["choices"] = []
    elif poll.kind.traits.takes_several:
        details["choices"] = [*vote.choices]
        details |= _present({"maybe": [*vote.maybe]})
    else:
        amount = vote.amount if poll.unit else None
        details["choice"] = vote.choices[0]
        details |= _present({"amount": amount, "with": [*vote.companions], "done": is_done})
    if vote is not None and (report := vote.report):
        totals: JsonValue = None if report.totals is None else [*report.totals]
        content["report"] = {"circle": report.circle, "close": report.close, "totals": totals}
    return content | {"details": details}


def encode_close(
    poll: Poll, after: MsgId | None, counted: Iterable[SignedAnswer], totals: Sequence[int]
) -> Content:
    """Return the content that closes a poll. ``after`` is the last entry of the minutes."""
    marks = "".join(mark_of(each.statement.key) for each in counted)
    place = _present({"circle": poll.circle, "after": after})
    return {"type": CLOSE, "root": poll.key, **place, "counted": marks, "totals": [*totals]}


def encode_omission(poll: Poll, answers: Iterable[tuple[FeedId, int]]) -> Content:
    """Return the content with which a closer leaves answers out for good."""
    return {"type": OMIT, "root": poll.key, "answers": dict(answers)}


def encode_outcome(poll: Poll, choices: Sequence[int], body: str) -> Content:
    """Return the content that states the outcome of a poll."""
    return {**_reply(RESOLUTION, poll, ()), "choices": [*choices], **_present({"body": body})}


def encode_change(
    poll: Poll,
    title: str | None = None,
    body: str | None = None,
    deadline_ms: int | None = None,
    names: Mapping[str, str] | None = None,
) -> Content:
    """Return the content that corrects or extends a poll. An empty body removes the old one."""
    content: Content = {"type": CHANGE, "root": poll.key}
    content |= _present({"title": title, "closesAt": deadline_ms and encode_time(deadline_ms)})
    if names:
        content["names"] = [{"slot": label, "name": name} for label, name in names.items()]
    return content if body is None else content | {"body": body}


def encode_fallback(key: MsgId, title: str | None, body: str) -> Content:
    """Return a correction that is shown only by programs that carry no slots over."""
    return _present({"type": CHANGE, "root": key, "title": title, "body": body, "fallback": True})


def encode_withdrawal(poll: Poll) -> Content:
    """Return the content that withdraws a poll. Other programs show its body."""
    return encode_outcome(poll, (), "Withdrawn") | {"withdrawn": True}


def encode_time(epoch_ms: int) -> str:
    """Return a time as JavaScript's ``toISOString`` writes it."""
    return f"{moment_at(epoch_ms // 1000, dt.UTC):%Y-%m-%dT%H:%M:%S}.000Z"


def _reply(kind: str, poll: Poll, branch: Iterable[MsgId]) -> Content:
    heads: list[JsonValue] = [*branch] or [poll.key]
    return {"type": kind, "version": "v1", "root": poll.key, "branch": heads}


def _present(members: Content) -> Content:
    return {name: value for name, value in members.items() if value}


def _parse_options(
    kind: Kind, details: Mapping[str, JsonValue]
) -> tuple[tuple[str, ...], tuple[int, ...]] | None:
    """Return the options of a poll, and their numbers."""
    if fixed := kind.traits.fixed_options:
        return fixed, ()
    choices = details.get("choices")
    if not isinstance(choices, list) or not choices:
        return None
    options = tuple(str(each) if type(each) in (int, float) else _line(each) for each in choices)
    given: JsonValue
    match kind:
        case Kind.CHOICE | Kind.PROPOSAL | Kind.TASK:
            return options, ()
        case Kind.DATE:
            given = [*map(_parse_time, choices)]
        case Kind.PLEDGE:
            given = choices
        case Kind.SIGN_UP:
            given = details.get("needed")
        case _:
            assert_never(kind)
    listed = given if isinstance(given, list) else []
    numbers = [each for each in listed if _is_number(each, NUMBER_MAX * 10) and each]
    is_ordered = not kind.traits.has_steps or numbers == sorted({*numbers})[:STEPS_MAX]
    return (options, tuple(numbers)) if len(numbers) == len(options) and is_ordered else None


def _parse_names(value: JsonValue) -> dict[str, str]:
    listed = map(_members, value if isinstance(value, list) else [])
    return {_line(each.get("slot")): name for each in listed if (name := _line(each.get("name")))}


def _parse_starts(value: JsonValue, count: int) -> tuple[int, ...]:
    """Return the start of each slot, or nothing unless all have one."""
    listed = value if isinstance(value, list) else []
    starts = tuple(filter(None, map(_parse_time, listed)))
    return starts if len(starts) == len(listed) == count else ()


def _parse_ends(value: JsonValue, starts: Sequence[int]) -> tuple[int | None, ...]:
    """Return the end of each option. One that is not after its start is treated as absent."""
    if not isinstance(value, list) or len(value) != len(starts):
        return ()
    spans = zip(starts, map(_parse_time, value), strict=True)
    ends = tuple(end if end and end > start else None for start, end in spans)
    return ends if any(ends) else ()


def _parse_unit(value: JsonValue) -> str:
    """Return a unit, or "?" if nothing of it is printable: the pledge still counts amounts."""
    is_given = isinstance(value, str) and value != ""
    return (pinned_line(str(value), UNIT_CHARACTERS_MAX) or "?") if is_given else ""


def _parse_vote(poll: Poll, details: Mapping[str, JsonValue], report: JsonValue) -> Vote | None:
    if report is not None:
        parsed = parse_report(poll, report)
        return None if parsed is None else Vote(report=parsed)
    traits = poll.kind.traits
    given = details.get("choices") if traits.takes_several else [details.get("choice")]
    choices = _indexes(poll, given)
    maybe = _indexes(poll, details.get("maybe", [])) if traits.takes_maybe else ()
    amount = details.get("amount") if poll.unit else 1
    if choices is None or maybe is None or not _is_number(amount, NUMBER_MAX) or not amount:
        return None
    companions = feeds_in(details.get("with")) if traits.takes_companions else []
    return Vote(choices, tuple(sorted(set(maybe) - set(choices))), amount, tuple(companions))


def _indexes(poll: Poll, value: JsonValue) -> tuple[int, ...] | None:
    numbers = _numbers(value, len(poll.options))
    return None if numbers is None else tuple(sorted({*numbers}))


def _totals(poll: Poll, value: JsonValue, limit: int) -> tuple[int, ...] | None:
    numbers = _numbers(value, limit)
    return numbers if numbers is not None and len(numbers) == poll.width else None


def _numbers(value: JsonValue, limit: int) -> tuple[int, ...] | None:
    """Return a list of whole numbers below a limit, or None for anything else."""
    if not isinstance(value, list):
        return None
    numbers = tuple(each for each in value if _is_number(each, limit))
    return numbers if len(numbers) == len(value) else None


def _is_number(value: object, limit: int) -> TypeGuard[int]:
    return type(value) is int and 0 <= value < limit


def _parse_time(value: JsonValue) -> int | None:
    moment = parse_datetime(value) if isinstance(value, str) else None
    if moment is None:
        return None
    aware = moment if moment.tzinfo else moment.replace(tzinfo=dt.UTC)
    return round(aware.timestamp() * 1000) if moment.year in YEARS else None


def _members(value: JsonValue) -> Mapping[str, JsonValue]:
    return value if isinstance(value, dict) else {}


def _key(value: JsonValue) -> MsgId | None:
    return value if is_msg_id(value) else None


def _line(value: JsonValue) -> str:
    """Return a member as one line. Even a title decides: a replacement has to repeat it."""
    return pinned_line(value, LINE_CHARACTERS_MAX) if isinstance(value, str) else ""
