"""Giving up some slots of a sign-up: the method ``polls.giveUp``, which cards use too.

Only the latest answer of a person, or of one of their guests, counts. So a slot is given up by a
new answer that lists the remaining ones, or by a withdrawal if none remains.

The *owner* is the person whose peer this is, and a *guest* is somebody without a peer for whom they
sign up. A *shift* is a slot with a date.
"""

from lichen.apps.circles import api, queries, rota
from lichen.apps.circles.content import SignedAnswer
from lichen.apps.circles.input import parse_choices
from lichen.apps.circles.polls.actions import (
    check_not_begun,
    check_numbering,
    now_ms,
    own_guest,
    publish_answer,
)
from lichen.apps.circles.polls.keep import keep_slots
from lichen.sdk import ApiError, Peer
from lichen.words import N_


async def give_up(peer: Peer, request: api.GiveUp) -> api.Done:
    """Publish the owner's answer without some slots.

    This also works after the deadline, so that others learn of the free place. A slot that the
    owner does not have is ignored, so the request can be repeated. A shift that has begun is
    refused, since readers would ignore the change.
    """
    async with peer.circles.lock:
        tally = await queries.open_tally(peer, request.id)
        now = now_ms()
        poll = tally.poll
        if not poll.kind.traits.has_slots:
            raise ApiError("usage", N_("This question is not a sign-up."))
        if not request.choices:
            raise ApiError("usage", N_("Choose one of the options."))
        # If the slots have changed since the caller saw them, a number could mean another slot.
        check_numbering(tally, request.id, request.choices)
        chosen = {*parse_choices(poll, request.choices, now)}
        # A slot that the owner had with an old key, or in an earlier circle, does not count here.
        # Home offers it under "Keep my answers" until they have had it here. So it is taken first,
        # and then freed. The tally is read again to include that answer. ``keep_slots`` returns the
        # ids of what it has published, which is nothing unless one of the chosen slots is on offer
        # there.
        kept_ids = [] if request.guest else await keep_slots(peer, tally, chosen, now)
        if kept_ids:
            tally = await queries.open_tally(peer, request.id)
        guest = own_guest(tally, peer.id, request.guest)
        last_answer = queries.own_answer(tally, peer.id, guest)
        held = rota.slots_of(last_answer)
        freed = held & chosen
        if last_answer is None or not freed:
            return api.Done(poll.key, kept_ids)
        check_not_begun(poll, freed)
        # The vote is None, which is a withdrawal, if no slot remains.
        vote = rota.vote_for(poll, held - freed, last_answer, now)
        # ``saw`` names the wording that was answered. It stays, since giving up a slot does not
        # answer a newer correction.
        new_answer = SignedAnswer(
            poll.statement,
            vote,
            guest=last_answer.guest,
            reason=last_answer.reason,
            saw=last_answer.saw,
        )
        done = await publish_answer(peer, tally, new_answer, last_answer)
        return api.Done(done.id, [*kept_ids, *done.messages])
