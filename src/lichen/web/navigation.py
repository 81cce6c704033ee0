"""The navigation: the places of all apps, their counters, and their keyboard shortcuts.

A *place* is an entry of the menu that an app declares as a ``NavItem``. ``frame.py`` asks
``Places`` for each page's menu, and gets a ``Tab`` for each place. A place can be *within* another,
which then stands for both in the menu. An *optional* place appears once the owner uses it or
switches it on.

A *counter*, such as the number of unread chats, is the result of a *watch*: a named query that
``live.py`` also runs again for open pages. Counters are costly, so they are cached, and a page
waits for them only briefly.

While the setting "Public network" is off, the fixed ``PRIVATE_PLACES`` replace the apps' places.
"""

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
"""Patterns for the paths that belong to each private place.

The first match counts. The empty pattern gives all other pages to Home.
"""


class Tab(msgspec.Struct, frozen=True):
    """A place in the navigation. ``number`` is shown next to the label unless it is 0."""

    path: str
    label: str
    icon: str
    watch: str
    """The name of the watch that keeps ``number`` current; empty if there is no counter."""
    number: int
    is_here: bool
    """The open page belongs to this place, or to one within it."""
    paths: tuple[str, ...] = ()
    """The paths of this place and of the places within it."""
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
    """Builds the menu from the places of all apps, and caches their counters."""

    def __init__(self, apps: Sequence[App], live: Live) -> None:
        declared = (place for app in apps for place in app.places)
        places = sorted(declared, key=lambda place: place.rank)
        self._outer_paths = {place.path for place in places if not place.within}
        self._places = [(place, *_places_within(place, places)) for place in places]
        """For each place, in order: that place, followed by those that are within it."""
        self._live = live
        self._watch_names = [
            *{name for place in places for name in (place.watch, place.used) if name}
        ]
        """The watches of all counters, and those that say whether an optional place is used."""
        self._polled = {watch.name for app in apps for watch in app.watches if watch.is_polled}
        """The watches whose results can change at any time, so that the cache cannot answer."""
        self._cached: dict[tuple[str, bool], tuple[object, int]] = {}
        """The peer's state at a watch's last run (None if it gave no result), and the result.

        The key is the watch's name, and whether a paired device asked, to which some are closed.
        """
        # A place that stands for several counters gets a watch of its own, which adds them up.
        for names in map(_watches_of, self._places):
            if len(names) > 1:
                is_polled = not self._polled.isdisjoint(names)
                total = partial(self._sum, names)
                # ``is_everyday`` lets paired devices use the watch too.
                live.add(Watch(",".join(names), total, is_polled=is_polled, is_everyday=True))

    async def tabs(self, visit: OwnVisit, path: str, *, counts: bool = True) -> list[Tab]:
        """Return all places for the page at a path, including those that the menu does not list.

        Without ``counts``, no watch runs, and all numbers are 0.
        """
        here = path.partition("?")[0]
        if not visit.has_public_network:
            return await self._private_tabs(visit, here, counts=counts)
        numbers = await self._numbers(visit, self._watch_names if counts else ())
        switches = PLACES.read(visit.service.store.local)
        tabs = []
        for group in self._places:
            place = group[0]
            paths = tuple(member.path for member in group)
            tabs.append(
                Tab(
                    path=place.path,
                    label=visit.words.translate(place.label),
                    icon=place.icon,
                    watch=",".join(_watches_of(group)),
                    number=sum(numbers[name] for name in _watches_of(group)),
                    is_here=any(here == start or here.startswith(f"{start}/") for start in paths),
                    paths=paths,
                    # If no app declares the outer place, this one has an entry of its own.
                    within=place.within if place.within in self._outer_paths else "",
                    is_optional=bool(place.used),
                    is_on=not place.used or bool(switches.get(place.path, numbers[place.used])),
                )
            )
        return tabs

    async def _private_tabs(self, visit: OwnVisit, here: str, *, counts: bool) -> list[Tab]:
        """Return ``PRIVATE_PLACES``, each with the counter of the app's place at the same path."""
        declared = {group[0].path: _watches_of(group) for group in self._places if group[0].watch}
        watches = {place.path: declared.get(place.path, []) for place in PRIVATE_PLACES}
        numbers = await self._numbers(visit, chain(*watches.values()) if counts else ())
        current = next(path for path, pattern in _PRIVATE_PAGES.items() if re.match(pattern, here))
        return [
            Tab(
                path=place.path,
                label=visit.words.translate(place.label),
                icon=place.icon,
                watch=",".join(watches[place.path]),
                number=sum(numbers[name] for name in watches[place.path]),
                is_here=place.path == current,
            )
            for place in PRIVATE_PLACES
        ]

    async def _sum(self, names: Sequence[str], visit: OwnVisit) -> int:
        return sum([await self._number(name, visit) or 0 for name in names])

    async def _numbers(self, visit: OwnVisit, names: Iterable[str]) -> Counter[str]:
        """Return counters by watch. They are counted again after any change, or each minute.

        One that takes too long keeps its last number, or 0. The open page then gets it as a live
        update.
        """
        store = visit.service.store
        is_device = bool(visit.device)
        state = (store.changes(), self._live.changes, visit.now // MINUTE_S)
        counters = {name: self._cached.get((name, is_device), (None, 0)) for name in names}
        stale = [name for name in counters if counters[name][0] != state or name in self._polled]

        async def count(name: str) -> None:
            number = await self._number(name, visit)
            # Without a state, a watch that gave no result counts as stale at the next page.
            entry = (None, 0) if number is None else (state, number)
            self._cached[name, is_device] = entry
            counters[name] = entry

        if stale:
            behind = store.views.behind(*store.main_views())
            is_busy = behind is not None and behind.messages >= limits.BEHIND_TOLD_MIN
            timeout_s = limits.NUMBER_BUSY_S_MAX if is_busy else limits.NUMBER_S_MAX
            with suppress(TimeoutError):
                async with asyncio.timeout(timeout_s):
                    await asyncio.gather(*map(count, stale))
        return Counter({name: number for name, (_, number) in counters.items()})

    async def _number(self, name: str, visit: OwnVisit) -> int | None:
        """Return the result of a watch, or None if it fails or has to wait for a catch-up.

        It is 0 if the watch is unknown or closed to this device, or if its result is no count.
        """
        # This has one watch, or none.
        for watch, watch_visit in self._live.questions([name], visit).values():
            if watch.needs_circles == "always" and visit.service.context.catch_up.progress:
                return None
            answer = await ask(watch, watch_visit)
            if answer is None:
                return None
            return int(answer) if answer.isdigit() else 0
        return 0


async def switch_place(visit: OwnVisit) -> Answer:
    """Handle the form that switches an optional place on or off. Raises ApiError for any other."""
    path = visit.form.get("place", "")
    if not any(
        place.used and place.path == path for app in visit.service.apps for place in app.places
    ):
        raise ApiError("not-found", N_("This page does not exist."))
    local = visit.service.store.local
    local.set_setting(PLACES.name, {**PLACES.read(local), path: visit.form.get("shown") == "on"})
    return Moved("/settings/public-network#menu")


def _places_within(outer: NavItem, places: Iterable[NavItem]) -> list[NavItem]:
    """Return the places within another. The menu has two levels, so an inner place has none."""
    return [place for place in places if place.within == outer.path and not outer.within]


def _watches_of(places: Iterable[NavItem]) -> list[str]:
    return [place.watch for place in places if place.watch]


def letters_of(paths: Iterable[str]) -> dict[str, str]:
    """Assign each path the key that opens it after ``g``, the same in every language.

    A path gets its initial, else a later letter of it, else any letter that is still free. All
    initials are given out first, so that no second choice takes another path's initial.
    """
    names = {path: path.strip("/").lower() or "home" for path in paths}
    preferences = [(path, name[0]) for path, name in names.items()]
    preferences += [
        (path, letter) for path, name in names.items() for letter in name + ascii_lowercase
    ]
    free = set(ascii_lowercase)
    letters: dict[str, str] = {}
    for path, letter in preferences:
        if path not in letters and letter in free:
            letters[path] = letter
            free.remove(letter)
    return letters
