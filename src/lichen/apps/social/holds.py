"""Undo for posts: the peer holds a post for a while before it signs it.

A signed message cannot be taken back, so a post from the web app first becomes a ``Hold``: a timer
with a function that signs. ``pages/undo.py`` creates holds, and has the buttons "Undo" (``stop``)
and "Publish now" (``hurry``). Commands and programs publish at once.

Holds exist only in memory. Their texts remain drafts until they are signed, so a restart or a
failure leaves a draft and publishes nothing. A hold that has finished is *settled*.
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
"""The name of the note (a value stored on this machine) that has the owner's time to undo."""
WAIT_S = 10
"""The time to undo if the owner has chosen none."""
WAIT_S_MAX = 300
"""Long enough to reread the longest post."""
PENDING_MAX = 20
"""The most pending posts.

Each is also saved as a draft, and a store with too many drafts evicts the oldest.
"""
SETTLED_MAX = 100
"""The number of finished holds retained for pages that still show them."""


class Hold:
    """A held post. It is pending until it is ``stored``, has an ``error``, or is stopped.

    Forms with the same post have the same ``fingerprint``, by which a second submission finds this
    hold. ``due_s`` is wall-clock time, for display. ``text`` is what will be signed, with its
    mentions linked; the draft has the text as typed.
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
        # Context variables say whether the form's sender agreed to publish (``node/consent.py``).
        # "Publish now" is another request and does not repeat that, so signing gets this context.
        self._context = copy_context()
        self._signing: asyncio.Task[None] | None = None
        self._timer = asyncio.get_running_loop().call_later(wait_s, self._begin)

    @property
    def left_s(self) -> float:
        """Return the seconds until signing begins."""
        return max(0.0, self._timer.when() - asyncio.get_running_loop().time())

    async def hurry(self) -> None:
        """Sign the post now, unless it was stopped, and wait for the result."""
        self._begin()
        await self.stop()

    async def stop(self) -> None:
        """Cancel signing; if it has already started, wait for the result."""
        self._timer.cancel()
        if self._signing is not None:
            # If the caller is cancelled, signing must still run to its end.
            await asyncio.shield(self._signing)
        self.is_pending = False

    def _begin(self) -> None:
        """Start signing, unless that has begun already or the hold was stopped."""
        if self.is_pending and self._signing is None:
            self._signing = asyncio.create_task(self._settle(), context=self._context)

    async def _settle(self) -> None:
        """Sign the post. A failure is kept in ``error``, since no request may be waiting for it."""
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
    """Return a peer's holds, oldest first, by the tokens of their drafts. Callers add to it.

    A script that asks for a page as JSON gets a ``Peer`` object of its own, and so sees no holds.
    """
    return _HOLDS.setdefault(peer, {})


def reserve_hold(peer: Peer) -> None:
    """Make room for another hold: forget the oldest settled ones beyond ``SETTLED_MAX``.

    Raises ApiError if too many are pending.
    """
    holds = holds_of(peer)
    settled = [token for token, hold in holds.items() if not hold.is_pending]
    if len(holds) - len(settled) >= PENDING_MAX:
        raise ApiError(
            "limit", N_("Too many posts are waiting."), N_("Try again when they are published.")
        )
    for token in settled[:-SETTLED_MAX]:
        del holds[token]


@asynccontextmanager
async def hold_posts(peer: Peer) -> AsyncIterator[None]:
    """Stop all holds when the peer closes. This is the app's ``work``, active while it serves."""
    try:
        yield
    finally:
        await asyncio.gather(*(hold.stop() for hold in _HOLDS.pop(peer, {}).values()))


def wait_of(peer: Peer) -> int:
    """Return for how many seconds a post from the web app is held; 0 turns holding off."""
    seconds = peer.note(WAIT_NOTE)
    return seconds if isinstance(seconds, int) else WAIT_S


def set_wait(peer: Peer, seconds: int | None) -> None:
    """Store for how many seconds posts are held. Raises ApiError for None or a bad number."""
    if seconds is None or not 0 <= seconds <= WAIT_S_MAX:
        raise ApiError(
            "usage", N_("Seconds must be a whole number from 0 to {most}.", most=WAIT_S_MAX)
        )
    peer.set_note(WAIT_NOTE, seconds)
