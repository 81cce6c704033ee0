"""The checks that the market's parts share before they publish. They raise ApiError."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager

from lichen.apps.market.amounts import Ambiguous, Amount, Reading, Unreadable, question_of
from lichen.sdk import ApiError, Peer
from lichen.text.lines import clean_line
from lichen.words import LANGUAGES, N_, Phrase

INDEXING_S_MAX = 10
"""The seconds that a write waits for the views: enough for what arrives after days offline."""


def language_or_english(code: str) -> str:
    """Return the code of a language that Lichen knows, and ``en`` for any other."""
    return code if code in LANGUAGES else "en"


def require_amount(reading: Reading, language: str) -> Amount:
    """Return a parsed amount, or refuse with its possible readings or why it is unreadable."""
    if isinstance(reading, Ambiguous):
        raise ApiError("usage", question_of(reading, language))
    if isinstance(reading, Unreadable):
        raise ApiError("usage", reading.reason)
    return reading


def check_line(text: str, most: int) -> str:
    """Return a name or note as one clean line. Refuses more than ``most`` characters."""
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
    """Hold a lock, and enter once some views cover the log; refuse if that takes too long.

    A view is a set of tables into which the log's messages are *folded* in the background. A write
    that checked incomplete tables could overlook an earlier promise or entry, and the lock keeps
    another write from coming between its check and its message.

    ``lock`` is the lock's name, and ``private`` and ``public`` name the views. ``folded`` is the
    part's own brief wait for its views, which may return before they are complete. ``refusal`` is
    the text of the error.
    """
    async with peer.lock(lock):
        # Later arrivals are not waited for.
        newest_no = peer.log.last_no
        await folded(peer)
        for _ in range(10 * INDEXING_S_MAX):
            intervals_by_view = (
                *map(peer.private.views.folded, private),
                *(peer.views.folded(name) for name in public),
            )
            # A view may have holes, so one of its intervals must span the log from its start.
            if not newest_no or all(
                any(first <= 1 and newest_no <= last for first, last in intervals)
                for intervals in intervals_by_view
            ):
                yield
                return
            await asyncio.sleep(0.1)
    raise ApiError("refused", refusal, N_("Try again when it is done."))
