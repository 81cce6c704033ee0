"""Undo for posts: the peer holds a post for a while before it signs it.

Holds exist only in memory. Their texts remain drafts until they are signed, so a restart or a
failure leaves a draft and publishes nothing.
"""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from contextvars import copy_context
from weakref import WeakKeyDictionary

from lichen.node.errors import from_store_error
from lichen.sdk import ApiError, Peer, Stored, StoreError, log
from lichen.words import N_

WAIT_NOTE = "undo_s"
WAIT_S = 10
WAIT_S_MAX = 300
"""Long enough to reread the longest post."""
PENDING_MAX = 20
"""The most pending posts: their drafts must not evict other drafts."""
SETTLED_MAX = 100
"""The number of finished holds retained for pages that still show them."""


class Hold:
    """A held post. It is pending until it is ``stored``, has an ``error``, or is stopped.

    Forms with the same post have the same ``fingerprint``. ``due_s`` is wall-clock time, for
    display. ``text`` is what will be signed; the draft has the text as typed.
    """

    def __init__(
        self, fingerprint: str, wait_s: float, sign: Callable[[], Awaitable[Stored]], text: str = ""
    ) -> None:
        self.text = text
        self.fingerprint = fingerprint
        self.due_s = time.time() + wait_s
        self.is_pending = True
        self.stored: Stored | None = None
        self.error: ApiError | None = None
        self._sign = sign
        self._context = copy_context()  # it has the consent, which "Publish now" does not repeat
        self._signing: asyncio.Task[None] | None = None
        self._timer = asyncio.get_running_loop().call_later(wait_s, self._begin)

    @property
    def left_s(self) -> float:
        """Return the remaining time."""
        return max(0.0, self._timer.when() - asyncio.get_running_loop().time())

    async def hurry(self) -> None:
        """Sign the post now, unless it was stopped, and wait for the result."""
        self._begin()
        await self.stop()

    async def stop(self) -> None:
        """Cancel signing; if it has already started, wait for the result."""
        self._timer.cancel()
        if self._signing is not None:
            await asyncio.shield(self._signing)
        self.is_pending = False

    def _begin(self) -> None:
        if self.is_pending and self._signing is None:
            self._signing = asyncio.create_task(self._settle(), context=self._context)

    async def _settle(self) -> None:
        try:
            self.stored = await self._sign()
        except (ApiError, StoreError) as error:
            self.error = from_store_error(error) if isinstance(error, StoreError) else error
            log.warning("held-post-failed", reason=self.error.slug)
        except Exception:
            self.error = ApiError("invalid", N_("This is a bug in Lichen."))
            log.exception("held-post-failed")
        finally:
            self.is_pending = False


_HOLDS: WeakKeyDictionary[Peer, dict[str, Hold]] = WeakKeyDictionary()


def holds_of(peer: Peer) -> dict[str, Hold]:
    """Return the holds, keyed by the tokens of their drafts. A JSON twin's peer has none."""
    return _HOLDS.setdefault(peer, {})


def reserve_hold(peer: Peer) -> None:
    """Drop old holds before another is added. Raises ApiError if too many are pending."""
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
    """Return for how many seconds a post from the web app is held; 0 turns holding off."""
    chosen = peer.note(WAIT_NOTE)
    return chosen if isinstance(chosen, int) else WAIT_S


def set_wait(peer: Peer, seconds: int | None) -> None:
    """Set the holding time. Raises ApiError."""
    if seconds is None or not 0 <= seconds <= WAIT_S_MAX:
        raise ApiError(
            "usage", N_("Seconds must be a whole number from 0 to {most}.", most=WAIT_S_MAX)
        )
    peer.set_note(WAIT_NOTE, seconds)
