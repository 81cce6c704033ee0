"""What these pages share with the Network page: connection attempts, ids and redirects."""

import asyncio
import re

import msgspec

from lichen.features.invites.rendezvous import NAME_CHARACTERS_MAX
from lichen.feed.invites import LinkedCircle
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import RefError
from lichen.node.errors import ApiError
from lichen.node.interface.page import OwnVisit
from lichen.node.interface.paths import feed_of, message_of, segment_of
from lichen.node.neighbours import reasons
from lichen.node.net.failures import FAILURES, next_step
from lichen.node.net.listening import listening_time
from lichen.text.lines import clean_line
from lichen.words import N_, Words

REASON_CHARACTERS_MAX = 200
"""The length limit for a reason. Lichen's own are one sentence."""
_BACK = re.compile(
    r"/|/network/(invite|rooms)|/recovery/progress|/settings/hosting/anywhere|/welcome"
    r"|/circles(/[\w-]+/poster)?",
    re.ASCII,
)


class AddressRow(msgspec.Struct, frozen=True):
    """An address that is not connected. ``next_s`` is the next attempt, or None for never."""

    peer: FeedId
    address: str
    met: str
    failures: int
    next_s: float | None
    fault: str
    is_dialling: bool = False
    advice: str = ""


def address_rows(visit: OwnVisit) -> list[AddressRow]:
    """Return the saved addresses of the peers that are not connected."""
    status = visit.service.shell.core.snapshot()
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
    """Translate the reason why a connection failed or ended."""
    if not reason:
        return ""
    # An unknown reason may be untrusted text from the peer.
    return clean_line(words.translate(FAILURES.get(reason, reason)), REASON_CHARACTERS_MAX)


def feed_named(visit: OwnVisit, name: str) -> FeedId:
    """Return the id in a page's path or in the query of its watch."""
    try:
        return feed_of(visit.path.get(name) or visit.query.get(name, ""))
    except RefError as error:
        raise ApiError("not-found", N_("This page does not exist.")) from error


def back_of(visit: OwnVisit) -> str:
    """Return the page that a form redirects back to."""
    back = visit.form.get("back") or visit.query.get("back", "")
    if visit.peer.host:  # who has no page for the network
        return "/circles"
    return back if _BACK.fullmatch(back) else "/network"


def ticked(visit: OwnVisit) -> list[str]:
    """Return the people whose checkboxes are ticked."""
    return [value for field, value in visit.form.items() if field.startswith("person-")]


def circle_at(visit: OwnVisit) -> MsgId:
    """Return the circle in the path, the query or the form. Raises ApiError."""
    try:
        return message_of({**visit.form, **visit.query, **visit.path}.get("circle", ""))
    except RefError as error:
        raise ApiError("not-found", N_("This page does not exist.")) from error


def circle_named(visit: OwnVisit) -> MsgId | None:
    """Return the circle in the query or the form, if there is one."""
    return circle_at(visit) if visit.query.get("circle") or visit.form.get("circle") else None


def circle_path(circle: MsgId) -> str:
    """Return the path of a circle's page."""
    return f"/circles/{segment_of(circle)}"


async def circle_title(visit: OwnVisit, linked: LinkedCircle) -> str:
    """Return the name of a circle if it is known here, else the name that the link claims."""
    known = await asyncio.to_thread(visit.peer.circles.get, linked.id)
    return clean_line((known or linked).name, NAME_CHARACTERS_MAX)
