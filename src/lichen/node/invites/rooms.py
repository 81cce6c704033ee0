"""The rooms that the user has joined, and their services: aliases, invites, sign-in.

A *room* is a server that relays connections between peers who cannot reach each other directly. One
is a *member* of it after claiming an invite on its website, and otherwise a *guest*. An *alias* is
a web address in a room by which others connect to the user. Sign-in proves to the room's website
that a browser is the user's.

To *join* a room is to save it in the list, a setting in ``local.db``. To *enter* it is to be
connected and present in it. Staying connected is left to the core (``gossip``), which is told of
each change of the list. ``features/invites`` offers these operations to commands and pages.

Calls to a room go through its peer connection (``Relays.ask``), and those to its website through
``websites.py``. What a room offers is listed in the ``features`` of its metadata.
"""

import asyncio
import os
from base64 import b64encode
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from urllib.parse import urlencode, urlsplit

import msgspec

from lichen.feed import short_links
from lichen.feed.addresses import parse_net_address
from lichen.feed.invites import PeerAddress, RoomInvite, SignIn, parse_invite
from lichen.feed.message import FeedId
from lichen.feed.rooms import is_alias, is_challenge, room_of
from lichen.gossip import events
from lichen.gossip.connections.attendance import Presence
from lichen.gossip.connections.session import PeerStatus
from lichen.node.errors import ApiError
from lichen.node.invites import websites
from lichen.node.invites.errors import ASK_FOR_NEW, NOT_ACCEPTED, TRY_LATER, room_errors
from lichen.node.net.connect import reach
from lichen.node.net.http import HttpClient
from lichen.node.net.listening import peer_timeout
from lichen.node.net.relays import RefusalError
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.node.values import to_json
from lichen.text.lines import clean_line
from lichen.words import N_

SETTING = "rooms"
NAME_CHARACTERS_MAX = 80
"""The name that a room reports is cut to this length."""
SIGN_IN_S_MAX = 120.0
"""A sign-in link is valid this long, as in ssb-http-auth-client."""
_MEMBERS_ONLY = N_("Only members can do this, and not in every room. Ask its operator.")


class NoRoomError(ApiError):
    """The peer at the address of a room is connected, but is not a room."""


class JoinedRoom(msgspec.Struct, frozen=True):
    """A joined room. ``website`` is empty unless it was joined by a link."""

    id: FeedId
    address: str
    name: str = ""
    website: str = ""
    aliases: dict[str, str] = {}
    """The link of each own alias."""

    @property
    def host(self) -> str:
        """Return the host of its address."""
        return parse_net_address(self.address).host


class Rooms:
    """The rooms of one peer."""

    def __init__(self, context: Context, http: HttpClient) -> None:
        self._http = http
        self._context = context
        self._relays = context.shell.relays
        # The room calls back when a browser opens a link from ``sign_in_link``.
        self._relays.solve = self._solve
        self._sign_ins: dict[FeedId, tuple[str, float]] = {}
        """For each room, the challenge in our latest sign-in link, and when it expires."""
        self.joined: dict[FeedId, JoinedRoom] = {}
        with suppress(msgspec.ValidationError):  # never set
            saved = msgspec.convert(context.store.local.setting(SETTING), list[JoinedRoom])
            self.joined = {room.id: room for room in saved}
            self._notify_core()

    def find(self, text: str) -> JoinedRoom:
        """Return a joined room by name, host or id prefix. Raises ApiError unless just one fits.

        An empty text matches the only room. A prefix may end in "…", as short ids are shown.
        """
        matches = [
            room
            for room in self.joined.values()
            if room.id.startswith(text.removesuffix("…"))
            or text.casefold() in (room.name.casefold(), room.host.casefold())
        ]
        if len(matches) > 1:
            hint = N_("Name one by its id. lichen rooms list shows them.")
            raise ApiError("usage", N_("You are in several rooms."), hint)
        if not matches:
            hint = N_("Join the room first, with an invite.")
            raise ApiError("not-found", N_("You have not joined such a room."), hint)
        return matches[0]

    def is_only_room(self, peer: PeerStatus) -> bool:
        """Return whether a connected peer is a room that exchanges no messages with us."""
        return peer.peer in self.joined and peer.replicates_by != "ebt"

    async def join(self, room: PeerAddress, website: str = "") -> JoinedRoom:
        """Save a room and enter it. Raises ApiError if that fails.

        ``website`` is the origin at which an invite was just claimed, or empty. An unreachable room
        stays saved, and is retried later. A new one is forgotten if it turns out to be no room, or
        if it refuses us and no invite was claimed.
        """
        is_new = room.peer not in self.joined
        known = self.joined.setdefault(room.peer, JoinedRoom(room.peer, room.address))
        # Anybody with a sign-in link can use it, so the website must be on the room's own host.
        is_on_room_host = urlsplit(website).hostname == known.host.lower()
        self._change(room.peer, website=website if is_on_room_host else known.website)
        try:
            await self._enter(room)
        except NoRoomError:
            if is_new:
                self._forget(room.peer)
            raise
        except ApiError as error:
            # With a website, an invite has just been used up, so the room stays saved.
            if is_new and not website and error.slug != "unreachable":
                self._forget(room.peer)
                self._context.shell.deliver(events.AddressForgotten(room.address))
            raise
        name = self._context.shell.core.room(room.peer).metadata.name
        return self._change(room.peer, name=clean_line(name, NAME_CHARACTERS_MAX))

    async def claim(self, invite: RoomInvite) -> PeerAddress:
        """Become a member of a room, and return its address for ``join``."""
        room = await websites.claim(self._http, invite, self._context.keyring.id)
        # The website chose this address, so it must not lead into a private network.
        await self._http.require_public(room.address)
        if room.peer in self.joined:
            # A room decides at the handshake whether a connection is a member's, so a connection
            # that we have as a guest must end.
            self._context.shell.deliver(events.PeerDismissed(room.peer))
        return room

    async def join_invited(self, room: PeerAddress, invite_link: str) -> None:
        """Join a friend's room: as a member if ``invite_link`` works, otherwise as a guest.

        The link may be empty. It is not used up if we are a member already.
        """
        website = ""
        if invite_link and not self._context.shell.core.room(room.peer).metadata.membership:
            with suppress(ApiError):
                invite = await websites.look_up(self._http, invite_link)
                if isinstance(invite, RoomInvite) and (await self.claim(invite)).peer == room.peer:
                    website = websites.origin_of(invite.post_to)
        await self.join(room, website)

    async def enter(self, room: JoinedRoom) -> None:
        """Connect to a joined room, and wait until we are present in it."""
        await self._enter(PeerAddress(room.address, room.id))

    async def _enter(self, room: PeerAddress) -> None:
        """Connect unless connected, and wait for the room's answer. Raises ApiError."""
        context = self._context
        if self._presence(room.peer) is Presence.AWAY:
            await self._reach(room)
        with room_errors(TRY_LATER):
            async with peer_timeout(limits.ANSWER_S_MAX):
                await context.hub.until(lambda: self._presence(room.peer) is not Presence.ENTERING)
            if self._presence(room.peer) is Presence.AWAY:
                # ``room_errors`` turns this into an ApiError with the slug "unreachable".
                raise ConnectionError("closed-by-peer")
        if self._presence(room.peer) is Presence.NO_ROOM:
            raise NoRoomError(
                "refused", N_("The server at this address is not a room."), ASK_FOR_NEW
            )

    async def _reach(self, room: PeerAddress) -> None:
        """Dial a room. One that hangs up on seeing our key has refused us, and is not offline."""
        address = events.Address(room.address, room.peer, source=events.FROM_INVITE)
        try:
            await reach(self._context, address)
        except ApiError as error:
            if str(error.__cause__) != NOT_ACCEPTED:
                raise
            hint = N_("It may be full, or for members only. Ask its operator for an invite.")
            raise ApiError("refused", N_("The room does not let you in."), hint) from error

    def _presence(self, room: FeedId) -> Presence:
        return self._context.shell.core.room(room).presence

    async def leave(self, room: JoinedRoom) -> None:
        """Disconnect from a room and forget it. Aliases are revoked if it is connected."""
        if self._presence(room.id) is Presence.PRESENT:
            for alias in room.aliases:
                with suppress(ApiError):
                    await self.revoke_alias(room, alias)
        self._context.shell.deliver(events.PeerDismissed(room.id))
        # Forget the room's own address, and those of the peers that are reached through it.
        for saved in self._context.store.local.addresses():
            if room.id in (saved.peer, room_of(saved.address)):
                self._context.shell.deliver(events.AddressForgotten(saved.address))
        self._forget(room.id)

    async def register_alias(self, room: JoinedRoom, alias: str) -> str:
        """Register an alias; return its link."""
        if not is_alias(alias):
            hint = N_("Use 1 to 63 letters from a to z, digits and hyphens.")
            raise ApiError("usage", N_("This name cannot be part of a web address."), hint)
        await self._require(room, "alias")
        signature = self._context.keyring.sign_alias(room.id, alias)
        with (
            room_errors(N_("Try another name. Only members can have a web address in the room.")),
            _explain_refused_hyphens(alias),
        ):
            answer = await self._relays.ask(room.id, ("room", "registerAlias"), alias, signature)
        # A room that answers with no HTTPS link is assumed to use the alias as a subdomain.
        link = websites.link_in(answer) or f"https://{alias}.{room.host}"
        self._change(room.id, aliases={**self.find(room.id).aliases, alias: link})
        return link

    async def revoke_alias(self, room: JoinedRoom, alias: str) -> None:
        """Revoke an alias. It is forgotten here first, whatever the room answers.

        While we have an alias in a room, the core accepts strangers who connect through that room.
        A room that refuses the call must not keep that open.
        """
        await self.enter(room)
        aliases = self.find(room.id).aliases
        remaining = {name: link for name, link in aliases.items() if name != alias}
        self._change(room.id, aliases=remaining)
        with room_errors(N_("lichen rooms list shows your aliases.")):
            await self._relays.ask(room.id, ("room", "revokeAlias"), alias)

    async def new_invite(self, room: JoinedRoom) -> str:
        """Return a new invite link of a room, or "" if it issues none to us."""
        features = self._context.shell.core.room(room.id).metadata.features or ()
        with suppress(ApiError), room_errors(""):
            if "createInvite" in features:
                return websites.link_in(await self._relays.ask(room.id, ("room", "createInvite")))
            if "httpInvite" in features:
                return await websites.create_invite(self._http, _website(room))
        return ""

    def stores_links(self, room: FeedId) -> bool:
        """Return whether a room offers this peer to store links."""
        return short_links.FEATURE in (self._context.shell.core.room(room).metadata.features or ())

    async def store_link(self, room: FeedId, full: str, days: int) -> str:
        """Store a friend link in a room for some days; return a short link to it, or "".

        A friend link is a personal invite. The room gets ``full`` encrypted, and the secret is in
        the short link. The result is empty if the room stores no links or the call fails.
        """
        if self.stores_links(room):
            secret, box = short_links.box_link(full)
            key = short_links.ShortLink("", secret).key
            with suppress(ApiError), room_errors(""):
                answer = await self._relays.ask(room, ("room", "storeLink"), key, box, days)
                if website := websites.link_in(answer):
                    short = short_links.ShortLink(websites.origin_of(website), secret)
                    # The room chose the website. A link that would not be read back is useless.
                    return short.text if parse_invite(short.text) == short else ""
        return ""

    async def sign_in_link(self, room: JoinedRoom) -> str:
        """Return a link that signs one browser in to a room's website.

        The link has our id and a new challenge. When it is opened, the room sends both challenges
        to ``_solve``. Only the latest link for a room is valid.
        """
        await self._require(room, "httpAuth")
        challenge = _new_challenge()
        self._sign_ins[room.id] = challenge, asyncio.get_running_loop().time() + SIGN_IN_S_MAX
        query = urlencode({"ssb-http-auth": 1, "cid": self._context.keyring.id, "cc": challenge})
        return f"{_website(room)}/login?{query}"

    def _solve(self, room: FeedId, args: bytes) -> str | None:
        """Return our signature for a sign-in that a room asks about; None to refuse.

        ``args`` is the JSON of the room's challenge and ours. Ours must be that of the latest
        sign-in link, so a room gets no signature that the user did not ask for. A link works once.
        """
        try:
            theirs, ours = msgspec.json.decode(args, type=tuple[str, str])
        except ValueError:
            return None
        expected, expires_at = self._sign_ins.get(room, ("", 0.0))
        is_open = ours == expected and asyncio.get_running_loop().time() < expires_at
        if not is_open or not is_challenge(theirs):
            return None
        del self._sign_ins[room]
        return self._context.keyring.sign_in(room, theirs, ours)

    async def sign_in(self, request: SignIn) -> None:
        """Sign in the browser that got a challenge from a room's website.

        Here the sign-in began on the website, whereas with ``sign_in_link`` it begins in Lichen.
        """
        await self._require(self.find(request.room), "httpAuth")
        challenges = request.challenge, _new_challenge()
        solution = self._context.keyring.sign_in(request.room, *challenges)
        hint = N_("Reload the sign-in page of the room and use its new link.")
        with room_errors(hint):
            name = ("httpAuth", "sendSolution")
            if await self._relays.ask(request.room, name, *challenges, solution) is not True:
                raise ApiError("refused", N_("The room did not accept the sign-in."), hint)

    async def sign_out(self, room: JoinedRoom) -> None:
        """End the sessions of all browsers on a room's website."""
        await self._require(room, "httpAuth")
        with room_errors(_MEMBERS_ONLY):
            await self._relays.ask(room.id, ("httpAuth", "invalidateAllSolutions"))

    async def _require(self, room: JoinedRoom, feature: str) -> None:
        """Enter a room, and raise ApiError unless its metadata lists a feature."""
        await self.enter(room)
        if feature not in (self._context.shell.core.room(room.id).metadata.features or ()):
            raise ApiError("refused", N_("The room does not offer this."), _MEMBERS_ONLY)

    def _change(self, room: FeedId, **changes: object) -> JoinedRoom:
        """Replace fields of a joined room, save the list, and return the changed room."""
        self.joined[room] = msgspec.structs.replace(self.find(room), **changes)
        self._save()
        return self.joined[room]

    def _forget(self, room: FeedId) -> None:
        self.joined.pop(room, None)
        self._save()

    def _save(self) -> None:
        """Save the list, and tell the core and whoever waits for changes of rooms."""
        self._context.store.local.set_setting(SETTING, to_json([*self.joined.values()]))
        self._notify_core()
        self._context.hub.notify("room")

    def _notify_core(self) -> None:
        with_alias = tuple(room.id for room in self.joined.values() if room.aliases)
        self._context.shell.deliver(events.RoomsChanged(tuple(self.joined), with_alias))


def _website(room: JoinedRoom) -> str:
    return room.website or f"https://{room.host}"


def _new_challenge() -> str:
    return b64encode(os.urandom(32)).decode("ascii")


@contextmanager
def _explain_refused_hyphens(alias: str) -> Iterator[None]:
    """Explain the error of go-ssb-room, which rejects hyphens without saying so."""
    try:
        yield
    except RefusalError as error:
        if "-" not in alias or "invalid alias" not in str(error):
            raise
        raise ApiError(
            "refused",
            N_("This room allows only letters from a to z and digits in a web address."),
            N_("Try it without hyphens: {name}", name=alias.replace("-", "")),
        ) from error
