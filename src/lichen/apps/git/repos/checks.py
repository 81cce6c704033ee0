"""Checks of the packs that enter a bare repository. Git runs them, with resource limits.

A *pack* is git's file of objects. Anybody can publish one, so it may be malformed, have paths such
as ``.git``, or unpack to billions of files. ``mirror.py`` adds packs with ``add_packs``, and a push
puts the user's own through the same checks. Before a ref moves, ``refs.py`` checks with
``find_complete`` and ``find_listable`` that its object is safe to serve. A *stranger* is somebody
whose packs are fetched only within an allowance, and checked with tighter limits; ``git/rules.py``
says who is one.

Packs are joined and indexed outside the repository, so a refused pack leaves nothing behind, many
small pushes cost one process, and a chain of deltas is stored once.

A pack has 8 bytes of ``PACK_MARK``, 4 with the number of objects, the objects, and 20 bytes with
the SHA-1 of all that (gitformat-pack(5)).
"""

import asyncio
import hashlib
from collections.abc import Collection, Sequence
from functools import partial
from itertools import pairwise
from pathlib import Path

from lichen.apps.git import limits
from lichen.apps.git.content import EMPTY_TREE, File, is_sha
from lichen.apps.git.process import lines_of, read_git, run_git
from lichen.apps.git.repos import complaints
from lichen.apps.git.repos.bare import scratch
from lichen.feed.boxes.blobs import unbox_blob
from lichen.sdk import ApiError, Peer, ProcessResult
from lichen.system.files import flush_folder
from lichen.text.pinned import decode_base64
from lichen.words import N_

PACK_MARK = b"PACK\0\0\0\2"
"""The signature and the version, 2."""
TOO_LARGE = N_("a file is larger than 100 MiB, or unpacking takes too much time or room")
NO_PACK = N_("the data is not a pack, or its checksum is wrong")
NO_MODULES = N_("its .gitmodules is missing")
_LACKING_OBJECTS = ("unresolved delta", "did not receive expected object", NO_MODULES)
"""Parts of the reasons for a refusal that mean that objects of other packs are missing."""


class PackGoneError(Exception):
    """A blob was removed or found damaged, and has to be fetched again."""


async def read_file(peer: Peer, file: File) -> bytes:
    """Return the decrypted content of a file that a push names; empty if its key is wrong.

    That is a pack, a pack's index, or a description of former maintainers' pushes
    (``stand_ins.py``). Raises ``PackGoneError``.
    """
    data = await peer.blobs.read(file.link)
    if data is None:
        raise PackGoneError
    if not file.key:
        return data
    try:
        return await asyncio.to_thread(unbox_blob, data, decode_base64(file.key)) or b""
    except ValueError:
        return b""


def lacks_objects(reason: str) -> bool:
    """Return whether a refused pack may pass once other packs have arrived."""
    return any(text in reason for text in _LACKING_OBJECTS)


async def add_packs(
    peer: Peer, path: Path, packs: Sequence[File], *, is_stranger: bool = False
) -> str | None:
    """Add all these packs to a repository and return None, or add none and return why.

    Raises ``PackGoneError``.
    """
    with scratch(path) as staging:
        joined = staging / "joined"
        count = 0
        joined.write_bytes(PACK_MARK + bytes(4))  # ``_finish_pack`` fills in the count
        for pack in dict.fromkeys(packs):
            added = await asyncio.to_thread(_append_objects, joined, await read_file(peer, pack))
            if added is None:
                return NO_PACK
            count += added
        size = await asyncio.to_thread(_finish_pack, joined, count)
        cpu_s = limits.CHECK_S_MIN + (0 if is_stranger else size // limits.CHECK_BYTES_PER_S)
        process = await _index_pack(staging, joined, cpu_s, "--fsck-objects")
        # Real histories have harmless faults. If git names one, check again with those allowed.
        if process.code and complaints.may_be_tolerated(process.errors):
            process = await _index_pack(
                staging, joined, cpu_s, await complaints.tolerant_option(staging)
            )
            if process.code == 0 and (
                complaint := await complaints.url_complaint(staging, process.errors)
            ):
                return complaint
        # None means that a resource limit ended git. The text is its error at ``GIT_ALLOC_LIMIT``.
        if process.code is None or b"attempting to allocate" in process.errors:
            return TOO_LARGE
        if process.code:
            return complaints.reason_of(process) or NO_PACK
        # After the pack's name, git lists the .gitmodules that it could not check.
        if len(process.output.splitlines()) > 1:
            return NO_MODULES
        growth = limits.STRANGER_GROWTH_BYTES_MAX if is_stranger else limits.OBJECT_BYTES_MAX
        return await asyncio.to_thread(_move_pack, staging, path, size + growth)


def _append_objects(joined: Path, pack: bytes) -> int | None:
    """Append the objects of a pack to a file and return their number; None if it is not a pack."""
    count = int.from_bytes(pack[8:12])
    is_intact = hashlib.sha1(pack[:-20], usedforsecurity=False).digest() == pack[-20:]
    # An object takes at least 9 bytes, so a larger count is false.
    if not (pack.startswith(PACK_MARK) and is_intact and count * 9 <= len(pack)):
        return None
    with joined.open("ab") as file:
        file.write(pack[12:-20])
    return count


def _finish_pack(joined: Path, count: int) -> int:
    """Write the number of objects and the checksum into a joined pack, and return its size."""
    with joined.open("r+b") as file:
        file.write(PACK_MARK + count.to_bytes(4))
        file.seek(0)
        file.write(hashlib.file_digest(file, "sha1").digest())
        return file.tell()


async def _index_pack(path: Path, joined: Path, cpu_s: int, check: str) -> ProcessResult:
    """Have git check a pack with the option ``check``, and store it in the repository at ``path``.

    A *thin* pack has deltas against objects of earlier packs, which git copies into it.
    """
    return await run_git(
        path,
        # Git streams files above this threshold, which would bypass its allocation limit.
        "-c",
        "core.bigFileThreshold=1000g",
        "index-pack",
        "--stdin",
        "--fix-thin",
        check,
        data=joined,
        environment={"GIT_ALLOC_LIMIT": str(limits.OBJECT_BYTES_MAX + 1)},
        cpu_s=cpu_s,
    )


def _move_pack(source: Path, target: Path, bytes_max: int) -> str | None:
    """Move the one pack of the repository ``source`` to ``target``, or return ``TOO_LARGE``."""
    (pack,) = source.glob("objects/pack/pack-*.pack")
    if pack.stat().st_size > bytes_max:  # a thin pack grows by the bases of its deltas
        return TOO_LARGE
    for file in (pack, pack.with_suffix(".idx")):
        file.replace(target / "objects/pack" / file.name)
    flush_folder(target / "objects/pack")
    return None


async def repack(path: Path) -> None:
    """Join many packs into one. Unreachable objects stay, since later pushes may need them."""
    packs = await asyncio.to_thread(lambda: list(path.glob("objects/pack/*.pack")))
    if len(packs) > limits.PACK_FILES_MAX:
        # ``-k`` keeps unreachable objects, and ``--window=0`` skips the search for new deltas.
        options = ("-adknq", "--window=0", "--no-write-bitmap-index")
        await run_git(path, "repack", *options, cpu_s=limits.PACKING_S_MAX)


async def types_of(path: Path, shas: Collection[str]) -> dict[str, str]:
    """Return the types of those objects that a repository has."""
    if not shas:
        return {}
    output = await read_git(path, "cat-file", "--batch-check", "--buffer", data=lines_of(*shas))
    rows = (line.split() for line in output.decode().splitlines())
    return {row[0]: row[1] for row in rows if row[1] != "missing"}


async def find_complete(
    path: Path, shas: Sequence[str], known: Collection[str], halvings: int = -1
) -> list[str]:
    """Return the objects whose history is complete, given that it is for those in ``known``.

    Git only says whether all are complete, so a list with a broken object is bisected, to a depth
    of at most ``halvings``; -1 is no limit. At that depth, good objects are left out with the
    broken one.
    """
    if not shas:
        return []
    request = lines_of(*shas, *(f"^{sha}" for sha in known))
    if (await run_git(path, "rev-list", "--objects", "--quiet", "--stdin", data=request)).code == 0:
        return list(shas)
    half = len(shas) // 2
    if not half or not halvings:
        return []
    first = await find_complete(path, shas[:half], known, halvings - 1)
    return first + await find_complete(path, shas[half:], [*known, *first], halvings - 1)


async def find_listable(path: Path, shas: Sequence[str], halvings: int = -1) -> list[str]:
    """Return those complete objects whose files can be listed within the limits.

    A few trees that name each other many times can stand for billions of files, which would
    overwhelm a checkout. A list that fails is bisected as in ``find_complete``.
    """
    if not shas or await _are_listable(path, shas):
        return list(shas)
    half = len(shas) // 2
    if not half or not halvings:
        return []
    first = await find_listable(path, shas[:half], halvings - 1)
    return first + await find_listable(path, shas[half:], halvings - 1)


async def _are_listable(path: Path, shas: Sequence[str]) -> bool:
    """Return whether git can list the files of all these objects within the limits.

    It lists one tree, or the differences between successive ones, whose sum bounds every tree. So
    any number of objects costs two processes.
    """
    read = partial(read_git, path, output_bytes=limits.LISTING_BYTES_MAX)
    try:
        request = lines_of(*(f"{sha}^{{tree}}" for sha in shas))
        output = await read("cat-file", "--batch-check=%(objectname)", "--buffer", data=request)
        trees = list(dict.fromkeys(filter(is_sha, output.decode().splitlines())))  # a blob has none
        if len(trees) == 1:
            await read("ls-tree", "-rtz", trees[0])
        elif trees:
            await read(
                "diff-tree",
                "--stdin",
                "-r",
                "-t",
                "-z",
                data=lines_of(*map(" ".join, pairwise([EMPTY_TREE, *trees]))),
                # Git collects a diff before printing it, in a list with 8 bytes per file.
                environment={"GIT_ALLOC_LIMIT": str(limits.LISTING_BYTES_MAX // 32)},
            )
    except ApiError:
        return False
    return True


async def contains(path: Path, commit: str, earlier: str) -> bool:
    """Return whether ``commit`` is ``earlier`` or descends from it; False if git fails."""
    return (await run_git(path, "merge-base", "--is-ancestor", earlier, commit)).code == 0


async def find_unmerged(path: Path, commits: Collection[str], tip: str) -> set[str]:
    """Return those commits that ``tip`` does not contain; all of them if git fails."""
    process = await run_git(path, "rev-list", "--stdin", data=lines_of(*commits, f"^{tip}"))
    if process.code != 0:  # a proposal beyond the limits must not break the repository
        return set(commits)
    return set(commits) & set(process.output.decode().split())
