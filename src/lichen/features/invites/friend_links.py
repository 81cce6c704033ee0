"""The friend links that this peer has issued. Each gets one person followed, until it expires.

They are a setting in ``local.db``. A link is durably marked as used before the follow is published,
so a crash cannot make it work for a second person.

A link through a Lichen room also has a short form, with a seed of its own. The room could learn
that seed, so it only lets a newcomer make a request, which the owner confirms or refuses.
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
"""What the largest QR code holds."""
OPEN_LINKS_MAX = 500
"""Unused links; all are saved in one setting."""
CLOSED_LINKS_MAX = 100
"""Closed links that are retained, so that a late guest learns why the link does not work."""
REQUESTS_MAX = 5
"""Unanswered requests for one link, which is meant for one person."""
ATTEMPTS_MAX = 100
"""Requests begun for one link while the peer runs; each is a guess at one of a million codes."""
NAME_CHARACTERS_MAX = 60
REFUSALS = {
    "refused": "request was refused",
    "crowded": "too many requests",
    "used": "invite has been used",
    "revoked": "invite was revoked",
    "failed": "cannot publish now",
    "expired": "invite has expired",
}
"""The errors sent to a guest; the last is the text of ssb-invite."""

Awaited = Literal["follows", "request"]


class ReceivedRequest(msgspec.Struct, frozen=True):
    """A newcomer's request. Anybody can claim a feed and a name; only ``code`` tells who it is."""

    commitment: str
    code: str
    peer: FeedId
    name: str
    asked_s: float


class ShortForm(msgspec.Struct, frozen=True):
    """The short form of a link, identified by the key of its own seed."""

    id: FeedId
    link: str
    room_invite: str
    """Only the confirmed newcomer gets it."""
    requests: tuple[ReceivedRequest, ...] = ()
    confirmed: str = ""
    """The commitment of the request that was confirmed."""


class Reply(msgspec.Struct, frozen=True):
    """The answer to ``invite.use`` for a short link."""

    nonce: str = ""
    confirmed: bool = False
    invite: str = ""


class IssuedLink(msgspec.Struct, WithSecrets, frozen=True):
    """An issued link, identified by the key of its seed. Times are Unix times in seconds."""

    id: FeedId
    link: str
    """Empty once it is used or revoked."""
    note: str
    created_s: float
    expires_s: float
    used_by: FeedId | None = None
    """The latest person who used it."""
    uses_left: int = 1
    """More than one only for a code of ``invite.create``."""
    circle: MsgId | None = None
    awaits: Awaited | None = None
    """What must still arrive from the user of a circle link."""
    short: ShortForm | None = None
    in_place_of: FeedId | None = None
    """The member of the circle whose place its user takes."""
    used_after: int = 0
    """The length of the own feed at the latest use. What was signed for it comes later."""

    def secret_members(self) -> tuple[str, ...]:
        """Return both forms of the link."""
        return ("link", "short")

    @property
    def short_link(self) -> str:
        """Return the short form; empty if there is none, or once the link is used or revoked."""
        return self.short.link if self.short and self.link else ""

    @property
    def requests(self) -> tuple[ReceivedRequest, ...]:
        """Return the unanswered requests. One that came in time outlasts the link's expiry."""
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
        """Return the link after one more person has used it."""
        left = self.uses_left - 1
        link = self.link if left > 0 else ""
        awaits = "follows" if self.circle else None
        old = None if feed == self.in_place_of else self.in_place_of  # nobody takes their own place
        return replace(
            self,
            link=link,
            used_by=feed,
            uses_left=left,
            awaits=awaits,
            in_place_of=old,
            used_after=own_length,
        )


class _RefusalError(ApiError):
    """An error whose text is meant for the guest."""

    def __init__(self, reason: str) -> None:
        super().__init__("refused", REFUSALS[reason])


def _require_open(given: IssuedLink) -> None:
    if (state := given.state(time.time())) != "open":
        raise _RefusalError(state)


class FriendLinks(Part):
    """Issues friend links, and follows those who use them (``guests.Host``)."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._circles = service.peer_for("").circles
        self.on_use: Callable[[], None] = lambda: None
        self._nonces: dict[FeedId, dict[tuple[FeedId, str], str]] = {}
        """For each link, the nonce that answered a feed's commitment; empty once it was used.

        The code depends on the feed, so a guest who could change that later could choose the code.
        """
        self.given: dict[FeedId, IssuedLink] = {}
        with suppress(msgspec.ValidationError):  # never set
            saved = msgspec.convert(self._context.store.local.setting(SETTING), list[IssuedLink])
            self.given = {each.id: each for each in saved}
        self._context.shell.deliver(InvitesChanged(tuple(self.given)))
        self.guests = self._context.shell.guests = Guests(self)

    async def make(
        self,
        link: FriendLink,
        days: int,
        shorten: Callable[[str], Awaitable[str]] | None,
        in_place_of: FeedId | None = None,
    ) -> IssuedLink:
        """Issue a link. ``shorten`` stores it in its room, and returns the short form."""
        require_consent(self._context.store, "follow")
        text = encode_friend_link(link)
        short = None
        if len(text) > LINK_CHARACTERS_MAX:
            raise ApiError("limit", N_("The note is too long for a QR code."), N_("Shorten it."))
        stored = replace(link, seed=os.urandom(32), room_invite="")
        if link.room:  # the room can read this form, and need not learn the other addresses
            own = link.friend.peer
            tunnel = PeerAddress(tunnel_address(link.room.peer, own), own)
            stored = replace(stored, friend=tunnel)
        if shorten and (short_text := await shorten(encode_friend_link(stored))):
            key = self._context.keyring.for_invite(stored.seed).id
            short = ShortForm(key, short_text, link.room_invite)
        circle = link.circle.id if link.circle else None
        return await self.add(
            link.seed, text, link.note, days, circle=circle, short=short, in_place_of=in_place_of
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
        """Register an invite; ``text`` is the link or code that contains its seed."""
        require_consent(self._context.store, "follow")
        now_s = time.time()
        closed = [each.id for each in self.given.values() if each.state(now_s) != "open"]
        if len(self.given) - len(closed) >= OPEN_LINKS_MAX:
            raise ApiError("limit", N_("Too many links are open."), N_("Revoke some of them."))
        for key in closed[:-CLOSED_LINKS_MAX]:
            if not (self.given[key].awaits or self.given[key].requests):
                self._nonces.pop(key, None)
                del self.given[key]
        key = self._context.keyring.for_invite(seed).id
        given = self.given[key] = IssuedLink(
            id=key,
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
            del self.given[key]
            with suppress(NotSaved):
                await self._save()
            raise from_store_error(error.given_up()) from error
        self._context.shell.automatic.allow_link(key)
        return given

    def find(self, prefix: str) -> IssuedLink:
        """Return a link by a prefix of its id."""
        prefix = f"@{prefix.removeprefix('@').removesuffix('…')}"
        found = [each for each in self.given.values() if each.id.startswith(prefix)]
        if len(found) != 1:
            hint = N_("lichen invite list shows your links.")
            raise ApiError("not-found", N_("No single link has this id."), hint)
        return found[0]

    async def revoke(self, given: IssuedLink) -> IssuedLink:
        """Revoke a link. For a used circle link, this cancels the remaining steps."""
        async with self._context.lock(SETTING):
            given = self.given.get(given.id, given)
            return await self._update(replace(given, link="", awaits=None))

    def _own_length(self) -> int:
        return self._context.store.log.received(self._context.keyring.id)

    def awaiting(self) -> list[IssuedLink]:
        """Return the used circle links that still need a step of this peer."""
        return [each for each in self.given.values() if each.awaits]

    async def set_awaited(self, given: IssuedLink, awaits: Awaited | None) -> None:
        """Save what a used circle link awaits next."""
        await self._update(replace(given, awaits=awaits))

    def expects(self, key: FeedId) -> bool:
        """Return whether a key belongs to a link."""
        return self._link_of(key) is not None

    def _link_of(self, key: FeedId) -> IssuedLink | None:
        shortened = (each for each in self.given.values() if each.short and each.short.id == key)
        return self.given.get(key) or next(shortened, None)

    async def use(self, key: FeedId, feed: FeedId, options: Options | None = None) -> bytes:
        """Follow the first user of a link. They may call again, since the answer can get lost."""
        context = self._context
        async with context.lock(SETTING):
            given = self._link_of(key)
            relation = context.relation(feed)
            if given is None or relation == BLOCKS or feed == context.keyring.id:
                raise ApiError("refused", REFUSALS["revoked"])
            try:
                await self._require_circle(given)
                with automatic(given.id):
                    if key != given.id:
                        reply = await self._serve_request(given, feed, options or {})
                        return msgspec.json.encode(reply)
                    if given.used_by != feed or relation not in (None, FOLLOWS):
                        _require_open(given)
                        given = given.after_use(feed, self._own_length())
                    await self._follow(given, feed)
            except _RefusalError:
                raise
            except (ApiError, StoreError) as error:  # their texts are only for the owner
                raise ApiError("failed", REFUSALS["failed"]) from error
        return b"true"

    async def _require_circle(self, given: IssuedLink) -> None:
        """Refuse a link to a circle that has removed the owner, or that a deputy has continued."""
        circle = await asyncio.to_thread(self._circles.get, given.circle) if given.circle else None
        if circle is None:
            return
        is_removed = self._context.keyring.id in circle.removals.excluded
        if is_removed or await asyncio.to_thread(self._circles.is_continued, circle):
            raise _RefusalError("revoked")

    async def _follow(self, used: IssuedLink, feed: FeedId) -> None:
        require_consent(self._context.store, "follow")  # before the link is used up
        await self._update(used)
        if self._context.relation(feed) != FOLLOWS:
            await self._context.publish([{"type": "contact", "contact": feed, "following": True}])
        self.on_use()

    async def _serve_request(self, given: IssuedLink, feed: FeedId, options: Options) -> Reply:
        """Answer a commitment with a nonce, and a revealed nonce with the state of its request."""
        assert given.short is not None, "the key is that of a short link"
        theirs = options.get("nonce")
        nonces = self._nonces.setdefault(given.id, {})
        commitment = commitment_to(theirs) if isinstance(theirs, str) else None
        if commitment == given.short.confirmed and feed == given.used_by:
            if self._context.relation(feed) is None:  # the peer stopped before it could follow
                await self._follow(given, feed)
            return Reply(confirmed=True, invite=given.short.room_invite)
        waiting = self._unblocked(given)
        if any(each.commitment == commitment for each in waiting):
            return Reply()
        _require_open(given)
        if not isinstance(theirs, str) or commitment is None:
            if len(waiting) >= REQUESTS_MAX or len(nonces) >= ATTEMPTS_MAX:
                raise _RefusalError("crowded")
            offered = str(options.get("commitment"))[:64]
            return Reply(nonces.setdefault((feed, offered), token_hex(16)))
        if not (ours := nonces.get((feed, commitment))):
            raise _RefusalError("refused")
        code = code_of(self._context.keyring.id, feed, ours, theirs)
        nonces[feed, commitment] = ""
        if len(waiting) >= REQUESTS_MAX or any(code == each.code for _, each in self.requests()):
            raise _RefusalError("crowded")
        name = clean_line(str(options.get("name", "")), NAME_CHARACTERS_MAX)
        request = ReceivedRequest(commitment, code, feed, name, time.time())
        await self._update(given.with_requests((*waiting, request)))
        self._context.hub.notify("friend-request", peer=feed)
        return Reply()

    def _unblocked(self, given: IssuedLink) -> list[ReceivedRequest]:
        return [each for each in given.requests if self._context.relation(each.peer) != BLOCKS]

    def requests(self) -> list[tuple[IssuedLink, ReceivedRequest]]:
        """Return the requests that await the owner's answer, each with its link."""
        return [(link, each) for link in self.given.values() for each in self._unblocked(link)]

    async def answer(self, code: str, *, confirms: bool) -> ReceivedRequest:
        """Confirm or refuse the request with a code. A refusal leaves the link open."""
        async with self._context.lock(SETTING):
            found = [pair for pair in self.requests() if pair[1].code == parse_code(code)]
            if not found:
                hint = N_("It may have been answered already. Otherwise, check the number.")
                raise ApiError("not-found", N_("No request has this number."), hint)
            given, request = found[0]
            if confirms:
                used = given.after_use(request.peer, self._own_length())
                used = used.with_requests((), confirmed=request.commitment)
                await self._follow(used, request.peer)
            else:
                others = tuple(each for each in given.requests if each != request)
                await self._update(given.with_requests(others))
        return request

    async def _update(self, given: IssuedLink) -> IssuedLink:
        self.given[given.id] = given
        with store_errors():
            await self._save()
        return given

    async def _save(self) -> None:
        self._context.shell.deliver(InvitesChanged(tuple(self.given)))
        value = to_json([*self.given.values()])
        local = self._context.store.local
        await asyncio.wrap_future(local.set_setting(SETTING, value, is_durable=True))
        self._context.hub.notify("invite")


def request_notice(context: Context, links: FriendLinks, words: Words) -> str | None:
    """Return what every page says while a request, to or from the owner, needs attention."""
    if links.requests():
        return words.gettext("Somebody has used your friend link and waits for your answer.")
    states = {each.state for each in own_requests(context)}
    if "refused" in states:
        return words.gettext("Your request was not confirmed.")
    if "waiting" in states:
        return words.gettext("Waiting for your friend to confirm that it is you.")
    return None


def page_notices(visit: OwnVisit, path: str) -> Iterator[Notice]:
    """Yield ``request_notice`` for Home. Other pages get it from the watch ``web.asking``."""
    if not is_home(visit, path):
        return
    if title := request_notice(visit.service.context, FriendLinks.of(visit.service), visit.words):
        button = Button(N_("Show"), "/network/requests", is_everyday=True)
        yield Notice("asking", Urgency.CANNOT_WAIT, title, button=button, icon="ticket")
