"""Reads and publishes releases, for the pages and for the methods ``git.releases.*``.

A release is a ``git-release`` message: a tag, its commit, notes, and attached files as blobs.
Anybody can write one, but only those of maintainers *count*, and those that a former maintainer
made before their removal. ``mirror.trust`` knows who they are; a ``Mirror`` is this peer's copy of
the repository. A later release of the same tag replaces the earlier one.

In a private repository the message is encrypted for its readers, and each file with a random key
that the message has under ``unbox``.
"""

import os
from collections.abc import Sequence
from pathlib import Path

import msgspec

from lichen.apps.git.content import Content, Message, Repo, as_list, is_ref_name, is_sha, text_in
from lichen.apps.git.repos.actions import publish_to
from lichen.apps.git.repos.mirror import Mirror
from lichen.apps.git.repos.queries import get_message, messages_in
from lichen.apps.git.repos.view import PrivateReleasesView, ReleasesView, read
from lichen.apps.git.viewer.objects import LINE_CHARACTERS_MAX, TAGS, find_commit
from lichen.feed.boxes.blobs import box_blob, plain_size
from lichen.feed.boxes.links import UnboxLink, encode_unbox_link
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import is_blob_id
from lichen.node.net.blobs import RAISE_LIMIT
from lichen.sdk import ApiError, Peer, file_info
from lichen.sdk.web import Upload
from lichen.text.file_names import shown_name
from lichen.text.lines import clean_line
from lichen.words import N_

RELEASES_MAX = 500
"""The number of each maintainer's newest releases that are read. Older ones are not shown."""
FILES_MAX = 12
"""The number of files in a release. Their links must fit into an encrypted message."""


class Asset(msgspec.Struct, frozen=True):
    """A file of a release."""

    name: str
    link: str
    """The blob's id, followed by ``?unbox=KEY`` if it is encrypted."""
    size: int | None
    """In bytes; None if this peer does not have the blob."""


class Release(msgspec.Struct, frozen=True):
    """A release. It stays at its ``commit`` when the tag moves."""

    key: MsgId
    """The id of the message."""
    author: FeedId
    shown_ms: float
    """The time that its author claims if that is believable, or else the time of receipt."""
    tag: str
    commit: str
    title: str
    text: str
    files: list[Asset]


async def releases_folded(peer: Peer, repo: Repo) -> None:
    """Wait briefly until the stored releases are in the view that ``releases_of`` reads."""
    if repo.is_private:
        await peer.private.folded(PrivateReleasesView.name)
    else:
        await peer.folded(ReleasesView.name)


def releases_of(peer: Peer, mirror: Mirror, skip: int, limit: int) -> list[Release]:
    """Return the latest release of each tag, newest first. Blocking."""
    sql = (
        "SELECT key FROM git_releases WHERE repo = ? AND author = ? ORDER BY sequence DESC LIMIT ?"
    )
    repo = mirror.repo
    trust = mirror.trust
    # ``ever`` has the present and former maintainers. The limit is per author, so that nobody's
    # messages can crowd out another's.
    message_ids = [
        message_id
        for author in trust.ever
        for (message_id,) in read(peer, repo.is_private, sql, repo.id, author, RELEASES_MAX)
    ]
    latest_by_tag: dict[str, Message] = {}
    counting = filter(trust.counts, messages_in(peer, repo, message_ids, trust))
    for message in sorted(counting, key=lambda message: -message.shown_ms):
        tag = text_in(message.content, "tag")
        # Other programs can write these messages too, so the tag and the commit may be malformed.
        if is_ref_name(TAGS + tag) and is_sha(message.content.get("commit")):
            latest_by_tag.setdefault(tag, message)
    return [
        _parse_release(peer, message)
        for message in list(latest_by_tag.values())[skip : skip + limit]
    ]


def _parse_release(peer: Peer, message: Message) -> Release:
    """Return the release in a message, without attachments that link no blob."""
    files = []
    for mention in as_list(message.content.get("mentions"))[:FILES_MAX]:
        if isinstance(mention, dict) and is_blob_id(blob := mention.get("link")):
            unbox = text_in(mention.get("query"), "unbox")
            info = file_info(peer.blobs, blob, unbox)
            name = shown_name(text_in(mention, "name"))
            link = f"{blob}?unbox={unbox}" if unbox else blob
            files.append(Asset(name, link, info.size if info else None))
    names = ("tag", "commit", "title", "text")
    tag, commit, title, text = (text_in(message.content, name) for name in names)
    title = clean_line(title, LINE_CHARACTERS_MAX) or tag
    return Release(
        key=message.key,
        author=message.author,
        shown_ms=message.shown_ms,
        tag=tag,
        commit=commit,
        title=title,
        text=text,
        files=files,
    )


async def publish_release(
    peer: Peer, mirror: Mirror, tag: str, title: str, text: str, files: Sequence[Upload]
) -> Release:
    """Publish a release of a pushed tag. Its files are stored unmodified. Raises ApiError."""
    repo = mirror.repo
    if peer.id not in mirror.trust.counted:
        raise ApiError("refused", N_("Only maintainers can publish a release."))
    if TAGS + tag not in mirror.refs:
        reason = N_("This repository has no tag {name}.", name=clean_line(tag, 100))
        is_proposed = any(claim.name == TAGS + tag for claim in mirror.resolved.proposals.values())
        hint = N_("It is a proposal; see lichen git who.") if is_proposed else N_("Push it first.")
        raise ApiError("not-found", reason, hint)
    commit = await find_commit(mirror, TAGS + tag)
    _check_files(peer, repo, [(file.name, len(file.data)) for file in files])
    stored_files = [await _store_file(peer, file, is_private=repo.is_private) for file in files]
    content: Content = {"type": "git-release", "repo": repo.id, "tag": tag, "commit": commit.sha}
    content |= {"title": clean_line(title, LINE_CHARACTERS_MAX) or tag, "text": text}
    content["mentions"] = [mention for _blob, mention in stored_files]
    stored = await publish_to(peer, repo, content)
    # The files are pushed to other peers only once a published message links them.
    for blob, _mention in stored_files:
        peer.blobs.share(blob)
    message = get_message(peer, stored.key)
    assert message is not None, "an own message can be read"
    return _parse_release(peer, message)


def read_files(peer: Peer, repo: Repo, paths: Sequence[str]) -> list[Upload]:
    """Read the files of a release from the peer's machine. Blocking. Raises ApiError."""
    files = [Path(path) for path in paths]
    for file in files:
        if not (file.is_absolute() and os.access(file, os.R_OK) and file.is_file()):
            raise ApiError("not-found", N_("The file {name} cannot be read.", name=str(file)))
    # ``publish_release`` checks again, but a file that is too large must not be read into memory.
    _check_files(peer, repo, [(file.name, file.stat().st_size) for file in files])
    return [Upload(file.name, file.read_bytes()) for file in files]


def _check_files(peer: Peer, repo: Repo, sizes: Sequence[tuple[str, int]]) -> None:
    """Raise ApiError if there are too many files, or one is empty or too large for a blob.

    ``sizes`` has each file's name and its size in bytes.
    """
    # The limit applies to the blob, which encryption makes larger than the file.
    bytes_max = plain_size(peer.blobs.bytes_max) if repo.is_private else peer.blobs.bytes_max
    if len(sizes) > FILES_MAX:
        raise ApiError("limit", N_("A release has at most {most} files.", most=FILES_MAX))
    for file_name, size in sizes:
        name = shown_name(file_name)
        if not size:
            raise ApiError("usage", N_("The file {name} is empty.", name=name))
        if size > bytes_max:
            message = N_(
                "The file {name} has {size} bytes; a message can take at most {most}.",
                name=name,
                size=size,
                most=bytes_max,
            )
            raise ApiError("limit", message, RAISE_LIMIT)


async def _store_file(peer: Peer, file: Upload, *, is_private: bool) -> tuple[BlobId, Content]:
    """Store a file without sharing it; return its blob, and its entry for ``mentions``."""
    key = os.urandom(32)
    data = box_blob(file.data, key, peer.blobs.bytes_max) if is_private else file.data
    blob = await peer.blobs.add(data, is_shared=False, is_encrypted=is_private)
    name = shown_name(file.name)
    mention: Content = {"link": blob, "name": name, "size": len(file.data)}
    if is_private:
        mention["query"] = {"unbox": encode_unbox_link(UnboxLink(blob, key)).split("?unbox=")[1]}
    return blob, mention
