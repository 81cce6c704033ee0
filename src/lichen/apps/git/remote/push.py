"""A push and its messages: a pack in each, then the refs, and the commits in the last. Pure.

A push builds only on its author's updates and on those that count for everybody, because other
readers may not have anybody else's feed. git-ssb stops following ``repoBranch`` at a message whose
refs it has, so every update whose objects are left out is linked directly.
"""

from collections.abc import Awaitable, Callable, Sequence
from itertools import takewhile
from pathlib import Path

import msgspec

from lichen.apps.git.content import Content, Refs, Update, listed, mark_of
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
"""The size of a content as it is signed. The whole message may have 8,192."""
PRIVATE_BYTES_MAX = 4_700
"""The size of a private content. Encryption adds a key per reader, and base64 adds a third."""


class Push(msgspec.Struct):
    """A push. ``issues.push_hook.before_push`` may change it before anything is published."""

    mirror: Mirror
    """The repository before the push."""
    path: Path
    """A repository with the old and the new objects."""
    refs: Refs
    """The refs to publish. Those that already have their value are dropped later."""
    requests: Refs = {}
    """Refs pushed to ``refs/for/…``, by full name. They are published only through ``refs``."""
    options: dict[str, str] = {}
    """The push options. One without ``=`` has the value ""."""
    members: Content = {}
    """Extra members of the last update. A long list of ``issues`` is spread over several."""
    reported: dict[str, str] = {}
    """For each of ``requests``, the ref that git reports instead."""
    notes: list[str] = []
    """Phrases to show to the user."""
    callbacks: list[Callable[[], Awaitable[None]]] = []
    """Callbacks that run after the updates are published, even if there were none."""
    published: list[MsgId] = []
    is_proposal: bool = False
    """The push does not move the refs by itself."""
    is_echo: bool = False
    """The push only repeats the state after a change of the team, for older programs."""


class Basis(msgspec.Struct, frozen=True):
    """What a push builds on. Objects reachable from ``tips`` are in the packs of ``needs``."""

    tips: list[str]
    needs: list[MsgId]
    after: list[MsgId]
    applied: dict[str, int] = {}
    """See ``Update.applied``."""


def basis_of(mirror: Mirror, own: FeedId, refs: Refs) -> Basis:
    """Return the objects that a push of these refs need not publish, and the updates to link."""
    seen = _seen(mirror, own)
    unreadable = {key for each in mirror.lineage for key in each.unreadable}
    places = {
        update.key: place
        for place, update in enumerate(seen)
        if update.author == own or any(is_shared(each.trust, update) for each in mirror.lineage)
        if update.key not in unreadable
    }
    pushed = [claim for each in mirror.resolved.pushed.values() for claim in each.values()]
    claims = [each for each in (*mirror.resolved.chosen.values(), *pushed) if each.update in places]
    values = set(refs.values())
    claims.sort(
        key=lambda c: (c.name == mirror.head, c.sha in values, c.name in refs, places[c.update]),
        reverse=True,
    )
    needs = list(dict.fromkeys(claim.update for claim in claims))[:LINKS_MAX]
    tips = sorted({str(claim.sha) for claim in claims if claim.update in needs})
    if any(not seen[places[key]].packs and not seen[places[key]].needs for key in needs):
        # git-ssb links no packs from a push that only sets refs.
        with_packs = [each for each in seen if each.key in places and each.packs]
        needs += [key for key in _heads(with_packs, lambda each: each.needs) if key not in needs]
    here = [each for each in seen if each.key in mirror.lineage[-1].clocks.seen]
    # Link the maintainers' updates directly: a reader may lack the feeds in between.
    latest = {each.author: each for each in here if mirror.lineage[-1].counts_update(each)}
    counted = [each for each in here if latest.get(each.author) is each]
    after = [each.key for each in counted[-LINKS_MAX:]] + _heads(here, lambda each: each.after)
    after = [key for key in dict.fromkeys(after) if key not in needs]
    if own not in mirror.trust.counted:
        return Basis(tips, needs, after)
    others = [each for each in counted if each.author != own][-MAINTAINERS_MAX:]
    return Basis(tips, needs, after, {mark_of(each.author): each.sequence for each in others})


def is_shared(trust: Trust, push: Signed) -> bool:
    """Return whether a push counts for everybody, and not just by the viewer's own list."""
    is_named = push.author == trust.owner or push.author in trust.named
    return is_named or (push.author in trust.former and trust.counts(push))


def awaited(mirror: Mirror, own: FeedId) -> dict[str, Claim]:
    """Return the refs that somebody else has moved last, to objects that have not arrived."""
    history = mirror.lineage[-1]
    moves = (c for c in history.claims if history.counts(c) and not history.clocks.is_proposal(c))
    last = {claim.name: claim for claim in moves}
    behind = mirror.resolved.behind if _is_waiting(mirror) else []
    return {
        each.name: each for each in behind if each == last.get(each.name) and each.author != own
    }


def _is_waiting(mirror: Mirror) -> bool:
    return bool(mirror.fetch.missing or mirror.fetch.is_over_quota or mirror.fetch.unknown)


def _seen(mirror: Mirror, own: FeedId) -> list[Update]:
    """Return the updates except those that wait for packs: a push must not replace them unseen."""
    waiting = {*mirror.resolved.unapplied, *(claim.update for claim in mirror.resolved.behind)}
    unseen = waiting if _is_waiting(mirror) else set()
    seen = []
    for history in mirror.lineage:
        authors: set[FeedId] = set()
        for each in history.updates:
            is_later = each.author in authors or not unseen.isdisjoint((each.key, *each.after))
            if is_later and each.author != own:
                unseen.add(each.key)
                authors.add(each.author)
            else:
                seen.append(each)
    return seen


def _heads(updates: Sequence[Update], links: Callable[[Update], Sequence[MsgId]]) -> list[MsgId]:
    linked = {key for each in updates for key in links(each)}
    return [each.key for each in updates if each.key not in linked][-LINKS_MAX:]


def interrupted(mirror: Mirror, own: FeedId) -> list[Update]:
    """Return the owner's updates of a push that lacks its final update, oldest first."""
    mine = (each for each in reversed(mirror.lineage[-1].updates) if each.author == own)
    chain: list[Update] = []
    for update in takewhile(lambda each: each.is_partial, mine):
        if not chain or update.key in chain[-1].needs:
            chain.append(update)
    return chain[::-1]


def encode_chain(
    push: Push, basis: Basis, packs: Sequence[Content], commits: Sequence[Content], count: int
) -> list[Content]:
    """Return the updates of a push of ``count`` commits. Raises ApiError if one is too large.

    The caller must set ``repoBranch`` of each later update to the id of the previous one.
    """
    repo = push.mirror.repo
    blank: Content = {"type": "git-update", "repo": repo.id, "repoOwner": repo.author}
    # No refs are an empty list: go-ssb rejects `{}`, and git-ssb-web crashes without the member.
    blank |= {"refs": [], "refsBranch": [], "repoBranch": [repo.id], "partial": True}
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
        if not _fits(_joined(chain[-1], members)):
            chain.append(blank)
        chain[-1] = _joined(chain[-1], members)
        if not _fits(chain[-1]):
            raise ApiError("limit", N_("This push does not fit into messages."))

    members = dict(push.members)
    issues = listed(members.pop("issues", None))
    head = members.get("head", push.mirror.head)
    # Without a master branch, git-ssb uses the last ref as the default branch.
    names = sorted(push.refs, key=lambda name: (name == head, name))
    for name in names[:-1]:
        add({"refs": {name: push.refs[name]}})
    last: Content = {name: push.refs[name] for name in names[-1:]}
    add({"refs": last or [], **members, "commits": [], "commits_more": count})
    with_refs = len(chain) - 1
    for issue in issues:
        add({"issues": [issue]})
    for shown, commit in enumerate(commits, 1):
        longer = _joined(chain[with_refs], {"commits": [commit], "commits_more": count - shown})
        if not _fits(longer):
            break
        chain[with_refs] = longer
    if not chain[with_refs]["commits_more"]:
        del chain[with_refs]["commits_more"]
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
