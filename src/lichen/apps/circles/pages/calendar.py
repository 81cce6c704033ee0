"""The owner's shifts in a rota, as a file for a calendar."""

import asyncio
from collections.abc import Iterator

from lichen.appkit.icalendar import MEDIA_TYPE, Event, encode_calendar
from lichen.apps.circles import dates, queries, rota, shifts
from lichen.apps.circles.pages.poll import tally_at
from lichen.apps.circles.polls.moves import is_filled_again
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.slot_names import signed_labels
from lichen.sdk import ApiError, Peer
from lichen.sdk.web import Answer, Sent, Visit, digest_of, segment_of
from lichen.words import N_

LEAD_MINUTES = 60
DAY_LEAD_MINUTES = 6 * 60
"""The alarm of a whole day rings on the evening before."""
_DOWNLOAD = {"content-disposition": "attachment", "cache-control": "no-store"}


async def send_shifts(visit: Visit) -> Answer:
    """Send the shifts of the owner and their guests that are not over."""
    tally = await tally_at(visit)
    events = await asyncio.to_thread(lambda: [*_events(visit.peer, tally, visit.now * 1000)])
    if not events:
        raise ApiError("not-found", N_("You have no coming shift here."))
    return Sent(encode_calendar("Shifts", events).encode(), MEDIA_TYPE, _DOWNLOAD)


def _events(peer: Peer, tally: Tally, now_ms: float) -> Iterator[Event]:
    """Yield an event for each shift. Its id stays when shifts are added, removed or renamed.

    It also stays when a continuation asks the rota again, so that a calendar has each shift once.
    """
    if rota.next_shift(tally, peer.id, now_ms) is None:
        return
    poll = tally.poll
    day_ends = dates.day_ends(poll)
    signed = signed_labels(poll)
    first_key = [tally, *queries.originals(peer, tally)][-1].first_key
    ended = rota.ended(poll, now_ms)
    for answer in (each for each in tally.latest.answers if each.author == peer.id):
        for slot in sorted(rota.slots_of(answer) - ended):
            if is_filled_again(peer, tally, slot):
                continue
            title = ": ".join(filter(None, [tally.title, shifts.slot_name(poll.options[slot])]))
            shift = digest_of([signed[slot], poll.starts[slot], answer.guest.casefold()])
            yield Event(
                uid=f"{segment_of(first_key)}-{shift}",
                changed_ms=now_ms,
                title=f"{title} ({answer.guest})" if answer.guest else title,
                start_ms=poll.starts[slot],
                end_ms=day_ends.get(slot) or poll.end_of(slot),
                zone=dates.zone_of(poll.zone).rules,
                description=tally.body,
                is_private=bool(poll.statement.readers),
                lead_minutes=DAY_LEAD_MINUTES if slot in day_ends else LEAD_MINUTES,
            )
