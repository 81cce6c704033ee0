"""Publishes the objects and refs of a push as blobs and messages.

The owner's packs pass the same checks as anybody's before the first message is signed. An
interrupted push is resumed: the objects in its packs are not published again.
"""

import asyncio
import os
from base64 import b64encode
from collections.abc import Sequence
from pathlib import Path

from lichen.apps.git.content import HEADS, Content, File, Update
from lichen.apps.git.process import lines_of, read_git
from lichen.apps.git.remote.packs import ids_in, refusal, write_packs
from lichen.apps.git.remote.push import Push, basis_of, encode_chain, interrupted
from lichen.apps.git.repos import bare, checks, queries
from lichen.apps.git.repos.mirror import builder_of, lock_of
from lichen.apps.git.repos.status import QUOTA_HINT
from lichen.feed.boxes.blobs import box_blob
from lichen.node.net.blobs import UNSENT
from lichen.sdk import ApiError, Peer
from lichen.words import N_

COMMITS_MAX = 20
"""The number of commits that a message lists for timelines. The rest are counted."""
TITLE_CHARACTERS_MAX = 200


async def send(peer: Peer, push: Push) -> None:
    """Publish ``push.refs`` with their objects. Raises ApiError."""
    basis = basis_of(push.mirror, peer.id, push.refs)
    resumed, sent = await _resumed(peer, push)
    basis.needs.extend(each.key for each in resumed[-1:] if each.key not in basis.needs)
    tips = list(dict.fromkeys(filter(None, push.refs.values())))
    revisions = lines_of(*tips, *(f"^{sha}" for sha in basis.tips))
    types = await _check_tips(push, tips, basis.tips)
    files: list[File] = []
    try:
        with bare.scratch(push.mirror.path) as folder:
            written = await write_packs(push.path, folder, revisions, sent)
            await _check_quota(peer, written)
            packs = [await _store(peer, push, pack, files) for pack in written]
        chain = encode_chain(push, basis, packs, *await _commits(push.path, revisions))
        async with lock_of(peer, push.mirror.repo.id):
            builder = builder_of(peer, push.mirror.repo.id)
            every = [*(pack for each in resumed for pack in each.packs), *files[::2]]
            if every and (reason := await checks.add_packs(peer, builder.path, every)):
                raise refusal(reason)
            await _publish(peer, push, chain, files)
            builder.record.taken.update(push.published)
            builder.record.whole.update(types)
            builder.save()
            await queries.folded(peer)
    except ApiError:
        for file in files:
            if peer.blobs.mark(file.link) == UNSENT:
                await peer.blobs.remove(file.link)
        raise


async def _resumed(peer: Peer, push: Push) -> tuple[list[Update], set[bytes]]:
    """Return the updates of an interrupted push and their objects, if all its blobs are stored."""
    resumed = interrupted(push.mirror, peer.id)
    sent: set[bytes] = set()
    try:
        for update in resumed:
            for pack, index in zip(update.packs, update.indexes, strict=False):
                await checks.read_file(peer, pack)
                sent.update(ids_in(await checks.read_file(peer, index)))
    except checks.PackGoneError:
        return [], set()
    return resumed, sent


async def _check_tips(push: Push, tips: Sequence[str], known: Sequence[str]) -> dict[str, str]:
    """Return the types of the pushed objects. Raises ApiError."""
    types = await checks.types_of(push.path, tips)
    if len(await checks.find_complete(push.path, tips, known)) < len(tips):
        raise ApiError(
            "invalid",
            N_("A part of the history is missing from this push."),
            N_("If this is a shallow clone, run git fetch --unshallow first."),
        )
    for name, sha in push.refs.items():
        if sha and name.startswith(HEADS) and types[sha] != "commit":
            raise refusal(N_("a branch must point to a commit"))
    if len(await checks.find_listable(push.path, tips)) < len(tips):
        raise refusal(N_("a branch or tag has too many files"))
    return types


async def _check_quota(peer: Peer, packs: Sequence[Path]) -> None:
    size = sum(pack.stat().st_size for pack in packs)
    space = max(0, bare.quota_of(peer) - await asyncio.to_thread(bare.used_bytes, peer))
    if size > space:
        words = N_(
            "This push has {size} bytes, but only {room} are left of the quota.",
            size=size,
            room=space,
        )
        raise ApiError("limit", words, QUOTA_HINT)


async def _store(peer: Peer, push: Push, pack: Path, files: list[File]) -> Content:
    """Store a pack and its index as blobs, append them to ``files``, and return their members."""
    members: Content = {}
    for member, path in (("packs", pack), ("indexes", pack.with_suffix(".idx"))):
        data = await asyncio.to_thread(path.read_bytes)
        members.setdefault("num_objects", int.from_bytes(data[8:12]))
        key = os.urandom(32) if push.mirror.repo.is_private else b""
        if key:
            data = await asyncio.to_thread(box_blob, data, key)
        file = File(await peer.blobs.add(data, is_shared=False), b64encode(key).decode())
        files.append(file)
        link: Content = {"link": file.link, "size": len(data)}
        members[member] = [{**link, "key": file.key} if key else link]
    return members


async def _commits(path: Path, revisions: bytes) -> tuple[list[Content], int]:
    """Return the newest commits of a push in git-ssb's format, and the total number."""
    options = (f"--max-count={COMMITS_MAX}", "--format=%P%n%s%x00", "--stdin")
    output = await read_git(path, "rev-list", *options, data=revisions)
    commits: list[Content] = []
    for entry in output.decode("utf-8", "replace").split("\0\n")[:-1]:
        sha, parents, title = entry.removeprefix("commit ").split("\n", 2)
        commits.append(
            {"sha1": sha, "title": title[:TITLE_CHARACTERS_MAX], "parents": [*parents.split()]}
        )
    if len(commits) < COMMITS_MAX:
        return commits, len(commits)
    return commits, int(await read_git(path, "rev-list", "--count", "--stdin", data=revisions))


async def _publish(peer: Peer, push: Push, chain: Sequence[Content], files: Sequence[File]) -> None:
    for place, content in enumerate(chain):
        if place:
            content["repoBranch"] = [push.published[-1]]
        (stored,) = await peer.publish([content])
        push.published.append(stored.key)
        for file in files[2 * place : 2 * place + 2]:
            peer.blobs.share(file.link)
