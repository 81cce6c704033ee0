"""The friend links that this peer has issued. Each gets one person followed, until it expires.

They are a setting in ``local.db``. A link is durably marked as used before the follow is published,
so a crash cannot make it work for a second person.
"""

import asyncio
import os
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Literal

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.invites import FriendLink, LinkedCircle, PeerAddress, encode_friend_link
from lichen.feed.message import FeedId, MsgId
from lichen.node.context import Context
from lichen.node.errors import ApiError, from_store_error, store_errors
from lichen.node.values import to_json
from lichen.people.network import BLOCKS, FOLLOWS
from lichen.store.errors import NotSaved, StoreError
from lichen.words import N_
from lichen.words.words import DAY_S

SETTING = "friend-links"
LINK_CHARACTERS_MAX = 2_900
"""What the largest QR code holds."""
OPEN_LINKS_MAX = 500
"""Unused links; all are saved in one setting."""
CLOSED_LINKS_MAX = 100
"""Closed links that are retained, so that a late guest learns why the link does not work."""
REFUSALS = {
    "used": "invite has been used",
    "revoked": "invite was revoked",
    "failed": "cannot publish now",
    "expired": "invite has expired",
}
"""The errors sent to a guest; the last is the text of ssb-invite."""

Awaited = Literal["follows", "request"]


class IssuedLink(msgspec.Struct, frozen=True):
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

    def state(self, now_s: float) -> str:
        """Return ``open``, ``used``, ``revoked`` or ``expired``."""
        if not self.link:
            return "used" if self.used_by else "revoked"
        # A link created while the clock was far ahead must not stay open for years.
        return "open" if self.created_s - DAY_S <= now_s < self.expires_s else "expired"

    def after_use(self, feed: FeedId) -> "IssuedLink":
        """Return the link after one more person has used it."""
        left = self.uses_left - 1
        link = self.link if left > 0 else ""
        awaits = "follows" if self.circle else None
        return msgspec.structs.replace(self, link=link, used_by=feed, uses_left=left, awaits=awaits)


class FriendLinks:
    """Issues friend links, and follows those who use them (``guests.Host``)."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self.on_use: Callable[[], None] = lambda: None
        self.given: dict[FeedId, IssuedLink] = {}
        with suppress(msgspec.ValidationError):  # never set
            saved = msgspec.convert(context.store.local.setting(SETTING), list[IssuedLink])
            self.given = {each.id: each for each in saved}

    async def make(
        self,
        address: str,
        room: PeerAddress | None,
        room_invite: str,
        *,
        name: str,
        note: str,
        days: int,
        circle: LinkedCircle | None = None,
    ) -> IssuedLink:
        """Create a link that leads to this peer at an address."""
        own, seed = PeerAddress(address, self._context.keyring.id), os.urandom(32)
        text = encode_friend_link(FriendLink(own, seed, room, room_invite, name, note, circle))
        if len(text) > LINK_CHARACTERS_MAX:
            raise ApiError("limit", N_("The note is too long for a QR code."), N_("Shorten it."))
        return await self.add(seed, text, note, days, circle=circle.id if circle else None)

    async def add(
        self,
        seed: bytes,
        text: str,
        note: str,
        days: int,
        uses: int = 1,
        *,
        circle: MsgId | None = None,
    ) -> IssuedLink:
        """Register an invite; ``text`` is the link or code that contains its seed."""
        now_s = time.time()
        closed = [each.id for each in self.given.values() if each.state(now_s) != "open"]
        if len(self.given) - len(closed) >= OPEN_LINKS_MAX:
            raise ApiError("limit", N_("Too many links are open."), N_("Revoke some of them."))
        for key in closed[:-CLOSED_LINKS_MAX]:
            if not self.given[key].awaits:
                del self.given[key]
        key = self._context.keyring.for_invite(seed).id
        given = self.given[key] = IssuedLink(
            key, text, note, now_s, now_s + days * DAY_S, None, uses, circle
        )
        try:
            await self._save()
        except NotSaved as error:  # nobody gets the link, so it must not appear later
            del self.given[key]
            with suppress(NotSaved):
                await self._save()
            raise from_store_error(error.given_up()) from error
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
        """Revoke a link. The user of a circle link gets nothing that is still outstanding."""
        async with self._context.lock(SETTING):
            given = self.given.get(given.id, given)
            return await self._update(msgspec.structs.replace(given, link="", awaits=None))

    def awaiting(self) -> list[IssuedLink]:
        """Return the used circle links that still need a step of this peer."""
        return [each for each in self.given.values() if each.awaits]

    async def set_awaited(self, given: IssuedLink, awaits: Awaited | None) -> None:
        """Save what a used circle link awaits next."""
        await self._update(msgspec.structs.replace(given, awaits=awaits))

    def expects(self, key: FeedId) -> bool:
        """Return whether a key belongs to a link."""
        return key in self.given

    async def use(self, key: FeedId, feed: FeedId) -> bytes:
        """Follow the first user of a link. They may call again, since the answer can get lost."""
        context = self._context
        async with context.lock(SETTING):
            given, relation = self.find(key), context.relation(feed)
            state = given.state(time.time())
            is_again = given.used_by == feed and relation in (None, FOLLOWS)
            if state != "open" and not is_again:
                raise ApiError("refused", REFUSALS[state])
            if relation == BLOCKS or feed == context.keyring.id:
                raise ApiError("refused", REFUSALS["revoked"])
            follow: JsonValue = {"type": "contact", "contact": feed, "following": True}
            try:
                await self._update(given if is_again else given.after_use(feed))
                if relation != FOLLOWS:
                    await context.publish([follow])
            except (ApiError, StoreError) as error:  # their texts are only for the owner
                raise ApiError("failed", REFUSALS["failed"]) from error
        self.on_use()
        return b"true"

    async def _update(self, given: IssuedLink) -> IssuedLink:
        self.given[given.id] = given
        with store_errors():
            await self._save()
        return given

    async def _save(self) -> None:
        value, local = to_json([*self.given.values()]), self._context.store.local
        await asyncio.wrap_future(local.set_setting(SETTING, value, is_durable=True))
        self._context.hub.notify("invite")
