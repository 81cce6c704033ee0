"""Keeps a helper in the rooms of their posters, and listed there for those who use a printed link.

A poster is a reusable link for asking to join a circle, and a helper is a member whose peer takes
the requests. Newcomers reach helpers through a room, a relay server that also stores the full link
behind the printed short one. ``Helper`` owns one instance of each class here.

A link names only the helpers at the time of its making. So that later ones are found, the minutes
of a private circle hold a secret token. A helper gives the room a proof that it knows the token,
filed under the token's public tag, which is in the link. A room keeps this list only while the peer
is connected, so it is told again at every entry.

The minutes of a public circle can hold no secret. So its poster has no token, and only the maker
keeps the link.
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
"""How many proofs a room takes in one call."""
RETURN_PAUSE_S = 60.0
"""The pause between attempts to find a room again, whose website may be down."""
LINK = "poster-link "
"""Followed by a poster's id, the name of the local setting with a public circle's link."""
FACT = "poster-link"
"""The kind of the private fact with the same link.

A fact is an encrypted message in the own feed, so it survives a restore from the recovery words.
"""


async def keep_link(service: Service, poster: FeedId, link: str) -> None:
    """Save a link that public minutes cannot hold. Raises ApiError."""
    with store_errors():
        saved = service.store.local.set_setting(LINK + poster, link, is_durable=True)
        await asyncio.wrap_future(saved)
    await service.publish([service.peer_for("").private.facts.encode(FACT, poster, link)])


def short_link(service: Service, poster: Poster) -> ShortLink | None:
    """Return the short link of a poster; None if it has none, or the owner does not know it.

    A private circle has the link in its minutes. That of a public circle is in the maker's local
    setting, or after a restore only in their fact. A poster that works only through a host has
    none.
    """
    text = poster.link or service.store.local.setting(LINK + poster.id)
    facts = service.peer_for("").private.facts
    if not text and facts.changes() is not None:  # None: the facts cannot be read
        text = facts.get(FACT, poster.id)
    invite = parse_invite(str(text))
    return invite if isinstance(invite, ShortLink) else None


class RoomReturn:
    """Joins the rooms of posters again after a restore, as recovery words hold no addresses.

    The words bring back the owner's key, and other peers bring back the owner's messages. But the
    list of joined rooms is lost, and newcomers reach a helper through the room.
    """

    def __init__(self, service: Service) -> None:
        self._service = service
        self._seen: set[FeedId] = set()
        """The rooms that ``attempt`` has met, so that one is not rejoined after being left."""
        self._missing: set[FeedId] = set()
        """The rooms that were first met during a restore, and are not joined yet."""
        self._next_s = 0.0

    async def attempt(self, posters: Iterable[Poster]) -> bool:
        """Join the missing rooms of open posters; return False if that has to be repeated.

        ``Helper`` then calls again after a few seconds, but rooms are tried once in
        ``RETURN_PAUSE_S``. A room whose link the owner does not know cannot be found, and causes no
        repetition. A ``hosted`` peer, which runs on somebody else's computer, joins no room here.
        """
        service = self._service
        # After a restore, publishing first waits for other peers (the guard), then for the owner.
        is_restored = service.shell.is_guarded or service.shell.automatic.awaits_owner
        rooms = {
            poster.room: poster
            for poster in posters
            if poster.room and poster.until_ms > time.time() * 1000
        }
        if is_restored and not service.settings.hosted:
            self._missing |= rooms.keys() - self._seen
        self._seen.update(rooms)
        self._missing -= service.rooms.joined.keys()
        if self._missing:
            await service.peer_for("").private.folded()  # ``short_link`` may need a fact
        links = {room: short_link(service, rooms[room]) for room in self._missing & rooms.keys()}
        due = {room: link for room, link in links.items() if link}
        if due and time.monotonic() >= self._next_s:
            self._next_s = time.monotonic() + RETURN_PAUSE_S
            for room, link in due.items():
                with suppress(ApiError):
                    await self._join(room, link)
        return due.keys() <= service.rooms.joined.keys()

    async def _join(self, room: FeedId, short: ShortLink) -> None:
        """Get a room's address from a poster's link, and join if it is the expected room."""
        http = self._service.http_client
        link = await websites.open_link(http, short)
        # The poster's maker chose the link, so it must not lead this peer to another room than the
        # minutes name, or to a private address.
        if link.room and link.room.peer == room:
            await http.require_public(link.room.address)
            await self._service.rooms.join(link.room)


class RoomListings:
    """Gives each room the proofs that the owner is a helper. No room gets a token.

    Newcomers check each proof against the tag. With the token, a room could make up helpers.
    """

    def __init__(self, context: Context) -> None:
        self._context = context
        self._tokens: dict[FeedId, list[str]] = {}
        """The tokens of the posters, by their room."""
        self._calls: set[asyncio.Task[None]] = set()
        self.outdated: set[FeedId] = set()
        """The rooms that have refused the proofs, as an old room does, and so list no helpers.

        A helper whom the link does not name is then told that no request reaches them.
        """
        context.hub.listen(self._on_notice)

    def announce(self, posters: Iterable[Poster]) -> None:
        """Replace the posters that this peer answers for, and tell the rooms that are affected."""
        before, self._tokens = self._tokens, {}
        for poster in posters:
            if poster.token and poster.room:
                self._tokens.setdefault(poster.room, []).append(poster.token)
        # A room without any token left is told too: the empty list withdraws the old proofs.
        for room in before | self._tokens:
            if before.get(room) != self._tokens.get(room):
                self._tell(room)

    async def close(self) -> None:
        """Cancel the calls."""
        self._tokens = {}  # so that ``_on_notice`` starts no further call
        for call in self._calls:
            call.cancel()
        await asyncio.gather(*self._calls, return_exceptions=True)

    def _on_notice(self, notice: Notice) -> None:
        """Tell a room again when its state changes here, as when this peer has entered it."""
        if notice.topic == "room" and notice.peer in self._tokens:
            self._tell(notice.peer)

    def _tell(self, room: FeedId) -> None:
        """Send a room its proofs in the background, if this peer is in it now."""
        if self._context.shell.core.room(room).presence is Presence.PRESENT:
            self._calls.add(call := start_job("room-listing", self._call(room)))
            call.add_done_callback(self._calls.discard)

    async def _call(self, room: FeedId) -> None:
        """Replace the owner's proofs at a room. "Door" is the protocol's word for a helper."""
        relays = self._context.shell.relays
        tokens = self._tokens.get(room, [])[-PROOFS_MAX:]
        proofs = {tag_of(token): prove_helper(token, self._context.keyring.id) for token in tokens}
        try:
            await relays.ask(room, ("room", "openDoors"), {**proofs})
            self.outdated.discard(room)
        except RefusalError:
            self.outdated.add(room)
        except OSError:
            return  # it is told at the next entry
