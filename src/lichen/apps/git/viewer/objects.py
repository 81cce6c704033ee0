"""Reads the commits, folders and files of a bare repository, and decodes them for display.

The authors and dates of commits are unverified: only pushes are signed. Invisible characters in
paths and texts are made visible.
"""

import codecs
import os
import re
import sys
from collections import OrderedDict
from collections.abc import Iterable, Sequence
from pathlib import Path

import msgspec
from markupsafe import Markup

from lichen.apps.git.content import HEADS, is_sha
from lichen.apps.git.limits import OBJECT_BYTES_MAX
from lichen.apps.git.process import lines_of, read_git
from lichen.apps.git.repos.mirror import Mirror
from lichen.sdk import ApiError, run_limited
from lichen.sdk.web import digest_of
from lichen.text.lines import clean_line
from lichen.words import N_

READ_S_MAX = 5
"""The CPU time of one git process for a page."""
LINE_CHARACTERS_MAX = 200
"""The length of a subject or an author's name."""
BODY_BYTES_MAX = 20_000
"""The size of one commit message; a page has fifty."""
PARENTS_MAX = 100
"""The number of parents that are read. Real merges have fewer."""
PATH_BYTES_MAX = 4_096
"""No system can check out a longer path."""
FOLDER_BYTES_MAX = 16 << 20
"""The size of one folder's listing: about 200,000 files."""
LINK_STEPS_MAX = 32
"""Lookups to resolve a symbolic link. Each costs a process, and links can loop."""
TAGS = "refs/tags/"
NO_FILE = N_("There is no such file or folder in this revision.")
_TIME_DIGITS_MAX = 10
_FIELDS = ("%H", "%P", "%an", "%at", "%s", "%b")
_KINDS = {b"040000": "folder", b"120000": "link", b"160000": "submodule"}
_HIDDEN = "\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069"
_IN_TEXT = re.compile(f"[{_HIDDEN}]")
_IN_PATH = re.compile(f"[{_HIDDEN}\t\n\\\\\udc80-\udcff]")
_ESCAPE = re.compile(rb"\\x([0-9a-f]{2})")


FORMAT_S_MAX = 2
"""The CPU time for formatting one file. If that fails, the page shows plain text."""
TEXT_CHARACTERS_MAX = 250_000
"""Longer texts would need more time."""
HTML_BYTES_MAX = 4 << 20
"""The size of one file's HTML, and of the whole cache."""
CACHED_MAX = 200
"""The number of cached results. Failures are cached too, so a slow file is tried only once."""
_CACHE: OrderedDict[str, bytes] = OrderedDict()


class Commit(msgspec.Struct, frozen=True):
    """A commit, prepared for display."""

    sha: str
    parents: list[str]
    author: str
    time_ms: int
    """0 if the commit has no date that can be shown."""
    subject: str
    body: str


async def read_commits(
    path: Path, head: str, *, base: str = "", file: str = "", skip: int = 0, limit: int = 50
) -> list[Commit]:
    """Return the commits of ``head`` that ``base`` lacks, newest first. Raises ApiError."""
    output = await read_git(
        path,
        "log",
        "-z",
        "--no-mailmap",
        f"--format={'%x00'.join(_FIELDS)}",
        f"--skip={skip}",
        f"--max-count={limit}",
        "--end-of-options",
        f"{base}..{head}" if base else head,
        "--",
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


def path_text(path: bytes) -> str:
    r"""Return a path as text. Controls, backslashes and invalid UTF-8 become ``\xNN``."""
    return _IN_PATH.sub(
        lambda found: "".join(f"\\x{b:02x}" for b in found[0].encode("utf-8", "surrogateescape")),
        path.decode("utf-8", "surrogateescape"),
    )


def path_bytes(text: str) -> bytes:
    """Return the bytes of a path from ``path_text``."""
    return _ESCAPE.sub(lambda found: bytes([int(found[1], 16)]), text.encode("utf-8", "replace"))


def text_of(data: bytes) -> str:
    """Decode UTF-8, or else Windows-1252. Control and bidirectional characters are escaped."""
    try:
        text = data.decode("utf-8-sig")
    except UnicodeDecodeError:
        text = data.decode("cp1252", "replace")
    return _IN_TEXT.sub(lambda found: f"<U+{ord(found[0]):04X}>", text.replace("\r\n", "\n"))


def file_text(data: bytes) -> str | None:
    """Decode a file, which may be UTF-16. Return None if it is binary."""
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        data = data.decode("utf-16", "replace").encode()
    return None if b"\0" in data else text_of(data)


class Item(msgspec.Struct, frozen=True):
    """An entry of a folder. ``kind`` is folder, file, link or submodule."""

    name: str
    kind: str
    sha: str
    size: int = 0


def ref_sha(mirror: Mirror, name: str) -> str | None:
    """Return the object id of a branch or tag; without a name, that of the default branch."""
    names = () if is_sha(name) else (name or mirror.head, HEADS + name, TAGS + name)
    return next(filter(None, map(mirror.refs.get, names)), None)


def newest_first(names: Iterable[str]) -> list[str]:
    """Sort tag names with the highest version first: v10 before v9."""
    return sorted(names, key=lambda name: re.sub("[0-9]+", lambda n: n[0].zfill(20), name))[::-1]


async def find_commit(mirror: Mirror, name: str) -> Commit:
    """Return the commit of a branch, a tag or an id prefix. Raises ApiError."""
    sha = ref_sha(mirror, name) or name.lower()
    try:
        if re.fullmatch("[0-9a-f]{4,40}", sha):
            return (await read_commits(mirror.path, f"{sha}^{{commit}}", limit=1))[0]
    except ApiError as error:
        if error.slug != "failed":
            raise
    raise ApiError("not-found", N_("This branch, tag or commit is not here."))


async def is_outside(mirror: Mirror, name: str, commit: Commit) -> bool:
    """Return whether no branch or tag contains a commit, so that anybody may have pushed it."""
    if ref_sha(mirror, name):
        return False
    asked = lines_of(commit.sha, *(f"^{sha}" for sha in mirror.refs.values()))
    return bool(await read_git(mirror.path, "rev-list", "-1", "--stdin", data=asked))


def checked_path(text: str) -> str:
    """Validate and normalise a path within a repository. Raises ApiError."""
    text = text.strip("/")
    raw = path_bytes(text)
    is_odd = len(raw) > PATH_BYTES_MAX or b"\0" in raw or {b"", b".", b".."} & {*raw.split(b"/")}
    if text and is_odd:
        raise ApiError("not-found", NO_FILE)
    return path_text(raw)


async def find_item(path: Path, commit: str, file: str) -> Item:
    """Return the entry of a commit at a checked path. Raises ApiError."""
    if not file:
        return Item("", "folder", commit)
    rows = await _rows(path, commit, "--", os.fsdecode(path_bytes(file)))
    if not rows:
        raise ApiError("not-found", NO_FILE)
    return _item(rows[0])


async def follow_links(path: Path, commit: str, file: str) -> Item | None:
    """Return the file that a checked path resolves to; None if it is outside or not a file."""
    *above, name = file.split("/")
    names = [name]
    for _step in range(LINK_STEPS_MAX):
        name = names.pop(0)
        if name == "..":
            if not above:
                return None
            above.pop()
        elif name not in {"", "."}:
            try:
                item = await find_item(path, commit, checked_path("/".join([*above, name])))
            except ApiError:
                return None
            if item.kind == "link" and item.size <= PATH_BYTES_MAX:
                target = path_text(await read_file(path, item))
                if target.startswith("/"):
                    return None
                names[:0] = target.split("/")
            elif item.kind == "folder":
                above.append(name)
            else:
                return item if item.kind == "file" and not names else None
        if not names:
            break
    return None


async def read_folder(path: Path, tree: str, skip: int, limit: int) -> list[Item]:
    """Return a page of a folder's entries, folders first. Raises ApiError."""
    rows = sorted(await _rows(path, tree), key=lambda row: not row.startswith(b"04"))
    return [_item(row) for row in rows[skip : skip + limit]]


async def read_file(path: Path, item: Item) -> bytes:
    """Return the bytes of a file, or the target of a link. Raises ApiError."""
    return await read_git(path, "cat-file", "blob", item.sha, output_bytes=OBJECT_BYTES_MAX)


async def _rows(path: Path, *asked: str) -> list[bytes]:
    output = await read_git(
        path, "ls-tree", "-zl", *asked, cpu_s=READ_S_MAX, output_bytes=FOLDER_BYTES_MAX
    )
    return output.split(b"\0")[:-1]


def _item(row: bytes) -> Item:
    facts, _, name = row.partition(b"\t")
    mode, _type, sha, size = facts.split()
    kind = _KINDS.get(mode, "file")
    return Item(path_text(name), kind, sha.decode(), int(size) if size.isdigit() else 0)


async def highlight(name: str, text: str) -> Sequence[str]:
    """Return the lines of a file, highlighted if possible."""
    lines = text.removesuffix("\n").split("\n") if text else []
    marked = (await _format("highlighter", text, name)).split("\n")[:-1]
    return marked if len(marked) == len(lines) else lines


async def render_markdown(text: str, root: str, revision: str, folder: str) -> Markup:
    """Return Markdown as safe HTML with links into its repository; empty on failure."""
    return await _format("readme", text, root, revision, folder)


async def _format(program: str, text: str, *arguments: str) -> Markup:
    """Run a formatter with resource limits: crafted input can keep it busy for hours."""
    if not 0 < len(text) <= TEXT_CHARACTERS_MAX:
        return Markup()
    key = digest_of([program, text, arguments])
    html = _CACHE.pop(key, None)
    if html is None:
        command = [sys.executable, "-P", "-m", f"{__package__}.{program}", *arguments]
        ended = await run_limited(
            command, data=text.encode(), cpu_s=FORMAT_S_MAX, output_bytes=HTML_BYTES_MAX
        )
        html = ended.output if ended.code == 0 else b""
    _CACHE[key] = html
    while len(_CACHE) > CACHED_MAX or sum(map(len, _CACHE.values())) > HTML_BYTES_MAX:
        _CACHE.popitem(last=False)
    return Markup(html.decode())  # noqa: S704 (both programs escape or sanitise)
