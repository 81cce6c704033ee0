"""Telling a circle that this peer can show expenses, once a bill names the owner.

A share waits until its person and the payer have published ``reads: 3``. A request to join carries
that, and so does the first message to the group after an update (``peer.circles.due_reads``). A
member who only reads would keep their shares waiting for ever, so their peer publishes it as a
duty. It does not do so at the update: an unasked message is a risk after a restore, and most
circles have no bills.

Every peer imports this module, so the rules of counting are imported only when they are needed.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from functools import partial

from lichen.appkit.loops import app_loop
from lichen.apps.market.app import expenses_path
from lichen.apps.market.expenses.view import ExpensesView, has_expenses
from lichen.feed.circles import MEMBER, READS
from lichen.feed.statements import addressed
from lichen.sdk import ApiError, Circle, Duty, JsonValue, MsgId, Peer, StoreError, later, log
from lichen.words import N_

PAUSE_S = 0.5
"""The shortest pause between two looks."""
RETRY_S = 60.0
"""The longest pause while the duty is held up, since it can be resumed without a new message."""

_books = later("lichen.apps.market.expenses.books")


def reads_content(circle: Circle) -> dict[str, JsonValue]:
    """Return the message that tells a private circle that this peer can show expenses."""
    return addressed({"type": MEMBER, "circle": circle.id, "reads": READS}, circle.readers)


async def duties(peer: Peer) -> list[Duty]:
    """Return a duty for each circle whose bills wait for this peer."""
    sentence = N_("Tell a circle that you can see its expenses")
    return [Duty(sentence, expenses_path(circle.id)) for circle in await _waiting_circles(peer)]


async def tell_on_sync(peer: Peer) -> int:
    """Tell the circles whose bills wait. Return how many were told since the peer started."""
    await _tell(peer)
    return len(peer.shared(_told_circles))


@asynccontextmanager
async def tell_while_running(peer: Peer) -> AsyncIterator[None]:
    """Tell each circle in the background, as soon as one of its bills waits."""
    async with app_loop("market-reads", partial(_watch, peer)):
        yield


async def _watch(peer: Peer) -> None:
    finished_version = None
    while True:
        await asyncio.sleep(PAUSE_S)
        grown = peer.growth()
        pause_s: float | None = RETRY_S
        with suppress(ApiError, StoreError):
            is_indexed = peer.private.views.shows(ExpensesView.name, peer.log.last_no)
            version = _version(peer)
            is_indexed = is_indexed and (version is None or peer.circles.is_complete())
            is_finished = version in (None, finished_version) or await _tell(peer)
            if not is_indexed:  # a view that catches up does not make the log grow
                pause_s = PAUSE_S
            elif is_finished:
                finished_version = version
                pause_s = None
        with suppress(TimeoutError):
            async with asyncio.timeout(pause_s):
                await grown.wait()


def _version(peer: Peer) -> object:
    """Return a value that changes when a bill may have begun to wait; None without any bill."""
    if not has_expenses(peer):
        return None
    return peer.private.views.changes(ExpensesView.name), peer.circles.version()


async def _tell(peer: Peer) -> bool:
    """Publish what is due. Return False if something is held up, and must be tried again."""
    told = peer.shared(_told_circles)
    try:
        if await _waiting_circles(peer):
            if peer.status().is_guarded:
                return False
            async with peer.circles.lock:
                # Read again: the owner may have written to the group meanwhile.
                for circle in await _waiting_circles(peer):
                    await peer.publish([reads_content(circle)])
                    told.add(circle.id)
    except (ApiError, StoreError) as error:
        log.info("market-duty-postponed", reason=type(error).__name__)
        return False
    return not peer.circles.is_catching_up()


async def _waiting_circles(peer: Peer) -> list[Circle]:
    """Return the circles that have not been told, and in which a bill names the owner."""
    await peer.private.folded(ExpensesView.name)
    if not has_expenses(peer):
        return []
    await _books.folded(peer)
    # The owner's own ``reads`` could be among the messages that are not indexed yet.
    if peer.circles.is_catching_up() or not peer.circles.has_feed(peer.id):
        return []
    told = peer.shared(_told_circles)

    def read() -> list[Circle]:
        untold = (circle for circle in peer.circles.due_reads() if circle.id not in told)
        return [circle for circle in untold if _is_heard(peer, circle) and _is_named(peer, circle)]

    return await asyncio.to_thread(read)


def _is_heard(peer: Peer, circle: Circle) -> bool:
    """Return whether the members would read a message of the owner."""
    status = peer.groups.keys.status(circle.readers)
    # A change of key silences everybody who has left.
    is_shut_out = status.lacks_key and circle.has_left(peer.id)
    return not (is_shut_out or peer.id in status.removed)


def _is_named(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner has paid one of a circle's bills, or shares one."""
    bills = _books.read_book(peer, circle).ledger.newest_first
    return any(bill.payer == peer.id or peer.id in bill.shares for bill in bills)


def _told_circles(_peer: Peer) -> set[MsgId]:
    """Create the set of the circles that were told since the peer started.

    They are not told again, so that a message without effect cannot fill the feed.
    """
    return set()
