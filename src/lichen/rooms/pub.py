"""A running pub: a peer that follows its members, blocks the banned, and serves ``invite.use``.

The pub first applies its own new messages to its database (``adoption.py``), and then publishes
what the feed lacks. So a claim that was stored just before a crash is followed at the next start.
"""

import asyncio
from collections.abc import Mapping
from contextlib import suppress

from lichen.api.requests.health import Problem
from lichen.features.invites.friend_links import REFUSALS
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, Message
from lichen.gossip.events import FROM_INVITE, AddressForgotten, DisclosureChanged, PeerDismissed
from lichen.gossip.exchange.replication import BLOCK, FOLLOW, UNFOLLOW
from lichen.node.errors import ApiError, store_errors
from lichen.node.invites.guests import Guests
from lichen.node.net.links import Link
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.declared_settings import HOPS
from lichen.node.runtime.service import Service
from lichen.node.signing.status import publishing_of
from lichen.rooms import adoption, limits
from lichen.rooms.database import ServerDatabase
from lichen.rooms.database.sqlite import FREE_UP_SPACE
from lichen.rooms.pub_health import problems_of_peer
from lichen.rooms.server import Server
from lichen.store.maintenance.files import RESTORED_FILE
from lichen.store.views.rows import decode_row

HOPS_DEFAULT = 1
"""By default, a pub stores only the feeds of its members."""
_HAS_RUN = "pub-records-applied"
"""A setting of the peer: a pub that records what it has applied has run on this folder."""


class Pub(Server):
    """A server on top of a peer's ``Service``."""

    def __init__(self, db: ServerDatabase, service: Service) -> None:
        super().__init__(db)
        self._service = service
        self._shell = service.shell
        self._shell.guests = _InviteGuests(self)
        self._shell.handshakes.strangers_max = limits.HANDSHAKES_MAX
        self._shell.deliver(DisclosureChanged(offers_all=True))
        if not HOPS.is_saved(service.store.local):
            service.set_hops(HOPS_DEFAULT)
        if not self._may_publish:
            db.settings.put(adoption.WAITS, "yes")  # for the commands
            self.wait_notice = adoption.wait_notice(db, service.home.directory)
        self._is_waiting = bool(db.settings.get(adoption.WAITS))
        self._note_upgrade()

    def _note_upgrade(self) -> None:
        """Record the whole feed as applied, for a database that an earlier release ran with here.

        Those releases kept no record, so a removal that they have yet to publish looks like a
        follow that an old copy lacks. Only the history of the folder tells the two apart: their
        backups lacked the database, and their manual said to copy it back by hand.
        """
        local = self._service.store.local
        is_unrecorded = adoption.has_adopted(self.db) and adoption.applied_sequence(self.db) is None
        was_restored = (self._service.home.directory / RESTORED_FILE).exists()
        may_be_old_copy = was_restored or local.setting(_HAS_RUN) or not self._may_publish
        if is_unrecorded and not may_be_old_copy:
            self.db.settings.put(adoption.APPLIED, str(self._own_sequence))
        local.set_setting(_HAS_RUN, True)

    @property
    def _own_sequence(self) -> int:
        return self._service.store.log.received(self.site.id)

    @property
    def version(self) -> object:
        """Return a value that changes with the database and with the pub's own feed."""
        return self.db.version, self._own_sequence

    @property
    def _may_publish(self) -> bool:
        return publishing_of(self._service.context).state == "allowed"

    def tick(self, _now: float) -> None:
        """Clear the setting ``WAITS`` once the pub may publish and has adopted its feed."""
        if self._is_waiting and self._may_publish and adoption.has_adopted(self.db):
            self._is_waiting = False
            self.spawn(self.db.write(self.db.settings.put, adoption.WAITS, ""))

    def problems(self) -> list[Problem]:
        """Return the problems of the server, and why messages cannot be stored or published."""
        return super().problems() + problems_of_peer(self._service)

    def retry_writing(self) -> None:
        """Give the store something to write: only a write that works ends its trouble."""
        if self._service.store.trouble is not None:
            self._service.store.flush()

    def figures(self) -> dict[str, int]:
        """Return the current metrics by name."""
        return {"connections": self._shell.link_count, "messages": self._service.store.log.count()}

    def close_reasons(self) -> Mapping[str, int]:
        """Return how often connections ended for each reason."""
        return self._shell.close_reasons

    def expects(self, key: FeedId) -> bool:
        """Return whether a key bypasses the core: it is an invite's, or may not connect."""
        return self.db.invites.is_known(key) or not self._may_connect(key)

    def _may_connect(self, key: FeedId) -> bool:
        members = self.db.members
        if members.may_connect(key):
            return True
        # A follow that is not applied yet is a member whom the database lacks.
        graph = self._shell.core.graph
        is_followed = graph.value(self.site.id, key) == FOLLOW
        is_applied = graph.sequence(self.site.id, key) <= (adoption.applied_sequence(self.db) or 0)
        return is_followed and not (is_applied or members.is_banned(key))

    async def admit(self, key: FeedId, feed: FeedId) -> None:
        """Follow a feed for an invite."""
        await self.use(key, feed)

    async def use(self, key: FeedId, feed: FeedId, _options: object = None) -> bytes:
        """Follow a feed for an invite. Return the contact message, or ``true`` if none is new."""
        if not self._may_publish:  # the invite stays unused
            raise ApiError("failed", REFUSALS["failed"])
        async with self._service.lock("pub"):
            if adoption.applied_sequence(self.db) is None:
                await self._apply_feed()
            await self.db.write(self.db.invites.claim, key, feed)
            published = []
            # The claim has made a member. If the follow fails, ``apply_database`` repeats it.
            with suppress(ApiError):
                published = await self._publish({feed: FOLLOW})
        if not published:
            return b"true"
        (message,) = published
        parts = (message.key.encode(), message.data, message.timestamp)
        return b'{"key":"%b","value":%b,"timestamp":%d}' % parts

    async def apply_database(self) -> None:
        """Disconnect peers that may not connect, and make the database and the feed agree."""
        shell = self._shell
        policy = self.db.settings.policy
        shell.core.limit_connections(policy.connections)
        shell.links_max = policy.connections + 2 * limits.HANDSHAKES_MAX
        for connected in shell.core.snapshot().peers:
            if not self._may_connect(connected.peer):
                shell.deliver(PeerDismissed(connected.peer))
        async with self._service.lock("pub"):
            await self._apply_feed()
            if not self._may_publish:  # this fails the health check, and is retried
                notice = adoption.wait_notice(self.db, self._service.home.directory)
                raise ApiError("refused", notice)
            is_new_feed = not self._own_sequence
            await self._publish_members()
        self._leave_former_peers()
        await self._describe(is_new_feed=is_new_feed)

    async def _apply_feed(self) -> None:
        """Apply the own messages that the database lacks, also those that arrive meanwhile."""
        service = self._service
        applied = adoption.applied_sequence(self.db)
        if not adoption.has_adopted(self.db):
            if not self._may_publish:
                return  # an old server may still be writing this feed
            with automatic():
                await service.gate.prepare([])  # reads the rest of an old server's log
        elif applied and applied > self._own_sequence and not self._may_publish:
            return  # the log is older than the database, and peers may still send the rest
        while applied != self._own_sequence:
            with store_errors():
                await asyncio.wrap_future(service.store.wait_folded("contacts"))
                summary = await asyncio.to_thread(
                    adoption.summarize_feed, service.keyring, service.store.log, applied or 0
                )
            await self.db.write(adoption.apply_feed, self.db, summary)
            applied = summary.sequence

    async def _publish_members(self) -> None:
        """Publish the follows, blocks and unfollows that the feed lacks. Raises ApiError."""
        # Read before the members, so that a change made in between stays unpublished.
        last_change = max(self.db.unpublished.numbers().values(), default=0)
        wanted = {member.id: FOLLOW for member in self.db.members.all()}
        wanted |= {ban.id: BLOCK for ban in self.db.members.bans()}
        await self._publish(dict.fromkeys(self._ended(wanted), UNFOLLOW) | wanted)
        if last_change:
            await self._apply_feed()  # first, or an older message could overrule a change
            await self.db.write(self.db.unpublished.forget, last_change)

    def _leave_former_peers(self) -> None:
        """Stop dialling the pubs that were joined by an invite, and then removed or banned."""
        for saved in self._service.store.local.addresses():
            relation = self._shell.core.graph.value(self.site.id, saved.peer)
            if saved.source == FROM_INVITE and relation in (UNFOLLOW, BLOCK):
                self._shell.deliver(AddressForgotten(saved.address))
                self._service.candidates.forget(saved.peer)  # the feed still has its address
                self._shell.deliver(PeerDismissed(saved.peer))

    def _ended(self, wanted: Mapping[FeedId, int]) -> list[FeedId]:
        """Return the feeds that the pub follows or blocks in public, and no longer should.

        Ending a private follow or block would reveal it.
        """
        own = self.site.id
        graph = self._shell.core.graph
        with store_errors():
            return [
                feed
                for feed, value in graph.edges(own).items()
                if value != UNFOLLOW and feed != own and feed not in wanted
                if (stored := self._service.store.log.at(own, graph.sequence(own, feed)))
                and decode_row(stored).type == "contact"
            ]

    async def _publish(self, wanted: Mapping[FeedId, int]) -> list[Message]:
        graph = self._shell.core.graph
        contents: list[JsonValue] = [
            {
                "type": "contact",
                "contact": feed,
                "following": value == FOLLOW,
                "blocking": value == BLOCK,
                "pub": True,
            }
            for feed, value in wanted.items()
            if graph.value(self.site.id, feed) != value
        ]
        return await self._sign(contents) if contents else []

    async def _sign(self, contents: list[JsonValue]) -> list[Message]:
        try:
            with automatic():
                return await self._service.publish(contents)
        except ApiError as error:
            # On a full disk a person has to publish again, but the pub does so by itself.
            if error.slug == "limit":
                error.hint = FREE_UP_SPACE
            raise

    async def _describe(self, *, is_new_feed: bool) -> None:
        """Publish the name and the description if the feed has others."""
        settings = self.db.settings
        published = settings.get(adoption.ABOUT)
        has_published_name = bool(published.partition("\n")[0])
        # The host stands in for a missing name, but not in an adopted feed that never had one: it
        # would outrank the names that people have given the pub.
        name = settings.name if is_new_feed or has_published_name else settings.policy.name
        description = settings.policy.description
        about = f"{name}\n{description}"
        if about == published:
            return
        content: dict[str, JsonValue] = {"type": "about", "about": self.site.id}
        if name:
            content["name"] = name
        full = settings.get(adoption.FULL_DESCRIPTION)
        content["description"] = full if adoption.as_line(full) == description else description
        await self._sign([content])
        await self.db.write(settings.put, adoption.ABOUT, about)


class _InviteGuests(Guests):
    """The connections that bypass the core. Only the key of an invite is accepted."""

    def __init__(self, pub: Pub) -> None:
        super().__init__(pub)
        self._invites = pub.db.invites

    def identified(self, link: Link, peer: FeedId) -> bool:
        return self._invites.is_known(peer) and super().identified(link, peer)
