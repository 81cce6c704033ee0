"""The objects and refs of a push become blobs and messages.

Own packs pass the same checks as those of others before the first message is signed. A push that
was interrupted is continued: objects in its packs are not published again.
"""

import asyncio
import os
from base64 import b64encode
from collections.abc import Sequence
from pathlib import Path

from lichen.apps.git.content import HEADS, Content, File, Update
from lichen.apps.git.remote.basis import basis_of, interrupted
from lichen.apps.git.remote.chain import encode_chain
from lichen.apps.git.remote.packing import ids_in, refusal, write_packs
from lichen.apps.git.remote.push import Push
from lichen.apps.git.repos import bare, checking, reading
from lichen.apps.git.repos.mirror import filler_of, lock_of
from lichen.apps.git.repos.telling import MORE_ROOM
from lichen.apps.git.running import lines_of, read_git
from lichen.feed.boxes.blobs import box_blob
from lichen.node.errors import ApiError
from lichen.node.net.blobs import UNSENT
from lichen.node.peer import Peer
from lichen.words import N_

COMMITS_MAX = 20
"""Commits that a message lists for timelines; the others are counted."""
TITLE_CHARACTERS_MAX = 200
"""Of each one's first line."""


async def send(peer: Peer, push: Push) -> None:
    """Publish ``push.refs`` with their objects. Raises ApiError."""
    basis = basis_of(push.mirror, peer.id, push.refs)
    begun, sent = await _begun(peer, push)
    basis.needs.extend(each.key for each in begun[-1:] if each.key not in basis.needs)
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
            filler = filler_of(peer, push.mirror.repo.id)
            every = [*(pack for each in begun for pack in each.packs), *files[::2]]
            if every and (reason := await checking.take_packs(peer, filler.path, every)):
                raise refusal(reason)
            await _publish(peer, push, chain, files)
            filler.record.taken.update(push.published)
            filler.record.whole.update(types)
            filler.save()
            await reading.folded(peer)
    except ApiError:
        for file in files:
            if peer.blobs.mark(file.link) == UNSENT:
                await peer.blobs.remove(file.link)
        raise


async def _begun(peer: Peer, push: Push) -> tuple[list[Update], set[bytes]]:
    """Return the updates of an interrupted push and their objects, if all its blobs are here."""
    begun = interrupted(push.mirror, peer.id)
    sent: set[bytes] = set()
    try:
        for update in begun:
            for pack, index in zip(update.packs, update.indexes, strict=False):
                await checking.read_file(peer, pack)
                sent.update(ids_in(await checking.read_file(peer, index)))
    except checking.PackGoneError:
        return [], set()
    return begun, sent


async def _check_tips(push: Push, tips: Sequence[str], known: Sequence[str]) -> dict[str, str]:
    """Return the types of the pushed objects. Raises ApiError."""
    types = await checking.types_of(push.path, tips)
    if len(await checking.find_whole(push.path, tips, known)) < len(tips):
        raise ApiError(
            "invalid",
            N_("A part of the history is missing from this push."),
            N_("If this is a shallow clone, run git fetch --unshallow first."),
        )
    for name, sha in push.refs.items():
        if sha and name.startswith(HEADS) and types[sha] != "commit":
            raise refusal(N_("a branch must point to a commit"))
    if len(await checking.find_listable(push.path, tips)) < len(tips):
        raise refusal(N_("a branch or tag has too many files"))
    return types


async def _check_quota(peer: Peer, packs: Sequence[Path]) -> None:
    size = sum(pack.stat().st_size for pack in packs)
    room = max(0, bare.quota_of(peer) - await asyncio.to_thread(bare.used_bytes, peer))
    if size > room:
        words = N_(
            "This push has {size} bytes, but only {room} are left of the quota.",
            size=size,
            room=room,
        )
        raise ApiError("limit", words, MORE_ROOM)


async def _store(peer: Peer, push: Push, pack: Path, files: list[File]) -> Content:
    """Add a pack and then its index to the blobs and to ``files``; return their members."""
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
    """Return the newest commits of a push as git-ssb lists them, and the number of all."""
    options = (f"--max-count={COMMITS_MAX}", "--format=%P%n%s%x00", "--stdin")
    said = await read_git(path, "rev-list", *options, data=revisions)
    commits: list[Content] = []
    for entry in said.decode("utf-8", "replace").split("\0\n")[:-1]:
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
