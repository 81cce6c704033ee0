"""Merging a pull request within the peer. The push that follows marks it as merged."""

from lichen.apps.git.content import HEADS
from lichen.apps.git.issues import pulls, reading
from lichen.apps.git.issues.pushing import merged_item, publish_item
from lichen.apps.git.issues.rules import Issue
from lichen.apps.git.issues.view import PrivateIssuesView
from lichen.apps.git.limits import WAIT_S
from lichen.apps.git.remote.push import Push
from lichen.apps.git.remote.pushing import publish_push
from lichen.apps.git.repos.checking import contains
from lichen.apps.git.repos.keeping import indexed
from lichen.apps.git.repos.reading import trust_of
from lichen.apps.git.running import read_git, run_git
from lichen.node.errors import ApiError
from lichen.node.paths import segment_of
from lichen.node.peer import Peer
from lichen.text.lines import clean_line
from lichen.words import N_


async def merge(peer: Peer, issue: Issue, seen: str = "") -> Push:
    """Merge the last revision: it must be the ``seen``, else the reviewed one. Raises ApiError."""
    await indexed(peer, issue.repo, PrivateIssuesView.name if issue.repo.is_private else "index")
    issue = await reading.open_issue(peer, issue.id)
    branch = pulls.pull_of(issue).base
    if peer.id not in trust_of(peer, issue.repo).counted:
        raise ApiError("refused", N_("Only maintainers can merge."))
    if issue.state != "open" or issue.is_draft:
        raise ApiError("refused", N_("Only an open pull request that is no draft can be merged."))
    known = await pulls.revisions(peer, issue)
    meant, review = pulls.pick(known, seen), issue.reviews.get(peer.id)
    if (review.commit if review and not seen else meant.commit) != known[-1].commit:
        raise ApiError("refused", N_("There is a newer revision. Look at it first."))
    async with pulls.comparing(peer, issue, known[-1], WAIT_S) as one:
        name = HEADS + branch
        if any(claim.name == name for claim in one.base.decided.behind):
            words = N_("The last push to {name} is not here yet.", name=branch)
            hint = N_("Run: {command}", command=f"lichen git sync {issue.repo.url}")
            raise ApiError("unreachable", words, hint)
        if (tip := one.base.refs.get(name)) is None:
            raise pulls.no_branch(branch)
        if await contains(one.path, tip, one.commit):
            await publish_item(peer, issue.repo, merged_item(issue, one.commit))
            notes: list[str] = [N_("Merged {id}", id=issue.id)]
            return Push(one.base, one.path, {}, {}, {}, {}, notes=notes)
        merged = await _merged(peer, issue, one, tip)
        return await publish_push(peer, issue.repo, one.path, {name: merged}, expected={name: tip})


async def _merged(peer: Peer, issue: Issue, one: pulls.Compared, tip: str) -> str:
    if one.start == tip:
        return one.commit
    hint = N_(
        "Get the commits with lichen git pr checkout {id}, merge them, and push.", id=issue.id[:9]
    )
    # The diff starts at one merge base. With several, a merge can change what it does not show.
    bases = await read_git(one.path, "merge-base", "--all", tip, one.commit)
    if bases.decode().split() != [one.start]:
        raise ApiError("refused", N_("These branches have several merge bases."), hint)
    options = ("--write-tree", "--name-only", "--no-messages", "-z")
    ended = await run_git(one.path, "merge-tree", *options, tip, one.commit)
    tree, *files = ended.output.decode("utf-8", "replace").strip("\0\n").split("\0")
    if ended.code != 0:
        words = (
            N_("These files have conflicts: {names}", names=clean_line(", ".join(files), 300))
            if files
            else N_("Git could not merge this here; it needs version 2.38 or newer for that.")
        )
        raise ApiError("refused", words, hint)
    name = (await peer.faces([peer.id]))[peer.id].public_name or ""
    person = {
        "NAME": name if any(map(str.isalnum, name)) else peer.id[:9],
        "EMAIL": f"{segment_of(peer.id)}@ssb.invalid",
    }
    variables = {
        f"GIT_{who}_{key}": person[key] for who in ("AUTHOR", "COMMITTER") for key in person
    }
    text = f"Merge: {issue.title}\n\nPull request {issue.id}\n".encode()
    parents = ("-p", tip, "-p", one.commit)
    said = await read_git(one.path, "commit-tree", tree, *parents, data=text, environment=variables)
    return said.decode().strip()
