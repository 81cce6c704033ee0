"""Reminders for the gatherings that the owner attends. Their settings are local notes.

A reminder is due from a lead time before the start until the gathering ends or the reminder is
dismissed. It becomes due again if the host or somebody known changes the start; the changes of
other people neither cause nor postpone it.
"""

from collections.abc import Iterable

from lichen.apps.gatherings.api import Gathering
from lichen.apps.gatherings.queries import ListPage, list_gatherings
from lichen.feed.canonical import JsonValue
from lichen.sdk import ApiError, Peer
from lichen.words import N_

LEAD_MINUTES = {"never": 0, "hour": 60, "day": 24 * 60, "week": 7 * 24 * 60}
DUE_MAX = 100
"""The number of gatherings checked and of dismissals stored. The menu shows 99+."""


def lead_of(peer: Peer) -> str:
    """Return the name of the chosen lead time."""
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
    dismissed = _dismissed(peer)
    if not lead_ms:
        return []
    return [
        each
        for each in list_gatherings(peer, ListPage("attending", now_ms, DUE_MAX, is_trusted=True))
        if (each.start_ms or 0) <= now_ms + lead_ms and _mark(peer, each) not in dismissed
        if not each.cancelled
    ]


def dismiss(peer: Peer, gatherings: Iterable[Gathering]) -> None:
    """Dismiss the reminders of these gatherings."""
    kept = _dismissed(peer)
    fresh = [mark for each in gatherings if (mark := _mark(peer, each)) not in kept]
    peer.set_note("dismissed", [*kept, *fresh][-DUE_MAX:])


def _dismissed(peer: Peer) -> list[JsonValue]:
    kept = peer.note("dismissed")
    return kept if isinstance(kept, list) else []


def _mark(peer: Peer, gathering: Gathering) -> str:
    mark = f"{gathering.id} {gathering.start_ms}"
    return peer.private.mark_of(mark.encode()) if gathering.readers else mark  # a note is plain
