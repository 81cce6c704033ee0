"""The owner's actions in circles: founding, joining, leaving, inviting, admitting, removing.

The *owner* is the person who uses this peer. A circle's *minutes* are a chain of entries that say
who is a member, and only its *steward* writes them. Everybody else publishes a request to join or a
notice of leaving, which the steward then records. A private circle lives in a *group*, whose key
lets people read; being invited to it is not yet being admitted.

Each entry names the one before it, and of two entries that name the same one, only the first
counts. So an action takes ``peer.circles.lock``, reads the newest minutes with ``stewarded``, and
writes with ``record`` before it releases the lock. The lock is not re-entrant.

A *seat* is a circle's vote in a wider circle. The members who hold it there are its *delegates*,
and the two circles are called *child* and *parent*. A *continuation* is a new circle that carries
on an old one. The *deputy* is the member who may take the steward's place in that way: the other
members then join the continuation automatically. If the old steward removes that deputy *for good*,
which shuts them out of the group, the continuation is *undone*, and the old circle holds again.

``service.py`` offers the actions as API methods, and pages and ``duties.py`` call them too. They
raise ApiError if they refuse. Their result lists what was published, which is nothing if there was
nothing to change.
"""

import asyncio
import time
from collections.abc import Iterator, Sequence

from lichen.appkit.heirs import obstacles_of, refusal_for
from lichen.appkit.indexing import has_own_minutes
from lichen.appkit.readers import check_newcomers
from lichen.apps.circles import api, proposals, queries
from lichen.apps.circles.content import Content
from lichen.apps.circles.departures import last_listing
from lichen.apps.circles.input import check_quorum, one_of, parse_line, parse_people
from lichen.apps.circles.membership import access, delegation, finality, invitations, results
from lichen.apps.circles.membership.stewardship import is_undone, present_members
from lichen.apps.circles.membership.wording import EXCLUDED
from lichen.apps.circles.view import folded
from lichen.feed.circles import (
    CIRCLE,
    MEMBER,
    NAME_CHARACTERS_MAX,
    READS,
    RULES,
    encode_entry,
    encode_request,
    feeds_in,
)
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import addressed
from lichen.sdk import ApiError, Circle, Peer, check_room
from lichen.words import N_

PEOPLE_PER_ENTRY = 25
"""The number of people who fit into a group message, with their seats."""
ADMISSIONS_PER_ENTRY = 15
"""The number of newcomers who fit into a group message, with their seats and permits."""
PEOPLE_PER_INVITATION = 15
"""An encrypted message has 16 slots for recipients, and the group's key takes one."""
INVITED = "invited"
"""The name of the local setting that lists whom the owner has invited to which circle.

It holds keyed hashes, which reveal neither. ``expected_applicants`` looks applicants up in it.
"""
INVITED_MAX = 2_000
"""How many invitations are remembered. Somebody with an older one is admitted by hand."""


async def create(peer: Peer, request: api.Create) -> api.Done:
    """Found a circle, with a new group if it is private and has none."""
    old = None if request.continues is None else await peer.circles.find(request.continues)
    if old is not None and peer.id not in old.ever_members:
        raise ApiError("refused", N_("Only somebody who was in a circle can continue it."))
    name = _parse_name(request.name)
    people = [feed for feed in parse_people(request.people) if feed != peer.id]
    founding: Content = {"type": CIRCLE, "name": name}
    if old is not None:
        founding |= {"continues": old.id, "pass": old.rule, "quorum": old.quorum}
    founding |= _parse_settings(request.rule, request.quorum)
    group = request.group
    # The continuation of a private circle is private too.
    is_private = bool(request.private or (old and old.group))
    if people and group is None and not is_private:
        raise ApiError("usage", _PUBLIC_INVITE, _PUBLIC_INVITE_HINT)
    # The people are checked before anything is published, so that the action does not stop halfway.
    if reason := next(filter(None, map(peer.groups.why_not_invite_to_new, people)), None):
        raise ApiError("refused", reason)
    await check_newcomers(peer.id, people)
    if group is None and is_private:
        new_group = await peer.groups.create(
            lambda root_id: {"type": "about", "about": root_id, "name": name}
        )
        group = new_group.id
    elif group is not None and peer.groups.get(group) is None:
        raise ApiError("not-found", N_("You are not in this group."))
    # Only a deputy's continuation with the same readers takes the old circle's place in the wider
    # one.
    if old is not None and old.parent and (old.deputy, old.group) == (peer.id, group):
        founding["parent"] = old.parent
    (stored,) = await peer.publish([addressed(founding, group or "")])
    if group is not None:
        await _say_what_founder_reads(peer, stored.key, group)
    if old is not None and old.hidden and old.group == group:
        await _keep_hidden(peer, stored.key, [*old.hidden])
    invited = await invite(peer, api.Invite(stored.key, [*people])) if people else None
    return api.Done(stored.key, [stored.key, *(invited.messages if invited else ())])


async def _keep_hidden(peer: Peer, circle_id: MsgId, message_ids: Sequence[MsgId]) -> None:
    """Hide in a continuation what the old circle hides."""
    batches = (
        message_ids[start : start + HIDDEN_PER_ENTRY]
        for start in range(0, len(message_ids), HIDDEN_PER_ENTRY)
    )
    entries: list[Content] = [{"hide": dict.fromkeys(batch, True)} for batch in batches]
    async with peer.circles.lock:
        await record(peer, await indexed(peer, circle_id), entries)


async def _say_what_founder_reads(peer: Peer, circle_id: MsgId, group: str) -> None:
    """Publish ``reads``, which tells the members that this peer can follow a change of key.

    Others send it with their request to join, but a founder makes no such request.
    """
    await peer.publish([addressed({"type": MEMBER, "circle": circle_id, "reads": READS}, group)])


async def change(peer: Peer, request: api.Change) -> api.Done:
    """Change the name or the rules of a circle."""
    wanted = _parse_settings(request.rule, request.quorum)
    if request.name is not None:
        wanted["name"] = _parse_name(request.name)
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        present_settings = {"name": circle.name, "pass": circle.rule, "quorum": circle.quorum}
        changes = {name: value for name, value in wanted.items() if value != present_settings[name]}
        await _check_open_proposals(peer, circle, request)
        return await record(peer, circle, [changes] if changes else [])


async def _check_open_proposals(peer: Peer, circle: Circle, request: api.Change) -> None:
    """Raise ApiError if new rules have to wait for an open proposal.

    New rules apply to open proposals too, and a steward must not tip a running vote with them.
    """
    rule = circle.rule if request.rule is None else one_of(request.rule, RULES)
    quorum = circle.quorum if request.quorum is None else request.quorum
    await folded(peer)
    for tally in await asyncio.to_thread(queries.in_circle, peer, circle, time.time() * 1000):
        is_open = queries.is_open(tally, time.time() * 1000)
        if is_open and proposals.holds_back(tally, rule, quorum):
            message = N_("An open proposal depends on the present rules.")
            raise ApiError("refused", message, N_("Change them once it is closed."))


async def join(peer: Peer, request: api.Join) -> api.Done:
    """Ask to join a circle, perhaps as the delegate of the owner's circle ``request.seat``."""
    circle = await peer.circles.find(request.circle)
    if await asyncio.to_thread(access.is_excluded, peer, circle):
        raise ApiError("refused", EXCLUDED)
    if not await asyncio.to_thread(peer.circles.is_open, circle):
        raise ApiError("refused", invitations.CLOSED)
    await asyncio.to_thread(finality.check_not_undone, peer, circle)
    if request.seat is None:
        stored = await peer.circles.join(circle.id)
        return api.Done(circle.id, [stored.key] if stored else [])
    async with peer.circles.lock:
        circle = await peer.circles.find(circle.id)  # read again, under the lock
        child = await peer.circles.find(request.seat)
        # The circle, such as the child's predecessor, whose seat should move to the child.
        old_seat = await asyncio.to_thread(delegation.earlier_seat, peer, circle, child)
        await asyncio.to_thread(delegation.check_seat, peer, circle, child.id, [peer.id], old_seat)
        if child.group and not circle.group:
            message = N_("A private circle can have a seat only in a private circle.")
            raise ApiError("refused", message, N_("Its totals could reveal how its members vote."))
        check_room(circle, peer.id not in circle.members)
        published = []
        if not _has_asked_for_seat(circle, peer.id, child.id, old_seat):
            content = await asyncio.to_thread(peer.circles._request, circle)
            content |= {"seat": child.id, "name": child.name}
            if old_seat:
                content["continues"] = old_seat
            published.append((await peer.circles.publish(content, circle)).key)
        # The minutes of a public circle never name a private one.
        is_nameable = bool(child.group) == bool(circle.group)
        if child.steward == peer.id and child.parent != circle.id and is_nameable:
            child = await stewarded(peer, child.id)
            published += (await record(peer, child, [{"parent": circle.id}])).messages
    # A steward grants their own request. ``admit`` takes the lock itself.
    if circle.steward == peer.id and circle.seats.get(peer.id) != child.id:
        published += (await admit(peer, api.Admit(circle.id, [peer.id]))).messages
    return api.Done(circle.id, published)


def _has_asked_for_seat(
    circle: Circle, feed: FeedId, child_id: MsgId, old_seat: MsgId | None
) -> bool:
    """Return whether somebody's latest request asks for this very seat, and was not declined."""
    request = circle.requests.get(feed)
    if request is None or not request.is_joined or request.is_refused:
        return False
    return request.seat == child_id and old_seat in (None, request.continues)


async def leave(peer: Peer, request: api.Leave) -> api.Done:
    """Leave a circle with its earlier and later ones, or withdraw a request to join."""
    async with peer.circles.lock:
        circle = await peer.circles.find(request.circle)
        if await asyncio.to_thread(finality.needs_heir, peer, circle):
            message = N_("You are the steward of this circle.")
            raise ApiError("refused", message, N_("Hand it over to another member first."))
        published: list[MsgId] = []
        for to_leave in await asyncio.to_thread(left_with, peer, circle):
            if results.role_of(to_leave, peer.id) != "outsider":
                published += await _leave(peer, to_leave)
        return api.Done(circle.id, published)


def left_with(peer: Peer, circle: Circle) -> list[Circle]:
    """Return the circles that are left with one. Members see it and its continuations as one.

    These are its earlier and later circles by deputies, including the undone ones. But leaving an
    undone continuation leaves no other circle.
    """
    if is_undone(peer, circle):
        return [circle]
    community = peer.circles.community(circle)
    return [*community.undone, *reversed(community.line)]


async def _leave(peer: Peer, circle: Circle) -> list[MsgId]:
    """Publish a notice of leaving in one circle, and return the ids of what was published."""
    content = encode_request(circle.id, circle.founder, circle.last, is_joined=False)
    published = [(await peer.circles.publish(content, circle)).key]
    child = await asyncio.to_thread(peer.circles.get, circle.seats.get(peer.id, ""))
    # If a seat loses its last delegate, who is also the child's steward, the child has no parent.
    is_last = child is not None and list(circle.seats.values()).count(child.id) == 1
    if child and is_last and child.steward == peer.id and child.parent == circle.id:
        child = await stewarded(peer, child.id)
        published += (await record(peer, child, [{"parent": None}])).messages
    return published


async def admit(peer: Peer, request: api.Admit) -> api.Done:
    """Admit people who have asked to join, with the seats that they asked for.

    Whoever may be a member already, under another key, is admitted only with ``request.as_new``.
    ``request.everybody`` refuses to move a seat on an applicant's word alone. The steward confirms
    such a move by naming the applicant.
    """
    people = parse_people(request.people)
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        waiting = results.applicants_of(peer, circle)
        if people:
            # ``waiting`` leaves out blocked people, but a block keeps nobody from following a
            # deputy into a continuation.
            expected_people = await asyncio.to_thread(expected_applicants, peer, circle)
            waiting += {*expected_people} & {*people} - {*waiting}
        waiting += [feed for feed in access.declined_unawares(circle) if feed in people]
        if any(feed not in waiting and feed not in circle.members for feed in people):
            hint = N_("Send them a link to the circle.")
            raise ApiError("refused", N_("This person has not asked to join."), hint)
        wanted = [feed for feed in waiting if request.everybody or feed in people]
        if not request.as_new:
            wanted = await asyncio.to_thread(_without_second_keys, peer, circle, wanted, people)
        unnamed = [feed for feed in wanted if feed not in people]
        await asyncio.to_thread(delegation.check_moves_confirmed, peer, circle, unnamed)
        admissible = await asyncio.to_thread(_admissible, peer, circle, wanted)
        if wanted and not admissible:
            raise ApiError("refused", _MUST_UPDATE)
        check_room(circle, len({*admissible} - {*circle.members}))
        entries = await _admissions(peer, circle, admissible)
        published = (await record(peer, circle, entries)).messages
    return api.Done(circle.id, published + (await send_keys(peer, circle)).messages)


def _without_second_keys(
    peer: Peer, circle: Circle, wanted: Sequence[FeedId], named: Sequence[FeedId]
) -> list[FeedId]:
    """Return ``wanted`` without those who may be a member already, under another key.

    They would count twice. Raises ApiError if the steward has ``named`` one of them, or nobody else
    is left to admit.
    """
    old_keys = {feed: old for feed in wanted if (old := results.other_key(peer, circle, feed))}
    newcomers = [feed for feed in wanted if feed not in old_keys]
    for feed, old in old_keys.items():
        if feed in named or not newcomers:
            command = f"lichen circle admit {circle.id[:9]} {feed[:9]} --in-place-of {old[:9]}"
            hint = N_("So that they count once: {command}. Otherwise add --new.", command=command)
            raise ApiError(
                "refused", N_("This person may be a member with another identity."), hint
            )
    return newcomers


async def _admissions(peer: Peer, circle: Circle, people: Sequence[FeedId]) -> list[Content]:
    """Return the entries that admit applicants. Raises ApiError if a seat cannot be given."""
    seats = {feed: seat for feed in people if (seat := circle.requests[feed].seat)}
    reporters = []
    if seats:
        await folded(peer)
        reporters = await asyncio.to_thread(results.reporters_of, peer, circle)
    # A seat that moves to a continuation gets an entry of its own, which also admits its delegates.
    entries = await asyncio.to_thread(delegation.move_entries, peer, circle, seats, reporters)
    moved = {feed for entry in entries for feed in feeds_in(entry["add"])}
    for batch in in_batches([feed for feed in people if feed not in moved], ADMISSIONS_PER_ENTRY):
        entries.append({"add": [feed for feed in batch if feed not in circle.members]})
        if seated := [feed for feed in batch if feed in seats]:
            entries[-1]["seats"] = {feed: seats[feed] for feed in seated}
    return entries


async def remove(peer: Peer, request: api.Remove) -> api.Done:
    """Remove members or decline applicants, but not for good: they keep the group's key.

    It also removes the members of a continued circle who have yet to join this one. Anybody else is
    skipped.
    """
    people = parse_people(request.people)
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        if peer.id in people:
            message = N_("You are the steward of this circle.")
            raise ApiError("refused", message, N_("Hand it over to another member first."))
        circles = [circle, *await asyncio.to_thread(_earlier_circles, peer, circle)]
        applicants = circle.applicants()
        removable = [feed for feed in people if feed in applicants or last_listing(circles, feed)]
        return await record(peer, circle, removal_entries(removable))


async def unseat(peer: Peer, request: api.Unseat) -> api.Done:
    """End the seats of some members, or decline their requests for one."""
    people = parse_people(request.people)
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        delegates = [feed for feed in people if feed in (*circle.seats, *circle.applicants())]
        # A null seat ends the seat, and leaves its delegate a member. For an applicant it declines
        # the whole request, so somebody who asked to join with a seat is not admitted either.
        batches = in_batches(delegates, PEOPLE_PER_ENTRY)
        return await record(peer, circle, [{"seats": dict.fromkeys(batch)} for batch in batches])


async def hand_over(peer: Peer, request: api.HandOver) -> api.Done:
    """Make another member the steward."""
    (heir,) = parse_people([request.to])
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        # ``record`` checks this too, but here its refusal comes before those below.
        await asyncio.to_thread(finality.check_entries, peer, circle, [{"steward": heir}])
        members = await asyncio.to_thread(present_members, peer, circle)
        # Being listed is not enough: a steward can list anybody, without their consent.
        if heir not in members or not circle.has_joined(heir):
            raise ApiError("refused", N_("Only a member can become the steward."))
        if obstacles := await asyncio.to_thread(obstacles_of, peer, circle, [heir]):
            raise refusal_for(obstacles[heir])
        return await record(peer, circle, [{"steward": heir}] if heir != peer.id else [])


async def invite(peer: Peer, request: api.Invite) -> api.Done:
    """Send people the key of a private circle, and remember to admit them when they ask."""
    circle = await peer.circles.find(request.circle)
    await asyncio.to_thread(finality.check_not_undone, peer, circle)
    people = parse_people(request.people)
    group = peer.groups.get(circle.group) if circle.group else None
    if group is None:
        raise ApiError("usage", _PUBLIC_INVITE, _PUBLIC_INVITE_HINT)
    if not people:
        raise ApiError("usage", N_("Choose at least one person to invite."))
    await asyncio.to_thread(peer.circles.check_inviter, circle)
    check_room(circle, len({*people} - {*circle.members}))
    keyless = [feed for feed in people if feed not in (group.creator, peer.id)]
    await asyncio.to_thread(invitations.check_invitable, peer, circle, keyless)
    await check_newcomers(peer.id, people)
    hashes = [*_invitation_hashes(peer), *(_invitation_hash(peer, circle, feed) for feed in people)]
    peer.set_note(INVITED, [*dict.fromkeys(hashes[-INVITED_MAX:])])
    published = []
    for batch in in_batches(keyless, PEOPLE_PER_INVITATION):
        # ``is_lichen`` skips the check that a person follows the group's creator, since
        # ``check_invitable`` has made it for everybody who needs it.
        sent = await peer.groups.invite(group.id, batch, results.name_of(circle), is_lichen=True)
        published.append(sent.key)
    # Somebody who was declined after the group's key changed may lack the key to read that. They
    # still wait for an answer and will not ask again, so the steward's invitation admits them.
    declined = [feed for feed in access.declined_unawares(circle) if feed in people]
    if declined and circle.steward == peer.id:
        published += (await admit(peer, api.Admit(circle.id, [*declined]))).messages
    return api.Done(circle.id, published + (await send_keys(peer, circle)).messages)


async def send_keys(peer: Peer, circle: Circle) -> api.Done:
    """Send the later keys of a circle's group to those who should get them from the owner.

    An invitation carries only the group's first key. Each removal for good leads to a later one.
    """
    if circle.group is None:
        return api.Done(circle.id, [])
    await peer.circles.folded()
    return api.Done(circle.id, [*await peer.groups.keys.send(circle.group)])


def expected_applicants(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the applicants whom the steward's peer admits without asking its owner.

    These are the people whom the owner has invited, and the members of the circle that this one
    continues. Somebody who has been a member here before is never among them.
    """
    newcomers = [feed for feed in circle.applicants() if feed not in circle.ever_members]
    if not newcomers:
        return []
    invitation_hashes = set(_invitation_hashes(peer))
    unblocked = results.applicants_of(peer, circle)
    continued = _earlier_circles(peer, circle)
    is_by_deputy = bool(peer.circles.community(circle).before(circle))

    def is_expected(feed: FeedId) -> bool:
        seat = circle.requests[feed].seat
        # The steward has declined this person before, or has to confirm that a seat moves.
        if feed in circle.refused or delegation.claimed_seat(peer, circle, feed):
            return False
        # They may be a member already, and would count twice.
        if results.other_key(peer, circle, feed):
            return False
        if old := last_listing(continued, feed):
            if is_by_deputy:
                # A delegate must come with the same seat, so that the seat keeps one vote.
                return seat == old.seats.get(feed)
            return not seat and feed in unblocked
        # Another key has taken this one's place in an earlier circle.
        if any(feed in earlier.replaced for earlier in continued):
            return False
        if seat or feed not in unblocked:
            return False
        return _invitation_hash(peer, circle, feed) in invitation_hashes

    return [*filter(is_expected, _admissible(peer, circle, newcomers))]


def _earlier_circles(peer: Peer, circle: Circle) -> list[Circle]:
    """Return the circle that this one continues, and the ones that deputies continued before.

    The latest comes first. It does not matter whether a deputy or another member founded this one.
    """
    old = peer.circles.get(circle.continues) if circle.continues else None
    return [old, *peer.circles.community(old).before(old)] if old else []


def removal_entries(people: Sequence[FeedId], *, have_left: bool = False) -> list[Content]:
    """Return the entries that remove people, or record that they have left."""
    cause: Content = {"left": True} if have_left else {}
    return [{"remove": [*batch], **cause} for batch in in_batches(people, PEOPLE_PER_ENTRY)]


async def indexed(peer: Peer, id_or_name: str) -> Circle:
    """Return a circle with all that the owner has written in it. Raises ApiError.

    It refuses while own messages are not indexed, since a new entry could then overlook the last.
    """
    circle = await peer.circles.find(id_or_name)
    if not await has_own_minutes(peer):
        raise ApiError("refused", STILL_INDEXING, TRY_LATER)
    return await peer.circles.find(circle.id)  # now with all that was indexed


async def stewarded(peer: Peer, id_or_name: str) -> Circle:
    """Return a circle with its newest minutes. Raises ApiError unless the owner is its steward."""
    circle = await indexed(peer, id_or_name)
    if circle.steward != peer.id:
        raise ApiError("refused", N_("Only the steward of the circle can do this."))
    return circle


async def record(peer: Peer, circle: Circle, entries: Sequence[Content]) -> api.Done:
    """Append entries to the minutes. Raises ApiError.

    The caller holds ``peer.circles.lock``, and has read ``circle`` while holding it. Each entry is
    published by itself, so an error can leave the first ones in place.
    """
    await asyncio.to_thread(finality.check_entries, peer, circle, entries)
    published: list[MsgId] = []
    for changes in entries:
        entry = encode_entry(circle.id, published[-1] if published else circle.last, changes)
        published.append((await peer.circles.publish(entry, circle)).key)
    return api.Done(circle.id, published)


HIDDEN_PER_ENTRY = 50
"""The ids of messages that fit into one encrypted entry."""
STILL_INDEXING = N_("Some messages of this circle are not indexed yet.")
TRY_LATER = N_("Try again in a moment.")
_MUST_UPDATE = N_("This person has to update Lichen first.")
_PUBLIC_INVITE = N_("A public circle has no key to send.")
_PUBLIC_INVITE_HINT = N_("Make a link to it, or tell people its id.")


def _admissible(peer: Peer, circle: Circle, people: Sequence[FeedId]) -> list[FeedId]:
    """Return the people not removed for good whose peer can use the group's newest key."""
    return [feed for feed in people if peer.circles.can_admit(circle, feed)]


def _parse_name(text: str) -> str:
    if not (name := parse_line(text, NAME_CHARACTERS_MAX, is_pinned=False)):
        raise ApiError("usage", N_("A circle needs a name."), N_("You can change it later."))
    return name


def _parse_settings(rule: str | None, quorum: int | None) -> Content:
    """Return the fields of an entry for a pass rule and a quorum. None leaves a field out."""
    settings: Content = {} if rule is None else {"pass": one_of(rule, RULES)}
    return settings if quorum is None else settings | {"quorum": check_quorum(quorum)}


def _invitation_hashes(peer: Peer) -> list[str]:
    hashes = peer.note(INVITED)
    return [*map(str, hashes)] if isinstance(hashes, list) else []


def _invitation_hash(peer: Peer, circle: Circle, feed: FeedId) -> str:
    """Return what stands for an invitation in the setting ``INVITED``."""
    return peer.private.mark_of(f"invited {circle.id} {feed}".encode())[:17]


def in_batches(people: Sequence[FeedId], size: int) -> Iterator[Sequence[FeedId]]:
    """Split people into runs that each fit into a message."""
    return (people[start : start + size] for start in range(0, len(people), size))
