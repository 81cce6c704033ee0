"""How people become members of a host: by a circle's poster, or by moving their key here.

A *poster* is a link, usually printed, for asking to join a circle. A host *agrees* to one by
publishing in the circle its own link, ``ORIGIN/join/SECRET``. The secret is derived from the
poster's id and the host's key, so ``poster_for`` can check it without a saved list.

When a visitor sends the form at that link, the site calls ``ask``. That makes a key and a folder,
signs a request with the key, and forwards it to the circle's *steward*, who decides who may join.
``watch`` follows the answer. The member's peer must not run before it is "admitted".

The host has a limited number of *seats*. An open request takes one, and a refused or withdrawn
request does not. So each way in calls ``require_seat``, which raises ApiError if none is free.

A step inside ``postponed.attempt`` logs an ApiError instead of raising it, and is left to the next
round of ``watch``.
"""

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
"""The length of a link's secret: 60 bits, which can still be typed from a poster."""
_ASK_FOR_NEW = N_("Ask a member for a new poster.")
_ASK_HOW = N_("Try again in a few days, or ask a member how to join.")


class Admission:
    """Takes requests, and starts a member's peer once the steward has admitted them."""

    def __init__(self, service: Service, roster: Roster, require_seat: Callable[[], None]) -> None:
        self.is_outside = False
        """The host was in no circle with a hosted member when ``agreed`` last ran.

        ``problems.py`` then warns that the members' messages may not get out.
        """
        self._service = service
        self._circles = service.peer_for("").circles
        self._roster = roster
        self._require_seat = require_seat

    # Posters

    async def agree(self, circle: str, origin: str) -> str:
        """Agree to a circle's poster, and return the host's link for it. Raises ApiError.

        If the circle has no valid poster, this only offers to host, and returns "".
        """
        hosted_circle = await self._circles.find(circle)
        # Without a poster, the link leads nowhere until this host has taken the circle over.
        link_id = hosted_circle.poster.id if hosted_circle.poster else hosted_circle.id
        link = f"{origin}/join/{self._secret_of(link_id)}"
        await offer_hosting(self._service, hosted_circle.id, link)
        agreed_ids = {agreed.id for agreed in await self.agreed()}
        return link if hosted_circle.id in agreed_ids else ""

    async def withdraw(self, circle: str) -> None:
        """Take no more requests for a circle. Raises ApiError."""
        await offer_hosting(self._service, circle, "")
        await self.agreed()  # to update ``is_outside``

    async def agreed(self) -> list[Circle]:
        """Return the circles whose poster leads here and has not expired.

        Updates ``is_outside``.
        """
        joined = await asyncio.to_thread(self._circles.joined)
        self.is_outside = await self._is_outside(joined)
        return [circle for circle in joined if self._poster_state(circle) == "open"]

    async def _is_outside(self, joined: list[Circle]) -> bool:
        """Return whether members' peers should run, but none of them is in a circle of the host."""
        hosted_feeds = {member.record.feed for member in self._roster.all() if member.should_run}
        if not hosted_feeds or any(hosted_feeds.intersection(circle.members) for circle in joined):
            return False
        # After a restore, the circles appear only once their messages are decrypted again.
        await self._circles.folded()
        is_decrypted = await self._service.groups.memberships.caught_up()
        joined = await asyncio.to_thread(self._circles.joined)
        return is_decrypted and all(hosted_feeds.isdisjoint(circle.members) for circle in joined)

    async def circle_for(self, secret: str) -> tuple[Circle, ApiError | None] | None:
        """Return the circle of a link's secret, and why its poster takes no requests.

        The error is None if the poster does take them. For an unknown secret, the result is None.
        """
        match = await self.poster_for(secret)
        return (match[0], await self._why_closed(*match)) if match else None

    async def poster_for(self, secret: str) -> tuple[Circle, Poster] | None:
        """Return the circle and poster of a link's secret, or None if the secret is unknown.

        Replaced and revoked posters are found too, so that the visitor can be told what happened.
        Case and punctuation are ignored, since the secret may be typed from paper.
        """
        typed = "".join(filter(str.isalnum, secret.casefold())).encode("utf-8", "replace")
        keyring = self._service.keyring
        keys = keyring.derive_keys(b"hosting")  # a poster may be older than the host's identity
        for feed in keyring.own_ids:
            for circle in await asyncio.to_thread(self._circles.of, feed):
                for poster, key in product(circle.posters, keys):
                    if hmac.compare_digest(typed, _secret(poster.id, key).encode()):
                        return circle, poster
        return None

    async def refusal_reason(self, circle: Circle, poster: Poster) -> Refusal | None:
        """Return None if a poster takes requests, or else the reason as the protocol names it.

        This is for a request from another computer. A browser gets the error of ``circle_for``.
        """
        if await self._why_closed(circle, poster) is None:
            return None
        if await self.has_moved(circle):
            return "moved"
        return "expired" if poster.until_ms <= time.time() * 1000 else "revoked"

    async def has_moved(self, circle: Circle) -> bool:
        """Return whether a circle's deputy has replaced it by a new one, which ends its poster."""
        return await asyncio.to_thread(Helper.of(self._service).has_moved, circle)

    async def _why_closed(self, circle: Circle, poster: Poster) -> ApiError | None:
        """Return why a poster takes no requests here, or None if it does."""
        own_id, *earlier_ids = self._service.keyring.own_ids
        if poster != circle.poster:  # it was replaced or revoked
            return _standby_refusal(circle, own_id) or _refusal("revoked")
        if await self.has_moved(circle):
            return _refusal("moved")
        can_write = await asyncio.to_thread(self._circles.is_open, circle)
        is_member = can_write and circle.has_joined(own_id) and own_id in circle.remaining()
        state = self._poster_state(circle)
        if is_member and state != "revoked":
            return None if state == "open" else _refusal(state)
        # Only an earlier key of the host has agreed. The poster works again once this one has.
        if own_id not in circle.host_offers and any(
            earlier_id in circle.host_offers for earlier_id in earlier_ids
        ):
            message = N_("The host has a new identity, and cannot take requests yet.")
            return ApiError("refused", message, _ASK_HOW)
        if is_member:
            return _refusal(state)
        return ApiError("refused", N_("The host is no longer in this circle."), _ASK_HOW)

    def _poster_state(self, circle: Circle) -> str:
        """Return "open", "expired", or "revoked" if the host has agreed to no present poster."""
        if circle.poster is None or self._service.keyring.id not in circle.poster_hosts():
            return "revoked"
        return "open" if time.time() * 1000 < circle.poster.until_ms else "expired"

    def secrets_for(self, circle: Circle) -> list[str]:
        """Return the secrets of all links that this host may have offered to a circle."""
        poster_ids = [poster.id for poster in circle.posters]
        return [self._secret_of(link_id) for link_id in (circle.id, *poster_ids)]

    def _secret_of(self, link_id: str) -> str:
        """Return the secret for the id of a poster or circle, under the host's present key."""
        return _secret(link_id, self._service.keyring.derive_keys(b"hosting")[0])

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
        """Make a key and a folder, and ask the steward in that key's name.

        ``zone`` is the browser's time zone, ``place`` a house number, and ``was_here`` tells the
        steward that the person had another key in the circle. Raises ApiError if no seat is free or
        the request is refused at once, and then keeps no key.
        """

        def make_record(identity: Identity) -> MemberRecord:
            ask = _new_ask(identity, circle, name, note, place=place, was_here=was_here)
            return MemberRecord(
                feed=identity.id,
                name=ask.request.name,
                state="asking",
                since_s=time.time(),
                ask=ask,
                has_seen_words=False,
            )

        async with self._roster.lock:
            self._require_seat()
            member = await self._roster.add(None, zone, make_record)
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
        old_ask = member.record.ask
        is_newcomer = member.record.state == "asking"
        # A record holds one request, so this one would replace the other.
        if old_ask is not None and old_ask.circle != circle.id and not old_ask.is_refused:
            raise ApiError("refused", N_("Wait until your other request is answered."))
        if is_newcomer and old_ask is not None and old_ask.is_refused:
            self._require_seat()  # the refusal had freed theirs
        ask = _new_ask(member.identity(), circle, name, note, place=place, was_here=was_here)
        member.change(ask=ask, name=ask.request.name if is_newcomer else member.record.name)
        await self._forward(member)

    async def watch(self) -> None:
        """Sign stolen keys out, forward requests and follow the answers, until cancelled."""
        while True:
            # Taken first, so that a change during this round starts the next one at once.
            changed = self._service.circle_feeds.next_change()
            await self._sign_out_stolen()
            for member in self._roster.all():
                await self._forward(member)
            await self.end_withdrawn()
            await wait_at_most(limits.ASK_S, changed.wait())

    async def end_withdrawn(self) -> None:
        """Tell the steward of requests that have ended, and delete keys that nobody can admit."""
        await self.report_deleted()
        withdrawn = [member for member in self._roster.members.values() if member.is_withdrawn]
        for member in withdrawn:
            with self._service.context.postponed.attempt(f"end-request {member.folder.name}"):
                await self._end_request(member)

    async def _end_request(self, member: Member) -> None:
        """Delete the key of a withdrawn request, or host it if it was admitted all the same.

        A steward on another peer can admit the key before hearing of the withdrawal, even in place
        of the key that the person uses. Deleting it would then lock them out. So unless the host is
        the steward, the key is kept for as long as a refused one.
        """
        if (ask := member.record.ask) is None:
            return
        async with self._circles.lock:  # the owner may be admitting it right now
            await self._circles.folded()
            circle = await asyncio.to_thread(self._circles.get, ask.circle)
            can_delete = circle is not None and await asyncio.to_thread(
                self._cannot_be_admitted, circle, ask
            )
        async with self._roster.lock:
            if circle is None or not member.is_withdrawn:
                return
            if member.record.feed in circle.remaining():
                # ``_forward`` skips a withdrawn request, and otherwise records the admission.
                member.change(ask=replace(ask, state="waiting"))
                await self._forward(member)
            elif can_delete:
                await self._roster.delete(member)

    def _cannot_be_admitted(self, circle: Circle, ask: Ask) -> bool:
        """Return whether the host is the steward, and does not list the request any more.

        Blocks.
        """
        own_id = self._service.keyring.id
        # Until the host's own messages are indexed, the list could lack the request.
        if circle.steward != own_id or not self._circles.has_feed(own_id):
            return False
        listed = self._circles.poster_requests(circle, with_declined=True)
        return all(request.feed != ask.request.feed for request in listed)

    async def report_deleted(self) -> None:
        """Tell the steward of requests that were withdrawn, deleted, or lost with a restore."""
        if self._roster.unreadable:  # such a folder may still have one of the keys
            return
        with self._service.context.postponed.attempt("report-deleted"):
            await report_deleted(self._service, self._kept_feeds)

    def _kept_feeds(self) -> set[FeedId]:
        return {member.record.feed for member in self._roster.all()}

    async def _forward(self, member: Member) -> None:
        """Send a member's request to the steward unless that is done, and save its state.

        A newcomer who is admitted becomes active, which starts their peer.
        """
        ask = member.record.ask
        if ask is None or ask.state == "admitted" or member.is_withdrawn:
            return
        with self._service.context.postponed.attempt(f"forward-request {member.folder.name}"):
            state = await forward_hosted(self._service, ask.circle, ask.request)
            # The request has changed meanwhile, and this answer must not undo that.
            if member.record.ask != ask:
                return
            answered = replace(ask, state=state)
            is_newcomer = member.record.state == "asking"
            if is_newcomer and ask.is_refused and not answered.is_refused:
                # The steward has reconsidered, but the refusal had freed the seat. If there is
                # none, the request stays refused for now, and the flag stays set for the pages.
                member.lacks_seat = state == "admitted"
                self._require_seat()
            member.lacks_seat = False
            if is_newcomer and state == "admitted":
                member.change(ask=answered, state="active")
                self._roster.follow()
            else:
                member.change(ask=answered)

    # Stolen keys

    async def refuse_stolen(self, feed: FeedId) -> None:
        """Raise ApiError if somebody gives the recovery words of a key that was declared stolen.

        The circles are asked as well as the member's record, which may come from an older backup.
        """
        stolen = await asyncio.to_thread(self._stolen_keys)
        member = self._roster.with_feed(feed)
        if feed in stolen or (member and member.record.is_stolen):
            message = N_("These words no longer work here, since somebody else may have them.")
            hint = N_("To read your old private chats, ask your host for a sign-in link.")
            raise ApiError("refused", message, hint)

    async def _sign_out_stolen(self) -> None:
        """Sign out all browsers of each member whose key has newly been declared stolen."""
        postponed = self._service.context.postponed
        with postponed.attempt("find-stolen"):
            for feed in await asyncio.to_thread(self._stolen_keys):
                if (member := self._roster.with_feed(feed)) and not member.record.is_stolen:
                    with postponed.attempt(f"sign-out {member.folder.name}"):
                        member.note_theft()

    def _stolen_keys(self) -> set[FeedId]:
        """Return the keys that the host's circles have declared stolen. Blocks.

        Only circles that this host has agreed to host count, since anybody can found another.
        """
        own_ids = self._service.keyring.own_ids
        hosted_circles = (
            circle for circle in self._circles.joined() if circle.host_offers.keys() & own_ids
        )
        return {feed for circle in hosted_circles for feed in stolen_in(circle)}

    # Moving here

    async def move_here(self, identity: Identity, name: str, zone: str = "") -> Member:
        """Host an existing key. Raises ApiError.

        The key has signed elsewhere, so it signs nothing here until the member has confirmed that
        their newest message has arrived.
        """
        await self.refuse_stolen(identity.id)
        record = MemberRecord(
            feed=identity.id,
            name=name,
            state="active",
            since_s=time.time(),
            is_unconfirmed=True,
            has_words=True,
        )
        async with self._roster.lock:
            existing = self._roster.with_feed(identity.id)
            is_here = existing is not None and existing.record.state != "left"
            if is_here or identity.id in self._service.keyring.own_ids:
                message = N_("These words are already in use at this host.")
                raise ApiError("refused", message, N_("Sign in instead."))
            self._require_seat()
            # They were hosted here before and have left. A key must not get a second folder.
            if existing is not None:
                await self._roster.delete(existing)
            member = await self._roster.add(identity, zone, lambda _identity: record)
        self._roster.follow()
        return member


def _secret(link_id: str, key: bytes) -> str:
    digest = hashlib.blake2b(link_id.encode(), key=key).digest()
    return base64.b32encode(digest).decode().lower()[:SECRET_CHARACTERS]


def _new_ask(
    identity: Identity, circle: Circle, name: str, note: str, *, place: str, was_here: bool
) -> Ask:
    """Sign a request for the circle's present poster. Its note has the house number ``place``."""
    assert circle.poster is not None, "its link has led here"
    place = clean_line(place, PLACE_CHARACTERS_MAX)
    note = note_with_place(place, note)
    request = sign_request(identity, circle.poster.id, name, note, was_here=was_here)
    return Ask(circle.id, request, place=place)


def _standby_refusal(circle: Circle, own_id: FeedId) -> ApiError | None:
    """Return the refusal for an earlier link of this host if it is a standby, or else None.

    A standby has offered a site in case the circle's host is lost, but hosts none of its members,
    and the poster's QR code leads to somebody else. The present poster may still name its link.
    """
    hosts = circle.poster_hosts()
    if own_id not in circle.hosts or not hosts or own_id in (hosts[0], *circle.hosts_in_use()):
        return None
    message = N_("This link takes requests only if the host's computer is gone for good.")
    return ApiError("refused", message, N_("Scan the code on the newest poster."))


def _refusal(state: str) -> ApiError:
    return ApiError("refused", STATES[state], _ASK_FOR_NEW)
