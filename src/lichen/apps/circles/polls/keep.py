"""Repeating the answers of an earlier key, and those given before a circle was continued.

A close may list only its members' answers to its own question, so an answer cannot carry over: the
owner signs it again. What is left to repeat follows from the messages, so a call can be repeated.
"""

import asyncio
from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from lichen.apps.circles import api, board, queries, rota
from lichen.apps.circles.content import Poll, SignedAnswer, Vote
from lichen.apps.circles.expiry import STALE_MS
from lichen.apps.circles.membership.stewardship import continued_circles
from lichen.apps.circles.polls import actions, seats
from lichen.apps.circles.repeats import shared_slots
from lichen.apps.circles.rules import MET, OPEN, Tally
from lichen.apps.circles.view import folded
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Circle, Peer, Statement
from lichen.words import N_


class Repeat(NamedTuple):
    """An answer to publish, and the owner's last one for the same guest."""

    tally: Tally
    answer: SignedAnswer
    last: SignedAnswer | None


async def keep_answers(peer: Peer, request: api.KeepAnswers) -> api.Done:
    """Publish the answers that are left to repeat in a circle."""
    async with peer.circles.lock:
        await folded(peer)
        circle = await peer.circles.find(request.circle)
        community = await asyncio.to_thread(peer.circles.community, circle)
        if not community.member(peer.id).earlier and circle.continues is None:
            words = N_("You were not admitted to this circle in place of an earlier identity.")
            raise ApiError("refused", words, N_("Ask its steward."))
        made = []
        for each in await asyncio.to_thread(repeats, peer, circle, actions.now_ms()):
            made += (await actions.publish_answer(peer, *each)).messages
        return api.Done(circle.id, made)


async def keep_slots(peer: Peer, tally: Tally, slots: set[int], now_ms: float) -> list[MsgId]:
    """Repeat the owner's earlier answer to a sign-up if that adds one of some slots."""
    found = await asyncio.to_thread(repeats, peer, tally.circle, now_ms) if tally.circle else []
    for each in found:
        added = rota.slots_of(each.answer) - rota.slots_of(each.last)
        if each.tally.poll.key == tally.poll.key and added & slots:
            return [*(await actions.publish_answer(peer, *each)).messages]
    return []


def repeats(peer: Peer, circle: Circle, now_ms: float) -> list[Repeat]:
    """Return the owner's earlier answers that are left to repeat. Thread-safe."""
    earlier_answers = [*_earlier_answers(peer, circle, now_ms)]
    replaced = peer.circles.community(circle).replaced if earlier_answers else {}
    return [
        each
        for tally, given in earlier_answers
        for each in _repeats_in(tally, given, peer.id, replaced, now_ms)
    ]


def lost_slots(peer: Peer, circle: Circle, now_ms: float) -> Iterator[tuple[Tally, int, Statement]]:
    """Yield each slot that was filled before the owner kept it, with the answer that filled it."""
    for tally, given in _earlier_answers(peer, circle, now_ms) if circle.continues else ():
        if not tally.poll.kind.traits.has_slots:
            continue
        mine = (_slots_had(each) for each in tally.messages.answers if each.author == peer.id)
        held = {slot for each in given for slot in rota.slots_of(each)}
        free = queries.free_places(tally)
        for slot in sorted(held.difference(*mine)):
            takers = [e.statement for e in tally.latest.answers if slot in rota.slots_of(e)]
            if takers and not free[slot]:
                yield tally, slot, max(takers, key=lambda each: each.received_no)


def _earlier_answers(
    peer: Peer, circle: Circle, now_ms: float
) -> Iterator[tuple[Tally, list[SignedAnswer]]]:
    """Yield the open polls that the owner has answered with another key or in an earlier circle.

    A met pledge is among them while an earlier key's promise is yet to be carried out.
    """
    if peer.id not in circle.members or not (circle.replaced or circle.continues):
        return
    owner = peer.circles.community(circle).member(peer.id)
    # The minutes of a continued circle still list a key that its continuation has dropped.
    if owner.key != peer.id or owner.standing == "removed":
        return
    earlier = owner.earlier
    continued = continued_circles(peer, circle)
    for tally in queries.in_circle(peer, circle, now_ms):
        if tally.state == OPEN and _takes_answers(peer, tally, now_ms):
            before = _earlier_polls(peer, continued, tally, now_ms)
            originals = [each for each in before if _is_asked_again(each, tally)]
            given = _last_answers(originals, [*earlier, peer.id], tally.poll)
            given |= _last_answers([tally], earlier, tally.poll)
            if personal := [each for each in given.values() if each.is_personal]:
                yield tally, personal
        elif earlier and (promises := _promises_in_met(peer, tally, earlier, now_ms)):
            yield tally, promises


def _promises_in_met(
    peer: Peer, tally: Tally, keys: Sequence[FeedId], now_ms: float
) -> list[SignedAnswer]:
    """Return the unfulfilled answer of some keys to a met pledge, if the owner can repeat it."""
    if tally.verdict is None or tally.verdict.name != MET:
        return []
    if not any(answer.author in keys for answer in tally.count.answers):
        return []
    last_answers = _last_answers([tally], keys, tally.poll).values()
    promises = [answer for answer in last_answers if answer.is_personal and not answer.is_done]
    return promises if seats.refusal_of(peer, tally, now_ms) is None else []


def _earlier_polls(
    peer: Peer, continued: Sequence[Circle], new: Tally, now_ms: float
) -> list[Tally]:
    """Return what a poll may repeat in the circles that its own continues, the oldest first."""
    found: list[Tally] = []
    for old in reversed(continued):
        polls = queries.similar_in(peer, old, new) + queries.in_circle(peer, old, now_ms)
        found += sorted(polls, key=lambda each: each.poll.statement.received_no)
    return found


def _takes_answers(peer: Peer, tally: Tally, now_ms: float) -> bool:
    """Return whether a poll is open to the owner. A slot is held beyond a sign-up's deadline."""
    poll = tally.poll
    refusal = seats.refusal_of(peer, tally, now_ms)
    if poll.kind.traits.has_slots and refusal in (None, "late"):
        return bool(poll.starts) or not queries.is_overdue(poll, now_ms - STALE_MS)
    return refusal is None and not queries.is_overdue(poll, now_ms)


def _is_asked_again(old: Tally, new: Tally) -> bool:
    """Return whether a poll asks the same as one that was left open in the continued circle."""

    def subject(tally: Tally) -> object:
        return tally.poll.kind, tally.poll.unit, tally.poll.origin

    if old.state != OPEN or old.withdrawal or subject(old) != subject(new):
        return False
    return (new.poll.title, new.poll.body) == (old.title, old.body)


def _last_answers(
    tallies: Sequence[Tally], keys: Sequence[FeedId], poll: Poll
) -> dict[str, SignedAnswer]:
    """Return the last answer of some keys for themselves and each guest, with a poll's indexes.

    A later poll wins over an earlier one. Within one, the answer that is dated last wins.
    """
    found: dict[str, SignedAnswer] = {}
    for tally in tallies:
        last = {
            (each.author, each.guest.casefold()): each
            for each in tally.messages.answers
            if each.author in keys and not each.statement.is_silenced
        }
        for each in sorted(last.values(), key=lambda each: each.statement.claimed_ms):
            found[each.guest.casefold()] = _carried(_still_held(each, tally), tally.poll, poll)
    return found


def _still_held(answer: SignedAnswer, tally: Tally) -> SignedAnswer:
    """Return an answer without the slots that others have taken since it stopped counting."""
    is_counted = any(each.statement == answer.statement for each in tally.count.answers)
    if not tally.poll.kind.traits.has_slots or answer.vote is None or is_counted:
        return answer
    free = queries.free_places(tally)
    slots = tuple(slot for slot in answer.vote.choices if free[slot])
    return replace(answer, vote=replace(answer.vote, choices=slots) if slots else None)


def _carried(answer: SignedAnswer, old: Poll, new: Poll) -> SignedAnswer:
    """Return an answer to ``old`` as one to ``new``, for the options that both have."""
    if old.key == new.key or answer.vote is None:
        return answer
    moved = shared_slots(old, new) if new.kind.traits.has_slots else _shared_options(old, new)
    choices = tuple(sorted({moved[each] for each in answer.vote.choices if each in moved}))
    maybe = tuple(sorted({moved[each] for each in answer.vote.maybe if each in moved}))
    is_valid = bool(choices) or (new.kind.traits.has_dates and bool(moved))
    vote = replace(answer.vote, choices=choices, maybe=maybe) if is_valid else None
    return replace(answer, vote=vote, saw=None)


def _shared_options(old: Poll, new: Poll) -> dict[int, int]:
    indexes = {option: index for index, option in enumerate(_options(new))}
    return {was: indexes[each] for was, each in enumerate(_options(old)) if each in indexes}


def _options(poll: Poll) -> list[Hashable]:
    """Return what identifies each option of a poll."""
    if poll.kind.traits.has_dates:
        return [(start, poll.end_of(index)) for index, start in enumerate(poll.times)]
    return [*poll.options]


def _repeats_in(
    tally: Tally,
    given: Sequence[SignedAnswer],
    own: FeedId,
    replaced: Mapping[FeedId, FeedId],
    now_ms: float,
) -> Iterator[Repeat]:
    kind = tally.poll.kind
    if kind.traits.has_slots:
        yield from _slot_repeats(tally, given, own, now_ms)
        return
    if queries.own_answer(tally, own) is not None:
        return
    for each in given:
        if each.vote and (not kind.traits.is_on_board or is_live_claim(tally, each, now_ms)):
            named = dict.fromkeys(replaced.get(feed, feed) for feed in each.vote.companions)
            vote = replace(each.vote, companions=tuple(feed for feed in named if feed != own))
            yield Repeat(tally, replace(each, vote=vote), None)


def is_live_claim(tally: Tally, answer: SignedAnswer, now_ms: float) -> bool:
    """Return whether an answer takes a task that is not done, and has not lapsed."""
    is_taken = rota.slots_of(answer) == {board.STATUSES.index(board.TAKEN)}
    is_recent = now_ms < board.time_of(answer.statement) + board.CLAIM_MS
    return is_taken and is_recent and board.task_of(tally, now_ms).status != board.DONE


def _slot_repeats(
    tally: Tally, given: Sequence[SignedAnswer], own: FeedId, now_ms: float
) -> Iterator[Repeat]:
    """Add the slots that are still free to the owner's, unless the owner has had them since."""
    free = queries.free_places(tally)
    begun = rota.begun(tally.poll, now_ms)
    mine = [each for each in tally.messages.answers if each.author == own]
    for each in given:
        since = [e for e in mine if e.guest.casefold() == each.guest.casefold()]
        wanted = rota.slots_of(each).difference(begun, *map(_slots_had, since))
        if added := {slot for slot in wanted if free[slot]}:
            for slot in added:
                free[slot] -= 1
            last = since[-1] if since else None
            vote = Vote(tuple(sorted(added | rota.slots_of(last))))
            yield Repeat(tally, replace(last or each, vote=vote), last)


def _slots_had(answer: SignedAnswer) -> set[int]:
    """Return the slots that an answer took, including those that its author gave up by leaving."""
    return rota.slots_of(answer).union(answer.lapsed)
