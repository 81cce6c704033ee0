"""Telling a circle that this peer can show expenses, once a bill names the owner.

Lichen 0.5.0 and older cannot show bills, and nobody should owe money that they cannot see. So a
share *waits*, and does not count, until its person and the payer have published ``reads: 3``. A
request to join carries that, and so does the first message to the group after an update
(``peer.circles.due_reads``). A member who only reads would keep their shares waiting for ever, so
their peer publishes it as a *duty*: by itself, on behalf of its user, the *owner*. It does not do
so at the update. Most circles have no bills, and after a restore from a backup an unasked message
could fork the owner's feed.

``app.py`` registers three hooks: ``tell_while_running`` for a running peer, ``tell_on_sync`` for
``lichen sync``, which starts no background work, and ``duties`` for the list on Home.

Every peer imports this module, so the rules of counting are imported only when they are needed.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from functools import partial

from lichen.appkit.loops import app_loop
from lichen.apps.market.expenses.view import ExpensesView, has_expenses
from lichen.apps.market.paths import expenses_path
from lichen.feed.circles import MEMBER, READS
from lichen.feed.statements import addressed
from lichen.sdk import ApiError, Circle, Duty, JsonValue, MsgId, Peer, StoreError, later, log
from lichen.words import N_

PAUSE_S = 0.5
"""The shortest pause between two checks for bills that wait."""
RETRY_S = 60.0
"""The longest pause while the duty is held up, since it can be resumed without a new message."""

_books = later("lichen.apps.market.expenses.books")


def reads_content(circle: Circle) -> dict[str, JsonValue]:
    """Return the message that tells a private circle that this peer can show expenses."""
    return addressed({"type": MEMBER, "circle": circle.id, "reads": READS}, circle.readers)


async def duties(peer: Peer) -> list[Duty]:
    """Return a duty for each circle whose bills wait for this peer. It publishes nothing.

    Home lists these while the peer waits for the owner before it signs anything by itself.
    """
    sentence = N_("Tell a circle that you can see its expenses")
    return [Duty(sentence, expenses_path(circle.id)) for circle in await _waiting_circles(peer)]


async def tell_on_sync(peer: Peer) -> int:
    """Tell the circles whose bills wait. Return how many were told since the peer started.

    ``lichen sync`` calls this again until the result repeats.
    """
    await _tell(peer)
    return len(peer.shared(_told_circles))


@asynccontextmanager
async def tell_while_running(peer: Peer) -> AsyncIterator[None]:
    """Tell each circle in the background, as soon as one of its bills waits."""
    async with app_loop("market-reads", partial(_tell_when_due, peer)):
        yield


async def _tell_when_due(peer: Peer) -> None:
    """Check for bills that wait whenever the log grows, and tell their circles. Never returns."""
    finished_version = None  # the ``_version`` for which nothing is left to tell
    while True:
        await asyncio.sleep(PAUSE_S)
        # Taken before reading, so that a message that arrives meanwhile ends the wait below.
        grown = peer.growth()
        pause_s: float | None = RETRY_S
        with suppress(ApiError, StoreError):
            is_indexed = peer.private.views.shows(ExpensesView.name, peer.log.last_no)
            version = _version(peer)
            # Without any bill, it does not matter whether the circles are indexed.
            is_indexed = is_indexed and (version is None or peer.circles.is_complete())
            is_finished = version in (None, finished_version) or await _tell(peer)
            if not is_indexed:  # a view that catches up does not make the log grow
                pause_s = PAUSE_S
            elif is_finished:
                finished_version = version
                pause_s = None  # wait for the next message, however long that takes
        with suppress(TimeoutError):
            async with asyncio.timeout(pause_s):
                await grown.wait()


def _version(peer: Peer) -> object:
    """Return a value that changes when a bill may have begun to wait; None without any bill.

    It leaves out the view of groups, which changes with every chat message.
    """
    if not has_expenses(peer):
        return None
    return peer.private.views.changes(ExpensesView.name), peer.circles.version()


async def _tell(peer: Peer) -> bool:
    """Publish what is due. Return False if something is held up, and must be tried again."""
    told_circle_ids = peer.shared(_told_circles)
    try:
        if await _waiting_circles(peer):
            # The peer may not sign by itself for now, as after a restore.
            if peer.status().is_guarded:
                return False
            async with peer.circles.lock:
                # Read again: the owner may have written to the group meanwhile.
                for circle in await _waiting_circles(peer):
                    await peer.publish([reads_content(circle)])
                    told_circle_ids.add(circle.id)
    except (ApiError, StoreError) as error:
        log.info("market-duty-postponed", reason=type(error).__name__)
        return False
    # While circles are being caught up on, ``_waiting_circles`` finds none, which proves nothing.
    return not peer.circles.is_catching_up()


async def _waiting_circles(peer: Peer) -> list[Circle]:
    """Return the circles that have not been told, and in which a bill names the owner.

    The result is empty while too little is indexed to know.
    """
    await peer.private.folded(ExpensesView.name)
    if not has_expenses(peer):
        return []
    await _books.folded(peer)
    # The owner's own ``reads`` could be among the messages that are not indexed yet.
    if peer.circles.is_catching_up() or not peer.circles.has_feed(peer.id):
        return []
    told_circle_ids = peer.shared(_told_circles)

    def read() -> list[Circle]:
        untold = (circle for circle in peer.circles.due_reads() if circle.id not in told_circle_ids)
        return [
            circle
            for circle in untold
            if _is_read_by_members(peer, circle) and _is_in_a_bill(peer, circle)
        ]

    return await asyncio.to_thread(read)


def _is_read_by_members(peer: Peer, circle: Circle) -> bool:
    """Return whether the members would read a message of the owner.

    They would not if the owner was removed for good, or has left and lacks the group's newest key.
    """
    status = peer.groups.keys.status(circle.readers)
    # A change of key silences everybody who has left.
    is_shut_out = status.lacks_key and circle.has_left(peer.id)
    return not (is_shut_out or peer.id in status.removed)


def _is_in_a_bill(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner has paid one of a circle's bills, or shares one."""
    bills = _books.read_book(peer, circle).ledger.newest_first
    return any(bill.payer == peer.id or peer.id in bill.shares for bill in bills)


def _told_circles(_peer: Peer) -> set[MsgId]:
    """Create the set of the circles that were told since the peer started, for ``peer.shared``.

    They are not told again, so that a message without effect cannot fill the feed.
    """
    return set()
