"""A tap on a card: it changes one option of the owner's answer, and keeps the rest."""

from collections.abc import Sequence
from typing import assert_never

from lichen.apps.circles import api, queries
from lichen.apps.circles.content import SignedAnswer, Vote
from lichen.apps.circles.kinds import Kind
from lichen.apps.circles.polls import actions, slots
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.wording import CANNOT_ANSWER, CHANGED
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Peer
from lichen.words import N_


class Tap(Hidden, frozen=True, kw_only=True):
    """What the owner wants of a poll in the version ``key``. What is None stays as it is."""

    key: MsgId
    saw: str
    choices: Sequence[int] | None = None
    add: int | None = None
    drop: int | None = None
    amount: str = ""
    reason: str | None = None
    companions: Sequence[FeedId] | None = None
    ask_back: bool = False


async def perform(peer: Peer, tap: Tap) -> api.Done:
    """Publish the answer that results from a tap, unless nothing changes. Raises ApiError."""
    async with peer.lock("circles.tap"):  # each tap builds on the one before
        tally = await queries.open_tally(peer, tap.key)
        poll = tally.poll
        if tally.withdrawal is not None:
            raise ApiError("refused", CANNOT_ANSWER["withdrawn"])
        if tap.drop is not None:
            match poll.kind:
                case Kind.PLEDGE:
                    return await actions.answer(peer, api.AnswerPoll(tap.key, withdraw=True))
                case Kind.SIGN_UP:
                    return await slots.give_up(peer, api.GiveUp(tap.key, [tap.drop]))
                case Kind.DATE:
                    pass  # the other dates are answered again
                case Kind.PROPOSAL | Kind.CHOICE | Kind.TASK:
                    raise ApiError("usage", N_("This question is not a sign-up."))
                case _:
                    assert_never(poll.kind)
        seen = tally.versions.get(tap.key, poll)
        if not seen.has_options_of(poll) or tap.saw != (tally.correction_key or ""):
            raise ApiError("refused", CHANGED)
        return await actions.answer(peer, _request(tally, tap, queries.own_answer(tally, peer.id)))


def _request(tally: Tally, tap: Tap, last: SignedAnswer | None) -> api.AnswerPoll:
    old = last.vote if last and last.vote else Vote()
    choices = {*old.choices}
    maybe = {*old.maybe}
    if tap.choices is not None:
        choices = {*tap.choices}
        maybe = set()
    if tap.add is not None:
        if last is not None and tally.is_omitted(last):  # the card shows none of its options
            choices = set()
            maybe = set()
        choices.add(tap.add)
    is_same = choices == {*old.choices}
    # The reason for a vote argues for its option. Any other is a remark on taking part.
    still_fits = is_same or (
        tally.poll.kind.traits.keeps_reason and bool(choices) == bool(old.choices)
    )
    reason = last.reason if last and still_fits else ""
    return api.AnswerPoll(
        tap.key,
        choices=[each for each in choices if each != tap.drop],
        maybe=[each for each in maybe if each != tap.drop],
        amount=tap.amount,
        companions=[*(old.companions if tap.companions is None else tap.companions)],
        reason=reason if tap.reason is None else tap.reason,
        done=last is not None and last.is_done and is_same,
        saw=tap.saw,
        ask_back=tap.ask_back,
    )
