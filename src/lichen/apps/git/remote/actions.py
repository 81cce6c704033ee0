"""Checks and publishes a push, whether it comes from git or from within the peer."""

from collections.abc import Mapping
from pathlib import Path

from lichen.apps.git import rules
from lichen.apps.git.content import HEADS, REQUESTS, Content, Refs, Repo, is_ref_name, is_sha
from lichen.apps.git.issues.pulls import no_branch
from lichen.apps.git.issues.push_hook import before_push
from lichen.apps.git.remote.push import Push
from lichen.apps.git.remote.upload import send
from lichen.apps.git.repos import bare, checks, queries
from lichen.apps.git.repos.mirror import Mirror, open_mirror
from lichen.apps.git.repos.replication import keep
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, Peer, finish
from lichen.text.lines import clean_line
from lichen.words import N_


def decides(mirror: Mirror, own: FeedId) -> bool:
    """Return whether the owner's push alone moves a ref."""
    return own in mirror.trust.counted and mirror.trust.threshold == 1


def pushable_refs(mirror: Mirror, own: FeedId) -> dict[str, str]:
    """Return the refs that the owner pushes against: their own last values, unless they decide."""
    if decides(mirror, own):
        return mirror.refs
    mine = mirror.resolved.pushed.get(own, {})
    return mirror.refs | {name: str(claim.sha) for name, claim in mine.items()}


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
        async with peer.lock(f"git.push {repo.id}"):
            await queries.folded(peer)
            mirror = await keep(peer, repo)
            push = Push(mirror, path, {}, options={**(options or {})}, members={**(members or {})})
            for name, sha in refs.items():
                (push.requests if name.startswith(REQUESTS) else push.refs)[name] = sha
            with bare.disk_errors():
                await _push(peer, push, expected or {}, current)
            return push

    return await finish(run())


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
        if push.refs and not push.is_proposal:
            await _restate(push, peer.id)
        await send(peer, push)
        push.notes.append(N_("Published as {id}", id=push.published[-1]))
        after = await open_mirror(peer, mirror.repo)
        if any(after.refs.get(name) != push.refs[name] for name in direct if name in push.refs):
            push.notes += _why_not_moved(after, peer.id)
    for step in push.callbacks:
        await step()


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


async def _restate(push: Push, own: FeedId) -> None:
    """Resolve conflicts for git-ssb too, by restating both values unless the push merged them."""
    mirror = push.mirror

    def is_ours(claim: rules.Claim) -> bool:
        """Exclude values from an upstream, and from people whom only the owner added."""
        is_shared = claim.author in {own, mirror.trust.owner, *mirror.trust.named}
        return claim.name in push.refs or (is_shared and claim.update in mirror.lineage[-1].clocks)

    for claim in filter(is_ours, mirror.resolved.concurrent):
        push.refs.setdefault(claim.name, claim.sha)
    for each in mirror.resolved.conflicts:
        if not is_ours(each.chosen) and each.ref not in push.refs:
            continue
        value = push.refs.setdefault(each.chosen.name, each.chosen.sha)
        push.refs.setdefault(each.other.name, None)  # the names differ only if they clash
        is_branch = each.ref.startswith(HEADS)
        if not (
            value and is_branch and await checks.contains(push.path, value, str(each.other.sha))
        ):
            push.refs.setdefault(each.ref, each.other.sha)


def _why_not_moved(mirror: Mirror, own: FeedId) -> list[str]:
    if own not in mirror.trust.counted:
        return [N_("You are not a maintainer, so your push is a proposal; see lichen git who.")]
    if (count := mirror.trust.threshold) > 1:
        return [
            N_("Your push is a proposal until {count} maintainers have pushed it.", count=count)
        ]
    return []
