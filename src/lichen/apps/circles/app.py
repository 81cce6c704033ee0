"""The circles app. Its other modules are not loaded until the owner has a circle or a poll."""

import asyncio
import time
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager, suppress

from lichen.appkit.loops import app_loop
from lichen.appkit.readers import Purpose
from lichen.apps.circles.content import (
    CHANGE,
    OMIT,
    POLL,
    POSITION,
    RESOLUTION,
    is_for_board,
    title_of,
)
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.circles.view import POLLS, duty_basis, folded, is_involved, recent
from lichen.feed.circles import CIRCLE, CLOSE, MEMBER, NAME_CHARACTERS_MAX
from lichen.feed.message import FeedId
from lichen.sdk import (
    ActivityItem,
    App,
    Composer,
    Duty,
    JsonValue,
    Kind,
    NavItem,
    Peer,
    StoreError,
    Tie,
    clean_line,
    later,
    log,
)
from lichen.sdk.web import Notice, Shown, Visit
from lichen.words import N_

PAUSE_S = 0.5
"""The shortest pause between two checks of what is due."""
CHECK_S = 60.0
"""The longest pause, since deadlines pass without a message."""

_perform_duties = later("lichen.apps.circles.duties:perform")
_describe_duties = later("lichen.apps.circles.duties:describe")
_moving_away = later("lichen.apps.circles.membership.moving_away")
_home_notices = later("lichen.apps.circles.pages.notices:home_notices")
_show_on_home = later("lichen.apps.circles.pages.home:show_part")
_news: Callable[[Peer, float], Sequence[ActivityItem]] = later("lichen.apps.circles.news:items")


async def _keep_up(peer: Peer, involved: asyncio.Event) -> None:
    """Do what is due when its basis changes or a phone tells the time, and from time to time.

    A step that had to wait is tried again after any message, which may be what it waits for.
    """
    await asyncio.sleep(PAUSE_S)
    while True:
        grown = peer.growth()
        told = peer.replication.phone_news()
        pause_s = None
        is_indexed = _is_indexed(peer)
        idle_basis = None
        try:
            if await is_involved(peer):
                involved.set()
                pause_s = CHECK_S
                basis = duty_basis(peer)
                if not await _perform_duties(peer) and is_indexed:
                    idle_basis = basis
        except StoreError as error:
            pause_s = CHECK_S
            log.warning("circles", reason=str(error))
        with suppress(TimeoutError, StoreError):
            async with asyncio.timeout(pause_s if is_indexed else 2 * PAUSE_S):
                await _wait_for_change(peer, idle_basis, grown, told)


def _is_indexed(peer: Peer) -> bool:
    return peer.circles.is_complete() and peer.statements(POLLS).is_complete()


async def _wait_for_change(
    peer: Peer, basis: object, grown: asyncio.Event, told: asyncio.Event
) -> None:
    """Wait until a phone tells the time, or a message changes the basis; any does so for None."""
    started_s = time.time()
    while True:
        await _wait_for_any((grown, told))
        await asyncio.sleep(PAUSE_S)
        grown = peer.growth()
        has_clock_jumped = abs(time.time() - started_s) > CHECK_S
        if basis is None or told.is_set() or has_clock_jumped:
            return
        if not (_is_indexed(peer) and peer.private.views.shows("groups", peer.log.last_no)):
            await folded(peer)
        if not _is_indexed(peer) or duty_basis(peer) != basis:
            return


async def _wait_for_any(events: Sequence[asyncio.Event]) -> None:
    waiting = [asyncio.create_task(each.wait()) for each in events]
    try:
        await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for each in waiting:
            each.cancel()


@asynccontextmanager
async def _work(peer: Peer) -> AsyncIterator[None]:
    involved = asyncio.Event()

    async def move_away() -> None:
        await involved.wait()
        await _moving_away.watch(peer)

    async with app_loop("moving-away", move_away), asyncio.TaskGroup() as tasks:
        task = tasks.create_task(_keep_up(peer, involved))
        yield
        task.cancel()


async def _on_sync(peer: Peer) -> int | None:
    """Do what is due, and return the length of the own feed; None without circles and polls."""
    await folded(peer)
    if not await is_involved(peer):
        return None
    await _perform_duties(peer)
    await _moving_away.attempt(peer)
    return peer.log.received(peer.id)


async def _duties(peer: Peer) -> Sequence[Duty]:
    await folded(peer)
    if not await is_involved(peer):
        return []
    return [*await _describe_duties(peer), *_moving_away.duties(peer)]


async def _activity(peer: Peer, now_ms: float) -> Sequence[ActivityItem]:
    return [each for each in await recent(peer, _news, now_ms) or () if each.at_ms <= now_ms]


async def _notices(visit: Visit) -> Sequence[Notice]:
    if visit.peer.circles.is_catching_up() or not await is_involved(visit.peer):
        return ()
    notices: Sequence[Notice] = await _home_notices(visit)
    return notices


async def _home_part(visit: Visit) -> Shown | None:
    await folded(visit.peer)
    if visit.peer.circles.is_catching_up():
        return Shown("web/catch_up_part.html", {"version": "catching up"})
    has_any = visit.peer.circles.pending() or await is_involved(visit.peer)
    return await _show_on_home(visit) if has_any else None


def _ties(peer: Peer, feed: FeedId) -> list[Tie]:
    return [
        Tie(
            CIRCLE, N_("Circle"), _name({"name": each.name}), circle_path(each.id), (*each.members,)
        )
        for each in peer.circles.homes()
        if feed in each.feeds
    ]


def _name(content: Mapping[str, JsonValue]) -> str:
    name = content.get("name")
    return clean_line(name, NAME_CHARACTERS_MAX) if isinstance(name, str) else ""


def _poll_label(content: Mapping[str, JsonValue]) -> str:
    return N_("Task") if is_for_board(content) else ""


def _purpose_of(content: Mapping[str, JsonValue]) -> Purpose:
    is_new_poll = content.get("type") == POLL and "replaces" not in content
    return "beginning" if is_new_poll else "continuation"


def _untitled(_content: Mapping[str, JsonValue]) -> str:
    return ""


_TEMPLATE = "circles/kind.html"
APP = App(
    name="circles",
    package="lichen.apps.circles",
    views=(POLLS.public,),
    private_views=(POLLS.private,),
    methods=later("lichen.apps.circles.service:METHODS"),
    pages=later("lichen.apps.circles.pages:PAGES"),
    watches=later("lichen.apps.circles.pages:WATCHES"),
    places=(
        NavItem("/circles", N_("Circles"), "circles:circles", 16, watch="circles.waiting"),
        NavItem("/questions", N_("Questions"), "pledge", 95, within="/circles"),
    ),
    kinds=(
        Kind(CIRCLE, N_("Circle"), _name, _TEMPLATE, circle_path, on_home=True, in_groups=True),
        Kind(MEMBER, N_("Joining or leaving a circle"), _untitled, _TEMPLATE, circle_path),
        Kind(
            POLL,
            N_("Question"),
            title_of,
            _TEMPLATE,
            poll_path,
            on_home=True,
            in_groups=True,
            read=later("lichen.apps.circles.polls.cards:read_card"),
            label_of=_poll_label,
            current_title=later("lichen.apps.circles.polls.cards:read_title"),
        ),
        Kind(POSITION, N_("Answer"), _untitled, _TEMPLATE, poll_path),
        Kind(CHANGE, N_("A change to a question"), title_of, _TEMPLATE, poll_path),
        Kind(OMIT, N_("Answer"), _untitled, _TEMPLATE, poll_path),
        Kind(CLOSE, N_("Result"), _untitled, _TEMPLATE, poll_path),
        Kind(RESOLUTION, N_("Outcome"), _untitled, _TEMPLATE, poll_path),
    ),
    composers=(
        Composer(
            "/questions/new",
            N_("Ask a question"),
            "pledge",
            ("group", "conversation", "circle chat"),
        ),
        Composer("/circles/new", N_("Start a circle"), "circles:circles", ("group",)),
    ),
    work=_work,
    on_sync=_on_sync,
    duties=_duties,
    activity=_activity,
    home_part=_home_part,
    notices=_notices,
    home_page=later("lichen.apps.circles.pages.circle:show_chosen"),
    kept_pages=later("lichen.apps.circles.pages.kept:paths"),
    ties=_ties,
    purpose_of=_purpose_of,
    date_poll=later("lichen.apps.circles.gatherings:date_poll"),
)
