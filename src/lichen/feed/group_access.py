"""Which messages of a private group count, by the minutes of the group's own circle.

The own circle is the first that the group's creator founds there. Its minutes remove people for
good and name new keys. Two rules follow:

- Silence. A removed person's messages after their ``until`` are not shown. A change of the key
  does the same to everybody who is no member then, from their first message if they are not listed.
- One key at a time. A key counts in a feed only from its ``group/switch`` to the next. A reader who
  lacks a key therefore sees a beginning of the feed, and never a different history.

The minutes are subject only to the second rule, so silence does not depend on itself.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from enum import IntEnum
from math import inf
from operator import attrgetter
from typing import Final

from msgspec.structs import replace

from lichen.feed.boxes.groups import AddMember, ExcludeMember, parse_group_content
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.boxes.later_keys import FIRST_KEY, SWITCH, parse_switch
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import CIRCLE, CLOSE, MEMBER, Circle, feeds_in, is_founding, read_circle
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import Statement

INIT = "group/init"
ADD = "group/add-member"
EXCLUDE = "group/exclude-member"
RECORD_TYPES: Final = frozenset({INIT, ADD, EXCLUDE, SWITCH, CIRCLE, MEMBER, CLOSE})
"""The types that can affect access."""
_ANSWER: Final = "position"
_CHECKED_TYPES: Final = (CIRCLE, CLOSE, _ANSWER, "poll", "poll-change", "poll-resolution")
"""The types on which the check of a result can depend."""
_TEXTS: Final = frozenset({"title", "body", "reason", "name"})

KeyRanges = Mapping[str, tuple[int, float]]
"""The first and last sequence of one feed under each key, by its hash; oldest first."""
_NO_SWITCH: Final[KeyRanges] = {FIRST_KEY: (1, inf)}


class Visibility(IntEnum):
    """How a message counts. The numbers are stored."""

    SHOWN = 0
    SILENCED = 1
    """The message counts only for results and balances."""
    UNINVITED = 2
    """The message is silenced, and its author has the key from nobody who could invite."""
    VOID = 3
    """The message's feed has another key at this point, so the message counts for nothing."""
    IGNORED = 4
    """The message is a request of somebody who was removed for good, and will never count."""


class Record(Hidden, frozen=True):
    """A message that can affect access, reduced by ``record_content``, and the hash of its key."""

    statement: Statement
    key_hash: str = FIRST_KEY


class Rules(Hidden, frozen=True):
    """All that decides the visibility of a group's messages."""

    ranges: Mapping[FeedId, KeyRanges] = {}
    limits: Mapping[FeedId, float] = {}
    """The last sequence that is shown of each feed."""
    others_limit: float = inf
    """The last sequence that is shown of a feed that is not in ``limits``."""
    removed: frozenset[FeedId] = frozenset()
    holders: frozenset[FeedId] = frozenset()
    """Who was given the first key, except in a silenced message."""

    def limit_of(self, feed: FeedId) -> float:
        """Return the last sequence that is shown of a feed."""
        return self.limits.get(feed, self.others_limit)

    def key_of(self, feed: FeedId) -> str:
        """Return the hash of the key to which a feed has last switched."""
        return [*self.ranges.get(feed, _NO_SWITCH)][-1]

    def is_after_removal(self, author: FeedId, sequence: int) -> bool:
        """Return whether a message is silenced for good."""
        return author in self.removed and sequence > self.limit_of(author)

    def visibility(
        self, author: FeedId, sequence: int, key_hash: str, kind: JsonValue
    ) -> Visibility:
        """Return how a message of the type ``kind`` counts."""
        if kind == MEMBER and self.is_after_removal(author, sequence):
            return Visibility.IGNORED
        first, last = self.ranges.get(author, _NO_SWITCH).get(key_hash, (0, 0))
        if not first <= sequence <= last:
            # A closer who knows no switches may have counted it, and every reader can open it.
            may_be_counted = kind == _ANSWER and key_hash == FIRST_KEY
            return Visibility.SILENCED if may_be_counted else Visibility.VOID
        if sequence <= self.limit_of(author):
            return Visibility.SHOWN
        if author not in self.holders:
            return Visibility.UNINVITED
        return Visibility.SHOWN if kind == MEMBER else Visibility.SILENCED

    def named(self) -> set[FeedId]:
        """Return the feeds that have a rule of their own, besides ``others_limit``."""
        return {*self.ranges, *self.limits, *self.removed, *self.holders}

    def agrees_until(self, other: Rules, feed: FeedId) -> float:
        """Return a sequence up to which both rules give a feed's messages the same visibility."""
        ends = [inf]
        if self._standing(feed) != other._standing(feed):
            ends += self.limit_of(feed), other.limit_of(feed)
        own_ranges = self.ranges.get(feed, _NO_SWITCH)
        other_ranges = other.ranges.get(feed, _NO_SWITCH)
        for key_hash in {*own_ranges, *other_ranges}:
            first, last = own_ranges.get(key_hash, (inf, inf))
            other_first, other_last = other_ranges.get(key_hash, (inf, inf))
            if first != other_first:
                ends += first - 1, other_first - 1
            if last != other_last:
                ends += last, other_last
        return min(ends)

    def _standing(self, feed: FeedId) -> tuple[float, bool, bool]:
        return self.limit_of(feed), feed in self.removed, feed in self.holders


class Access(Hidden, frozen=True):
    """What the records of a group say."""

    rules: Rules = Rules()
    circles: tuple[Circle, ...] = ()
    """The own circle, and then its continuations by deputies."""
    left: frozenset[FeedId] = frozenset()
    """Who has left the group or was removed; only who has left if there is no own circle."""
    records: tuple[Record, ...] = ()
    """The records that are not void, in the order of their sequences."""

    @property
    def circle(self) -> Circle | None:
        """The group's own circle."""
        return self.circles[0] if self.circles else None

    @property
    def keys(self) -> tuple[str, ...]:
        """The hashes of the later keys, oldest first."""
        return self.circle.removals.keys if self.circle else ()

    @property
    def newest_key(self) -> str:
        """The hash of the key under which members should write."""
        return self.keys[-1] if self.keys else FIRST_KEY

    def members(self) -> list[FeedId]:
        """Return who should have all keys."""
        remaining = dict.fromkeys(feed for circle in self.circles for feed in circle.remaining())
        gone = self.left.union(self._replaced())
        return [feed for feed in remaining if feed not in gone]

    def _replaced(self) -> set[FeedId]:
        """Return the keys that were replaced in a continuation, which the old circle still lists.

        The word of a deputy who was dismissed is not enough to withhold a key from a member.
        """
        followed = {circle.id: circle for circle in self.circles[:1]}
        replaced: set[FeedId] = set()
        for new in self.circles[1:]:
            old = followed.get(new.continues) if new.continues else None
            if old is not None and old.is_continued_by_deputy(new):
                followed[new.id] = new
                replaced = replaced.difference(new.members).union(new.replaced)
        return replaced

    def keyless(self) -> frozenset[FeedId]:
        """Return who has the first key, but is not given the newest."""
        if self.circle is None or not self.keys:
            return frozenset()
        others = self.rules.holders.difference(self.circle.removals.keyed, self.members())
        return frozenset(feed for feed in others if self.rules.key_of(feed) != self.newest_key)

    def awaited(self) -> list[FeedId]:
        """Return the members who have not said that they can follow a change of the key."""
        updated = {feed for circle in self.circles for feed in circle.updated}
        return [feed for feed in self.members() if feed not in updated]

    def unannounced(self) -> list[FeedId]:
        """Return who was removed for good, but is in no ``group/exclude-member``."""
        removed = self.rules.removed
        others = (
            record.statement for record in self.records if record.statement.author not in removed
        )
        return sorted(removed.difference(*(_people(statement, EXCLUDE) for statement in others)))

    def served_by(self, sender: FeedId) -> list[FeedId]:
        """Return to whom somebody has to send the later keys.

        A steward sends them to the members. But with the first key alone, a newcomer sees neither a
        steward who came after the first change, nor a continuation. So the inviter sends them in
        the first case, and in the second an invitation by that steward is enough.
        """
        members = self.members()
        if self.circle is None or sender not in members:
            return []
        served: list[FeedId] = []
        for circle in self.circles:
            if circle.steward == sender:
                served += circle.remaining()
                if circle is not self.circle:
                    served += self._expected_in(circle)
        if self.circle.steward not in _early_members(self.circle):
            served += [feed for feed in self._invited_by(sender) if feed in members]
        gone = self.left.union(self._replaced(), [sender])
        return [feed for feed in dict.fromkeys(served) if feed not in gone]

    def is_hidden_continuation(self, circle: str) -> bool:
        """Return whether a circle is a deputy's continuation that the first key does not open."""
        is_continuation = any(continuation.id == circle for continuation in self.circles[1:])
        keys = (record.key_hash for record in self.records if record.statement.key == circle)
        return is_continuation and FIRST_KEY not in keys

    def _expected_in(self, circle: Circle) -> list[FeedId]:
        """Return whom a steward has invited since first writing a circle's minutes."""
        entries = (entry.statement for entry in circle.minutes)
        since = next((entry.sequence for entry in entries if entry.author == circle.steward), inf)
        decided = circle.ever_members.union(*(any_circle.refused for any_circle in self.circles))
        return [feed for feed in self._invited_by(circle.steward, since) if feed not in decided]

    def _invited_by(self, author: FeedId, after: float = 0) -> list[FeedId]:
        statements = (
            record.statement for record in self.records if record.statement.author == author
        )
        return [
            feed
            for statement in statements
            if statement.sequence > after
            for feed in _people(statement, ADD)
        ]


def record_content(content: dict[str, JsonValue], group: str) -> dict[str, JsonValue] | None:
    """Return the part of a group's message that can affect access, if any. It has no secret."""
    kind = content.get("type")
    if kind in (CIRCLE, MEMBER, CLOSE) or parse_switch(content) is not None:
        unused = ("recps", "tangles", "counted", "totals", "name")
        return {name: value for name, value in content.items() if name not in unused}
    parsed = parse_group_content(content) if kind in (ADD, EXCLUDE) else None
    if isinstance(parsed, AddMember) and parsed.group.id == group:
        return {"type": ADD, "people": [*parsed.members]}
    if isinstance(parsed, ExcludeMember) and parsed.group == group:
        return {"type": EXCLUDE, "people": [*parsed.members]}
    return None


def may_restrict(content: Mapping[str, JsonValue]) -> bool:
    """Return whether a record can hide messages. In a group without one, all are shown."""
    kind = content.get("type")
    return kind == SWITCH or (kind == CIRCLE and ("until" in content or "key" in content))


def read_access(records: Iterable[Record]) -> Access:
    """Apply the rules to a group's records, of which only its true first message is an ``INIT``."""
    ordered = sorted(records, key=attrgetter("statement.sequence", "statement.author"))
    rules = Rules(key_ranges(ordered))
    valid = tuple(record for record in ordered if _visibility(rules, record) is not Visibility.VOID)
    statements = [record.statement for record in valid]
    circle = _own_circle(statements)
    if circle is None:
        return Access(rules, left=_leavers(statements), records=valid)
    rules = _with_silence(rules, circle)
    statements = [
        statement
        for statement in statements
        if not rules.is_after_removal(statement.author, statement.sequence)
    ]
    circles = _with_continuations(circle, statements, rules)
    continuing = {
        feed for continuation in circles[1:] for feed in continuation.ever_members
    } - rules.removed
    rules = replace(rules, limits={**rules.limits, **dict.fromkeys(continuing, inf)})
    rules = replace(rules, holders=_holders(circle, statements, rules))
    return Access(rules, circles, _left(circle, statements), valid)


def superfluous(records: Sequence[Record], rules: Rules) -> list[MsgId]:
    """Return the records that can never affect access, of which anybody could write thousands."""
    needed = {record.statement.key for record in _first_switches(records)}
    return [
        statement.key
        for statement in map(attrgetter("statement"), records)
        if statement.key not in needed
        and (
            statement.type == SWITCH or rules.is_after_removal(statement.author, statement.sequence)
        )
    ]


def key_ranges(records: Iterable[Record]) -> dict[FeedId, KeyRanges]:
    """Return the keys of each feed that has switched.

    A switch ends the old key even if the minutes here do not name the new one: they may be behind.
    Only the first switch under each key can count, and a feed never returns to a key.
    """
    ranges_by_feed: dict[FeedId, dict[str, tuple[int, float]]] = {}
    for switch in _first_switches(records):
        new = str(switch.statement.content["key"])
        sequence = switch.statement.sequence
        ranges = ranges_by_feed.setdefault(switch.statement.author, dict(_NO_SWITCH))
        first, last = ranges.get(switch.key_hash, (0, 0))
        if last == inf and new not in ranges:
            ranges[switch.key_hash] = first, sequence
            ranges[new] = sequence + 1, inf
    return {**ranges_by_feed}


def silenced(statement: Statement) -> Statement | None:
    """Return a silenced message without its texts; None if no result can depend on it.

    A poll keeps its title, under which it is shown if a member has answered it.
    """
    if statement.type not in _CHECKED_TYPES or is_founding(statement):
        return None
    content = {name: value for name, value in statement.content.items() if name not in _TEXTS}
    if statement.type == "poll":
        content["title"] = statement.content.get("title")
    if content.get("guest"):  # without one, it would replace the author's own answer
        content["guest"] = "?"
    return replace(statement, content=content, is_silenced=True)


def _first_switches(records: Iterable[Record]) -> Iterable[Record]:
    """Return each feed's first switch under each key, oldest first."""
    switches = (record for record in records if parse_switch(record.statement.content) is not None)
    first_switches: dict[tuple[FeedId, str], Record] = {}
    for switch in sorted(switches, key=attrgetter("statement.sequence")):
        first_switches.setdefault((switch.statement.author, switch.key_hash), switch)
    return first_switches.values()


def _visibility(rules: Rules, record: Record) -> Visibility:
    message = record.statement
    return rules.visibility(message.author, message.sequence, record.key_hash, message.type)


def _people(statement: Statement, kind: str) -> list[FeedId]:
    return feeds_in(statement.content.get("people")) if statement.type == kind else []


def _own_circle(statements: Sequence[Statement]) -> Circle | None:
    creator = next((statement.author for statement in statements if statement.type == INIT), None)
    root = next(
        (
            statement
            for statement in statements
            if statement.author == creator and is_founding(statement)
        ),
        None,
    )
    return None if root is None else read_circle(root.key, statements)


def _early_members(circle: Circle) -> Sequence[FeedId]:
    """Return the members when the key first changed."""
    changes = (entry.state for entry in circle.minutes if "key" in entry.statement.content)
    return next(changes, circle).members


def _with_silence(rules: Rules, circle: Circle) -> Rules:
    removals = circle.removals
    limits: dict[FeedId, float] = {feed: removals.until[feed] for feed in removals.excluded}
    if removals.keys:
        limits = {**dict.fromkeys(removals.keyed, inf), **removals.until}
    others_limit = 0 if removals.keys else inf
    # No steward can silence the minutes themselves.
    for entry in circle.minutes:
        author = entry.statement.author
        limits[author] = max(limits.get(author, others_limit), entry.statement.sequence)
    return replace(rules, limits=limits, others_limit=others_limit, removed=removals.excluded)


def _with_continuations(
    own: Circle, statements: Sequence[Statement], rules: Rules
) -> tuple[Circle, ...]:
    """Return the own circle, each deputy's first continuation of it, and theirs in turn."""
    by_circle: defaultdict[str, list[Statement]] = defaultdict(list)
    foundings: dict[tuple[str, FeedId], Statement] = {}
    for statement in statements:
        if isinstance(circle_id := statement.content.get("circle"), str):
            by_circle[circle_id].append(statement)
        if is_founding(statement) and isinstance(old := statement.content.get("continues"), str):
            foundings.setdefault((old, statement.author), statement)
    circles = [own]
    for circle in circles:  # continuations are appended
        for deputy in _deputies(circle):
            root = foundings.get((circle.id, deputy))
            if root is None or deputy in rules.removed:
                continue
            if circle is own and root.sequence > own.removals.until.get(deputy, inf):
                continue
            continued = read_circle(root.key, [root, *by_circle[root.key]])
            if continued and _has_backing(circle, continued, rules if circle is own else Rules()):
                circles.append(continued)
    return tuple(circles)


def _deputies(circle: Circle) -> list[FeedId]:
    """Return who has been the deputy, the earliest first.

    Earlier ones count, or naming another would silence everybody whom they have admitted.
    """
    deputies = dict.fromkeys(entry.state.deputy for entry in circle.minutes)
    return [feed for feed in deputies if feed is not None]


def _has_backing(old: Circle, new: Circle, rules: Rules) -> bool:
    """Return whether a member who was not removed or silenced has founded or followed ``new``.

    Otherwise a removed deputy would get the next key by founding a circle alone.
    """
    in_good_standing = old.ever_members - old.refused.difference(old.members)
    joined = {**new.first_asked, new.founder: new.minutes[0].statement.sequence}
    return any(
        feed in in_good_standing and at <= rules.limit_of(feed) for feed, at in joined.items()
    )


def _holders(circle: Circle, statements: Iterable[Statement], rules: Rules) -> frozenset[FeedId]:
    """Follow the invitations that are shown, beginning with the people in the minutes."""
    invited: defaultdict[FeedId, list[FeedId]] = defaultdict(list)
    for statement in statements:
        if statement.sequence <= rules.limit_of(statement.author):
            invited[statement.author] += _people(statement, ADD)
    holders = [*circle.ever_members, *rules.limits]
    if not rules.removed:  # the message that invited an inviter may be missing
        holders += invited
    for feed in holders:  # the invited are appended
        holders.extend(invited.pop(feed, ()))
    return frozenset(holders)


def _leavers(statements: Iterable[Statement]) -> frozenset[FeedId]:
    return frozenset(
        statement.author
        for statement in statements
        if statement.author in _people(statement, EXCLUDE)
    )


def _left(circle: Circle, statements: Sequence[Statement]) -> frozenset[FeedId]:
    """Return who left, was removed by the minutes, or by the creator before there were any."""
    founding = circle.minutes[0].statement
    earlier = [
        _people(statement, EXCLUDE)
        for statement in statements
        if statement.author == founding.author and statement.sequence < founding.sequence
    ]
    return circle.removals.excluded.union(_leavers(statements), *earlier)
