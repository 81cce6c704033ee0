"""Releases: a tag with notes and attached blobs. Only maintainers' releases count."""

import os
from collections.abc import Sequence
from pathlib import Path

import msgspec

from lichen.apps.git.content import Content, Message, Repo, is_ref_name, is_sha, listed, text_in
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
"""The number of each maintainer's newest releases that are read."""
FILES_MAX = 12
"""The number of files in a release. Their links must fit into an encrypted message."""


class Asset(msgspec.Struct, frozen=True):
    """A file of a release. ``link`` includes the key if private; ``size`` is None if missing."""

    name: str
    link: str
    size: int | None


class Release(msgspec.Struct, frozen=True):
    """A release. It stays at its ``commit`` when the tag moves."""

    key: MsgId
    author: FeedId
    shown_ms: float
    tag: str
    commit: str
    title: str
    text: str
    files: list[Asset]


async def releases_folded(peer: Peer, repo: Repo) -> None:
    """Wait briefly until the view has a repository's newest releases."""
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
    keys = [
        key
        for author in trust.ever
        for (key,) in read(peer, repo.is_private, sql, repo.id, author, RELEASES_MAX)
    ]
    last: dict[str, Message] = {}
    counting = filter(trust.counts, messages_in(peer, repo, keys, trust))
    for message in sorted(counting, key=lambda each: -each.shown_ms):
        tag = text_in(message.content, "tag")
        if is_ref_name(TAGS + tag) and is_sha(message.content.get("commit")):
            last.setdefault(tag, message)
    return [_release(peer, message) for message in list(last.values())[skip : skip + limit]]


def _release(peer: Peer, message: Message) -> Release:
    files = []
    for each in listed(message.content.get("mentions"))[:FILES_MAX]:
        if isinstance(each, dict) and is_blob_id(blob := each.get("link")):
            unbox = text_in(each.get("query"), "unbox")
            facts = file_info(peer.blobs, blob, unbox)
            name = shown_name(text_in(each, "name"))
            link = f"{blob}?unbox={unbox}" if unbox else blob
            files.append(Asset(name, link, facts.size if facts else None))
    names = ("tag", "commit", "title", "text")
    tag, commit, title, text = (text_in(message.content, name) for name in names)
    title = clean_line(title, LINE_CHARACTERS_MAX) or tag
    return Release(message.key, message.author, message.shown_ms, tag, commit, title, text, files)


async def publish_release(
    peer: Peer, mirror: Mirror, tag: str, title: str, text: str, files: Sequence[Upload]
) -> Release:
    """Publish a release of a pushed tag. Its files are stored unmodified. Raises ApiError."""
    repo = mirror.repo
    if peer.id not in mirror.trust.counted:
        raise ApiError("refused", N_("Only maintainers can publish a release."))
    if TAGS + tag not in mirror.refs:
        words = N_("This repository has no tag {name}.", name=clean_line(tag, 100))
        is_proposed = any(each.name == TAGS + tag for each in mirror.resolved.proposals.values())
        hint = N_("It is a proposal; see lichen git who.") if is_proposed else N_("Push it first.")
        raise ApiError("not-found", words, hint)
    commit = await find_commit(mirror, TAGS + tag)
    _check(peer, repo, [(each.name, len(each.data)) for each in files])
    added = [await _add(peer, each, is_private=repo.is_private) for each in files]
    content: Content = {"type": "git-release", "repo": repo.id, "tag": tag, "commit": commit.sha}
    content |= {"title": clean_line(title, LINE_CHARACTERS_MAX) or tag, "text": text}
    content["mentions"] = [mention for _blob, mention in added]
    stored = await publish_to(peer, repo, content)
    for blob, _mention in added:
        peer.blobs.share(blob)
    message = get_message(peer, stored.key)
    assert message is not None, "an own message can be read"
    return _release(peer, message)


def read_files(peer: Peer, repo: Repo, paths: Sequence[str]) -> list[Upload]:
    """Read the files of a release from this machine. Blocking. Raises ApiError."""
    files = [Path(each) for each in paths]
    for file in files:
        if not (file.is_absolute() and os.access(file, os.R_OK) and file.is_file()):
            raise ApiError("not-found", N_("The file {name} cannot be read.", name=str(file)))
    _check(peer, repo, [(each.name, each.stat().st_size) for each in files])
    return [Upload(each.name, each.read_bytes()) for each in files]


def _check(peer: Peer, repo: Repo, sizes: Sequence[tuple[str, int]]) -> None:
    bytes_max = plain_size(peer.blobs.bytes_max) if repo.is_private else peer.blobs.bytes_max
    if len(sizes) > FILES_MAX:
        raise ApiError("limit", N_("A release has at most {most} files.", most=FILES_MAX))
    for given, size in sizes:
        name = shown_name(given)
        if not size:
            raise ApiError("usage", N_("The file {name} is empty.", name=name))
        if size > bytes_max:
            words = N_(
                "The file {name} has {size} bytes; a message can take at most {most}.",
                name=name,
                size=size,
                most=bytes_max,
            )
            raise ApiError("limit", words, RAISE_LIMIT)


async def _add(peer: Peer, file: Upload, *, is_private: bool) -> tuple[BlobId, Content]:
    key = os.urandom(32)
    data = box_blob(file.data, key, peer.blobs.bytes_max) if is_private else file.data
    blob = await peer.blobs.add(data, is_shared=False, is_encrypted=is_private)
    name = shown_name(file.name)
    mention: Content = {"link": blob, "name": name, "size": len(file.data)}
    if is_private:
        mention["query"] = {"unbox": encode_unbox_link(UnboxLink(blob, key)).split("?unbox=")[1]}
    return blob, mention
