"""Reads the commits, folders and files of a bare repository, and prepares them for the pages.

A ``Mirror`` is this peer's bare repository with its refs. A function that runs git takes it, or its
folder as ``path``; a path within the repository is called ``file``.

Anybody can push objects to a repository, even if that moves no ref. So git and the two formatters
run with resource limits, and control characters in paths and texts are made visible. The authors
and dates of commits are unverified: only pushes are signed.

A path in git may be any bytes. Pages and links use the escaped text of ``path_text``, from which
``path_bytes`` gets the bytes back. A *checked path* has also passed ``checked_path``.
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
"""Seconds up to the year 2286. A commit can claim any time."""
_LOG_FIELDS = ("%H", "%P", "%an", "%at", "%s", "%b")
"""The fields of ``Commit`` in git's format, in the same order."""
_KIND_BY_MODE = {b"040000": "folder", b"120000": "link", b"160000": "submodule"}
"""The kind of a folder's entry by git's mode. Any other is a file."""
_HIDDEN = "\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069"
"""Control characters (except tab and newline), line separators, and controls of text direction.

They could make code look different from what it does.
"""
_HIDDEN_IN_TEXT = re.compile(f"[{_HIDDEN}]")
_ESCAPED_IN_PATH = re.compile(f"[{_HIDDEN}\t\n\\\\\udc80-\udcff]")
"""The surrogates stand for bytes that are not UTF-8. A backslash would read as an escape."""
_ESCAPE = re.compile(rb"\\x([0-9a-f]{2})")


FORMAT_S_MAX = 2
"""The CPU time for formatting one file. If that fails, the page shows plain text."""
TEXT_CHARACTERS_MAX = 250_000
"""The longest text that is formatted. Longer ones would need more time."""
HTML_BYTES_MAX = 4 << 20
"""The size of one file's HTML, and of the whole cache."""
CACHED_MAX = 200
"""The number of cached results. Failures are cached too, so a slow file is tried only once."""
_CACHE: OrderedDict[str, bytes] = OrderedDict()
"""The formatters' output by a digest of their input, the least recently used first."""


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
    """Return the commits of ``head`` that ``base`` lacks, newest first. Raises ApiError.

    Without ``base``, that is the whole history. With ``file``, only commits that change that
    checked path are returned.
    """
    output = await read_git(
        path,
        "log",
        "-z",
        "--no-mailmap",
        f"--format={'%x00'.join(_LOG_FIELDS)}",
        f"--skip={skip}",
        f"--max-count={limit}",
        "--end-of-options",
        f"{base}..{head}" if base else head,
        "--",
        *([os.fsdecode(path_bytes(file))] if file else []),
        cpu_s=READ_S_MAX,
    )
    fields = iter(output.split(b"\0"))
    # All arguments are one iterator, so each tuple has the next commit's fields. The empty piece
    # after the last NUL is left over.
    records = zip(*[fields] * len(_LOG_FIELDS), strict=False)
    return [
        Commit(
            sha=_display_line(sha),
            parents=text_of(parents).split()[:PARENTS_MAX],
            author=_display_line(author),
            time_ms=int(time) * 1000 if time.isdigit() and len(time) <= _TIME_DIGITS_MAX else 0,
            subject=_display_line(subject),
            body=text_of(body[:BODY_BYTES_MAX]).strip(),
        )
        for sha, parents, author, time, subject, body in records
    ]


def _display_line(data: bytes) -> str:
    return clean_line(text_of(data[:BODY_BYTES_MAX]), LINE_CHARACTERS_MAX)


def path_text(path: bytes) -> str:
    r"""Return a path as text. Controls, backslashes and invalid UTF-8 become ``\xNN``."""
    return _ESCAPED_IN_PATH.sub(
        lambda match: "".join(
            f"\\x{byte:02x}" for byte in match[0].encode("utf-8", "surrogateescape")
        ),
        path.decode("utf-8", "surrogateescape"),
    )


def path_bytes(text: str) -> bytes:
    """Return the bytes of a path from ``path_text``."""
    return _ESCAPE.sub(lambda match: bytes([int(match[1], 16)]), text.encode("utf-8", "replace"))


def text_of(data: bytes) -> str:
    """Decode UTF-8, or else Windows-1252. Control and bidirectional characters are escaped."""
    try:
        text = data.decode("utf-8-sig")
    except UnicodeDecodeError:
        text = data.decode("cp1252", "replace")
    return _HIDDEN_IN_TEXT.sub(lambda match: f"<U+{ord(match[0]):04X}>", text.replace("\r\n", "\n"))


def file_text(data: bytes) -> str | None:
    """Decode a file, which may be UTF-16. Return None if it is binary: if it has a NUL."""
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        data = data.decode("utf-16", "replace").encode()
    return None if b"\0" in data else text_of(data)


class Item(msgspec.Struct, frozen=True):
    """An entry of a folder. ``kind`` is folder, file, link or submodule."""

    name: str
    """The full path from ``find_item`` and ``follow_links``; the last part from ``read_folder``."""
    kind: str
    sha: str
    """The object id. For a submodule it is a commit of another repository."""
    size: int = 0
    """In bytes; 0 for a folder or submodule."""


def ref_sha(mirror: Mirror, name: str) -> str | None:
    """Return the object id of a ref, branch or tag; for "", of the default branch; or None."""
    # An object id always means that object, even if somebody has given a branch this name.
    if is_sha(name):
        return None
    full_names = (name or mirror.head, HEADS + name, TAGS + name)
    return next(filter(None, map(mirror.refs.get, full_names)), None)


def newest_first(names: Iterable[str]) -> list[str]:
    """Sort tag names with the highest version first: v10 before v9."""
    # Padded with zeros, numbers sort as text.
    return sorted(
        names, key=lambda name: re.sub("[0-9]+", lambda digits: digits[0].zfill(20), name)
    )[::-1]


async def find_commit(mirror: Mirror, name: str) -> Commit:
    """Return the commit of a branch, a tag or an id prefix; "" is the default branch.

    Raises ApiError.
    """
    sha = ref_sha(mirror, name) or name.lower()
    try:
        # The name comes from a URL, so only an id reaches git, and none of its other revision
        # syntax. ``^{commit}`` resolves an annotated tag.
        if re.fullmatch("[0-9a-f]{4,40}", sha):
            return (await read_commits(mirror.path, f"{sha}^{{commit}}", limit=1))[0]
    except ApiError as error:
        # Git fails for an unknown or ambiguous id. An exceeded limit stays an error of its own.
        if error.slug != "failed":
            raise
    raise ApiError("not-found", N_("This branch, tag or commit is not here."))


async def is_outside(mirror: Mirror, name: str, commit: Commit) -> bool:
    """Return whether no branch or tag contains a commit, so that anybody may have pushed it.

    ``name`` is what ``find_commit`` got. The page then shows a warning.
    """
    if ref_sha(mirror, name):
        return False
    revisions = lines_of(commit.sha, *(f"^{sha}" for sha in mirror.refs.values()))
    return bool(await read_git(mirror.path, "rev-list", "-1", "--stdin", data=revisions))


def checked_path(text: str) -> str:
    """Validate and normalise a path from a request; "" is the root folder. Raises ApiError."""
    text = text.strip("/")
    raw = path_bytes(text)
    has_invalid_part = bool({b"", b".", b".."} & {*raw.split(b"/")})
    if text and (len(raw) > PATH_BYTES_MAX or b"\0" in raw or has_invalid_part):
        raise ApiError("not-found", NO_FILE)
    return path_text(raw)


async def find_item(path: Path, commit: str, file: str) -> Item:
    """Return the entry of a commit at a checked path. Raises ApiError."""
    if not file:
        # ``ls-tree`` accepts a commit's id in place of that of its root folder.
        return Item("", "folder", commit)
    rows = await _list_tree(path, commit, "--", os.fsdecode(path_bytes(file)))
    if not rows:
        raise ApiError("not-found", NO_FILE)
    return _parse_item(rows[0])


async def follow_links(path: Path, commit: str, file: str) -> Item | None:
    """Return the file that a checked path resolves to, following symbolic links.

    Return None if it leads out of the repository, to nothing or to no file, or takes too many
    steps.
    """
    # ``folders`` is the path reached so far, and ``pending`` the parts that are still to resolve.
    *folders, name = file.split("/")
    pending = [name]
    for _step in range(LINK_STEPS_MAX):
        name = pending.pop(0)
        if name == "..":
            if not folders:
                return None
            folders.pop()
        elif name not in {"", "."}:
            try:
                item = await find_item(path, commit, checked_path("/".join([*folders, name])))
            except ApiError:
                return None
            if item.kind == "link" and item.size <= PATH_BYTES_MAX:
                target = path_text(await read_file(path, item))
                if target.startswith("/"):
                    return None
                pending[:0] = target.split("/")
            elif item.kind == "folder":
                folders.append(name)
            else:
                # A path cannot go on below a file.
                return item if item.kind == "file" and not pending else None
        if not pending:
            break
    return None


async def read_folder(path: Path, tree: str, skip: int, limit: int) -> list[Item]:
    """Return a page of a folder's entries, folders first. Raises ApiError."""
    # A row begins with its mode, which is 040000 for a folder.
    rows = sorted(await _list_tree(path, tree), key=lambda row: not row.startswith(b"04"))
    return [_parse_item(row) for row in rows[skip : skip + limit]]


async def read_file(path: Path, item: Item) -> bytes:
    """Return the bytes of a file, or the target of a link. Raises ApiError."""
    return await read_git(path, "cat-file", "blob", item.sha, output_bytes=OBJECT_BYTES_MAX)


async def _list_tree(path: Path, *arguments: str) -> list[bytes]:
    """Return the rows of ``git ls-tree``: mode, type, id and size, then a tab and the name."""
    output = await read_git(
        path, "ls-tree", "-zl", *arguments, cpu_s=READ_S_MAX, output_bytes=FOLDER_BYTES_MAX
    )
    return output.split(b"\0")[:-1]


def _parse_item(row: bytes) -> Item:
    metadata, _, name = row.partition(b"\t")
    mode, _type, sha, size = metadata.split()
    kind = _KIND_BY_MODE.get(mode, "file")
    return Item(path_text(name), kind, sha.decode(), int(size) if size.isdigit() else 0)


async def highlight(name: str, text: str) -> Sequence[str]:
    """Return the lines of a file: as ``Markup`` if highlighted, or else as unescaped text."""
    lines = text.removesuffix("\n").split("\n") if text else []
    # The highlighter ends every line with a newline. If it fails, no line is left.
    html_lines = (await _run_formatter("highlighter", text, name)).split("\n")[:-1]
    return html_lines if len(html_lines) == len(lines) else lines


async def render_markdown(text: str, root: str, revision: str, folder: str) -> Markup:
    """Return Markdown as safe HTML with links into its repository; empty on failure.

    ``root`` is the path of the repository's pages, and ``folder`` has the file in ``revision``.
    """
    return await _run_formatter("readme", text, root, revision, folder)


async def _run_formatter(program: str, text: str, *arguments: str) -> Markup:
    """Run the module ``program`` of this package on a text; return its HTML, or "" on failure.

    It gets a process with resource limits, because crafted input can keep it busy for hours.
    """
    if not 0 < len(text) <= TEXT_CHARACTERS_MAX:
        return Markup()
    key = digest_of([program, text, arguments])
    # A hit is removed and added again, which makes it the most recent.
    html = _CACHE.pop(key, None)
    if html is None:
        # ``-P`` keeps the working directory out of Python's search path.
        command = [sys.executable, "-P", "-m", f"{__package__}.{program}", *arguments]
        process = await run_limited(
            command, data=text.encode(), cpu_s=FORMAT_S_MAX, output_bytes=HTML_BYTES_MAX
        )
        html = process.output if process.code == 0 else b""
    _CACHE[key] = html
    while len(_CACHE) > CACHED_MAX or sum(map(len, _CACHE.values())) > HTML_BYTES_MAX:
        _CACHE.popitem(last=False)
    return Markup(html.decode())  # noqa: S704 (both programs escape or sanitise)
