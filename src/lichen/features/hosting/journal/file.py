"""The file of a journal: one encrypted entry on each line. Everything blocks.

A host runs the peers of its members, and makes automatic backups on another disk. The journal
records there what arrives between two backups, so that a restore loses almost no message.
``writer.py`` appends the entries and ``replay.py`` reads them back.

A journal lies in the folder of the backup that it continues, and so is kept, renamed and deleted
with it. Each backup's journal has the next number. A line is the Base64 of a secret box of
compressed MessagePack, so damage costs only the lines that it touches.

Pictures (and all other blobs) are not in the journal. They are *shared files* beside the backups,
stored once for the host and all members, and an entry only names them.
"""

import binascii
import os
import threading
import zlib
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import msgspec
from nacl.exceptions import CryptoError
from nacl.secret import SecretBox

from lichen.feed.message import FeedId
from lichen.node.runtime.keyring import Keyring
from lichen.store.log.item_receipts import ItemReceipt
from lichen.store.maintenance.encrypted import JOURNAL_NAME
from lichen.system.files import flush, flush_folder, open_descriptor

LINE_BYTES_MAX = 1 << 26
"""The most that is read as one line.

It is more than the first entry of a host with half a million feeds and pictures.
"""
naming_pictures = threading.Lock()
"""Keeps a picture from being deleted between being stored and being named by an entry.

The writer holds it for both steps, and ``host_backup`` while it deletes the shared files that
nothing names.
"""


class Written(NamedTuple):
    """A message in the journal, with the time at which the host received it."""

    feed: FeedId
    sequence: int
    received_ms: float
    data: bytes
    """The signed message, as the log stores it."""


class Entry(msgspec.Struct, frozen=True, omit_defaults=True):
    """What has changed since the entry before. A journal's first entry says what its backup has."""

    at_s: float
    """When the entry was written, as a Unix time; for the first entry, the time of the backup."""
    ends: Mapping[FeedId, int] = {}
    """In the first entry: the last sequence of each feed in the backup."""
    saved: Sequence[bytes] = ()
    """In the first entry: the hashes of the pictures in the backup."""
    messages: Sequence[Written] = ()
    deleted: Sequence[FeedId] = ()
    """The feeds that the host has deleted or truncated. Their earlier entries are void."""
    pictures: Mapping[bytes, Sequence[str]] = {}
    """The hashes of new shared files, each with the ids of the members who held it."""
    receipts: Mapping[FeedId, Mapping[str, ItemReceipt]] = {}
    """The receipts of the outbox items that ``messages`` publish, by author and item.

    A browser repeats an item of its outbox until its peer confirms it. Without the receipt, a
    repeat after a restore would be published twice.
    """

    def all_ends(self) -> dict[FeedId, int]:
        """Return the last sequence of each feed in ``ends`` and ``messages``."""
        return {**self.ends, **{message.feed: message.sequence for message in self.messages}}


class JournalFile:
    """One journal, which only its host's key opens."""

    def __init__(self, path: Path, keyring: Keyring) -> None:
        self.path = path
        self._box = SecretBox(keyring.derive_keys(b"lichen key for journals")[0])

    def append(self, entry: Entry) -> int:
        """Add an entry durably, and return the size of the file. Raises ``OSError``."""
        sealed = self._box.encrypt(zlib.compress(msgspec.msgpack.encode(entry)))
        descriptor = open_descriptor(self.path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        with open(descriptor, "ab") as file:  # noqa: PTH123 (a descriptor)
            is_new = file.tell() == 0
            file.write(binascii.b2a_base64(sealed))
            file.flush()
            flush(descriptor)
            size = file.tell()
        # A new file is durable only once its folder is flushed too.
        if is_new:
            flush_folder(self.path.parent)
        return size

    def read(self) -> Iterator[tuple[Entry | None, int]]:
        """Yield each entry, or None for an unreadable line, with the offset at which its line ends.

        Raises ``OSError``.
        """
        with self.path.open("rb") as file:
            while line := file.readline(LINE_BYTES_MAX):
                yield self._parse(line), file.tell()

    def _parse(self, line: bytes) -> Entry | None:
        with suppress(ValueError, CryptoError, zlib.error):
            # A line without its end was cut short, or is longer than ``LINE_BYTES_MAX``.
            if line.endswith(b"\n"):
                data = self._box.decrypt(binascii.a2b_base64(line))
                return msgspec.msgpack.decode(zlib.decompress(data), type=Entry)
        return None


def journal_name(number: int) -> str:
    """Return the name of the journal with a number."""
    return f"journal-{number:06}.lichen"


def journals_in(backup: Path) -> dict[Path, int]:
    """Return the journals in the folder of a backup, with their numbers."""
    names = ((path, JOURNAL_NAME.fullmatch(path.name)) for path in backup.glob("journal-*"))
    return {path: int(name["number"]) for path, name in names if name}


def journals_below(folder: Path) -> dict[Path, int]:
    """Return the journals of all backups that lie directly in a folder, with their numbers."""
    backups = {path.parent for path in folder.glob("*/journal-*")}
    return {path: number for backup in backups for path, number in journals_in(backup).items()}
