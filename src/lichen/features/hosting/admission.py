"""How people become members: with a poster that the host has agreed to, or by moving here."""

import asyncio
import base64
import hashlib
import hmac
import time
from collections.abc import Callable
from itertools import product

from msgspec.structs import replace

from lichen.features.hosting import limits
from lichen.features.hosting.member import Member
from lichen.features.hosting.records import Ask, MemberRecord
from lichen.features.hosting.roster import Roster
from lichen.features.invites.posters.helper import Helper
from lichen.features.invites.posters.host import (
    forward_hosted,
    offer_hosting,
    report_deleted,
    sign_request,
)
from lichen.feed.circles import Circle, Poster
from lichen.feed.identity import Identity
from lichen.feed.member_profiles import PLACE_CHARACTERS_MAX
from lichen.feed.message import FeedId
from lichen.feed.stolen_keys import stolen_in
from lichen.node.errors import ApiError
from lichen.node.invites.pending_circles import STATES, Refusal, note_with_place
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most
from lichen.text.lines import clean_line
from lichen.words import N_

SECRET_CHARACTERS = 12
"""60 bits, which can still be typed from a poster."""
_ASK_FOR_NEW = N_("Ask a member for a new poster.")
_ASK_HOW = N_("Try again in a few days, or ask a member how to join.")


class Admission:
    """Takes requests, and starts a member's peer once the steward has admitted them."""

    def __init__(self, service: Service, roster: Roster, require_seat: Callable[[], None]) -> None:
        self.is_outside = False
        """Whether the host shared no circle with its members at the last call of ``agreed``."""
        self._service = service
        self._circles = service.peer_for("").circles
        self._roster = roster
        self._require_seat = require_seat

    # Posters

    async def agree(self, circle: str, origin: str) -> str:
        """Agree to a circle's poster, and return its link; without one, offer. Raises ApiError."""
        found = await self._circles.find(circle)
        # Without a poster, the link leads nowhere until this host has taken the circle over.
        link = f"{origin}/join/{self._secret_of(found.poster.id if found.poster else found.id)}"
        await offer_hosting(self._service, found.id, link)
        return link if found.id in {each.id for each in await self.agreed()} else ""

    async def withdraw(self, circle: str) -> None:
        """Take no more requests for a circle. Raises ApiError."""
        await offer_hosting(self._service, circle, "")
        await self.agreed()

    async def agreed(self) -> list[Circle]:
        """Return the circles with a poster that leads here, and has not expired."""
        joined = await asyncio.to_thread(self._circles.joined)
        self.is_outside = await self._is_outside(joined)
        return [each for each in joined if self._poster_state(each) == "open"]

    async def _is_outside(self, joined: list[Circle]) -> bool:
        hosted = {each.record.feed for each in self._roster.all() if each.should_run}
        if not hosted or any(hosted.intersection(each.members) for each in joined):
            return False
        # After a restore, the circles appear only once their messages are decrypted again.
        await self._circles.folded()
        is_read = await self._service.groups.memberships.caught_up()
        joined = await asyncio.to_thread(self._circles.joined)
        return is_read and all(hosted.isdisjoint(each.members) for each in joined)

    async def circle_for(self, secret: str) -> tuple[Circle, ApiError | None] | None:
        """Return the circle of a link's secret, and why its poster takes no requests."""
        found = await self.poster_for(secret)
        return (found[0], await self._why_closed(*found)) if found else None

    async def poster_for(self, secret: str) -> tuple[Circle, Poster] | None:
        """Return the circle and the poster of a link's secret."""
        typed = "".join(filter(str.isalnum, secret.casefold())).encode("utf-8", "replace")
        keyring = self._service.keyring
        keys = keyring.derive_keys(b"hosting")  # a poster may be older than the host's identity
        for feed in keyring.own_ids:
            for circle in await asyncio.to_thread(self._circles.of, feed):
                for poster, key in product(circle.posters, keys):
                    if hmac.compare_digest(typed, _secret(poster.id, key).encode()):
                        return circle, poster
        return None

    async def closed_as(self, circle: Circle, poster: Poster) -> Refusal | None:
        """Return why a poster takes no requests, in the word that a computer gets."""
        if await self._why_closed(circle, poster) is None:
            return None
        if await self.has_moved(circle):
            return "moved"
        return "expired" if poster.until_ms <= time.time() * 1000 else "revoked"

    async def has_moved(self, circle: Circle) -> bool:
        """Return whether a deputy has continued a circle, so that its poster takes no requests."""
        return await asyncio.to_thread(Helper.of(self._service).has_moved, circle)

    async def _why_closed(self, circle: Circle, poster: Poster) -> ApiError | None:
        own, *earlier = self._service.keyring.own_ids
        if poster != circle.poster:
            return _standby_refusal(circle, own) or _refusal("revoked")
        if await self.has_moved(circle):
            return _refusal("moved")
        is_open = await asyncio.to_thread(self._circles.is_open, circle)
        is_member = is_open and circle.has_joined(own) and own in circle.remaining()
        state = self._poster_state(circle)
        if is_member and state != "revoked":
            return None if state == "open" else _refusal(state)
        if own not in circle.host_offers and any(feed in circle.host_offers for feed in earlier):
            words = N_("The host has a new identity, and cannot take requests yet.")
            return ApiError("refused", words, _ASK_HOW)
        if is_member:
            return _refusal(state)
        return ApiError("refused", N_("The host is no longer in this circle."), _ASK_HOW)

    def _poster_state(self, circle: Circle) -> str:
        if circle.poster is None or self._service.keyring.id not in circle.poster_hosts():
            return "revoked"
        return "open" if time.time() * 1000 < circle.poster.until_ms else "expired"

    def secrets_for(self, circle: Circle) -> list[str]:
        """Return the secrets of all links that this host may have offered to a circle."""
        return [*map(self._secret_of, (circle.id, *(each.id for each in circle.posters)))]

    def _secret_of(self, poster: str) -> str:
        return _secret(poster, self._service.keyring.derive_keys(b"hosting")[0])

    # Requests

    async def ask(
        self,
        circle: Circle,
        name: str,
        note: str,
        zone: str = "",
        *,
        was_here: bool = False,
        place: str = "",
    ) -> Member:
        """Make a key, and ask the steward in its name. Raises ApiError, and then keeps nothing."""

        def describe(identity: Identity) -> MemberRecord:
            ask = _new_ask(identity, circle, name, note, place, was_here=was_here)
            return MemberRecord(
                identity.id, ask.request.name, "asking", time.time(), ask, has_seen_words=False
            )

        async with self._roster.lock:
            self._require_seat()
            member = await self._roster.add(None, zone, describe)
            await self._forward(member)
            if (ask := member.record.ask) and ask.is_refused:
                await self._roster.delete(member)
                raise _refusal(ask.state)
        return member

    async def ask_again(
        self,
        member: Member,
        circle: Circle,
        name: str,
        note: str,
        *,
        was_here: bool = False,
        place: str = "",
    ) -> None:
        """Correct a request, or ask to join another circle. Raises ApiError."""
        old = member.record.ask
        is_new = member.record.state == "asking"
        if old is not None and old.circle != circle.id and not old.is_refused:
            raise ApiError("refused", N_("Wait until your other request is answered."))
        if is_new and old is not None and old.is_refused:
            self._require_seat()
        ask = _new_ask(member.identity(), circle, name, note, place, was_here=was_here)
        member.change(ask=ask, name=ask.request.name if is_new else member.record.name)
        await self._forward(member)

    async def watch(self) -> None:
        """Forward requests, and follow the steward's answers."""
        while True:
            changed = self._service.circle_feeds.next_change()
            await self._sign_out_stolen()
            for member in self._roster.all():
                await self._forward(member)
            await self.end_withdrawn()
            await wait_at_most(limits.ASK_S, changed.wait())

    async def end_withdrawn(self) -> None:
        """Tell the steward of requests that have ended, and delete keys that nobody can admit."""
        await self.report_deleted()
        for member in [each for each in self._roster.members.values() if each.is_withdrawn]:
            with self._service.context.postponed.attempt(f"end-request {member.folder.name}"):
                await self._end_request(member)

    async def _end_request(self, member: Member) -> None:
        """Delete the key of a withdrawn request, or host it if it was admitted all the same.

        A steward on another peer can admit it before hearing of this, even in place of the key
        that the person uses. So it is then kept for as long as a refused one.
        """
        if (ask := member.record.ask) is None:
            return
        async with self._circles.lock:  # the owner may be admitting it right now
            await self._circles.folded()
            circle = await asyncio.to_thread(self._circles.get, ask.circle)
            is_final = circle is not None and await asyncio.to_thread(self._is_final, circle, ask)
        async with self._roster.lock:
            if circle is None or not member.is_withdrawn:
                return
            if member.record.feed in circle.remaining():
                member.change(ask=replace(ask, state="waiting"))
                await self._forward(member)
            elif is_final:
                await self._roster.delete(member)

    def _is_final(self, circle: Circle, ask: Ask) -> bool:
        """Return whether the owner is the steward, and no longer has a request listed. Blocks."""
        own = self._service.keyring.id
        if circle.steward != own or not self._circles.has_feed(own):
            return False
        listed = self._circles.poster_requests(circle, with_declined=True)
        return all(each.feed != ask.request.feed for each in listed)

    async def report_deleted(self) -> None:
        """Tell the steward of requests that were withdrawn, deleted, or lost with a restore."""
        if self._roster.unreadable:  # such a folder may still have one of the keys
            return
        with self._service.context.postponed.attempt("report-deleted"):
            await report_deleted(self._service, self._kept_feeds)

    def _kept_feeds(self) -> set[FeedId]:
        return {each.record.feed for each in self._roster.all()}

    async def _forward(self, member: Member) -> None:
        ask = member.record.ask
        if ask is None or ask.state == "admitted" or member.is_withdrawn:
            return
        with self._service.context.postponed.attempt(f"forward-request {member.folder.name}"):
            state = await forward_hosted(self._service, ask.circle, ask.request)
            if member.record.ask != ask:
                return
            answered = replace(ask, state=state)
            is_new = member.record.state == "asking"
            if is_new and ask.is_refused and not answered.is_refused:
                member.lacks_seat = state == "admitted"
                self._require_seat()
            member.lacks_seat = False
            if is_new and state == "admitted":
                member.change(ask=answered, state="active")
                self._roster.follow()
            else:
                member.change(ask=answered)

    # Stolen keys

    async def refuse_stolen(self, feed: FeedId) -> None:
        """Raise ApiError for the words of a stolen key. A restored record may not say so yet."""
        stolen = await asyncio.to_thread(self._stolen_keys)
        member = self._roster.with_feed(feed)
        if feed in stolen or (member and member.record.is_stolen):
            words = N_("These words no longer work here, since somebody else may have them.")
            hint = N_("To read your old private chats, ask your host for a sign-in link.")
            raise ApiError("refused", words, hint)

    async def _sign_out_stolen(self) -> None:
        postponed = self._service.context.postponed
        with postponed.attempt("find-stolen"):
            for feed in await asyncio.to_thread(self._stolen_keys):
                if (member := self._roster.with_feed(feed)) and not member.record.is_stolen:
                    with postponed.attempt(f"sign-out {member.folder.name}"):
                        member.note_theft()

    def _stolen_keys(self) -> set[FeedId]:
        """Ask only the circles that this host has agreed to: anybody can found another. Blocks."""
        own = self._service.keyring.own_ids
        hosted = (each for each in self._circles.joined() if each.host_offers.keys() & own)
        return {feed for each in hosted for feed in stolen_in(each)}

    # Moving here

    async def move_here(self, identity: Identity, name: str, zone: str = "") -> Member:
        """Take in an existing key, which signs nothing until it is confirmed. Raises ApiError."""
        await self.refuse_stolen(identity.id)
        record = MemberRecord(
            identity.id, name, "active", time.time(), is_unconfirmed=True, has_words=True
        )
        async with self._roster.lock:
            known = self._roster.with_feed(identity.id)
            is_here = known is not None and known.record.state != "left"
            if is_here or identity.id in self._service.keyring.own_ids:
                words = N_("These words are already in use at this host.")
                raise ApiError("refused", words, N_("Sign in instead."))
            self._require_seat()
            if known is not None:
                await self._roster.delete(known)
            member = await self._roster.add(identity, zone, lambda _identity: record)
        self._roster.follow()
        return member


def _secret(poster: str, key: bytes) -> str:
    digest = hashlib.blake2b(poster.encode(), key=key).digest()
    return base64.b32encode(digest).decode().lower()[:SECRET_CHARACTERS]


def _new_ask(
    identity: Identity, circle: Circle, name: str, note: str, place: str, *, was_here: bool
) -> Ask:
    assert circle.poster is not None, "its link has led here"
    place = clean_line(place, PLACE_CHARACTERS_MAX)
    note = note_with_place(place, note)
    request = sign_request(identity, circle.poster.id, name, note, was_here=was_here)
    return Ask(circle.id, request, place=place)


def _standby_refusal(circle: Circle, own: FeedId) -> ApiError | None:
    """Explain an earlier link of a standby, which the present poster may name."""
    hosts = circle.poster_hosts()
    if own not in circle.hosts or not hosts or own in (hosts[0], *circle.hosts_in_use()):
        return None
    words = N_("This link takes requests only if the host's computer is gone for good.")
    return ApiError("refused", words, N_("Scan the code on the newest poster."))


def _refusal(state: str) -> ApiError:
    return ApiError("refused", STATES[state], _ASK_FOR_NEW)
