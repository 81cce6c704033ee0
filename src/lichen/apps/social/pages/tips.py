"""Tips on Home: what is left to set up, one thing at a time and only once it matters.

Whether something is done is read from the peer. Only dismissals are stored.
"""

import asyncio
from collections.abc import Iterator

import msgspec

from lichen.people.faces import faces
from lichen.sdk import ApiError, LogPage, Peer, network_of
from lichen.sdk.web import Answer, Moved, Visit, read_entry, segment_of
from lichen.words import N_

HELD_LINK = "held-link"
"""The note with a link that was opened before the welcome."""
DISMISSED_AT = "tip-dismissed-at"
PAUSE_S = 20 * 3600
"""After a dismissal, the next tip waits until about the next day."""
NEWEST = LogPage(limit=20)
"""Somebody with this many messages has something to lose, whatever their types."""
SETUP_TYPES = frozenset({"about", "contact", "pub"})


class Tip(msgspec.Struct, frozen=True):
    """A sentence that links to the page where it is done."""

    name: str
    icon: str
    path: str
    text: str


LINK = Tip("link", "ticket", "/welcome", N_("Open the invite that you came with."))
WORDS = Tip(
    "words",
    "key",
    "/recovery/words",
    N_("Write down your recovery words, in case this computer is lost."),
)
MEET = Tip("meet", "wifi", "/network#door", N_("Connect to somebody on this Wi-Fi."))
NAME = Tip("name", "write", "/people/{own}/edit", N_("Choose a name, so that people know you."))
START = Tip(
    "start",
    "clock",
    "/welcome/start",
    N_("Start Lichen with this computer, so that messages keep arriving."),
)
PHONE = Tip("phone", "wifi", "/settings/devices", N_("Use Lichen on your phone too."))
MENU = Tip("menu", "plus", "/welcome/start", N_("Add Lichen to the applications menu."))
PICTURE = Tip("picture", "image", "/people/{own}/edit", N_("Add a picture of yourself."))
NOTIFY = Tip("notify", "bell", "/activity/settings", N_("Get notified of new messages."))
TIPS = {tip.name: tip for tip in (LINK, WORDS, MEET, NAME, START, PHONE, MENU, PICTURE, NOTIFY)}
HOSTED_WORDS = Tip(
    "hosted-words",
    "key",
    "/account/words",
    N_("Write down your recovery words, in case your phone is lost."),
)
"""The only tip for a hosted person. It cannot be dismissed."""
ON_DEVICES = (LINK, NAME, PICTURE)
URGENT = (LINK, WORDS)
"""These do not wait for ``PAUSE_S``."""


async def next_tip(visit: Visit) -> Tip | None:
    """Return the tip for Home, if one is due."""
    if visit.is_twin:
        return None
    status = visit.peer.status()
    if status.is_guarded:
        return None
    if visit.peer.host:
        return None if status.has_checked_words else HOSTED_WORDS
    needless = {
        WORDS: status.has_checked_words,
        PHONE: status.device_count > 0,
        MEET: not status.nearby,
    }
    wanted = {tip for tip in TIPS.values() if not needless.get(tip) and _may_show(visit, tip)}
    due = (tip for tip in _due(visit.peer) if tip in wanted)
    tip = await asyncio.to_thread(lambda: next(due, None)) if wanted else None
    return tip and msgspec.structs.replace(tip, path=tip.path.format(own=segment_of(visit.peer.id)))


def _may_show(visit: Visit, tip: Tip) -> bool:
    if visit.peer.note(f"tip-{tip.name}") or (visit.device and tip not in ON_DEVICES):
        return False
    at_s = visit.peer.note(DISMISSED_AT)
    return tip in URGENT or not isinstance(at_s, int | float) or abs(visit.now - at_s) > PAUSE_S


def _due(peer: Peer) -> Iterator[Tip]:
    """Yield the tips whose time has come, the most important first. Blocks."""
    if peer.note(HELD_LINK):
        yield LINK
    if _has_something_to_keep(peer):
        yield WORDS
    if not (network_of(peer, peer.id).follows or peer.circles.joined()):
        yield MEET
        return
    face = faces(peer, peer.id, [peer.id])[peer.id]
    autostart = peer.autostart
    if not face.name:
        yield NAME
    if autostart and autostart.state() == "off":
        yield START
    yield PHONE
    if autostart and not autostart.is_in_menu():
        yield MENU
    if not face.image:
        yield PICTURE
    yield NOTIFY  # last, because only the browser knows whether it is done


def _has_something_to_keep(peer: Peer) -> bool:
    """Return whether the owner has written something, or founded or joined a circle."""
    if peer.log.received(peer.id) >= NEWEST.limit:
        return True
    own = peer.views.by_author(peer.id, NEWEST)
    return any(read_entry(stored).type not in SETUP_TYPES for stored in own)


async def dismiss_tip(visit: Visit) -> Answer:
    """Never show a tip again. Raises ApiError."""
    tip = TIPS.get(visit.form.get("tip", ""))
    if tip is None:
        raise ApiError("usage", N_("This form could not be read."))
    if tip is LINK:
        visit.peer.set_note(HELD_LINK, None)
    else:
        visit.peer.set_note(f"tip-{tip.name}", True)
    visit.peer.set_note(DISMISSED_AT, visit.now)
    return Moved("/")
