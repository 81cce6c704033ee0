"""Checks and publishes a push, whether it comes from git or from within the peer.

A push is published as a chain of *updates* (``git-update`` messages), which name *packs*: files of
git objects, stored as blobs. ``_push`` decides what to publish, and ``_send`` packs the objects
(``packs.py``), encodes the updates (``push.py``) and signs them. The method ``git.push`` of the
remote helper, and the merge of a pull request, both call ``publish_push``.

The *user* is this peer's owner, whose feed is ``own_id``, and the *owner* is the repository's. A
``Mirror`` is a snapshot of this peer's bare repository. ``trust.counted`` are the *maintainers*,
whose pushes move refs; with a *threshold* above 1, that many must push a commit. Any other push is
a *proposal*. A *claim* is the value that one update gives one ref. Two pushes that did not know of
each other are *concurrent*, and a *conflict* if neither contains the other: the loser is preserved
as a ref ``conflict-ID/NAME``. git-ssb is the JavaScript program whose format Lichen shares; it
counts everybody's pushes.

A message cannot be taken back. So the user's packs pass the same checks as anybody's before the
first one is signed, and their blobs stay ``UNSENT`` until their update is published. An interrupted
push is resumed: the objects in its packs are not published again.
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
    awaited_claims,
    basis_of,
    counts_for_all,
    encode_chain,
    interrupted_updates,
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
"""The length at which the title of a listed commit is cut."""
KEEP_CANCELLED = "keep-cancelled"
"""The push option with which a maintainer accepts commits that the owner has cancelled.

The owner cancels pushes that were made with a stolen key, for example.
"""
NO_WAIT = "no-wait"
"""The push option with which a maintainer moves a ref whose last push has not fully arrived."""
_KEEP_PROPOSED = N_(
    "Until it is accepted, pull with --no-rebase. A rebase would drop it from your branch."
)
"""Advice after a proposal to the checked-out branch.

Git notes the push in its tracking branch. The next fetch moves that back, so ``git pull --rebase``
takes the proposed commits for ones that others have removed.
"""


def moves_refs_alone(mirror: Mirror, own_id: FeedId) -> bool:
    """Return whether the user's push alone moves a ref: as a maintainer, without a threshold."""
    return own_id in mirror.trust.counted and mirror.trust.threshold == 1


def pushable_refs(mirror: Mirror, own_id: FeedId) -> dict[str, str]:
    """Return the refs that the user's next push starts from, and that git compares it with.

    If the user's push alone does not move a ref, that is the value which the user pushed last.
    For a maintainer it must still be a proposal, so that git refuses a push that is out of date.
    """
    if moves_refs_alone(mirror, own_id):
        return mirror.refs
    own_claims = mirror.resolved.pushed.get(own_id, {}).values()
    if own_id in mirror.trust.counted:
        proposed = set(mirror.resolved.proposals.values())
        return mirror.refs | {
            claim.name: str(claim.sha) for claim in own_claims if claim in proposed
        }
    return mirror.refs | {claim.name: str(claim.sha) for claim in own_claims}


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

    None deletes a ref. ``expected`` has the values that refs must still have, with None for one
    that must not exist. ``options`` are git's push options, and ``members`` are added to an update.
    ``current`` is the full name of the pusher's branch, which becomes the default if there is none.
    The result's ``published`` is empty if nothing had to change.

    The peer keeps the repository up to date from then on. Cancelling the caller does not stop the
    push. Raises ApiError.
    """

    async def run() -> Push:
        async with push_lock(peer, repo):
            # Wait until the views have the stored messages, which include the user's previous push.
            await queries.folded(peer)
            mirror = await keep(peer, repo)
            push = Push(mirror, path, {}, options={**(options or {})}, members={**(members or {})})
            for name, sha in refs.items():
                if name.startswith(REQUESTS):  # refs/for/…, for a pull request
                    push.requests[name] = sha
                else:
                    push.refs[name] = sha
            with bare.disk_errors():
                await _push(peer, push, expected or {}, current)
            return push

    return await finish(run())


async def publish_echo(peer: Peer, mirror: Mirror, refs: Refs, members: Content) -> None:
    """Publish an *echo*: the state after a change of the team, for older programs.

    git-ssb does not understand the change, but follows an ordinary push. Hold
    ``push_lock``. Raises ApiError.
    """
    with bare.disk_errors():
        await _send(peer, Push(mirror, mirror.path, refs, members=members, is_echo=True))


async def publish_republication(
    peer: Peer, mirror: Mirror, available: set[bytes], stand_in_files: Sequence[bytes]
) -> list[MsgId]:
    """Publish in the user's feed what clones need of former maintainers; return the updates' ids.

    It packs the objects of all refs except those ``available``, whose ids are in hex.
    ``stand_in_files`` describe the former maintainers' updates for readers who lack them. Hold
    ``push_lock``. Raises ApiError.
    """
    # As a proposal without refs it replaces nobody's push, also for older programs.
    push = Push(mirror, mirror.path, {}, is_proposal=True)
    revisions = lines_of(*mirror.refs.values())
    pack_files: list[File] = []
    stand_in_blobs: list[File] = []
    with bare.disk_errors():
        try:
            packs = await _store_packs(peer, push, revisions, available, pack_files)
            links = [await _store_file(peer, push, data, stand_in_blobs) for data in stand_in_files]
            push.members["standIns"] = [*links]
            basis = basis_of(mirror, peer.id, {})
            chain = encode_chain(push, basis, packs, commits=[], commit_count=0)
            await _check_and_publish(peer, push, chain, pack_files)
        except ApiError:
            await _remove_unsent(peer, [*pack_files, *stand_in_blobs])
            raise
    for file in stand_in_blobs:
        peer.blobs.share(file.link)
    return push.published


def push_lock(peer: Peer, repo: Repo) -> asyncio.Lock:
    """Return the lock that a push holds from reading the refs to its last message."""
    return peer.lock(f"git.push {repo.id}")


async def set_default_branch(peer: Peer, repo: Repo, branch: str) -> Push:
    """Publish a new default branch, unless it is the default already. Raises ApiError."""
    mirror = await open_mirror(peer, repo)
    if not mirror.trust.sets_head(peer.id):
        message = N_("Only maintainers can change the default branch; with a threshold, the owner.")
        raise ApiError("refused", message)
    if HEADS + branch.removeprefix(HEADS) not in mirror.refs:
        raise ApiError("not-found", no_branch(branch).message, N_("Push it first."))
    return await publish_push(peer, repo, mirror.path, {}, options={"head": branch})


async def _push(peer: Peer, push: Push, expected: Mapping[str, str | None], current: str) -> None:
    """Check and complete a push, publish it if it changes anything, and run its callbacks."""
    mirror = push.mirror
    before = pushable_refs(mirror, peer.id)
    # Another push may have arrived since the caller read the refs. That is no obstacle if the ref
    # already has the value that is being pushed.
    for name, sha in expected.items():
        if sha != mirror.refs.get(name) and before.get(name) not in {sha, push.refs.get(name)}:
            message = N_("{name} has changed in the meantime.", name=name)
            raise ApiError("refused", message, N_("Fetch, and try again."))
    # The refs that the user named. ``before_push`` and ``restate_conflicts`` add others.
    named_refs = list(push.refs)
    if moves_refs_alone(mirror, peer.id) and NO_WAIT not in push.options:
        await _check_awaited(peer, push)
    if peer.id in mirror.trust.counted and KEEP_CANCELLED not in push.options:
        await _check_cancelled(push)
    await before_push(peer, push)
    _check_names(before, push.refs)
    # Drop the refs that already have their value. One that is ``behind`` has it only here: a newer
    # push has moved it to objects that are missing or were refused.
    behind = {claim.name for claim in mirror.resolved.behind}
    push.refs = {
        name: sha for name, sha in push.refs.items() if before.get(name) != sha or name in behind
    }
    if push.refs or "head" in push.options:
        _set_head(peer, push, {**before, **push.refs}, current)
    changes_head = push.members.get("head", mirror.head) != mirror.head
    if push.refs or changes_head:
        push.is_proposal = not moves_refs_alone(mirror, peer.id)
        if push.refs and peer.id in mirror.trust.counted:
            await restate_conflicts(push, peer.id)
        await _send(peer, push)
        await _add_notes(peer, push, named_refs, current)
    for callback in push.callbacks:
        await callback()


async def _add_notes(peer: Peer, push: Push, named_refs: Sequence[str], current: str) -> None:
    """Add the notes that tell the user what a published push has done, and what it has not."""
    mirror = push.mirror
    push.notes.append(N_("Published as {id}", id=push.published[-1]))
    after = await open_mirror(peer, mirror.repo)
    # Git reports success even if a ref has not moved, because the push is only a proposal.
    if any(after.refs.get(name) != push.refs[name] for name in named_refs if name in push.refs):
        push.notes += why_not_moved(after, peer.id)
        push.notes += await _lost_commit_notes(push, after, peer.id)
        if push.refs.get(current) and after.refs.get(current) not in {None, push.refs[current]}:
            push.notes.append(_KEEP_PROPOSED)
    if _open_conflicts(mirror) and not _open_conflicts(after):
        push.notes.append(N_("No conflict is left."))
    # Nobody fetches a stranger's feed unasked, so the maintainers may never get the proposal. For a
    # pull request, ``before_push`` adds this warning.
    if peer.id not in mirror.trust.counted and not push.requests:
        push.notes += await asyncio.to_thread(unheard, peer, mirror.repo, push.published[-1])


def _open_conflicts(mirror: Mirror) -> list[rules.Conflict]:
    """Return the conflicts that no push has settled, and those whose loser is not merged."""
    return [*mirror.resolved.conflicts, *mirror.resolved.unmerged]


async def _check_awaited(peer: Peer, push: Push) -> None:
    """Refuse to displace a push whose packs are on their way. Git only sees the value before it."""
    for name, claim in awaited_claims(push.mirror, peer.id).items():
        if name not in push.refs:
            continue
        sha = push.refs[name]
        if sha == claim.sha:
            continue
        # The user may have got the awaited commits in another way, and built on them.
        if is_sha(sha) and await checks.contains(push.path, sha, str(claim.sha)):
            continue
        message = N_(
            "{who} has pushed to {name} before you, and that push has not fully arrived yet.",
            who=queries.name_people(peer, claim.author),
            name=name.split("/", 2)[-1],
        )
        hint = N_(
            "Wait for it with lichen git sync, then pull and push again. If it never arrives, push "
            "with -o {option}. Somebody must then merge it if it does arrive.",
            option=NO_WAIT,
        )
        raise ApiError("refused", message, hint)


async def _check_cancelled(push: Push) -> None:
    """Refuse to bring back cancelled commits. A clone that had pulled them still has them."""
    mirror = push.mirror
    cancelled = set(mirror.lineage[-1].cancelled)
    tips = [sha for sha in push.refs.values() if is_sha(sha)]
    if not (cancelled and tips):
        return
    # Only new commits matter: not those that the default branch or a pushed ref has already.
    old_tips = filter(None, map(mirror.refs.get, (mirror.head, *push.refs)))
    revisions = lines_of(*tips, *(f"^{sha}" for sha in old_tips))
    output = await read_git(push.path, "rev-list", "--stdin", data=revisions)
    if commit := next((sha for sha in output.decode().split() if sha in cancelled), None):
        message = N_(
            "This push has the commit {commit}, which the owner has cancelled.", commit=commit[:8]
        )
        hint = N_(
            "To drop it, run: {command}. To keep it, push with -o {option}.",
            command="git rebase -i @{upstream}",
            option=KEEP_CANCELLED,
        )
        raise ApiError("refused", message, hint)


def _check_names(before: Mapping[str, str], refs: Refs) -> None:
    """Refuse invalid refs, and a pushed name that clashes with another, as ``a/b`` with ``a``."""
    for name, sha in refs.items():
        if not is_ref_name(name) or not (sha is None or is_sha(sha)):
            message = N_("{name} is not allowed as the name of a ref.", name=clean_line(name, 100))
            raise ApiError("invalid", message)
    names = {name for name, sha in {**before, **refs}.items() if sha}
    for name, other in rules.clashing(names).items():
        if name in refs or other in refs:
            raise ApiError(
                "invalid", N_("Git cannot have both {name} and {other}.", name=name, other=other)
            )


def _set_head(peer: Peer, push: Push, refs: Refs, current: str) -> None:
    """Set the member ``head``, the default branch, if the option ``head`` names one.

    Without the option, it chooses one unless the default branch exists both before and after the
    push. So it does on the first push, and when that branch is deleted, if the user may set the
    default branch. ``refs`` are all refs after the push.
    """
    names = {name for name, sha in refs.items() if sha}
    if "head" in push.options:
        head = HEADS + push.options["head"].removeprefix(HEADS)
        if head not in names:
            raise no_branch(head)
        push.members["head"] = head
    elif push.mirror.head not in names or push.mirror.head not in push.mirror.refs:
        is_pushed = current.startswith(HEADS) and current in names
        head = rules.choose_head(current if is_pushed else f"{HEADS}main", names)
        # A ref is ``behind`` if the objects of its newest value are missing or were refused. Then
        # the default branch may exist for others, although it is absent here.
        may_set = push.mirror.trust.sets_head(peer.id) and not push.mirror.resolved.behind
        if head in names and may_set:
            push.members["head"] = head
            note = N_(
                "Clones start on {name}. To change that, see lichen git default-branch --help.",
                name=head.removeprefix(HEADS),
            )
            push.notes.append(note)


async def restate_conflicts(push: Push, own_id: FeedId) -> None:
    """Add to a maintainer's push the refs that settle concurrent pushes, for git-ssb too.

    Lichen derives the winner and the ref of the loser from the updates. git-ssb does not, and gets
    the same refs once a push sets them. The loser is left out if the push has merged it.

    A proposal restates only the loser, which so becomes a branch when the winner moves on.
    """
    mirror = push.mirror

    def may_restate(claim: rules.Claim) -> bool:
        """Exclude an upstream's values, and those that count only because the user added somebody.

        Neither is excluded if the push sets that ref anyway.
        """
        is_common = claim.author == own_id or counts_for_all(mirror.trust, claim)
        is_in_this_repo = claim.update in mirror.lineage[-1].clocks.seen
        return claim.name in push.refs or (is_common and is_in_this_repo)

    if not push.is_proposal:
        for claim in filter(may_restate, mirror.resolved.concurrent):
            push.refs.setdefault(claim.name, claim.sha)
    for conflict in mirror.resolved.conflicts:
        winner = conflict.chosen
        loser = conflict.other
        if not may_restate(winner) and conflict.ref not in push.refs:
            continue
        new_sha = push.refs.get(winner.name, winner.sha)
        if not push.is_proposal:
            push.refs[winner.name] = new_sha
            # The two names differ only if they clash, as ``a`` and ``a/b``. Then the loser's goes.
            push.refs.setdefault(loser.name, None)
        is_branch = conflict.ref.startswith(HEADS)
        is_merged = (
            new_sha and is_branch and await checks.contains(push.path, new_sha, str(loser.sha))
        )
        # If the user pushes or deletes the loser's ref, that value stays.
        if not is_merged:
            push.refs.setdefault(conflict.ref, loser.sha)


def why_not_moved(mirror: Mirror, own_id: FeedId) -> list[str]:
    """Return a note on why the user's push is a proposal; none if their pushes move refs."""
    if own_id not in mirror.trust.counted:
        return [N_("You are not a maintainer, so your push is a proposal; see lichen git who.")]
    if (count := mirror.trust.threshold) > 1:
        return [
            N_("Your push is a proposal until {count} maintainers have pushed it.", count=count)
        ]
    return []


async def _lost_commit_notes(push: Push, after: Mirror, own_id: FeedId) -> list[str]:
    """Warn a maintainer whose proposal would take commits off a branch.

    Git may have compared the push only with the user's earlier proposal; see ``pushable_refs``.
    """
    if own_id not in after.trust.counted:
        return []
    notes: list[str] = []
    for name, sha in push.refs.items():
        tip = after.refs.get(name, sha)
        awaits_approval = name.startswith(HEADS) and tip != sha and after.trust.threshold > 1
        if awaits_approval and sha and tip and not await checks.contains(after.path, sha, tip):
            note = N_(
                "Your proposal lacks commits of {name}. If it is approved, they leave that branch.",
                name=name.removeprefix(HEADS),
            )
            notes.append(note)
    return notes


async def _send(peer: Peer, push: Push) -> None:
    """Publish ``push.refs`` with their objects. Raises ApiError."""
    basis = basis_of(push.mirror, peer.id, push.refs)
    resumed, sent_ids = await _interrupted_push(peer, push)
    # The last update of an interrupted push links the others, so it stands for all of them.
    if resumed and resumed[-1].key not in basis.needs:
        basis.needs.append(resumed[-1].key)
    tips = list(dict.fromkeys(filter(None, push.refs.values())))
    # The input of ``git rev-list``: all that the new values reach, but the basis does not.
    revisions = lines_of(*tips, *(f"^{sha}" for sha in basis.tips))
    types = await _check_tips(push, tips, basis.tips)
    files: list[File] = []
    try:
        packs = await _store_packs(peer, push, revisions, sent_ids, files)
        commits, commit_count = await _listed_commits(push.path, revisions)
        chain = encode_chain(push, basis, packs, commits=commits, commit_count=commit_count)
        await _check_and_publish(peer, push, chain, files, resumed=resumed, types=types)
    except ApiError:
        await _remove_unsent(peer, files)
        raise


async def _store_packs(
    peer: Peer, push: Push, revisions: bytes, sent_ids: set[bytes], files: list[File]
) -> list[Content]:
    """Pack the objects of ``revisions`` except ``sent_ids``, and return each pack's members.

    The blobs are appended to ``files``, so that the caller can remove them after an error.
    """
    with bare.scratch(push.mirror.path) as folder:
        written = await write_packs(push.path, folder, revisions, sent_ids)
        await _check_quota(peer, written)
        return [await _store_pack(peer, push, pack, files) for pack in written]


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
        packs = [*(pack for update in resumed for pack in update.packs), *files[::2]]
        if packs and (reason := await checks.add_packs(peer, builder.path, packs)):
            raise refusal(reason)
        await _publish_chain(peer, push, chain, files)
        # Record that the packs and objects have passed, so that the mirror does not check them
        # again.
        builder.record.taken.update(push.published)
        builder.record.whole.update(types or {})
        builder.save()
        await queries.folded(peer)


async def _remove_unsent(peer: Peer, files: Sequence[File]) -> None:
    """Remove the blobs of a failed push, except those that a published update names."""
    for file in files:
        if peer.blobs.mark(file.link) == UNSENT:
            await peer.blobs.remove(file.link)


async def _interrupted_push(peer: Peer, push: Push) -> tuple[list[Update], set[bytes]]:
    """Return the updates of an interrupted push, and the hex ids of the objects in their packs.

    Both are empty if there is no such push, or if one of its blobs is gone.
    """
    resumed = interrupted_updates(push.mirror, peer.id)
    sent_ids: set[bytes] = set()
    try:
        for update in resumed:
            for pack, index in zip(update.packs, update.indexes, strict=False):
                # The pack is read only to make sure that it is still stored.
                await checks.read_file(peer, pack)
                sent_ids.update(ids_in(await checks.read_file(peer, index)))
    except checks.PackGoneError:
        return [], set()
    return resumed, sent_ids


async def _check_tips(push: Push, tips: Sequence[str], known: Sequence[str]) -> dict[str, str]:
    """Refuse new values that other peers would not apply; else return each one's object type.

    The history of the objects in ``known`` is taken to be complete. Raises ApiError.
    """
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
    """Raise ApiError if the packs exceed the disk space that is left for all repositories."""
    size = sum(pack.stat().st_size for pack in packs)
    space = max(0, bare.quota_of(peer) - await asyncio.to_thread(bare.used_bytes, peer))
    if size > space:
        message = N_(
            "This push has {size} bytes, but only {room} are left of the quota.",
            size=size,
            room=space,
        )
        raise ApiError("limit", message, QUOTA_HINT)


async def _store_pack(peer: Peer, push: Push, pack: Path, files: list[File]) -> Content:
    """Store a pack and its index as blobs, append them to ``files``, and return their members."""
    members: Content = {}
    for member, path in (("packs", pack), ("indexes", pack.with_suffix(".idx"))):
        data = await asyncio.to_thread(path.read_bytes)
        # Bytes 8 to 12 of a pack count its objects. The pack comes first, so the index's are
        # ignored.
        members.setdefault("num_objects", int.from_bytes(data[8:12]))
        members[member] = [await _store_file(peer, push, data, files)]
    return members


async def _store_file(peer: Peer, push: Push, data: bytes, files: list[File]) -> Content:
    """Store a blob without sharing it, append it to ``files``, and return its link.

    In a private repository each blob is encrypted with a random key, which the link includes.
    """
    key = os.urandom(32) if push.mirror.repo.is_private else b""
    if key:
        data = await asyncio.to_thread(box_blob, data, key)
    blob_id = await peer.blobs.add(data, is_shared=False, is_encrypted=bool(key))
    file = File(blob_id, b64encode(key).decode())
    files.append(file)
    link: Content = {"link": file.link, "size": len(data)}
    return {**link, "key": file.key} if key else link


async def _listed_commits(path: Path, revisions: bytes) -> tuple[list[Content], int]:
    """Return the newest commits of a push in git-ssb's format, and the total number."""
    options = (f"--max-count={COMMITS_MAX}", "--format=%P%n%s%x00", "--stdin")
    output = await read_git(path, "rev-list", *options, data=revisions)
    commits: list[Content] = []
    # Each entry is "commit ID", the parents and the title, on a line each, and ends with a NUL.
    for entry in output.decode("utf-8", "replace").split("\0\n")[:-1]:
        sha, parents, title = entry.removeprefix("commit ").split("\n", 2)
        commits.append(
            {"sha1": sha, "title": title[:TITLE_CHARACTERS_MAX], "parents": [*parents.split()]}
        )
    if len(commits) < COMMITS_MAX:
        return commits, len(commits)
    return commits, int(await read_git(path, "rev-list", "--count", "--stdin", data=revisions))


async def _publish_chain(
    peer: Peer, push: Push, chain: Sequence[Content], files: Sequence[File]
) -> None:
    """Publish the updates one by one, since each links the id of the previous one.

    ``files`` has the pack and the index of each update, which are shared once it is published.
    """
    for position, content in enumerate(chain):
        if position:
            content["repoBranch"] = [push.published[-1]]
        (stored,) = await peer.publish([content])
        push.published.append(stored.key)
        for file in files[2 * position : 2 * position + 2]:
            peer.blobs.share(file.link)
