"""Circles: their messages, and the minutes that say who is a member.

The minutes are a chain. The first entry is a ``circle`` message without ``after``, whose author is
steward and first member. The next entry is the steward's earliest ``circle`` or ``poll-close``
whose ``after`` names the last one. Only one feed can extend the chain, and a feed is received in
order, so minutes only grow and all readers get the same.

In a private circle, an entry that names somebody in both ``remove`` and ``until`` removes them for
good, and one with ``key`` announces the group's next key. Neither changes how members are counted,
so a peer that ignores them checks the same results. Nor does ``replaces``, with which the steward
says that a key which the entry removes and a member's key belong to one person.

A deputy's continuation is final for whoever has asked to join it, and for everybody once the
steward has. It cannot be final from its founding: a deputy who was dismissed while apart looks like
one who knew.

The members are not the circle's computers: a host runs the keys of several, and may have left the
circle itself. ``Circle.computers`` is the one map of whom to dial, to let in and to wait for.

Content is untrusted: a member of the wrong type is treated as absent.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from operator import attrgetter
from typing import Final

from msgspec.structs import asdict, replace

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.hosts import (
    HostOffer,
    Introduction,
    Introductions,
    read_introductions,
    read_offers,
)
from lichen.feed.member_profiles import MemberProfile, read_profiles
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.feed.statements import Statement, group_of_readers

CIRCLE = "circle"
MEMBER = "circle-member"
CLOSE = "poll-close"
REQUEST = "circle-request"
MEMBERS_MAX: Final = 200
"""The most members of a circle: an encrypted close cannot list many more answers."""
DELEGATES_MAX: Final = 2
"""The most delegates of one seat."""
INVITED_MAX: Final = 10
"""The latest people invited by one member whose feeds are fetched before they are admitted."""
NAME_CHARACTERS_MAX: Final = 100
ASKED_NAME_CHARACTERS_MAX: Final = 60
"""The length of the name with which somebody asks to join by poster."""
HELPERS_MAX: Final = 3
"""How many members take the requests of a poster at most, including the steward."""
POSTERS_MAX: Final = 10
"""How many of a circle's latest posters are remembered, so that their requests still count."""
READS_KEYS: Final = 2
"""The lowest ``reads`` of a peer that can follow a change of the group's key."""
READS_BILLS: Final = 3
"""The lowest ``reads`` of a peer that can show a circle's expenses."""
READS: Final = READS_BILLS
"""The ``reads`` that this peer publishes."""
SEQUENCE_MAX: Final = 2**53
"""The largest value in ``until``: JSON has no exact integers beyond it."""
MAJORITY = "majority"
TWO_THIRDS = "two-thirds"
CONSENT = "consent"
RULES = (MAJORITY, TWO_THIRDS, CONSENT)
"""How a proposal passes."""


class _Members(tuple[FeedId, ...]):  # noqa: SLOT001 (a tuple subclass cannot have slots)
    """A tuple with the fast ``in`` of a set, since counting a poll looks up every voter.

    It shares its index with those that extend it, so that an admission does not copy the index.
    """

    positions: dict[FeedId, int]

    def __contains__(self, feed: object) -> bool:
        return isinstance(feed, str) and self.positions.get(FeedId(feed), MEMBERS_MAX) < len(self)


class Poster(Hidden, frozen=True):
    """A reusable link with which anybody can ask to join. ``id`` is the key of its seed."""

    id: FeedId
    until_ms: int
    maker: FeedId
    room: FeedId | None
    """The room that the link leads through; None if people can ask only through a host."""
    token: str
    """The secret with which a member proves to be a helper. Empty in a public circle."""
    link: str
    """The short link. Empty in a public circle, whose minutes everybody reads."""
    doors: tuple[FeedId, ...]
    """The helpers whom the link names."""


class CircleState(Hidden, frozen=True, kw_only=True):
    """A circle after one entry of its minutes."""

    name: str = ""
    """Untrusted text."""
    steward: FeedId
    members: tuple[FeedId, ...]
    """In the order of their admission."""
    seats: Mapping[FeedId, MsgId] = {}
    """The child circle of each member who is a delegate, in the order of their seating."""
    parent: MsgId | None = None
    rule: str = MAJORITY
    quorum: int = 0
    """The percentage of the electorate that must answer a proposal."""
    deputy: FeedId | None = None
    """The member whose continuation the others follow. Never the steward."""
    pin: MsgId | None = None
    """The message that the steward has pinned. It may be missing, or have other readers."""
    poster: Poster | None = None
    """The present poster, which may have expired. None if none was made, or it was revoked."""
    chosen_doors: tuple[FeedId, ...] | None = None
    """Who may be a helper besides the steward; None for anybody."""


class MinutesEntry(Hidden, frozen=True):
    """One entry of the minutes, and the state after it."""

    statement: Statement
    state: CircleState


class JoinRequest(Hidden, frozen=True):
    """A person's latest ``circle-member``: a request to join, or a notice of leaving."""

    statement: Statement
    is_joined: bool
    is_refused: bool = False
    """The steward has removed or declined the person since."""
    seat: MsgId | None = None
    """The circle for which the person asks to be a delegate."""
    seat_name: str = ""
    is_readmitted: bool = False
    """The person has been admitted by poster since, so a notice of leaving is out of date."""
    continues: MsgId | None = None
    """The circle whose seat should move to ``seat``, by the person's word."""


class Removals(Hidden, frozen=True):
    """What the minutes say about removals for good. It applies only in a group's own circle."""

    excluded: frozenset[FeedId] = frozenset()
    """Who was removed for good."""
    until: Mapping[FeedId, int] = {}
    """The last sequence that is shown of each silenced feed."""
    keys: tuple[str, ...] = ()
    """The hash of each key after the group's first, oldest first."""
    still_reading: tuple[FeedId, ...] = ()
    """Who was removed for good since the key last changed."""
    keyed: frozenset[FeedId] = frozenset()
    """Who was a member when the key last changed, or has been one since."""


class Circle(CircleState, frozen=True, kw_only=True):
    """A circle as far as its minutes are known here."""

    id: MsgId
    group: str | None
    """The private group that it lives in, or None if it is public."""
    founder: FeedId
    continues: MsgId | None
    minutes: tuple[MinutesEntry, ...]
    requests: Mapping[FeedId, JoinRequest]
    refused: frozenset[FeedId]
    """Whom a steward has ever removed, declined or unseated."""
    ever_members: frozenset[FeedId]
    feeds: tuple[FeedId, ...]
    """Whose feeds a reader needs, by urgency: members, invited, former and silenced people."""
    invited: frozenset[FeedId] = frozenset()
    """Who has lately used the link of a member."""
    updated: frozenset[FeedId] = frozenset()
    """Who has said that their peer can follow a change of the key."""
    reading_bills: Mapping[FeedId, Statement] = {}
    """Who has said that their peer can show expenses, with the first message that says so."""
    removals: Removals = Removals()
    posters: tuple[Poster, ...] = ()
    """The latest posters, oldest first, including the replaced and revoked ones."""
    door_offers: Mapping[FeedId, bool] = {}
    """Whether each person who has ever said so agrees to be a helper, the earliest first."""
    names: Mapping[FeedId, str] = {}
    """Who was admitted by poster, with the untrusted name that they asked with."""
    host_offers: Mapping[FeedId, HostOffer] = {}
    """The last offer of everybody who has ever agreed to be a host, the earliest first."""
    offered_as_member: frozenset[FeedId] = frozenset()
    """Who has ever offered to host, not counting outsiders and offers after a notice of leaving."""
    introductions: Mapping[FeedId, Sequence[Introduction]] = {}
    hosted: Mapping[FeedId, FeedId] = {}
    """The host of each hosted person: by their own word, or else by the entry that admits them.

    It can name any id. Use ``computers`` to decide whom to dial, to let in or to wait for.
    """
    replaced: Mapping[FeedId, FeedId] = {}
    """The key that took each earlier key's place, by the steward's word. No count uses it."""
    ever_deputies: frozenset[FeedId] = frozenset()
    first_asked: Mapping[FeedId, int] = {}
    """The sequence of each person's first request to join."""
    moved_seats: Mapping[MsgId, MsgId] = {}
    """The child circles whose seat has moved, each with the circle that holds it."""
    profiles: Mapping[FeedId, MemberProfile] = {}
    """The last profile of each person. A public circle has none."""
    hidden: Mapping[MsgId, FeedId] = {}
    """The messages that a private circle hides, each with the steward who hid it.

    The minutes can name any message. It applies only to posts and offers in the circle's group.
    """

    @property
    def readers(self) -> str:
        """Return the ``Statement.readers`` of its messages."""
        return self.group or ""

    @property
    def last(self) -> MsgId:
        """Return the id of the last entry of the minutes."""
        return self.minutes[-1].statement.key

    @property
    def hosts(self) -> dict[FeedId, HostOffer]:
        """Return the offers of remaining members that are not withdrawn, for any poster."""
        remaining = self.remaining() if self.host_offers else ()
        offers = self._ranked_offers()
        return {feed: offer for feed, offer in offers if offer.poster and feed in remaining}

    def poster_hosts(self) -> list[FeedId]:
        """Return the hosts who have agreed to the present poster.

        The QR code of the poster leads to the first of these hosts.
        """
        key = self.poster.id if self.poster else None
        return [feed for feed, offer in self.hosts.items() if offer.poster == key]

    def awaited_hosts(self) -> list[FeedId]:
        """Return the hosts who could agree to the present poster, unless one of them has."""
        if self.poster is None or self.poster_hosts():
            return []
        host = self.hosted.get(self.steward)
        is_unasked = host is not None and host not in self.host_offers and host in self.remaining()
        return [host, *self.hosts] if host and is_unasked else [*self.hosts]

    def computers(self) -> dict[FeedId, list[FeedId]]:
        """Return each computer of the circle, with the remaining members whose keys it runs.

        A computer is named by the feed of its owner, who may have left the circle.
        """
        members_by_computer: dict[FeedId, list[FeedId]] = {}
        for member in self.remaining():
            members_by_computer.setdefault(self.computer_of(member), []).append(member)
        return members_by_computer

    def computer_of(self, member: FeedId) -> FeedId:
        """Return a member's host, or the member's own feed if they name no host that counts.

        A member can name anybody as their host, and would thereby let a stranger in. So a host
        counts only while it is a member, or if it has offered to host while it was one.
        """
        host = self.hosted.get(member)
        if host is None or host in self.removals.excluded:
            return member
        is_member = host in self.members and not self._has_ended(host)
        return host if is_member or host in self.offered_as_member else member

    def is_served_by(self, host: FeedId) -> bool:
        """Return whether a host has itself agreed to let the circle's computers in.

        Being listed is not enough: a hosted member can found a circle and list anybody.
        """
        if host in self.removals.excluded:
            return False
        return host in self.offered_as_member or (host in self.members and self.has_joined(host))

    def host_origins(self) -> list[str]:
        """Return the origins of ``sites``, once each."""
        return [*dict.fromkeys(self.sites().values())]

    def sites(self) -> dict[FeedId, str]:
        """Return the origin of each member who offers to host, and of whoever hosts a member."""
        if not self.host_offers:
            return {}
        # Not only ``remaining``: a hosted steward who has left can still hand the circle over.
        hosted = (member for member in self.members if self.computer_of(member) != member)
        in_use = {*self.hosts, *map(self.computer_of, hosted)}
        return {feed: offer.origin for feed, offer in self._ranked_offers() if feed in in_use}

    def hosts_in_use(self) -> list[FeedId]:
        """Return the computers that run the key of a remaining member other than their owner."""
        computers = self.computers() if self.hosted else {}
        return [computer for computer, members in computers.items() if members != [computer]]

    def _ranked_offers(self) -> list[tuple[FeedId, HostOffer]]:
        """Return the offer of the steward's computer first, and then the earliest."""
        preferred = self.computer_of(self.steward)
        return sorted(self.host_offers.items(), key=lambda pair: pair[0] != preferred)

    def state_at(self, entry: JsonValue) -> CircleState | None:
        """Return the state after the entry with this id; None if the minutes lack it."""
        return next(
            (candidate.state for candidate in self.minutes if candidate.statement.key == entry),
            None,
        )

    def newest_key(self, feed: FeedId) -> FeedId:
        """Return the newest key that has replaced a key, or the key itself if none has."""
        while feed in self.replaced:
            feed = self.replaced[feed]
        return feed

    def earlier_keys(self, feed: FeedId) -> list[FeedId]:
        """Return the keys whose place a key has taken, directly or not, the latest first."""
        keys = [feed]
        for old, new in reversed([*self.replaced.items()]):
            if new in keys:
                keys.append(old)
        return keys[1:]

    def has_joined(self, feed: FeedId) -> bool:
        """Return whether somebody founded it or asked to join, and neither left nor was removed."""
        request = self.requests.get(feed)
        if request is None:
            return feed == self.founder and feed in self.members
        return request.is_joined and (feed in self.members or not request.is_refused)

    def applicants(self) -> list[FeedId]:
        """Return who waits to be admitted, or to be given a seat."""
        return [
            feed
            for feed, request in self.requests.items()
            if request.is_joined
            and not request.is_refused
            and feed not in self.removals.excluded
            and (feed not in self.members or request.seat not in (None, self.seats.get(feed)))
            and not (feed in self.seats and self._is_for_moved_seat(request))
        ]

    def _is_for_moved_seat(self, request: JoinRequest) -> bool:
        """Return whether a request is for a seat that has moved, and does not ask for it back."""
        holder = self.moved_seats.get(request.seat) if request.seat else None
        return holder is not None and holder != request.continues

    def leavers(self) -> list[FeedId]:
        """Return the members who have left, but whom the minutes still list."""
        return [feed for feed in self.members if self._has_given_notice(feed)]

    def remaining(self) -> list[FeedId]:
        """Return the members who have neither left nor been removed for good."""
        return [feed for feed in self.members if not self._has_ended(feed)]

    def has_left(self, feed: FeedId) -> bool:
        """Return whether somebody was a member, but is not ``remaining``.

        That holds from their notice on, although the steward may record it only days later.
        """
        return feed in self.ever_members and (feed not in self.members or self._has_ended(feed))

    def leaves(self) -> dict[FeedId, Statement]:
        """Return the notice of each member who has left, and was neither replaced nor is back."""
        return {feed: notice for feed in self.requests if (notice := self.notice_of(feed))}

    def notice_of(self, feed: FeedId) -> Statement | None:
        """Return a member's notice of leaving; None also if they were replaced or are back."""
        if not self._has_given_notice(feed) or feed in self.replaced:
            return None
        notice = self.requests[feed].statement
        # The same message withdraws a request to join.
        return notice if feed in self.members_known_to(notice) else None

    def members_known_to(self, statement: Statement) -> tuple[FeedId, ...]:
        """Return the members after the entry that a message names as the last one."""
        state = self.state_at(statement.content.get("after"))
        return state.members if state else ()

    def _has_ended(self, feed: FeedId) -> bool:
        return feed in self.removals.excluded or self._has_given_notice(feed)

    def _has_given_notice(self, feed: FeedId) -> bool:
        request = self.requests.get(feed)
        return request is not None and not (request.is_joined or request.is_readmitted)

    def volunteers(self) -> list[FeedId]:
        """Return who agrees to be a helper besides the steward. Making the poster is agreeing."""
        offers = dict(self.door_offers)
        remaining = self.remaining()
        if self.posters:
            offers.setdefault(self.posters[-1].maker, True)
        return [
            feed for feed in offers if offers[feed] and feed in remaining and feed != self.steward
        ]

    def helpers(self) -> list[FeedId]:
        """Return who takes the requests of the poster, the steward first."""
        chosen = self.chosen_doors
        others = (feed for feed in self.volunteers() if chosen is None or feed in chosen)
        return [self.steward, *others][:HELPERS_MAX]

    def knows_posters(self, feed: FeedId) -> bool:
        """Return whether somebody's peer has shown that it can list a poster's requests."""
        has_made_one = any(poster.maker == feed for poster in self.posters)
        return has_made_one or feed in self.updated or feed in self.door_offers

    def is_poster_exposed(self) -> bool:
        """Return whether a removed member can pose as a helper of this poster, but of no new one.

        Until the key of a private circle has changed, they would read the new token too.
        """
        poster = self.poster
        if poster is None or poster.room is None:
            return False
        if self.group is None:
            return any(
                helper in self.refused and helper not in self.members for helper in poster.doors
            )
        since = (entry.statement for entry in self.minutes if entry.state.poster == poster)
        return any(statement.type == CIRCLE and "key" in statement.content for statement in since)

    def is_continued_by_deputy(self, new: Circle, reader: FeedId | None = None) -> bool:
        """Return whether ``new`` takes the place of this circle: for everybody, or for a reader.

        The present deputy has founded it for the same readers, or a former one and it is final.
        """
        if (new.continues, new.group) != (self.id, self.group):
            return False
        if new.founder not in self.ever_deputies or new.founder in self.removals.excluded:
            return False
        # An absent steward does not record that the deputy has left.
        request = self.requests.get(new.founder)
        founding = new.minutes[0].statement
        if request and not request.is_joined and request.statement.sequence < founding.sequence:
            return False
        is_present = new.founder == self.deputy
        return is_present or new.was_followed_by(reader) or self._has_steward_followed(new)

    def was_followed_by(self, feed: FeedId | None) -> bool:
        """Return whether somebody has ever asked to join this circle.

        The founder counts as soon as anybody else has asked.
        """
        if feed == self.founder:
            return any(applicant != feed for applicant in self.first_asked)
        return feed in self.first_asked

    def _has_steward_followed(self, new: Circle) -> bool:
        """Return whether a steward who had its founder as deputy has joined ``new`` in office.

        After a hand-over, the two could otherwise take the circle from the heir.
        """
        stewards = {
            entry.state.steward for entry in self.minutes if entry.state.deputy == new.founder
        }
        last_entries = {entry.statement.author: entry.statement.sequence for entry in self.minutes}
        return any(
            feed == self.steward or new.first_asked[feed] < last_entries[feed]
            for feed in stewards.intersection(new.first_asked)
        )

    def continuation(self, circles: Iterable[Circle], reader: FeedId | None) -> Circle | None:
        """Return the circle among some that takes the place of this one, and still has members.

        Of several, that is the one which the steward has followed, or else the reader.
        """
        continuations = [
            new for new in circles if self.is_continued_by_deputy(new, reader) and new.remaining()
        ]
        if len(continuations) > 1:
            continuations.sort(
                key=lambda new: (
                    not self._has_steward_followed(new),
                    not new.was_followed_by(reader),
                )
            )
        return continuations[0] if continuations else None

    def predecessors(self, get: Callable[[str], Circle | None], reader: FeedId) -> list[Circle]:
        """Return the circles that deputies have continued up to this one, the latest first."""
        line = [self]
        while (key := line[-1].continues) and (old := get(key)):
            if not old.is_continued_by_deputy(line[-1], reader):
                break
            line.append(old)
        return line[1:]


def is_founding(statement: Statement) -> bool:
    """Return whether a message begins a circle, which is public or in a group."""
    has_place = not statement.readers or group_of_readers(statement.readers) is not None
    return statement.type == CIRCLE and "after" not in statement.content and has_place


def subjects_of(statement: Statement) -> list[JsonValue]:
    """Return the ids under which a message is found: its circle, author, group or predecessor."""
    content = statement.content
    if statement.type == REQUEST:
        circle = content.get("circle")
        is_direct = statement.readers.startswith("@")
        return [requests_subject(circle)] if is_direct and is_msg_id(circle) else []
    if is_founding(statement):
        return [statement.key, statement.author, statement.readers, content.get("continues")]
    return [content.get("circle"), statement.author if statement.type == MEMBER else None]


def requests_subject(circle: MsgId) -> str:
    """Return the id under which the requests of a circle's posters are found."""
    return f"requests {circle}"


def read_circle(key: str, statements: Sequence[Statement]) -> Circle | None:
    """Return the circle with this id, or None if the statements lack its first message."""
    root = next(
        (statement for statement in statements if statement.key == key and is_founding(statement)),
        None,
    )
    if root is None:
        return None
    own = [
        statement
        for statement in sorted(statements, key=attrgetter("sequence", "author"))
        if statement.readers == root.readers and statement.content.get("circle") == key
    ]
    minutes = _minutes(root, own)
    continues = root.content.get("continues")
    changes = [entry for entry in minutes if entry.statement.type == CIRCLE]
    refused_at = _refusals(minutes)
    removals = _removals(changes) if root.readers else Removals()
    posters = dict.fromkeys(entry.state.poster for entry in changes if entry.state.poster)
    names = _names(changes)
    of_people = [statement for statement in own if statement.type == MEMBER]
    invited = _invited(minutes, of_people)
    encrypted = of_people if root.readers else []
    introductions = read_introductions(encrypted)
    ever_members = frozenset(_members_in(changes))
    return Circle(
        **asdict(minutes[-1].state),
        id=root.key,
        group=root.readers or None,
        founder=root.author,
        continues=continues if is_msg_id(continues) else None,
        minutes=tuple(minutes),
        requests=_requests(minutes, of_people, refused_at),
        refused=frozenset(refused_at),
        ever_members=ever_members,
        feeds=tuple(dict.fromkeys((*_feeds(minutes, own, invited), *removals.until))),
        invited=frozenset(invited),
        # Every peer that can use a poster can follow a change of the key.
        updated=frozenset(
            statement.author for statement in of_people if _reads(statement) >= READS_KEYS
        ).union(names),
        reading_bills={
            statement.author: statement
            for statement in reversed(encrypted)
            if _reads(statement) >= READS_BILLS
        },
        removals=removals,
        posters=tuple(posters)[-POSTERS_MAX:],
        door_offers=_helper_offers(of_people),
        names=names,
        host_offers=read_offers(encrypted),
        offered_as_member=ever_members.intersection(_offered_before_leaving(encrypted)),
        introductions=introductions,
        hosted=_hosted(changes, introductions) if root.readers else {},
        replaced=_replaced(changes),
        ever_deputies=frozenset(entry.state.deputy for entry in changes if entry.state.deputy),
        first_asked=_first_asked(of_people),
        moved_seats=_moved_seats(changes),
        profiles=read_profiles(encrypted),
        hidden=_hidden(changes),
    )


def encode_request(
    circle: MsgId, founder: FeedId, after: MsgId | None, *, is_joined: bool
) -> dict[str, JsonValue]:
    """Return the content that asks to join a circle, or leaves it.

    ``founder`` lets a restored peer find the circle again. ``after`` is the last known entry, so
    that readers can tell whether a removal came before or after the request.
    """
    content: dict[str, JsonValue] = {"type": MEMBER, "circle": circle, "joined": is_joined}
    return content | {"founder": founder} | ({"after": after} if after else {})


def encode_entry(
    circle: MsgId, after: MsgId, changes: Mapping[str, JsonValue]
) -> dict[str, JsonValue]:
    """Return an entry of the minutes. With ``root``, other apps do not show it as a new thread."""
    return {"type": CIRCLE, "circle": circle, "root": circle, "after": after, **changes}


def feeds_in(value: JsonValue) -> list[FeedId]:
    """Return the distinct feed ids in a list."""
    if not isinstance(value, list):
        return []
    return [*{feed: None for feed in value if is_feed_id(feed)}]


def until_in(content: Mapping[str, JsonValue]) -> dict[FeedId, int]:
    """Return the feeds that an entry silences, each with its last sequence that is shown."""
    until = content.get("until")
    if not isinstance(until, dict):
        return {}
    return {
        feed: sequence
        for feed, sequence in until.items()
        if is_feed_id(feed) and type(sequence) is int and 0 <= sequence <= SEQUENCE_MAX
    }


def excluded_by(entry: MinutesEntry) -> list[FeedId]:
    """Return whom an entry removes for good."""
    content = entry.statement.content
    until = until_in(content) if entry.statement.readers else {}
    removed = feeds_in(content.get("remove"))
    return [feed for feed in removed if feed in until and feed not in entry.state.members]


def replaced_by(entry: MinutesEntry) -> dict[FeedId, FeedId]:
    """Return the keys that an entry removes, each with the member who takes its place."""
    content = entry.statement.content
    replaces = content.get("replaces")
    if not isinstance(replaces, dict):
        return {}
    members = entry.state.members
    removed = {feed for feed in feeds_in(content.get("remove")) if feed not in members}
    return {
        old: new
        for new, old in replaces.items()
        if is_feed_id(new) and is_feed_id(old) and new in members and old in removed
    }


def hidden_by(entry: MinutesEntry) -> dict[MsgId, bool]:
    """Return the messages that an entry hides (True) or shows again (False)."""
    hide = entry.statement.content.get("hide")
    if not (entry.statement.readers and isinstance(hide, dict)):
        return {}
    return {key: value for key, value in hide.items() if is_msg_id(key) and isinstance(value, bool)}


def _hidden(changes: Iterable[MinutesEntry]) -> dict[MsgId, FeedId]:
    hiders: dict[MsgId, FeedId] = {}
    for entry in changes:
        for key, is_hidden in hidden_by(entry).items():
            if is_hidden:
                hiders[key] = entry.statement.author
            else:
                hiders.pop(key, None)
    return hiders


def _minutes(root: Statement, statements: Iterable[Statement]) -> list[MinutesEntry]:
    following: dict[tuple[FeedId, str], Statement] = {}
    for statement in statements:
        if statement.type in (CIRCLE, CLOSE) and isinstance(
            after := statement.content.get("after"), str
        ):
            following.setdefault((statement.author, after), statement)
    minutes: list[MinutesEntry] = []
    state = CircleState(steward=root.author, members=(root.author,))
    entry: Statement | None = root
    while entry is not None:
        if entry.type == CIRCLE:
            state = _with_settings(_with_members(state, entry.content), entry.content, root.key)
            state = _with_seats(state, entry.content.get("seats"), root.key)
            state = _with_poster(_with_deputy(state, entry.content), entry)
        minutes.append(MinutesEntry(entry, state))
        entry = following.pop((state.steward, entry.key), None)
    return minutes


def _with_members(state: CircleState, content: Mapping[str, JsonValue]) -> CircleState:
    """Remove, add and hand over. The steward is always a member."""
    removed = set(feeds_in(content.get("remove")))
    heir = content.get("steward")
    added = feeds_in(content.get("add"))
    if removed:
        staying = [feed for feed in (*state.members, *added) if feed not in removed]
        members = _extended((), staying)
    else:
        members = _extended(state.members, added)
    if is_feed_id(heir) and heir in members:
        return replace(state, steward=heir, members=members)
    if state.steward in removed:
        members = _extended((), (state.steward, *members))
    return replace(state, members=members)


def _extended(members: tuple[FeedId, ...], added: Sequence[FeedId]) -> _Members:
    """Return the members and then the new people, as far as there is room."""
    if isinstance(members, _Members) and len(members.positions) == len(members):
        positions = members.positions
    else:
        positions = {feed: position for position, feed in enumerate(members)}
    for feed in added:
        if len(positions) < MEMBERS_MAX:
            positions.setdefault(feed, len(positions))
    extended = _Members(positions)
    extended.positions = positions
    return extended


def _members_in(entries: Sequence[MinutesEntry]) -> dict[FeedId, None]:
    """Return who is a member after any of these entries, beginning with the last entry."""
    ever_members: dict[FeedId, None] = {}
    later: tuple[FeedId, ...] = ()
    for entry in reversed(entries):
        members = entry.state.members
        if members is not later and members != later[: len(members)]:
            ever_members |= dict.fromkeys(members)
        later = members
    return ever_members


def _with_settings(
    state: CircleState, content: Mapping[str, JsonValue], circle: MsgId
) -> CircleState:
    name, rule, quorum = map(content.get, ("name", "pass", "quorum"))
    parent = content.get("parent", state.parent)
    pin = content.get("pin", state.pin)
    return replace(
        state,
        name=name[:NAME_CHARACTERS_MAX] if isinstance(name, str) else state.name,
        rule=rule if isinstance(rule, str) and rule in RULES else state.rule,
        quorum=quorum if type(quorum) is int and 0 <= quorum <= 100 else state.quorum,
        parent=parent if is_msg_id(parent) and parent != circle else None,
        pin=pin if pin is None or is_msg_id(pin) else state.pin,
    )


def _with_deputy(state: CircleState, content: Mapping[str, JsonValue]) -> CircleState:
    """Name a deputy or none. One who is removed or becomes the steward is none."""
    stated = content.get("deputy", state.deputy)
    deputy = stated if stated is None or is_feed_id(stated) else state.deputy
    is_eligible = deputy in state.members and deputy != state.steward
    return replace(state, deputy=deputy if is_eligible else None)


def _with_poster(state: CircleState, entry: Statement) -> CircleState:
    """Replace or revoke the poster, and choose its helpers."""
    match entry.content:
        case {"poster": None}:
            state = replace(state, poster=None)
        case {"poster": dict(fields)}:
            state = replace(state, poster=_parse_poster(fields, entry.author) or state.poster)
    match entry.content:
        case {"doors": None}:
            state = replace(state, chosen_doors=None)
        case {"doors": list(helpers)}:
            state = replace(state, chosen_doors=tuple(feeds_in(helpers)))
    return state


def _parse_poster(fields: Mapping[str, JsonValue], maker: FeedId) -> Poster | None:
    key, until, room, token, link = map(fields.get, ("id", "until", "room", "token", "link"))
    if not (is_feed_id(key) and isinstance(token, str) and token.isascii()):
        return None
    if room is not None and not is_feed_id(room):
        return None
    if type(until) is not int or not 0 <= until < 10**13:
        return None
    helpers = tuple(feeds_in(fields.get("doors")))
    return Poster(key, until, maker, room, token, link if isinstance(link, str) else "", helpers)


def _helper_offers(of_people: Iterable[Statement]) -> dict[FeedId, bool]:
    offers = (
        statement for statement in of_people if isinstance(statement.content.get("door"), bool)
    )
    latest = {offer.author: offer for offer in offers}
    ordered = sorted(latest.values(), key=attrgetter("claimed_ms", "author"))
    return {offer.author: offer.content["door"] is True for offer in ordered}


def _names(changes: Iterable[MinutesEntry]) -> dict[FeedId, str]:
    asked_names: dict[FeedId, str] = {}
    for entry in changes:
        content = entry.statement.content
        if isinstance(names := content.get("names"), dict):
            for feed in feeds_in(content.get("add")):
                if feed in entry.state.members and isinstance(name := names.get(feed), str):
                    asked_names[feed] = name[:ASKED_NAME_CHARACTERS_MAX]
    return asked_names


def _offered_before_leaving(of_people: Iterable[Statement]) -> set[FeedId]:
    """Return who has offered to host while no notice of leaving was their last word.

    The statements are in the order of their feeds. An offer names no entry of the minutes, so
    nothing proves whether it came before or after its author was removed by the steward.
    """
    has_left: dict[FeedId, bool] = {}
    offers = []
    for statement in of_people:
        if isinstance(is_joined := statement.content.get("joined"), bool):
            has_left[statement.author] = not is_joined
        if "hosting" in statement.content and not has_left.get(statement.author):
            offers.append(statement)
    return set(read_offers(offers))


def _hosted(changes: Iterable[MinutesEntry], introductions: Introductions) -> dict[FeedId, FeedId]:
    hosts: dict[FeedId, FeedId | None] = {}
    for entry in changes:
        if is_feed_id(host := entry.statement.content.get("host")):
            hosts |= dict.fromkeys(_names([entry]), host)
    hosts |= {feed: history[-1].host for feed, history in introductions.items()}
    return {feed: host for feed, host in hosts.items() if host and host != feed}


def _replaced(changes: Iterable[MinutesEntry]) -> dict[FeedId, FeedId]:
    """Collect the replacements. A key's first one holds, unless the key is admitted again.

    So no member's key is replaced, and following the replacements always comes to an end.
    """
    successors: dict[FeedId, FeedId] = {}
    for entry in changes:
        for feed in feeds_in(entry.statement.content.get("add")):
            if feed in entry.state.members:
                successors.pop(feed, None)
        for old, new in replaced_by(entry).items():
            successors.setdefault(old, new)
    return successors


def _first_asked(of_people: Iterable[Statement]) -> dict[FeedId, int]:
    first_sequences: dict[FeedId, int] = {}
    for statement in of_people:
        if statement.content.get("joined") is True:
            first_sequences.setdefault(statement.author, statement.sequence)
    return first_sequences


def _moved_seats(changes: Sequence[MinutesEntry]) -> dict[MsgId, MsgId]:
    """Collect the moves. One holds while the new circle has a seat, and the old one has none."""
    moves = [move for entry in changes for move in _moves_in(entry)]
    holders: dict[MsgId, MsgId] = {}
    for old, new in reversed(moves):
        holders.setdefault(old, holders.get(new, new))
    seated = {*changes[-1].state.seats.values()}
    return {old: new for old, new in holders.items() if new in seated and old not in seated}


def _moves_in(entry: MinutesEntry) -> list[tuple[MsgId, MsgId]]:
    moved = entry.statement.content.get("moved")
    if entry.statement.type != CIRCLE or not isinstance(moved, dict):
        return []
    return [(old, new) for old, new in moved.items() if is_msg_id(old) and is_msg_id(new)]


def _with_seats(state: CircleState, changes: JsonValue, circle: MsgId) -> CircleState:
    """Seat delegates, and unseat those whose value is null or who are no longer members."""
    seats = {feed: child for feed, child in state.seats.items() if feed in state.members}
    for feed, child in changes.items() if isinstance(changes, dict) else ():
        if is_feed_id(feed) and feed in state.members and seats.get(feed) != child:
            seats.pop(feed, None)
            if is_msg_id(child) and child != circle:
                is_free = sum(seat == child for seat in seats.values()) < DELEGATES_MAX
                seats |= {feed: child} if is_free else {}
    return replace(state, seats=seats)


def _removals(changes: Iterable[MinutesEntry]) -> Removals:
    """Collect the removals. A feed's first ``until`` holds, unless it is admitted again."""
    excluded: set[FeedId] = set()
    until: dict[FeedId, int] = {}
    keys: dict[str, None] = {}
    still_reading: list[FeedId] = []
    under_key: list[MinutesEntry] = []
    for entry in changes:
        content = entry.statement.content
        members = entry.state.members
        removed = [feed for feed in excluded_by(entry) if feed not in excluded]
        excluded.update(removed)
        still_reading += removed
        for feed, sequence in until_in(content).items():
            if feed not in members:
                until.setdefault(feed, sequence)
        for feed in feeds_in(content.get("add")):
            if feed in members and feed not in excluded:
                until.pop(feed, None)
        key = content.get("key")
        if isinstance(key, str) and key not in keys:
            keys[key] = None
            still_reading = []
            under_key = []
        under_key.append(entry)
    keyed = frozenset(_members_in(under_key))
    return Removals(frozenset(excluded), until, (*keys,), (*still_reading,), keyed)


def _reads(statement: Statement) -> int:
    reads = statement.content.get("reads")
    return reads if type(reads) is int else 0


def _refusals(minutes: Sequence[MinutesEntry]) -> dict[FeedId, int]:
    """Return the position of the last entry that removes, declines or unseats each person."""
    refused_at: dict[FeedId, int] = {}
    for index, entry in enumerate(minutes):
        content = entry.statement.content
        if entry.statement.type == CIRCLE and content.get("left") is not True:
            seats = content.get("seats")
            empty = (
                [feed for feed in seats if seats[feed] is None] if isinstance(seats, dict) else []
            )
            refused_at |= dict.fromkeys(feeds_in(content.get("remove")) + feeds_in([*empty]), index)
    return refused_at


def _admissions(minutes: Sequence[MinutesEntry]) -> dict[FeedId, int]:
    """Return the position of the last entry that admits each person by poster."""
    return {
        feed: index
        for index, entry in enumerate(minutes[1:], 1)
        for feed in _names([entry])
        if feed not in minutes[index - 1].state.members
    }


def _requests(
    minutes: Sequence[MinutesEntry],
    of_people: Iterable[Statement],
    refused_at: Mapping[FeedId, int],
) -> dict[FeedId, JoinRequest]:
    position = {entry.statement.key: index for index, entry in enumerate(minutes)}
    admitted_at = _admissions(minutes)
    moved_at = {old: index for index, entry in enumerate(minutes) for old, _ in _moves_in(entry)}
    requests = {}
    for statement in of_people:
        is_joined, after, seat, name = map(
            statement.content.get, ("joined", "after", "seat", "name")
        )
        if isinstance(is_joined, bool):
            asked_at = position.get(after, len(minutes)) if is_msg_id(after) else 0
            # A claim from before the seat moved away does not ask for it back.
            may_claim = is_msg_id(seat) and moved_at.get(seat, 0) <= asked_at
            continues = statement.content.get("continues") if may_claim else None
            requests[statement.author] = JoinRequest(
                statement,
                is_joined,
                is_refused=refused_at.get(statement.author, 0) > asked_at,
                seat=seat if is_msg_id(seat) else None,
                seat_name=name[:NAME_CHARACTERS_MAX] if isinstance(name, str) else "",
                is_readmitted=is_msg_id(after) and admitted_at.get(statement.author, 0) > asked_at,
                continues=continues if is_msg_id(continues) else None,
            )
    return requests


def _feeds(
    minutes: Sequence[MinutesEntry], statements: Sequence[Statement], invited: Iterable[FeedId]
) -> tuple[FeedId, ...]:
    feeds = dict.fromkeys(entry.state.steward for entry in reversed(minutes))
    feeds |= dict.fromkeys((minutes[0].statement.author, *minutes[-1].state.members))
    after_fields = (
        statement.content.get("after") for statement in statements if statement.type == CLOSE
    )
    closed_at = {after for after in after_fields if isinstance(after, str)}
    feeds |= _members_in([entry for entry in minutes if entry.statement.key in closed_at])
    feeds |= dict.fromkeys(invited)
    # Only the feed of a former member tells whether they asked a question or did a task.
    return tuple(feeds | _members_in(minutes))


def _invited(minutes: Sequence[MinutesEntry], of_people: Iterable[Statement]) -> list[FeedId]:
    """Return who has used a member's link, so that their request reaches the steward."""
    invited: dict[FeedId, list[FeedId]] = {feed: [] for feed in minutes[-1].state.members}
    for statement in of_people:
        feed = statement.content.get("invited")
        if feed and statement.author in invited and is_feed_id(feed):
            invited[statement.author].append(feed)
    return [feed for feeds in invited.values() for feed in feeds[-INVITED_MAX:]]
