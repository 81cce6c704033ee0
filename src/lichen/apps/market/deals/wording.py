"""The texts about deals that pages and commands share.

A ``Case`` is a deal as the owner of this peer sees it. Every deal has a ``state``, which says what
both parties have signed. One within a circle also has a simpler ``stage``, since nobody waits for a
receipt there. ``N_`` marks a text that ``Words`` translates when it is shown.
"""

from datetime import date

from lichen.apps.market.deals.api import Case
from lichen.apps.market.offers.wording import GONE
from lichen.words import N_, Phrase, Words

STATES = {
    "asked": N_("Not agreed yet"),
    "agreed": N_("Agreed"),
    "claimed": N_("Handover not confirmed yet"),
    "disputed": N_("Handover disputed"),
    "lent": N_("On loan"),
    "returning": N_("Return not confirmed yet"),
    "done": N_("Completed"),
    "cancelled": N_("Cancelled"),
}
STAGES = {"gone": GONE, "done": STATES["done"]}
"""The stages that are shown in place of a deal's state.

``gone``: the offer is unlisted or closed.
"""
SECTIONS = {
    "asked": N_("Requests"),
    "promises": N_("Promises"),
    "borrowed": N_("Borrowed"),
    "lent": N_("Lent"),
    "witnessed": N_("As a witness"),
    "past": N_("Earlier deals"),
}
"""The heading of each list on “My deals”, by ``Case.section``."""
STEP_LABELS = {
    "accept": N_("I ask for this deal"),
    "agree": N_("I agree"),
    "handover": N_("I have given it"),
    "receipt": N_("I have received it"),
    "extend": N_("Extend the loan"),
    "return": N_("I have given it back"),
    "returned": N_("I have it back"),
    "cancel": N_("I cancel this deal"),
    "seen": N_("I saw the handover"),
    "thanks": N_("Thank you"),
    "finish": N_("Done"),
    "release": N_("Remove the mark “promised”"),
    "restock": N_("Show publicly how much is left"),
}
"""The label of each step, on its button and in the list of steps.

The last three are only buttons: ``finish`` takes all remaining steps, and the other two update an
outdated offer.
"""
WARNINGS = {
    "unfit": N_("This deal does not fit the offer or need that it names."),
    "forked": N_(
        "This person has shown different histories to different people. "
        "Ask before you give or pay anything."
    ),
    "taken": N_("This is already promised to somebody else."),
    "twice": N_("This was promised twice. Ask about it before you give or pay anything."),
    "unmarked": N_("This is not publicly marked as promised, so others can still ask for it."),
}
OTHER_REPLACED = N_(
    "The other person has a new identity, which cannot take a step here. You can end this alone."
)
"""Shown if the other party's key has been replaced while the deal is running."""
URGENCIES = {"soon": N_("Due soon"), "overdue": N_("Overdue")}
PAYMENTS = {
    "claimed": N_("Payment not confirmed yet"),
    "confirmed": N_("Paid"),
    "disputed": N_("Payment disputed"),
}
"""The state of an account's entry that pays for a deal."""
MOVES = {
    "offered": N_("Offered"),
    "give": N_("Handed over"),
    "lend": N_("Lent"),
    "help": N_("Helped"),
    "returned": N_("Given back"),
}
"""The events in the history of a thing, by ``Move.what``."""


def describe_state(case: Case) -> Phrase:
    """Return how far a deal has come. Within a circle, nobody confirms the start of a loan."""
    # The owner has ended it alone, because the other party's key was replaced. They end a dispute
    # by cancelling, and anything else by finishing.
    if case.is_over and not (case.stage or case.deal.is_over):
        return STATES["cancelled" if case.deal.state == "disputed" else "done"]
    # The borrower has given it back. Without the lender's handover, the state is ``claimed``.
    if case.stage == "reported" and case.deal.step("return"):
        return STATES["returning"]
    return STAGES.get(case.stage) or STATES[case.deal.state]


def describe_step(act: str, day: date | None, is_giver: bool, words: Words) -> str:
    """Return the label of a step. ``day`` is the new due date of an ``extend``, and else None.

    ``is_giver`` says that the step is the lender's, who grants the day; a borrower only asks for
    it.
    """
    if day is None:
        return words.translate(STEP_LABELS[act])
    if is_giver:
        return words.translate(N_("You can keep it until {day}", day=format_day(day, words)))
    return words.translate(N_("I ask to keep it until {day}", day=format_day(day, words)))


def format_day(day: date, words: Words) -> str:
    """Format a date in the reader's language."""
    from babel import dates  # noqa: PLC0415 (slow to import)

    return dates.format_date(day, "long", words.locale)
