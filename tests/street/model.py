"""What people have done, and what follows from it. It uses none of the product's rules.

It knows people by name, whichever key they have.
"""

import itertools
import time
from dataclasses import dataclass, field

REMOVALS = ("remove", "remove_for_good")
DEPARTURES = ("leave", *REMOVALS)
STEWARDSHIPS = ("found", "hand_over", "continue")
"""Each is about the person who becomes the steward."""
MINUTES = ("admit", "replace", "name_deputy", *DEPARTURES, *STEWARDSHIPS)
BLOCKS = ("block", "block_privately")


@dataclass(frozen=True)
class Deed:
    """Something that a person did on purpose."""

    kind: str
    actor: str
    about: str
    """A person, the text of a line, a choice, or a file's id."""
    key: str
    """The id of the message or file that carries it."""
    hidden_from: frozenset[str] = frozenset()
    """For a line: those whose removal for good its author's computer had learnt."""


@dataclass
class Model:
    deeds: list[Deed] = field(default_factory=list)
    """In their order, without those that were lost with a computer and promised to no disk."""
    deadlines_s: dict[str, float] = field(default_factory=dict)
    """Of each proposal."""
    closed: set[str] = field(default_factory=set)
    """The proposals for which the steward has pressed Close."""

    def of_kind(self, *kinds: str) -> list[Deed]:
        return [each for each in self.deeds if each.kind in kinds]

    # Members and offices

    def circles(self) -> list[str]:
        """Return the street's circle, and each that continues it."""
        return [each.key for each in self.of_kind("found", "continue")]

    def members(self) -> set[str]:
        return self._still_in("admit")

    def former_members(self) -> set[str]:
        return {each.about for each in self.of_kind("admit")} - self.members()

    def shut_out(self) -> set[str]:
        return {each.about for each in self.of_kind("remove_for_good")}

    def steward(self) -> str:
        return self.of_kind(*STEWARDSHIPS)[-1].about

    def old_steward(self) -> str | None:
        """Return the steward whom a deputy has last relieved."""
        found = steward = None
        for each in self.of_kind(*STEWARDSHIPS):
            if each.kind == "continue":
                found = steward
            steward = each.about
        return found

    def deputy(self) -> str | None:
        deputy = None
        for each in self.of_kind("name_deputy", *DEPARTURES, *STEWARDSHIPS):
            if each.kind == "name_deputy":
                deputy = each.about
            elif each.about == deputy:
                deputy = None
        return deputy

    def _still_in(self, kind: str) -> set[str]:
        """Return whom some deeds are about, unless they have left or were removed since."""
        latest = {each.about: each.kind for each in self.of_kind(kind, *DEPARTURES)}
        return {name for name in latest if latest[name] == kind}

    # Quarrels

    def blocks(self) -> dict[tuple[str, str], Deed]:
        """Return the block that is in force for each blocker and blocked person."""
        latest = {(each.actor, each.about): each for each in self.of_kind("unblock", *BLOCKS)}
        return {pair: each for pair, each in latest.items() if each.kind != "unblock"}

    def public_blocks(self) -> dict[tuple[str, str], Deed]:
        return {pair: each for pair, each in self.blocks().items() if each.kind == "block"}

    def unwanted(self, reader: str) -> set[str]:
        """Return whom somebody blocks or mutes."""
        deeds = [*self.blocks().values(), *self.of_kind("mute")]
        return {each.about for each in deeds if each.actor == reader}

    # Questions

    def proposal(self) -> str:
        return self.of_kind("ask")[-1].key

    def superseded(self) -> list[str]:
        """Return the proposals that were open when a deputy continued."""
        deeds = self.of_kind("ask", "continue")
        return [one.key for one, two in itertools.pairwise(deeds) if two.kind == "continue"]

    def deadline_s(self) -> float:
        return self.deadlines_s[self.proposal()]

    def is_overdue(self) -> bool:
        return time.time() > self.deadline_s()

    def is_closed(self) -> bool:
        return self.proposal() in self.closed

    def votes(self) -> dict[str, str]:
        """Return everybody's latest choice in the newest proposal, also of former members.

        One that was made with a second key counts once a new key keeps it.
        """
        votes: dict[str, str] = {}
        latest: dict[str, str] = {}
        for each in self.of_kind("ask", "vote", "other_vote", "keep"):
            if each.kind == "ask":
                votes.clear()
                latest.clear()
            elif each.kind != "keep":
                latest[each.actor] = each.about
            if each.kind in ("vote", "keep") and each.actor in latest:
                votes[each.actor] = latest[each.actor]
        return votes

    def on_rota(self) -> set[str]:
        return self._still_in("shift")

    def pledgers(self) -> set[str]:
        return self._still_in("pledge")

    def delegates(self) -> set[str]:
        """Return the members who have asked for the street's seat in the village."""
        return self._still_in("seat")


def verdict_of(votes: dict[str, str]) -> str:
    choices = list(votes.values())
    return "passed" if choices.count("agree") > choices.count("disagree") else "rejected"
