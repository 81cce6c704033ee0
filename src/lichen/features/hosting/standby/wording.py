"""What the page and the command say about taking a street over."""

from lichen.features.hosting.api import Standby, TakeOverPlan
from lichen.words import N_, Words

PURPOSE = N_(
    "Do this if the host's computer is gone for good, and no backup of it can be restored. Your "
    "neighbours then join again on this computer, each with a new identity."
)
HOST_ANSWERS = N_(
    "The host's computer still answers, so it is not gone. Talk to its owner before you take over."
)
STEWARD_ELSEWHERE = N_(
    "The steward has a computer of their own. If it still works, ask them to do this instead: "
    "then the circle stays as it is."
)
NEXT = N_(
    "Show this poster to your neighbours. Each chooses “I was here before”, and you admit them in "
    "place of their old identity."
)
NEXT_FOR_COMPUTERS = N_(
    "Neighbours with their own computer keep their identity. If it does not connect by itself, "
    "they enter the poster's link in Lichen."
)
_LOST = (
    N_("Your neighbours lose their private chats and their other circles."),
    N_("New identities do not see their running loans, and have to make their offers again."),
    N_("Blocks and mutes stay with the old identities."),
    N_("Messages that never reached this computer are missing."),
)
_LOST_BY_CONTINUING = (
    N_("You become the steward of a new circle, and open questions start again."),
    N_("Balances stay with the old circle."),
    N_("The new circle keeps the old key, so it cannot shut out a thief of the host's computer."),
    N_("This cannot be undone."),
)


def objections(plan: TakeOverPlan) -> list[str]:
    """Return what speaks against taking over."""
    found = (HOST_ANSWERS, plan.host_answers), (STEWARD_ELSEWHERE, plan.is_steward_elsewhere)
    return [sentence for sentence, applies in found if applies]


def losses(plan: TakeOverPlan) -> tuple[str, ...]:
    """Return what the street loses."""
    return _LOST + _LOST_BY_CONTINUING if plan.continues else _LOST


def last_sync(standby: Standby, words: Words) -> str:
    """Return when a standby last synced; "" if there is none, or it never has."""
    if standby.synced_at is None:
        return ""
    text = words.gettext("The standby of {circle} last synced: {time}")
    return text.format(circle=standby.name, time=words.moment(standby.synced_at))
