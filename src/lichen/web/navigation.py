"""The navigation: the places of all apps, their counters, and their keyboard shortcuts."""

import asyncio
from collections.abc import Iterable, Sequence
from contextlib import suppress
from string import ascii_lowercase

import msgspec

from lichen.node.app import App, NavItem
from lichen.node.page import OwnVisit
from lichen.web import limits
from lichen.web.live import Live, ask


class Tab(msgspec.Struct, frozen=True):
    """A place in the navigation. ``number`` is shown next to the label unless it is 0."""

    path: str
    label: str
    icon: str
    watch: str
    number: int
    is_here: bool


class Places:
    """Every place, in order."""

    def __init__(self, apps: Sequence[App], live: Live) -> None:
        self._places = sorted(
            (place for app in apps for place in app.places), key=lambda place: place.rank
        )
        self._live = live

    async def tabs(self, visit: OwnVisit, path: str) -> list[Tab]:
        """Return the tabs for the page at a path."""
        watched = {place.watch: place for place in self._places if place.watch}
        found = await asyncio.gather(*(self._number(place, visit) for place in watched.values()))
        numbers = dict(zip(watched, found, strict=True))
        here = path.partition("?")[0]
        return [
            Tab(
                place.path,
                visit.words.translate(place.label),
                place.icon,
                place.watch,
                numbers.get(place.watch, 0),
                here == place.path or (place.path != "/" and here.startswith(f"{place.path}/")),
            )
            for place in self._places
        ]

    async def _number(self, place: NavItem, visit: OwnVisit) -> int:
        """Return a place's counter, or 0 if it takes too long."""
        for watch, asking in self._live.questions([place.watch], visit).values():
            with suppress(TimeoutError):
                async with asyncio.timeout(limits.NUMBER_S_MAX):
                    answer = await ask(watch, asking)
                return int(answer) if answer is not None and answer.isdigit() else 0
        return 0


def letters_of(paths: Iterable[str]) -> dict[str, str]:
    """Assign each path the key that opens it after ``g``, the same in every language.

    A path gets its initial, else a later letter of it, else any letter that is still free.
    """
    names = {path: path.strip("/").lower() or "home" for path in paths}
    wishes = [(path, name[0]) for path, name in names.items()]
    wishes += [(path, letter) for path, name in names.items() for letter in name + ascii_lowercase]
    free = set(ascii_lowercase)
    letters: dict[str, str] = {}
    for path, letter in wishes:
        if path not in letters and letter in free:
            letters[path] = letter
            free.remove(letter)
    return letters
