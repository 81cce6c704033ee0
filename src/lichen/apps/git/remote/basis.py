"""What a push builds on: objects that need not be published again, and updates to link. Pure.

A push builds only on oneself, the owner and the people whom the owner named, because other readers
may not have anybody else's feed. git-ssb stops following ``repoBranch`` at a message whose refs it
has, so every update whose objects are left out is linked directly.
"""

from collections.abc import Callable, Sequence
from itertools import takewhile

import msgspec

from lichen.apps.git.content import Refs, Update
from lichen.apps.git.limits import LINKS_MAX
from lichen.apps.git.repos.mirror import Mirror
from lichen.feed.message import FeedId, MsgId


class Basis(msgspec.Struct, frozen=True):
    """Everything below ``tips`` is in the packs of ``needs``. The push is ``after`` others."""

    tips: list[str]
    needs: list[MsgId]
    after: list[MsgId]


def basis_of(mirror: Mirror, own: FeedId, refs: Refs) -> Basis:
    """Return what a push of these refs builds on."""
    seen = _seen(mirror, own)
    shared = {
        own,
        *(feed for each in mirror.lineage for feed in (each.trust.owner, *each.trust.named)),
    }
    places = {update.key: place for place, update in enumerate(seen) if update.author in shared}
    pushed = [claim for each in mirror.decided.pushed.values() for claim in each.values()]
    claims = [each for each in (*mirror.decided.chosen.values(), *pushed) if each.update in places]
    values = set(refs.values())
    claims.sort(
        key=lambda each: (
            each.name == mirror.head,
            each.sha in values,
            each.name in refs,
            places[each.update],
        ),
        reverse=True,
    )
    needs = list(dict.fromkeys(claim.update for claim in claims))[:LINKS_MAX]
    tips = sorted({str(claim.sha) for claim in claims if claim.update in needs})
    if any(not seen[places[key]].packs and not seen[places[key]].needs for key in needs):
        # git-ssb links no packs from a push that only sets refs.
        with_packs = [each for each in seen if each.key in places and each.packs]
        needs += [key for key in _heads(with_packs, lambda each: each.needs) if key not in needs]
    here = [each for each in seen if each.key in mirror.lineage[-1].clocks]
    # Those who count are linked directly: a reader may lack the feeds in between.
    latest = {each.author: each.key for each in here if each.author in mirror.trust.counted}
    counted = [each.key for each in here if latest.get(each.author) == each.key][-LINKS_MAX:]
    after = dict.fromkeys([*counted, *_heads(here, lambda each: each.after)])
    return Basis(tips, needs, [key for key in after if key not in needs])


def _seen(mirror: Mirror, own: FeedId) -> list[Update]:
    """Return the updates without those that wait for packs: a push must not replace them unseen."""
    is_waiting = mirror.arrival.missing or mirror.arrival.is_over_quota or mirror.arrival.unknown
    unseen = {claim.update for claim in mirror.decided.behind if is_waiting}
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
    """Return the chain of own updates that a push left without its last one, oldest first."""
    mine = (each for each in reversed(mirror.lineage[-1].updates) if each.author == own)
    chain: list[Update] = []
    for update in takewhile(lambda each: each.is_partial, mine):
        if not chain or update.key in chain[-1].needs:
            chain.append(update)
    return chain[::-1]
