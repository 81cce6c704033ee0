"""What people have done, and what follows from it. It uses none of the product's rules."""

import time
from dataclasses import dataclass, field

REMOVALS = ("remove", "remove_for_good")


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
    steward: str
    deeds: list[Deed] = field(default_factory=list)
    """In their order, without those that were lost with a computer and promised to no disk."""
    deadline_s: float = 0
    is_closed: bool = False
    """Whether the steward has pressed Close."""

    def of_kind(self, *kinds: str) -> list[Deed]:
        return [each for each in self.deeds if each.kind in kinds]

    def members(self) -> set[str]:
        admitted = {each.about for each in self.of_kind("admit")}
        return admitted - {each.about for each in self.of_kind("leave", *REMOVALS)}

    def shut_out(self) -> set[str]:
        return {each.about for each in self.of_kind("remove_for_good")}

    def votes(self) -> dict[str, str]:
        """Return everybody's latest choice in the newest proposal, also of former members."""
        votes: dict[str, str] = {}
        for each in self.of_kind("ask", "vote"):
            votes = {} if each.kind == "ask" else votes | {each.actor: each.about}
        return votes

    def is_overdue(self) -> bool:
        return time.time() > self.deadline_s

    def proposal(self) -> str:
        return self.of_kind("ask")[-1].key


def verdict_of(votes: dict[str, str]) -> str:
    choices = list(votes.values())
    return "passed" if choices.count("agree") > choices.count("disagree") else "rejected"
