"""Writes the *packs* of a push: files of git objects, which ``actions.py`` publishes as blobs.

git-ssb, the JavaScript program whose format Lichen shares, must be able to use them. So each pack
fits into a blob, has an index, and has no *offset deltas*, which find their base by its position in
the pack. git-ssb joins packs and drops duplicate objects, which would break such offsets.

Git writes most packs, but cannot split an object. A file that is too large for one pack is
therefore sent as a series of growing prefixes, each a git blob in a pack of its own. The first is
stored as it is, and each later one as a ``REF_DELTA``: the id of the previous prefix, and
instructions to copy it and append a piece. The last prefix is the file itself, so it has the file's
id.

gitformat-pack(5) describes the bytes. A pack is a header of 12 bytes, its entries, and a SHA-1 of
20 bytes.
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

# Two types of a pack's entries.
_BLOB = 3
_REF_DELTA = 7
_INDEX_MARK = b"\xfftOc\0\0\0\2"
"""The signature of an index, and its version, 2."""
_IDS_OFFSET = len(_INDEX_MARK) + 256 * 4
"""Where an index's object ids begin, after 256 counts of 4 bytes. The last is the total."""
_COPY_BYTES_MAX = 0xFFFF
"""The most that one of our copy instructions takes: its size has two bytes."""
_INSERT_BYTES_MAX = 127
"""The most that one insert instruction can hold."""


def refusal(reason: str) -> ApiError:
    """Return the error for a push that fails the checks which every peer applies to packs."""
    message = N_("Other peers would refuse this push: {reason}", reason=reason)
    return ApiError("invalid", message, N_("Nothing was published."))


def ids_in(index: bytes) -> list[bytes]:
    """Return the ids of the objects in an index, in hex."""
    end = _IDS_OFFSET + 20 * int.from_bytes(index[_IDS_OFFSET - 4 : _IDS_OFFSET])
    return [index[offset : offset + 20].hex().encode() for offset in range(_IDS_OFFSET, end, 20)]


async def write_packs(
    path: Path, folder: Path, revisions: bytes, sent_ids: set[bytes]
) -> list[Path]:
    """Pack the objects of ``revisions``, commits last, and return the packs. Raises ApiError.

    ``revisions`` is input for ``git rev-list`` in the repository at ``path``. ``sent_ids`` are the
    hex ids of objects to leave out, such as those that an interrupted push has published. Each pack
    is written to ``folder``, next to its index. Without any objects, the result is empty.
    """
    listing = await read_git(
        path, "rev-list", "--objects", "--stdin", data=revisions, cpu_s=limits.PACKING_S_MAX
    )
    # A line is an id, perhaps followed by a path, which helps git to find similar objects.
    objects = [line for line in listing.split(b"\n") if line and line[:40] not in sent_ids]
    pack_names: list[bytes] = []
    # An index must fit into a blob too, which limits the number of objects in a pack.
    for start in range(0, len(objects), limits.PACK_OBJECTS_MAX):
        # Git writes no offset deltas unless it gets ``--delta-base-offset``.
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
        pack_names += output.split()
    packs = []
    # ``rev-list`` lists the commits first, so the reverse order has them last.
    for pack in (folder / f"new-{name.decode()}.pack" for name in reversed(pack_names)):
        if pack.stat().st_size <= limits.PACK_BYTES_MAX:
            packs.append(pack)
            continue
        (sha,) = ids_in(pack.with_suffix(".idx").read_bytes())  # an oversized pack has one object
        try:
            data = await read_git(
                path, "cat-file", "blob", sha.decode(), output_bytes=limits.OBJECT_BYTES_MAX
            )
        except ApiError as error:
            # The file exceeds the limit, or the object is a commit, tree or tag, which is not
            # split.
            raise refusal(TOO_LARGE) from error
        packs += await asyncio.to_thread(list, _write_prefixes(folder, data, sent_ids))
    # Two large files that begin alike share the packs of their first prefixes.
    return list(dict.fromkeys(packs))


def _write_prefixes(folder: Path, data: bytes, sent_ids: Collection[bytes]) -> Iterator[Path]:
    """Write a pack and its index for each prefix of a large file, and yield the packs in order.

    Prefixes among ``sent_ids`` are skipped.
    """
    step = limits.PACK_BYTES_MAX * 98 // 100  # delta instructions add one byte in 127
    previous_id = b""
    for start in range(0, len(data), step):
        piece = data[start : start + step]
        # The id of a git blob is the SHA-1 of this header and its bytes.
        digest = hashlib.sha1(b"blob %d\0" % (start + len(piece)), usedforsecurity=False)
        digest.update(memoryview(data)[: start + step])
        if digest.hexdigest().encode() not in sent_ids:
            if previous_id:
                entry = _entry(_REF_DELTA, _append_delta(start, piece), previous_id)
            else:
                entry = _entry(_BLOB, piece)
            pack = _with_checksum(PACK_MARK + (1).to_bytes(4) + entry)  # a pack of one object
            file = folder / f"part-{digest.hexdigest()}.pack"
            file.write_bytes(pack)
            file.with_suffix(".idx").write_bytes(_index(digest.digest(), pack))
            yield file
        previous_id = digest.digest()


def _append_delta(base_bytes: int, piece: bytes) -> bytes:
    """Return a delta that copies its whole base and appends a piece."""
    # A delta begins with the sizes of its base and of its result.
    parts = [_varint(base_bytes), _varint(base_bytes + len(piece))]
    for offset in range(0, base_bytes, _COPY_BYTES_MAX):
        size = min(_COPY_BYTES_MAX, base_bytes - offset)
        # 0xbf is a copy instruction with four bytes of offset and two of size.
        parts += [b"\xbf", offset.to_bytes(4, "little"), size.to_bytes(2, "little")]
    for offset in range(0, len(piece), _INSERT_BYTES_MAX):
        added = piece[offset : offset + _INSERT_BYTES_MAX]
        # An insert instruction is a length below 128, and that many bytes.
        parts += [len(added).to_bytes(), added]
    return b"".join(parts)


def _entry(kind: int, data: bytes, base_id: bytes = b"") -> bytes:
    """Return one entry of a pack. ``base_id`` is the binary id of a delta's base."""
    # The first byte has the type and the lowest four bits of the size; further bytes have the rest.
    header = _varint(len(data) >> 4 << 7 | kind << 4 | len(data) & 15)
    return header + base_id + zlib.compress(data, 1)


def _varint(number: int) -> bytes:
    """Encode seven bits a byte, the lowest first. A byte's high bit says that another follows."""
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + _varint(number >> 7)


def _index(sha: bytes, pack: bytes) -> bytes:
    """Return the index of a pack with one object, whose binary id is ``sha``.

    Git writes none for a *thin* pack, which lacks the base of a delta.
    """
    # For each value of a byte, the number of ids that begin with at most that value.
    counts = b"".join(int(first_byte >= sha[0]).to_bytes(4) for first_byte in range(256))
    # The id, the CRC of the pack's entry, and its offset, which is just after the header.
    entry = sha + zlib.crc32(pack[12:-20]).to_bytes(4) + (12).to_bytes(4)
    return _with_checksum(_INDEX_MARK + counts + entry + pack[-20:])


def _with_checksum(data: bytes) -> bytes:
    return data + hashlib.sha1(data, usedforsecurity=False).digest()
