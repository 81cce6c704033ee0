"""Keeps a host's own copy of the files that the messages of its circles and members refer to.

A host runs its members' peers in its process. Without a copy in its own store, the only one of a
photo could be lost with the uploader's folder, or be evicted when the quota for files is full.

The host cannot read every circle and chat. So each peer reads its own messages, and reports only
which message *names* (refers to) which file. A *review* combines these reports, links the files
into the host's store, and gives them the *mark* ``HOSTED``. A mark protects a file from eviction;
``ADDED`` and ``SENT`` mark a peer's own uploads, and ``UNSENT`` those of a draft. A *released* file
is ordinary cache.

A file stays until all its messages are known to be deleted or edited. So a message that nobody here
can read keeps its file, and no clock has a part.

``Host`` runs ``watch``, and the ``Roster`` calls ``take_over`` before it deletes a member.
"""

import asyncio
from collections.abc import Iterable, Mapping
from contextlib import closing, suppress
from pathlib import Path
from typing import Protocol

import apsw
import msgspec

from lichen.features.hosting import limits
from lichen.features.hosting.member import Member
from lichen.feed.marks import feed_mark
from lichen.feed.message import BlobId
from lichen.gossip.events import BlobStored
from lichen.node.errors import ApiError, store_errors
from lichen.node.logs import log
from lichen.node.net.blob_quota import quota_of
from lichen.node.net.blobs import ADDED, HOSTED, MARK, RELEASED, SENT, UNSENT
from lichen.node.runtime.quota import uploaded_bytes
from lichen.node.runtime.service import Service
from lichen.store.blobs import BLOBS_FOLDER, find_blobs
from lichen.store.errors import StoreError, writing
from lichen.store.maintenance.files import LOCAL_FILE, open_for_inspection
from lichen.store.setting_text import parse_setting
from lichen.store.views.file_names import FileName
from lichen.words import N_

REVIEW_S = 3600.0
"""The time between two reviews. Evictions and refused uploads do not wait for the next."""
WARNING_SHARE = 0.9
"""The share of the quota for files from which the host is warned, in time to buy a disk."""


_Name = tuple[BlobId, int, int]
"""A file and a message that names it: blob id, author and sequence.

The author is given by ``feed_mark``, a short id that is unrelated to the marks of files.
"""


class _Report(msgspec.Struct):
    """What peers tell the host about files. It holds no text and no key."""

    current: set[_Name] = set()
    """What messages name now."""
    kept: set[_Name] = set()
    """The part of ``current`` that the host is responsible for; see ``_report_of``."""
    withdrawn: set[_Name] = set()
    """What messages named before they were deleted or edited."""
    drafted: set[BlobId] = set()
    """The files in the drafts of the host's owner."""
    is_complete: bool = True
    """False if messages, keys or a peer's report are missing, so that more files may be named."""

    def add(self, other: _Report) -> None:
        self.current |= other.current
        self.kept |= other.kept
        self.withdrawn |= other.withdrawn
        self.drafted |= other.drafted
        self.is_complete &= other.is_complete

    def files(self, names: set[_Name]) -> set[BlobId]:
        """Return the files of the names that no peer knows to be withdrawn.

        One peer's report is not enough: somebody who was removed from a circle cannot read its
        later deletions, and still reports those names as current.
        """
        return {blob for blob, _, _ in names - self.withdrawn}


class _Roster(Protocol):
    """What is needed of ``Roster``, whose module imports this one."""

    members: dict[str, Member]
    unreadable: dict[Path, ApiError]


class KeptFiles:
    """The files that one host keeps for its circles and members."""

    def __init__(self, host: Service, roster: _Roster) -> None:
        self._host = host
        self._blobs = host.blobs
        self._roster = roster

    async def watch(self) -> None:
        """Review the files before each eviction, and at intervals, until cancelled."""
        quota = self._host.blob_quota
        quota.review_hosted = self.review
        try:
            await asyncio.sleep(limits.CHECK_S)  # the members' peers open first
            while True:
                if await self.review():
                    quota.check_again()  # eviction may have waited for a complete review
                await asyncio.sleep(REVIEW_S)
        finally:
            quota.review_hosted = None

    async def review(self) -> bool:
        """Protect the files that messages name, and release those of deleted messages.

        Returns whether every peer has answered. If not, nothing may be evicted.
        """
        members = self._roster.members.values()
        readers = [member for member in members if member.record.state in ("active", "leaving")]
        stopped = [member for member in readers if member.service is None]
        peers = [self._host, *(member.service for member in readers if member.service is not None)]
        # Any stopped peer keeps files from being released. One that is not meant to run, as after
        # the end of hosting, does not also hold up eviction.
        is_peer_awaited = any(member.should_run for member in stopped)
        have_all_answered = not (self._roster.unreadable or is_peer_awaited)
        total = _Report(is_complete=not stopped)
        missing = dict[Path, set[BlobId]]()
        for peer in peers:
            if (report := await _report_of(peer)) is None:
                have_all_answered = False
            else:
                total.add(report)
                missing[peer.home.directory] = self._missing_at_host(
                    report.files(report.kept), peer
                )
        kept = total.files(total.kept)
        for folder, blobs in missing.items():
            try:
                await self._copy(folder, blobs & kept)
            except StoreError as error:  # the member's folder still has them
                log.warning("kept-files", member=folder.name, reason=str(error))
        self._keep(kept)
        named = total.files(total.current) | total.drafted
        for blob in named:
            self._blobs.set_released(blob, is_released=False)
        # Otherwise a message that was not reported could still name the file.
        if have_all_answered and total.is_complete:
            self._release({blob for blob, _, _ in total.withdrawn} - named)
        return have_all_answered

    async def take_over(self, folder: Path) -> None:
        """Keep the files of a member whose folder is about to be deleted. Raises ApiError.

        Their uploads are protected, their drafts' files are left out, and what they only fetched
        becomes cache.
        """
        with store_errors(), writing():
            marks = await asyncio.to_thread(_read_marks, folder)
        files = {blob for blob, blob_mark in marks.items() if blob_mark != UNSENT}
        if not files:
            return
        async with self._host.lock("blob-quota"):  # an eviction may have chosen some of them
            with store_errors():
                await self._copy(folder, {blob for blob in files if not self._blobs.size(blob)})
            self._keep(blob for blob in files if marks[blob] in (ADDED, SENT))

    def warning(self) -> ApiError | None:
        """Return a warning if the files that are never evicted nearly fill the quota, or None."""
        context = self._host.context
        if uploaded_bytes(context) < WARNING_SHARE * quota_of(context):
            return None
        # The warning speaks of the neighbours' files, so at least one must be kept.
        if HOSTED not in context.store.local.settings().values():
            return None
        return ApiError(
            "limit",
            N_("Space for your neighbours' photos and files is running out. None are deleted."),
            N_(
                "Check that the disk has room, then allow more: {command}",
                command="lichen blob room --quota GB",
            ),
        )

    def _missing_at_host(self, blobs: set[BlobId], peer: Service) -> set[BlobId]:
        """Return the blobs that the host lacks and a peer has, other than for a draft."""
        return {
            blob
            for blob in blobs
            if self._blobs.size(blob) is None
            if peer.blobs.size(blob) is not None and peer.blobs.mark(blob) != UNSENT
        }

    async def _copy(self, folder: Path, blobs: set[BlobId]) -> None:
        """Link files of a member's folder into the host's store, durably. Skips damaged ones."""
        store = self._host.store.blobs

        def copy() -> dict[BlobId, int]:
            with writing():
                stored = find_blobs(folder / BLOBS_FOLDER)
                wanted = [(blob, path, size) for blob, path, size in stored if blob in blobs]
            copied = {blob: size for blob, path, size in wanted if store.adopt(blob, path)}
            store.flush_names()
            return copied

        if blobs:
            for blob, size in (await asyncio.to_thread(copy)).items():
                self._blobs.report(BlobStored(blob, size))

    def _keep(self, blobs: Iterable[BlobId]) -> None:
        """Protect the blobs that the host has. One with another mark is protected already."""
        for blob in blobs:
            if self._blobs.size(blob) and self._blobs.mark(blob) is None:
                self._blobs.set_mark(blob, HOSTED)
                self._blobs.set_released(blob, is_released=False)

    def _release(self, blobs: Iterable[BlobId]) -> None:
        """Make blobs ordinary cache, unless a mark other than ``HOSTED`` protects them."""
        for blob in blobs:
            if self._blobs.mark(blob) == HOSTED:
                self._blobs.set_mark(blob, None)
            if self._blobs.size(blob) and self._blobs.mark(blob) is None:
                self._blobs.set_released(blob, is_released=True)


async def _report_of(peer: Service) -> _Report | None:
    """Ask a peer which files its messages name; None if its views lag or reading fails.

    The host is responsible for what the people of the peer's circles write, and for every private
    message to a member. The other feeds that a peer follows have computers of their own.
    """
    is_member = peer.settings.hosted is not None
    quota = peer.blob_quota
    step = f"review-files {peer.home.directory.name}" if is_member else "review-files"
    with peer.in_turn(), peer.context.postponed.attempt(step, OSError):
        # A member's peer also releases its own uploads that nothing names.
        naming = await (quota.review_uploads() if is_member else quota.names.read())
        if naming is None:
            return None
        people = await asyncio.to_thread(_people_of, peer)
        kept = (
            name
            for name in naming.current
            if name.author in people or (is_member and name.is_private)
        )
        return _Report(
            current=_names(naming.current),
            kept=_names(kept),
            withdrawn=_names(naming.withdrawn),
            drafted=set() if is_member else naming.drafted,
            is_complete=naming.is_complete,
        )
    return None  # ``attempt`` has logged and suppressed an error


def _names(file_names: Iterable[FileName]) -> set[_Name]:
    return {(name.blob, name.author, name.sequence) for name in file_names}


def _people_of(peer: Service) -> set[int]:
    """Return the ``feed_mark`` of a peer's owner, and of all who were in its circles and groups."""
    memberships = peer.groups.memberships
    feeds = set(peer.keyring.own_ids)
    for circle in peer.peer_for("").circles.joined():
        feeds.update(circle.ever_members)
    for group in memberships.joined():
        feeds.update(memberships.people(group))
    return {feed_mark(feed) for feed in feeds}


def _read_marks(folder: Path) -> Mapping[BlobId, object]:
    """Return each file of a member whose peer does not run, with its mark. Blocks.

    The mark is None for a file that was only fetched or is released. If the marks cannot be read,
    every file counts as sent, so that no upload is lost.
    """
    blobs = [blob for blob, _, _ in find_blobs(folder / BLOBS_FOLDER)]
    with (
        suppress(apsw.Error, msgspec.DecodeError, StoreError),
        closing(open_for_inspection(folder / LOCAL_FILE)) as db,
    ):
        settings = dict(db.execute("SELECT name, value FROM settings"))
        marks = {blob: parse_setting(settings.get(MARK + blob, "null")) for blob in blobs}
        released = (blob for blob in blobs if RELEASED + blob in settings and marks[blob] != UNSENT)
        return marks | dict.fromkeys(released)
    return dict.fromkeys(blobs, SENT)
