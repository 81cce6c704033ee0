"""A push, what it builds on, and its encoding as messages. No I/O; ``actions.py`` does that.

A push is published as a chain of *updates* (``git-update`` messages, in the format of the
JavaScript program git-ssb). Each names at most one *pack*, a file of git objects. The refs and the
titles of the commits come at the end. A *claim* is the value that one update gives one ref. The
*user* is this peer's owner, whose feed is ``own_id``. A ``Mirror`` is this peer's bare repository;
its ``lineage`` has the histories of a fork's upstreams, and last its own.

Maintainers' pushes *count*: they move refs. The repository's owner names the maintainers for
everybody, and each user may add others for themselves. A push that does not move a ref by itself is
a *proposal*.

No server orders the pushes, so the first update links the earlier ones whose packs it needs
(``repoBranch``), and others that it comes after (``refsBranch``). A push takes objects only from
its author's updates and from those that count for everybody, because other readers may not have
anybody else's feed. git-ssb stops following ``repoBranch`` at a message whose refs it has, so every
update whose objects are left out is linked directly.
"""

from collections.abc import Awaitable, Callable, Sequence
from itertools import takewhile
from pathlib import Path

import msgspec

from lichen.apps.git.content import Content, Refs, Update, as_list, id_prefix_of
from lichen.apps.git.limits import LINKS_MAX, MAINTAINERS_MAX
from lichen.apps.git.repos.actions import addressed
from lichen.apps.git.repos.mirror import Mirror
from lichen.apps.git.rules import Claim
from lichen.apps.git.team.rules import Signed, Trust
from lichen.feed.canonical import JsonValue, encode_compact, encode_indented
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError
from lichen.words import N_

PUBLIC_BYTES_MAX = 7_600
"""The size of a public content as it is signed. The whole message may have 8,192."""
PRIVATE_BYTES_MAX = 4_700
"""The size of a private content. Encryption adds a key per reader, and base64 adds a third."""


class Push(msgspec.Struct):
    """A push in progress, and its results.

    ``issues.push_hook.before_push`` may change it before anything is published.
    """

    mirror: Mirror
    """The repository before the push."""
    path: Path
    """A repository with the old and the new objects."""
    refs: Refs
    """The refs to publish; None deletes one. ``actions._push`` drops those without a change."""
    requests: Refs = {}
    """Refs pushed to ``refs/for/…`` to open or revise a pull request, by full name.

    They are not published. ``before_push`` adds the request's branch to ``refs`` instead.
    """
    options: dict[str, str] = {}
    """The push options. One without ``=`` has the value ""."""
    members: Content = {}
    """Extra members of the update that has the last ref, such as ``head``.

    ``issues`` lists the changes to issues, and is spread over further updates if it is long.
    """
    reported: dict[str, str] = {}
    """For each of ``requests``, the ref that git reports instead."""
    notes: list[str] = []
    """Phrases to show to the user."""
    callbacks: list[Callable[[], Awaitable[None]]] = []
    """Callbacks that run after the updates are published, even if there were none."""
    published: list[MsgId] = []
    """The ids of the updates that have been published so far, oldest first."""
    is_proposal: bool = False
    """The push does not move the refs by itself."""
    is_echo: bool = False
    """The owner makes the push with a change of the team, to restate the leavers' refs after it.

    It is for git-ssb, which does not understand the change. See ``team/echo.py``.
    """


class Basis(msgspec.Struct, frozen=True):
    """The earlier updates that a push builds on."""

    tips: list[str]
    """Object ids whose history is in the packs of ``needs``, and so is not packed again."""
    needs: list[MsgId]
    """The updates whose packs the push needs; published as ``repoBranch``."""
    after: list[MsgId]
    """Further updates that the push is ordered behind; published as ``refsBranch``."""
    applied: dict[str, int] = {}
    """Up to which sequence the user has applied each other maintainer's pushes, by id prefix.

    Readers let this push override another maintainer's refs only up to that sequence, since git has
    not compared it with their later pushes. It is empty if the user is no maintainer.
    """


def basis_of(mirror: Mirror, own_id: FeedId, refs: Refs) -> Basis:
    """Return the objects that a push of these refs need not publish, and the updates to link."""
    history = mirror.lineage[-1]
    seen = _seen_updates(mirror, own_id)
    tips, needs = _reusable_objects(mirror, own_id, refs, seen)
    # ``clocks.seen`` has an entry for each update of this repository, and none for an upstream's.
    local = [update for update in seen if update.key in history.clocks.seen]
    # Link each maintainer's last update directly: a reader may lack the feeds in between.
    last_by_author = {update.author: update for update in local if history.counts_update(update)}
    last_updates = [update for update in local if last_by_author.get(update.author) is update]
    after = [update.key for update in last_updates[-LINKS_MAX:]]
    after += _unlinked(local, lambda update: update.after)
    # Readers order a push behind its ``needs`` too, so those are not repeated.
    after = [update_id for update_id in dict.fromkeys(after) if update_id not in needs]
    if own_id not in mirror.trust.counted:
        return Basis(tips, needs, after)
    others = [update for update in last_updates if update.author != own_id][-MAINTAINERS_MAX:]
    return Basis(
        tips, needs, after, {id_prefix_of(update.author): update.sequence for update in others}
    )


def _reusable_objects(
    mirror: Mirror, own_id: FeedId, refs: Refs, seen: Sequence[Update]
) -> tuple[list[str], list[MsgId]]:
    """Return ``Basis.tips`` and ``Basis.needs`` for a push, chosen from the ``seen`` updates."""
    # A private circle, the group that reads a private repository, hides the later pushes of
    # somebody whom it has removed for good. Older programs cannot get the objects of these, or of
    # pushes that build on them. So this push packs those objects again.
    unreadable = {update_id for history in mirror.lineage for update_id in history.unreadable}
    # The position in ``seen`` of each update whose objects the push may leave out.
    positions = {
        update.key: position
        for position, update in enumerate(seen)
        if update.author == own_id
        or any(counts_for_all(history.trust, update) for history in mirror.lineage)
        if update.key not in unreadable
    }
    pushed = [claim for by_ref in mirror.resolved.pushed.values() for claim in by_ref.values()]
    claims = [
        claim for claim in (*mirror.resolved.chosen.values(), *pushed) if claim.update in positions
    ]
    # Only ``LINKS_MAX`` updates are chosen, since the refs must fit into the message too. Prefer
    # the default branch, then the values and the refs that are being pushed, then the newest.
    new_shas = set(refs.values())
    claims.sort(
        key=lambda claim: (
            claim.name == mirror.head,
            claim.sha in new_shas,
            claim.name in refs,
            positions[claim.update],
        ),
        reverse=True,
    )
    needs = list(dict.fromkeys(claim.update for claim in claims))[:LINKS_MAX]
    tips = sorted({str(claim.sha) for claim in claims if claim.update in needs})
    # git-ssb links no packs from a push that only sets refs. Such an update does not say where its
    # objects are, so the last updates with packs are linked as well.
    needed_updates = [seen[positions[update_id]] for update_id in needs]
    if any(not update.packs and not update.needs for update in needed_updates):
        with_packs = [update for update in seen if update.key in positions and update.packs]
        last_ids = _unlinked(with_packs, lambda update: update.needs)
        needs += [update_id for update_id in last_ids if update_id not in needs]
    return tips, needs


def counts_for_all(trust: Trust, push: Signed) -> bool:
    """Return whether a push counts for everybody, and not just because the user added its author.

    That includes the pushes that still count of a former maintainer.
    """
    is_named = push.author == trust.owner or push.author in trust.named
    return is_named or (push.author in trust.former and trust.counts(push))


def awaited_claims(mirror: Mirror, own_id: FeedId) -> dict[str, Claim]:
    """Return, by ref, other people's last moves whose objects may still arrive.

    ``actions.py`` refuses a push that would displace one of them. If no pack or message is
    outstanding, the result is empty: a claim whose objects were refused would otherwise block its
    ref for good.
    """
    history = mirror.lineage[-1]
    last_moves = {
        claim.name: claim
        for claim in history.claims
        if history.counts(claim) and not history.clocks.is_proposal(claim)
    }
    # ``behind`` has the claims that would count, but whose objects are missing or were refused.
    behind = mirror.resolved.behind if _is_waiting(mirror) else []
    return {
        claim.name: claim
        for claim in behind
        if claim == last_moves.get(claim.name) and claim.author != own_id
    }


def _is_waiting(mirror: Mirror) -> bool:
    """Return whether needed packs or messages are missing, or the quota keeps packs out."""
    return bool(mirror.fetch.missing or mirror.fetch.is_over_quota or mirror.fetch.unknown)


def _seen_updates(mirror: Mirror, own_id: FeedId) -> list[Update]:
    """Return the updates that a push may link, in causal order and with those of upstreams first.

    A push can replace what it links. So other people's updates that wait for packs are left out:
    git has not compared the push with their commits.
    """
    waiting = {*mirror.resolved.unapplied, *(claim.update for claim in mirror.resolved.behind)}
    unseen_ids = waiting if _is_waiting(mirror) else set()
    seen = []
    for history in mirror.lineage:
        unseen_authors: set[FeedId] = set()
        for update in history.updates:
            # A link to an update also stands for all that it links, and for its author's earlier
            # updates. So whatever comes after an unseen update is left out too.
            is_unseen = update.author in unseen_authors or not unseen_ids.isdisjoint(
                (update.key, *update.after)
            )
            if is_unseen and update.author != own_id:
                unseen_ids.add(update.key)
                unseen_authors.add(update.author)
            else:
                seen.append(update)
    return seen


def _unlinked(
    updates: Sequence[Update], links_of: Callable[[Update], Sequence[MsgId]]
) -> list[MsgId]:
    """Return the ids of the last ``LINKS_MAX`` updates that none of the others links."""
    linked_ids = {link for update in updates for link in links_of(update)}
    return [update.key for update in updates if update.key not in linked_ids][-LINKS_MAX:]


def interrupted_updates(mirror: Mirror, own_id: FeedId) -> list[Update]:
    """Return the updates of the user's last push if it lacks its final one, oldest first.

    The next push resumes it, and does not publish the objects of its packs again.
    """
    newest_first = (
        update for update in reversed(mirror.lineage[-1].updates) if update.author == own_id
    )
    chain: list[Update] = []
    for update in takewhile(lambda update: update.is_partial, newest_first):
        # A partial update that the chain does not link is from a push that was not resumed.
        if not chain or update.key in chain[-1].needs:
            chain.append(update)
    return chain[::-1]


def encode_chain(
    push: Push,
    basis: Basis,
    packs: Sequence[Content],
    commits: Sequence[Content],
    commit_count: int,
) -> list[Content]:
    """Return the contents of a push's updates. Raises ApiError if one is too large.

    Each of ``packs`` has the members that name one pack and its index, and goes into the update at
    the same position. ``commits`` are listed as far as they fit, and ``commits_more`` counts the
    rest of ``commit_count``. All updates but the last are marked as ``partial``.

    The caller must set ``repoBranch`` of each later update to the id of the previous one.
    """
    repo = push.mirror.repo
    blank: Content = {"type": "git-update", "repo": repo.id, "repoOwner": repo.author}
    # No refs are an empty list: go-ssb rejects `{}`, and git-ssb-web crashes without the member.
    # The id in ``repoBranch`` only reserves the space for the previous update's.
    blank |= {"refs": [], "refsBranch": [], "repoBranch": [repo.id], "partial": True}
    # The last list of maintainers that the user knows, or else the repository's id.
    blank["team"] = next(reversed(push.mirror.trust.lists))
    if basis.applied:
        blank["applied"] = {**basis.applied}
    if push.is_proposal:
        blank["proposal"] = True
    if push.is_echo:
        blank["echo"] = True
    blank = addressed(repo.recps, blank)
    chain = [blank | pack for pack in packs] or [dict(blank)]
    chain[0] |= {"refsBranch": [*basis.after], "repoBranch": [*basis.needs]}

    def add(members: Content) -> None:
        """Add members to the last update, or to a new one if they do not fit."""
        if not _fits(_joined(chain[-1], members)):
            chain.append(blank)
        chain[-1] = _joined(chain[-1], members)
        if not _fits(chain[-1]):
            raise ApiError("limit", N_("This push does not fit into messages."))

    members = dict(push.members)
    issues = as_list(members.pop("issues", None))
    head = members.get("head", push.mirror.head)
    # Without a master branch, git-ssb uses the last ref as the default branch.
    names = sorted(push.refs, key=lambda name: (name == head, name))
    for name in names[:-1]:
        add({"refs": {name: push.refs[name]}})
    last_ref: Content = {name: push.refs[name] for name in names[-1:]}
    add({"refs": last_ref or [], **members, "commits": [], "commits_more": commit_count})
    last_ref_index = len(chain) - 1
    for issue in issues:
        add({"issues": [issue]})
    # The commits are only for display, so they get the space that is left, and no further update.
    for listed_count, commit in enumerate(commits, 1):
        longer = _joined(
            chain[last_ref_index],
            {"commits": [commit], "commits_more": commit_count - listed_count},
        )
        if not _fits(longer):
            break
        chain[last_ref_index] = longer
    if not chain[last_ref_index]["commits_more"]:
        del chain[last_ref_index]["commits_more"]
    del chain[-1]["partial"]
    return chain


def _joined(content: Content, members: Content) -> Content:
    """Return a copy of a content with further members; see ``_merged`` for those that it has."""
    return content | {name: _merged(content.get(name), value) for name, value in members.items()}


def _merged(old: JsonValue, new: JsonValue) -> JsonValue:
    """Return two objects or two lists as one. In any other case ``new`` replaces ``old``."""
    if isinstance(old, dict) and isinstance(new, dict):
        return old | new
    return old + new if isinstance(old, list) and isinstance(new, list) else new


def _fits(content: Content) -> bool:
    """Return whether a content fits into a message. One with ``recps`` will be encrypted."""
    if "recps" in content:
        return len(encode_compact(content).encode()) <= PRIVATE_BYTES_MAX
    return len(encode_indented({"content": content}).encode()) <= PUBLIC_BYTES_MAX
