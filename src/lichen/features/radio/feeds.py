"""The log as the stations see it: what they may take from the air, and what they may send.

A *station* decides what one radio modem transmits. It does no I/O, and reads the log through
``StationFeeds``. On air, a feed is named by its *tag*, four bytes of a hash that several feeds may
share. A message is *packed*: compressed, and without what the receiver can restore from the
previous message.

A station takes only the feeds that this peer *replicates*, as chosen by the *core*, which runs
replication over connections. Of these it sends only verified messages that their author's consent
to radio covers (``consent.py``). Frames are not authenticated, so a bad message from the air is
dropped without blaming anybody or ending a feed.

``Radios`` keeps one ``Replicated`` for all modems, and each ``Transceiver`` has a ``StationFeeds``.
"""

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
"""Finds the end of a ciphertext (``.box`` or ``.box2``) anywhere in a message's text."""


def is_encrypted(stored: Stored) -> bool:
    """Return whether a message is private, or has a private text inside."""
    return isinstance(content_of(stored), str) or _find_box(stored.data) is not None


class Replicated:
    """The feeds that the core replicates, shared by all stations."""

    def __init__(self, context: Context, consents: Consents) -> None:
        self.consents = consents
        self._context = context
        self._wanted: list[FeedId] = []
        """The core's list of wanted feeds, as of the last ``changes``."""
        self._tags: dict[FeedId, bytes] = {}
        self._feeds_by_tag: dict[bytes, list[FeedId]] = {}
        self.known: dict[FeedId, tuple[bool, int, int]] = {}
        """The last ``_state`` of the feeds that matter to stations: those whose author has ever
        consented, and those heard on air.
        """

    def __contains__(self, feed: FeedId) -> bool:
        """Return whether a feed is wanted, and not stopped by a quota, a fork or a block."""
        context = self._context
        core = context.shell.core
        return feed in self._tags and not (
            core.is_paused(feed)
            or context.store.log.is_forked(feed)
            or core.is_stopped_by_block(feed)  # the list of wanted feeds changes only later
        )

    def tagged(self, tag: bytes) -> list[FeedId]:
        """Return the replicated feeds with a tag, and include them in ``changes`` from now on."""
        feeds = [feed for feed in self._feeds_by_tag.get(tag, ()) if feed in self]
        for feed in feeds:
            if feed not in self.known:
                self.known[feed] = self._state(feed)
        return feeds

    def sendable(self, feed: FeedId) -> int:
        """Return the last sequence that may go on air; 0 for none."""
        # The shell answers 0 for the own feed while that is forked, or may be incomplete after a
        # restore.
        is_passed_on = feed in self and self._context.shell.sendable(feed) > 0
        return self.consents.covered(feed) if is_passed_on else 0

    async def changes(self) -> list[FeedId]:
        """Catch up with log and core; return the feeds that changed. Raises ``StoreError``."""
        if not self.consents.is_current:
            await asyncio.to_thread(self.consents.read)
        if (wanted := self._context.shell.core.wanted()) != self._wanted:
            self._wanted = wanted
            for feed in self._tags.keys() - wanted:
                self._feeds_by_tag[self._tags.pop(feed)].remove(feed)
            for feed in set(wanted).difference(self._tags):
                tag = self._tags[feed] = tag_of(feed)
                self._feeds_by_tag.setdefault(tag, []).append(feed)
        before = self.known
        self.known = {feed: self._state(feed) for feed in (*before, *self.consents.changes)}
        return [feed for feed, state in self.known.items() if state != before.get(feed)]

    def _state(self, feed: FeedId) -> tuple[bool, int, int]:
        """Return whether a feed is replicated, and its last stored and last sendable sequence."""
        return feed in self, self._context.store.log.received(feed), self.sendable(feed)


class StationFeeds:
    """The log for one station: the protocol ``Feeds``, and ``store`` for what it has heard.

    ``is_plain`` is for a station with a call sign, which must send nothing encrypted on amateur
    bands.
    """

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
        """Return a packed message, or None if this station must not or cannot send it.

        That is so if the message is not sendable or is damaged, or is encrypted and ``is_plain`` is
        set.
        """
        with suppress(StoreError):
            if 0 < sequence <= self.sendable(feed):
                stored = self._read_intact(feed, sequence)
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
            # Check here that it follows the previous message, since the store would take another
            # branch as the proof of a fork.
            state = None if previous is None else FeedState(sequence - 1, previous.key)
            if isinstance(chained := context.format.chain(raw, state), Rejected):
                return
            result = await asyncio.wrap_future(context.store.ingest([chained], verifies_all=True))
            # ``ELSEWHERE`` says that an own message was received, and not published here. The peer
            # then pauses publishing, because its copy of the own feed may be incomplete.
            source = ELSEWHERE if feed == context.keyring.id else None
            # Rejections are withheld from the core: anybody can have sent the frame.
            context.shell.ingested(msgspec.structs.replace(result, rejected=()), source)

    def _previous(self, feed: FeedId, sequence: int) -> Previous | None:
        """Return what packing needs of the message before ``sequence``; None for a first one."""
        if sequence == 1:
            return None
        stored = self._read_intact(feed, sequence - 1)
        timestamp = decode_value(stored.data)["timestamp"]
        assert isinstance(timestamp, int | float), "the message is valid"
        return Previous(stored.key, float(timestamp))

    def _read_intact(self, feed: FeedId, sequence: int) -> Stored:
        """Return a stored message. Raises ``StoreReadFailed`` if it is missing or damaged.

        A text that does not hash to its id is also reported to the store's health.
        """
        store = self._context.store
        stored = store.log.at(feed, sequence)
        if stored is not None:
            if self._context.format.has_key(stored.data, msg_key_bytes(stored.key)):
                return stored
            store.health.note_error(StoreReadFailed(DAMAGED))
        raise StoreReadFailed(DAMAGED)
