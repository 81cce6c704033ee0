"""The parts of an encrypted backup: one sequence of bytes in numbered, encrypted files.

A part is a clear header and one of libsodium's secretstreams, which authenticates that header too.
The header has the backup's salt and the part's number, so a part is valid in one place only.
``docs/explanation/storage.md`` specifies the format.
"""

import re
import struct
from collections.abc import Generator, Iterable, Iterator
from itertools import count
from pathlib import Path
from typing import BinaryIO

import msgspec
from nacl import bindings as sodium
from nacl.exceptions import CryptoError

from lichen.feed.identity import Identity
from lichen.store.errors import BackupDamaged, BackupRefused, reason_of
from lichen.system.files import drop_from_cache, new_file
from lichen.words import N_, phrase_of

KIND = b"lichen-encrypted"
VERSION = 1
"""A backup that has everything in its parts."""
SHARED_VERSION = 2
"""A backup whose parts name shared files beside it (``shared_backup.py``)."""
VERSIONS = (VERSION, SHARED_VERSION)
SALT_BYTES = 32
PART_BYTES_MAX = 2_000_000_000
"""Well below 4 GiB, the largest file on FAT."""
RECORD_BYTES_MAX = 1 << 18
"""The most plain text in one record. Larger buffers were measured to be slower."""
PART_PATTERN = "part-*.lichen"
_PART_NAME = re.compile(r"part-[0-9]{4}\.lichen")
_KEY_LABEL = b"lichen encrypted backup key"
_HEADER = struct.Struct(">16sHQ32s32sI")
_CHECKSUM_BYTES = 16
_LENGTH_BYTES = 4
_STREAM_HEADER_BYTES = sodium.crypto_secretstream_xchacha20poly1305_HEADERBYTES
_MAC_BYTES = sodium.crypto_secretstream_xchacha20poly1305_ABYTES
_RECORD_OVERHEAD = _LENGTH_BYTES + _MAC_BYTES
_START_BYTES = _HEADER.size + _CHECKSUM_BYTES + _STREAM_HEADER_BYTES
_DATA = sodium.crypto_secretstream_xchacha20poly1305_TAG_MESSAGE
_END_OF_PART = sodium.crypto_secretstream_xchacha20poly1305_TAG_PUSH
_END_OF_BACKUP = sodium.crypto_secretstream_xchacha20poly1305_TAG_FINAL
_State = sodium.crypto_secretstream_xchacha20poly1305_state
_hash = sodium.crypto_generichash_blake2b_salt_personal


class Header(msgspec.Struct, frozen=True):
    """The unencrypted start of a backup's parts. ``key_check`` tells a wrong key from damage."""

    version: int
    created_ms: int
    salt: bytes
    key_check: bytes

    def encode(self, number: int) -> bytes:
        """Return the first bytes of the part with this number."""
        data = _HEADER.pack(KIND, *msgspec.structs.astuple(self), number)
        return data + _hash(data, _CHECKSUM_BYTES)


def derive_key(identity: Identity, salt: bytes) -> tuple[bytes, bytes]:
    """Return the secret key for a salt, and the public value that identifies that key."""
    derived = _hash(_KEY_LABEL + salt, 64, identity.seed)
    return derived[:32], derived[32:]


def read_header(file: BinaryIO) -> tuple[Header, int]:
    """Return the header and the number of a part. Raises ``BackupDamaged``."""
    data = _read(file, _HEADER.size + _CHECKSUM_BYTES)
    _, *fields, number = _HEADER.unpack_from(data)
    header = Header(*fields)
    if header.encode(number) != data:
        raise BackupDamaged(Path(file.name))
    return header, number


def write_parts(
    folder: Path, header: Header, key: bytes, pieces: Iterable[bytes], part_bytes_max: int
) -> Iterator[int]:
    """Encrypt pieces into parts, each flushed once, and yield how many bytes are done."""
    record_bytes = min(RECORD_BYTES_MAX, part_bytes_max - _START_BYTES - 2 * _RECORD_OVERHEAD)
    records = _regroup(pieces, record_bytes)
    done = 0
    record = next(records, b"")
    for number in count(1):
        with new_file(_part_path(folder, number)) as file:
            state = _State()
            clear = header.encode(number)
            file.write(clear + sodium.crypto_secretstream_xchacha20poly1305_init_push(state, key))
            while record and file.tell() + len(record) + 2 * _RECORD_OVERHEAD <= part_bytes_max:
                _write_record(file, state, record, clear, _DATA)
                yield (done := done + len(record))
                record = next(records, b"")
            _write_record(file, state, b"", clear, _END_OF_PART if record else _END_OF_BACKUP)
        drop_from_cache(_part_path(folder, number))
        if not record:
            return


def read_parts(folder: Path, header: Header, key: bytes) -> Iterator[bytes]:
    """Yield the plain text of a backup, each record once it is authenticated.

    Raises ``BackupDamaged`` with the cause, or ``BackupRefused`` if a file cannot be read.
    """
    for number in count(1):
        path = _part_path(folder, number)
        try:
            with path.open("rb") as file:
                _check_place(path, read_header(file), header, number)
                tag = yield from _read_records(file, key, header.encode(number))
        except FileNotFoundError as error:
            message = N_("The backup is incomplete: {path} is missing.", path=path)
            raise BackupDamaged(path, message) from error
        except OSError as error:
            reason = phrase_of(reason_of(error))
            message = N_("{path} cannot be read: {words}.", path=path, words=reason)
            raise BackupRefused(message, reconnect_hint(folder)) from error
        if tag == _END_OF_BACKUP:
            return


def write_stream(file: BinaryIO, key: bytes, pieces: Iterable[bytes]) -> None:
    """Encrypt pieces into a file without a clear header."""
    state = _State()
    file.write(sodium.crypto_secretstream_xchacha20poly1305_init_push(state, key))
    for record in _regroup(pieces, RECORD_BYTES_MAX):
        _write_record(file, state, record, b"", _DATA)
    _write_record(file, state, b"", b"", _END_OF_BACKUP)


def read_stream(file: BinaryIO, key: bytes) -> Iterator[bytes]:
    """Yield what ``write_stream`` has written. Raises ``BackupDamaged`` or ``OSError``."""
    yield from _read_records(file, key, b"")


def find_parts(folder: Path) -> list[Path]:
    """Return the files in a folder that are named as parts, in order."""
    return sorted(path for path in folder.glob(PART_PATTERN) if _PART_NAME.fullmatch(path.name))


def is_part_of(path: Path, header: Header | None) -> bool:
    """Return whether a file is a part of this backup under its own name, or an empty one."""
    if path.is_symlink() or not path.is_file():
        return False
    try:
        with path.open("rb") as file:
            part_header, number = read_header(file)
    except BackupDamaged:
        return path.stat().st_size == 0
    return part_header == header and path == _part_path(path.parent, number)


def reconnect_hint(folder: Path) -> str:
    """Return the next step after a disk has failed or was removed."""
    return N_("Check that the disk of {path} is connected, and start again.", path=folder)


def _part_path(folder: Path, number: int) -> Path:
    return folder / PART_PATTERN.replace("*", f"{number:04}")


def _regroup(pieces: Iterable[bytes], size: int) -> Iterator[bytes]:
    """Yield the same bytes in pieces of one size, so that records reveal no size of a file."""
    waiting = bytearray()
    for piece in pieces:
        waiting += piece
        while len(waiting) >= size:
            yield bytes(memoryview(waiting)[:size])
            del waiting[:size]
    yield bytes(waiting)


def _write_record(file: BinaryIO, state: _State, record: bytes, clear: bytes, tag: int) -> None:
    file.write(len(record).to_bytes(_LENGTH_BYTES))
    file.write(sodium.crypto_secretstream_xchacha20poly1305_push(state, record, clear, tag))


def _read_records(file: BinaryIO, key: bytes, clear: bytes) -> Generator[bytes, None, int]:
    """Yield the records of a stream that ends with its file, and return the closing tag."""
    state = _State()
    start = _read(file, _STREAM_HEADER_BYTES)
    sodium.crypto_secretstream_xchacha20poly1305_init_pull(state, start, key)
    tag: int = _DATA
    while tag == _DATA:
        record, tag = _read_record(file, state, clear)
        yield record
    if file.read(1):
        raise BackupDamaged(Path(file.name))
    return tag


def _read_record(file: BinaryIO, state: _State, clear: bytes) -> tuple[bytes, int]:
    length = int.from_bytes(_read(file, _LENGTH_BYTES))
    if length > RECORD_BYTES_MAX:
        raise BackupDamaged(Path(file.name))
    encrypted = _read(file, length + _MAC_BYTES)
    try:
        return sodium.crypto_secretstream_xchacha20poly1305_pull(state, encrypted, clear)
    except CryptoError as error:
        raise BackupDamaged(Path(file.name)) from error


def _read(file: BinaryIO, size: int) -> bytes:
    data = file.read(size)
    if len(data) < size:
        message = N_("The backup is incomplete: {path} is cut off.", path=file.name)
        raise BackupDamaged(Path(file.name), message)
    return data


def _check_place(path: Path, actual: tuple[Header, int], header: Header, number: int) -> None:
    if actual[0] != header:
        message = N_("{path} and the parts before it belong to different backups.", path=path)
        raise BackupDamaged(path, message)
    if actual[1] != number:
        message = N_(
            "The parts of the backup are out of order: {path} is part {number}.",
            path=path,
            number=str(actual[1]),
        )
        raise BackupDamaged(path, message)
