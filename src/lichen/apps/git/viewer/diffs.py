"""The diff between two commits, limited to what one page shows."""

import asyncio
import os
import re
from pathlib import Path

import msgspec

from lichen.apps.git.content import EMPTY_TREE
from lichen.apps.git.process import read_git, run_git
from lichen.apps.git.viewer.objects import READ_S_MAX, path_bytes, path_text, text_of

FILES_MAX = 1_000
LINES_MAX = 3_000
"""Changed lines on one page. Files beyond that get a page of their own."""
FILE_LINES_MAX = 20_000
"""Changed lines of a file on its own page."""
OUTPUT_BYTES_MAX = 8 << 20
"""The size of git's output for one page."""
PATHS_BYTES_MAX = 100_000
"""The total size of the paths passed to git, since a command line is limited."""
_NO_OBJECT = "0" * 40
_DIFF = ("-c", "core.bigFileThreshold=2m", "diff-tree", "-r", "-M", "-l200", "--full-index")
_INDEX = re.compile(rb"index ([0-9a-f]{40})\.\.([0-9a-f]{40})")
_HUNK = re.compile(rb"@@ -(\d+)\S* \+(\d+)")


class DiffLine(msgspec.Struct, frozen=True):
    """A diff line. ``kind`` is added, removed, same, hunk, or end (no final newline)."""

    kind: str
    old: int | None
    new: int | None
    text: str


class ChangedFile(msgspec.Struct):
    """One changed file. ``status`` is git's letter; ``modes`` and ``shas`` are old and new."""

    path: str
    old_path: str
    status: str
    modes: tuple[str, str]
    shas: tuple[str, str]
    added: int = 0
    removed: int = 0
    is_binary: bool = False
    lines: list[DiffLine] = []


class Diff(msgspec.Struct, frozen=True):
    """The changed files. ``count`` includes those that are not listed."""

    files: list[ChangedFile]
    count: int
    added: int
    removed: int
    only: str


async def read_diff(path: Path, base: str | None, head: str, only: str = "") -> Diff:
    """Return the changes from ``base`` to ``head``, or ``only`` one file's. Raises ApiError."""
    pair = ("--end-of-options", base or EMPTY_TREE, head, "--")
    arguments = (*_DIFF, "-z", "--raw", "--numstat", *pair)
    listing = await read_git(path, *arguments, cpu_s=READ_S_MAX, output_bytes=OUTPUT_BYTES_MAX)
    files = await asyncio.to_thread(_parse_listing, listing)
    files = [each for each in files if only in {"", each.path}]
    if shown := _fitting(files[:FILES_MAX], FILE_LINES_MAX if only else LINES_MAX):
        names = {os.fsdecode(path_bytes(n)) for each in shown for n in (each.path, each.old_path)}
        ended = await run_git(
            path, *_DIFF, "-p", *pair, *names, cpu_s=READ_S_MAX, output_bytes=OUTPUT_BYTES_MAX
        )
        patches = await asyncio.to_thread(_parse_patches, ended.output)
        for each in shown:
            old, new = each.shas
            # Git shows a change of type, such as file to link, as a removal and an addition.
            parts = [(old, _NO_OBJECT), (_NO_OBJECT, new)] if each.status == "T" else [each.shas]
            each.lines = [line for part in parts for line in patches.get(part, ())]
    added = sum(each.added for each in files)
    removed = sum(each.removed for each in files)
    return Diff(files[:FILES_MAX], len(files), added, removed, only)


def _fitting(files: list[ChangedFile], lines: int) -> list[ChangedFile]:
    found = []
    space = PATHS_BYTES_MAX
    for each in files:
        size = len((each.path + each.old_path).encode())
        if 0 < each.added + each.removed <= lines and size <= space:
            found.append(each)
            lines, space = lines - each.added - each.removed, space - size
    return found


def _parse_listing(listing: bytes) -> list[ChangedFile]:
    files: list[ChangedFile] = []
    fields = iter(listing.split(b"\0")[:-1])
    counted = iter(files)
    for field in fields:
        if field.startswith(b":"):
            old_mode, mode, old, new, status = field[1:].decode().split()
            before = path_text(next(fields))
            after = path_text(next(fields)) if status[0] == "R" else before
            files.append(ChangedFile(after, before, status[0], (old_mode, mode), (old, new)))
            continue
        added, removed, name = field.split(b"\t", 2)
        if not name:  # both names of a rename follow
            next(fields)
            next(fields)
        change = next(counted)
        change.is_binary = added == b"-"
        if not change.is_binary:
            change.added, change.removed = int(added), int(removed)
    return files


def _parse_patches(output: bytes) -> dict[tuple[str, str], list[DiffLine]]:
    """Return the lines for each pair of object ids, which unlike names need no unquoting."""
    patches: dict[tuple[str, str], list[DiffLine]] = {}
    lines: list[DiffLine] = []
    old = new = 0
    for row in output.split(b"\n")[:-1]:
        mark = row[:1]
        text = text_of(row[1:].removesuffix(b"\r"))
        if row.startswith(b"diff "):
            lines = []
        elif found := _INDEX.match(row):
            patches[found[1].decode(), found[2].decode()] = lines
        elif found := _HUNK.match(row):
            old = int(found[1])
            new = int(found[2])
            lines.append(DiffLine("hunk", None, None, f"@{text}"))
        elif mark == b"\\":
            lines.append(DiffLine("end", None, None, ""))
        elif lines:
            was = mark != b"+"
            stays = mark != b"-"
            if was and stays:
                kind = "same"
            elif was:
                kind = "removed"
            else:
                kind = "added"
            lines.append(DiffLine(kind, old if was else None, new if stays else None, text))
            if was:
                old += 1
            if stays:
                new += 1
    return patches
