"""``git clone http://…``: the fetching half of git's smart protocol (gitprotocol-http)."""

import os
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from lichen.apps.git.content import Repo
from lichen.apps.git.pages.frame import mirror_of, repo_path
from lichen.apps.git.process import find_git, read_git
from lichen.apps.git.repos.status import warnings_of
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Download, Sent, Visit
from lichen.words import N_

IDLE_S_MAX = 120
"""Git exits when the client has read nothing for this long."""
_PIECE_BYTES = 1 << 16
_UPLOAD = ("upload-pack", "--strict", "--stateless-rpc", f"--timeout={IDLE_S_MAX}")


def clone_url(visit: Visit, repo: Repo) -> str:
    """Return the HTTP URL for plain git. That of a public repository includes its token."""
    url, _, token = visit.feed_url(f"{repo_path(repo)}.git").partition("?token=")
    return url.replace("://", f"://git:{token}@" if token and not repo.is_private else "://git@")


async def advertise(visit: Visit) -> Answer:
    """Send git the list of refs."""
    mirror = await mirror_of(visit)
    if visit.query.get("service") != "git-upload-pack":
        words = N_("This address is only for fetching. Push to {url}", url=mirror.repo.url)
        raise ApiError("refused", words)
    if not mirror.refs and (warnings := warnings_of(visit.peer, mirror)):
        raise ApiError("not-found", " ".join(map(visit.words.translate, warnings)))
    refs = await read_git(mirror.path, *_UPLOAD, "--advertise-refs", ".")
    body = b"001e# service=git-upload-pack\n0000" + refs
    return Sent(body, "application/x-git-upload-pack-advertisement")


async def upload(visit: Visit) -> Answer:
    """Send the pack that git requests."""
    mirror = await mirror_of(visit)
    pieces = _pack(find_git(), mirror.path, visit.uploads["body"].data)
    return Download(pieces, "application/x-git-upload-pack-result", "pack")


def _pack(git: str, path: Path, body: bytes) -> Iterator[bytes]:
    """Stream git's response, since a pack may not fit into memory."""
    with tempfile.TemporaryFile(dir=path) as request:
        request.write(body)
        request.seek(0)
        with subprocess.Popen(  # noqa: S603 (constants)
            [git, *_UPLOAD, "."],
            cwd=path,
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
                process.terminate()
