"""The navigation: the places of all apps, their counters, and their keyboard shortcuts."""

import asyncio
import re
from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain
from string import ascii_lowercase

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.app import App, NavItem
from lichen.node.interface.page import Answer, Moved, OwnVisit, Watch
from lichen.node.runtime.declared_settings import Setting
from lichen.web import limits
from lichen.web.live import Live, ask
from lichen.words import N_
from lichen.words.words import MINUTE_S

PLACES = Setting[dict[str, JsonValue]]("places", dict, {})
"""Says, by path, whether the owner has switched an optional place on or off."""
PRIVATE_PLACES = (
    NavItem("/", N_("Home"), "home"),
    NavItem("/private", N_("Chats"), "chat"),
    NavItem("/circles/people", N_("People"), "people"),
    NavItem("/settings/me", N_("Me"), "person"),
    NavItem("/activity", N_("Activity"), "bell"),
)
"""The places while the public network is off: four tabs, and the bell."""
_PRIVATE_PAGES = {
    "/private": r"(/search)?/(private|groups|chats)\b",
    "/circles/people": r"/people|/circles/([^/]+/)?(people|members|invite|poster|requests)\b",
    "/settings/me": r"/(settings|account|recovery|network|status|activity/settings|market/loans)"
    r"|/market/(accounts|entries)|/circles(/new|/moving-away|/[^/]+/profile)?$",
    "/activity": r"/activity",
    "/": r"",
}
"""The paths that belong to each of those places. The first match counts."""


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
    within: str = ""
    """The path of the place that stands for it in the menu, or empty."""
    is_optional: bool = False
    is_on: bool = True
    """False for an optional place that is switched off, or neither used nor switched on."""

    @property
    def is_in_menu(self) -> bool:
        """Return whether the menu lists it: at the top level, if it is on, open or has a count."""
        return not self.within and (self.is_on or self.is_here or self.number > 0)


class Places:
    """Every place, in order, each with the places that are within it."""

    def __init__(self, apps: Sequence[App], live: Live) -> None:
        places = sorted((each for app in apps for each in app.places), key=lambda each: each.rank)
        self._outer = {place.path for place in places if not place.within}
        self._places = [
            (place, *(each for each in places if each.within == place.path and not place.within))
            for place in places
        ]
        self._live = live
        self._names = [*{name for each in places for name in (each.watch, each.used) if name}]
        self._polled = {w.name for app in apps for w in app.watches if w.is_polled}
        self._kept: dict[tuple[str, bool], tuple[object, int]] = {}
        """By watch and whether a device asked: its last answer, and the state of the peer then."""
        for names in map(_watches_of, self._places):
            if len(names) > 1:
                is_polled = not self._polled.isdisjoint(names)
                live.add(Watch(",".join(names), partial(self._sum, names), is_polled, True))

    async def tabs(self, visit: OwnVisit, path: str, *, counts: bool = True) -> list[Tab]:
        """Return all places for the page at a path, including those without an entry."""
        here = path.partition("?")[0]
        if not visit.has_public_network:
            return await self._private_tabs(visit, here, counts=counts)
        numbers = await self._numbers(visit, self._names if counts else ())
        chosen = PLACES.read(visit.service.store.local)
        return [
            Tab(
                place.path,
                visit.words.translate(place.label),
                place.icon,
                ",".join(_watches_of(places)),
                sum(numbers[name] for name in _watches_of(places)),
                any(here == each.path or here.startswith(f"{each.path}/") for each in places),
                tuple(each.path for each in places),
                within=place.within if place.within in self._outer else "",
                is_optional=bool(place.used),
                is_on=not place.used or bool(chosen.get(place.path, numbers[place.used])),
            )
            for places in self._places
            for place in places[:1]
        ]

    async def _private_tabs(self, visit: OwnVisit, here: str, *, counts: bool) -> list[Tab]:
        declared = {each[0].path: _watches_of(each) for each in self._places if each[0].watch}
        watches = {place.path: declared.get(place.path, []) for place in PRIVATE_PLACES}
        numbers = await self._numbers(visit, chain(*watches.values()) if counts else ())
        current = next(path for path, pages in _PRIVATE_PAGES.items() if re.match(pages, here))
        return [
            Tab(
                place.path,
                visit.words.translate(place.label),
                place.icon,
                ",".join(watches[place.path]),
                sum(numbers[name] for name in watches[place.path]),
                place.path == current,
            )
            for place in PRIVATE_PLACES
        ]

    async def _sum(self, names: Sequence[str], visit: OwnVisit) -> int:
        return sum([await self._number(name, visit) or 0 for name in names])

    async def _numbers(self, visit: OwnVisit, names: Iterable[str]) -> Counter[str]:
        """Return counters. They are counted again once anything has changed, or each minute."""
        store = visit.service.store
        is_device = bool(visit.device)
        state = (store.changes(), self._live.changes, visit.now // MINUTE_S)
        kept = {name: self._kept.get((name, is_device), (None, 0)) for name in names}
        stale = [name for name in kept if kept[name][0] != state or name in self._polled]

        async def count(name: str) -> None:
            number = await self._number(name, visit)
            kept[name] = self._kept[name, is_device] = (
                None if number is None else state,
                number or 0,
            )

        if stale:
            behind = store.views.behind(*store.main_views())
            is_busy = behind is not None and behind.messages >= limits.BEHIND_TOLD_MIN
            with suppress(TimeoutError):
                async with asyncio.timeout(
                    limits.NUMBER_BUSY_S_MAX if is_busy else limits.NUMBER_S_MAX
                ):
                    await asyncio.gather(*map(count, stale))
        return Counter({name: number for name, (_, number) in kept.items()})

    async def _number(self, name: str, visit: OwnVisit) -> int | None:
        """Return the answer of a watch, or None if it fails or has to wait."""
        for watch, asking in self._live.questions([name], visit).values():
            if watch.needs_circles == "always" and visit.service.context.catch_up.progress:
                return None
            answer = await ask(watch, asking)
            return None if answer is None else int(answer) if answer.isdigit() else 0
        return 0


async def switch_place(visit: OwnVisit) -> Answer:
    """Switch an optional place on or off. Raises ApiError for any other."""
    path = visit.form.get("place", "")
    if not any(
        each.used and each.path == path for app in visit.service.apps for each in app.places
    ):
        raise ApiError("not-found", N_("This page does not exist."))
    local = visit.service.store.local
    local.set_setting(PLACES.name, {**PLACES.read(local), path: visit.form.get("shown") == "on"})
    return Moved("/settings/public-network#menu")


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
