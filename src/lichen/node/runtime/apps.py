"""The set of a peer's apps: name clashes, apps that failed to load, and background work.

An app is built in, or installed as a separate package. All apps of a peer share one table of API
methods, one set of page paths and the same databases, so two of them must not use the same name.
The loader (``apps/installed.py``) checks that with ``check_names``, and leaves out an installed app
that fails ``check_app``. ``lichen doctor`` reports what was left out, and what failed later.

A *view* is a set of tables that an app builds from messages, and *folding* adds a message to it. A
*phrase* is an English text that is translated when it is shown.
"""

import asyncio
import re
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, closing, suppress
from functools import partial
from typing import TYPE_CHECKING, Self

import apsw
import msgspec

from lichen.feed.foreign import FOREIGN_TYPES
from lichen.node.errors import ApiError
from lichen.node.interface.app import App, Method, is_built_in, private_views_of, views_of
from lichen.node.interface.hooks import Duty
from lichen.node.logs import log
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.feature import Feature
from lichen.node.runtime.loops import END_S_MAX, Loops
from lichen.store.errors import StoreError
from lichen.words import N_, N_many

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service

LICHEN = "lichen"
"""The owner of names that belong to no app."""
METHOD = N_("method")
"""The kind of name that an API method has. Like ``PAGE``, it is shown in a clash's error."""
PAGE = N_("page")
Name = tuple[str, str]
"""The kind of thing that is named, as a phrase, and its name."""

_CREATED = re.compile(
    r"CREATE\s+(?:UNIQUE\s+|VIRTUAL\s+)?(?:TABLE|INDEX)\s+(?:IF\s+NOT\s+EXISTS\s+)?(\w+)",
    re.IGNORECASE,
)
"""Finds the names of the tables and indexes in a view's schema."""


class LeftOut(msgspec.Struct, frozen=True):
    """An installed app that could not be loaded."""

    package: str
    words: str
    """The problem, as a phrase."""
    remedy: str
    """What the user can do about it, as a phrase."""


class Apps(tuple[App, ...]):  # noqa: SLOT001 (a tuple subclass cannot have slots)
    """The loaded apps of a peer; ``left_out`` has those that failed to load.

    It is a tuple, so that it can be passed wherever a plain sequence of apps is expected.
    """

    left_out: tuple[LeftOut, ...]

    def __new__(cls, apps: Iterable[App], left_out: Iterable[LeftOut] = ()) -> Self:
        """Create the tuple."""
        instance = super().__new__(cls, apps)
        instance.left_out = tuple(left_out)
        return instance


def left_out_of(service: "Service") -> tuple[LeftOut, ...]:
    """Return the apps that failed to load; none if the peer was given a plain sequence."""
    return service.apps.left_out if isinstance(service.apps, Apps) else ()


def failed_folds(service: "Service") -> Iterator[tuple[str, str]]:
    """Yield a problem and a remedy, as phrases, for each view that failed on some messages."""
    owners = {
        view.name: app.name for app in service.apps for view in (*app.views, *app.private_views)
    }
    with suppress(StoreError):  # damaged views are rebuilt
        for failure in service.store.views.set_aside():
            problem = N_many(
                "The view {view} of {app} failed on {n} message ({fault}) and does not show it.",
                "The view {view} of {app} failed on {n} messages ({fault}) and does not show them.",
                failure.count,
                view=failure.view,
                app=owners.get(failure.view, LICHEN),
                fault=failure.fault,
            )
            remedy = N_(
                "No message is lost. Update the app, then run: lichen rebuild {view}. If it fails "
                "again, send the app's author the traceback from the peer's log.",
                view=failure.view,
            )
            yield problem, remedy


def are_built_in(apps: Iterable[App]) -> bool:
    """Return whether all apps are Lichen's own.

    A test checks the names of built-in apps, so a peer with only those can skip ``check_names``,
    which imports every page and method.
    """
    return all(map(is_built_in, apps))


def check_names(
    apps: Iterable[App],
    methods: Mapping[str, Method],
    features: Sequence[Feature],
    taken: Iterable[Name] = (),
) -> None:
    """Raise ApiError if two apps, or an app and Lichen, use the same name.

    ``methods``, the views of ``features``, and the further names in ``taken`` are Lichen's own.
    """
    lichen_itself = App(
        LICHEN,
        "lichen.node",
        views=tuple(views_of(())),
        methods=methods,
        private_views=tuple(private_views_of(features)),
    )
    owners: dict[Name, str] = dict.fromkeys(taken, LICHEN)
    for app in (lichen_itself, *apps):
        for name in _names_of(app):
            if name in owners:
                raise _clash(name, owners[name], app.name)
            owners[name] = app.name
    for (kind, path), owner in owners.items():
        # Programs see methods as a tree of names, in which "a" cannot be both a method and the
        # group that contains "a.b".
        group = (kind, path.rpartition(".")[0])
        if kind == METHOD and group in owners:
            raise _clash(group, owners[group], owner)


def check_app(app: App) -> None:
    """Import the app's lazy tables, and create its views in memory. Raises what is wrong.

    This finds a broken app while it can still be left out, before it stops a command or the start.
    """
    # Listing the names imports the methods, pages and other tables that the app declares lazily.
    list(_names_of(app))
    for views in views_of([app]), private_views_of([app]):
        with closing(apsw.Connection(":memory:")) as db:
            for view in views:
                try:
                    db.execute(view.schema).fetchall()
                except apsw.SQLError as error:
                    raise ValueError(f"the schema of the view {view.name}: {error}") from error


def _names_of(app: App) -> Iterator[Name]:
    """Yield the names that an app claims, and that no other app may have."""
    yield N_("app"), app.name
    yield from ((METHOD, name) for name in app.methods)
    for page in app.pages:
        # Paths that differ only in the names of their placeholders match the same requests.
        yield PAGE, f"{page.method} {re.sub('{[^}]*}', '{}', page.path)}"
    # Private views are in a database of their own, so their tables may have the names of public
    # ones.
    for views, prefix in (app.views, ""), (app.private_views, "private."):
        for view in views:
            yield N_("view"), view.name
            yield from ((N_("table"), prefix + name) for name in _CREATED.findall(view.schema))
    yield from ((N_("watch"), watch.name) for watch in app.watches)
    yield from ((N_("place in the navigation"), place.path) for place in app.places)
    for kind in app.kinds:
        # A built-in app does not claim the types that other Scuttlebutt programs have defined, so
        # that an installed app can declare them, and show them in its own way.
        if not (kind.type in FOREIGN_TYPES and are_built_in([app])):
            yield N_("type of message"), kind.type


def _clash(name: Name, first: str, second: str) -> ApiError:
    return ApiError(
        "refused",
        N_(
            "The apps {first} and {second} cannot run together. Both have this {what}: {name}",
            first=first,
            second=second,
            what=name[0],
            name=name[1],
        ),
        N_("Uninstall one of them, and tell its author."),
    )


@asynccontextmanager
async def run_app_work(service: "Service") -> AsyncIterator[None]:
    """Run the background work of apps and features during a block.

    Each ``work`` is a supervised loop (``loops.py``), so its failure affects no other. At the end
    of the block, all get ``END_S_MAX`` to finish by themselves, and are then cancelled.
    """
    is_over = asyncio.Event()
    loops = Loops(service.context.loops)
    for app in service.apps:
        if app.work is not None:
            work = partial(_run_until_over, partial(app.work, service.peer_for(app.name)), is_over)
            # People know an app by the label of its first entry in the navigation.
            title = app.places[0].label if app.places else app.name
            # An installed app may rely on being entered once, and publish without checking what it
            # has published before. So it is not restarted after it has signed something.
            loops.start(app.name, title, work, is_repeatable=is_built_in(app))
    for feature in service.features:
        if feature.work is not None:
            work = partial(_run_until_over, partial(feature.work, service), is_over)
            loops.start(feature.name, feature.title, work)
    try:
        yield
    finally:
        is_over.set()
        if not await loops.finish(END_S_MAX):
            log.warning("app-work-cancelled")
            await loops.close(END_S_MAX)


async def due_duties(service: "Service") -> list[Duty]:
    """Return the duties: what the background work would sign now, without being asked.

    An app or feature whose hook fails is logged and left out.
    """
    hooks = [
        (app.name, partial(app.duties, service.peer_for(app.name)))
        for app in service.apps
        if app.duties is not None
    ]
    hooks += [
        (LICHEN, partial(feature.duties, service))
        for feature in service.features
        if feature.duties is not None
    ]
    duties: list[Duty] = []
    for name, hook in hooks:
        try:
            duties += await hook()
        except Exception:
            log.exception("app-duties-failed", app=name)
    return duties


async def _run_until_over(
    work: Callable[[], AbstractAsyncContextManager[object]], is_over: asyncio.Event
) -> None:
    """Keep a ``work`` context entered until ``is_over``. What it signs counts as automatic."""
    with automatic():
        async with work():
            await is_over.wait()
