"""Reminders for the gatherings at which the owner is expected.

A reminder is due from a *lead time* before the start until the gathering ends or the reminder is
dismissed. A cancelled gathering has none. Nothing runs on a timer: pages and methods call ``due``.

Anybody may change a gathering, so reminders use its *trusted* version, which has only the changes
of its organiser and of people whom the owner knows. If one of them changes the start, a dismissed
reminder becomes due again. A stranger's change neither causes nor postpones one.

The lead time and the dismissals are *notes*: unencrypted settings that stay on this computer.
"""

from collections.abc import Iterable

from lichen.apps.gatherings.api import Gathering
from lichen.apps.gatherings.queries import ListPage, list_gatherings
from lichen.feed.canonical import JsonValue
from lichen.sdk import ApiError, Peer
from lichen.words import N_

LEAD_MINUTES = {"never": 0, "hour": 60, "day": 24 * 60, "week": 7 * 24 * 60}
DUE_MAX = 100
"""The most gatherings checked, and the most dismissals stored. The menu counts only to 99+."""


def lead_of(peer: Peer) -> str:
    """Return the name of the chosen lead time, a key of ``LEAD_MINUTES``; by default a day."""
    lead = peer.note("lead")
    return lead if isinstance(lead, str) and lead in LEAD_MINUTES else "day"


def set_lead(peer: Peer, lead: object) -> None:
    """Save the lead time. Raises ApiError."""
    if not isinstance(lead, str) or lead not in LEAD_MINUTES:
        raise ApiError("usage", N_("Choose one of: {choices}", choices=", ".join(LEAD_MINUTES)))
    peer.set_note("lead", lead)


def due(peer: Peer, now_ms: float) -> list[Gathering]:
    """Return the trusted version of each gathering that is due, earliest first. Thread-safe."""
    lead_ms = LEAD_MINUTES[lead_of(peer)] * 60_000
    dismissed = _dismissal_ids(peer)
    if not lead_ms:
        return []
    page = ListPage("attending", now_ms, DUE_MAX, is_trusted=True)
    return [
        gathering
        for gathering in list_gatherings(peer, page)
        if (gathering.start_ms or 0) <= now_ms + lead_ms
        and _dismissal_id(peer, gathering) not in dismissed
        and not gathering.cancelled
    ]


def dismiss(peer: Peer, gatherings: Iterable[Gathering]) -> None:
    """Dismiss the reminders of gatherings.

    Pass their trusted versions, as ``due`` compares those.
    """
    old_ids = _dismissal_ids(peer)
    ids = (_dismissal_id(peer, gathering) for gathering in gatherings)
    new_ids = [dismissal_id for dismissal_id in ids if dismissal_id not in old_ids]
    peer.set_note("dismissed", [*old_ids, *new_ids][-DUE_MAX:])


def _dismissal_ids(peer: Peer) -> list[JsonValue]:
    saved = peer.note("dismissed")
    return saved if isinstance(saved, list) else []


def _dismissal_id(peer: Peer, gathering: Gathering) -> str:
    """Return the text that records a dismissal. It has the start, so a move ends the dismissal."""
    plain = f"{gathering.id} {gathering.start_ms}"
    # A note is not encrypted, so for a private gathering it gets a hash under the owner's key.
    return peer.private.mark_of(plain.encode()) if gathering.readers else plain
