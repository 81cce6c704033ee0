"""What the page and the command say about taking a street over.

A street is a private circle in which a host runs the peers of members who have only a phone. If the
host is lost, a standby (the steward or deputy, with a computer of their own) can host them instead.
The standby has none of their keys, so they get new identities, and lose what belongs to the old
ones. ``N_`` marks a text that is translated when it is shown.
"""

from lichen.features.hosting.api import Standby, TakeOverPlan
from lichen.words import N_, Words

PURPOSE = N_(
    "Do this if the host's computer is gone for good, and no backup of it can be restored. Your "
    "neighbours then join again on this computer, each with a new identity."
)
"""The warning to which the owner has to agree first."""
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
"""What to do after a take-over, below the poster with which people ask to join."""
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
"""What every take-over loses."""
_LOST_BY_CONTINUING = (
    N_("You become the steward of a new circle, and open questions start again."),
    N_("Balances stay with the old circle."),
    N_("The new circle keeps the old key, so it cannot shut out a thief of the host's computer."),
    N_("This cannot be undone."),
)
"""What a deputy's take-over loses too, since it continues the circle as a new one."""


def objections(plan: TakeOverPlan) -> list[str]:
    """Return what speaks against taking over. The owner may go on all the same."""
    candidates = (HOST_ANSWERS, plan.host_answers), (STEWARD_ELSEWHERE, plan.is_steward_elsewhere)
    return [sentence for sentence, applies in candidates if applies]


def losses(plan: TakeOverPlan) -> tuple[str, ...]:
    """Return what the street loses."""
    return _LOST + _LOST_BY_CONTINUING if plan.continues else _LOST


def last_sync(standby: Standby, translator: Words) -> str:
    """Return the sentence for a host on when its standby last synced; "" if none ever has."""
    if standby.synced_at is None:
        return ""
    text = translator.gettext("The standby of {circle} last synced: {time}")
    return text.format(circle=standby.name, time=translator.moment(standby.synced_at))
