"""Room for blobs: what takes it, how much there may be, and what goes when it is full.

Never thrown away are blobs that were added here or that own messages link, and pinned ones. Nor
are those of private messages, if the owner wrote them, follows who did, or has opened the file.
Of all others go first those of the people farthest away in the follow graph.
"""

import asyncio
import time
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Literal

import msgspec
import orjson

from lichen.feed.message import FeedId
from lichen.gossip.exchange.blob_eviction import HeldBlob, choose_evicted
from lichen.gossip.exchange.replication import FOLLOW
from lichen.node import limits
from lichen.node.net.blobs import ADDED, BEGUN, PINNED, SENT, SORTED
from lichen.node.net.further import held_blobs
from lichen.store.log import link_mark
from lichen.store.views.private import PRIVATE_FILE
from lichen.store.views.private_files import PrivateFilesView

if TYPE_CHECKING:
    from lichen.node.service import Service

QUOTA_SETTING = "blob_quota"
QUOTA_BYTES = 5_000_000_000
QUOTA_BYTES_MIN = 100_000_000
QUOTA_BYTES_MAX = 10**13
ROOM_SHARE = 0.05
"""So much of the quota is made free at a time, so that this is rarely done."""
OTHERS_SHARE = 0.1
"""So much of it is for files of others in any case."""
LINKS_LOOKED_AT_MAX = 20
"""Messages that link one blob, of which the nearest author counts."""
BEGUN_S_MAX = 90 * 86_400.0
"""A file of a message that was not published within this time may go like others."""
_PAGE = 500

Kind = Literal["own", "pinned", "private", "followed", "near", "others"]
KINDS: tuple[Kind, ...] = ("own", "pinned", "private", "followed", "near", "others")
NEVER: frozenset[Kind] = frozenset({"own", "pinned", "private"})
"""What is never thrown away."""


class Room(msgspec.Struct, frozen=True):
    """A blob that takes room, why it is here, and what is known when some have to go."""

    kind: Kind
    held: HeldBlob


def quota_of(service: "Service") -> int:
    """Return how many bytes blobs may take."""
    chosen = service.store.local.setting(QUOTA_SETTING)
    return chosen if isinstance(chosen, int) else QUOTA_BYTES


async def set_quota(service: "Service", quota: int) -> None:
    """Change how many bytes blobs may take, and make room at once."""
    service.store.local.set_setting(QUOTA_SETTING, quota)
    await make_room(service)


async def make_room(service: "Service") -> int:
    """Throw blobs away if there are too many; return how many went.

    While messages are still being indexed nobody knows whose they are, and all stay for now.
    """
    async with service.lock("blobs.room"):
        if not await sort_earlier_blobs(service):
            return 0
        quota, total = quota_of(service), service.store.blobs.total_bytes
        if total <= quota or not await _is_folded(service):
            return 0
        rooms = await asyncio.to_thread(survey, service)
        going = [room.held for room in rooms if room.kind not in NEVER]
        taken = sum(held.size for held in going)
        # Where own files take it all, there is still some room for what one looks at.
        left = max(quota - (total - taken) - int(quota * ROOM_SHARE), int(quota * OTHERS_SHARE))
        chosen = choose_evicted(going, taken - left, time.time())
        for blob in chosen:
            await service.blobs.remove(blob)
        return len(chosen)


async def sort_earlier_blobs(service: "Service") -> bool:
    """Mark the files of private messages that an earlier release left; tell whether that is done.

    It promised to keep them all, and marked own ones like those that programs add for anybody.
    """
    blobs, memberships = service.blobs, service.groups.memberships
    if not blobs.earlier:
        return True
    if not await _is_folded(service):
        return False
    memberships.written()
    await memberships.caught_up()
    private = await asyncio.to_thread(_private, service)
    for blob in blobs.earlier:
        if link_mark(blob) in private and blobs.size(blob) is not None:
            blobs.set_opened(blob)
            if blobs.mark(blob) == ADDED:
                blobs.set_mark(blob, SENT)
    service.store.local.set_setting(SORTED, True)
    blobs.earlier = frozenset()
    return True


async def _is_folded(service: "Service") -> bool:
    """Wait until the views hold the whole log, but not for long; tell whether they do."""
    names = ["index", *([PrivateFilesView.name] if service.store.further else [])]
    try:
        for name in names:
            folded = asyncio.wrap_future(service.store.wait_folded(name))
            await asyncio.wait_for(folded, limits.FOLD_S_MAX)
    except TimeoutError:
        return False
    return True


class Housekeeping:
    """Makes room whenever blobs have come, while a peer is reached by others."""

    def __init__(self, service: "Service") -> None:
        self._service = service
        self._task: asyncio.Task[None] | None = None
        self._settled = 0
        """What blobs took when room was made last: it is not tried again for each further one."""
        service.blobs.on_received = self.look
        service.shell.on_own_contacts = self._look_again
        self.look()

    def look(self) -> None:
        """Make room if there is too little, and nobody is just about it."""
        quota, total = quota_of(self._service), self._service.store.blobs.total_bytes
        is_full = total > max(quota, self._settled + int(quota * ROOM_SHARE))
        if is_full and (self._task is None or self._task.done()):
            self._task = asyncio.get_running_loop().create_task(self._make_room())

    def _look_again(self) -> None:
        """Try anew: the private files of somebody who is no longer followed may go."""
        self._settled = 0
        self.look()

    async def _make_room(self) -> None:
        while await make_room(self._service):
            pass  # more may have come meanwhile
        self._settled = self._service.store.blobs.total_bytes

    async def close(self) -> None:
        """Stop."""
        self._service.blobs.on_received = self._service.shell.on_own_contacts = lambda: None
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)


def survey(service: "Service") -> list[Room]:
    """Return what takes room. It looks at all blobs and their links: for a thread."""
    arrivals = service.store.blobs.arrivals()
    marks = {blob: link_mark(blob) for blob in arrivals}
    linking = _linking(service, list(marks.values()))
    own, private = _own_numbers(service), _private(service)
    looked_at = {number for each in linking.values() for number in each[:LINKS_LOOKED_AT_MAX]}
    looked_at.update(number for mark in marks.values() for number in private.get(mark, ()))
    hops, feeds = service.shell.core.hops(), dict(_feeds(service, sorted(looked_at)))
    relations = service.shell.core.graph.edges(service.keyring.id) | {service.keyring.id: FOLLOW}
    held, rooms = held_blobs(service), []
    for blob, (size, arrived_s) in arrivals.items():
        mark = service.blobs.mark(blob)
        links = linking.get(marks[blob], [])
        senders = [feeds[number] for number in private.get(marks[blob], ()) if number in feeds]
        authors = [*senders, *(feeds[number] for number in links if number in feeds)]
        is_kept = blob in service.blobs.earlier or service.blobs.is_opened(blob)
        nearest = min((hops[feed] for feed in authors if hops.get(feed, -1) >= 0), default=None)
        kind: Kind = "others" if nearest is None else "followed" if nearest <= 1 else "near"
        if mark == PINNED:
            kind = "pinned"
        elif senders and (is_kept or FOLLOW in map(relations.get, senders)):
            kind = "private"
        elif not own.isdisjoint(links) or _is_own(mark, arrived_s):
            kind = "own"
        elif blob in held:
            kind = "pinned"
        rooms.append(Room(kind, HeldBlob(blob, size, arrived_s, nearest)))
    return rooms


def _is_own(mark: str | None, arrived_s: float) -> bool:
    """Tell whether a blob was added here, and is not left over from what was never published."""
    return mark in (ADDED, SENT) or (mark == BEGUN and time.time() < arrived_s + BEGUN_S_MAX)


def _linking(service: "Service", marks: Sequence[int]) -> dict[int, list[int]]:
    """Return the numbers of the public messages that link each blob, by its mark."""
    linking: dict[int, list[int]] = {}
    ask = (
        "SELECT DISTINCT target, received_no FROM json_each(?) JOIN links ON target = value"
        " ORDER BY received_no"
    )
    for start in range(0, len(marks), _PAGE):
        asked = orjson.dumps(marks[start : start + _PAGE]).decode()
        for mark, number in service.store.views.read(ask, (asked,)):
            if isinstance(mark, int) and isinstance(number, int):
                linking.setdefault(mark, []).append(number)
    return linking


def _own_numbers(service: "Service") -> frozenset[int]:
    log, own = service.store.log, service.keyring.id
    last = log.last_no + 1
    return frozenset(log.numbers_of(own, after=0, before=last, limit=last, newest_first=False))


def _feeds(service: "Service", numbers: Sequence[int]) -> Iterator[tuple[int, FeedId]]:
    for start in range(0, len(numbers), _PAGE):
        for stored in service.store.log.at_numbers(numbers[start : start + _PAGE]):
            yield stored.received_no, stored.feed


def _private(service: "Service") -> dict[int, list[int]]:
    """Return the numbers of the private messages that link each blob, by its mark."""
    tables = service.store.further.get(PRIVATE_FILE)
    rows = [] if tables is None else tables.read("SELECT target, received_no FROM private_files")
    linking: dict[int, list[int]] = {}
    for mark, number in rows:
        if isinstance(mark, int) and isinstance(number, int):
            linking.setdefault(mark, []).append(number)
    return linking
