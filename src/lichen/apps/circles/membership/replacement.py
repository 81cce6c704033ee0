"""Admitting somebody's new key in the place of their old one, as the steward.

A person who has lost their phone joins again with a new key, and could then count twice. So one
entry of the *minutes*, the steward's record of members, admits the new key and removes the old, and
no count ever has both. The entry also passes on the deputy's office and a delegate's seat. If
somebody else may have the old key, the steward can remove it *for good*, which shuts it out of the
circle's group.

The old key's answers stop counting, as those of any removed member do. They cannot pass to the new
key: the *close*, the message that ends a poll and lists the counted answers, is invalid if it lists
a non-member's, also for released versions of Lichen. The new key can answer open polls again, but
that does not count in one that is *overdue*, past its deadline. So if the old key has answered an
overdue poll that the steward has to close, it is closed first.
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
        running_host=host if host and _can_sign_in(peer, old, host) else None,
        obstacle=await asyncio.to_thread(access.removal_obstacle, peer, circle),
        is_excluded=old in circle.removals.excluded,
        was_removed=await asyncio.to_thread(_was_removed, peer, circle, old),
        # Whether the old key's balance of expenses stays behind, in the continued circle's account.
        leaves_balance=circle.continues is not None and circle.group is not None,
        overdue=[tally.shown_text.title for tally in await _overdue_polls(peer, circle, old)],
    )


async def replace(peer: Peer, request: api.Replace) -> api.Done:
    """Close the overdue polls that the old key has answered, and then replace that key."""
    circle = await actions.stewarded(peer, request.circle)
    (old,) = parse_people([request.old])
    # This very replacement is recorded already.
    if is_feed_id(request.person) and circle.replaced.get(old) == request.person:
        return api.Done(circle.id, [])
    # The entry is built here only for its checks: a refusal must come before anything is closed.
    # Closing takes the lock itself, so the entry is built again afterwards.
    await _replacing_entry(peer, circle, old, request)
    published = await _close_overdue(peer, circle, old, anyway=request.anyway)
    async with peer.circles.lock:
        circle = await actions.stewarded(peer, circle.id)
        entry = await _replacing_entry(peer, circle, old, request)
        published += (await actions.record(peer, circle, [entry])).messages
    with suppress(ApiError):  # the person is replaced, and the duties try the rest again
        # ``until`` makes it a removal for good, which leads to a new key for the group.
        if "until" in entry:
            published += (await removal.finish(peer, circle.id)).messages
        published += (await actions.send_keys(peer, circle)).messages
    return api.Done(circle.id, published)


async def hesitations(peer: Peer, circle: Circle, old: FeedId) -> list[Phrase]:
    """Return a sentence for each overdue poll that would be closed, but may still miss answers."""
    overdue = await _overdue_polls(peer, circle, old)
    return [_hesitation(peer, tally) for tally in overdue if _has_doubts(peer, tally, old)]


def _hesitation(peer: Peer, tally: Tally) -> Phrase:
    title = tally.shown_text.title
    if is_worth_extending(tally.poll, now_ms()) and absences.missing(peer, tally, now_ms()):
        return N_("“{title}” is overdue, and answers are missing. Extend it first.", title=title)
    return N_("“{title}” is overdue, and answers to it may still be on their way.", title=title)


async def _replacing_entry(
    peer: Peer, circle: Circle, old: FeedId, request: api.Replace
) -> Content:
    """Return the entry that replaces a key. Raises ApiError."""
    await asyncio.to_thread(peer.circles.check_replaceable, circle, old)
    new, admission = await asyncio.to_thread(_admission, peer, circle, request.person)
    if new == old:
        raise ApiError("usage", N_("Nobody can take their own place."))
    member_change = (new not in circle.members) - (old in circle.members)  # 1, 0 or -1
    check_room(circle, member_change)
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
    """Return the new key, and the part of an entry that admits it. Raises ApiError.

    ``person`` is a feed id, or the six digits of a request that was made with a poster. The part is
    empty for somebody who has joined twice, and so is a member already.
    """
    if is_feed_id(person) and person in circle.remaining():
        return person, {}
    if is_feed_id(person) and person in results.applicants_of(peer, circle):
        if not peer.circles.can_admit(circle, person):
            raise ApiError("refused", N_("This person has to update Lichen first."))
        return person, {"add": [person]}
    poster_requests = peer.circles.choose_requests(circle, [person])
    # ``choose_requests`` raises for a stranger and skips members, so this is a member who has given
    # notice.
    if not poster_requests:
        raise ApiError("refused", N_("This person has left the circle."))
    peer.circles.check_poster_keys(circle)
    request = poster_requests[0]
    admission: Content = {"add": [request.feed], "names": {request.feed: request.name}}
    return request.feed, admission | ({"host": request.host} if request.host else {})


def _seat_of(peer: Peer, circle: Circle, feed: FeedId) -> MsgId | None:
    """Return the id of the circle that somebody represents as a delegate, or None.

    Somebody who has yet to join a deputy's continuation has their seat in the old circle.
    """
    if feed in circle.ever_members:
        return circle.seats.get(feed)
    continued = peer.circles.get(circle.continues or "")
    return continued.seats.get(feed) if continued else None


def _can_sign_in(peer: Peer, member: FeedId, host: FeedId) -> bool:
    """Return whether a member's host is connected, or runs here and has their account.

    Recent messages prove nothing, since any peer can pass on the last ones of a lost host.
    """
    feeds_here = peer.replication.feeds_here()
    # A restored host lacks the accounts that were made after its backup.
    return member in feeds_here if host in feeds_here else host in peer.neighbours()


def _was_removed(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    """Return whether a steward has removed somebody from the latest circle that they were in."""
    circles = [circle, *peer.circles.community(circle).before(circle)]
    last = next((earlier for earlier in circles if feed in earlier.ever_members), circle)
    return feed in last.refused and feed not in last.members


async def _overdue_polls(peer: Peer, circle: Circle, old: FeedId) -> list[Tally]:
    """Return the overdue polls that the owner has to close, and in which ``old`` has an answer."""
    await folded(peer)
    now = now_ms()
    return [
        tally
        for tally in await asyncio.to_thread(queries.in_circle, peer, circle, now)
        if tally.closer == peer.id
        and queries.is_open(tally, now)
        and queries.is_overdue(tally.poll, now)
        and any(answer.author == old for answer in tally.count.answers)
    ]


def _has_doubts(peer: Peer, tally: Tally, old: FeedId) -> bool:
    """Return whether there is a reason not to close a poll yet, other than the old key's silence.

    A key that is lost will never be heard from, so waiting for it alone is of no use.
    """
    # "deputy-unheard" names nobody, and only adds to an "unheard" that lists the deputy.
    all_reasons = closes.reasons_to_wait(peer, tally, now_ms())
    reasons = [reason for reason in all_reasons if reason.code != "deputy-unheard"]
    # "unheard": no news of a feed since the deadline. "unmet": its computer has not connected.
    silences = ("unheard", [old]), ("unmet", [old])
    return any((reason.code, reason.people) not in silences for reason in reasons)


async def _close_overdue(peer: Peer, circle: Circle, old: FeedId, *, anyway: bool) -> list[MsgId]:
    """Close the polls that the new key could not answer again, and return the ids of the closes.

    Raises ApiError if one may still miss answers, unless the steward goes ahead ``anyway``.
    """
    if not anyway and (doubts := await hesitations(peer, circle, old)):
        hint = N_("To close it now all the same, add: --anyway")
        raise ApiError("refused", doubts[0], hint)
    published = []
    for tally in await _overdue_polls(peer, circle, old):
        published += (await closes.close(peer, api.ClosePoll(tally.poll.key, anyway=True))).messages
    return published
