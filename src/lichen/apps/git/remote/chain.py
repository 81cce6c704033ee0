"""The messages of one push: a pack in each, then the refs, and the commits in the last. Pure."""

from collections.abc import Sequence

from lichen.apps.git.content import Content, listed
from lichen.apps.git.remote.basis import Basis
from lichen.apps.git.remote.push import Push
from lichen.apps.git.repos.writing import addressed
from lichen.feed.canonical import JsonValue, encode_compact, encode_indented
from lichen.node.errors import ApiError
from lichen.words import N_

PUBLIC_BYTES_MAX = 7_600
"""A content as it is signed: with author, signature and so on, a message has at most 8,192."""
PRIVATE_BYTES_MAX = 4_700
"""The same before encryption, which adds a key for each reader and a third for base64."""


def encode_chain(
    push: Push, basis: Basis, packs: Sequence[Content], commits: Sequence[Content], count: int
) -> list[Content]:
    """Return the updates of a push of ``count`` commits. Raises ApiError if one is too large.

    In all but the first, ``repoBranch`` is yet to be set to the id of the one before.
    """
    repo = push.mirror.repo
    blank: Content = {"type": "git-update", "repo": repo.id, "repoOwner": repo.owner}
    blank |= {"refsBranch": [], "repoBranch": [repo.id], "partial": True}
    if push.is_proposal:
        blank["proposal"] = True
    blank = addressed(repo.recps, blank)
    chain = [blank | pack for pack in packs] or [dict(blank)]
    chain[0] |= {"refsBranch": [*basis.after], "repoBranch": [*basis.needs]}

    def add(members: Content) -> None:
        if not _fits(_joined(chain[-1], members)):
            chain.append(blank)
        chain[-1] = _joined(chain[-1], members)
        if not _fits(chain[-1]):
            raise ApiError("limit", N_("This push does not fit into messages."))

    members = dict(push.members)
    issues = listed(members.pop("issues", None))
    head = members.get("head", push.mirror.head)
    # Without a branch master, git-ssb takes the last ref for the default branch.
    names = sorted(push.refs, key=lambda name: (name == head, name))
    for name in names[:-1]:
        add({"refs": {name: push.refs[name]}})
    last: Content = {name: push.refs[name] for name in names[-1:]}
    add({"refs": last, **members, "commits": [], "commits_more": count})
    told = len(chain) - 1
    for issue in issues:
        add({"issues": [issue]})
    for shown, commit in enumerate(commits, 1):
        longer = _joined(chain[told], {"commits": [commit], "commits_more": count - shown})
        if not _fits(longer):
            break
        chain[told] = longer
    if not chain[told]["commits_more"]:
        del chain[told]["commits_more"]
    del chain[-1]["partial"]
    return chain


def _joined(content: Content, members: Content) -> Content:
    return content | {name: _sum(content.get(name), value) for name, value in members.items()}


def _sum(old: JsonValue, new: JsonValue) -> JsonValue:
    if isinstance(old, dict) and isinstance(new, dict):
        return old | new
    return old + new if isinstance(old, list) and isinstance(new, list) else new


def _fits(content: Content) -> bool:
    if "recps" in content:
        return len(encode_compact(content).encode()) <= PRIVATE_BYTES_MAX
    return len(encode_indented({"content": content}).encode()) <= PUBLIC_BYTES_MAX
