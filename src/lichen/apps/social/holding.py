"""The time to undo: the peer holds a post, and signs it when that time is over.

Holds are in memory only. Their texts are drafts until they are signed, so a restart or a failure
leaves a draft and publishes nothing.
"""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from weakref import WeakKeyDictionary

from lichen.feed.canonical import JsonValue
from lichen.node.app import Call, answer
from lichen.node.errors import ApiError, from_store_error
from lichen.node.logs import log
from lichen.node.peer import Peer
from lichen.store.errors import StoreError
from lichen.store.log import Stored
from lichen.words import N_

WAIT_NOTE = "undo_s"
WAIT_S = 10
WAIT_S_MAX = 300
"""Time enough to read the longest post again."""
PENDING_MAX = 20
"""Posts that wait at once: their drafts must not push others off the desk."""
SETTLED_MAX = 100
"""Holds that are remembered when they are over, for the pages that still show them."""


class Hold:
    """One post. It is pending until it is ``stored``, has a ``fault``, or is stopped.

    ``gist`` is equal for forms that say the same. ``due_s`` is of the wall clock, for pages.
    ``text`` is what will be signed; the draft has what was typed.
    """

    __slots__ = (
        "_sign",
        "_signing",
        "_timer",
        "due_s",
        "fault",
        "gist",
        "is_pending",
        "stored",
        "text",
    )

    def __init__(
        self, gist: str, wait_s: float, sign: Callable[[], Awaitable[Stored]], text: str = ""
    ) -> None:
        self.text = text
        self.gist = gist
        self.due_s = time.time() + wait_s
        self.is_pending = True
        self.stored: Stored | None = None
        self.fault: ApiError | None = None
        self._sign = sign
        self._signing: asyncio.Task[None] | None = None
        self._timer = asyncio.get_running_loop().call_later(wait_s, self._begin)

    @property
    def left_s(self) -> float:
        """Return how long it still waits."""
        return max(0.0, self._timer.when() - asyncio.get_running_loop().time())

    async def hurry(self) -> None:
        """Sign it now, unless it was stopped; return when it is settled."""
        self._begin()
        await self.stop()

    async def stop(self) -> None:
        """Keep it from being signed; if that has begun, wait for the result."""
        self._timer.cancel()
        if self._signing is not None:
            await asyncio.shield(self._signing)
        self.is_pending = False

    def _begin(self) -> None:
        if self.is_pending and self._signing is None:
            self._signing = asyncio.create_task(self._settle())

    async def _settle(self) -> None:
        try:
            self.stored = await self._sign()
        except (ApiError, StoreError) as error:
            self.fault = from_store_error(error) if isinstance(error, StoreError) else error
            log.warning("held-post-failed", reason=self.fault.slug)
        except Exception:
            self.fault = ApiError("invalid", N_("This is a bug in Lichen."))
            log.exception("held-post-failed")
        finally:
            self.is_pending = False


_HOLDS: WeakKeyDictionary[Peer, dict[str, Hold]] = WeakKeyDictionary()


def holds_of(peer: Peer) -> dict[str, Hold]:
    """Return the holds by the words of their drafts. The peer of a JSON twin has none."""
    return _HOLDS.setdefault(peer, {})


def make_room(peer: Peer) -> None:
    """Forget old holds before another is added. Raises ApiError if too many are pending."""
    holds = holds_of(peer)
    settled = [word for word, hold in holds.items() if not hold.is_pending]
    if len(holds) - len(settled) >= PENDING_MAX:
        raise ApiError(
            "limit", N_("Too many posts are waiting."), N_("Try again when they are published.")
        )
    for word in settled[:-SETTLED_MAX]:
        del holds[word]


@asynccontextmanager
async def hold_posts(peer: Peer) -> AsyncIterator[None]:
    """Stop all holds before the peer closes."""
    try:
        yield
    finally:
        await asyncio.gather(*(hold.stop() for hold in _HOLDS.pop(peer, {}).values()))


def wait_of(peer: Peer) -> int:
    """Return the seconds for which a post from a page is held; 0: none is."""
    chosen = peer.note(WAIT_NOTE)
    return chosen if isinstance(chosen, int) else WAIT_S


def set_wait(peer: Peer, seconds: JsonValue) -> None:
    """Set them. Raises ApiError."""
    if type(seconds) is not int or not 0 <= seconds <= WAIT_S_MAX:
        raise ApiError(
            "usage", N_("Seconds must be a whole number from 0 to {most}.", most=WAIT_S_MAX)
        )
    peer.set_note(WAIT_NOTE, seconds)


async def undo_time(call: Call) -> JsonValue:
    """Answer ``{seconds}``: how long a post from a page can be undone. ``{seconds}`` sets it."""
    if "seconds" in call.options():
        set_wait(call.peer, call.options()["seconds"])
    return {"seconds": wait_of(call.peer)}


UNDO_METHODS = {"social.undoTime": answer(undo_time)}
