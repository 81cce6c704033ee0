"""The navigation: the places of all apps, their counters, and their keyboard shortcuts."""

import asyncio
from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial
from string import ascii_lowercase

import msgspec

from lichen.node.app import App, NavItem
from lichen.node.page import OwnVisit, Watch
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
    paths: tuple[str, ...] = ()
    """Its path, and those of the places within it."""


class Places:
    """Every place, in order, each with the places that are within it."""

    def __init__(self, apps: Sequence[App], live: Live) -> None:
        places = sorted((each for app in apps for each in app.places), key=lambda each: each.rank)
        outer = {place.path for place in places if not place.within}
        self._places = [
            (place, *(each for each in places if each.within == place.path and not place.within))
            for place in places
            if place.within not in outer
        ]
        self._live = live
        for names in map(_watches_of, self._places):
            if len(names) > 1:
                is_polled = any(w.is_polled for app in apps for w in app.watches if w.name in names)
                live.add(Watch(",".join(names), partial(self._sum, names), is_polled, True))

    async def tabs(self, visit: OwnVisit, path: str) -> list[Tab]:
        """Return the tabs for the page at a path."""
        names = [*dict.fromkeys(name for each in self._places for name in _watches_of(each))]
        found = await asyncio.gather(*(self._number(n, visit, limits.NUMBER_S_MAX) for n in names))
        numbers = dict(zip(names, found, strict=True))
        here = path.partition("?")[0]
        return [
            Tab(
                places[0].path,
                visit.words.translate(places[0].label),
                places[0].icon,
                ",".join(_watches_of(places)),
                sum(numbers[name] for name in _watches_of(places)),
                any(here == each.path or here.startswith(f"{each.path}/") for each in places),
                tuple(each.path for each in places),
            )
            for places in self._places
        ]

    async def _sum(self, names: Sequence[str], visit: OwnVisit) -> int:
        return sum([await self._number(name, visit) for name in names])

    async def _number(self, name: str, visit: OwnVisit, timeout_s: float | None = None) -> int:
        """Return the answer of a watch, or 0 if it fails or takes too long."""
        for watch, asking in self._live.questions([name], visit).values():
            with suppress(TimeoutError):
                async with asyncio.timeout(timeout_s):
                    answer = await ask(watch, asking)
                return int(answer) if answer is not None and answer.isdigit() else 0
        return 0


def _watches_of(places: Iterable[NavItem]) -> list[str]:
    return [place.watch for place in places if place.watch]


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
