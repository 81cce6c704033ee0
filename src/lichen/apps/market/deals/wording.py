"""The texts about deals that pages and commands share."""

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
"""The stages within a circle that the state of a deal does not tell."""
SECTIONS = {
    "asked": N_("Requests"),
    "promises": N_("Promises"),
    "borrowed": N_("Borrowed"),
    "lent": N_("Lent"),
    "witnessed": N_("As a witness"),
    "past": N_("Earlier deals"),
}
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
"""The label of each step, on its button and in the list of steps."""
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
URGENCIES = {"soon": N_("Due soon"), "overdue": N_("Overdue")}
PAYMENTS = {
    "claimed": N_("Payment not confirmed yet"),
    "confirmed": N_("Paid"),
    "disputed": N_("Payment disputed"),
}
MOVES = {
    "offered": N_("Offered"),
    "give": N_("Handed over"),
    "lend": N_("Lent"),
    "help": N_("Helped"),
    "returned": N_("Given back"),
}


def describe_state(case: Case) -> Phrase:
    """Return how far a deal has come. Within a circle, nobody confirms the start of a loan."""
    if case.is_over and not (case.stage or case.deal.is_over):  # the owner has ended it alone
        return STATES["cancelled" if case.deal.state == "disputed" else "done"]
    if case.stage == "reported" and case.deal.step("return"):
        return STATES["returning"]
    return STAGES.get(case.stage) or STATES[case.deal.state]


def describe_step(act: str, day: date | None, is_giver: bool, words: Words) -> str:
    """Return the label of a step, with the date of an extension."""
    if day is None:
        return words.translate(STEP_LABELS[act])
    if is_giver:
        return words.translate(N_("You can keep it until {day}", day=format_day(day, words)))
    return words.translate(N_("I ask to keep it until {day}", day=format_day(day, words)))


def format_day(day: date, words: Words) -> str:
    """Format a date in the reader's language."""
    from babel import dates  # noqa: PLC0415 (slow to import)

    return dates.format_date(day, "long", words.locale)
