"""Typed methods over the calls that Lichen and ssb-server have in common."""

import asyncio
import logging
import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from hashlib import sha256

import msgspec

from lichen.feed.empty_objects import WARNING, has_empty_object
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import blob_id_from_bytes, parse_blob_id, parse_feed_id, parse_msg_id
from lichen.library.calls import Calls
from lichen.library.channel import Call
from lichen.library.errors import AnswerError, CallTimeoutError, MissingMethodError
from lichen.library.streams import Stream
from lichen.library.values import Item, Message, convert, parse_message
from lichen.wire.events import CallKind

BLOB_BYTES_MAX = 5 << 20
"""The largest blob that is read by default: peers replicate no larger ones."""
BLOB_PART_BYTES = 64 << 10
"""One frame of a blob, as ssb-blobs sends it."""
STORED_POLL_S = 0.02
"""The interval for polling whether an uploaded blob is stored."""


def _id_of(data: bytes | bytearray) -> BlobId:
    return blob_id_from_bytes(sha256(data).digest())


def _checked(content: Mapping[str, object]) -> Mapping[str, object]:
    if not isinstance(content, Mapping):
        raise TypeError('A content is a mapping, such as {"type": "post", "text": "Hello"}.')
    if not content.get("recps", True):  # with None, servers publish it in the clear
        raise ValueError("recps names nobody. Leave it out to publish for everybody.")
    return content


def _warn_of_empty_object(contents: Iterable[Mapping[str, object]]) -> None:
    # Not with `warnings`, whose filters can raise an error although the message is published.
    if any(map(has_empty_object, contents)):
        logging.getLogger("lichen").warning(WARNING)


class _Who(msgspec.Struct):
    id: FeedId


class _Published(msgspec.Struct):
    key: MsgId


class Client(Calls):
    """A connection to a server; ``connect`` makes one."""

    async def whoami(self) -> FeedId:
        """Return the id of the server."""
        return (await self.call_as(_Who, "whoami")).id

    async def manifest(self) -> dict[str, str]:
        """Return the kind of each method, by its dotted name."""
        kinds: dict[str, str] = {}
        groups = [("", await self.call_as(dict[str, object], "manifest"))]
        while groups:
            prefix, group = groups.pop()
            for name, kind in group.items():
                if isinstance(kind, dict):
                    groups.append((f"{prefix}{name}.", kind))
                else:
                    kinds[prefix + name] = str(kind)
        return kinds

    async def publish(self, content: Mapping[str, object]) -> Message:
        """Publish in the server's feed. The server encrypts a content that has ``recps``.

        A public content with ``{}`` in it logs a warning: go-ssb stops reading the feed there.
        """
        message = parse_message(await self.call("publish", _checked(content)))
        _warn_of_empty_object([content])
        return message

    async def publish_many(self, contents: Iterable[Mapping[str, object]]) -> list[MsgId]:
        """Publish in order. Lichen stores all or none; other servers get them one at a time."""
        batch = [_checked(content) for content in contents]
        try:
            published = await self.call_as(list[_Published], "lichen.publishMany", batch)
        except MissingMethodError:
            return [(await self.publish(content)).key for content in batch]
        _warn_of_empty_object(batch)
        return [message.key for message in published]

    async def follow(self, feed: str, *, following: bool = True) -> Message:
        """Follow a feed, or stop following it. Either also ends a block."""
        contact = parse_feed_id(feed)
        return await self.publish({"type": "contact", "contact": contact, "following": following})

    async def dial(self, address: str) -> None:
        """Have the server connect to another peer."""
        try:
            await self.call("conn.connect", address)
        except MissingMethodError:
            await self.call("gossip.connect", address)

    async def get(self, key: str, *, private: bool = False) -> Message:
        """Return a message, decrypted if ``private`` and possible. Raises NotFoundError."""
        # Without "ooo", ssb-ooo asks other peers for a missing message.
        options = {"id": parse_msg_id(key), "meta": True, "private": private, "ooo": False}
        return parse_message(await self.call("get", options))

    def messages(
        self,
        type: str | None = None,  # noqa: A002 (SSB's word)
        *,
        after_ms: float | None = None,
        limit: int | None = None,
        reverse: bool = False,
        live: bool = False,
        private: bool = False,
    ) -> Stream[Message]:
        """Stream all messages, or those of a type, in the order of ``received_ms``."""
        name = "createLogStream" if type is None else "messagesByType"
        call = (name, {"type": type, "gt": after_ms, "private": private})
        return self._messages([call], after_ms, limit=limit, reverse=reverse, live=live)

    def feed(
        self, author: str, *, after: int = 0, limit: int | None = None, live: bool = False
    ) -> Stream[Message]:
        """Stream a feed in order, after a sequence. Servers offer this to other keys too."""
        feed = parse_feed_id(author)
        # ssb-server's history stream leaves out stored feeds that it does not replicate.
        calls = [("createUserStream", {"gt": after}), ("createHistoryStream", {"seq": after + 1})]
        return self._messages(calls, id=feed, limit=limit, live=live)

    def links(self, target: str, *, rel: str | None = None, live: bool = False) -> Stream[Message]:
        """Stream the messages that link to an id, once per link. ``rel`` selects the member."""
        if not target:  # it would mean all links
            raise ValueError("target must not be empty.")
        return self._messages([("links", {"dest": target, "rel": rel, "values": True})], live=live)

    async def add_blob(self, data: bytes) -> BlobId:
        """Store bytes as a blob, and return its id once the server has it."""
        blob = _id_of(data)
        parts = (data[at : at + BLOB_PART_BYTES] for at in range(0, len(data), BLOB_PART_BYTES))
        await self.sink("blobs.add", blob, items=parts)
        # ssb-server ends the call before it has written the file, and also if it refuses it.
        try:
            async with asyncio.timeout(self.timeout_s):
                while not await self.has_blob(blob):  # noqa: ASYNC110 (it has no event for this)
                    await asyncio.sleep(STORED_POLL_S)
        except TimeoutError:
            raise CallTimeoutError(f"The server has not stored {blob}.") from None
        return blob

    async def has_blob(self, blob: str) -> bool:
        """Return whether the server has a blob."""
        try:  # ssb-blobs takes "has" as a request to fetch, but offers other keys nothing else
            return await self.call("blobs.size", parse_blob_id(blob)) is not None
        except MissingMethodError:
            return await self.call_as(bool, "blobs.has", blob)

    async def want_blob(self, blob: str, *, timeout_s: float | None = None) -> None:
        """Have the server fetch a blob from its peers, and wait until it is there."""
        await self.call("blobs.want", parse_blob_id(blob), timeout_s=timeout_s)

    async def get_blob(self, blob: str, *, bytes_max: int = BLOB_BYTES_MAX) -> bytes:
        """Return the bytes of a blob, checked against its id. Raises NotFoundError."""
        data = bytearray()
        if parse_blob_id(blob) == _id_of(b""):  # JavaScript servers cannot serve it
            return b""
        async with self.source("blobs.get", blob, timeout_s=self.timeout_s) as parts:
            async for part in parts:
                data += convert(part, bytes)
                if len(data) > bytes_max:
                    raise AnswerError(f"{blob} is larger than bytes_max ({bytes_max}).")
        if _id_of(data) != blob:
            raise AnswerError(f"The server sent other bytes than those of {blob}.")
        return bytes(data)

    def _messages(
        self,
        calls: Sequence[tuple[str, Mapping[str, object]]],
        after_ms: float | None = None,
        **options: object,
    ) -> Stream[Message]:
        """Stream from the first of one or two calls that the server offers."""

        def later(name: str, call_options: Mapping[str, object]) -> Callable[[], Call]:
            sent_options = {
                key: value
                for key, value in {**call_options, **options}.items()
                if value is not None
            }
            return self._later(name, CallKind.SOURCE, (sent_options | {"keys": True, "old": True},))

        def skips(item: Item) -> bool:
            if item == {"sync": True}:
                return True
            received = item.get("timestamp") if isinstance(item, dict) else None
            # ssb-db2 ignores "gt".
            return (
                after_ms is not None and isinstance(received, int | float) and received <= after_ms
            )

        if options["live"] and (options.get("limit") is not None or options.get("reverse")):
            raise ValueError("A live stream has neither limit nor reverse; leave its loop instead.")
        start, *instead = (later(*call) for call in calls)
        timeout_s = math.inf if options["live"] else self.timeout_s
        return Stream(start, parse_message, timeout_s, skips, *instead)
