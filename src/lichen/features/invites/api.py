"""The API's requests and results for invites, friend links, posters, open invitations and rooms.

A request class declares one method: its name (``METHOD``), its arguments (the fields), and its
result (the type parameter). ``POSITIONAL`` lists the arguments that may also be given bare, in that
order. ``READS = "always"`` marks a method that also answers on a read-only data folder. The
handlers are in ``service.py``, ``posters/service.py`` and ``nearby/service.py``. The docstrings of
requests and results go into the API reference.

A friend link gets one person followed. Its short form can be read by the room that stores it, so
its user only makes a request, which the link's maker confirms by a six-digit code. With a poster,
many people ask to join a circle: its helpers (``door`` in JSON) forward each request to the
steward, who admits or declines. A host runs the peers of people who have only a phone.

In JSON, the members of a result with ``rename=None`` are snake_case; those of other results and of
requests are camelCase. Times are Unix times in seconds. A ``Hidden`` result shows no members in its
``repr``, and so in no log.
"""

from collections.abc import Sequence
from typing import Self

from msgspec import UNSET, UnsetType

from lichen.api.requests import Number, OwnRequest, Record, WithSecrets
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.invites import LinkedCircle
from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.requests import members_in, refuse_unknown


def _stripped(value: JsonValue) -> JsonValue:
    """Return an argument without surrounding white space, and "" for null.

    Any other value is returned as it is, for parsing to refuse.
    """
    if value is None:
        return ""
    return value.strip() if isinstance(value, str) else value


class _TextRequest[Result](OwnRequest[Result]):
    """A request whose members are all positional texts."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Parse the arguments as stripped texts; a missing one is empty.

        Further arguments are ignored, but a strict request refuses unknown members.
        """
        members = members_in(args, cls.POSITIONAL)
        refuse_unknown(cls, members)
        return super().parse([{name: _stripped(members.get(name)) for name in cls.POSITIONAL}])


# Using an invite


class Joined(Record, frozen=True):
    """The result of using an invite."""

    kind: str
    """What has happened: ``friend`` or ``pub`` (both sides follow each other), ``followed`` (the
    other side follows, but this peer cannot publish yet), ``room`` (a room was joined), ``peer``
    (only connected), ``sign-in`` (a browser is signed in to a room's website), ``waiting`` (a
    request awaits an answer), or ``site`` (a member is connected through the site of a circle).
    """
    peer: FeedId
    name: str = ""
    """The name of the room, the alias, or the name in a friend link; the host name of a pub or a
    site. Empty for a plain address.
    """
    code: str | UnsetType = UNSET
    """The six digits of the request. Only with the kind ``waiting``."""


class LinkPreview(Record, Hidden, frozen=True):
    """What a friend link says. The name, the note and the circle are not signed."""

    peer: FeedId
    name: str
    note: str
    circle: LinkedCircle | None
    poster_expires_s: Number | UnsetType = UNSET
    """When the poster expires. Absent if the link is not a poster."""


class Join(OwnRequest[Joined]):
    """Use an invite, a link or an address.

    A short link returns the kind ``waiting`` and a ``code``. The rest happens when its maker has
    confirmed that code; see ``invite.requests``. A poster needs ``joinsCircle``, and acts as
    ``poster.ask`` with the name of the profile.
    """

    METHOD = "lichen.join"
    POSITIONAL = ("invite", "joinsCircle")

    invite: str
    joins_circle: bool = False
    """A circle link is a plain friend link, unless this is true: then the peer also follows the
    creator that the link names, unless the link says that they were removed, and asks to join the
    circle as soon as it can."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Take only ``true`` as the consent to join a circle."""
        members = members_in(args, cls.POSITIONAL)
        consents = members.get("joinsCircle") is True
        return super().parse(
            [{"invite": _stripped(members.get("invite")), "joinsCircle": consents}]
        )


class PreviewLink(_TextRequest[LinkPreview | None]):
    """Return what a friend link says without using it; null for any other invite.

    A short link is fetched from its room.
    """

    METHOD = "invite.preview"
    POSITIONAL = ("invite",)

    invite: str


# Friend links


class FriendLinkRow(Record, Hidden, frozen=True, kw_only=True, rename=None):
    """A friend link or an invite code of this peer."""

    id: FeedId
    link: str
    """The long form, whose user is followed at once. Empty once it is used up or revoked."""
    note: str
    created_s: Number
    expires_s: Number
    used_by: FeedId | None
    """The latest person who has used the link, or null."""
    uses_left: int
    """More than one only for a code of ``invite.create``."""
    circle: MsgId | None = None
    awaits: str | None = None
    """What must still arrive from the user of a circle link: ``follows``, ``request`` or null."""
    short_link: str = ""
    """The ``https`` form, whose user must be confirmed, or empty."""
    state: str
    """``open``, ``used``, ``revoked`` or ``expired``."""


class InviteFriend(OwnRequest[FriendLinkRow]):
    """Create a friend link, as ``lichen invite create`` does."""

    METHOD = "invite.friend"

    name: str | None = None
    """The owner's name in the link; by default that of the profile."""
    note: str = ""
    days: int = 7
    room: str = ""
    """Meet in this room."""
    address: str = ""
    """``HOST:PORT`` at which this peer is reached from outside."""
    local: bool = False
    """Meet on the local network."""
    direct: bool = False
    """Use no room, even if one is joined."""
    circle: str = ""
    """The id or name of a circle into which the link also leads."""
    share_history: bool = False
    """Needed for a private circle: the friend can read all that was ever written there."""
    in_place_of: str = ""
    """The id of the member whose place the friend takes, if the owner is the steward."""


class ListLinks(OwnRequest[list[FriendLinkRow]]):
    """Return the friend links and invite codes of this peer, newest first."""

    METHOD = "invite.list"
    READS = "always"


class RevokeLink(_TextRequest[FriendLinkRow]):
    """Revoke a friend link, and return it."""

    METHOD = "invite.revoke"
    POSITIONAL = ("id",)

    id: str
    """The id of the link, or the start of that id."""


# Requests made with short links


class RequestRow(Record, frozen=True, rename=None):
    """A request that was made with a short link, to this peer or by it."""

    code: str
    """Six digits that both people see. Only they tell who asks, since anybody can claim a name."""
    state: str
    """``asks`` for a request to this peer; ``waiting``, ``confirmed`` or ``refused`` for a request
    by this peer.
    """
    peer: FeedId
    name: str
    """What the other side calls itself."""
    asked_s: Number
    circle: MsgId | None
    link: FeedId | None
    """The id of this peer's link; null for its own requests."""


class ConfirmedRequest(Record, frozen=True):
    """A request that was confirmed."""

    code: str
    peer: FeedId
    name: str


class RefusedRequest(Record, frozen=True):
    """A request that was refused or dropped."""

    code: str
    peer: FeedId


class ListRequests(OwnRequest[list[RequestRow]]):
    """Return the requests that were made with short friend links, to this peer and by it."""

    METHOD = "invite.requests"
    READS = "always"


class Confirm(_TextRequest[ConfirmedRequest]):
    """Confirm the request that has these six digits, and follow the person who made it."""

    METHOD = "invite.confirm"
    POSITIONAL = ("code",)

    code: str


class Refuse(_TextRequest[RefusedRequest]):
    """Refuse the request that has these six digits, or drop a request that this peer has made."""

    METHOD = "invite.refuse"
    POSITIONAL = ("code",)

    code: str


# Posters


class PosterRow(Record, Hidden, WithSecrets, frozen=True, kw_only=True, rename=None):
    """The poster of a circle, and its helpers: the members whose peers take requests."""

    circle: MsgId
    name: str
    """The name of the circle."""
    state: str
    """``none``, ``open``, ``full``, ``expired`` or ``revoked``. Full: no helper takes requests."""
    link: str
    """The link for people who have Lichen.

    Empty unless the poster is open or full, and has a room. In a public circle, only the poster's
    maker has the link.
    """
    host: FeedId | None
    """Who hosts people who have only a phone: the steward or their host, or the first to agree."""
    host_link: str
    """That host's page, to which the QR code then leads."""
    needs_host: bool
    """The poster has no room, so nobody can use it until a host has agreed."""
    expires_s: Number | None
    doors: list[FeedId]
    """The helpers: the steward, and up to two of ``volunteers``."""
    volunteers: list[FeedId]
    """The other members who agree to be a helper."""
    used: int
    """How many requests the busiest helper has taken, of at most 100.

    Only the steward knows the counts of other helpers.
    """
    obstacle: str | None
    """Why this peer, if it is a helper, gets no requests: it is ``away`` from the room, is a
    ``guest`` there, is ``full``, or is ``unlisted``. With a public circle or an old room, newcomers
    find only the helpers that the poster was made with."""
    warning: str | None
    """Why the steward should replace the poster: it is ``exposed`` to a removed member, newcomers
    cannot find its new helpers (``new-doors``), or it is ``crowded``: a helper is full. Other
    members may get ``old-steward``: the steward's peer may not know posters.
    """
    is_private: bool = False
    """The circle is private. Only a private circle can have a host."""
    awaited_hosts: list[FeedId] = []
    """The hosts of whom one has to agree to the poster before phones can use it."""
    standby_link: str = ""
    """The page of a standby, for when the host's computer is gone for good."""

    def secret_members(self) -> tuple[str, ...]:
        """Return the names of the links, which the JSON form of a page gives as null.

        An empty link to a site is not named, so that a reader can still tell that there is none.
        """
        return ("link", *(name for name in ("host_link", "standby_link") if getattr(self, name)))


class PosterRequestRow(Record, Hidden, frozen=True, kw_only=True, rename=None):
    """A request that was made with a poster. Anybody can claim a name."""

    feed: FeedId
    name: str
    note: str
    code: str
    """Six digits, which the newcomer sees too."""
    asked_s: Number
    """When the request arrived here."""
    door: FeedId
    """The helper who forwarded the request."""
    host: FeedId | None
    """The host who keeps the newcomer's key, and so can read all that they can; or null."""
    has_namesake: bool
    """A member or another request has a name that looks the same."""
    was_removed: bool
    is_declined: bool
    was_here: bool = False
    """The newcomer says that they were in the circle with another key.

    ``circles.replace`` admits them.
    """
    resembles: list[FeedId] = []
    """The present and former members with such a name, whose place the newcomer could take."""
    is_nearby: bool = False
    """The request was made with an open invitation, and not with a poster."""
    is_among_nearby: bool = False
    """The request was made with a poster, while an invitation is open or its requests wait."""


class AnsweredRequests(Record, Hidden, frozen=True):
    """Who was admitted or declined by a call."""

    circle: MsgId
    people: list[FeedId]


class ApplicationRow(Record, Hidden, frozen=True, kw_only=True, rename=None):
    """A request to join that this peer has made with a poster or an open invitation."""

    circle: MsgId
    title: str
    """The name of the circle, as the poster claims it."""
    name: str
    note: str
    code: str
    asked_s: Number
    state: str
    """What is awaited: a helper that is online (``door``), the ``steward``, or the messages of the
    ``circle``. Or the end: ``joined``, ``declined``, ``expired``, ``revoked``, ``full``, or
    ``moved`` if a deputy has continued the circle."""
    place: str = ""
    """The house number that was given with the request, or empty."""
    is_nearby: bool = False
    """The request was made with an open invitation, and not with a poster."""
    is_removed: bool = False
    """Only in ``poster.waiting``: the state is ``declined``, and a helper says that a steward has
    removed the owner.
    """
    unreached: str = ""
    """Only in ``poster.waiting``: why every dial to the circle's people fails, such as
    ``no-answer``, while the circle's messages are awaited. Otherwise empty.
    """


class MakePoster(OwnRequest[PosterRow]):
    """Make the poster of a circle, in place of any earlier one.

    Only the steward can, and the poster needs a room or a host. A steward who is a host agrees to
    the poster in this step.
    """

    METHOD = "poster.make"
    POSITIONAL = ("circle",)

    circle: str
    """The id or name of the circle, as in all ``poster`` methods."""
    days: int = 30
    """The poster expires at the end of the last day."""
    room: str = ""


class ShowPoster(_TextRequest[PosterRow]):
    """Return the poster of a circle."""

    METHOD = "poster.show"
    POSITIONAL = ("circle",)

    circle: str


class RevokePoster(_TextRequest[PosterRow]):
    """Revoke the poster of a circle. Earlier requests can still be answered."""

    METHOD = "poster.revoke"
    POSITIONAL = ("circle",)

    circle: str


class OfferHelp(OwnRequest[PosterRow]):
    """Agree to take requests and forward them to the steward, or stop.

    Agreeing also joins the room of the poster.
    """

    METHOD = "poster.offerDoor"
    POSITIONAL = ("circle", "agrees")

    circle: str
    agrees: bool = True


class ChooseHelpers(OwnRequest[PosterRow]):
    """Choose up to two volunteers as helpers, besides the steward."""

    METHOD = "poster.chooseDoors"
    POSITIONAL = ("circle", "people")

    circle: str
    people: list[str] | None = None
    """Null takes the first two who agree, as a new circle does."""


class ListPosterRequests(OwnRequest[list[PosterRequestRow]]):
    """Return the requests that wait for this peer as the steward, oldest first."""

    METHOD = "poster.requests"
    POSITIONAL = ("circle",)

    circle: str
    with_declined: bool = False


class AdmitRequests(OwnRequest[AnsweredRequests]):
    """Admit people who have asked by poster, even if they were declined. Nobody is followed."""

    METHOD = "poster.admit"
    POSITIONAL = ("circle", "people")

    circle: str
    people: list[str]
    """For each person, the feed id or the six digits of their request."""
    share_history: bool = False
    """Needed for a private circle: they can read all that was ever written there."""
    as_new: bool = False
    """Needed for somebody who says that they were here before, but is in nobody's place."""


class DeclineRequests(OwnRequest[AnsweredRequests]):
    """Decline requests that were made with a poster. Only a host is sent a message."""

    METHOD = "poster.decline"
    POSITIONAL = ("circle", "people")

    circle: str
    people: list[str]
    """For each person, the feed id or the six digits of their request."""


class AskToJoin(OwnRequest[ApplicationRow]):
    """Ask to join the circle of a poster. The peer does the rest once the steward admits it."""

    METHOD = "poster.ask"
    POSITIONAL = ("link",)

    link: str
    name: str = ""
    """At most 60 characters; by default that of the profile."""
    note: str = ""
    """At most 200 characters. The helpers can read the note."""
    place: str = ""
    """A house number of at most 20 characters. It goes into the profile in a private circle."""
    was_here: bool = False
    """The owner was in the circle with another identity, whose place the steward can give them."""


class NoteMovedOut(OwnRequest[bool]):
    """Tell the sites of circles from now on that no host runs this identity any more.

    The sites then return the identity's messages. Publishing still waits for the host, or for the
    owner.
    """

    METHOD = "lichen.noteMovedOut"


class ListApplications(OwnRequest[list[ApplicationRow]]):
    """Return the requests that this peer has made with posters, until it has joined."""

    METHOD = "poster.waiting"
    READS = "always"


class CancelApplication(_TextRequest[ApplicationRow]):
    """Stop waiting for a circle. The steward keeps a request that a helper has taken.

    A request by open invitation is withdrawn, if the steward can be reached.
    """

    METHOD = "poster.cancel"
    POSITIONAL = ("circle",)

    circle: str


# Open invitations


class InvitationRow(Record, Hidden, frozen=True, kw_only=True, rename=None):
    """This peer's open invitation to a circle."""

    circle: MsgId
    title: str
    """The name of the circle, as computers nearby see it."""
    steward: FeedId
    state: str
    """``open``, ``none``, or ``full`` after 100 attempts to ask."""
    expires_s: Number | None


class NearbyInvitationRow(Record, Hidden, frozen=True, kw_only=True, rename=None):
    """An open invitation of another computer. Anybody can claim the names and the steward's id."""

    id: str
    title: str
    """The name of the circle."""
    steward: FeedId
    name: str
    """The name of the steward."""
    has_namesake: bool
    """The title looks like that of another invitation, or of one of the owner's circles."""


class OpenInvitation(_TextRequest[InvitationRow], forbid_unknown_fields=True):
    """Let computers on the local network ask to join a private circle, for ten minutes.

    Everybody there sees the steward's name and id, and the circle's name. ``poster.requests``,
    ``poster.admit`` and ``poster.decline`` answer the requests. Calling this again does not extend
    an invitation that is open.
    """

    METHOD = "invitation.open"
    POSITIONAL = ("circle",)

    circle: str
    """The id or name of the circle."""


class ShowInvitation(_TextRequest[InvitationRow]):
    """Return this peer's open invitation to a circle."""

    METHOD = "invitation.show"
    POSITIONAL = ("circle",)

    circle: str


class EndInvitation(_TextRequest[InvitationRow]):
    """End this peer's open invitation to a circle. Earlier requests can still be answered."""

    METHOD = "invitation.end"
    POSITIONAL = ("circle",)

    circle: str


class ListNearbyInvitations(OwnRequest[list[NearbyInvitationRow]]):
    """Return the open invitations on the local network, the earliest first. This sends nothing.

    Those to circles that this peer is in or waits for are left out.
    """

    METHOD = "invitation.nearby"


class AskNearby(OwnRequest[ApplicationRow], forbid_unknown_fields=True):
    """Ask to join the circle of an open invitation. ``poster.waiting`` then lists the request."""

    METHOD = "invitation.ask"
    POSITIONAL = ("invitation",)

    invitation: str
    """The invitation's id, the steward's id or the circle's name, or the start of one of these."""
    name: str = ""
    """At most 60 characters; by default that of the profile."""
    note: str = ""
    """At most 200 characters."""


# Rooms


class RoomState(Record, frozen=True, rename=None):
    """A joined room with its current state."""

    id: FeedId
    address: str
    name: str
    """The name of the room, or its host name if it has none."""
    website: str
    """The room's website. Empty unless the room was joined by a link."""
    aliases: dict[str, str]
    """The link of each own alias."""
    presence: str
    """``present`` while this peer is in the room; else, for example, ``away`` or ``entering``."""
    is_member: bool
    features: tuple[str, ...]
    attendants: int
    """How many peers are in the room."""


class Attendant(Record, frozen=True):
    """A peer in a room."""

    peer: FeedId
    address: str
    reason: str
    """``connected``; ``asked`` if they tried to connect and were refused; ``followed``; ``known``
    if they are followed by people whom the owner knows; or ``stranger``.
    """


class FriendsAlias(Record, frozen=True):
    """An alias that a followed person has published."""

    peer: FeedId
    link: str


class AffectedRoom(Record, frozen=True):
    """The room that a call acted on."""

    room: FeedId


class RegisteredAlias(Record, frozen=True):
    """An alias that was registered."""

    room: FeedId
    alias: str
    link: str


class RevokedAlias(Record, frozen=True):
    """An alias that was revoked."""

    room: FeedId
    alias: str


class SignInLink(Record, Hidden, frozen=True):
    """A link that signs in one browser."""

    link: str


class ListRooms(OwnRequest[list[RoomState]]):
    """Return the joined rooms.

    The other ``rooms`` methods take one by name, host or id. An empty text means the only room.
    """

    METHOD = "rooms.list"
    READS = "always"


class FindRooms(OwnRequest[list[FriendsAlias]]):
    """Return the aliases of followed people in rooms that are not joined."""

    METHOD = "rooms.find"
    READS = "always"


class ListAttendants(_TextRequest[list[Attendant]]):
    """Return the peers in a room, except blocked ones."""

    METHOD = "rooms.attendants"
    POSITIONAL = ("room",)

    room: str = ""


class LeaveRoom(_TextRequest[AffectedRoom]):
    """Leave a room, and revoke the aliases that were published for it."""

    METHOD = "rooms.leave"
    POSITIONAL = ("room",)

    room: str = ""


class RegisterAlias(OwnRequest[RegisteredAlias]):
    """Register an alias in a room."""

    METHOD = "rooms.registerAlias"
    POSITIONAL = ("room", "alias", "publish")

    room: str
    alias: str
    publish: bool = False
    """Also publish the alias for followers."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Parse the arguments, with the room and the alias as stripped texts."""
        members = members_in(args, cls.POSITIONAL)
        texts = {name: _stripped(members.get(name)) for name in ("room", "alias")}
        return super().parse([members | texts])


class RevokeAlias(_TextRequest[RevokedAlias]):
    """Revoke an alias in a room."""

    METHOD = "rooms.revokeAlias"
    POSITIONAL = ("room", "alias")

    room: str
    alias: str


class SignInToRoom(_TextRequest[SignInLink]):
    """Return a link that signs a browser in to the website of a room."""

    METHOD = "rooms.signIn"
    POSITIONAL = ("room",)

    room: str = ""


class SignOutOfRoom(_TextRequest[AffectedRoom]):
    """Sign all browsers out of the website of a room."""

    METHOD = "rooms.signOut"
    POSITIONAL = ("room",)

    room: str = ""
