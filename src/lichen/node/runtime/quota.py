"""The quota of a hosted member: their own messages, uploads and drafts, not what they received.

A host runs the peers of its members on one disk, which none of them may use up. Every peer has a
``Quota``, but only a member's refuses anything.

Uploads stop short of the quota, and of a full disk. One that no message or draft names stops
counting (``net/blob_uploads.py``). Messages are limited by a rate, since each goes into the logs of
all members. A full quota lowers that rate, but never to zero, so that a member can still answer, or
leave a circle.
"""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager
from contextvars import ContextVar

from lichen.feed.message import BlobId, Message
from lichen.node.errors import ApiError
from lichen.node.net.blobs import MARK
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.words import N_
from lichen.words.words import DAY_S

_IS_METERED: ContextVar[bool] = ContextVar("metered", default=True)


@contextmanager
def unmetered() -> Iterator[None]:
    """Exempt a block from the rate. It may only take back earlier messages, which were counted.

    It is for somebody who moves away, and withdraws much at once.
    """
    token = _IS_METERED.set(False)
    try:
        yield
    finally:
        _IS_METERED.reset(token)


def uploaded_bytes(context: Context) -> int:
    """Return the size of the blobs that a mark protects: for a member, those that they added.

    A mark is a setting that keeps a blob (a file) from eviction. A *released* blob does not count,
    since nothing names it.
    """
    blobs = context.shell.blobs
    names = context.store.local.settings()
    marked = (BlobId(name.removeprefix(MARK)) for name in names if name.startswith(MARK))
    return sum(blobs.size(blob) or 0 for blob in marked if not blobs.is_released(blob))


class Quota:
    """Refuses the uploads and messages that exceed a member's terms. Other peers have no quota.

    ``review_uploads`` releases the uploads that nothing names, which may free space.
    """

    def __init__(self, context: Context, review_uploads: Callable[[], Awaitable[object]]) -> None:
        self._context = context
        self._review_uploads = review_uploads
        self._counted = 0, 0
        """A sequence of the own feed, and the size of the feed up to it."""
        self._credit_bytes = float(limits.DAILY_BYTES_MAX)
        """What may still be published. It refills evenly up to a day's amount, and is not saved."""
        self._credited_at = time.monotonic()

    def used_bytes(self) -> int:
        """Return the size of own messages, uploads and drafts. Only new messages are read."""
        store = self._context.store
        own = self._context.keyring.id
        (counted_sequence, size) = self._counted
        last = store.log.received(own)
        if last > counted_sequence:
            size += store.log.size(own, counted_sequence + 1, last)
            self._counted = last, size
        drafts = sum(len(draft.text.encode()) for draft in store.local.drafts.all().values())
        return size + drafts + uploaded_bytes(self._context)

    @asynccontextmanager
    async def admit_upload(self, size: int) -> AsyncIterator[None]:
        """Hold space while a blob of ``size`` bytes is added. Raises ApiError if there is none."""
        hosted = self._context.settings.hosted
        assert hosted is not None, "only a member's uploads are limited"
        used_bytes_max = hosted.quota_bytes * limits.UPLOADS_SHARE - size
        if self.used_bytes() > used_bytes_max:
            await self._review_uploads()
        # The lock lasts until the blob is added, so that two uploads cannot count on the same free
        # space.
        async with self._context.lock("upload"):
            if self.used_bytes() > used_bytes_max:
                raise ApiError(
                    "limit",
                    N_(
                        "This file does not fit into your space on {host}'s computer.",
                        host=hosted.host_name,
                    ),
                    N_(
                        "You can still send text. To free space, delete messages with photos or "
                        "files that you sent, or ask {host} for more.",
                        host=hosted.host_name,
                    ),
                )
            if not await asyncio.to_thread(self._context.store.blobs.has_room, size):
                raise ApiError(
                    "limit",
                    N_("{host}'s computer has no space left for files.", host=hosted.host_name),
                    N_("You can still send text. Please tell {host}.", host=hosted.host_name),
                )
            yield

    def admit_messages(self) -> None:
        """Raise ApiError if a member has published too much lately. Call it before signing.

        Any credit is enough. ``charge`` takes the real size afterwards, and may leave a debt.
        """
        if (hosted := self._context.settings.hosted) is None or not _IS_METERED.get():
            return
        now = time.monotonic()
        is_full = self.used_bytes() >= hosted.quota_bytes
        daily_bytes = limits.DAILY_BYTES_MIN if is_full else limits.DAILY_BYTES_MAX
        earned_bytes = daily_bytes * (now - self._credited_at) / DAY_S
        self._credit_bytes = min(self._credit_bytes + earned_bytes, daily_bytes)
        self._credited_at = now
        if self._credit_bytes > 0:
            return
        if is_full:
            raise ApiError(
                "limit",
                N_(
                    "Your space on {host}'s computer is full, so you can send only a few "
                    "messages a day.",
                    host=hosted.host_name,
                ),
                N_("Try again later, or ask {host} for more space.", host=hosted.host_name),
            )
        raise ApiError(
            "limit",
            N_("You have sent more than {host}'s computer takes at once.", host=hosted.host_name),
            N_("Try again in a few minutes."),
        )

    def charge(self, messages: Sequence[Message]) -> None:
        """Count published messages against the rate."""
        if _IS_METERED.get():
            self._credit_bytes -= sum(len(message.data) for message in messages)

    def full_disk_hint(self) -> str:
        """Return what to do about a message that did not fit on the disk."""
        if hosted := self._context.settings.hosted:
            return N_(
                "Ask {host} to free up disk space, then send it again.", host=hosted.host_name
            )
        return N_("Free up disk space, then publish it again.")
