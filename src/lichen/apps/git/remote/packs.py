"""Writes packs that git-ssb can use: each fits into a blob, has an index and no offset deltas.

git-ssb joins packs and drops duplicate objects, which would break offsets. A file that is too large
for a pack is sent as a series of growing prefixes, each a ``REF_DELTA`` of the previous one
(gitformat-pack(5)).
"""

import asyncio
import hashlib
import zlib
from collections.abc import Collection, Iterator
from pathlib import Path

from lichen.apps.git import limits
from lichen.apps.git.process import read_git
from lichen.apps.git.repos.checks import PACK_MARK, TOO_LARGE
from lichen.sdk import ApiError
from lichen.words import N_

_BLOB = 3
_REF_DELTA = 7
_INDEX_MARK = b"\xfftOc\0\0\0\2"
_IDS_AT = len(_INDEX_MARK) + 256 * 4
_COPY_BYTES_MAX = 0xFFFF
_INSERT_BYTES_MAX = 127


def refusal(reason: str) -> ApiError:
    """Return the error for a push that fails the checks."""
    words = N_("Other peers would refuse this push: {reason}", reason=reason)
    return ApiError("invalid", words, N_("Nothing was published."))


def ids_in(index: bytes) -> list[bytes]:
    """Return the ids of the objects in an index, in hex."""
    end = _IDS_AT + 20 * int.from_bytes(index[_IDS_AT - 4 : _IDS_AT])
    return [index[at : at + 20].hex().encode() for at in range(_IDS_AT, end, 20)]


async def write_packs(path: Path, folder: Path, revisions: bytes, sent: set[bytes]) -> list[Path]:
    """Pack the objects of ``revisions`` that were not ``sent``, commits last. Raises ApiError.

    Each pack is written to ``folder``, next to its index.
    """
    listing = await read_git(
        path, "rev-list", "--objects", "--stdin", data=revisions, cpu_s=limits.PACKING_S_MAX
    )
    objects = [line for line in listing.split(b"\n") if line and line[:40] not in sent]
    names: list[bytes] = []
    for start in range(0, len(objects), limits.PACK_OBJECTS_MAX):
        output = await read_git(
            path,
            "pack-objects",
            "-q",
            f"--max-pack-size={limits.PACK_BYTES_MAX}",
            "--window-memory=128m",
            str(folder / "new"),
            data=b"\n".join(objects[start : start + limits.PACK_OBJECTS_MAX]) + b"\n",
            cpu_s=limits.PACKING_S_MAX,
        )
        names += output.split()
    packs = []
    for pack in (folder / f"new-{name.decode()}.pack" for name in reversed(names)):
        if pack.stat().st_size <= limits.PACK_BYTES_MAX:
            packs.append(pack)
            continue
        (sha,) = ids_in(pack.with_suffix(".idx").read_bytes())  # an oversized pack has one object
        try:
            data = await read_git(
                path, "cat-file", "blob", sha.decode(), output_bytes=limits.OBJECT_BYTES_MAX
            )
        except ApiError as error:
            raise refusal(TOO_LARGE) from error
        packs += await asyncio.to_thread(list, _write_chain(folder, data, sent))
    return list(dict.fromkeys(packs))


def _write_chain(folder: Path, data: bytes, sent: Collection[bytes]) -> Iterator[Path]:
    step = limits.PACK_BYTES_MAX * 98 // 100  # delta instructions add one byte in 127
    base = b""
    for start in range(0, len(data), step):
        piece = data[start : start + step]
        digest = hashlib.sha1(b"blob %d\0" % (start + len(piece)), usedforsecurity=False)
        digest.update(memoryview(data)[: start + step])
        if digest.hexdigest().encode() not in sent:
            entry = (
                _entry(_REF_DELTA, _appending(start, piece), base) if base else _entry(_BLOB, piece)
            )
            pack = _summed(PACK_MARK + (1).to_bytes(4) + entry)
            file = folder / f"part-{digest.hexdigest()}.pack"
            file.write_bytes(pack)
            file.with_suffix(".idx").write_bytes(_index(digest.digest(), pack))
            yield file
        base = digest.digest()


def _appending(base_bytes: int, piece: bytes) -> bytes:
    """Return a delta that copies its whole base and appends a piece."""
    parts = [_number(base_bytes), _number(base_bytes + len(piece))]
    for at in range(0, base_bytes, _COPY_BYTES_MAX):
        size = min(_COPY_BYTES_MAX, base_bytes - at)
        parts += [b"\xbf", at.to_bytes(4, "little"), size.to_bytes(2, "little")]
    for at in range(0, len(piece), _INSERT_BYTES_MAX):
        added = piece[at : at + _INSERT_BYTES_MAX]
        parts += [len(added).to_bytes(), added]
    return b"".join(parts)


def _entry(kind: int, data: bytes, base: bytes = b"") -> bytes:
    header = _number(len(data) >> 4 << 7 | kind << 4 | len(data) & 15)
    return header + base + zlib.compress(data, 1)


def _number(value: int) -> bytes:
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + _number(value >> 7)


def _index(sha: bytes, pack: bytes) -> bytes:
    """Return the index of a pack with one object. Git writes none for a thin pack."""
    counts = b"".join(int(first >= sha[0]).to_bytes(4) for first in range(256))
    entry = sha + zlib.crc32(pack[12:-20]).to_bytes(4) + (12).to_bytes(4)
    return _summed(_INDEX_MARK + counts + entry + pack[-20:])


def _summed(data: bytes) -> bytes:
    return data + hashlib.sha1(data, usedforsecurity=False).digest()
