"""How pages and commands present each kind of poll. ``kinds.py`` has how each kind behaves."""

from functools import cache
from typing import assert_never

import msgspec

from lichen.apps.circles.kinds import Kind
from lichen.words import N_, Phrase


class KindTexts(msgspec.Struct, frozen=True, kw_only=True):
    """The words and the icon of a kind. There are no defaults, so a new kind states each."""

    name: Phrase
    purpose: Phrase
    """A few words that help to choose this kind in the form for a new poll."""
    icon: str
    position: int
    """The kind's place among those that the form for a new poll offers."""
    labels: tuple[Phrase, ...]
    """The label of each fixed option, in order; empty if the asker writes the options."""
    options_flag: str | None
    """The flag of ``poll create`` that gives its options; None if they are fixed."""
    answer_usage: str
    """The arguments of ``poll answer``, as a hint shows them."""


@cache
def texts_of(kind: Kind) -> KindTexts:
    """Return the texts of a kind."""
    match kind:
        case Kind.PROPOSAL:
            return KindTexts(
                name=N_("Proposal"),
                purpose=N_("Agree or disagree"),
                icon="check",
                position=2,
                labels=(N_("I agree"), N_("I disagree"), N_("I abstain"), N_("Veto")),
                options_flag=None,
                answer_usage="agree|disagree|abstain|veto [--reason TEXT]",
            )
        case Kind.CHOICE:
            return KindTexts(
                name=N_("Choice"),
                purpose=N_("Pick one option"),
                icon="sliders",
                position=3,
                labels=(),
                options_flag="--option",
                answer_usage="OPTION",
            )
        case Kind.DATE:
            return KindTexts(
                name=N_("Finding a date"),
                purpose=N_("Who can when?"),
                icon="calendar",
                position=1,
                labels=(),
                options_flag="--date",
                answer_usage="NUMBER... [--maybe NUMBER]",
            )
        case Kind.PLEDGE:
            return KindTexts(
                name=N_("Pledge"),
                purpose=N_("I will if others do"),
                icon="pledge",
                position=5,
                labels=(),
                options_flag="--steps",
                answer_usage="STEP [--with WHO]",
            )
        case Kind.SIGN_UP:
            return KindTexts(
                name=N_("Sign-up"),
                purpose=N_("Shifts, or things to bring"),
                icon="people",
                position=4,
                labels=(),
                options_flag="--slot",
                answer_usage="SLOT...",
            )
        case Kind.TASK:
            return KindTexts(
                name=N_("Task"),
                purpose=N_("For whoever takes it"),
                icon="leaf",
                position=6,
                labels=(N_("Still needed"), N_("I will do it"), N_("Done")),
                options_flag=None,
                answer_usage="needed|take|done",
            )
        case _:
            assert_never(kind)
