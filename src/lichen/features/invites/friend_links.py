"""The friend links that this peer has issued. Each gets one person followed, until it expires.

A link contains this peer's address and a random *seed*, from which a key pair follows. Its user,
the *guest*, dials with that key and calls ``invite.use`` with their own feed id. ``Guests`` passes
the call to ``FriendLinks.use``. The public key is also the link's id. ``rendezvous.py`` chooses the
address of a new link, and ``circle_links.py`` takes over if a used link leads into a circle.

The links are a setting in ``local.db``. A link is durably marked as used before the follow is
published, so a crash cannot make it work for a second person.

A link through a Lichen room (a relay server) also has a *short form*, with a seed of its own. The
room could learn that seed, so it only lets a newcomer make a *request*. Both people see a *code* of
six digits and compare it, and the owner confirms or refuses. The code is a hash of both feed ids
and a random *nonce* from each side. The newcomer sends a hash of their nonce first, the
*commitment*, so neither side can choose the code. ``approvals.py`` is the newcomer's side.
"""

import asyncio
import os
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from secrets import token_hex
from typing import Literal

import msgspec
from msgspec.structs import replace

from lichen.api.requests import WithSecrets
from lichen.features.invites.own_requests import own_requests
from lichen.feed.invites import FriendLink, PeerAddress, encode_friend_link
from lichen.feed.message import FeedId, MsgId
from lichen.feed.rooms import tunnel_address
from lichen.feed.short_links import code_of, commitment_to, parse_code
from lichen.gossip.events import InvitesChanged
from lichen.node.consent import require_consent
from lichen.node.errors import ApiError, from_store_error, store_errors
from lichen.node.interface.home_page import is_home
from lichen.node.interface.notices import Button, Notice, Urgency
from lichen.node.interface.page import OwnVisit
from lichen.node.invites.guests import Guests, Options
from lichen.node.invites.pending_circles import FRIEND_LINKS
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.context import Context
from lichen.node.runtime.feature import Part
from lichen.node.runtime.service import Service
from lichen.node.values import to_json
from lichen.people.network import BLOCKS, FOLLOWS
from lichen.store.errors import NotSaved, StoreError
from lichen.text.lines import clean_line
from lichen.words import N_, Words
from lichen.words.words import DAY_S

SETTING = FRIEND_LINKS
LINK_CHARACTERS_MAX = 2_900
"""The longest link: about what the largest QR code holds."""
OPEN_LINKS_MAX = 500
"""The most links that are open at once. All links are saved together in one setting."""
CLOSED_LINKS_MAX = 100
"""How many closed links are retained, so that a late guest learns why a link does not work."""
REQUESTS_MAX = 5
"""The most unanswered requests for one link, which is meant for one person."""
ATTEMPTS_MAX = 100
"""The most commitments to one link until the peer restarts.

Each is a guess at one of a million codes.
"""
NAME_CHARACTERS_MAX = 60
REFUSALS = {
    "refused": "request was refused",
    "crowded": "too many requests",
    "used": "invite has been used",
    "revoked": "invite was revoked",
    "failed": "cannot publish now",
    "expired": "invite has expired",
}
"""The errors that are sent to a guest, whose peer recognises them by these exact texts.

The last is the text of ssb-invite.
"""

Awaited = Literal["follows", "request"]


class ReceivedRequest(msgspec.Struct, frozen=True):
    """A newcomer's request. Anybody can claim a feed and a name; only ``code`` tells who it is."""

    commitment: str
    """The hash of the newcomer's nonce, by which their later calls are recognised."""
    code: str
    peer: FeedId
    name: str
    asked_s: float


class ShortForm(msgspec.Struct, frozen=True):
    """The short form of a link, identified by the key of its own seed."""

    id: FeedId
    link: str
    room_invite: str
    """The invite to the link's room, or empty.

    It is not in the short link: only the confirmed newcomer gets it.
    """
    requests: tuple[ReceivedRequest, ...] = ()
    confirmed: str = ""
    """The commitment of the request that was confirmed; empty until one is."""


class Reply(msgspec.Struct, frozen=True):
    """The answer to ``invite.use`` for a short link. With no field set, the request waits."""

    nonce: str = ""
    """The owner's nonce, in the answer to a commitment."""
    confirmed: bool = False
    invite: str = ""
    """The invite to the room, once the request is confirmed."""


class IssuedLink(msgspec.Struct, WithSecrets, frozen=True):
    """An issued link, identified by the key of its seed. Times are Unix times in seconds."""

    id: FeedId
    link: str
    """The long form, with the seed. Empty once the link is used up or revoked."""
    note: str
    created_s: float
    expires_s: float
    used_by: FeedId | None = None
    """The latest person who has used the link."""
    uses_left: int = 1
    """More than one only for a code of ``invite.create``."""
    circle: MsgId | None = None
    awaits: Awaited | None = None
    """What must still arrive from the user of a circle link: their ``follows``, then their
    ``request`` to join. None before the use, and when nothing is left to do.
    """
    short: ShortForm | None = None
    in_place_of: FeedId | None = None
    """The member of the circle whose place its user takes."""
    used_after: int = 0
    """The length of the own feed at the latest use.

    An own message with a higher sequence may have been signed for that use, and is not repeated.
    """

    def secret_members(self) -> tuple[str, ...]:
        """Return the fields that grant access, which the JSON form of a page gives as null."""
        return ("link", "short")

    @property
    def short_link(self) -> str:
        """Return the short form; empty if there is none, or once the link is used or revoked."""
        return self.short.link if self.short and self.link else ""

    @property
    def requests(self) -> tuple[ReceivedRequest, ...]:
        """Return the unanswered requests; none once the link is used or revoked.

        A request that came in time outlasts the link's expiry.
        """
        return self.short.requests if self.short and self.link else ()

    def with_requests(
        self, requests: tuple[ReceivedRequest, ...], *, confirmed: str = ""
    ) -> IssuedLink:
        """Return the link with other unanswered requests, and the confirmed commitment if given."""
        assert self.short is not None, "only a short link gets requests"
        short = replace(self.short, requests=requests, confirmed=confirmed or self.short.confirmed)
        return replace(self, short=short)

    def state(self, now_s: float) -> str:
        """Return ``open``, ``used``, ``revoked`` or ``expired``."""
        if not self.link:
            return "used" if self.used_by else "revoked"
        # A link created while the clock was far ahead must not stay open for years.
        return "open" if self.created_s - DAY_S <= now_s < self.expires_s else "expired"

    def after_use(self, feed: FeedId, own_length: int) -> IssuedLink:
        """Return the link after ``feed`` has used it. ``own_length`` is that of the own feed."""
        uses_left = self.uses_left - 1
        return replace(
            self,
            link=self.link if uses_left > 0 else "",
            used_by=feed,
            uses_left=uses_left,
            awaits="follows" if self.circle else None,
            # Nobody takes their own place. For that member, this is an ordinary circle link.
            in_place_of=None if feed == self.in_place_of else self.in_place_of,
            used_after=own_length,
        )


class _RefusalError(ApiError):
    """An error whose text is meant for the guest. ``reason`` is a key of ``REFUSALS``."""

    def __init__(self, reason: str) -> None:
        super().__init__("refused", REFUSALS[reason])


def _require_open(issued: IssuedLink) -> None:
    if (state := issued.state(time.time())) != "open":
        raise _RefusalError(state)


class FriendLinks(Part):
    """Issues friend links, and follows those who use them (``guests.Host``)."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._circles = service.peer_for("").circles
        self.on_use: Callable[[], None] = lambda: None
        """Called after a link's user is followed. ``CircleLinks`` sets it, to take its steps."""
        self._nonces: dict[FeedId, dict[tuple[FeedId, str], str]] = {}
        """By link id, the own nonce for each feed and commitment; "" once a code was made of it.

        The code depends on the feed, so a guest who could change that later could choose the code.
        A spent entry stays, so that it counts towards ``ATTEMPTS_MAX``.
        """
        self.issued: dict[FeedId, IssuedLink] = {}
        """The issued links by id, oldest first."""
        with suppress(msgspec.ValidationError):  # never set
            saved = msgspec.convert(self._context.store.local.setting(SETTING), list[IssuedLink])
            self.issued = {issued.id: issued for issued in saved}
        # The core tells these keys to introducers, the friends who relay a guest's connection.
        self._context.shell.deliver(InvitesChanged(tuple(self.issued)))
        self.guests = self._context.shell.guests = Guests(self)

    async def make(
        self,
        link: FriendLink,
        days: int,
        shorten: Callable[[str], Awaitable[str]] | None,
        in_place_of: FeedId | None = None,
    ) -> IssuedLink:
        """Issue a friend link that lasts for some days. Raises ApiError.

        ``shorten`` stores a link in its room, and returns the short form, or "" if the room stores
        none. It is None for a link without a room.
        """
        # ``add`` checks this too, but by then the room would have stored the link.
        require_consent(self._context.store, "follow")
        text = encode_friend_link(link)
        short = None
        if len(text) > LINK_CHARACTERS_MAX:
            raise ApiError("limit", N_("The note is too long for a QR code."), N_("Shorten it."))
        for_room = replace(link, seed=os.urandom(32), room_invite="")
        if link.room:  # the room can read this form, and need not learn the other addresses
            own_id = link.friend.peer
            tunnel = PeerAddress(tunnel_address(link.room.peer, own_id), own_id)
            for_room = replace(for_room, friend=tunnel)
        if shorten and (short_text := await shorten(encode_friend_link(for_room))):
            short_id = self._context.keyring.for_invite(for_room.seed).id
            short = ShortForm(short_id, short_text, link.room_invite)
        circle_id = link.circle.id if link.circle else None
        return await self.add(
            link.seed, text, link.note, days, circle=circle_id, short=short, in_place_of=in_place_of
        )

    async def add(
        self,
        seed: bytes,
        text: str,
        note: str,
        days: int,
        uses: int = 1,
        *,
        circle: MsgId | None = None,
        short: ShortForm | None = None,
        in_place_of: FeedId | None = None,
    ) -> IssuedLink:
        """Save a new link or invite code; ``text`` contains its seed. Raises ApiError."""
        # The public follow is signed later, when a guest calls. So a web form has to ask its sender
        # for consent now.
        require_consent(self._context.store, "follow")
        now_s = time.time()
        closed_ids = [issued.id for issued in self.issued.values() if issued.state(now_s) != "open"]
        if len(self.issued) - len(closed_ids) >= OPEN_LINKS_MAX:
            raise ApiError("limit", N_("Too many links are open."), N_("Revoke some of them."))
        for closed_id in closed_ids[:-CLOSED_LINKS_MAX]:
            # A closed link is still needed while steps or requests are outstanding.
            if not (self.issued[closed_id].awaits or self.issued[closed_id].requests):
                self._nonces.pop(closed_id, None)
                del self.issued[closed_id]
        link_id = self._context.keyring.for_invite(seed).id
        issued = self.issued[link_id] = IssuedLink(
            id=link_id,
            link=text,
            note=note,
            created_s=now_s,
            expires_s=now_s + days * DAY_S,
            uses_left=uses,
            circle=circle,
            short=short,
            in_place_of=in_place_of,
        )
        try:
            await self._save()
        except NotSaved as error:  # nobody gets the link, so it must not appear later
            del self.issued[link_id]
            # A setting that the disk has refused stays in memory, and has to be replaced there.
            with suppress(NotSaved):
                await self._save()
            raise from_store_error(error.given_up()) from error
        # After a restore, background work signs nothing unless the owner has asked for it.
        self._context.shell.automatic.allow_link(link_id)
        return issued

    def find(self, prefix: str) -> IssuedLink:
        """Return the only link whose id begins with a prefix. Raises ApiError.

        The prefix may lack the ``@``, or end in the ellipsis of a shortened id.
        """
        prefix = f"@{prefix.removeprefix('@').removesuffix('…')}"
        matches = [issued for issued in self.issued.values() if issued.id.startswith(prefix)]
        if len(matches) != 1:
            hint = N_("lichen invite list shows your links.")
            raise ApiError("not-found", N_("No single link has this id."), hint)
        return matches[0]

    async def revoke(self, issued: IssuedLink) -> IssuedLink:
        """Revoke a link. For a used circle link, this cancels the remaining steps."""
        async with self._context.lock(SETTING):
            # The link may have changed during the wait for the lock.
            issued = self.issued.get(issued.id, issued)
            return await self._update(replace(issued, link="", awaits=None))

    def _own_length(self) -> int:
        """Return the number of messages in the own feed."""
        return self._context.store.log.received(self._context.keyring.id)

    def awaiting(self) -> list[IssuedLink]:
        """Return the used circle links that still need a step of this peer."""
        return [issued for issued in self.issued.values() if issued.awaits]

    async def set_awaited(self, issued: IssuedLink, awaits: Awaited | None) -> None:
        """Save what a used circle link awaits next."""
        await self._update(replace(issued, awaits=awaits))

    def expects(self, key: FeedId) -> bool:
        """Return whether a key belongs to either form of a link, even of a closed one."""
        return self._link_of(key) is not None

    def _link_of(self, key: FeedId) -> IssuedLink | None:
        shortened = (
            issued for issued in self.issued.values() if issued.short and issued.short.id == key
        )
        return self.issued.get(key) or next(shortened, None)

    async def use(self, key: FeedId, feed: FeedId, options: Options | None = None) -> bytes:
        """Serve a guest's ``invite.use``, and return the answer as JSON. Raises ApiError.

        ``key`` is the one that the guest has dialled with, and ``feed`` the id that they ask to
        have followed. The long form gets its first user followed, and answers ``true``. The short
        form answers with a ``Reply``.
        """
        context = self._context
        async with context.lock(SETTING):
            issued = self._link_of(key)
            relation = context.relation(feed)
            if issued is None or relation == BLOCKS or feed == context.keyring.id:
                raise ApiError("refused", REFUSALS["revoked"])
            try:
                await self._require_circle(issued)
                with automatic(issued.id):
                    if key != issued.id:  # the key of the short form
                        reply = await self._serve_request(issued, feed, options or {})
                        return msgspec.json.encode(reply)
                    # The link's user may call again, since the answer can get lost. That must not
                    # undo an unfollow by the owner, so then it counts as a new use.
                    is_repeated = issued.used_by == feed and relation in (None, FOLLOWS)
                    if not is_repeated:
                        _require_open(issued)
                        issued = issued.after_use(feed, self._own_length())
                    await self._follow(issued, feed)
            except _RefusalError:
                raise
            except (ApiError, StoreError) as error:  # their texts are only for the owner
                raise ApiError("failed", REFUSALS["failed"]) from error
        return b"true"

    async def _require_circle(self, issued: IssuedLink) -> None:
        """Refuse a link to a circle that has removed the owner, or that a deputy has continued."""
        circle = (
            await asyncio.to_thread(self._circles.get, issued.circle) if issued.circle else None
        )
        if circle is None:
            return
        is_removed = self._context.keyring.id in circle.removals.excluded
        if is_removed or await asyncio.to_thread(self._circles.is_continued, circle):
            raise _RefusalError("revoked")

    async def _follow(self, used: IssuedLink, feed: FeedId) -> None:
        """Save a link as used, and then follow its user unless the owner does already."""
        require_consent(self._context.store, "follow")  # before the link is used up
        await self._update(used)
        if self._context.relation(feed) != FOLLOWS:
            await self._context.publish([{"type": "contact", "contact": feed, "following": True}])
        self.on_use()

    async def _serve_request(self, issued: IssuedLink, feed: FeedId, options: Options) -> Reply:
        """Serve one of the three calls with a short link. Raises ApiError.

        1. ``{commitment}`` is answered with the owner's nonce.
        2. ``{nonce, name}`` reveals the newcomer's nonce, and is saved as a request.
        3. ``{nonce}`` is repeated until the reply says ``confirmed``, or is an error.
        """
        assert issued.short is not None, "the key is that of a short link"
        their_nonce = options.get("nonce")
        nonces = self._nonces.setdefault(issued.id, {})
        commitment = commitment_to(their_nonce) if isinstance(their_nonce, str) else None
        # The third call. It comes before ``_require_open``, since a confirmation closes the link,
        # and a request outlasts its expiry.
        if commitment == issued.short.confirmed and feed == issued.used_by:
            if self._context.relation(feed) is None:  # the peer stopped before it could follow
                await self._follow(issued, feed)
            return Reply(confirmed=True, invite=issued.short.room_invite)
        waiting = self._unblocked(issued)
        if any(request.commitment == commitment for request in waiting):
            return Reply()
        _require_open(issued)
        # The first call.
        if not isinstance(their_nonce, str) or commitment is None:
            if len(waiting) >= REQUESTS_MAX or len(nonces) >= ATTEMPTS_MAX:
                raise _RefusalError("crowded")
            offered = str(options.get("commitment"))[:64]  # the length of a real one, in hex
            return Reply(nonces.setdefault((feed, offered), token_hex(16)))
        # The second call. There is no unspent nonce if the owner has refused the request, if this
        # feed has not made the commitment, or if the peer has restarted since.
        if not (own_nonce := nonces.get((feed, commitment))):
            raise _RefusalError("refused")
        code = code_of(self._context.keyring.id, feed, own_nonce, their_nonce)
        nonces[feed, commitment] = ""
        # The owner answers a request by its code, so no two may have the same.
        if len(waiting) >= REQUESTS_MAX or any(code == other.code for _, other in self.requests()):
            raise _RefusalError("crowded")
        name = clean_line(str(options.get("name", "")), NAME_CHARACTERS_MAX)
        request = ReceivedRequest(commitment, code, feed, name, time.time())
        await self._update(issued.with_requests((*waiting, request)))
        self._context.hub.notify("friend-request", peer=feed)
        return Reply()

    def _unblocked(self, issued: IssuedLink) -> list[ReceivedRequest]:
        """Return a link's unanswered requests, except those of people whom the owner blocks."""
        return [
            request for request in issued.requests if self._context.relation(request.peer) != BLOCKS
        ]

    def requests(self) -> list[tuple[IssuedLink, ReceivedRequest]]:
        """Return the requests that await the owner's answer, each with its link."""
        return [
            (link, request) for link in self.issued.values() for request in self._unblocked(link)
        ]

    async def answer(self, code: str, *, confirms: bool) -> ReceivedRequest:
        """Confirm or refuse the request with a code, and return it. Raises ApiError.

        A confirmation uses up both forms of the link, and drops its other requests. A refusal
        leaves the link open. The newcomer learns of either at their next call.
        """
        async with self._context.lock(SETTING):
            matches = [pair for pair in self.requests() if pair[1].code == parse_code(code)]
            if not matches:
                hint = N_("It may have been answered already. Otherwise, check the number.")
                raise ApiError("not-found", N_("No request has this number."), hint)
            issued, request = matches[0]
            if confirms:
                used = issued.after_use(request.peer, self._own_length())
                used = used.with_requests((), confirmed=request.commitment)
                await self._follow(used, request.peer)
            else:
                others = tuple(other for other in issued.requests if other != request)
                await self._update(issued.with_requests(others))
        return request

    async def _update(self, issued: IssuedLink) -> IssuedLink:
        """Replace a link, and wait until that is on the disk. Raises ApiError."""
        self.issued[issued.id] = issued
        with store_errors():
            await self._save()
        return issued

    async def _save(self) -> None:
        self._context.shell.deliver(InvitesChanged(tuple(self.issued)))
        value = to_json([*self.issued.values()])
        local = self._context.store.local
        await asyncio.wrap_future(local.set_setting(SETTING, value, is_durable=True))
        self._context.hub.notify("invite")


def request_notice(context: Context, links: FriendLinks, words: Words) -> str | None:
    """Return what every page says while a request, to or from the owner, needs attention.

    None means that no request does.
    """
    if links.requests():
        return words.gettext("Somebody has used your friend link and waits for your answer.")
    states = {request.state for request in own_requests(context)}
    if "refused" in states:
        return words.gettext("Your request was not confirmed.")
    if "waiting" in states:
        return words.gettext("Waiting for your friend to confirm that it is you.")
    return None


def page_notices(visit: OwnVisit, path: str) -> Iterator[Notice]:
    """Yield ``request_notice`` for Home. Other pages get it from the live query ``web.asking``."""
    if not is_home(visit, path):
        return
    if title := request_notice(visit.service.context, FriendLinks.of(visit.service), visit.words):
        button = Button(N_("Show"), "/network/requests", is_everyday=True)
        yield Notice("asking", Urgency.CANNOT_WAIT, title, button=button, icon="ticket")
