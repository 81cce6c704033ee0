"""The index of polls, and the reuse of results that are computed from it.

A *view* is a set of database tables that the peer builds, or *folds*, from its messages in the
background. ``POLLS`` declares a public and a private one, which file the messages of polls under
the ids that ``content.subjects_of`` returns. Circles are in the peer's own views, since several
apps need them.

Going through the owner's polls on every page would be slow. So a result is stored with its *basis*,
a cheap value that changes whenever the result may have, and is reused while the basis is equal.

``app.py`` imports this module on every peer, and loads most of the app only if ``is_involved``.
"""

import asyncio
from collections.abc import Callable, Collection, Sequence
from functools import partial
from typing import cast

from lichen.appkit.indexing import is_indexed_soon
from lichen.apps.circles.content import (
    CHANGE,
    GATHERING,
    OMIT,
    POLL,
    POSITION,
    RESOLUTION,
    subjects_of,
)
from lichen.feed.circles import CLOSE
from lichen.feed.message import FeedId
from lichen.people.view import MovesView
from lichen.sdk import Peer, Statement, StatementIndex, network_of
from lichen.words import N_

_TYPES = (POLL, POSITION, CHANGE, OMIT, CLOSE, RESOLUTION, GATHERING)
POLLS = StatementIndex("polls", N_("Questions"), _TYPES, subjects_of, version=2)
RECENT_MS = 30_000
"""For how long at most ``recent`` reuses a result, which may depend on the time."""


async def folded(peer: Peer) -> None:
    """Wait briefly until circles and polls reflect the newest messages."""
    await peer.circles.folded()
    await peer.statements(POLLS).folded()


async def has_feeds(peer: Peer, feeds: Collection[FeedId]) -> bool:
    """Wait briefly, and return whether polls reflect all stored messages of some feeds."""
    polls = peer.statements(POLLS)
    return await is_indexed_soon(
        peer, partial(folded, peer), lambda: all(map(polls.has_feed, feeds))
    )


def version_of(peer: Peer) -> object:
    """Return a value that changes with any circle or poll."""
    return peer.circles.version(), peer.statements(POLLS).version()


def contacts_of(peer: Peer) -> object:
    """Return a value that changes with the owner's known people and private messages."""
    return peer.known(), peer.private.changes()


def duty_basis(peer: Peer) -> object:
    """Return a value that changes with any message that can make a duty due.

    A *duty* is a message that the peer publishes by itself, such as the close of an overdue poll.
    An own message always counts, since the action behind it may have changed a local setting.
    """
    people = network_of(peer, peer.id), peer.known(), peer.views.changes(MovesView.name)
    running = peer.replication.feeds_here(only_running=True)
    return _basis(peer, (people, running, peer.log.received(peer.id)))


async def is_involved(peer: Peer) -> bool:
    """Return whether the owner has a circle, or any poll concerns the owner."""
    return await _reused_in_thread(peer, _is_involved, None)


async def recent[Found](
    peer: Peer, read: Callable[[Peer, float], Found], now_ms: float
) -> Found | None:
    """Return ``read(peer, now_ms)`` or a recent result; None if the owner is not involved.

    This is for the numbers in the menu: they are on every page, and take a pass over the polls. It
    is also None while the peer is catching up, since they would rest on a part of the messages.
    """
    await folded(peer)
    if not await is_involved(peer) or peer.circles.is_catching_up():
        return None
    basis = network_of(peer, peer.id).hidden, contacts_of(peer), now_ms // RECENT_MS
    return await _reused_in_thread(peer, read, basis, now_ms)


def reused[Found](
    peer: Peer, read: Callable[..., Found], more: object = None, *args: float
) -> Found:
    """Return ``read(peer, *args)``, or its last result if the basis is unchanged.

    The basis is the state of polls, circles and groups, and ``more`` for whatever else the result
    depends on. ``args`` is not compared. One result is stored for each function, so ``read`` must
    not be a new lambda.
    """
    basis = _basis(peer, more)
    results = peer.shared(_results)
    cached = results.get(read)
    if cached is None or cached[0] != basis:
        cached = results[read] = basis, read(peer, *args)
    return cast("Found", cached[1])


async def _reused_in_thread[Found](
    peer: Peer, read: Callable[..., Found], more: object, *args: float
) -> Found:
    """Call ``reused`` in a thread, unless its result is cached."""
    cached = peer.shared(_results).get(read)
    if cached is not None and cached[0] == _basis(peer, more):
        return cast("Found", cached[1])
    return await asyncio.to_thread(reused, peer, read, more, *args)


def _basis(peer: Peer, more: object) -> object:
    return version_of(peer), peer.private.views.changes("groups"), more


def _is_involved(peer: Peer) -> bool:
    subjects = [peer.id, *(info.id for info in peer.groups.all())]
    polls = (peer.statements(POLLS).read(subject, _has_messages) for subject in subjects)
    return bool(peer.circles.of(peer.id)) or any(polls)


def _has_messages(_subject: str, statements: Sequence[Statement]) -> bool:
    return bool(statements)


def _results(_peer: Peer) -> dict[object, tuple[object, object]]:
    """Create the cache: the last basis and result of each function."""
    return {}
