"""Giving up some slots of a sign-up."""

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
    """Publish the owner's answer without some slots. This also works after the deadline."""
    async with peer.circles.lock:
        tally, now = await queries.open_tally(peer, request.id), now_ms()
        poll = tally.poll
        if not poll.kind.traits.has_slots:
            raise ApiError("usage", N_("This question is not a sign-up."))
        if not request.choices:
            raise ApiError("usage", N_("Choose one of the options."))
        check_numbering(tally, request.id, request.choices)
        chosen = {*parse_choices(poll, request.choices, now)}
        # An earlier slot is offered until the owner has had it, so it is kept before it is freed.
        kept = [] if request.guest else await keep_slots(peer, tally, chosen, now)
        if kept:
            tally = await queries.open_tally(peer, request.id)
        guest = own_guest(tally, peer.id, request.guest)
        last = queries.own_answer(tally, peer.id, guest)
        held = rota.slots_of(last)
        freed = held & chosen
        if last is None or not freed:
            return api.Done(poll.key, kept)
        check_not_begun(poll, freed)
        vote = rota.vote_for(poll, held - freed, last, now)
        new = SignedAnswer(poll.statement, vote, last.guest, last.reason, saw=last.saw)
        done = await publish_answer(peer, tally, new, last)
        return api.Done(done.id, [*kept, *done.messages])
