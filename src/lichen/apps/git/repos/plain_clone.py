"""What a clone gets from the present maintainers alone.

Messages do not say which objects a push has left out. So the only sure way to learn whether a
repository still depends on people who have left is to build it without their messages and packs.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from lichen.apps.git import rules
from lichen.apps.git.content import Update
from lichen.apps.git.repos import bare
from lichen.apps.git.repos.mirror import Mirror, MirrorBuilder
from lichen.apps.git.repos.refs import History, RefResolver, history_of
from lichen.apps.git.stand_ins import with_stand_ins
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Peer


def needed_updates(history: History) -> list[Update]:
    """Return the updates of one repository that count, and those whose packs they build on."""
    counting = [update.key for update in history.updates if history.counts_update(update)]
    needed = rules.needed_by(history.updates, counting)
    return [update for update in history.updates if update.key in needed]


def outsiders_of(history: History) -> list[FeedId]:
    """Return the people who are not maintainers now, but whose pushes a repository builds on."""
    authors = dict.fromkeys(update.author for update in needed_updates(history))
    authors |= dict.fromkeys(history.trust.ever)
    return [feed for feed in authors if feed not in history.trust.counted]


def is_covered(history: History) -> bool:
    """Return whether a republication is meant to replace all ``outsiders_of`` a repository."""
    return all(map(history.is_republished, outsiders_of(history)))


def _maintainers_updates(history: History) -> list[Update]:
    return [update for update in needed_updates(history) if update.author in history.trust.counted]


@asynccontextmanager
async def maintainers_objects(peer: Peer, mirror: Mirror) -> AsyncIterator[Path]:
    """Yield a temporary repository with only the present maintainers' packs. Raises ApiError."""
    updates = [update for history in mirror.lineage for update in _maintainers_updates(history)]
    pack_sets = [
        pack_set
        for pack_set in rules.pack_sets_of(updates, ())
        if all(peer.blobs.size(pack.link) for pack in pack_set.packs)
    ]
    with bare.empty_scratch(mirror.path.parent) as path:
        builder = MirrorBuilder(path)
        # A pack that was refused may pass once a later one has brought the objects that it needs.
        while pack_sets:
            await builder.add_batches(peer, [pack_sets])
            rest = [pack_set for pack_set in pack_sets if pack_set.key not in builder.record.taken]
            if len(rest) == len(pack_sets):
                break
            pack_sets = rest
        yield path


class _Verdicts:
    """The last answer of ``is_self_contained`` for each repository, with what it depends on."""

    def __init__(self, _peer: Peer) -> None:
        self.known: dict[MsgId, tuple[object, bool]] = {}


async def is_self_contained(peer: Peer, mirror: Mirror) -> bool:
    """Return whether the present maintainers' messages and files give the same refs as all do.

    After a republication it costs as much as a clone, once for each state. Raises ApiError.
    """
    if not all(map(is_covered, mirror.lineage)):
        return False
    if not any(map(outsiders_of, mirror.lineage)):
        return True
    verdicts = peer.shared(_Verdicts).known
    updates = [update.key for history in mirror.lineage for update in history.updates]
    state = (updates, mirror.trust, mirror.refs, mirror.fetch.missing)
    async with peer.lock(f"git.plain-clone {mirror.repo.id}"):
        judged_state, verdict = verdicts.get(mirror.repo.id, (None, False))
        if judged_state != state:
            verdict = await _gives_same_refs(peer, mirror)
            verdicts[mirror.repo.id] = state, verdict
    return verdict


async def _gives_same_refs(peer: Peer, mirror: Mirror) -> bool:
    lineage = []
    for history in mirror.lineage:
        updates = _maintainers_updates(history)
        if history.republication is not None:
            # A republication by somebody who has left since is out of reach too.
            if history.republication.author not in history.trust.counted:
                return False
            updates = with_stand_ins(updates, history.republication, {})
        lineage.append(history_of(history.trust, updates, silenced=history.ignored))
    async with maintainers_objects(peer, mirror) as path:
        resolved = await RefResolver(path, bare.Record()).decide(lineage)
    refs = {name: claim.sha for name, claim in resolved.chosen.items()}
    return (refs, resolved.head) == (mirror.refs, mirror.head) and not resolved.behind
