"""Repeating the answers of an earlier key, and those given before a circle was continued.

The *owner* of this peer loses answers in two cases. The steward admits their new key in place of an
old one, whose answers stop counting. Or the circle is *continued* as a new one, which asks the open
polls again. A close may list only its members' answers to its own poll, so an answer cannot carry
over: the owner *keeps* it by signing it again. Home lists what ``repeats`` finds, and "Keep my
answers" calls ``keep_answers``.

What is left to repeat follows from the messages, so a call can be repeated. As for a typed answer,
``seats.refusal_of`` applies, so that keeping cannot cast a vote that the owner could not cast by
hand. The exception is that a slot can be kept after the deadline.

A sign-up has *slots* to take, which in a rota (``poll.starts``) are shifts. A person can also take
them for *guests*, each with an answer of its own; the guest "" is the person themselves.

The *minutes* are the steward's record of members. An *original* is the old circle's poll that a new
one asks again. A *task* is a job on the circle's board, and a *claim* is the answer "I'll do it".

``tally.messages.answers`` has all answers, each author's in order, and a withdrawal has no
``vote``. ``tally.count`` has those that count, and ``tally.latest`` each member's latest, however
late. A poll is ``OPEN`` until it has a close, even after its deadline. A circle's *community* is
the circle together with its continuations, and knows each person's ``earlier`` keys.
"""

import asyncio
from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from lichen.apps.circles import api, board, queries, rota
from lichen.apps.circles.content import Poll, SignedAnswer, Vote, time_of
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
    """An answer to publish. The fields are the arguments of ``actions.publish_answer``."""

    tally: Tally
    answer: SignedAnswer
    last: SignedAnswer | None
    """The last answer of the owner's present key for the same guest; None if there is none."""


async def keep_answers(peer: Peer, request: api.KeepAnswers) -> api.Done:
    """Publish the answers that are left to repeat in a circle."""
    async with peer.circles.lock:
        await folded(peer)
        circle = await peer.circles.find(request.circle)
        community = await asyncio.to_thread(peer.circles.community, circle)
        if not community.member(peer.id).earlier and circle.continues is None:
            problem = N_("You were not admitted to this circle in place of an earlier identity.")
            raise ApiError("refused", problem, N_("Ask its steward."))
        published_ids = []
        for repeat in await asyncio.to_thread(repeats, peer, circle, actions.now_ms()):
            published_ids += (await actions.publish_answer(peer, *repeat)).messages
        return api.Done(circle.id, published_ids)


async def keep_slots(peer: Peer, tally: Tally, slots: set[int], now_ms: float) -> list[MsgId]:
    """Repeat the owner's earlier answer to a sign-up, if that would add one of ``slots``.

    Returns the ids of the published messages. The caller holds ``peer.circles.lock``.

    ``slots.py`` calls this before it gives up slots. A slot that was never had under the present
    key or in the new circle would otherwise go on being offered for keeping.
    """
    pending = await asyncio.to_thread(repeats, peer, tally.circle, now_ms) if tally.circle else []
    for repeat in pending:
        # A repeat also lists the slots that the owner has here already, which need no keeping.
        added = rota.slots_of(repeat.answer) - rota.slots_of(repeat.last)
        if repeat.tally.poll.key == tally.poll.key and added & slots:
            return [*(await actions.publish_answer(peer, *repeat)).messages]
    return []


def repeats(peer: Peer, circle: Circle, now_ms: float) -> list[Repeat]:
    """Return the owner's earlier answers that are left to repeat. Thread-safe."""
    earlier_answers = [*_earlier_answers(peer, circle, now_ms)]
    replaced = peer.circles.community(circle).replaced if earlier_answers else {}
    return [
        repeat
        for tally, answers in earlier_answers
        for repeat in _repeats_in(tally, answers, peer.id, replaced, now_ms)
    ]


def lost_slots(peer: Peer, circle: Circle, now_ms: float) -> Iterator[tuple[Tally, int, Statement]]:
    """Yield each slot that the owner had before a continuation, and that others have filled.

    Each comes as the sign-up, the slot's index, and the answer for it that arrived last. A slot
    that the owner has had again since is left out.

    Activity tells the owner of these, since they would otherwise vanish from Home without a word.
    """
    if not circle.continues:
        return
    for tally, earlier_answers in _earlier_answers(peer, circle, now_ms):
        if not tally.poll.kind.traits.has_slots:
            continue
        own_answers = (answer for answer in tally.messages.answers if answer.author == peer.id)
        held_before = {slot for answer in earlier_answers for slot in rota.slots_of(answer)}
        free_places = queries.free_places(tally)
        for slot in sorted(held_before.difference(*map(_slots_had, own_answers))):
            takers = [
                answer.statement for answer in tally.latest.answers if slot in rota.slots_of(answer)
            ]
            # A slot can need several people. It is not lost while it has a free place.
            if takers and not free_places[slot]:
                yield tally, slot, max(takers, key=lambda statement: statement.received_no)


def _earlier_answers(
    peer: Peer, circle: Circle, now_ms: float
) -> Iterator[tuple[Tally, list[SignedAnswer]]]:
    """Yield the open polls that the owner has answered with another key or in an earlier circle.

    Each comes with those answers, one for each guest, in the indexes of its own options. A met
    pledge is among them while an earlier key's promise is yet to be carried out.
    """
    # Nothing can be left to repeat unless the circle has replaced a key, or continues another.
    if peer.id not in circle.members or not (circle.replaced or circle.continues):
        return
    owner = peer.circles.community(circle).member(peer.id)
    # This key was replaced or removed. The minutes of a continued circle still list a key that its
    # continuation has dropped, so the check of ``members`` above is not enough.
    if owner.key != peer.id or owner.standing == "removed":
        return
    earlier_keys = owner.earlier
    continued = continued_circles(peer, circle)
    for tally in queries.in_circle(peer, circle, now_ms):
        if tally.state == OPEN and _takes_answers(peer, tally, now_ms):
            candidates = _earlier_polls(peer, continued, tally, now_ms)
            originals = [old for old in candidates if _is_asked_again(old, tally)]
            by_guest = _last_answers(originals, [*earlier_keys, peer.id], tally.poll)
            # An earlier key's answer to this very poll wins over any answer to an original.
            by_guest |= _last_answers([tally], earlier_keys, tally.poll)
            # Withdrawals, and a delegate's reports of totals, are not repeated.
            if personal := [answer for answer in by_guest.values() if answer.is_personal]:
                yield tally, personal
        elif earlier_keys and (promises := _promises_in_met(peer, tally, earlier_keys, now_ms)):
            yield tally, promises


def _promises_in_met(
    peer: Peer, tally: Tally, keys: Sequence[FeedId], now_ms: float
) -> list[SignedAnswer]:
    """Return the unfulfilled answer of ``keys`` to a met pledge, if the owner can repeat it.

    A pledge is a promise to act if enough others do. It takes answers even after its close, so the
    new key can take the old one's part.
    """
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
    """Return the polls of the ``continued`` circles that ``new`` may repeat, the oldest first.

    ``continued`` has the latest circle first.
    """
    tallies: list[Tally] = []
    for old in reversed(continued):
        # ``in_circle`` leaves out polls that have been finished for about a month. ``similar_in``
        # finds the likely originals among these too.
        polls = queries.similar_in(peer, old, new) + queries.in_circle(peer, old, now_ms)
        tallies += sorted(polls, key=lambda tally: tally.poll.statement.received_no)
    return tallies


def _takes_answers(peer: Peer, tally: Tally, now_ms: float) -> bool:
    """Return whether the owner can still repeat an answer to a poll.

    A slot is held beyond a sign-up's deadline. So a shift can be kept until it begins
    (``_slot_repeats`` checks that), and a slot without a date for ``STALE_MS``, about a month,
    after the deadline.
    """
    poll = tally.poll
    refusal = seats.refusal_of(peer, tally, now_ms)
    if poll.kind.traits.has_slots and refusal in (None, "late"):
        return bool(poll.starts) or not queries.is_overdue(poll, now_ms - STALE_MS)
    return refusal is None and not queries.is_overdue(poll, now_ms)


def _is_asked_again(old: Tally, new: Tally) -> bool:
    """Return whether ``new`` asks the same as ``old``, which was left open in an earlier circle.

    ``new`` must have been asked in the latest wording of ``old``, title and description.
    """

    def subject(tally: Tally) -> object:
        # ``unit`` is what a pledge of amounts measures, such as "EUR". ``origin`` is the wider
        # circle's poll, if this one was passed down from there.
        return tally.poll.kind, tally.poll.unit, tally.poll.origin

    if old.state != OPEN or old.withdrawal or subject(old) != subject(new):
        return False
    return (new.poll.title, new.poll.body) == (old.title, old.body)


def _last_answers(
    tallies: Sequence[Tally], keys: Sequence[FeedId], poll: Poll
) -> dict[str, SignedAnswer]:
    """Return the last answer of ``keys`` by guest, with the indexes of the options of ``poll``.

    A later one of ``tallies`` wins over an earlier one. Within one, the answer that is dated last
    wins. Silenced answers, such as those after a removal for good, are ignored.
    """
    by_guest: dict[str, SignedAnswer] = {}
    for tally in tallies:
        last_by_person = {
            (answer.author, answer.guest.casefold()): answer
            for answer in tally.messages.answers
            if answer.author in keys and not answer.statement.is_silenced
        }
        for answer in sorted(
            last_by_person.values(), key=lambda answer: answer.statement.claimed_ms
        ):
            by_guest[answer.guest.casefold()] = _carried(
                _still_held(answer, tally), tally.poll, poll
            )
    return by_guest


def _still_held(answer: SignedAnswer, tally: Tally) -> SignedAnswer:
    """Return an answer without the slots that others have taken since it stopped counting.

    The answer of a replaced key does not count, so its slots show as free. One that still counts
    fills its own places, which is why it is not checked against the free ones.
    """
    is_counted = any(counted.statement == answer.statement for counted in tally.count.answers)
    if not tally.poll.kind.traits.has_slots or answer.vote is None or is_counted:
        return answer
    free_places = queries.free_places(tally)
    slots = tuple(slot for slot in answer.vote.choices if free_places[slot])
    return replace(answer, vote=replace(answer.vote, choices=slots) if slots else None)


def _carried(answer: SignedAnswer, old: Poll, new: Poll) -> SignedAnswer:
    """Return an answer to ``old`` as one to ``new``, for the options that both have.

    If none of its options is left, it becomes a withdrawal, which is not repeated.
    """
    if old.key == new.key or answer.vote is None:
        return answer
    # ``shared_slots`` matches slots by their start and their label, as signed or as corrected.
    new_indexes = shared_slots(old, new) if new.kind.traits.has_slots else _shared_options(old, new)
    choices = tuple(
        sorted({new_indexes[index] for index in answer.vote.choices if index in new_indexes})
    )
    # These are the dates that were accepted only "if need be".
    maybe = tuple(
        sorted({new_indexes[index] for index in answer.vote.maybe if index in new_indexes})
    )
    # That no date suits is an answer too, as long as the polls have a date in common.
    is_valid = bool(choices) or (new.kind.traits.has_dates and bool(new_indexes))
    vote = replace(answer.vote, choices=choices, maybe=maybe) if is_valid else None
    # ``saw`` names a correction of the old poll, which the new one does not have.
    return replace(answer, vote=vote, saw=None)


def _shared_options(old: Poll, new: Poll) -> dict[int, int]:
    """Return the index in ``new`` of each option of ``old`` that it has too."""
    indexes = {option: index for index, option in enumerate(_option_identities(new))}
    return {
        old_index: indexes[option]
        for old_index, option in enumerate(_option_identities(old))
        if option in indexes
    }


def _option_identities(poll: Poll) -> list[Hashable]:
    """Return what identifies each option of a poll: its times if it is a date, else its text.

    Positions will not do, since a poll that is asked again drops the dates that have passed.
    """
    if poll.kind.traits.has_dates:
        return [(start, poll.end_of(index)) for index, start in enumerate(poll.times)]
    return [*poll.options]


def _repeats_in(
    tally: Tally,
    earlier_answers: Sequence[SignedAnswer],
    own_id: FeedId,
    replaced: Mapping[FeedId, FeedId],
    now_ms: float,
) -> Iterator[Repeat]:
    """Yield what is left to repeat of the owner's earlier answers to one poll.

    ``replaced`` has the newest key for each replaced one in the circle.
    """
    kind = tally.poll.kind
    if kind.traits.has_slots:
        yield from _slot_repeats(tally, earlier_answers, own_id, now_ms)
        return
    # Any answer of the present key, even a withdrawal, takes the place of the earlier ones.
    if queries.own_answer(tally, own_id) is not None:
        return
    for answer in earlier_answers:
        if answer.vote and (not kind.traits.is_on_board or is_live_claim(tally, answer, now_ms)):
            # A pledge can depend on companions, whose keys may have been replaced too.
            companions = dict.fromkeys(replaced.get(feed, feed) for feed in answer.vote.companions)
            vote = replace(
                answer.vote, companions=tuple(feed for feed in companions if feed != own_id)
            )
            yield Repeat(tally, replace(answer, vote=vote), None)


def is_live_claim(tally: Tally, answer: SignedAnswer, now_ms: float) -> bool:
    """Return whether an answer takes a task that is not done, and has not lapsed.

    Of the answers to a task, only such a claim is repeated.
    """
    # The options of a task are its statuses. A claim lapses after ``CLAIM_MS``, a week.
    is_taken = rota.slots_of(answer) == {board.STATUSES.index(board.TAKEN)}
    is_recent = now_ms < time_of(answer.statement) + board.CLAIM_MS
    return is_taken and is_recent and board.task_of(tally, now_ms).status != board.DONE


def _slot_repeats(
    tally: Tally, earlier_answers: Sequence[SignedAnswer], own_id: FeedId, now_ms: float
) -> Iterator[Repeat]:
    """Yield answers that add the owner's earlier slots to those that the owner has now.

    A slot is left out if it is full or has begun. So is one that the owner has had since, because
    they either still have it or have given it up.
    """
    free_places = queries.free_places(tally)
    begun = rota.begun(tally.poll, now_ms)
    own_answers = [answer for answer in tally.messages.answers if answer.author == own_id]
    for earlier in earlier_answers:
        guest = earlier.guest.casefold()
        answers_since = [answer for answer in own_answers if answer.guest.casefold() == guest]
        wanted = rota.slots_of(earlier).difference(begun, *map(_slots_had, answers_since))
        if added := {slot for slot in wanted if free_places[slot]}:
            for slot in added:
                free_places[slot] -= 1  # so that the owner's guests do not get the same place
            last = answers_since[-1] if answers_since else None
            # An answer replaces the last one for the same guest, so it has to list those slots too.
            vote = Vote(tuple(sorted(added | rota.slots_of(last))))
            yield Repeat(tally, replace(last or earlier, vote=vote), last)


def _slots_had(answer: SignedAnswer) -> set[int]:
    """Return the slots that an answer took, including those that its author gave up by leaving."""
    return rota.slots_of(answer).union(answer.lapsed)
