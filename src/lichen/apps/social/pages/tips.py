"""Tips on Home: what is left to set up, one thing at a time and only once it matters.

The welcome has only two screens, and whatever can wait is offered here. ``tip_notices`` is the
app's hook for Home's notices. Whether something is done is read from the peer. Dismissals and times
are stored in *notes*, small values on this machine:

    tip-NAME         the tip was dismissed for good
    tip-later-NAME   when it was put off

Which tips apply depends on who asks. A paired *device*, such as a phone, gets only ``ON_DEVICES``.
A *hosted* member, whose peer runs on somebody else's computer, gets those of ``_hosted_tip``.
With the setting "Public network" off, notifications are offered first, and no tip leads to that
network. While the peer is *guarded*, as after a restore, publishing is blocked.

The *recovery words* spell the owner's secret key. A *beep* is a broadcast on the local network that
only the computers of the owner's private circles recognise.
"""

import asyncio
import re
from collections.abc import Iterator
from urllib.parse import urlsplit

import msgspec

from lichen.people.faces import faces
from lichen.sdk import ApiError, LogPage, Peer, network_of
from lichen.sdk.web import Answer, Button, Moved, Notice, Urgency, Visit, read_entry, segment_of
from lichen.words import N_

HELD_LINK = "held-link"
"""The note with an invite link that was opened before the welcome; see ``welcome.py``."""
DISMISSED_AT = "tip-dismissed-at"
"""The note with the time at which any tip was last dismissed or put off."""
PAUSE_S = 20 * 3600
"""After a dismissal, the next tip waits until about the next day."""
LATER_S = 7 * 86_400
"""A tip that was put off returns after this time."""
FIRST_AT = "tip-first-at"
"""The note with the time at which notifications were first offered. They lead for ``PAUSE_S``."""
_SELF_SIGNED = re.compile(r"\.local$|^[\d.]+$|:")
"""The host names of Lichen's own certificates, with which browsers refuse Web Push.

These are ``.local`` names, and IPv4 and IPv6 addresses.
"""
NEWEST = LogPage(limit=20)
"""The owner's messages that are examined. Whoever has this many has something to lose."""
SETUP_TYPES = frozenset({"about", "contact", "pub"})
"""The types of messages that setting up publishes: a profile, follows, and joining a pub."""


class Tip(msgspec.Struct, frozen=True):
    """A sentence that links to the page where it is done. ``{own}`` in a path is the owner's id."""

    name: str
    icon: str
    path: str
    text: str
    can_end: bool = True
    """The tip can be dismissed for good, and not only put off."""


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
HOSTED_WORDS = Tip(
    "hosted-words",
    "key",
    "/account/words",
    N_("Write down your recovery words, in case your phone is lost."),
    can_end=False,
)
BEEPS = Tip("beeps", "wifi", "/settings#lan", N_("Let your circle find you on any Wi-Fi?"))
"""A question with its own form. It is not in ``TIPS``, since only an answer dismisses it."""
TIPS = {
    tip.name: tip
    for tip in (LINK, WORDS, HOSTED_WORDS, MEET, NAME, START, PHONE, MENU, PICTURE, NOTIFY)
}
ON_DEVICES = (LINK, HOSTED_WORDS, NAME, PICTURE, NOTIFY)
"""The tips that a paired device may get."""
PUBLIC = (MEET, NAME, PICTURE)
"""These lead to public messages."""
NOT_ON_ANDROID = (PHONE, MENU, NOTIFY)
"""A peer on a phone has no menu entry, and its own browser shows no notifications."""
FOR_KEEPING = (WORDS, START, PHONE, MENU)
"""These make sense only for an identity that is kept, unlike that of a demo."""
URGENT = (LINK, WORDS)
"""These do not wait for ``PAUSE_S``."""
_WARNINGS = {tip.name for tip in (LINK, WORDS, HOSTED_WORDS, BEEPS)}
"""The names of the tips that something depends on. The others are advice."""


async def tip_notices(visit: Visit) -> list[Notice]:
    """Return the tip that is due as a notice, or nothing."""
    tip = await next_tip(visit)
    if tip is None:
        return []
    if tip.name == BEEPS.name:
        return [_beeps_question()]
    label = N_("Dismiss") if tip.can_end else N_("Later")
    is_in_browser = tip.name == NOTIFY.name and not visit.device
    # Only the browser knows whether its notifications are on. Its script shows the tip in these
    # states: they are off, the browser is unable to show any, or permission was denied.
    browser_states = "off" if visit.has_public_network else "off unable denied"
    notice = Notice(
        "tip",
        Urgency.WARNING if tip.name in _WARNINGS else Urgency.ADVICE,
        tip.text,
        button=Button(
            N_("Show") if tip.name == LINK.name else N_("Set up"), tip.path, is_everyday=True
        ),
        icon=tip.icon,
        dismissal=Button(label, "/welcome/tip", (("tip", tip.name),), is_everyday=True),
        version=tip.name,
        browser_states=browser_states if is_in_browser else "",
    )
    return [notice]


def _beeps_question() -> Notice:
    """Return the question whether this computer may beep. Either answer sets the LAN mode."""

    def answer(label: str, choice: str) -> Button:
        return Button(label, "/network/lan", (("lan", choice), ("back", "/")))

    return Notice(
        "beeps",
        Urgency.WARNING,
        BEEPS.text,
        N_("Others notice Lichen, but not whose it is."),
        answer(N_("Let them find me"), "circles"),
        icon=BEEPS.icon,
        dismissal=answer(N_("Stay hidden"), "listen"),
    )


async def next_tip(visit: Visit) -> Tip | None:
    """Return the tip for Home, if one is due."""
    # A script that asks for the page as JSON gets no tip.
    if visit.is_twin:
        return None
    status = visit.peer.status()
    # The owner has not yet chosen whether to beep. Ask even while guarded, because the circle's
    # computers can bring the owner's feed back.
    if status.is_hidden_by_default and await _has_private_circle(visit):
        return BEEPS
    if status.is_guarded:
        return None
    if visit.peer.host:
        return _hosted_tip(visit, has_checked_words=status.has_checked_words)
    needless = {
        WORDS: status.has_checked_words,
        PHONE: status.device_count > 0,
        MEET: not status.nearby,
        NOTIFY: bool(visit.device) and not _can_subscribe(visit),
    }
    autostart = visit.peer.autostart
    is_peer_on_phone = autostart is not None and not autostart.has_desktop
    # A linked device is another machine, whose browser may show notifications.
    if is_peer_on_phone and not visit.device:
        needless |= dict.fromkeys(NOT_ON_ANDROID, True)
    if not visit.has_public_network:
        needless |= dict.fromkeys(PUBLIC, True)
    eligible = {tip for tip in TIPS.values() if not needless.get(tip) and _may_show(visit, tip)}
    is_first = NOTIFY in eligible and not (visit.has_public_network or visit.peer.note(HELD_LINK))
    if is_first and _is_first_day(visit):
        return NOTIFY
    # The generator blocks, so it is advanced in a thread, and only as far as the first eligible
    # tip.
    due = (tip for tip in _due(visit.peer) if tip in eligible)
    tip = await asyncio.to_thread(lambda: next(due, None)) if eligible else None
    return tip and msgspec.structs.replace(tip, path=tip.path.format(own=segment_of(visit.peer.id)))


async def _has_private_circle(visit: Visit) -> bool:
    """Return whether the owner is in a private circle.

    False for a paired device, since the question about beeps is asked only on the computer.
    """
    if visit.device:
        return False
    return any(circle.group for circle in await asyncio.to_thread(visit.peer.circles.joined))


def _hosted_tip(visit: Visit, *, has_checked_words: bool) -> Tip | None:
    """Return a hosted member's tip: the recovery words, or else notifications.

    Where notifications can be offered, the words wait a day, since the host can sign in a member
    who loses the phone.
    """
    # At the host's Wi-Fi address, recovery words sign nobody in and browsers refuse notifications.
    if _is_self_signed(visit):
        return None
    is_early = _has_push(visit) and _is_first_day(visit)
    if not (is_early or has_checked_words) and _may_show(visit, HOSTED_WORDS):
        return HOSTED_WORDS
    return NOTIFY if _can_subscribe(visit) and _may_show(visit, NOTIFY) else None


def _is_self_signed(visit: Visit) -> bool:
    return bool(_SELF_SIGNED.search(urlsplit(visit.origin).hostname or ""))


def _has_push(visit: Visit) -> bool:
    return not _is_self_signed(visit) and visit.peer.push.is_available()


def _can_subscribe(visit: Visit) -> bool:
    """Return whether this device could have notifications, and has no subscription.

    If those of a subscribed device have stopped, Home has a notice instead.
    """
    return visit.device_id not in visit.peer.push.subscriptions() and _has_push(visit)


def _is_first_day(visit: Visit) -> bool:
    """Return whether notifications still lead. The first call starts that period."""
    if visit.peer.note(FIRST_AT) is None:
        visit.peer.set_note(FIRST_AT, visit.now)
    return _is_within(visit, FIRST_AT, PAUSE_S)


def _is_within(visit: Visit, note: str, span_s: float) -> bool:
    """Return whether the time in a note is less than ``span_s`` from now, in either direction."""
    at_s = visit.peer.note(note)
    return isinstance(at_s, int | float) and abs(visit.now - at_s) < span_s


def _may_show(visit: Visit, tip: Tip) -> bool:
    """Return whether a tip suits the device, and is not dismissed, put off or in a pause."""
    if visit.peer.note(f"tip-{tip.name}") or (visit.device and tip not in ON_DEVICES):
        return False
    if _is_within(visit, f"tip-later-{tip.name}", LATER_S):
        return False
    return tip in URGENT or not _is_within(visit, DISMISSED_AT, PAUSE_S)


def _due(peer: Peer) -> Iterator[Tip]:
    """Yield the tips whose time has come, the most important first. Run it in a thread."""
    if peer.note(HELD_LINK):
        yield LINK
    if _has_something_to_keep(peer):
        yield WORDS
    # The other tips wait until the owner has met somebody.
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
    """Put off the tip in ``later``, or never show the one in ``tip`` again. Raises ApiError."""
    tip = TIPS.get(visit.form.get("later") or visit.form.get("tip", ""))
    if tip is None:
        raise ApiError("usage", N_("This form could not be read."))
    if "later" in visit.form or not tip.can_end:
        visit.peer.set_note(f"tip-later-{tip.name}", visit.now)
    elif tip is LINK:
        # Forget only this link, so that the tip can appear for another.
        visit.peer.set_note(HELD_LINK, None)
    else:
        end_tip(visit.peer, tip)
    visit.peer.set_note(DISMISSED_AT, visit.now)
    return Moved("/")


def end_tip(peer: Peer, tip: Tip) -> None:
    """Never show a tip again. ``peer`` is that of this app, since each app has its own notes."""
    peer.set_note(f"tip-{tip.name}", True)
