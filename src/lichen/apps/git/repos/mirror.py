"""The bare repository of a project, filled from its messages and blobs.

``open_mirror`` brings it up to date with what is here and asks for what is missing. It runs no
process if nothing has changed, and never waits for the network.
"""

import asyncio
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path
from weakref import WeakKeyDictionary

import msgspec

from lichen.apps.git import limits, rules
from lichen.apps.git.content import Update, parse_update
from lichen.apps.git.repos import bare, checking, reading, wanting
from lichen.apps.git.repos.reading import Repo
from lichen.apps.git.repos.refs import Decided, History, Referee
from lichen.apps.git.repos.wanting import Delivery
from lichen.feed.boxes.blobs import BLOB_BYTES_MAX
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.node.net.blobs import PINNED, UNSENT, PeerBlobs
from lichen.node.peer import Peer

MIRRORS_MAX = 64
"""Repositories whose updates stay in memory, beside the kept ones."""


class Arrival(msgspec.Struct, rename="camel"):
    """How much of a repository is here. Only needed packs are counted."""

    is_kept: bool
    packs: int = 0
    missing: int = 0
    authors: list[FeedId] = []
    """Who pushed the missing packs."""
    wanted: list[BlobId] = []
    """What peers are asked for now, also of proposals."""
    withheld: list[FeedId] = []
    """People with packs beyond the allowance of strangers."""
    refused: list[tuple[FeedId, str]] = []
    unknown: list[MsgId] = []
    """Messages that are needed and not here: an upstream, or pushes that others build on."""
    is_over_quota: bool = False


class Mirror(msgspec.Struct, frozen=True):
    """A bare repository at one moment. Read it with ``run_git``; never write into it.

    It holds the keys of packs and a path of this machine: give pages its parts, not all of it.
    """

    repo: Repo
    path: Path
    refs: dict[str, str]
    """Full names to object ids, without proposals."""
    decided: Decided
    arrival: Arrival
    lineage: list[History]
    deliveries: list[Delivery]

    @property
    def head(self) -> str:
        """Return the full name of the default branch; it is not in ``refs`` if there is none."""
        return self.decided.head

    @property
    def trust(self) -> rules.Trust:
        """Return whose pushes count."""
        return self.lineage[-1].trust


class _Facts(msgspec.Struct, frozen=True):
    """All that a mirror depends on, but blobs."""

    lineage: list[tuple[Repo, rules.Trust, list[MsgId]]]
    relations: dict[FeedId, int | None]
    is_kept: bool
    quota: int


class Filler:
    """Fills one bare repository. Hold ``lock_of`` while using it."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.record = bare.read_record(path)
        self.mirror: Mirror | None = None
        self._facts: _Facts | None = None
        self._updates: dict[MsgId, Update | None] = {}
        self._referee = Referee(path, self.record)
        head = path / "HEAD"
        if not head.exists() or not head.read_bytes().startswith(b"ref: "):  # new, or a power cut
            bare.make_bare(path)

    def save(self) -> None:
        """Save a change of the record, and have the next ``fill`` look at everything."""
        self._facts = None
        with bare.disk_faults():
            bare.write_record(self.path, self.record)

    async def fill(self, peer: Peer, repo: Repo) -> Mirror:
        """Take in the packs that have arrived, and move the refs."""
        facts = await asyncio.to_thread(self._read, peer, repo)
        if self.mirror and facts == self._facts and not has_news(peer, self.mirror):
            return self.mirror
        lineage = await asyncio.to_thread(self._histories, facts)
        self._share_own(peer, lineage[-1].updates)
        while True:
            arrival = Arrival(facts.is_kept)
            deliveries = self._choose(peer, facts, lineage, arrival)
            room = facts.quota - await asyncio.to_thread(bare.used_bytes, peer)
            batches = self._ready(peer, deliveries, arrival, room)
            if not batches:
                break
            await self._take_all(peer, batches)
        decided = await self._referee.decide(lineage)
        refs = {name: str(claim.sha) for name, claim in sorted(decided.chosen.items())}
        proposed = {name: str(claim.sha) for name, claim in decided.proposals.items()}
        bare.write_refs(self.path, refs | proposed, decided.head)
        self.save()
        await checking.repack(self.path)
        self._facts = facts
        self.mirror = Mirror(repo, self.path, refs, decided, arrival, lineage, deliveries)
        return self.mirror

    def _share_own(self, peer: Peer, updates: Sequence[Update]) -> None:
        """Share the blobs of a push that was killed right after it published their message."""
        for update in updates:
            if update.author == peer.id and update.key not in self.record.taken:
                for file in (*update.packs, *update.indexes):
                    if peer.blobs.mark(file.link) == UNSENT:
                        peer.blobs.share(file.link)

    def _read(self, peer: Peer, repo: Repo) -> _Facts:
        lineage = []
        for each in reading.lineage_of(peer, repo):
            keys = reading.keys_of(peer, each, "git-update")
            for key in keys:
                if key not in self._updates and (said := reading.get_said(peer, key)):
                    update = parse_update(
                        key, said.author, said.sequence, said.claimed_ms, said.content
                    )
                    self._updates[key] = update if reading.belongs(each, said) else None
            lineage.append((each, reading.trust_of(peer, each), keys))
        authors = {update.author for update in self._updates.values() if update}
        is_kept = (
            self.record.is_cloned
            or repo.owner == peer.id
            or peer.id in reading.stars_of(peer, repo)
        )
        relations = {author: peer.real_relation(author) for author in authors}
        return _Facts(lineage, relations, is_kept, bare.quota_of(peer))

    def _histories(self, facts: _Facts) -> list[History]:
        found = []
        for _repo, trust, keys in facts.lineage:
            updates = rules.in_order(filter(None, map(self._updates.get, keys)))
            claims = rules.claims_of(each for each in updates if facts.relations[each.author] != -1)
            found.append(History(trust, updates, rules.clocks_of(updates, trust.counted), claims))
        return found

    def _choose(
        self, peer: Peer, facts: _Facts, lineage: Sequence[History], arrival: Arrival
    ) -> list[Delivery]:
        """Return the pushes whose packs belong into the repository, needed ones first."""
        updates = [update for history in lineage for update in history.updates]
        asked = {peer.id, *(each for each in self.record.asked if facts.relations.get(each) != -1)}
        first = [
            update.key
            for history in lineage
            for update in history.updates
            if update.author in history.trust.counted or update.author in asked
        ]
        needed = wanting.needed_by(updates, first)
        unknown = sorted(needed - self._updates.keys())
        arrival.unknown = peer.log.missing(
            [*filter(None, [facts.lineage[0][0].upstream]), *unknown]
        )
        own = {update.key for update in lineage[-1].updates}
        chosen: list[Delivery] = []
        others: list[Delivery] = []
        for each in wanting.deliveries_of(updates, needed):
            relation = facts.relations[each.author]
            if each.is_needed or (each.key in own and relation != -1):
                is_free = facts.is_kept and (each.is_needed or relation == 1)
                (chosen if is_free or each.author == peer.id else others).append(each)
                if each.is_needed:
                    arrival.packs += len(each.packs)
        # By receipt: a new message with an early date must not get a new allowance.
        received = (key for _repo, _trust, keys in facts.lineage for key in reversed(keys))
        places = {key: place for place, key in enumerate(received)}
        others.sort(key=lambda each: (not each.is_needed, places[each.key]))
        allowed = wanting.within_allowance(others, peer.blobs.size, self.record.refused)
        settled = self.record.taken | {each.key for each in allowed}
        arrival.withheld = sorted({each.author for each in others if each.key not in settled})
        return sorted([*chosen, *allowed], key=lambda each: not each.is_needed)

    def _ready(
        self, peer: Peer, deliveries: Sequence[Delivery], arrival: Arrival, room: int
    ) -> list[list[Delivery]]:
        """Return what can be taken in now, in batches; ask for what is missing."""
        batches: dict[FeedId | None, list[Delivery]] = defaultdict(list)
        absent: dict[BlobId, None] = {}
        for each in deliveries:
            if each.key in self.record.refused:
                arrival.refused += [(each.author, self.record.refused[each.key])] * each.is_needed
                continue
            sizes = {pack.link: peer.blobs.size(pack.link) for pack in each.packs}
            if arrival.is_kept and each.is_needed:
                for link, size in sizes.items():
                    if size and peer.blobs.mark(link) is None:
                        peer.blobs.set_mark(link, PINNED)
                        self.record.pinned.add(link)
            if each.key in self.record.taken:
                continue
            room -= sum(filter(None, sizes.values()))
            missing = [link for link, size in sizes.items() if size is None]
            absent |= dict.fromkeys(missing)
            if missing and each.is_needed:
                arrival.missing += len(missing)
                arrival.authors += [each.author] * (each.author not in arrival.authors)
            if room <= 0:
                arrival.is_over_quota = True
            elif not missing:
                batches[each.author if each.is_strange else None].append(each)
        count = min(limits.PACKS_WANTED_MAX, max(0, -(-room // BLOB_BYTES_MAX)))
        arrival.wanted = list(absent)[:count]
        for link in arrival.wanted:
            peer.blobs.want(link)
        return list(batches.values())

    async def _take_all(self, peer: Peer, batches: Sequence[Sequence[Delivery]]) -> None:
        record, count = self.record, len(self.record.taken)
        for batch in batches:
            if not batch[0].is_strange:
                await self._take(peer, batch)
                continue
            for each in batch:  # one by one, so that a stranger's bomb is opened once
                await self._take(peer, [each])
                if each.key not in record.taken:
                    break
        if len(record.taken) > count:
            refused = record.refused.items()
            record.refused = {key: why for key, why in refused if not checking.lacks_objects(why)}

    async def _take(self, peer: Peer, batch: Sequence[Delivery]) -> None:
        """Take in pushes together; if git refuses them, halve the batch to find the bad ones."""
        packs = [pack for each in batch for pack in each.packs]
        try:
            reason = await checking.take_packs(
                peer, self.path, packs, is_strange=batch[0].is_strange
            )
        except checking.PackGoneError:
            return
        if reason is None:
            self.record.taken.update(each.key for each in batch)
        elif half := len(batch) // 2:
            await self._take(peer, batch[:half])
            await self._take(peer, batch[half:])
        else:
            self.record.refused[batch[0].key] = str(reason)


# A page's JSON twin has a Peer of its own; all Peers of one running peer share their blobs.
_FILLERS: WeakKeyDictionary[PeerBlobs, dict[MsgId, Filler]] = WeakKeyDictionary()


def fillers_of(peer: Peer) -> dict[MsgId, Filler]:
    """Return the fillers that are in memory."""
    return _FILLERS.setdefault(peer.blobs, {})


def lock_of(peer: Peer, repo: MsgId) -> asyncio.Lock:
    """Return the lock of a bare repository."""
    return peer.lock(f"git.mirror {repo}")


def filler_of(peer: Peer, repo: MsgId) -> Filler:
    """Return the filler of a repository; its folder is made if it is not there."""
    fillers = fillers_of(peer)
    if repo not in fillers or not fillers[repo].path.exists():
        idle = [
            key for key, each in fillers.items() if each.mirror and not each.mirror.arrival.is_kept
        ]
        for key in idle[:-MIRRORS_MAX]:
            del fillers[key]
        with bare.disk_faults():
            fillers[repo] = Filler(bare.path_of(peer, repo))
    return fillers[repo]


def has_news(peer: Peer, mirror: Mirror) -> bool:
    """Tell whether a pack that was asked for has arrived; the others are asked for again."""
    return any(peer.blobs.want(link) for link in mirror.arrival.wanted)


async def open_mirror(peer: Peer, repo: Repo) -> Mirror:
    """Return the bare repository of a project with all that is here. Raises ApiError."""
    async with lock_of(peer, repo.id):
        with bare.disk_faults():
            return await filler_of(peer, repo.id).fill(peer, repo)
