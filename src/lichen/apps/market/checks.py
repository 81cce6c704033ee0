"""The checks that offers, deals and accounts make before they publish. They raise ApiError."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager

from lichen.apps.market.amounts import Ambiguous, Amount, Reading, Unreadable, question_of
from lichen.sdk import ApiError, Peer
from lichen.text.lines import clean_line
from lichen.words import LANGUAGES, N_, Phrase

INDEXING_S_MAX = 10
"""How long a write waits for the views: enough for what arrives after some days offline."""


def language_or_english(code: str) -> str:
    """Return the code of a language that Lichen knows, and ``en`` for any other."""
    return code if code in LANGUAGES else "en"


def require_amount(found: Reading, language: str) -> Amount:
    """Return a parsed amount, or refuse with its possible readings or why it is unreadable."""
    if isinstance(found, Ambiguous):
        raise ApiError("usage", question_of(found, language))
    if isinstance(found, Unreadable):
        raise ApiError("usage", found.reason)
    return found


def check_line(text: str, most: int) -> str:
    """Return a name or note as one line of at most ``most`` characters."""
    if len(text) > most:
        raise ApiError("usage", N_("A name or note can have {most} characters.", most=most))
    return clean_line(text, most)


@asynccontextmanager
async def lock_when_folded(
    peer: Peer,
    lock: str,
    private: Sequence[str],
    folded: Callable[[Peer], Awaitable[None]],
    refusal: Phrase,
    public: Sequence[str] = (),
) -> AsyncIterator[None]:
    """Hold a lock, and enter once the named views cover the log; refuse if that takes too long."""
    async with peer.lock(lock):
        newest = peer.log.last_no
        await folded(peer)
        for _ in range(10 * INDEXING_S_MAX):
            views = (
                *map(peer.private.views.folded, private),
                *(peer.views.folded(n) for n in public),
            )
            if not newest or all(any(a <= 1 and newest <= b for a, b in parts) for parts in views):
                yield
                return
            await asyncio.sleep(0.1)
    raise ApiError("refused", refusal, N_("Try again when it is done."))
