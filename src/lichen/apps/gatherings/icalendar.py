"""Gatherings as calendar files. One that the owner attends has an alarm at its reminder's time."""

from collections.abc import Sequence

from lichen.appkit.icalendar import Event, encode_calendar
from lichen.apps.gatherings import times
from lichen.apps.gatherings.api import Gathering
from lichen.apps.gatherings.queries import ListPage, list_gatherings, read_gatherings
from lichen.apps.gatherings.reminders import LEAD_MINUTES, lead_of
from lichen.sdk import ApiError, Peer, parse_zone
from lichen.sdk.web import segment_of
from lichen.words import N_, Words
from lichen.words.words import DAY_S

PAST_MS_MAX = 30 * DAY_S * 1000
"""How long a gathering stays in a feed after its end. Calendars drop events that a feed omits."""
EVENTS_MAX = 1000
"""The number of gatherings in a feed, which keeps it to a few megabytes."""


def encode_file(peer: Peer, gathering: Gathering, words: Words) -> str:
    """Return a calendar with one gathering. Raises ApiError if it has no date."""
    if gathering.start_ms is None:
        raise ApiError("usage", N_("This gathering has no date yet."))
    return _calendar(peer, [gathering], words)


def encode_feed(peer: Peer, which: str, now_ms: float, words: Words, *, is_public: bool) -> str:
    """Return a calendar of the list ``upcoming`` or ``attending``. Thread-safe."""
    return _calendar(
        peer,
        list_gatherings(
            peer, ListPage(which, now_ms - PAST_MS_MAX, EVENTS_MAX, is_public=is_public)
        ),
        words,
        words.gettext("Gatherings"),
    )


def _calendar(peer: Peer, gatherings: Sequence[Gathering], words: Words, name: str = "") -> str:
    attended = [each.id for each in gatherings if each.is_attending or each.poll]
    trusted = read_gatherings(peer, attended, is_trusted=True)
    lead_minutes = LEAD_MINUTES[lead_of(peer)]
    events = (_event(each, trusted.get(each.id, each), lead_minutes, words) for each in gatherings)
    return encode_calendar("Gatherings", events, name)


def _event(gathering: Gathering, trusted: Gathering, lead_minutes: int, words: Words) -> Event:
    assert gathering.start_ms is not None, "only gatherings with a date come here"
    title = gathering.title or words.gettext("Untitled gathering")
    if gathering.cancelled:  # for calendars that do not show the status
        title = words.gettext("Cancelled: {title}").format(title=title)
    return Event(
        uid=segment_of(gathering.id),
        changed_ms=gathering.changed_ms,
        title=title,
        start_ms=gathering.start_ms,
        end_ms=gathering.end_ms,
        zone=parse_zone(times.known_zone(gathering.zone)).rules,
        location=gathering.location,
        description=gathering.description,
        is_private=bool(gathering.readers),
        is_busy=trusted.is_expected,
        is_cancelled=gathering.cancelled is not None,
        lead_minutes=0 if trusted.start_ms is None else lead_minutes,
        alarm_start_ms=trusted.start_ms,
    )
