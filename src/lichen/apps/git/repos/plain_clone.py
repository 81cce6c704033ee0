"""What a clone gets from the present maintainers alone.

A push is a chain of *updates* (messages), whose *packs* leave out the objects of the earlier pushes
that it builds on. So a clone may need the messages and packs of *outsiders*: former maintainers,
and others on whose pushes the repository builds. A block can keep those from a peer. A maintainer
then publishes a *republication*, with the outsiders' objects and with *stand-ins* that describe
their updates (``stand_ins.py``).

Messages do not say which objects a push has left out. So the only sure way to learn whether a
repository still depends on people who have left is to build it without their messages and packs.
``team/republish.py`` does that to find what to publish, and ``copies.py`` to judge whether a peer
has a whole copy.

A ``Mirror`` is this peer's bare repository. Its ``lineage`` has the ``History`` of each upstream of
a fork, and last its own.
"""

from collections.abc import AsyncIterator, Collection, Iterable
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

VERDICTS_MAX = 32
"""For how many sets of absent people the answer is remembered, in each repository."""


def needed_updates(history: History) -> list[Update]:
    """Return the updates of one repository that count, and those whose packs they build on."""
    counting = [update.key for update in history.updates if history.counts_update(update)]
    needed = rules.needed_by(history.updates, counting)
    return [update for update in history.updates if update.key in needed]


def outsiders_of(history: History) -> list[FeedId]:
    """Return the people who are not maintainers now, but whose pushes a repository builds on."""
    authors = dict.fromkeys(update.author for update in needed_updates(history))
    # A former maintainer is an outsider even if none of their pushes is stored here.
    authors |= dict.fromkeys(history.trust.ever)
    return [feed for feed in authors if feed not in history.trust.counted]


def is_covered(history: History) -> bool:
    """Return whether a republication is meant to replace all ``outsiders_of`` a repository.

    It is true if there are none. Whether the republication suffices is for ``is_whole_without`` to
    say.
    """
    return all(map(history.is_republished, outsiders_of(history)))


def not_republished(mirror: Mirror, people: Iterable[FeedId]) -> list[FeedId]:
    """Return those of some people who are outsiders, and whom no republication replaces."""
    needed = {
        feed
        for history in mirror.lineage
        for feed in outsiders_of(history)
        if not history.is_republished(feed)
    }
    return [feed for feed in people if feed in needed]


def all_outsiders(mirror: Mirror) -> list[FeedId]:
    """Return the outsiders of a repository and of its upstreams."""
    return [*dict.fromkeys(feed for history in mirror.lineage for feed in outsiders_of(history))]


def _updates_without(history: History, absent: Collection[FeedId]) -> list[Update]:
    """Return the needed updates, except those of ``absent`` people who are not maintainers."""
    dropped = {*absent}.difference(history.trust.counted)
    return [update for update in needed_updates(history) if update.author not in dropped]


@asynccontextmanager
async def objects_without(
    peer: Peer, mirror: Mirror, absent: Collection[FeedId]
) -> AsyncIterator[Path]:
    """Yield a temporary repository without the packs of some outsiders. Raises ApiError.

    It has no refs. Pushes whose packs are not all stored here are left out too.
    """
    updates = [update for history in mirror.lineage for update in _updates_without(history, absent)]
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
    """The answers of ``is_whole_without`` for each repository, with the state that they are for."""

    def __init__(self, _peer: Peer) -> None:
        self.known: dict[MsgId, tuple[object, dict[frozenset[FeedId], bool]]] = {}
        """By repository: its state, and the answer for each set of absent people."""


async def is_self_contained(peer: Peer, mirror: Mirror) -> bool:
    """Return whether the present maintainers' messages and files give the same refs as all do."""
    return await is_whole_without(peer, mirror, all_outsiders(mirror))


async def is_whole_without(peer: Peer, mirror: Mirror, people: Iterable[FeedId]) -> bool:
    """Return whether a clone gets the same refs without the messages and files of some outsiders.

    After a republication it costs as much as a clone, once for each state. Raises ApiError.
    """
    absent = frozenset(people).intersection(all_outsiders(mirror))
    if not absent:
        return True
    # Somebody whom no republication replaces is taken to be needed, without a trial.
    if not_republished(mirror, absent):
        return False
    known = peer.shared(_Verdicts).known
    updates = [update.key for history in mirror.lineage for update in history.updates]
    state = (updates, mirror.trust, mirror.refs, mirror.fetch.missing)
    # A second caller waits for the answer, instead of building the repository too.
    async with peer.lock(f"git.plain-clone {mirror.repo.id}"):
        judged_state, verdicts = known.get(mirror.repo.id, (None, {}))
        if judged_state != state or len(verdicts) > VERDICTS_MAX:
            verdicts = {}
            known[mirror.repo.id] = state, verdicts
        if absent not in verdicts:
            verdicts[absent] = await _gives_same_refs(peer, mirror, absent)
    return verdicts[absent]


async def _gives_same_refs(peer: Peer, mirror: Mirror, absent: Collection[FeedId]) -> bool:
    """Build the repository as a clone without the ``absent`` people would, and compare the refs."""
    lineage = []
    for history in mirror.lineage:
        updates = _updates_without(history, absent)
        republication = history.republication
        if republication is not None and not {*absent}.isdisjoint(outsiders_of(history)):
            # Its author may have left since, and be out of reach too.
            if republication.author in absent and republication.author not in history.trust.counted:
                return False
            former = history.trust.former
            # The clone has all that counts of the other former maintainers, and nothing of the
            # absent.
            received = {feed: former[feed].last for feed in former if feed not in absent}
            updates = with_stand_ins(updates, republication, received)
        lineage.append(history_of(history.trust, updates, silenced=history.ignored))
    async with objects_without(peer, mirror, absent) as path:
        resolved = await RefResolver(path, bare.Record()).decide(lineage)
    refs = {name: claim.sha for name, claim in resolved.chosen.items()}
    # A ref is ``behind`` if a newer value lacks objects, so the clone would be incomplete.
    return (refs, resolved.head) == (mirror.refs, mirror.head) and not resolved.behind
