"""The diff between two commits, limited to what one page shows.

The pages of a commit, a comparison and a pull request call ``read_diff`` on the peer's bare
repository. Anybody can push a commit of any size, so git runs with resource limits, in two steps.
The first lists all changed files with their numbers of lines. The second gets the patches of only
those files that fit on the page. A file that does not fit is listed without ``lines``, with a link
to a page that shows its changes alone.

Paths are in the escaped form of ``objects.path_text``.
"""

import asyncio
import os
import re
from pathlib import Path

import msgspec

from lichen.apps.git.content import EMPTY_TREE
from lichen.apps.git.process import read_git, run_git
from lichen.apps.git.viewer.objects import READ_S_MAX, path_bytes, path_text, text_of

FILES_MAX = 1_000
"""The number of changed files that are listed. The others are only counted."""
LINES_MAX = 3_000
"""Changed lines on one page. Files beyond that get a page of their own."""
FILE_LINES_MAX = 20_000
"""Changed lines of a file on its own page."""
OUTPUT_BYTES_MAX = 8 << 20
"""The size of git's output for one page."""
PATHS_BYTES_MAX = 100_000
"""The total size of the paths passed to git, since a command line is limited."""
_NO_OBJECT = "0" * 40
"""Git's id for the missing side of an added or deleted file."""
_DIFF = ("-c", "core.bigFileThreshold=2m", "diff-tree", "-r", "-M", "-l200", "--full-index")
"""The command of both runs.

Git treats a file above 2 MiB as binary. ``-M`` finds renames, and ``-l200`` limits the number of
files that are compared for that. ``--full-index`` prints whole ids, for ``_parse_patches``.
"""
_INDEX_LINE = re.compile(rb"index ([0-9a-f]{40})\.\.([0-9a-f]{40})")
"""The line of a patch that has the old and the new object id of its file."""
_HUNK_HEADER = re.compile(rb"@@ -(\d+)\S* \+(\d+)")
"""The line that begins a group of changes, with its first old and new line number."""


class DiffLine(msgspec.Struct, frozen=True):
    """One line of a file's patch."""

    kind: str
    """added, removed, same, hunk (a header ``@@ …``), or end (the file has no final newline)."""
    old: int | None
    """The line's number in the old file; None if it is not there, and for hunk and end."""
    new: int | None
    """The line's number in the new file, or None in the same way."""
    text: str


class ChangedFile(msgspec.Struct):
    """One changed file. ``modes`` and ``shas`` each have the old value, then the new one."""

    path: str
    old_path: str
    """Differs from ``path`` only after a rename."""
    status: str
    """Git's letter: A added, D deleted, M modified, R renamed, or T for a change of type."""
    modes: tuple[str, str]
    shas: tuple[str, str]
    added: int = 0
    """The number of added lines; 0 for a binary file, like ``removed``."""
    removed: int = 0
    is_binary: bool = False
    lines: list[DiffLine] = []
    """Empty if no line has changed, the file is binary, or its patch exceeds a limit."""


class Diff(msgspec.Struct, frozen=True):
    """The changed files. ``count``, ``added`` and ``removed`` include those that are not listed."""

    files: list[ChangedFile]
    count: int
    added: int
    removed: int
    only: str
    """The path of the one file that was requested; "" for all files."""


async def read_diff(path: Path, base: str | None, head: str, only: str = "") -> Diff:
    """Return the changes from ``base`` to ``head`` in the repository at ``path``. Raises ApiError.

    Without ``base``, as for a first commit, every file is new. ``only`` selects one file's path.
    """
    revisions = ("--end-of-options", base or EMPTY_TREE, head, "--")
    arguments = (*_DIFF, "-z", "--raw", "--numstat", *revisions)
    listing = await read_git(path, *arguments, cpu_s=READ_S_MAX, output_bytes=OUTPUT_BYTES_MAX)
    files = await asyncio.to_thread(_parse_listing, listing)
    files = [file for file in files if only in {"", file.path}]
    if expanded := _files_that_fit(files[:FILES_MAX], FILE_LINES_MAX if only else LINES_MAX):
        # Git sees a rename only if it gets both paths.
        names = {
            os.fsdecode(path_bytes(name))
            for file in expanded
            for name in (file.path, file.old_path)
        }
        # ``run_git`` does not raise. If a limit ends git, there is no output, and the files are
        # listed without lines.
        process = await run_git(
            path, *_DIFF, "-p", *revisions, *names, cpu_s=READ_S_MAX, output_bytes=OUTPUT_BYTES_MAX
        )
        patches = await asyncio.to_thread(_parse_patches, process.output)
        for file in expanded:
            old, new = file.shas
            # Git shows a change of type, such as file to link, as a removal and an addition.
            pairs = [(old, _NO_OBJECT), (_NO_OBJECT, new)] if file.status == "T" else [file.shas]
            file.lines = [line for pair in pairs for line in patches.get(pair, ())]
    added = sum(file.added for file in files)
    removed = sum(file.removed for file in files)
    return Diff(files=files[:FILES_MAX], count=len(files), added=added, removed=removed, only=only)


def _files_that_fit(files: list[ChangedFile], lines_max: int) -> list[ChangedFile]:
    """Return the files whose patches a page shows. After one that is too large, others may fit."""
    fitting = []
    lines_left = lines_max
    path_bytes_left = PATHS_BYTES_MAX
    for file in files:
        path_size = len((file.path + file.old_path).encode())
        line_count = file.added + file.removed
        if 0 < line_count <= lines_left and path_size <= path_bytes_left:
            fitting.append(file)
            lines_left -= line_count
            path_bytes_left -= path_size
    return fitting


def _parse_listing(listing: bytes) -> list[ChangedFile]:
    """Parse the output of ``-z --raw --numstat``, whose fields end with NUL.

    It lists the files twice, in the same order. First each has ":MODE MODE ID ID STATUS" and its
    path, or both paths of a rename. Then each has its added lines, removed lines and path, with
    tabs between them, and "-" for the numbers of a binary file.
    """
    files: list[ChangedFile] = []
    fields = iter(listing.split(b"\0")[:-1])
    uncounted = iter(files)  # not used until the first listing has filled ``files``
    for field in fields:
        if field.startswith(b":"):
            old_mode, new_mode, old_sha, new_sha, status = field[1:].decode().split()
            old_path = path_text(next(fields))
            new_path = path_text(next(fields)) if status[0] == "R" else old_path
            files.append(
                ChangedFile(
                    path=new_path,
                    old_path=old_path,
                    status=status[0],  # a rename's letter is followed by its similarity
                    modes=(old_mode, new_mode),
                    shas=(old_sha, new_sha),
                )
            )
            continue
        added, removed, name = field.split(b"\t", 2)
        if not name:  # both names of a rename follow
            next(fields)
            next(fields)
        file = next(uncounted)
        file.is_binary = added == b"-"
        if not file.is_binary:
            file.added = int(added)
            file.removed = int(removed)
    return files


def _parse_patches(output: bytes) -> dict[tuple[str, str], list[DiffLine]]:
    """Return the lines for each pair of object ids, which unlike names need no unquoting."""
    patches: dict[tuple[str, str], list[DiffLine]] = {}
    lines: list[DiffLine] = []
    old_number = new_number = 0
    for row in output.split(b"\n")[:-1]:
        sign = row[:1]
        text = text_of(row[1:].removesuffix(b"\r"))
        if row.startswith(b"diff "):
            lines = []
        elif ids := _INDEX_LINE.match(row):
            patches[ids[1].decode(), ids[2].decode()] = lines  # the following rows fill the list
        elif hunk := _HUNK_HEADER.match(row):
            old_number = int(hunk[1])
            new_number = int(hunk[2])
            lines.append(DiffLine("hunk", None, None, f"@{text}"))  # ``text`` lacks the first "@"
        elif sign == b"\\":  # "\ No newline at end of file"
            lines.append(DiffLine("end", None, None, ""))
        elif not lines:
            continue  # a header before the file's first hunk, such as "--- a/FILE"
        elif sign == b"+":
            lines.append(DiffLine("added", None, new_number, text))
            new_number += 1
        elif sign == b"-":
            lines.append(DiffLine("removed", old_number, None, text))
            old_number += 1
        else:
            lines.append(DiffLine("same", old_number, new_number, text))
            old_number += 1
            new_number += 1
    return patches
