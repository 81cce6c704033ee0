"""Checks and publishes a push, whether it comes from git or from within the peer.

The owner's packs pass the same checks as anybody's before the first message is signed. An
interrupted push is resumed: the objects in its packs are not published again.
"""

import asyncio
import os
from base64 import b64encode
from collections.abc import Mapping, Sequence
from pathlib import Path

from lichen.apps.git import rules
from lichen.apps.git.content import (
    HEADS,
    REQUESTS,
    Content,
    File,
    Refs,
    Repo,
    Update,
    is_ref_name,
    is_sha,
)
from lichen.apps.git.issues.pulls import no_branch
from lichen.apps.git.issues.push_hook import before_push
from lichen.apps.git.process import lines_of, read_git
from lichen.apps.git.remote.packs import ids_in, refusal, write_packs
from lichen.apps.git.remote.push import (
    Push,
    awaited,
    basis_of,
    encode_chain,
    interrupted,
    is_shared,
)
from lichen.apps.git.repos import bare, checks, queries
from lichen.apps.git.repos.mirror import Mirror, builder_of, lock_of, open_mirror
from lichen.apps.git.repos.replication import keep
from lichen.apps.git.repos.status import QUOTA_HINT
from lichen.apps.git.team.reach import unheard
from lichen.feed.boxes.blobs import box_blob
from lichen.feed.message import FeedId, MsgId
from lichen.node.net.blobs import UNSENT
from lichen.sdk import ApiError, Peer, finish
from lichen.text.lines import clean_line
from lichen.words import N_

COMMITS_MAX = 20
"""The number of commits that a message lists for timelines. The rest are counted."""
TITLE_CHARACTERS_MAX = 200
KEEP_CANCELLED = "keep-cancelled"
"""The push option with which a maintainer accepts commits that the owner has cancelled."""
NO_WAIT = "no-wait"
"""The push option with which a maintainer moves a ref whose last push has not fully arrived."""
_KEEP_PROPOSED = N_(
    "Until it is accepted, pull with --no-rebase. A rebase would drop it from your branch."
)
"""Git notes the push in its tracking branch, and takes the next fetch for a rewrite by others."""


def decides(mirror: Mirror, own: FeedId) -> bool:
    """Return whether the owner's push alone moves a ref."""
    return own in mirror.trust.counted and mirror.trust.threshold == 1


def pushable_refs(mirror: Mirror, own: FeedId) -> dict[str, str]:
    """Return the refs that the owner's next push starts from.

    If the owner's push alone does not move a ref, that is the value which the owner pushed last.
    For a maintainer it must still be a proposal, so that git refuses a push that is out of date.
    """
    if decides(mirror, own):
        return mirror.refs
    mine = mirror.resolved.pushed.get(own, {}).values()
    if own in mirror.trust.counted:
        proposed = set(mirror.resolved.proposals.values())
        return mirror.refs | {claim.name: str(claim.sha) for claim in mine if claim in proposed}
    return mirror.refs | {claim.name: str(claim.sha) for claim in mine}


async def publish_push(
    peer: Peer,
    repo: Repo,
    path: Path,
    refs: Mapping[str, str | None],
    *,
    expected: Mapping[str, str | None] | None = None,
    options: Mapping[str, str] | None = None,
    members: Content | None = None,
    current: str = "",
) -> Push:
    """Publish new values of refs, whose objects are in the repository at ``path``.

    ``expected`` has the values that refs must still have. ``current`` is the pusher's branch, which
    becomes the default if there is none. Cancelling the caller does not stop it. Raises ApiError.
    """

    async def run() -> Push:
        async with push_lock(peer, repo):
            await queries.folded(peer)
            mirror = await keep(peer, repo)
            push = Push(mirror, path, {}, options={**(options or {})}, members={**(members or {})})
            for name, sha in refs.items():
                (push.requests if name.startswith(REQUESTS) else push.refs)[name] = sha
            with bare.disk_errors():
                await _push(peer, push, expected or {}, current)
            return push

    return await finish(run())


async def publish_echo(peer: Peer, mirror: Mirror, refs: Refs, members: Content) -> None:
    """Publish values that only older programs apply. Hold the lock of pushes. Raises ApiError."""
    with bare.disk_errors():
        await _send(peer, Push(mirror, mirror.path, refs, members=members, is_echo=True))


async def publish_republication(
    peer: Peer, mirror: Mirror, available: set[bytes], stand_in_files: Sequence[bytes]
) -> list[MsgId]:
    """Publish files of stand-ins, and those objects of the refs that are not ``available``.

    Hold the lock of pushes. Raises ApiError.
    """
    # As a proposal without refs it replaces nobody's push, also for older programs.
    push = Push(mirror, mirror.path, {}, is_proposal=True)
    revisions = lines_of(*mirror.refs.values())
    files: list[File] = []
    described: list[File] = []
    with bare.disk_errors():
        try:
            packs = await _store_packs(peer, push, revisions, available, files)
            links = [await _store_file(peer, push, data, described) for data in stand_in_files]
            push.members["standIns"] = [*links]
            chain = encode_chain(push, basis_of(mirror, peer.id, {}), packs, [], 0)
            await _check_and_publish(peer, push, chain, files)
        except ApiError:
            await _remove_unsent(peer, [*files, *described])
            raise
    for file in described:
        peer.blobs.share(file.link)
    return push.published


def push_lock(peer: Peer, repo: Repo) -> asyncio.Lock:
    """Return the lock that a push holds from reading the refs to its last message."""
    return peer.lock(f"git.push {repo.id}")


async def set_default_branch(peer: Peer, repo: Repo, branch: str) -> Push:
    """Publish a new default branch, unless it is the default already. Raises ApiError."""
    mirror = await open_mirror(peer, repo)
    if not mirror.trust.sets_head(peer.id):
        words = N_("Only maintainers can change the default branch; with a threshold, the owner.")
        raise ApiError("refused", words)
    if HEADS + branch.removeprefix(HEADS) not in mirror.refs:
        raise ApiError("not-found", no_branch(branch).message, N_("Push it first."))
    return await publish_push(peer, repo, mirror.path, {}, options={"head": branch})


async def _push(peer: Peer, push: Push, expected: Mapping[str, str | None], current: str) -> None:
    mirror = push.mirror
    before = pushable_refs(mirror, peer.id)
    for name, sha in expected.items():
        if sha != mirror.refs.get(name) and before.get(name) not in {sha, push.refs.get(name)}:
            words = N_("{name} has changed in the meantime.", name=name)
            raise ApiError("refused", words, N_("Fetch, and try again."))
    direct = list(push.refs)
    if decides(mirror, peer.id) and NO_WAIT not in push.options:
        await _check_awaited(peer, push)
    if peer.id in mirror.trust.counted and KEEP_CANCELLED not in push.options:
        await _check_cancelled(push)
    await before_push(peer, push)
    _check_names(before, push.refs)
    behind = {claim.name for claim in mirror.resolved.behind}
    push.refs = {
        name: sha for name, sha in push.refs.items() if before.get(name) != sha or name in behind
    }
    if push.refs or "head" in push.options:
        _set_head(peer, push, {**before, **push.refs}, current)
    if push.refs or push.members.get("head", mirror.head) != mirror.head:
        push.is_proposal = not decides(mirror, peer.id)
        if push.refs and peer.id in mirror.trust.counted:
            await restate(push, peer.id)
        await _send(peer, push)
        push.notes.append(N_("Published as {id}", id=push.published[-1]))
        after = await open_mirror(peer, mirror.repo)
        if any(after.refs.get(name) != push.refs[name] for name in direct if name in push.refs):
            push.notes += why_not_moved(after, peer.id)
            push.notes += await _what_it_lacks(push, after, peer.id)
            if push.refs.get(current) and after.refs.get(current) not in {None, push.refs[current]}:
                push.notes.append(_KEEP_PROPOSED)
        if _conflicts_of(mirror) and not _conflicts_of(after):
            push.notes.append(N_("No conflict is left."))
        if peer.id not in mirror.trust.counted and not push.requests:
            push.notes += await asyncio.to_thread(unheard, peer, mirror.repo, push.published[-1])
    for step in push.callbacks:
        await step()


def _conflicts_of(mirror: Mirror) -> list[rules.Conflict]:
    return [*mirror.resolved.conflicts, *mirror.resolved.unmerged]


async def _check_awaited(peer: Peer, push: Push) -> None:
    """Refuse to displace a push whose packs are on their way. Git only sees the value before it."""
    for name, claim in awaited(push.mirror, peer.id).items():
        sha = push.refs.get(name, claim.sha)
        if sha == claim.sha or (
            is_sha(sha) and await checks.contains(push.path, sha, str(claim.sha))
        ):
            continue
        words = N_(
            "{who} has pushed to {name} before you, and that push has not fully arrived yet.",
            who=queries.name_people(peer, claim.author),
            name=name.split("/", 2)[-1],
        )
        hint = N_(
            "Wait for it with lichen git sync, then pull and push again. If it never arrives, push "
            "with -o {option}. Somebody must then merge it if it does arrive.",
            option=NO_WAIT,
        )
        raise ApiError("refused", words, hint)


async def _check_cancelled(push: Push) -> None:
    """Refuse to bring back cancelled commits. A clone that had pulled them still has them."""
    mirror = push.mirror
    cancelled = set(mirror.lineage[-1].cancelled)
    tips = [sha for sha in push.refs.values() if is_sha(sha)]
    if not (cancelled and tips):
        return
    old = filter(None, map(mirror.refs.get, (mirror.head, *push.refs)))
    revisions = lines_of(*tips, *(f"^{sha}" for sha in old))
    output = await read_git(push.path, "rev-list", "--stdin", data=revisions)
    if found := next((sha for sha in output.decode().split() if sha in cancelled), None):
        words = N_(
            "This push has the commit {commit}, which the owner has cancelled.", commit=found[:8]
        )
        hint = N_(
            "To drop it, run: {command}. To keep it, push with -o {option}.",
            command="git rebase -i @{upstream}",
            option=KEEP_CANCELLED,
        )
        raise ApiError("refused", words, hint)


def _check_names(before: Mapping[str, str], refs: Refs) -> None:
    for name, sha in refs.items():
        if not is_ref_name(name) or not (sha is None or is_sha(sha)):
            words = N_("{name} is not allowed as the name of a ref.", name=clean_line(name, 100))
            raise ApiError("invalid", words)
    names = {name for name, sha in {**before, **refs}.items() if sha}
    for name, other in rules.clashing(names).items():
        if name in refs or other in refs:
            raise ApiError(
                "invalid", N_("Git cannot have both {name} and {other}.", name=name, other=other)
            )


def _set_head(peer: Peer, push: Push, refs: Refs, current: str) -> None:
    """Set the default branch, on the first push or with the option ``head``."""
    names = {name for name, sha in refs.items() if sha}
    if "head" in push.options:
        head = HEADS + push.options["head"].removeprefix(HEADS)
        if head not in names:
            raise no_branch(head)
        push.members["head"] = head
    elif push.mirror.head not in names or push.mirror.head not in push.mirror.refs:
        is_pushed = current.startswith(HEADS) and current in names
        head = rules.choose_head(current if is_pushed else f"{HEADS}main", names)
        may_set = push.mirror.trust.sets_head(peer.id) and not push.mirror.resolved.behind
        if head in names and may_set:
            push.members["head"] = head
            note = N_(
                "Clones start on {name}. To change that, see lichen git default-branch --help.",
                name=head.removeprefix(HEADS),
            )
            push.notes.append(note)


async def restate(push: Push, own: FeedId) -> None:
    """Resolve conflicts for git-ssb too, by restating both values unless the push merged them.

    A proposal restates only the losing one, which so becomes a branch when the winner moves on.
    """
    mirror = push.mirror

    def is_ours(claim: rules.Claim) -> bool:
        """Exclude values from an upstream, and from people whom only the owner added."""
        is_common = claim.author == own or is_shared(mirror.trust, claim)
        is_here = claim.update in mirror.lineage[-1].clocks.seen
        return claim.name in push.refs or (is_common and is_here)

    for claim in () if push.is_proposal else filter(is_ours, mirror.resolved.concurrent):
        push.refs.setdefault(claim.name, claim.sha)
    for each in mirror.resolved.conflicts:
        if not is_ours(each.chosen) and each.ref not in push.refs:
            continue
        value = push.refs.get(each.chosen.name, each.chosen.sha)
        if not push.is_proposal:
            push.refs[each.chosen.name] = value
            push.refs.setdefault(each.other.name, None)  # the names differ only if they clash
        is_branch = each.ref.startswith(HEADS)
        if not (
            value and is_branch and await checks.contains(push.path, value, str(each.other.sha))
        ):
            push.refs.setdefault(each.ref, each.other.sha)


def why_not_moved(mirror: Mirror, own: FeedId) -> list[str]:
    """Return why the owner's push is a proposal."""
    if own not in mirror.trust.counted:
        return [N_("You are not a maintainer, so your push is a proposal; see lichen git who.")]
    if (count := mirror.trust.threshold) > 1:
        return [
            N_("Your push is a proposal until {count} maintainers have pushed it.", count=count)
        ]
    return []


async def _what_it_lacks(push: Push, after: Mirror, own: FeedId) -> list[str]:
    """Warn a maintainer whose proposal would take commits off a branch. Git has not checked it."""
    notes: list[str] = []
    for name, sha in push.refs.items() if own in after.trust.counted else ():
        tip = after.refs.get(name, sha)
        is_compared = name.startswith(HEADS) and tip != sha and after.trust.threshold > 1
        if is_compared and sha and tip and not await checks.contains(after.path, sha, tip):
            words = N_(
                "Your proposal lacks commits of {name}. If it is approved, they leave that branch.",
                name=name.removeprefix(HEADS),
            )
            notes.append(words)
    return notes


async def _send(peer: Peer, push: Push) -> None:
    """Publish ``push.refs`` with their objects. Raises ApiError."""
    basis = basis_of(push.mirror, peer.id, push.refs)
    resumed, sent = await _resumed(peer, push)
    basis.needs.extend(each.key for each in resumed[-1:] if each.key not in basis.needs)
    tips = list(dict.fromkeys(filter(None, push.refs.values())))
    revisions = lines_of(*tips, *(f"^{sha}" for sha in basis.tips))
    types = await _check_tips(push, tips, basis.tips)
    files: list[File] = []
    try:
        packs = await _store_packs(peer, push, revisions, sent, files)
        chain = encode_chain(push, basis, packs, *await _commits(push.path, revisions))
        await _check_and_publish(peer, push, chain, files, resumed=resumed, types=types)
    except ApiError:
        await _remove_unsent(peer, files)
        raise


async def _store_packs(
    peer: Peer, push: Push, revisions: bytes, sent: set[bytes], files: list[File]
) -> list[Content]:
    """Pack the objects of ``revisions`` that were not ``sent``, and ``_store`` each pack."""
    with bare.scratch(push.mirror.path) as folder:
        written = await write_packs(push.path, folder, revisions, sent)
        await _check_quota(peer, written)
        return [await _store(peer, push, pack, files) for pack in written]


async def _check_and_publish(
    peer: Peer,
    push: Push,
    chain: Sequence[Content],
    files: Sequence[File],
    *,
    resumed: Sequence[Update] = (),
    types: Mapping[str, str] | None = None,
) -> None:
    """Add the packs to the bare repository as any peer would, and then publish their updates.

    ``files`` has each pack followed by its index. ``types`` has the pushed objects' types.
    """
    async with lock_of(peer, push.mirror.repo.id):
        builder = builder_of(peer, push.mirror.repo.id)
        every = [*(pack for each in resumed for pack in each.packs), *files[::2]]
        if every and (reason := await checks.add_packs(peer, builder.path, every)):
            raise refusal(reason)
        await _publish(peer, push, chain, files)
        builder.record.taken.update(push.published)
        builder.record.whole.update(types or {})
        builder.save()
        await queries.folded(peer)


async def _remove_unsent(peer: Peer, files: Sequence[File]) -> None:
    for file in files:
        if peer.blobs.mark(file.link) == UNSENT:
            await peer.blobs.remove(file.link)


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
        members[member] = [await _store_file(peer, push, data, files)]
    return members


async def _store_file(peer: Peer, push: Push, data: bytes, files: list[File]) -> Content:
    """Store a blob for the repository's readers, append it to ``files``, and return its link."""
    key = os.urandom(32) if push.mirror.repo.is_private else b""
    if key:
        data = await asyncio.to_thread(box_blob, data, key)
    added = await peer.blobs.add(data, is_shared=False, is_encrypted=bool(key))
    file = File(added, b64encode(key).decode())
    files.append(file)
    link: Content = {"link": file.link, "size": len(data)}
    return {**link, "key": file.key} if key else link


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
