"""The owner's shifts in a rota, as an iCalendar file for /questions/ID/shifts.ics.

A *rota* is a sign-up whose slots, the *shifts*, have dates. The owner of this peer can also sign up
*guests*, who have no peer. Changing the shifts gives the poll a new version with a new id, and a
circle that is *continued* as a new one asks the rota again there.
"""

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
"""How long before a shift its alarm rings."""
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
    """Yield an event for each shift of the owner or a guest that is not over.

    An event's ``uid`` stays when shifts are added, removed or renamed, or the rota is asked again,
    so that a calendar has each shift once. It is therefore made of the id of the very first
    version, and of the shift's label as it was signed, which a correction of its name leaves
    unchanged.
    """
    if rota.next_shift(tally, peer.id, now_ms) is None:
        return
    poll = tally.poll
    # This has only the shifts that last a whole day.
    day_ends = dates.day_ends(poll)
    labels = signed_labels(poll)
    first_key = [tally, *queries.originals(peer, tally)][-1].first_key
    ended = rota.ended(poll, now_ms)
    for answer in (answer for answer in tally.latest.answers if answer.author == peer.id):
        for slot in sorted(rota.slots_of(answer) - ended):
            # Where the rota was asked again, this shift has no place left.
            if is_filled_again(peer, tally, slot):
                continue
            title = ": ".join(filter(None, [tally.title, shifts.slot_name(poll.options[slot])]))
            shift_digest = digest_of([labels[slot], poll.starts[slot], answer.guest.casefold()])
            yield Event(
                uid=f"{segment_of(first_key)}-{shift_digest}",
                changed_ms=now_ms,
                title=f"{title} ({answer.guest})" if answer.guest else title,
                start_ms=poll.starts[slot],
                end_ms=day_ends.get(slot) or poll.end_of(slot),
                zone=dates.zone_of(poll.zone).rules,
                description=tally.body,
                is_private=bool(poll.statement.readers),
                lead_minutes=DAY_LEAD_MINUTES if slot in day_ends else LEAD_MINUTES,
            )
