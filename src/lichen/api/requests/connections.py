"""The requests and results for peers, addresses, discovery, and the settings for them.

The members of these results are snake_case in JSON, so they do not derive from ``Record``.
"""

from collections.abc import Sequence
from typing import Self

from msgspec import Struct

from lichen.api.requests import Number, OwnRequest
from lichen.api.requests.arguments import SettingRequest, SwitchRequest
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.interface.requests import Json
from lichen.words import N_


class PeerAddress(Struct, frozen=True):
    """A peer at a multiserver address."""

    peer: FeedId
    address: str


class Connect(OwnRequest[PeerAddress]):
    """Connect to a multiserver address, and keep it connected."""

    METHOD = "conn.connect"
    POSITIONAL = ("address",)

    address: str


class AffectedPeer(Struct, frozen=True):
    """The peer that a method has acted on."""

    peer: FeedId


class Disconnect(OwnRequest[AffectedPeer]):
    """Disconnect the peer with an id or address, and stop dialling it."""

    METHOD = "conn.disconnect"
    POSITIONAL = ("peer",)

    peer: str


class Trust(OwnRequest[AffectedPeer]):
    """Trust the peer with an id again, after it sent invalid signatures."""

    METHOD = "lichen.trust"
    POSITIONAL = ("peer",)

    peer: str = ""


class Forgotten(Struct, frozen=True):
    """An address that was removed."""

    address: str


class Forget(OwnRequest[Forgotten]):
    """Remove an address from the address book, without disconnecting."""

    METHOD = "conn.forget"
    POSITIONAL = ("address",)

    address: str


class ConnectedPeer(PeerAddress, frozen=True):
    """An open connection, with its counts of messages."""

    is_client: bool
    """This peer dialled."""
    source: str
    """How the peers met, such as ``address``, ``lan`` or ``called-us``."""
    since_s: Number
    """A Unix time."""
    replicates_by: str
    """``ebt``, ``history`` or ``nothing`` yet."""
    messages_received: int
    messages_duplicate: int
    messages_ignored: int
    messages_sent: int
    faults: int
    """Feeds of which the peer sent something invalid."""
    last_error: str | None


class ListPeers(OwnRequest[list[ConnectedPeer]]):
    """Return the connected peers."""

    METHOD = "conn.peers"
    READS = "always"


class NearbyPeer(PeerAddress, frozen=True):
    """A peer on the local network."""

    is_verified: bool
    """The peer signed the address; otherwise anybody may have announced it."""
    seen_s_ago: Number


class ListNearby(OwnRequest[list[NearbyPeer]]):
    """Return the unconnected peers on the local network, the most recently seen first."""

    METHOD = "lichen.nearby"
    READS = "always"


class KnownAddress(Struct, frozen=True):
    """An entry of the address book."""

    address: str
    peer: FeedId
    source: str
    autoconnect: bool
    failures: int
    is_dialling: bool
    last_error: str | None
    next_in_s: Number | None
    """Seconds until the next attempt; null if none is planned."""
    last_error_words: str | None


class ListAddresses(OwnRequest[list[KnownAddress]]):
    """Return the address book, with the state of dialling for each address."""

    METHOD = "conn.addresses"
    READS = "always"


class ChoicePhrases(Struct, frozen=True):
    """The texts about a link or a candidate, in translatable form."""

    met: Json
    words: list[Json]
    """The reason, and then sentences on the feeds that the peer carries."""


class ExplainedChoice(PeerAddress, frozen=True):
    """A link or a candidate. ``lichen peers --why --json`` prints these without ``phrases``."""

    source: str
    why: str
    """The reason for programs, such as ``friend``, ``covers``, ``failed`` or ``not-needed``."""
    is_friend: bool
    carries: int
    """How many wanted feeds the peer carries."""
    scarce: int
    """How many of the feeds in ``carries`` are carried by fewer than two other neighbours."""
    is_estimate: bool
    """Whether ``carries`` and ``scarce`` are estimated from the follow graph."""
    brought: int
    """New messages on this link; for a candidate, on its last one."""
    misses: int
    """Consecutive attempts that brought nothing."""
    last_error: str | None
    next_in_s: Number | None
    is_connected: bool
    words: str
    phrases: ChoicePhrases


class Explanation(Struct, frozen=True):
    """The links, the best peers that are not connected, and totals."""

    links: list[ExplainedChoice]
    candidates: list[ExplainedChoice]
    addresses: int
    """All known addresses, listed or not."""
    dialled: int
    """Links that count against ``dialled_max``."""
    dialled_max: int
    is_metered: bool
    feeds_wanted: int
    feeds_uncovered: int
    """Wanted feeds that no neighbour carries."""
    feeds_single: int
    """Wanted feeds that exactly one neighbour carries."""
    advice: str
    phrases: list[Json]
    """A sentence on the outgoing connections, and the advice, in translatable form."""


class ExplainPeers(OwnRequest[Explanation]):
    """Return why peers are connected or not."""

    METHOD = "lichen.why"
    READS = "always"


class SetHops(SettingRequest[int]):
    """Return how many hops are replicated."""

    METHOD = "lichen.setHops"
    POSITIONAL = ("hops",)

    hops: int | None = None
    """A number from 0 to 8 changes the setting before it is read."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request for a whole number or null. Raises ApiError."""
        try:
            return super().parse(args)
        except ApiError as error:
            raise ApiError("usage", N_("{name} must be a whole number.", name="hops")) from error


class LanState(Struct, frozen=True):
    """The state of discovery on the local network."""

    mode: str
    """``announce``, ``circles``, ``listen`` or ``off``. With a proxy, one of the last two."""
    is_chosen: bool
    """The user made the choice."""
    is_open: bool
    """At least one of the two ports for announcements is open."""
    problems: tuple[str, ...]


class SetLan(SettingRequest[LanState]):
    """Return the state of local discovery."""

    METHOD = "lichen.lan"
    POSITIONAL = ("mode",)

    mode: str | None = None
    """``announce``, ``circles``, ``listen`` or ``off`` sets it. A proxy rules out the first two."""


class ProxyState(Struct, frozen=True):
    """The proxy's address and why it fails, each null if none."""

    proxy: str | None
    problem: str | None


class SetProxy(SettingRequest[ProxyState]):
    """Test the proxy, and return its state."""

    METHOD = "lichen.proxy"
    POSITIONAL = ("address",)

    address: str | None = None
    """An address, ``tor`` or ``off`` sets it first. A proxy that does not answer is still saved."""


class MeteredState(Struct, frozen=True):
    """Whether data is metered, and the most outgoing connections that the peer chooses."""

    is_metered: bool
    dialled_max: int


class SetMetered(SwitchRequest[MeteredState]):
    """Return whether data is metered."""

    METHOD = "lichen.metered"


class SetPubs(SwitchRequest[bool]):
    """Return whether announced pubs are dialled."""

    METHOD = "lichen.pubs"


class TellStrangers(SwitchRequest[bool]):
    """Return whether every peer learns of blobs and group members."""

    METHOD = "lichen.tellStrangers"


class SaveSetting(OwnRequest[bool]):
    """Apply and save a setting, and return true. Takes only bare arguments."""

    METHOD = "lichen.saveSetting"
    POSITIONAL = ("name", "value")

    name: str
    """``hops``, ``lan``, ``proxy``, ``metered``, ``pubs`` or ``tell_strangers``."""
    value: bool | Number | str | None = None
    """Null resets it."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Refuse an object in place of the value, which would otherwise reset the setting."""
        return super().parse([dict(zip(cls.POSITIONAL, args, strict=False))])
