"""The kinds of poll, and the table of their traits.

A *poll* is a question that is asked in a circle (people who decide together) or outside one. Its
*close* is the message that ends it and lists the counted answers. A circle's *steward* keeps its
record of members. A circle can have a *seat* in a wider circle, which one or two *delegates* hold.
A poll of the wider circle is *passed down* by asking a copy of it in the seated circle.

    proposal   agree, disagree, abstain or veto ("block")
    choice     pick one of the asker's options
    date       say which of some dates suit
    pledge     promise to act if enough others do; each option, or *step*, is such a total
    sign-up    take *slots*, such as jobs or shifts
    task       a job on the circle's *board*, a list from which forgotten tasks fade

No code or template compares a kind with a particular one. It reads a trait, or has a ``match`` that
ends in ``assert_never``. So mypy names every place that has to decide about a new kind.

All peers must count alike, so a trait that parsing or counting reads is part of the protocol.
"""

from enum import StrEnum
from functools import cached_property
from typing import Literal, assert_never

import msgspec


class Traits(msgspec.Struct, frozen=True, kw_only=True):
    """What holds for all polls of a kind. There are no defaults, so a new kind states each."""

    details_type: str
    """The ``details.type`` of the kind's polls and answers. Patchbay's schema has some of them."""

    # Options
    fixed_options: tuple[str, ...]
    """The options of every poll of the kind; empty if the asker writes them."""
    has_dates: bool
    """The options are dates to choose from. ``Poll.numbers`` has their times."""
    has_steps: bool
    """The options are totals at which people will act. ``Poll.numbers`` has them, in ``unit``."""
    has_slots: bool
    """The options are places to take and give up. ``Poll.numbers`` has the people needed."""

    # Answers
    is_vote: bool
    """An answer is a vote, so a seat's delegates have one between them instead of one each."""
    is_promise: bool
    """An answer can commit its author to act, so it does not matter how many have answered."""
    takes_several: bool
    """An answer can have several options."""
    takes_maybe: bool
    """An answer can accept options "if need be"."""
    takes_guests: bool
    """A person can also answer for named guests, who need no identity of their own."""
    takes_companions: bool
    """An answer can depend on certain people taking part."""
    asks_reason: bool
    """The poll's page has a field for the reason of an answer."""
    keeps_reason: bool
    """A reason is a remark on taking part, so it stays when a tap changes the options."""

    # Its end
    has_deadline: bool
    closer: Literal["steward", "asker"] | None
    """Who closes the poll in a circle; outside one, the asker does. None if nobody does.

    A passed-down copy is closed by its circle's steward, whatever this says.
    """
    has_pass_rule: bool
    """The poll passes or fails by a rule and a quorum, and an answer can be a veto."""
    can_join_late: bool
    """The poll takes answers after its deadline and its close. They do not alter the verdict."""
    is_on_board: bool
    """The poll is listed on the board, instead of among the open and closed polls."""

    # Changes and copies
    keeps_original: bool
    """What is decided is the original wording, even if the asker corrects it.

    The correction is shown in its place only while all answers, except the corrector's own, are
    known to have been given to the corrected wording.
    """
    can_be_replaced: bool
    """A new version of the poll can carry its answers over.

    The steward needs that to take over the poll of an asker who has left.
    """
    can_change_options: bool
    """The asker can publish a version with other options. It needs ``can_be_replaced``."""
    can_pass_down: bool
    """Circles with a seat can answer a copy of the poll, and report their totals.

    It needs a ``closer``, since a report names the close of the copy.
    """
    is_asked_again: bool
    """A deputy who takes the steward's place by starting a new circle repeats the poll there.

    That is not done for a poll that spans several circles, or whose dates have all passed.
    """

    @property
    def has_targets(self) -> bool:
        """Return whether each option has a total to reach."""
        return self.has_steps or self.has_slots

    @property
    def takes_times(self) -> bool:
        """Return whether typed options can have dates, which the asker confirms in a preview."""
        return self.has_dates or self.has_slots


class Kind(StrEnum):
    """A kind of poll. Its value is its name in commands, methods and forms."""

    PROPOSAL = "proposal"
    CHOICE = "choice"
    DATE = "date"
    PLEDGE = "pledge"
    SIGN_UP = "sign-up"
    TASK = "task"

    @cached_property
    def traits(self) -> Traits:
        """Return the traits of this kind."""
        return _traits_of(self)


NAMES = tuple(kind.value for kind in Kind)


def kind_named(name: str) -> Kind | None:
    """Return the kind with exactly this name, or None."""
    return Kind(name) if name in NAMES else None


def _traits_of(kind: Kind) -> Traits:
    match kind:
        case Kind.PROPOSAL:
            return Traits(
                details_type="proposal",
                fixed_options=("agree", "disagree", "abstain", "block"),
                has_dates=False,
                has_steps=False,
                has_slots=False,
                is_vote=True,
                is_promise=False,
                takes_several=False,
                takes_maybe=False,
                takes_guests=False,
                takes_companions=False,
                asks_reason=True,
                keeps_reason=False,
                has_deadline=True,
                closer="steward",
                has_pass_rule=True,
                can_join_late=False,
                is_on_board=False,
                keeps_original=True,
                can_be_replaced=False,
                can_change_options=False,
                can_pass_down=True,
                is_asked_again=True,
            )
        case Kind.CHOICE:
            return Traits(
                details_type="chooseOne",
                fixed_options=(),
                has_dates=False,
                has_steps=False,
                has_slots=False,
                is_vote=True,
                is_promise=False,
                takes_several=False,
                takes_maybe=False,
                takes_guests=False,
                takes_companions=False,
                asks_reason=True,
                keeps_reason=False,
                has_deadline=True,
                closer="steward",
                has_pass_rule=False,
                can_join_late=False,
                is_on_board=False,
                keeps_original=True,
                can_be_replaced=False,
                can_change_options=False,
                can_pass_down=True,
                is_asked_again=True,
            )
        case Kind.DATE:
            return Traits(
                details_type="meetingTime",
                fixed_options=(),
                has_dates=True,
                has_steps=False,
                has_slots=False,
                is_vote=False,
                is_promise=False,
                takes_several=True,
                takes_maybe=True,
                takes_guests=False,
                takes_companions=False,
                asks_reason=True,
                keeps_reason=True,
                has_deadline=True,
                closer="asker",
                has_pass_rule=False,
                can_join_late=False,
                is_on_board=False,
                keeps_original=False,
                can_be_replaced=True,
                can_change_options=True,
                can_pass_down=True,
                is_asked_again=True,
            )
        case Kind.PLEDGE:
            return Traits(
                details_type="pledge",
                fixed_options=(),
                has_dates=False,
                has_steps=True,
                has_slots=False,
                is_vote=False,
                is_promise=True,
                takes_several=False,
                takes_maybe=False,
                takes_guests=False,
                takes_companions=True,
                asks_reason=True,
                keeps_reason=True,
                has_deadline=True,
                closer="asker",
                has_pass_rule=False,
                can_join_late=True,
                is_on_board=False,
                keeps_original=True,
                can_be_replaced=True,
                can_change_options=False,
                can_pass_down=True,
                is_asked_again=False,
            )
        case Kind.SIGN_UP:
            return Traits(
                details_type="signUp",
                fixed_options=(),
                has_dates=False,
                has_steps=False,
                has_slots=True,
                is_vote=False,
                is_promise=True,
                takes_several=True,
                takes_maybe=False,
                takes_guests=True,
                takes_companions=False,
                asks_reason=False,
                keeps_reason=True,
                has_deadline=True,
                closer=None,
                has_pass_rule=False,
                can_join_late=False,
                is_on_board=False,
                keeps_original=False,
                can_be_replaced=True,
                can_change_options=True,
                can_pass_down=False,
                is_asked_again=True,
            )
        case Kind.TASK:
            return Traits(
                details_type="task",
                fixed_options=("needed", "taken", "done"),
                has_dates=False,
                has_steps=False,
                has_slots=False,
                is_vote=False,
                is_promise=True,
                takes_several=False,
                takes_maybe=False,
                takes_guests=False,
                takes_companions=False,
                asks_reason=False,
                keeps_reason=False,
                has_deadline=False,
                closer=None,
                has_pass_rule=False,
                can_join_late=False,
                is_on_board=True,
                keeps_original=False,
                can_be_replaced=False,
                can_change_options=False,
                can_pass_down=False,
                is_asked_again=False,
            )
        case _:
            assert_never(kind)
