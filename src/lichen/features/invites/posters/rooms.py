"""Keeps a helper in the rooms of their posters, and listed there for those who use a printed link.

A room keeps the list only while the peer is connected, so it is told again at every entry.
"""

import asyncio
import time
from collections.abc import Iterable
from contextlib import suppress

from lichen.feed.circles import Poster
from lichen.feed.helper_proofs import prove_helper, tag_of
from lichen.feed.invites import parse_invite
from lichen.feed.message import FeedId
from lichen.feed.short_links import ShortLink
from lichen.gossip.connections.attendance import Presence
from lichen.node.errors import ApiError, store_errors
from lichen.node.invites import websites
from lichen.node.net.relays import RefusalError
from lichen.node.runtime.context import Context
from lichen.node.runtime.hub import Notice
from lichen.node.runtime.loops import start_job
from lichen.node.runtime.service import Service

PROOFS_MAX = 180
"""As many as a room takes in one call."""
RETURN_PAUSE_S = 60.0
"""Between attempts to find a room again, whose website may be down."""
LINK = "poster-link "
"""With a poster's id, the setting that has its link if the minutes are public."""
FACT = "poster-link"
"""The kind of the private fact that has the same link, and returns with its maker's words."""


async def keep_link(service: Service, poster: FeedId, link: str) -> None:
    """Save a link that public minutes cannot hold. Raises ApiError."""
    with store_errors():
        saved = service.store.local.set_setting(LINK + poster, link, is_durable=True)
        await asyncio.wrap_future(saved)
    await service.publish([service.peer_for("").private.facts.encode(FACT, poster, link)])


def short_link(service: Service, poster: Poster) -> ShortLink | None:
    """Return the link of any poster, if it has one and the owner knows it."""
    text = poster.link or service.store.local.setting(LINK + poster.id)
    facts = service.peer_for("").private.facts
    if not text and facts.changes() is not None:
        text = facts.get(FACT, poster.id)
    found = parse_invite(str(text))
    return found if isinstance(found, ShortLink) else None


class RoomReturn:
    """Joins the rooms of posters again after a comeback, since words bring back no addresses.

    At any other time, an owner who is not in such a room has chosen that.
    """

    def __init__(self, service: Service) -> None:
        self._service = service
        self._seen: set[FeedId] = set()
        self._missing: set[FeedId] = set()
        self._next_s = 0.0

    async def attempt(self, posters: Iterable[Poster]) -> bool:
        """Join the missing rooms of open posters; return False if that has to be repeated."""
        service = self._service
        is_back = service.shell.is_guarded or service.shell.automatic.awaits_owner
        rooms = {e.room: e for e in posters if e.room and e.until_ms > time.time() * 1000}
        if is_back and not service.settings.hosted:
            self._missing |= rooms.keys() - self._seen
        self._seen.update(rooms)
        self._missing -= service.rooms.joined.keys()
        if self._missing:
            await service.peer_for("").private.folded()
        links = {room: short_link(service, rooms[room]) for room in self._missing & rooms.keys()}
        due = {room: link for room, link in links.items() if link}
        if due and time.monotonic() >= self._next_s:
            self._next_s = time.monotonic() + RETURN_PAUSE_S
            for room, link in due.items():
                with suppress(ApiError):
                    await self._join(room, link)
        return due.keys() <= service.rooms.joined.keys()

    async def _join(self, room: FeedId, short: ShortLink) -> None:
        http = self._service.http_client
        link = await websites.open_link(http, short)
        if link.room and link.room.peer == room:
            await http.require_public(link.room.address)
            await self._service.rooms.join(link.room)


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
            self._calls.add(call := start_job("room-listing", self._call(room)))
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
