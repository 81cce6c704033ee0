"""The texts about a move that the page and the command share."""

from lichen.features.hosting.api import HostMoved, MemberRow
from lichen.node.runtime.home import PAIR_WITH_NEW
from lichen.store.maintenance.report import describe_left_behind
from lichen.words import N_

FINAL = N_(
    "Lichen stops for good on this computer, for you and your members. Nothing is deleted. Phones "
    "wait until you restore the backup on the new computer."
)


def left_behind(members: list[MemberRow]) -> str:
    """Return who has not come to the public address yet, or "" if everybody has."""
    names = [each.name for each in members if each.needs_address]
    return describe_left_behind(names) if names else ""


def next_steps(moved: HostMoved) -> list[str]:
    """Return what to do once the last backup is made."""
    if moved.is_spare:
        return [N_("This is a spare backup. With it, everybody has to sign in and confirm.")]
    return [
        N_("Take the disk to the new computer within a week, and run there: lichen restore FOLDER"),
        N_("If you have your own domain, let it lead to the new computer."),
        PAIR_WITH_NEW,
    ]
