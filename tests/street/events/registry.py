"""The table of events, and who can take part in them."""

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass

from computers import Computer
from state import Street

Choices = Callable[[Street], Iterable[str]]
Action = Callable[..., Awaitable[None]]


@dataclass(frozen=True)
class Event:
    run: Action
    choices: Choices
    """The arguments that are possible now, each as words with spaces between them."""
    weight: int
    """How often a seed draws it. With 0, it occurs only in written lines."""
    needs: tuple[str, ...]
    """Whose computers must be on: ``host``, ``steward``, or the first argument's, ``actor``."""


EVENTS: dict[str, Event] = {}


def event(choices: Choices, weight: int = 1, *needs: str) -> Callable[[Action], Action]:
    def register(run: Action) -> Action:
        EVENTS[run.__name__.removesuffix("_")] = Event(run, choices, weight, needs or ("actor",))
        return run

    return register


def present(street: Street) -> list[str]:
    """Return the members whose peers run."""
    return [member.name for member in street.members() if member.peer]


def hosted(street: Street) -> list[str]:
    return [name for name in present(street) if street.people[name].is_hosted]


def without_office(street: Street, names: Iterable[str]) -> list[str]:
    """Leave out the host and the steward, whom a street loses only through a deputy."""
    return sorted({*names} - {street.host_name, street.model.steward()})


def owners(is_so: Callable[[Computer], object]) -> Choices:
    return lambda street: [name for name, computer in street.computers.items() if is_so(computer)]
