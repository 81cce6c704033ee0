"""Commits of a bare repository. Their authors and dates are unverified: only pushes are signed."""

import os
from pathlib import Path

import msgspec

from lichen.apps.git.process import read_git
from lichen.apps.git.viewer.text import path_bytes, text_of
from lichen.text.lines import clean_line

READ_S_MAX = 5
"""The CPU time of one git process for a page."""
LINE_CHARACTERS_MAX = 200
"""The length of a subject or an author's name."""
BODY_BYTES_MAX = 20_000
"""The size of one commit message; a page has fifty."""
PARENTS_MAX = 100
"""The number of parents that are read. Real merges have fewer."""
_TIME_DIGITS_MAX = 10
_FIELDS = ("%H", "%P", "%an", "%at", "%s", "%b")


class Commit(msgspec.Struct, frozen=True):
    """A commit, prepared for display."""

    sha: str
    parents: list[str]
    author: str
    time_ms: int
    subject: str
    body: str


async def read_commits(
    path: Path, head: str, *, base: str = "", file: str = "", skip: int = 0, limit: int = 50
) -> list[Commit]:
    """Return the commits of ``head`` that ``base`` lacks, newest first. Raises ApiError."""
    output = await read_git(
        path,
        *("log", "-z", "--no-mailmap", f"--format={'%x00'.join(_FIELDS)}"),
        *(f"--skip={skip}", f"--max-count={limit}", "--end-of-options"),
        *(f"{base}..{head}" if base else head, "--"),
        *([os.fsdecode(path_bytes(file))] if file else []),
        cpu_s=READ_S_MAX,
    )
    fields = iter(output.split(b"\0"))
    return [
        Commit(
            _line(sha),
            text_of(parents).split()[:PARENTS_MAX],
            _line(author),
            int(time) * 1000 if time.isdigit() and len(time) <= _TIME_DIGITS_MAX else 0,
            _line(subject),
            text_of(body[:BODY_BYTES_MAX]).strip(),
        )
        for sha, parents, author, time, subject, body in zip(*[fields] * len(_FIELDS), strict=False)
    ]


def _line(data: bytes) -> str:
    return clean_line(text_of(data[:BODY_BYTES_MAX]), LINE_CHARACTERS_MAX)
