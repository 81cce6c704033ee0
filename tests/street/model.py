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
        return [deed for deed in self.deeds if deed.kind in kinds]

    # Members and offices

    def circles(self) -> list[str]:
        """Return the street's circle, and each that continues it."""
        return [deed.key for deed in self.of_kind("found", "continue")]

    def members(self) -> set[str]:
        return self._still_in("admit")

    def former_members(self) -> set[str]:
        return {deed.about for deed in self.of_kind("admit")} - self.members()

    def shut_out(self) -> set[str]:
        return {deed.about for deed in self.of_kind("remove_for_good")}

    def steward(self) -> str:
        return self.of_kind(*STEWARDSHIPS)[-1].about

    def old_steward(self) -> str | None:
        """Return the steward whom a deputy has last relieved."""
        predecessor = steward = None
        for deed in self.of_kind(*STEWARDSHIPS):
            if deed.kind == "continue":
                predecessor = steward
            steward = deed.about
        return predecessor

    def deputy(self) -> str | None:
        deputy = None
        for deed in self.of_kind("name_deputy", *DEPARTURES, *STEWARDSHIPS):
            if deed.kind == "name_deputy":
                deputy = deed.about
            elif deed.about == deputy:
                deputy = None
        return deputy

    def _still_in(self, kind: str) -> set[str]:
        """Return whom some deeds are about, unless they have left or were removed since."""
        latest = {deed.about: deed.kind for deed in self.of_kind(kind, *DEPARTURES)}
        return {name for name in latest if latest[name] == kind}

    # Quarrels

    def blocks(self) -> dict[tuple[str, str], Deed]:
        """Return the block that is in force for each blocker and blocked person."""
        latest = {(deed.actor, deed.about): deed for deed in self.of_kind("unblock", *BLOCKS)}
        return {pair: deed for pair, deed in latest.items() if deed.kind != "unblock"}

    def public_blocks(self) -> dict[tuple[str, str], Deed]:
        return {pair: deed for pair, deed in self.blocks().items() if deed.kind == "block"}

    def unwanted(self, reader: str) -> set[str]:
        """Return whom somebody blocks or mutes."""
        deeds = [*self.blocks().values(), *self.of_kind("mute")]
        return {deed.about for deed in deeds if deed.actor == reader}

    # Questions

    def proposal(self) -> str:
        return self.of_kind("ask")[-1].key

    def superseded(self) -> list[str]:
        """Return the proposals that were open when a deputy continued."""
        deeds = self.of_kind("ask", "continue")
        return [
            earlier.key for earlier, later in itertools.pairwise(deeds) if later.kind == "continue"
        ]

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
        for deed in self.of_kind("ask", "vote", "other_vote", "keep"):
            if deed.kind == "ask":
                votes.clear()
                latest.clear()
            elif deed.kind != "keep":
                latest[deed.actor] = deed.about
            if deed.kind in ("vote", "keep") and deed.actor in latest:
                votes[deed.actor] = latest[deed.actor]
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
