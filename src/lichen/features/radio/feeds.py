"""The log as the stations see it: what they may take from the air, and what they may send."""

import asyncio
import re
from collections.abc import Sequence
from contextlib import suppress

import msgspec

from lichen.features.radio.consent import Consents
from lichen.feed.message import FeedId, FeedState, Rejected
from lichen.feed.packing import Previous, pack, unpack
from lichen.feed.refs import msg_key_bytes
from lichen.gossip.radio.frames import tag_of
from lichen.node.runtime.context import Context
from lichen.node.runtime.hub import content_of
from lichen.node.runtime.shell import ELSEWHERE
from lichen.store.errors import DAMAGED, StoreError, StoreReadFailed
from lichen.store.log import Stored
from lichen.store.views.rows import decode_value

_find_box = re.compile(rb"[A-Za-z0-9+/=]{40}\.box").search


def is_encrypted(stored: Stored) -> bool:
    """Return whether a message is private, or has a private text inside."""
    return isinstance(content_of(stored), str) or _find_box(stored.data) is not None


class Replicated:
    """The feeds that the core replicates, shared by all stations."""

    def __init__(self, context: Context, consents: Consents) -> None:
        self.consents = consents
        self._context = context
        self._wanted: list[FeedId] = []
        self._tags: dict[FeedId, bytes] = {}
        self._tagged: dict[bytes, list[FeedId]] = {}
        self.known: dict[FeedId, tuple[bool, int, int]] = {}
        """The state of the feeds that matter to stations: with consent, or heard on air."""

    def __contains__(self, feed: FeedId) -> bool:
        context = self._context
        core = context.shell.core
        return feed in self._tags and not (
            core.is_paused(feed)
            or context.store.log.is_forked(feed)
            or core.is_stopped_by_block(feed)  # ``wanted`` follows later
        )

    def tagged(self, tag: bytes) -> list[FeedId]:
        """Return the feeds with a tag, and report their changes from now on."""
        feeds = [feed for feed in self._tagged.get(tag, ()) if feed in self]
        for feed in feeds:
            if feed not in self.known:
                self.known[feed] = self._state(feed)
        return feeds

    def sendable(self, feed: FeedId) -> int:
        """Return the last sequence that may go on air."""
        is_passed_on = feed in self and self._context.shell.sendable(feed) > 0
        return self.consents.covered(feed) if is_passed_on else 0

    async def changes(self) -> list[FeedId]:
        """Catch up with log and core; return the feeds that changed. Raises ``StoreError``."""
        if not self.consents.is_current:
            await asyncio.to_thread(self.consents.read)
        if (wanted := self._context.shell.core.wanted()) != self._wanted:
            self._wanted = wanted
            for feed in self._tags.keys() - wanted:
                self._tagged[self._tags.pop(feed)].remove(feed)
            for feed in set(wanted).difference(self._tags):
                tag = self._tags[feed] = tag_of(feed)
                self._tagged.setdefault(tag, []).append(feed)
        before = self.known
        self.known = {feed: self._state(feed) for feed in (*before, *self.consents.changes)}
        return [feed for feed, state in self.known.items() if state != before.get(feed)]

    def _state(self, feed: FeedId) -> tuple[bool, int, int]:
        return feed in self, self._context.store.log.received(feed), self.sendable(feed)


class StationFeeds:
    """The port ``Feeds`` of one station. With ``is_plain`` it refuses what is encrypted."""

    def __init__(self, context: Context, replicated: Replicated, *, is_plain: bool) -> None:
        self._context = context
        self._replicated = replicated
        self._is_plain = is_plain

    def tagged(self, tag: bytes) -> Sequence[FeedId]:
        """Return the replicated feeds with a tag."""
        return self._replicated.tagged(tag)

    def held(self, feed: FeedId) -> int:
        """Return the sequence of the last message held."""
        return self._context.store.log.received(feed)

    def sendable(self, feed: FeedId) -> int:
        """Return the last sequence that may go on air."""
        return self._replicated.sendable(feed)

    def packed(self, feed: FeedId, sequence: int) -> bytes | None:
        """Return a packed message, or None if it is not covered, encrypted or damaged."""
        with suppress(StoreError):
            if 0 < sequence <= self.sendable(feed):
                stored = self._intact(feed, sequence)
                if not (self._is_plain and is_encrypted(stored)):
                    return pack(stored.data, self._previous(feed, sequence))
        return None

    async def store(self, feed: FeedId, sequence: int, packed: bytes) -> None:
        """Store the next message of a feed if it is valid. A failure has no consequence."""
        context = self._context
        if feed not in self._replicated or sequence != self.held(feed) + 1:
            return
        with suppress(StoreError):  # the store reports its trouble itself
            previous = self._previous(feed, sequence)
            text = unpack(packed, feed, sequence, previous)
            raw = None if text is None else context.format.parse(text)
            if raw is None or isinstance(raw, Rejected) or raw.author != feed:
                return
            # Chained here, since the store would take another branch as the proof of a fork.
            state = None if previous is None else FeedState(sequence - 1, previous.key)
            if isinstance(chained := context.format.chain(raw, state), Rejected):
                return
            result = await asyncio.wrap_future(context.store.ingest([chained], verifies_all=True))
            source = ELSEWHERE if feed == context.keyring.id else None
            context.shell.ingested(msgspec.structs.replace(result, rejected=()), source)

    def _previous(self, feed: FeedId, sequence: int) -> Previous | None:
        if sequence == 1:
            return None
        stored = self._intact(feed, sequence - 1)
        timestamp = decode_value(stored.data)["timestamp"]
        assert isinstance(timestamp, int | float), "the message is valid"
        return Previous(stored.key, float(timestamp))

    def _intact(self, feed: FeedId, sequence: int) -> Stored:
        store = self._context.store
        stored = store.log.at(feed, sequence)
        if stored is not None:
            if self._context.format.has_key(stored.data, msg_key_bytes(stored.key)):
                return stored
            store.health.note_error(StoreReadFailed(DAMAGED))
        raise StoreReadFailed(DAMAGED)
