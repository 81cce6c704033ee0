"""Records when this computer last reached each site, and any computer of each circle.

Two peers have one connection, so a site is not dialled while its owner is connected in another
way. It could then be broken unnoticed until it is needed, or seem long dead. So it is tried too.

A computer of a private circle also records when it was connected at all (``online_time``).
"""

import asyncio
import time
from contextlib import suppress
from itertools import starmap

import msgspec

from lichen.feed.message import FeedId
from lichen.feed.refs import is_msg_id
from lichen.feed.sites import site_address
from lichen.gossip.connections.schedule import NO_ANSWER
from lichen.node.neighbours import sites
from lichen.node.runtime.feature import Part
from lichen.node.runtime.hub import Notice
from lichen.node.runtime.online_time import note_online
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most
from lichen.node.values import to_json
from lichen.store.local import Local
from lichen.words import N_
from lichen.words.words import HOUR_S

SETTING = "circle-contacts"
CHECK_S = 600.0
"""Between looks at the open connections, and at most between attempts at a failing site."""
RETRY_S = 20.0
"""Before the second attempt at a site, which its owner may still be setting up. It doubles."""
RENEW_S = HOUR_S
"""Between records of a lasting connection, and between attempts at a site that works."""
RENEW_S_MIN = 60.0
"""Between records of connections that begin or end, which would otherwise wear the disk."""


class Contact(msgspec.Struct, frozen=True):
    """When something was last reached, and why an attempt has failed since."""

    at_s: float | None = None
    failure: str = ""


def saved_contacts(local: Local) -> dict[str, Contact]:
    """Return the contacts by the id of a circle, and by the address of a site."""
    with suppress(msgspec.ValidationError):  # never set
        return msgspec.convert(local.setting(SETTING), dict[str, Contact])
    return {}


class Contacts(Part):
    """Keeps the saved contacts current. It is idle without a private circle."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._feeds = service.circle_feeds
        self._home = service.home
        self._connected: dict[FeedId, str] = {}
        self._tried_at: dict[str, float] = {}
        self._retry_s: dict[FeedId, float] = {}
        """The pause for each failing site. It begins anew when the site's owner connects."""
        service.hub.listen(self._on_notice)

    async def start(self) -> None:
        """Follow the circles."""
        self.keep_running("circle-contacts", N_("Circles"), self._watch)

    async def _watch(self) -> None:
        while True:
            changed = self._feeds.next_change()
            self._note_connected(RENEW_S)
            watched = self._watched_sites()
            due = [each for each in watched if self._is_due(*each)]
            await asyncio.gather(*starmap(self._try_site, due))
            has_failure = any(self._saved(address).failure for address, _ in watched)
            pause_s = RETRY_S if has_failure else CHECK_S
            is_idle = not (self._feeds.needs.streets or self._records_online_time())
            await wait_at_most(None if is_idle else pause_s, changed.wait())

    def _records_online_time(self) -> bool:
        """Return whether a question may wait here. A host records it for its members."""
        if self._context.settings.hosted:
            return False
        return bool(self._feeds.computers()) or self._home.is_host

    def _on_notice(self, notice: Notice) -> None:
        if notice.topic == "connected" and notice.peer:
            self._connected[notice.peer] = notice.detail or ""
            self._retry_s.pop(notice.peer, None)
            self._note_connected(RENEW_S_MIN)
        elif notice.topic == "disconnected" and notice.peer:
            if notice.detail not in (NO_ANSWER, "idle"):  # such a one has long been dead
                self._note_connected(RENEW_S_MIN)
            self._connected.pop(notice.peer, None)

    def _note_connected(self, age_s_max: float) -> None:
        needs = self._feeds.needs
        if self._connected and self._records_online_time():
            note_online(self._context.store.local)
        for street in needs.streets:
            # Nobody is cut off from a circle before this computer knows it.
            is_new = street.circle not in saved_contacts(self._context.store.local)
            if is_new or not street.computers.isdisjoint(self._connected):
                self._note_reached(street.circle, age_s_max)
        for owner, addresses in needs.sites.items():
            if self._connected.get(owner) in addresses:
                self._note_reached(self._connected[owner], age_s_max)
                # A host's site accepts no key that it still runs.
                if owner == needs.named_hosts.get(self._context.keyring.id):
                    sites.note_moved_out(self._context)

    def _watched_sites(self) -> set[tuple[str, FeedId]]:
        """Return the address and owner of each site to try. For a steward, that is all of them."""
        own = self._context.keyring.id
        return {
            (site_address(origin, owner), owner)
            for street in self._feeds.needs.streets
            for owner, origin in street.sites.items()
            if owner != own and (street.steward == own or owner in self._connected)
        }

    def _is_due(self, address: str, owner: FeedId) -> bool:
        if self._connected.get(owner) == address:
            return False
        tried_at = self._tried_at.get(address)
        pause_s = self._retry_s.get(owner, 0) if self._saved(address).failure else RENEW_S
        return tried_at is None or time.monotonic() >= tried_at + pause_s

    async def _try_site(self, address: str, owner: FeedId) -> None:
        self._tried_at[address] = time.monotonic()
        if failure := await sites.try_site(self._context, address):
            self._retry_s[owner] = min(2 * self._retry_s.get(owner, 0) or RETRY_S, CHECK_S)
            self._save(address, Contact(self._saved(address).at_s, failure))
        else:
            self._retry_s.pop(owner, None)
            self._note_reached(address, RENEW_S_MIN)

    def _note_reached(self, key: str, age_s_max: float) -> None:
        saved = self._saved(key)
        if saved.failure or abs(time.time() - (saved.at_s or 0)) > age_s_max:
            self._save(key, Contact(time.time()))

    def _saved(self, key: str) -> Contact:
        return saved_contacts(self._context.store.local).get(key, Contact())

    def _save(self, key: str, contact: Contact) -> None:
        local = self._context.store.local
        saved = saved_contacts(local)
        if saved.get(key) != contact:
            # A former site has left the address book.
            kept = {each: saved[each] for each in saved if is_msg_id(each) or local.address(each)}
            local.set_setting(SETTING, to_json({**kept, key: contact}))
