"""A tap on a card: it changes one option of the owner's answer, and keeps the rest.

A *card* is the form that shows a poll's options as buttons; ``pages/card.py`` reads it into a
``Tap``. A published answer always replaces the whole earlier one. So the tap is merged with the
last answer of the *owner*, the person whose peer this is, and given to ``actions.answer``.

A *sign-up* has slots to take. A *pledge* is a promise to act if enough others do. A *correction*
rewords a poll. The base class ``Hidden`` keeps private texts out of a ``repr``.
"""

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
    """What the owner wants to change about their answer. What is None stays as it is."""

    key: MsgId
    """The poll that the card showed.

    A version with other dates or slots may have replaced it since.
    """
    saw: str
    """The id of the correction whose wording the card showed; "" for the original wording."""
    choices: Sequence[int] | None = None
    """The indexes that replace all earlier ones. An empty list says that no date suits."""
    add: int | None = None
    """A date or a slot to accept besides the others."""
    maybe: int | None = None
    """A date to accept only "if need be"."""
    drop: int | None = None
    """A date or a slot to give up. In a pledge, any value withdraws the answer."""
    amount: str = ""
    """For a pledge of amounts, how much the owner gives, as typed."""
    reason: str | None = None
    companions: Sequence[FeedId] | None = None
    """For a pledge, the people without whom the owner does not take part."""
    ask_back: bool = False
    """Raise ``actions.CompletingError`` if the amount would complete the pledge, so that the page
    can ask whether it is meant.
    """


async def perform(peer: Peer, tap: Tap) -> api.Done:
    """Publish the answer that results from a tap, unless nothing changes. Raises ApiError."""
    # Each tap builds on the one before, so without a lock two quick taps would read the same
    # answer, and one would be lost. The actions take ``peer.circles.lock`` themselves, so this has
    # to be another lock.
    async with peer.lock("circles.tap"):
        await actions.check_own_answers_indexed(peer)
        tally = await queries.open_tally(peer, tap.key)
        poll = tally.poll
        # The poll itself was withdrawn. This comes first, so that giving up a slot is refused too.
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
        # The tap must be on the present options and wording. Otherwise its index could mean another
        # date, or the owner would answer a text that they have not seen. Giving up a pledge or a
        # slot, above, agrees to nothing, and is spared this check. ``seen`` is the version that the
        # card showed, and ``poll`` the current one. A version that only has a new asker has the
        # same options, and passes.
        seen = tally.versions.get(tap.key, poll)
        if not seen.has_options_of(poll) or tap.saw != (tally.correction_key or ""):
            raise ApiError("refused", CHANGED)
        return await actions.answer(peer, _request(tally, tap, queries.own_answer(tally, peer.id)))


def _request(tally: Tally, tap: Tap, last: SignedAnswer | None) -> api.AnswerPoll:
    """Return the whole answer that results from applying a tap to the owner's ``last`` one."""
    old_vote = last.vote if last and last.vote else Vote()
    choices = {*old_vote.choices}
    # These are the dates that are accepted only "if need be".
    maybe = {*old_vote.maybe}
    if tap.choices is not None:
        choices = {*tap.choices}
        maybe = set()
    # An answer is *omitted* if whoever closes the poll has promised not to count it, so that its
    # author can answer in another circle. The card shows none of its options, so they must not come
    # back unseen.
    elif last is not None and tally.is_omitted(last) and {tap.add, tap.maybe, tap.drop} != {None}:
        choices = set()
        maybe = set()
    if tap.add is not None:
        choices.add(tap.add)
        maybe.discard(tap.add)
    if tap.maybe is not None:
        maybe.add(tap.maybe)
        choices.discard(tap.maybe)
    is_same = choices == {*old_vote.choices}
    # A reason is the text beside an answer. That of a vote argues for its option, so it is dropped
    # when the option changes. In a date poll, a pledge or a sign-up (``keeps_reason``) it is a
    # remark on taking part, and stays unless the tap turns "none" into "some" or the reverse.
    takes_part_as_before = bool(choices) == bool(old_vote.choices)
    still_fits = is_same or (tally.poll.kind.traits.keeps_reason and takes_part_as_before)
    reason = last.reason if last and still_fits else ""
    return api.AnswerPoll(
        tap.key,
        choices=[index for index in choices if index != tap.drop],
        maybe=[index for index in maybe if index != tap.drop],
        amount=tap.amount,
        companions=[*(old_vote.companions if tap.companions is None else tap.companions)],
        reason=reason if tap.reason is None else tap.reason,
        # A pledge stays marked as carried out unless the tap picks another option.
        done=last is not None and last.is_done and is_same,
        saw=tap.saw,
        ask_back=tap.ask_back,
    )
