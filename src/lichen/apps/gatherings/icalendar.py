"""Gatherings as iCalendar text, for the owner's calendar app.

A *file* has one gathering. A *feed* has a list of them, and a calendar subscribes to it. A
gathering at which the owner is expected has an alarm at the time of its reminder.

Anybody may change a gathering, and an event shows the latest changes. Its alarm goes by the
*trusted* version instead, which has only the changes of the organiser and of people whom the owner
knows, so that a stranger can neither set it off nor postpone it.
"""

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
"""The most gatherings in a feed, which keeps it to a few megabytes."""


def encode_file(peer: Peer, gathering: Gathering, words: Words) -> str:
    """Return a calendar with one gathering. Raises ApiError if it has no date."""
    if gathering.start_ms is None:
        raise ApiError("usage", N_("This gathering has no date yet."))
    return _calendar(peer, [gathering], words)


def encode_feed(peer: Peer, which: str, now_ms: float, words: Words, *, is_public: bool) -> str:
    """Return a calendar of the list ``upcoming`` or ``attending``. Thread-safe.

    With ``is_public``, private gatherings are left out.
    """
    # Listing as of an earlier time includes the gatherings that have ended since.
    page = ListPage(which, now_ms - PAST_MS_MAX, EVENTS_MAX, is_public=is_public)
    return _calendar(peer, list_gatherings(peer, page), words, words.gettext("Gatherings"))


def _calendar(peer: Peer, gatherings: Sequence[Gathering], words: Words, name: str = "") -> str:
    # Only these can have an alarm. A yes in a date poll holds for one start, so the owner may be
    # expected at the trusted version even if a stranger has moved the gathering.
    ids = [gathering.id for gathering in gatherings if gathering.is_attending or gathering.poll]
    trusted = read_gatherings(peer, ids, is_trusted=True)
    lead_minutes = LEAD_MINUTES[lead_of(peer)]
    events = (
        _event(gathering, trusted.get(gathering.id, gathering), lead_minutes, words)
        for gathering in gatherings
    )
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
        is_busy=trusted.is_expected,  # otherwise it leaves the time free, and has no alarm
        is_cancelled=gathering.cancelled is not None,
        # If only a stranger has given it a date, it has no alarm.
        lead_minutes=0 if trusted.start_ms is None else lead_minutes,
        alarm_start_ms=trusted.start_ms,
    )
