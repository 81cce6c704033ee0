"""Records when this computer last reached each site, and any computer of each circle.

A *site* is a web address that a member of a private circle offers, at which the other members'
computers connect; that member is its *owner* here. A *street* is a circle with a *host*, a computer
that runs the peers of members who have only a phone. A *contact* is the record for one site or one
street. ``service.py`` lists those of sites, and ``isolation.py`` warns if that of a street is old.

Two peers have one connection, so a site is not dialled while its owner is connected in another way.
It could then be broken unnoticed until it is needed, or seem long dead. So it is *tried* too: its
WebSocket is opened and closed again. The computer of the *steward*, who manages the circle, tries
all sites that members dial.

A computer of a private circle also records when it was connected at all (``online_time``), so that
its own absence does not use up a question's wait for the answers of other computers.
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
"""The time between two looks at the connections, and the longest pause for a failing site."""
RETRY_S = 20.0
"""The first pause after a site has failed. It doubles with each further failure.

It is short because the site's owner may still be setting it up.
"""
RENEW_S = HOUR_S
"""The time between records of a lasting connection, and between tries of a site that works."""
RENEW_S_MIN = 60.0
"""The least time between records of connections that begin or end. More would wear the disk."""


class Contact(msgspec.Struct, frozen=True):
    """When a site or a street was last reached, and why an attempt has failed since."""

    at_s: float | None = None
    """A Unix time; None if it has not been reached yet."""
    failure: str = ""
    """The reason, such as "connection-refused"; empty if nothing has failed since."""


def saved_contacts(local: Local) -> dict[str, Contact]:
    """Return the contacts by the id of a circle, and by the address of a site."""
    with suppress(msgspec.ValidationError):  # never set
        return msgspec.convert(local.setting(SETTING), dict[str, Contact])
    return {}


class Contacts(Part):
    """Keeps the saved contacts current. It is idle without a private circle."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._circle_feeds = service.circle_feeds
        self._home = service.home
        self._connected: dict[FeedId, str] = {}
        """The address of the connection to each connected peer."""
        self._tried_at: dict[str, float] = {}
        """When each site's address was last tried, on the monotonic clock."""
        self._retry_s: dict[FeedId, float] = {}
        """The pause for each failing site, by its owner. It begins anew when they connect."""
        service.hub.listen(self._on_notice)

    async def start(self) -> None:
        """Start the loop that records connections and tries sites."""
        self.keep_running("circle-contacts", N_("Circles"), self._watch)

    async def _watch(self) -> None:
        while True:
            # Taken first, so that a change of the circles during this round is not missed.
            changed = self._circle_feeds.next_change()
            self._note_connected(RENEW_S)
            watched = self._watched_sites()
            due = [(address, owner) for address, owner in watched if self._is_due(address, owner)]
            await asyncio.gather(*starmap(self._try_site, due))
            has_failure = any(self._saved(address).failure for address, _ in watched)
            pause_s = RETRY_S if has_failure else CHECK_S
            is_idle = not (self._circle_feeds.needs.streets or self._records_online_time())
            await wait_at_most(None if is_idle else pause_s, changed.wait())

    def _records_online_time(self) -> bool:
        """Return whether a private circle's question may wait here for other computers.

        A hosted member's peer records nothing, since its host does that for all its members.
        """
        if self._context.settings.hosted:
            return False
        return bool(self._circle_feeds.computers()) or self._home.is_host

    def _on_notice(self, notice: Notice) -> None:
        if notice.topic == "connected" and notice.peer:
            self._connected[notice.peer] = notice.detail or ""
            self._retry_s.pop(notice.peer, None)
            self._note_connected(RENEW_S_MIN)
        elif notice.topic == "disconnected" and notice.peer:
            # The peer was there until now, unless the connection ended for silence. Such a one has
            # long been dead.
            if notice.detail not in (NO_ANSWER, "idle"):
                self._note_connected(RENEW_S_MIN)
            self._connected.pop(notice.peer, None)

    def _note_connected(self, age_s_max: float) -> None:
        """Record the streets and sites that are connected now.

        A record that is at most ``age_s_max`` old, and has no failure, is not written again.
        """
        needs = self._circle_feeds.needs
        if self._connected and self._records_online_time():
            note_online(self._context.store.local)
        for street in needs.streets:
            # A new street counts as reached now, so that the time of being cut off from it starts
            # when this computer learns of it.
            is_new = street.circle not in saved_contacts(self._context.store.local)
            if is_new or not street.computers.isdisjoint(self._connected):
                self._note_reached(street.circle, age_s_max)
        for owner, addresses in needs.sites.items():
            if self._connected.get(owner) in addresses:
                self._note_reached(self._connected[owner], age_s_max)
                # A host's site accepts no key that it still runs. So if the site of the host whom
                # this peer's own feed names has let it in, it has moved out of that host.
                if owner == needs.named_hosts.get(self._context.keyring.id):
                    sites.note_moved_out(self._context)

    def _watched_sites(self) -> set[tuple[str, FeedId]]:
        """Return the address and owner of each site to try.

        These are the sites of connected owners, and on the steward's computer all but its own.
        """
        own_id = self._context.keyring.id
        return {
            (site_address(origin, owner), owner)
            for street in self._circle_feeds.needs.streets
            for owner, origin in street.sites.items()
            if owner != own_id and (street.steward == own_id or owner in self._connected)
        }

    def _is_due(self, address: str, owner: FeedId) -> bool:
        if self._connected.get(owner) == address:
            return False  # the open connection shows that it works
        tried_at = self._tried_at.get(address)
        pause_s = self._retry_s.get(owner, 0) if self._saved(address).failure else RENEW_S
        return tried_at is None or time.monotonic() >= tried_at + pause_s

    async def _try_site(self, address: str, owner: FeedId) -> None:
        """Try a site, and record the result. A failure keeps the time of the last success."""
        self._tried_at[address] = time.monotonic()
        if failure := await sites.try_site(self._context, address):
            doubled_s = 2 * self._retry_s.get(owner, 0)
            self._retry_s[owner] = min(doubled_s or RETRY_S, CHECK_S)
            self._save(address, Contact(self._saved(address).at_s, failure))
        else:
            self._retry_s.pop(owner, None)
            self._note_reached(address, RENEW_S_MIN)

    def _note_reached(self, key: str, age_s_max: float) -> None:
        """Record that the street or site with this id or address was reached now."""
        saved = self._saved(key)
        # The age is negative if the clock was set back.
        if saved.failure or abs(time.time() - (saved.at_s or 0)) > age_s_max:
            self._save(key, Contact(time.time()))

    def _saved(self, key: str) -> Contact:
        return saved_contacts(self._context.store.local).get(key, Contact())

    def _save(self, key: str, contact: Contact) -> None:
        local = self._context.store.local
        saved = saved_contacts(local)
        if saved.get(key) != contact:
            # Streets stay. A site that has left the address book is a former one, and is dropped.
            current = {
                saved_key: saved_contact
                for saved_key, saved_contact in saved.items()
                if is_msg_id(saved_key) or local.address(saved_key)
            }
            local.set_setting(SETTING, to_json({**current, key: contact}))
