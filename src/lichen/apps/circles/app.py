"""The circles app: what it declares to the peer, and the loop that does its duties.

A *circle* is a set of people who decide and act together with *polls*. A *duty* is a message that
the peer publishes by itself for its owner, such as the close of a poll after its deadline.
``duties.py`` finds and performs them, and this module decides when to look.

Most of the app is not loaded until the owner is *involved*: has a circle, or a poll that concerns
them. ``later`` imports a module when it is first used, and the hooks here return early until then.
A peer is *catching up* while much of its circles has yet to be stored or indexed, and counts would
then be too low.
"""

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
"""The shortest pause between two checks of what is due, so that one covers many messages."""
CHECK_S = 60.0
"""The longest pause while the owner is involved, since deadlines pass without a message."""

_perform_duties = later("lichen.apps.circles.duties:perform")
_describe_duties = later("lichen.apps.circles.duties:describe")
_moving_away = later("lichen.apps.circles.membership.moving_away")
_home_notices = later("lichen.apps.circles.pages.notices:home_notices")
_show_on_home = later("lichen.apps.circles.pages.home:show_part")
_news: Callable[[Peer, float], Sequence[ActivityItem]] = later("lichen.apps.circles.news:items")


async def _run_duties(peer: Peer, involved: asyncio.Event) -> None:
    """Do what is due, for as long as the peer serves. Set ``involved`` once the owner is.

    Looking for duties reads all current polls. So if nothing was due, the loop waits until their
    *basis* changes, a value that reflects the messages on which they depend. If something was due,
    it may have had to wait, and is tried again after any message.

    This computer's clock may be wrong, so an automatic close waits until a second clock is past the
    deadline too. That can be the clock of a phone which is signed in on this computer. So the wait
    also ends when such a phone tells its time.
    """
    await asyncio.sleep(PAUSE_S)
    while True:
        # The events are fetched first, so that nothing is missed that happens during the duties.
        log_grown = peer.growth()
        phone_time = peer.replication.phone_news()
        pause_s = None  # without circles and polls, there is no deadline to wake up for
        is_indexed = _is_indexed(peer)
        idle_basis = None
        try:
            if await is_involved(peer):
                involved.set()
                pause_s = CHECK_S
                basis = duty_basis(peer)
                was_anything_due = await _perform_duties(peer)
                if not was_anything_due and is_indexed:
                    idle_basis = basis
        except StoreError as error:
            pause_s = CHECK_S
            log.warning("circles", reason=str(error))
        with suppress(TimeoutError, StoreError):
            # Indexing can end without a new message, so look again soon while it runs.
            async with asyncio.timeout(pause_s if is_indexed else 2 * PAUSE_S):
                await _wait_for_change(peer, idle_basis, log_grown, phone_time)


def _is_indexed(peer: Peer) -> bool:
    return peer.circles.is_complete() and peer.statements(POLLS).is_complete()


async def _wait_for_change(
    peer: Peer, idle_basis: object, log_grown: asyncio.Event, phone_time: asyncio.Event
) -> None:
    """Wait until a phone tells the time, or a message changes the basis of the duties.

    ``idle_basis`` is the basis on which nothing was due. With None, any message ends the wait.
    """
    started_s = time.time()
    while True:
        await _wait_for_any((log_grown, phone_time))
        await asyncio.sleep(PAUSE_S)
        log_grown = peer.growth()
        # The caller's timeout goes by a monotonic clock, but deadlines go by the time of day.
        has_clock_jumped = abs(time.time() - started_s) > CHECK_S
        if idle_basis is None or phone_time.is_set() or has_clock_jumped:
            return
        # The basis is read from the indexes of circles, polls and private groups. Unless all three
        # cover the log up to its last message, wait until they have taken in the new ones.
        if not (_is_indexed(peer) and peer.private.views.shows("groups", peer.log.last_no)):
            await folded(peer)
        if not _is_indexed(peer) or duty_basis(peer) != idle_basis:
            return


async def _wait_for_any(events: Sequence[asyncio.Event]) -> None:
    waiting = [asyncio.create_task(event.wait()) for event in events]
    try:
        await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in waiting:
            task.cancel()


@asynccontextmanager
async def _work(peer: Peer) -> AsyncIterator[None]:
    """Run the duties, and any plan to move away from a circle, while the peer serves."""
    involved = asyncio.Event()

    async def move_away() -> None:
        # Using ``_moving_away`` imports it.
        await involved.wait()
        await _moving_away.watch(peer)

    async with app_loop("moving-away", move_away), asyncio.TaskGroup() as tasks:
        task = tasks.create_task(_run_duties(peer, involved))
        yield
        task.cancel()


async def _on_sync(peer: Peer) -> int | None:
    """Do what is due during ``lichen sync``, which runs no ``_work``.

    Return the length of the owner's feed, or None without circles and polls. The sync calls this
    again until the result repeats, that is, until nothing more was published.
    """
    await folded(peer)
    if not await is_involved(peer):
        return None
    await _perform_duties(peer)
    await _moving_away.attempt(peer)
    return peer.log.received(peer.id)


async def _duties(peer: Peer) -> Sequence[Duty]:
    """Return what the peer would publish by itself now, for the list on Home."""
    await folded(peer)
    if not await is_involved(peer):
        return []
    return [*await _describe_duties(peer), *_moving_away.duties(peer)]


async def _activity(peer: Peer, now_ms: float) -> Sequence[ActivityItem]:
    """Return the items for Activity, without the reminders whose time has yet to come."""
    return [item for item in await recent(peer, _news, now_ms) or () if item.at_ms <= now_ms]


async def _notices(visit: Visit) -> Sequence[Notice]:
    if visit.peer.circles.is_catching_up() or not await is_involved(visit.peer):
        return ()
    notices: Sequence[Notice] = await _home_notices(visit)
    return notices


async def _home_part(visit: Visit) -> Shown | None:
    """Return the section at the top of Home; None if the owner has no circle or poll."""
    await folded(visit.peer)
    if visit.peer.circles.is_catching_up():
        return Shown("web/catch_up_part.html", {"version": "catching up"})
    # ``pending`` has the circles that the owner still waits for after using a link or a poster.
    has_any = visit.peer.circles.pending() or await is_involved(visit.peer)
    return await _show_on_home(visit) if has_any else None


def _ties(peer: Peer, feed: FeedId) -> list[Tie]:
    """Return the owner's circles that depend on the messages of a feed, such as a member's.

    Of a circle and its deputies' continuations, ``homes`` has only the one in which the owner
    writes.
    """
    return [
        Tie(
            kind=CIRCLE,
            label=N_("Circle"),
            name=_circle_name({"name": circle.name}),
            path=circle_path(circle.id),
            people=(*circle.members,),
        )
        for circle in peer.circles.homes()
        if feed in circle.feeds
    ]


def _circle_name(content: Mapping[str, JsonValue]) -> str:
    name = content.get("name")
    return clean_line(name, NAME_CHARACTERS_MAX) if isinstance(name, str) else ""


def _poll_label(content: Mapping[str, JsonValue]) -> str:
    """Return "Task" for a task, and "" for any other poll, which keeps the label "Question"."""
    return N_("Task") if is_for_board(content) else ""


def _purpose_of(content: Mapping[str, JsonValue]) -> Purpose:
    """Return whether a private message may go to the old key of somebody who has moved.

    A "continuation" of something may, but a "beginning" may not. A poll with ``replaces`` is a new
    version of an earlier one, and so begins nothing.
    """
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
        NavItem("/circles", N_("Circles"), "circles:circles", rank=16, watch="circles.waiting"),
        NavItem("/questions", N_("Questions"), "pledge", rank=95, within="/circles"),
    ),
    kinds=(
        Kind(
            CIRCLE, N_("Circle"), _circle_name, _TEMPLATE, circle_path, on_home=True, in_groups=True
        ),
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
