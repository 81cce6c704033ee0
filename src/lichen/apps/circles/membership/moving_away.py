"""Carries out the plan of a member who moves away from a private circle.

The form in ``pages/moving_away.py`` saves a ``Plan``. While its stage is "running", this module
clears the owner's profile, lets each app withdraw things such as offers, deletes the owner's posts
if the plan says so, and then leaves the circle and perhaps its chat. Leaving comes last, since
nothing can be signed for a chat that was left. If the owner is *hosted*, which means that somebody
else's computer runs their peer, the stage "ends hosting" then tells that host to stop.

The plan records no progress. Each attempt starts from the beginning, and signs only what the
owner's feed lacks, so a restart signs nothing twice. ``app.py`` runs ``watch`` while the peer
serves, and ``attempt`` during ``lichen sync``.

A *continuation* is a new circle that carries on an earlier one. A deputy's takes the old circle's
place, unless it is *undone*. An ordinary member's stands beside its *original*.
"""

import asyncio
from contextlib import suppress

from msgspec.structs import replace

from lichen.appkit.moving_away import Plan, next_change, read_plan, save_plan, unmetered
from lichen.appkit.own_posts import require_own_feed_indexed, standing_posts
from lichen.apps.circles import api
from lichen.apps.circles.membership import actions, finality
from lichen.apps.circles.membership.leaving import listed_circles
from lichen.apps.circles.membership.stewardship import is_undone, joined_continuation
from lichen.apps.circles.paths import MOVING_AWAY
from lichen.feed.circles import MEMBER
from lichen.feed.member_profiles import MemberProfile, encode_profile
from lichen.sdk import ApiError, Circle, Duty, Peer, StoreError, delete_private, log
from lichen.words import N_

RETRY_S = 5.0
"""The pause before a failed attempt is repeated.

Indexing can end, and publishing be allowed again, without any event to wait for.
"""


class Progress:
    """What the page says about the running attempt. ``peer.shared`` keeps one for each peer."""

    def __init__(self, _peer: Peer) -> None:
        self.deleted = 0
        self.to_delete = 0
        self.obstacle: ApiError | None = None
        """Why the last attempt was refused; None once the plan moves on."""


def left_circles(peer: Peer, circle: Circle) -> list[Circle]:
    """Return the circles that moving away from a circle leaves, the latest first. Thread-safe.

    These include the originals of a member's continuation in the same group, where the owner would
    otherwise keep a vote and shifts after leaving the chat. An original is not left if the owner
    must first hand it over as its steward, or has followed its deputy into another continuation.
    """
    community = peer.circles.community(circle)
    listed_ids = community.ids
    left = [*community.line]
    for origin in community.origins:
        is_listed = {origin.id, (joined_continuation(peer, origin) or origin).id} <= listed_ids
        if is_listed and not finality.needs_heir(peer, origin):
            left.append(origin)
    return left


def other_circles(peer: Peer, circle: Circle) -> list[Circle]:
    """Return the circles that the owner stays in, or waits to be admitted to. Thread-safe."""
    undone = peer.circles.community(circle).undone
    left_ids = {left.id for left in (*left_circles(peer, circle), *undone)}
    return [other for other in peer.circles.current() if other.id not in left_ids]


def offered_circles(peer: Peer) -> list[Circle]:
    """Return the private circles from which the owner can choose to move away. Thread-safe.

    A circle that would be left along with another one is not offered by itself.
    """
    private = (circle for circle in peer.circles.current() if circle.group)
    in_force = [circle for circle in private if not is_undone(peer, circle)]
    left_along = {
        left.id
        for circle in in_force
        for left in left_circles(peer, circle)
        if left.id != circle.id
    }
    return [circle for circle in in_force if circle.id not in left_along]


def check_no_steward(peer: Peer, circle: Circle) -> None:
    """Raise ApiError if the owner has to hand a circle over. Thread-safe."""
    if finality.needs_heir(peer, circle):
        message = N_("You are the steward of this circle.")
        raise ApiError("refused", message, N_("Hand it over to another member first."))


def duties(peer: Peer) -> list[Duty]:
    """Return a line for Home's list of what the peer would sign by itself, while a plan runs."""
    plan = read_plan(peer)
    return [Duty(N_("Finish moving away"), MOVING_AWAY)] if plan and plan.stage == "running" else []


async def watch(peer: Peer) -> None:
    """Carry out each plan, also one that a restart has interrupted."""
    while True:
        # The event is fetched first, so that a plan that is saved during the attempt is not missed.
        changed = next_change(peer)
        is_over = await attempt(peer)
        with suppress(TimeoutError):
            async with asyncio.timeout(None if is_over else RETRY_S):
                await changed.wait()


async def attempt(peer: Peer) -> bool:
    """Go on with the plan. Return False to be tried again, and True if nothing is left to do."""
    progress = peer.shared(Progress)
    async with peer.lock("circles.moving-away"):
        plan = read_plan(peer)
        try:
            if plan and plan.stage == "running":
                # A limit on the rate of messages does not apply to taking back earlier ones.
                with unmetered():
                    await _carry_out(peer, plan)
        except ApiError as error:
            log.info("moving-away-postponed", reason=error.slug)
            progress.obstacle = error
            return False
        except StoreError as error:
            log.warning("moving-away", reason=str(error))
            return False
    progress.obstacle = None
    return True


async def _carry_out(peer: Peer, plan: Plan) -> None:
    circle = await _indexed(peer, plan)
    # If the owner has left the chat, perhaps in an earlier attempt, only the last step remains.
    if await asyncio.to_thread(peer.circles.is_open, circle):
        await asyncio.to_thread(check_no_steward, peer, circle)
        await _clear_profile(peer, plan)
        for app, app_peer in peer.apps():
            if app.on_moving_away is not None:
                await app.on_moving_away(app_peer, circle)
        if plan.deletes_posts:
            await _delete_posts(peer, plan, circle.readers)
        if read_plan(peer) != plan:
            return  # the owner has stopped it
        for left in await asyncio.to_thread(left_circles, peer, circle):
            await actions.leave(peer, api.Leave(left.id))
        if plan.leaves_chat and not await _is_chat_needed(peer, circle):
            await peer.groups.leave(circle.readers)
    circles_stayed_in = await asyncio.to_thread(other_circles, peer, await _indexed(peer, plan))
    # The owner still needs the host for any other circle.
    ends_hosting = plan.ends_hosting and not circles_stayed_in
    if read_plan(peer) == plan:
        save_plan(peer, replace(plan, stage="ends hosting" if ends_hosting else "done"))


async def _indexed(peer: Peer, plan: Plan) -> Circle:
    """Return the circle once it and its group show all that the owner has signed."""
    await require_own_feed_indexed(peer, "groups")
    return await actions.indexed(peer, plan.circle)


async def _clear_profile(peer: Peer, plan: Plan) -> None:
    """Clear the owner's profile, also in the earlier circles, whose pages show their own copy."""
    async with peer.circles.lock:
        community = await asyncio.to_thread(peer.circles.community, await _indexed(peer, plan))
        for circle in listed_circles(community):
            has_profile = circle.profiles.get(peer.id, MemberProfile()) != MemberProfile()
            if has_profile and await asyncio.to_thread(peer.circles.is_open, circle):
                cleared = {"type": MEMBER, **encode_profile(MemberProfile())}
                await peer.circles.publish(cleared, circle)


async def _delete_posts(peer: Peer, plan: Plan, group: str) -> None:
    """Delete the owner's posts in a group, unless the plan is stopped or changed meanwhile.

    Each deletion is published by itself. A message to a group names the latest ones before it, so
    the next message would have to name all that were signed together.
    """
    progress = peer.shared(Progress)
    checked_sequence = None
    # Repeat until the owner's feed has stopped growing, since another tab may post meanwhile.
    while checked_sequence != (last_sequence := peer.log.received(peer.id)):
        checked_sequence = last_sequence
        posts = await asyncio.to_thread(standing_posts, peer, group)
        if posts:
            progress.deleted = 0
            progress.to_delete = len(posts)
        for post in posts:
            if read_plan(peer) != plan:
                return
            await delete_private(peer, post.stored.key)
            progress.deleted += 1
            progress.obstacle = None


async def _is_chat_needed(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner has joined another circle in the same group since the plan."""
    others = await asyncio.to_thread(other_circles, peer, circle)
    return any(other.group == circle.group for other in others)
