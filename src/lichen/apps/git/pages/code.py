"""The code of a repository: folders and files, downloads, and ``git clone http://…``.

``routes.py`` maps paths to these functions. A ``Visit`` is one request, and a ``Mirror`` is this
peer's bare repository, whose ``head`` is the full name of the default branch. Other people have
written its files, so none may run in the web app.

``?at=`` is a branch, tag or commit, by default the default branch, and ``?path=`` a file or folder.
They are in the query because both may contain slashes.

Programs that cannot use ``ssb://`` URLs clone with the fetching half of git's smart protocol
(gitprotocol-http): git calls ``advertise``, and then ``upload``. The web app has checked the token,
which git sends as its password, before either runs.
"""

import asyncio
import os
import re
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from urllib.parse import quote

from msgspec.structs import replace

from lichen.apps.git.api import ROLES
from lichen.apps.git.content import Repo
from lichen.apps.git.pages.frame import mirror_of, repo_path, show_in_repo
from lichen.apps.git.process import find_git, read_git
from lichen.apps.git.repos.mirror import Mirror
from lichen.apps.git.repos.status import warnings_of
from lichen.apps.git.team.readers import roles_of
from lichen.apps.git.viewer import objects
from lichen.apps.git.viewer.objects import Item, file_text, highlight, render_markdown
from lichen.feed.media_types import OTHER, media_type
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Download, Sent, Visit, query_number
from lichen.words import N_

ITEMS_MAX = 2_000
"""The number of a folder's entries on one page."""
SHOWN_BYTES_MAX = 1 << 20
"""Larger files are only offered for download."""
SHOWN_LINES_MAX = 20_000
"""Files with more lines are only offered for download."""
CHOICES_MAX = 300
"""The number of branches and tags in the menu. The page of branches has them all."""
READMES_MAX = 3
"""The number of readmes tried in one folder, since a symbolic link may be dangling."""
_MARKDOWN = (".md", ".markdown")
_README = re.compile(r"readme(\.(md|markdown|txt|rst|org|adoc))?", re.IGNORECASE)
IDLE_S_MAX = 120
"""Git exits when the client has read nothing for this long."""
_PIECE_BYTES = 1 << 16
_UPLOAD_PACK = ("upload-pack", "--strict", "--stateless-rpc", f"--timeout={IDLE_S_MAX}")
"""Git's program that serves a fetch, in the mode for HTTP: one request and one response."""


async def show_code(visit: Visit, mirror: Mirror) -> Answer:
    """Show a folder with its readme, or a file."""
    at = visit.query.get("at", "")
    path = objects.checked_path(visit.query.get("path", ""))
    data: dict[str, object] = {
        "at": at,
        "path": path,
        "head": mirror.head,
        "choices": list(mirror.refs)[:CHOICES_MAX],
        "clone_url": clone_url(visit, mirror.repo),
        "folder_name": _folder_name(mirror),
        "may_push": visit.peer.id in mirror.trust.counted,
        # Pushes that have not moved their ref, such as those of people who are no maintainers.
        "proposal_count": len(mirror.resolved.proposals),
        "commit": None,
    }
    # A new repository has no default branch, nor has one whose files have not arrived. The page
    # then has no ``commit``, and says so.
    if at or mirror.head in mirror.refs:
        commit = await objects.find_commit(mirror, at)
        item = await objects.find_item(mirror.path, commit.sha, path)
        # The page warns of a commit that is in no branch or tag, since anybody can push one.
        is_outside = await objects.is_outside(mirror, at, commit)
        data |= {"commit": commit, "item": item, "is_outside": is_outside}
        if item.kind == "folder":
            data |= await _folder_data(visit, mirror, commit.sha, item, path)
        elif item.kind != "submodule":
            data["file"] = await _file_data(visit, mirror, item)
    # A new repository opens on this page. If private, it names its readers before the first push.
    readers = {} if mirror.refs else await asyncio.to_thread(roles_of, visit.peer, mirror.repo)
    data["roles"] = {feed: ROLES[role] for feed, role in readers.items()}
    return await show_in_repo(visit, mirror, "git/code.html", data, readers)


async def _folder_data(
    visit: Visit, mirror: Mirror, commit: str, item: Item, path: str
) -> dict[str, object]:
    """Return a page of a folder's entries, and its readme as ``file``.

    ``next`` is the ``?skip=`` of the following page; 0 if there is none.
    """
    skip = query_number(visit, "skip") or 0
    items = await objects.read_folder(mirror.path, item.sha, skip, ITEMS_MAX + 1)
    return {
        "entries": items[:ITEMS_MAX],
        "next": skip + ITEMS_MAX if items[ITEMS_MAX:] else 0,
        "file": await _readme_data(visit, mirror, commit, path, items),
    }


async def _readme_data(
    visit: Visit, mirror: Mirror, commit: str, folder: str, items: Sequence[Item]
) -> dict[str, object] | None:
    """Return the readme among ``items`` as ``_file_data`` does; None if there is none.

    It prefers Markdown, and follows symbolic links within the repository.
    """
    readmes = [item for item in items if item.kind != "folder" and _README.fullmatch(item.name)]
    for readme in sorted(readmes, key=lambda item: not _is_markdown(item.name))[:READMES_MAX]:
        path = f"{folder}/{readme.name}".lstrip("/")
        if readme.kind == "file":
            return await _file_data(visit, mirror, replace(readme, name=path))
        if target := await objects.follow_links(mirror.path, commit, path):
            # The link's name decides too: README.md may point to a file without a suffix.
            return await _file_data(visit, mirror, target, is_markdown=_is_markdown(readme.name))
    return None


def _is_markdown(name: str) -> bool:
    return name.lower().endswith(_MARKDOWN)


async def _file_data(
    visit: Visit, mirror: Mirror, item: Item, *, is_markdown: bool = False
) -> dict[str, object]:
    """Return what the template shows of a file, or of a link's target path.

    ``item.name`` must be the full path. The result has ``html`` for rendered Markdown, or else
    ``lines``. If the file is binary or too large, ``lines`` stays None. ``is_markdown`` treats a
    file as Markdown whatever its name, and ``?source`` in the query shows Markdown as lines.
    """
    folder, _, name = item.name.rpartition("/")
    file_data: dict[str, object] = {"name": name, "size": item.size, "html": "", "lines": None}
    file_data |= {"path": item.name, "is_picture": False}
    if item.size > SHOWN_BYTES_MAX:
        return file_data
    data = await objects.read_file(mirror.path, item)
    file_data["is_picture"] = media_type(data).startswith("image/")
    text = await asyncio.to_thread(file_text, data)
    if text is None or text.count("\n") > SHOWN_LINES_MAX:
        return file_data
    wants_html = (is_markdown or _is_markdown(name)) and "source" not in visit.query
    if item.kind == "file" and wants_html:
        root = repo_path(mirror.repo)
        at = visit.query.get("at", "")
        if html := await render_markdown(text, root, at, folder):
            return file_data | {"html": html}
    return file_data | {"lines": await highlight(name, text)}


async def send_file(visit: Visit, mirror: Mirror) -> Answer:
    """Send a file as a download. An image can also be embedded, but nothing in it can run."""
    commit = await objects.find_commit(mirror, visit.query.get("at", ""))
    path = objects.checked_path(visit.query.get("path", ""))
    item = await objects.find_item(mirror.path, commit.sha, path)
    if item.kind not in {"file", "link"}:
        raise ApiError("not-found", objects.NO_FILE)
    data = await objects.read_file(mirror.path, item)
    content_type = "image/svg+xml" if path.lower().endswith(".svg") else media_type(data)
    headers = {
        "content-disposition": f"attachment; filename*=UTF-8''{quote(path.rpartition('/')[2])}",
        # An SVG can contain scripts and load other files. It keeps only its own styles.
        "content-security-policy": "default-src 'none'; style-src 'unsafe-inline'; sandbox",
        "cache-control": "no-store",
    }
    return Sent(data, content_type if content_type.startswith("image/") else OTHER, headers)


async def send_archive(visit: Visit, mirror: Mirror) -> Answer:
    """Send the files of a revision as a ZIP file."""
    commit = await objects.find_commit(mirror, visit.query.get("at", ""))
    name = f"{_folder_name(mirror)}-{commit.sha[:8]}"
    data = await read_git(mirror.path, "archive", "--format=zip", f"--prefix={name}/", commit.sha)
    return Download(iter([data]), "application/zip", f"{name}.zip")


def _folder_name(mirror: Mirror) -> str:
    """Return the name of a repository in a form that is safe to paste into a shell."""
    return re.sub(r"[^\w.-]+", "-", mirror.repo.name).strip(".-") or "repository"


def clone_url(visit: Visit, repo: Repo) -> str:
    """Return the HTTP URL for plain git. That of a public repository includes its token.

    The token opens only this repository. It is the URL's password, which git leaves out of the text
    of a merge commit. For a private repository git asks for the password, which must be a token
    that may read private data.
    """
    url, _, token = visit.feed_url(f"{repo_path(repo)}.git").partition("?token=")
    credentials = f"git:{token}" if token and not repo.is_private else "git"
    return url.replace("://", f"://{credentials}@")


async def advertise(visit: Visit) -> Answer:
    """Send git the list of refs."""
    mirror = await mirror_of(visit)
    if visit.query.get("service") != "git-upload-pack":
        message = N_("This address is only for fetching. Push to {url}", url=mirror.repo.url)
        raise ApiError("refused", message)
    # Otherwise git would clone an empty repository and succeed, without saying why it has no refs.
    if not mirror.refs and (warnings := warnings_of(visit.peer, mirror)):
        raise ApiError("not-found", " ".join(map(visit.words.translate, warnings)))
    refs = await read_git(mirror.path, *_UPLOAD_PACK, "--advertise-refs", ".")
    # The protocol's first line, after its length in hex. 0000 ends that section.
    body = b"001e# service=git-upload-pack\n0000" + refs
    return Sent(body, "application/x-git-upload-pack-advertisement")


async def upload(visit: Visit) -> Answer:
    """Send the pack that git requests."""
    mirror = await mirror_of(visit)
    pieces = _stream_upload_pack(find_git(), mirror.path, visit.uploads["body"].data)
    return Download(pieces, "application/x-git-upload-pack-result", "pack")


def _stream_upload_pack(git: str, path: Path, body: bytes) -> Iterator[bytes]:
    """Stream git's response to the request ``body``, since a pack may not fit into memory."""
    # Git reads the request from a file, so nothing has to feed a pipe while its output is read.
    with tempfile.TemporaryFile(dir=path) as request:
        request.write(body)
        request.seek(0)
        with subprocess.Popen(  # noqa: S603 (constants)
            [git, *_UPLOAD_PACK, "."],
            cwd=path,
            # Git reads neither the system's configuration nor, without ``HOME``, the user's.
            env={"PATH": os.environ.get("PATH", os.defpath), "GIT_CONFIG_NOSYSTEM": "1"},
            stdin=request,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            bufsize=0,
        ) as process:
            assert process.stdout is not None, "it was asked for"
            try:
                while piece := process.stdout.read(_PIECE_BYTES):
                    yield piece
            finally:
                process.terminate()  # the client may have gone before the end
