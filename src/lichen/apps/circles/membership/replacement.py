"""Admitting somebody in the place of a member: a person has one key at a time.

One entry admits the new key and removes the old, so no count ever has both. The old key's answers
end with it, as those of any removed member do, since a released peer checks a close that way.
"""

import asyncio
from contextlib import suppress

from lichen.apps.circles import api, queries
from lichen.apps.circles.content import Content
from lichen.apps.circles.corrections import is_worth_extending
from lichen.apps.circles.input import parse_people
from lichen.apps.circles.membership import access, actions, removal, results
from lichen.apps.circles.polls import absences, closes
from lichen.apps.circles.polls.actions import now_ms
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.view import folded
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id
from lichen.sdk import ApiError, Circle, Peer, check_room
from lichen.words import N_, Phrase


async def preview(peer: Peer, request: api.PreviewReplacement) -> api.Replacement:
    """Return what admitting somebody in a person's place would involve."""
    (old,) = parse_people([request.old])
    circle = await actions.stewarded(peer, request.circle)
    await asyncio.to_thread(peer.circles.check_replaceable, circle, old)
    host = (await asyncio.to_thread(peer.circles.hosts)).get(old)
    return api.Replacement(
        circle=circle.id,
        old=old,
        running_host=host if host and _is_running(peer, host) else None,
        obstacle=await asyncio.to_thread(access.removal_obstacle, peer, circle),
        is_excluded=old in circle.removals.excluded,
        was_removed=await asyncio.to_thread(_was_removed, peer, circle, old),
        leaves_balance=circle.continues is not None and circle.group is not None,
        overdue=[each.shown_text.title for each in await _overdue(peer, circle, old)],
    )


async def replace(peer: Peer, request: api.Replace) -> api.Done:
    """Close the overdue questions that the old key has answered, and then replace it."""
    circle = await actions.stewarded(peer, request.circle)
    (old,) = parse_people([request.old])
    if is_feed_id(request.person) and circle.replaced.get(old) == request.person:
        return api.Done(circle.id, [])
    await _entry(peer, circle, old, request)  # a refusal must come before anything is closed
    made = await _close_overdue(peer, circle, old, anyway=request.anyway)
    async with peer.circles.lock:
        circle = await actions.stewarded(peer, circle.id)
        entry = await _entry(peer, circle, old, request)
        made += (await actions.record(peer, circle, [entry])).messages
    with suppress(ApiError):  # the person is replaced, and the duties try the rest again
        if "until" in entry:
            made += (await removal.finish(peer, circle.id)).messages
        made += (await actions.send_keys(peer, circle)).messages
    return api.Done(circle.id, made)


async def hesitations(peer: Peer, circle: Circle, old: FeedId) -> list[Phrase]:
    """Return a sentence for each overdue question whose close may still miss answers."""
    overdue = await _overdue(peer, circle, old)
    return [_hesitation(peer, each) for each in overdue if _has_doubts(peer, each, old)]


def _hesitation(peer: Peer, tally: Tally) -> Phrase:
    title = tally.shown_text.title
    if is_worth_extending(tally.poll, now_ms()) and absences.missing(peer, tally, now_ms()):
        return N_("“{title}” is overdue, and answers are missing. Extend it first.", title=title)
    return N_("“{title}” is overdue, and answers to it may still be on their way.", title=title)


async def _entry(peer: Peer, circle: Circle, old: FeedId, request: api.Replace) -> Content:
    """Return the entry that replaces a key. Raises ApiError."""
    await asyncio.to_thread(peer.circles.check_replaceable, circle, old)
    new, admission = await asyncio.to_thread(_admission, peer, circle, request.person)
    if new == old:
        raise ApiError("usage", N_("Nobody can take their own place."))
    check_room(circle, (new not in circle.members) - (old in circle.members))
    entry: Content = {**admission, "remove": [old], "replaces": {new: old}}
    if seat := await asyncio.to_thread(_seat_of, peer, circle, old):
        entry["seats"] = {new: seat}
    if circle.deputy == old:
        entry["deputy"] = new
    if request.for_good and old not in circle.removals.excluded:
        await asyncio.to_thread(removal.check_obstacle, peer, circle)
        if not request.anyway:
            removal.check_settled(await removal.unsettled(peer, circle, [old], are_replaced=True))
        entry["until"] = await asyncio.to_thread(peer.groups.keys.until, circle.readers, [old])
    return entry


def _admission(peer: Peer, circle: Circle, person: str) -> tuple[FeedId, Content]:
    """Return the new key, and the part of an entry that admits it. Raises ApiError."""
    if is_feed_id(person) and person in circle.remaining():
        return person, {}
    if is_feed_id(person) and person in results.applicants_of(peer, circle):
        if not peer.circles.can_admit(circle, person):
            raise ApiError("refused", N_("This person has to update Lichen first."))
        return person, {"add": [person]}
    chosen = peer.circles.choose_requests(circle, [person])
    if not chosen:
        raise ApiError("refused", N_("This person has left the circle."))
    peer.circles.check_poster_keys(circle)
    asked = chosen[0]
    admission: Content = {"add": [asked.feed], "names": {asked.feed: asked.name}}
    return asked.feed, admission | ({"host": asked.host} if asked.host else {})


def _seat_of(peer: Peer, circle: Circle, feed: FeedId) -> MsgId | None:
    """Return a delegate's seat. One who has not followed a deputy has it in the old circle."""
    if feed in circle.ever_members:
        return circle.seats.get(feed)
    continued = peer.circles.get(circle.continues or "")
    return continued.seats.get(feed) if continued else None


def _is_running(peer: Peer, host: FeedId) -> bool:
    """Only a connection proves it: any peer can pass on the last messages of a lost host."""
    return host in (peer.id, *peer.neighbours(), *peer.replication.feeds_here(only_running=True))


def _was_removed(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    street = [circle, *peer.circles.community(circle).before(circle)]
    last = next((each for each in street if feed in each.ever_members), circle)
    return feed in last.refused and feed not in last.members


async def _overdue(peer: Peer, circle: Circle, old: FeedId) -> list[Tally]:
    """Return the owner's questions that are past their deadline, and count a key's answer."""
    await folded(peer)
    now = now_ms()
    return [
        each
        for each in await asyncio.to_thread(queries.in_circle, peer, circle, now)
        if each.closer == peer.id
        and queries.is_open(each, now)
        and queries.is_overdue(each.poll, now)
        and any(answer.author == old for answer in each.count.answers)
    ]


def _has_doubts(peer: Peer, tally: Tally, old: FeedId) -> bool:
    """Return whether there is a reason to wait, other than the silence of the old key."""
    reasons = [
        e for e in closes.reasons_to_wait(peer, tally, now_ms()) if e.code != "deputy-unheard"
    ]
    silences = ("unheard", [old]), ("unmet", [old])
    return any((reason.code, reason.people) not in silences for reason in reasons)


async def _close_overdue(peer: Peer, circle: Circle, old: FeedId, *, anyway: bool) -> list[MsgId]:
    """Close what the new key could not answer again. Raises ApiError."""
    if not anyway and (doubts := await hesitations(peer, circle, old)):
        hint = N_("To close it now all the same, add: --anyway")
        raise ApiError("refused", doubts[0], hint)
    made = []
    for each in await _overdue(peer, circle, old):
        made += (await closes.close(peer, api.ClosePoll(each.poll.key, anyway=True))).messages
    return made
