"""The files that pages show: their types, and which missing ones are requested from peers.

Only messages of replicated feeds cause requests, and each for at most a few files, however many it
links.
"""

import asyncio
from collections import OrderedDict
from collections.abc import Collection

from lichen.feed.canonical import JsonValue
from lichen.feed.message import BlobId, MsgId
from lichen.node.attachments.files import FileInfo, file_info
from lichen.node.page import OwnVisit
from lichen.node.service import Service
from lichen.web import limits
from lichen.web.text.files import read_mark


class PageFiles:
    """The peer's files as its pages see them. Thread-safe."""

    def __init__(self, service: Service) -> None:
        self._service = service
        self._loop = asyncio.get_running_loop()
        self._known: OrderedDict[tuple[BlobId, str], FileInfo] = OrderedDict()

    @property
    def limit(self) -> int:
        """Return the size limit for files, in MiB."""
        return self._service.settings.blob_limit

    def find(self, blob: BlobId, unbox: str) -> FileInfo | None:
        """Return a file's type and size, or None if it is not stored."""
        blobs = self._service.blobs
        if blobs.size(blob) is None:
            return None
        facts = self._known.get((blob, unbox)) or file_info(blobs, blob, unbox)
        if facts is not None:
            self._known[blob, unbox] = facts
            if len(self._known) > limits.FILES_KNOWN_MAX:
                self._known.popitem(last=False)
        return facts

    def ask(self, key: MsgId | None, blobs: Collection[BlobId]) -> Collection[BlobId]:
        """Request a message's files from peers, and return which. A draft has no key."""
        if key is not None:
            stored = self._service.store.log.get(key)
            if stored is None or not self._service.peer_for("").is_kept(stored.feed):
                return ()
        asked = list(dict.fromkeys(blobs))[: limits.FILES_ASKED_MAX]
        self._loop.call_soon_threadsafe(self._want, asked)
        return asked

    def _want(self, blobs: Collection[BlobId]) -> None:
        for blob in blobs:
            self._service.blobs.want(blob)


async def watch_files(visit: OwnVisit) -> JsonValue:
    """Return ``{type}`` for each of the files in ``of`` that has arrived."""
    arrived: dict[str, JsonValue] = {}
    for mark in visit.query.get("of", "").split(",")[: limits.FILES_WATCHED_MAX]:
        try:
            facts = await asyncio.to_thread(file_info, visit.service.blobs, *read_mark(mark))
        except ValueError:
            continue
        if facts is not None:
            arrived[mark] = {"type": facts.type} | ({"isTall": True} if facts.is_tall else {})
    return arrived
