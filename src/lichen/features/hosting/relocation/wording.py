"""The texts that the page and the command share about moving a host to another computer."""

from lichen.features.hosting.api import HostMoved, MemberRow
from lichen.node.runtime.home import PAIR_WITH_NEW
from lichen.store.maintenance.report import describe_left_behind
from lichen.words import N_

FINAL = N_(
    "Lichen stops for good on this computer, for you and your members. Nothing is deleted. Phones "
    "wait until you restore the backup on the new computer."
)
"""The warning to which the owner has to agree before a move."""


def left_behind(members: list[MemberRow]) -> str:
    """Return a warning that names the members who are not signed in at the public address.

    Their phones cannot follow the host. Return "" if there are none.
    """
    names = [member.name for member in members if member.needs_address]
    return describe_left_behind(names) if names else ""


def next_steps(moved: HostMoved) -> list[str]:
    """Return what to do once the last backup is made.

    A spare is an ordinary backup, made in case the disk with the last one is lost. Its restore
    keeps no sessions, and lets nobody publish until they have confirmed their newest message.
    """
    if moved.is_spare:
        return [N_("This is a spare backup. With it, everybody has to sign in and confirm.")]
    return [
        N_("Take the disk to the new computer within a week, and run there: lichen restore FOLDER"),
        N_("If you have your own domain, let it lead to the new computer."),
        PAIR_WITH_NEW,
    ]
