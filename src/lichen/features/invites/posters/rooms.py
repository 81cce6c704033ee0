"""Tells rooms for which posters this peer is a helper, so that a printed link finds new helpers.

A room keeps this only while the peer is connected, so it is told again at every entry.
"""

import asyncio
from collections.abc import Iterable

from lichen.feed.circles import Poster
from lichen.feed.helper_proofs import prove_helper, tag_of
from lichen.feed.message import FeedId
from lichen.gossip.connections.attendance import Presence
from lichen.node.net.relays import RefusalError
from lichen.node.runtime.context import Context
from lichen.node.runtime.hub import Notice

PROOFS_MAX = 180
"""As many as a room takes in one call."""


class RoomListings:
    """Gives each room the proofs for its posters. The tokens stay here."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._tokens: dict[FeedId, list[str]] = {}
        self._calls: set[asyncio.Task[None]] = set()
        self.outdated: set[FeedId] = set()
        """The rooms that list no helpers."""
        context.hub.listen(self._on_notice)

    def announce(self, posters: Iterable[Poster]) -> None:
        """Replace the posters that this peer answers for."""
        before, self._tokens = self._tokens, {}
        for each in posters:
            if each.token and each.room:
                self._tokens.setdefault(each.room, []).append(each.token)
        for room in before | self._tokens:
            if before.get(room) != self._tokens.get(room):
                self._tell(room)

    async def close(self) -> None:
        """Cancel the calls."""
        self._tokens = {}
        for each in self._calls:
            each.cancel()
        await asyncio.gather(*self._calls, return_exceptions=True)

    def _on_notice(self, notice: Notice) -> None:
        if notice.topic == "room" and notice.peer in self._tokens:
            self._tell(notice.peer)

    def _tell(self, room: FeedId) -> None:
        if self._context.shell.core.room(room).presence is Presence.PRESENT:
            self._calls.add(call := asyncio.create_task(self._call(room)))
            call.add_done_callback(self._calls.discard)

    async def _call(self, room: FeedId) -> None:
        relays = self._context.shell.relays
        tokens = self._tokens.get(room, [])[-PROOFS_MAX:]
        proofs = {tag_of(each): prove_helper(each, self._context.keyring.id) for each in tokens}
        try:
            await relays.ask(room, ("room", "openDoors"), {**proofs})
            self.outdated.discard(room)
        except RefusalError:
            self.outdated.add(room)
        except OSError:
            return  # it is told at the next entry
