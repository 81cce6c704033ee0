"""The requests and results of hosting, in which a host runs its members' peers for them.

``service.py`` has the handlers. ``lichen host`` and the pages in Settings are the callers, and the
docstrings here go into the API reference. Times are Unix times, in seconds.

A *poster* is a link for asking to join a circle, and a circle's *steward* admits people. A member's
*words* are their secret key as recovery words. Others on the Wi-Fi can pose as the host, so what a
member asks there, such as seeing their words, has to be completed at the host's computer.

``Hidden`` keeps a result's fields out of its ``repr``, and so out of logs.
"""

from collections.abc import Mapping
from typing import Annotated, Literal

import msgspec

from lichen.api.requests import Number, OwnRequest, OwnStreamRequest, Record, WithSecrets
from lichen.api.requests.health import Problem
from lichen.features.hosting import limits
from lichen.features.https.api import Port, SiteAddress, SiteStatus
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.node.interface.requests import PathToRead, PathToWrite
from lichen.store.maintenance.report import Progress

Question = Literal["elsewhere", "removals"]
Reply = Literal["yes", "no", "done"]


class HostedPoster(Record, Hidden, WithSecrets, frozen=True):
    """A circle whose poster leads to this host."""

    circle: str
    name: str
    link: str
    """The link for joining. Empty after a withdrawal, or if the circle has no poster."""
    has_moved: bool = False
    """Set only in the status: a deputy has continued the circle, so the link takes no requests."""

    def secret_members(self) -> tuple[str, ...]:
        """Return the secret fields. An empty link is not one, since it says that there is none."""
        return ("link",) if self.link else ()


class Standby(Record, Hidden, frozen=True):
    """Who could take over a circle in which somebody is hosted here."""

    circle: str
    name: str
    """The name of the circle."""
    feed: str | None
    """The steward or else the deputy, if they have a computer other than this host; or null."""
    synced_at: Number | None
    """When that computer was last connected here and had the host's newest message, if known."""


class HostingStatus(Record, frozen=True):
    """The state of hosting."""

    is_on: bool
    site: SiteStatus
    """The main site, to which posters lead: the public one, or without it that on the Wi-Fi."""
    address: SiteAddress
    """The settings of the public site."""
    members: int = 0
    """How many people are hosted, or wait for admission."""
    members_max: int = limits.MEMBERS_DEFAULT
    quota_bytes: int = limits.QUOTA_BYTES_DEFAULT
    """The space for what each member writes and uploads."""
    ends_at: Number | None = None
    """The announced end of hosting, or null if there is none."""
    posters: tuple[HostedPoster, ...] = ()
    problems: tuple[Problem, ...] = ()
    wifi: SiteStatus | None = None
    """The site at this computer's private address, if that is on."""
    wifi_state: str = "off"
    """``off``, ``open``, or why it is closed: the computer is ``away`` from that network, has
    ``moved`` to another address on it, is on an ``unknown`` one, or opening has ``failed``."""
    former: tuple[SiteStatus, ...] = ()
    """The earlier public sites. They send their visitors on until they are closed."""
    standbys: tuple[Standby, ...] = ()
    route_to_trust: str = ""
    """The Wi-Fi's interface, subnet and gateway, if its router's hardware address cannot be read
    and they are not trusted yet."""
    trusted_route: str = ""
    """The interface, subnet and gateway that the owner has trusted with ``lichen.trustWifi``."""


class MemberRow(Record, Hidden, frozen=True):
    """A hosted member."""

    id: str
    """The name of their folder."""
    feed: str
    name: str
    state: str
    """``asking``, ``refused``, ``active``, ``unconfirmed``, ``stopped``, ``leaving``, ``left`` or
    ``removed``."""
    since: Number
    """When they first asked, withdrew, became hosted, began to leave or left, whichever is last."""
    used_bytes: int
    """The member's own messages, uploads and drafts. Their folder also holds what others wrote."""
    has_words: bool
    """The member has shown that they saved their recovery words."""
    is_steward: bool
    """The member is the steward of one of the host's circles."""
    needs_address: bool = False
    """The member needs the site, but no phone of theirs is signed in at the main address."""
    asks_for_words: bool = False
    """The member has asked on the Wi-Fi to see their recovery words on the host's screen."""
    place: str = ""
    """The member's house number, in the newest of the host's circles in which they have one."""
    is_replaced: bool = False
    """Another identity has their place in one of the host's circles."""
    is_stolen: bool = False
    """A circle has declared this key stolen, so its browsers were signed out."""
    asks_to_delete: bool = False
    """The member has asked on the Wi-Fi to move away and delete their posts.

    The host confirms that request.
    """
    circles: tuple[str, ...] = ()
    """The names of the host's circles that they are in."""


class MemberLink(Record, Hidden, frozen=True):
    """A link that works once, to sign a member in or to let somebody move here."""

    link: str
    name: str
    expires_at: Number
    feed: str = ""
    """Whom it signs in; empty for a link to move here."""
    place: str = ""
    """The member's house number, which tells namesakes apart."""


class ListedPerson(Record, Hidden, frozen=True):
    """A member of a circle."""

    feed: str
    name: str


class ListedCircle(Record, Hidden, frozen=True):
    """One of the host's circles, as its minutes are now."""

    id: str
    name: str
    steward: ListedPerson
    members: tuple[ListedPerson, ...]


class HostQuestion(Record, frozen=True):
    """The question that the host's owner has to answer before host and members sign again."""

    question: Question | None = None
    """``elsewhere``: has this Lichen been set up on another computer? ``removals``: was anybody
    removed from a circle after the restored backup? Null if nothing waits."""
    is_affirmed: bool = False
    """The answer was yes. Nobody signs, or for ``removals`` only stewards do."""
    cause: str = ""
    """For ``elsewhere``: the backup disk is ``marked``, ``missing``, ``back`` after it was missing,
    or ``other`` than the chosen one; or the absence was ``long``."""
    reaches_at: Number | None = None
    """For ``removals``: the moment up to which the restore reaches, if that is known."""
    circles: tuple[ListedCircle, ...] = ()
    """For ``removals``: the present members."""
    is_unmarked: bool = False
    """For ``removals``: the restore left no mark on the backup disk to stop the old computer."""


class StartHosting(OwnRequest[HostingStatus], forbid_unknown_fields=True):
    """Turn hosting on, or change it. What is null stays as it is."""

    METHOD = "lichen.startHosting"

    address: SiteAddress | None = None
    members_max: Annotated[int, msgspec.Meta(ge=1, le=limits.MEMBERS_MAX)] | None = None
    quota_bytes: Annotated[int, msgspec.Meta(ge=limits.QUOTA_BYTES_MIN, le=10**15)] | None = None


class HostOnWifi(OwnRequest[HostingStatus], forbid_unknown_fields=True):
    """Turn hosting on at this computer's private address, for the network that it is on now.

    A public address stays the main one. Repeat it to accept a new address or router.
    """

    METHOD = "lichen.hostOnWifi"

    interface: str = ""
    """The private IP address to use, if the computer is on several networks."""
    port: Port = 0
    """0: the one that is in use, or else the first free one from 8993."""


class TrustWifi(OwnRequest[HostingStatus], forbid_unknown_fields=True):
    """Recognise the Wi-Fi by interface, subnet and gateway, while its router cannot be identified.

    The site then also opens on other networks with these, if the computer has the same address.
    """

    METHOD = "lichen.trustWifi"

    route: str
    """``routeToTrust`` of the status, so that the owner trusts what they saw. Empty: withdraw."""


class CloseAddress(OwnRequest[HostingStatus], forbid_unknown_fields=True):
    """Close one of several addresses for good. Posters that lead to it stop working."""

    METHOD = "lichen.closeHostAddress"

    address: str
    """The origin or host name of the address, or ``wifi``."""


class GetHosting(OwnRequest[HostingStatus]):
    """Return the state of hosting."""

    METHOD = "lichen.hosting"


class EndHosting(OwnRequest[HostingStatus], forbid_unknown_fields=True):
    """Tell the members that hosting ends. After that, they can only move out."""

    METHOD = "lichen.endHosting"

    days: Annotated[int, msgspec.Meta(ge=0, le=365)] | None = limits.NOTICE_DAYS_DEFAULT
    """The days until the end. Null cancels an announced end."""


class HostPoster(OwnRequest[HostedPoster], forbid_unknown_fields=True):
    """Agree to the present poster of a circle, or withdraw. Without one, offer to host."""

    METHOD = "lichen.hostPoster"

    circle: str
    agrees: bool = True


class TakeOverPlan(Record, Hidden, frozen=True):
    """What ``host.takeOver`` would do."""

    circle: str
    name: str
    continues: bool
    """The owner is the deputy, so the street goes on in a new circle."""
    is_steward_elsewhere: bool
    """The steward has a computer that hosts nobody, and could take over without a new circle."""
    origin: str
    """The owner's site. If it is empty, an address has to be given."""
    host_answers: bool = False
    """The computer of the present host is connected, or its site has just answered."""


class WifiAddress(Record, frozen=True, forbid_unknown_fields=True):
    """Where to host on the Wi-Fi, as in ``lichen.hostOnWifi``."""

    interface: str = ""
    port: Port = 0


class CheckTakeOver(OwnRequest[TakeOverPlan], forbid_unknown_fields=True):
    """Fail unless the owner can take a circle over. Return what that would do."""

    METHOD = "host.checkTakeOver"

    circle: str


class TakeOver(OwnRequest[HostedPoster], forbid_unknown_fields=True):
    """Host a circle whose host is gone for good, as its deputy or steward, and return its poster.

    A deputy continues the circle, which cannot be undone. Hosted members join again with new keys,
    without their private chats and other circles. After a failure it can be repeated.
    """

    METHOD = "host.takeOver"

    circle: str
    address: SiteAddress | None = None
    """A public address to host at. Without this and ``wifi``, the owner needs a site already."""
    wifi: WifiAddress | None = None
    """Host on the present network; ``{}`` chooses address and port."""
    days: int = 30
    """How long a new poster lasts."""


class ListMembers(OwnRequest[list[MemberRow]]):
    """Return the hosted members by name."""

    METHOD = "lichen.hostedMembers"

    member: str | None = None
    """Return only this one."""


class SignInMember(OwnRequest[MemberLink]):
    """Return a link that signs a member in. An earlier one stops working."""

    METHOD = "lichen.signInMember"

    member: str
    """An id, a feed id or a name."""


class NoteMemberWords(OwnRequest[MemberRow]):
    """Note that a member has their words, which the caller has checked, and end their request."""

    METHOD = "lichen.noteMemberWords"

    member: str


class InviteMember(OwnRequest[MemberLink]):
    """Return a link with which somebody can move an existing identity here."""

    METHOD = "lichen.inviteMember"

    name: str


class RemoveMember(OwnRequest[MemberRow]):
    """Stop a member's peer for good. They can still fetch their words and backup."""

    METHOD = "lichen.removeMember"

    member: str


class DeleteMember(OwnRequest[MemberRow]):
    """Delete the key and data of somebody who has left, or was never admitted."""

    METHOD = "lichen.deleteMember"

    member: str


class ConfirmDeleting(OwnRequest[MemberRow]):
    """Let a member move away and delete their posts, as they have asked on the Wi-Fi."""

    METHOD = "lichen.confirmDeleting"

    member: str
    agrees: bool = True
    """False drops their request."""


class RestoreMembers(OwnRequest[int]):
    """Restore the members who are missing or unreadable, and return their number."""

    METHOD = "lichen.restoreMembers"

    folder: PathToRead
    """The folder of the host's automatic backups."""


class GetHostQuestion(OwnRequest[HostQuestion]):
    """Return the question for which a host and its members wait."""

    METHOD = "lichen.hostQuestion"


class AnswerHostQuestion(OwnRequest[HostQuestion], forbid_unknown_fields=True):
    """Answer a question, and return the one that is open afterwards."""

    METHOD = "lichen.answerHostQuestion"

    question: Question
    answer: Reply
    """``no`` ends the wait. For ``removals``, so does ``done``, once the removal is repeated."""


class HostMoved(Record, frozen=True):
    """The last record of a move to another computer."""

    folder: str
    """The folder to restore on the new computer."""
    is_spare: bool = False
    """The last backup is in another folder. This is an ordinary one."""
    done: bool = True
    """Always true. It tells this record from the progress records before it."""


class CheckHostMove(OwnRequest[bool], forbid_unknown_fields=True):
    """Fail if ``lichen.moveHost`` cannot begin. Return whether it has begun already."""

    METHOD = "lichen.checkHostMove"

    folder: PathToWrite | None = None


class MoveHost(OwnStreamRequest[Progress | HostMoved], forbid_unknown_fields=True):
    """Stop signing for good, for host and members, make the last backup, and stop the peer.

    Streams its progress, and last the result. After a failure it can be repeated.
    """

    METHOD = "lichen.moveHost"

    folder: PathToWrite | None = None
    """The folder for the last backup and all later automatic ones. Null: their present one."""

    def _type_of(self, record: Mapping[str, JsonValue]) -> type[Progress | HostMoved]:
        return HostMoved if record.get("done") else Progress
