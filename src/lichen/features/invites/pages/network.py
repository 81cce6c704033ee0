"""What pages show of the saved addresses of peers that are not connected, and of failed dials."""

import msgspec

from lichen.feed.message import FeedId
from lichen.node.interface.page import OwnVisit
from lichen.node.neighbours import reasons
from lichen.node.net.failures import FAILURES, next_step
from lichen.node.net.listening import listening_time
from lichen.text.lines import clean_line
from lichen.words import Words

REASON_CHARACTERS_MAX = 200
"""The length limit for the reason why a connection failed. Lichen's own are one sentence."""


class AddressRow(msgspec.Struct, frozen=True):
    """The address of a peer that is not connected, and how dialling it goes."""

    peer: FeedId
    address: str
    met: str
    """How the address became known, translated."""
    failures: int
    next_s: float | None
    """The Unix time of the next attempt; None if none is planned."""
    fault: str
    """Why the last attempt failed, translated; empty if none has."""
    is_dialling: bool = False
    advice: str = ""
    """What the owner can do about that failure, translated; it may be empty."""


def address_rows(visit: OwnVisit) -> list[AddressRow]:
    """Return the saved addresses of the peers that are not connected."""
    status = visit.service.shell.core.snapshot()
    # ``next_at`` is on the clock of the connection logic, and has to be turned into Unix time.
    core_now = listening_time()
    connected = {peer.peer for peer in status.peers}
    return [
        AddressRow(
            peer=entry.peer,
            address=entry.address,
            met=visit.words.translate(reasons.describe_source(entry.source)),
            failures=entry.failures,
            next_s=None if entry.next_at is None else visit.now + entry.next_at - core_now,
            fault=describe_failure(entry.last_error, visit.words),
            is_dialling=entry.is_dialling,
            advice=visit.words.translate(next_step(entry.last_error or "", entry.address)),
        )
        for entry in status.addresses
        if entry.peer not in connected
    ]


def describe_failure(reason: str | None, words: Words) -> str:
    """Translate the reason why a connection failed or ended; "" without one.

    Lichen's own reasons are keys of ``FAILURES``.
    """
    if not reason:
        return ""
    # An unknown reason may be untrusted text from the peer.
    return clean_line(words.translate(FAILURES.get(reason, reason)), REASON_CHARACTERS_MAX)
