"""The owner's actions in circles. Each checks the minutes, then publishes under their lock."""

import asyncio
import time
from collections.abc import Iterator, Sequence

from lichen.appkit.heirs import obstacles_of, refusal_for
from lichen.appkit.readers import check_newcomers
from lichen.apps.circles import api, proposals, queries
from lichen.apps.circles.content import Content
from lichen.apps.circles.departures import last_listing
from lichen.apps.circles.input import check_quorum, one_of, parse_line, parse_people
from lichen.apps.circles.membership import access, delegation, finality, invitations, results
from lichen.apps.circles.membership.stewardship import is_undone, present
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
PEOPLE_PER_INVITATION = 15
INVITED = "invited"
"""The note that lists whom the owner has invited to which circle, as keyed hashes."""
INVITED_MAX = 2_000


async def create(peer: Peer, request: api.Create) -> api.Done:
    """Found a circle, with a new group if it is private and has none."""
    old = None if request.continues is None else await peer.circles.find(request.continues)
    if old is not None and peer.id not in old.ever_members:
        raise ApiError("refused", N_("Only somebody who was in a circle can continue it."))
    name = _name(request.name)
    people = [feed for feed in parse_people(request.people) if feed != peer.id]
    root: Content = {"type": CIRCLE, "name": name}
    if old is not None:
        root |= {"continues": old.id, "pass": old.rule, "quorum": old.quorum}
    root |= _settings(request.rule, request.quorum)
    group = request.group
    if people and group is None and not (request.private or (old and old.group)):
        raise ApiError("usage", _PUBLIC_INVITE, _PUBLIC_INVITE_HINT)
    if reason := next(filter(None, map(peer.groups.why_not_invite_to_new, people)), None):
        raise ApiError("refused", reason)
    await check_newcomers(peer.id, people)
    if group is None and (request.private or (old and old.group)):
        info = await peer.groups.create(lambda key: {"type": "about", "about": key, "name": name})
        group = info.id
    elif group is not None and peer.groups.get(group) is None:
        raise ApiError("not-found", N_("You are not in this group."))
    if old is not None and old.parent and (old.deputy, old.group) == (peer.id, group):
        root["parent"] = old.parent
    (stored,) = await peer.publish([addressed(root, group or "")])
    if group is not None:
        await _say_what_founder_reads(peer, stored.key, group)
    if old is not None and old.hidden and old.group == group:
        await _keep_hidden(peer, stored.key, [*old.hidden])
    invited = await invite(peer, api.Invite(stored.key, [*people])) if people else None
    return api.Done(stored.key, [stored.key, *(invited.messages if invited else ())])


async def _keep_hidden(peer: Peer, circle: MsgId, keys: Sequence[MsgId]) -> None:
    """Hide in a continuation what the old circle hides."""
    parts = (keys[at : at + HIDDEN_PER_ENTRY] for at in range(0, len(keys), HIDDEN_PER_ENTRY))
    entries: list[Content] = [{"hide": dict.fromkeys(part, True)} for part in parts]
    async with peer.circles.lock:
        await record(peer, await indexed(peer, circle), entries)


async def _say_what_founder_reads(peer: Peer, circle: MsgId, group: str) -> None:
    """Publish ``reads`` for a founder, who makes no request to join that could carry it."""
    await peer.publish([addressed({"type": MEMBER, "circle": circle, "reads": READS}, group)])


async def change(peer: Peer, request: api.Change) -> api.Done:
    """Change the name or the rules of a circle."""
    wanted = _settings(request.rule, request.quorum)
    if request.name is not None:
        wanted["name"] = _name(request.name)
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        now = {"name": circle.name, "pass": circle.rule, "quorum": circle.quorum}
        changes = {name: value for name, value in wanted.items() if value != now[name]}
        await _check_open_proposals(peer, circle, request)
        return await record(peer, circle, [changes] if changes else [])


async def _check_open_proposals(peer: Peer, circle: Circle, request: api.Change) -> None:
    """Raise ApiError if new rules have to wait for an open proposal."""
    rule = circle.rule if request.rule is None else one_of(request.rule, RULES)
    quorum = circle.quorum if request.quorum is None else request.quorum
    await folded(peer)
    for tally in await asyncio.to_thread(queries.in_circle, peer, circle, time.time() * 1000):
        is_open = queries.is_open(tally, time.time() * 1000)
        if is_open and proposals.holds_back(tally, rule, quorum):
            words = N_("An open proposal depends on the present rules.")
            raise ApiError("refused", words, N_("Change them once it is closed."))


async def join(peer: Peer, request: api.Join) -> api.Done:
    """Ask to join a circle, perhaps as the delegate of another."""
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
        circle, child = await peer.circles.find(circle.id), await peer.circles.find(request.seat)
        old_seat = await asyncio.to_thread(delegation.earlier_seat, peer, circle, child)
        await asyncio.to_thread(delegation.check_seat, peer, circle, child.id, [peer.id], old_seat)
        if child.group and not circle.group:
            words = N_("A private circle can have a seat only in a private circle.")
            raise ApiError("refused", words, N_("Its totals could reveal how its members vote."))
        check_room(circle, peer.id not in circle.members)
        asked = circle.requests.get(peer.id)
        made = []
        is_same = asked and asked.seat == child.id and old_seat in (None, asked.continues)
        if not (asked and is_same and asked.is_joined and not asked.is_refused):
            content = await asyncio.to_thread(peer.circles._request, circle)
            content |= {"seat": child.id, "name": child.name}
            if old_seat:
                content["continues"] = old_seat
            made.append((await peer.circles.publish(content, circle)).key)
        # The minutes of a public circle never name a private one.
        is_nameable = bool(child.group) == bool(circle.group)
        if child.steward == peer.id and child.parent != circle.id and is_nameable:
            child = await stewarded(peer, child.id)
            made += (await record(peer, child, [{"parent": circle.id}])).messages
    if circle.steward == peer.id and circle.seats.get(peer.id) != child.id:
        made += (await admit(peer, api.Admit(circle.id, [peer.id]))).messages
    return api.Done(circle.id, made)


async def leave(peer: Peer, request: api.Leave) -> api.Done:
    """Leave a circle with its earlier and later ones, or withdraw a request to join."""
    async with peer.circles.lock:
        circle = await peer.circles.find(request.circle)
        if await asyncio.to_thread(finality.needs_heir, peer, circle):
            words = N_("You are the steward of this circle.")
            raise ApiError("refused", words, N_("Hand it over to another member first."))
        made: list[MsgId] = []
        for each in await asyncio.to_thread(left_with, peer, circle):
            if results.role_of(each, peer.id) != "outsider":
                made += await _leave(peer, each)
        return api.Done(circle.id, made)


def left_with(peer: Peer, circle: Circle) -> list[Circle]:
    """Return the circles that are left together. An undone continuation is left alone."""
    if is_undone(peer, circle):
        return [circle]
    community = peer.circles.community(circle)
    return [*community.undone, *reversed(community.line)]


async def _leave(peer: Peer, circle: Circle) -> list[MsgId]:
    content = encode_request(circle.id, circle.founder, circle.last, is_joined=False)
    made = [(await peer.circles.publish(content, circle)).key]
    child = await asyncio.to_thread(peer.circles.get, circle.seats.get(peer.id, ""))
    is_last = list(circle.seats.values()).count(child.id) == 1 if child else False
    if child and is_last and child.steward == peer.id and child.parent == circle.id:
        child = await stewarded(peer, child.id)
        made += (await record(peer, child, [{"parent": None}])).messages
    return made


async def admit(peer: Peer, request: api.Admit) -> api.Done:
    """Admit people who have asked to join, with the seats that they asked for."""
    people = parse_people(request.people)
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        waiting = results.applicants_of(peer, circle)
        if people:  # a block keeps nobody from following a deputy
            waiting += {*await asyncio.to_thread(expected, peer, circle)} & {*people} - {*waiting}
        waiting += [feed for feed in access.declined_unawares(circle) if feed in people]
        if any(feed not in waiting and feed not in circle.members for feed in people):
            hint = N_("Send them a link to the circle.")
            raise ApiError("refused", N_("This person has not asked to join."), hint)
        wanted = [feed for feed in waiting if request.everybody or feed in people]
        if not request.as_new:
            wanted = await asyncio.to_thread(_without_second_keys, peer, circle, wanted, people)
        unnamed = [feed for feed in wanted if feed not in people]
        await asyncio.to_thread(delegation.check_unnamed, peer, circle, unnamed)
        chosen = await asyncio.to_thread(_admissible, peer, circle, wanted)
        if wanted and not chosen:
            raise ApiError("refused", _MUST_UPDATE)
        check_room(circle, len({*chosen} - {*circle.members}))
        entries = await _admissions(peer, circle, chosen)
        made = (await record(peer, circle, entries)).messages
    return api.Done(circle.id, made + (await send_keys(peer, circle)).messages)


def _without_second_keys(
    peer: Peer, circle: Circle, wanted: Sequence[FeedId], named: Sequence[FeedId]
) -> list[FeedId]:
    """Leave out who may be a member already. Raises ApiError if one is named, or nobody is left."""
    others = {feed: old for feed in wanted if (old := results.other_key(peer, circle, feed))}
    kept = [feed for feed in wanted if feed not in others]
    for feed, old in others.items():
        if feed in named or not kept:
            command = f"lichen circle admit {circle.id[:9]} {feed[:9]} --in-place-of {old[:9]}"
            hint = N_("So that they count once: {command}. Otherwise add --new.", command=command)
            raise ApiError(
                "refused", N_("This person may be a member with another identity."), hint
            )
    return kept


async def _admissions(peer: Peer, circle: Circle, people: Sequence[FeedId]) -> list[Content]:
    """Return the entries that admit applicants. Raises ApiError if a seat cannot be given."""
    seats = {feed: seat for feed in people if (seat := circle.requests[feed].seat)}
    reporters = []
    if seats:
        await folded(peer)
        reporters = await asyncio.to_thread(results.reporters_of, peer, circle)
    entries = await asyncio.to_thread(delegation.moves, peer, circle, seats, reporters)
    moved = {feed for entry in entries for feed in feeds_in(entry["add"])}
    for part in parts([feed for feed in people if feed not in moved], PEOPLE_PER_ENTRY):
        entries.append({"add": [feed for feed in part if feed not in circle.members]})
        if seated := [feed for feed in part if feed in seats]:
            entries[-1]["seats"] = {feed: seats[feed] for feed in seated}
    return entries


async def remove(peer: Peer, request: api.Remove) -> api.Done:
    """Remove members, also those who have yet to follow from a continued circle, or decline."""
    people = parse_people(request.people)
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        if peer.id in people:
            words = N_("You are the steward of this circle.")
            raise ApiError("refused", words, N_("Hand it over to another member first."))
        street = [circle, *await asyncio.to_thread(_continued, peer, circle)]
        applicants = circle.applicants()
        known = [feed for feed in people if feed in applicants or last_listing(street, feed)]
        return await record(peer, circle, removals(known))


async def unseat(peer: Peer, request: api.Unseat) -> api.Done:
    """End the seats of some members, or decline their requests for one."""
    people = parse_people(request.people)
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        known = [feed for feed in people if feed in (*circle.seats, *circle.applicants())]
        chunks = parts(known, PEOPLE_PER_ENTRY)
        return await record(peer, circle, [{"seats": dict.fromkeys(each)} for each in chunks])


async def hand_over(peer: Peer, request: api.HandOver) -> api.Done:
    """Make another member the steward."""
    (heir,) = parse_people([request.to])
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        await asyncio.to_thread(finality.check_entries, peer, circle, [{"steward": heir}])
        members = await asyncio.to_thread(present, peer, circle)
        if heir not in members or not circle.has_joined(heir):
            raise ApiError("refused", N_("Only a member can become the steward."))
        if obstacles := await asyncio.to_thread(obstacles_of, peer, circle, [heir]):
            raise refusal_for(obstacles[heir])
        return await record(peer, circle, [{"steward": heir}] if heir != peer.id else [])


async def invite(peer: Peer, request: api.Invite) -> api.Done:
    """Send people the key of a private circle, and remember to admit them."""
    circle = await peer.circles.find(request.circle)
    await asyncio.to_thread(finality.check_not_undone, peer, circle)
    people = parse_people(request.people)
    info = peer.groups.get(circle.group) if circle.group else None
    if info is None:
        raise ApiError("usage", _PUBLIC_INVITE, _PUBLIC_INVITE_HINT)
    if not people:
        raise ApiError("usage", N_("Choose at least one person to invite."))
    await asyncio.to_thread(peer.circles.check_inviter, circle)
    check_room(circle, len({*people} - {*circle.members}))
    keyless = [feed for feed in people if feed not in (info.creator, peer.id)]
    await asyncio.to_thread(invitations.check_invitable, peer, circle, keyless)
    await check_newcomers(peer.id, people)
    marks = [*_invited(peer), *(_mark(peer, circle, feed) for feed in people)]
    peer.set_note(INVITED, [*dict.fromkeys(marks[-INVITED_MAX:])])
    made = []
    for part in parts(keyless, PEOPLE_PER_INVITATION):
        # ``check_invitable`` has required the follow of everybody who needs it.
        sent = await peer.groups.invite(info.id, part, results.name_of(circle), is_lichen=True)
        made.append(sent.key)
    declined = [feed for feed in access.declined_unawares(circle) if feed in people]
    if declined and circle.steward == peer.id:
        made += (await admit(peer, api.Admit(circle.id, [*declined]))).messages
    return api.Done(circle.id, made + (await send_keys(peer, circle)).messages)


async def send_keys(peer: Peer, circle: Circle) -> api.Done:
    """Send the later keys of a circle's group to those who should get them from the owner."""
    if circle.group is None:
        return api.Done(circle.id, [])
    await peer.circles.folded()
    return api.Done(circle.id, [*await peer.groups.keys.send(circle.group)])


def expected(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the applicants whom the steward has invited, or who are in the continued circle.

    A delegate there is expected only with the same seat, so that it keeps one vote.
    """
    new = [feed for feed in circle.applicants() if feed not in circle.ever_members]
    if not new:
        return []
    invited = set(_invited(peer))
    unblocked = results.applicants_of(peer, circle)
    continued = _continued(peer, circle)
    is_by_deputy = bool(peer.circles.community(circle).before(circle))

    def is_expected(feed: FeedId) -> bool:
        seat = circle.requests[feed].seat
        if feed in circle.refused or delegation.claimed_seat(peer, circle, feed):
            return False
        if results.other_key(peer, circle, feed):
            return False
        if old := last_listing(continued, feed):
            return seat == old.seats.get(feed) if is_by_deputy else not seat and feed in unblocked
        if any(feed in each.replaced for each in continued):
            return False
        return not seat and feed in unblocked and _mark(peer, circle, feed) in invited

    return [*filter(is_expected, _admissible(peer, circle, new))]


def _continued(peer: Peer, circle: Circle) -> list[Circle]:
    """Return the circle that anybody continues with this one, and then its earlier ones."""
    old = peer.circles.get(circle.continues) if circle.continues else None
    return [old, *peer.circles.community(old).before(old)] if old else []


def removals(people: Sequence[FeedId], *, have_left: bool = False) -> list[Content]:
    """Return the entries that remove people, or record that they have left."""
    cause: Content = {"left": True} if have_left else {}
    return [{"remove": [*each], **cause} for each in parts(people, PEOPLE_PER_ENTRY)]


async def indexed(peer: Peer, circle: str) -> Circle:
    """Return a circle with all that the owner has written in it. Raises ApiError."""
    found = await peer.circles.find(circle)
    if not await asyncio.to_thread(peer.circles.has_feed, peer.id):
        raise ApiError("refused", STILL_INDEXING, TRY_LATER)
    return await peer.circles.find(found.id)  # now with all that was indexed


async def stewarded(peer: Peer, circle: str) -> Circle:
    """Return a circle with its newest minutes. Raises ApiError unless the owner is its steward."""
    found = await indexed(peer, circle)
    if found.steward != peer.id:
        raise ApiError("refused", N_("Only the steward of the circle can do this."))
    return found


async def record(peer: Peer, circle: Circle, entries: Sequence[Content]) -> api.Done:
    """Append entries to the minutes. The caller holds their lock. Raises ApiError."""
    await asyncio.to_thread(finality.check_entries, peer, circle, entries)
    made: list[MsgId] = []
    for changes in entries:
        entry = encode_entry(circle.id, made[-1] if made else circle.last, changes)
        made.append((await peer.circles.publish(entry, circle)).key)
    return api.Done(circle.id, made)


HIDDEN_PER_ENTRY = 50
"""The ids of messages that fit into one encrypted entry."""
STILL_INDEXING = N_("Some messages of this circle are not indexed yet.")
TRY_LATER = N_("Try again in a moment.")
_MUST_UPDATE = N_("This person has to update Lichen first.")
_PUBLIC_INVITE = N_("A public circle has no key to send.")
_PUBLIC_INVITE_HINT = N_("Make a link to it, or tell people its id.")


def _admissible(peer: Peer, circle: Circle, people: Sequence[FeedId]) -> list[FeedId]:
    return [feed for feed in people if peer.circles.can_admit(circle, feed)]


def _name(text: str) -> str:
    if not (name := parse_line(text, NAME_CHARACTERS_MAX, is_pinned=False)):
        raise ApiError("usage", N_("A circle needs a name."), N_("You can change it later."))
    return name


def _settings(rule: str | None, quorum: int | None) -> Content:
    settings: Content = {} if rule is None else {"pass": one_of(rule, RULES)}
    return settings if quorum is None else settings | {"quorum": check_quorum(quorum)}


def _invited(peer: Peer) -> list[str]:
    marks = peer.note(INVITED)
    return [*map(str, marks)] if isinstance(marks, list) else []


def _mark(peer: Peer, circle: Circle, feed: FeedId) -> str:
    return peer.private.mark_of(f"invited {circle.id} {feed}".encode())[:17]


def parts(people: Sequence[FeedId], size: int) -> Iterator[Sequence[FeedId]]:
    """Split people into runs that each fit into a message."""
    return (people[start : start + size] for start in range(0, len(people), size))
