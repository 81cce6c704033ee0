"""The mirror of a repository: a bare repository built from its messages and blobs.

``open_mirror`` brings it up to date with what is stored, and requests what is missing. It starts no
process if nothing has changed, and never waits for the network.
"""

import asyncio
from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path
from weakref import WeakKeyDictionary

import msgspec

from lichen.apps.git import limits, rules, stand_ins
from lichen.apps.git.content import File, Message, Repo, Update, parse_update
from lichen.apps.git.repos import bare, checks, queries
from lichen.apps.git.repos.refs import History, RefResolver, ResolvedRefs, history_of
from lichen.apps.git.rules import PackSet
from lichen.apps.git.team.rules import Trust
from lichen.feed.boxes.blobs import BLOB_BYTES_MAX
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.node.net.blobs import PINNED, UNSENT
from lichen.sdk import Peer, PeerBlobs

MIRRORS_MAX = 64
"""The number of repositories whose updates stay in memory, in addition to the kept ones."""


class FetchStatus(msgspec.Struct, rename="camel"):
    """How much of a repository has been fetched. Only needed packs are counted."""

    is_kept: bool
    packs: int = 0
    missing: int = 0
    authors: list[FeedId] = []
    """Who pushed the missing packs."""
    wanted: list[BlobId] = []
    """The blobs that are being requested, including those of proposals."""
    withheld: list[FeedId] = []
    """People whose packs exceed the allowance for strangers."""
    refused: list[tuple[FeedId, str]] = []
    unknown: list[MsgId] = []
    """Missing messages: an upstream, or pushes that others build on."""
    is_over_quota: bool = False


class Mirror(msgspec.Struct, frozen=True):
    """A snapshot of a bare repository. Read it with ``run_git``; never write to it.

    It holds the keys of packs and a local path, so pass only its parts to a template.
    """

    repo: Repo
    path: Path
    refs: dict[str, str]
    """Maps full names to object ids, without proposals."""
    resolved: ResolvedRefs
    fetch: FetchStatus
    lineage: list[History]
    pack_sets: list[PackSet]

    @property
    def head(self) -> str:
        """Return the full name of the default branch, which may be missing from ``refs``."""
        return self.resolved.head

    @property
    def served(self) -> dict[str, str]:
        """Return the refs that git can fetch, including the proposals."""
        return self.refs | {name: str(claim.sha) for name, claim in self.resolved.proposals.items()}

    @property
    def trust(self) -> Trust:
        """Return whose pushes count."""
        return self.lineage[-1].trust


class _Inputs(msgspec.Struct, frozen=True):
    """Everything that a mirror depends on, except blobs."""

    lineage: list[tuple[Repo, Trust, list[MsgId]]]
    relations: dict[FeedId, int | None]
    is_kept: bool
    quota: int
    silenced: set[MsgId]
    received: dict[FeedId, int]
    """How much of the part that counts is here of each former maintainer's feed."""


class MirrorBuilder:
    """Builds and updates one bare repository. Hold ``lock_of`` while using it."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.record = bare.read_record(path)
        self.mirror: Mirror | None = None
        self._inputs: _Inputs | None = None
        self._updates: dict[MsgId, Update | None] = {}
        self._stand_ins: dict[MsgId, list[Update] | None] = {}
        """What the files of each republication say; None if they are malformed."""
        self._resolver = RefResolver(path, self.record)
        head = path / "HEAD"
        if not head.exists() or not head.read_bytes().startswith(b"ref: "):  # new, or a power cut
            bare.make_bare(path)

    def save(self) -> None:
        """Save the record, and make the next ``update`` check everything."""
        self._inputs = None
        with bare.disk_errors():
            bare.write_record(self.path, self.record)

    async def update(self, peer: Peer, repo: Repo) -> Mirror:
        """Add the packs that have arrived, and move the refs."""
        inputs = await asyncio.to_thread(self._read, peer, repo)
        if self.mirror and inputs == self._inputs and not has_new_packs(peer, self.mirror):
            return self.mirror
        lineage, absent_files = await self._histories(peer, inputs)
        self._share_own(peer, lineage[-1].updates)
        while True:
            fetch = FetchStatus(inputs.is_kept)
            pack_sets = self._choose(peer, inputs, lineage, fetch)
            space = inputs.quota - await asyncio.to_thread(bare.used_bytes, peer)
            batches, absent_packs, space = self._ready(peer, pack_sets, fetch, space)
            if not batches:
                break
            await self.add_batches(peer, batches)
        resolved = await self._resolver.decide(lineage)
        fetch.packs += sum(len(files.packs) for files in absent_files)
        absent = [*absent_files, *absent_packs]
        _request(peer, absent, lineage, fetch, space=space, is_behind=bool(resolved.behind))
        refs = _refs_of(resolved)
        mirror = Mirror(repo, self.path, refs, resolved, fetch, lineage, pack_sets)
        bare.write_refs(self.path, mirror.served, resolved.head)
        self.save()
        await checks.repack(self.path)
        self._inputs = inputs
        self.mirror = mirror
        return mirror

    async def preview(self, peer: Peer, repo: Repo, trust: Trust) -> Mirror:
        """Return what the mirror would be with another team, as far as its packs are here."""
        mirror = await self.update(peer, repo)
        assert self._inputs is not None, "the update has read them"
        *upstreams, (_repo, _trust, keys) = self._inputs.lineage
        inputs = msgspec.structs.replace(self._inputs, lineage=[*upstreams, (repo, trust, keys)])
        lineage, _absent_files = await self._histories(peer, inputs)
        resolved = await self._resolver.decide(lineage)
        return msgspec.structs.replace(
            mirror, refs=_refs_of(resolved), resolved=resolved, lineage=lineage
        )

    def _share_own(self, peer: Peer, updates: Sequence[Update]) -> None:
        """Share the blobs of a push that was killed right after it published their message."""
        for update in updates:
            if update.author == peer.id and update.key not in self.record.taken:
                for file in (*update.packs, *update.indexes, *update.stand_in_files):
                    if peer.blobs.mark(file.link) == UNSENT:
                        peer.blobs.share(file.link)

    def _read(self, peer: Peer, repo: Repo) -> _Inputs:
        lineage = []
        silenced: set[MsgId] = set()
        former: dict[FeedId, int] = {}
        for each in queries.lineage_of(peer, repo):
            trust = queries.trust_of(peer, each)
            keys = queries.keys_of(peer, each, "git-update")
            for key in keys:
                if key not in self._updates and (message := queries.get_message(peer, key)):
                    self._updates[key] = _update_of(each, message)
            hidden = self._read_silenced(peer, each, trust, keys) if each.group else []
            silenced.update(hidden)
            lineage.append((each, trust, [*hidden, *keys]))
            for feed, left in trust.former.items():
                former[feed] = max(left.last, former.get(feed, 0))
        received = {feed: min(last, peer.log.received(feed)) for feed, last in former.items()}
        authors = {update.author for update in self._updates.values() if update}
        is_kept = self.record.is_cloned or queries.is_made_or_starred(peer, repo)
        relations = {author: peer.real_relation(author) for author in authors}
        return _Inputs(lineage, relations, is_kept, bare.quota_of(peer), silenced, received)

    def _read_silenced(
        self, peer: Peer, repo: Repo, trust: Trust, shown: Sequence[MsgId]
    ) -> list[MsgId]:
        """Return the pushes that a circle hides, but that were applied here or are built on."""
        updates = filter(None, map(self._updates.get, shown))
        links = [key for each in updates if trust.counts(each) for key in each.needs]
        links += sorted(self.record.taken)
        known = set(shown)
        found = []
        for key in links:  # the links of hidden ones are appended
            message = None if key in known else queries.get_silenced(peer, key)
            known.add(key)
            is_here = message is not None and message.content.get("repo") == repo.id
            if message and is_here and (update := _update_of(repo, message)):
                self._updates[key] = update
                links += update.needs
                found.append(key)
        return found

    async def _histories(self, peer: Peer, inputs: _Inputs) -> tuple[list[History], list[PackSet]]:
        """Return the history of each repository, and the files of stand-ins that it waits for."""
        blocked = {feed for feed, relation in inputs.relations.items() if relation == -1}
        lineage = []
        absent_files = []
        for _repo, trust, keys in inputs.lineage:
            updates = [*filter(None, map(self._updates.get, keys))]
            republication = None
            for update in await asyncio.to_thread(_republications, updates, trust, inputs.silenced):
                if files := await self._read_stand_ins(peer, update, is_kept=inputs.is_kept):
                    absent_files.append(PackSet(update.key, update.author, files, is_needed=True))
                elif (described := self._stand_ins[update.key]) is not None:
                    republication = stand_ins.read_republication(update, described, trust)
                    updates = stand_ins.with_stand_ins(updates, republication, inputs.received)
                    break
            arguments = (trust, updates, blocked, inputs.silenced, republication)
            lineage.append(await asyncio.to_thread(history_of, *arguments))
        return lineage, absent_files

    async def _read_stand_ins(
        self, peer: Peer, update: Update, *, is_kept: bool
    ) -> tuple[File, ...]:
        """Parse the files of a republication into ``_stand_ins``, or return the absent ones."""
        if is_kept:
            self._pin(peer, update.stand_in_files)
        if update.key in self._stand_ins:
            return ()
        texts = []
        absent = []
        for file in update.stand_in_files:
            try:
                texts.append(await checks.read_file(peer, file))
            except checks.PackGoneError:
                absent.append(file)
        if not absent:
            self._stand_ins[update.key] = await asyncio.to_thread(stand_ins.parse_stand_ins, texts)
        return tuple(absent)

    def _pin(self, peer: Peer, files: Iterable[File]) -> None:
        """Keep those files that are stored from being deleted for space."""
        for file in files:
            if peer.blobs.size(file.link) and peer.blobs.mark(file.link) is None:
                peer.blobs.set_mark(file.link, PINNED)
                self.record.pinned.add(file.link)

    def _choose(
        self, peer: Peer, inputs: _Inputs, lineage: Sequence[History], fetch: FetchStatus
    ) -> list[PackSet]:
        """Return the pushes whose packs belong in the repository, needed ones first."""
        updates = [update for history in lineage for update in history.updates]
        asked = {peer.id, *(each for each in self.record.asked if inputs.relations.get(each) != -1)}
        first = [
            update.key
            for history in lineage
            for update in history.updates
            if update.key not in inputs.silenced
            if history.trust.counts(update) or update.author in asked
        ]
        needed = rules.needed_by(updates, first)
        unknown = sorted(needed - self._updates.keys())
        fetch.unknown = peer.log.missing([*filter(None, [inputs.lineage[0][0].upstream]), *unknown])
        own = {update.key for update in lineage[-1].updates} - inputs.silenced
        chosen: list[PackSet] = []
        others: list[PackSet] = []
        for each in rules.pack_sets_of(updates, needed):
            relation = inputs.relations[each.author]
            if each.is_needed or (each.key in own and relation != -1):
                is_free = inputs.is_kept and (each.is_needed or relation == 1)
                (chosen if is_free or each.author == peer.id else others).append(each)
                if each.is_needed:
                    fetch.packs += len(each.packs)
        # Order by receipt: a new message with an early date must not get a new allowance.
        received = (key for _repo, _trust, keys in inputs.lineage for key in reversed(keys))
        places = {key: place for place, key in enumerate(received)}
        others.sort(key=lambda each: (not each.is_needed, places[each.key]))
        refused = self.record.refused
        allowed = rules.within_allowance(others, peer.blobs.size, refused, BLOB_BYTES_MAX)
        settled = self.record.taken | {each.key for each in allowed}
        fetch.withheld = sorted({each.author for each in others if each.key not in settled})
        return sorted([*chosen, *allowed], key=lambda each: not each.is_needed)

    def _ready(
        self, peer: Peer, pack_sets: Sequence[PackSet], fetch: FetchStatus, space: int
    ) -> tuple[list[list[PackSet]], list[PackSet], int]:
        """Return the pushes that can be added now, in batches.

        Also returns the other pushes with only their absent packs, and the space that is left.
        """
        batches: dict[FeedId | None, list[PackSet]] = defaultdict(list)
        absent: list[PackSet] = []
        for each in pack_sets:
            if each.key in self.record.refused:
                if each.is_needed:
                    fetch.refused.append((each.author, self.record.refused[each.key]))
                continue
            sizes = {pack.link: peer.blobs.size(pack.link) for pack in each.packs}
            if fetch.is_kept and each.is_needed:
                self._pin(peer, each.packs)
            if each.key in self.record.taken:
                continue
            space -= sum(filter(None, sizes.values()))
            missing = tuple(pack for pack in dict.fromkeys(each.packs) if sizes[pack.link] is None)
            if missing:
                absent.append(msgspec.structs.replace(each, packs=missing))
            if space <= 0:
                fetch.is_over_quota = True
            elif not missing:
                batches[each.author if each.is_stranger else None].append(each)
        return list(batches.values()), absent, space

    async def add_batches(self, peer: Peer, batches: Sequence[Sequence[PackSet]]) -> None:
        """Add the stored packs of some pushes, and record which were taken and which refused."""
        record = self.record
        count = len(self.record.taken)
        for batch in batches:
            if not batch[0].is_stranger:
                await self._add(peer, batch)
                continue
            for each in batch:  # one by one, so that a stranger's zip bomb is opened only once
                await self._add(peer, [each])
                if each.key not in record.taken:
                    break
        if len(record.taken) > count:
            refused = record.refused.items()
            record.refused = {key: why for key, why in refused if not checks.lacks_objects(why)}

    async def _add(self, peer: Peer, batch: Sequence[PackSet]) -> None:
        """Add a batch of pushes. If git refuses it, bisect it to find the bad ones."""
        packs = [pack for each in batch for pack in each.packs]
        try:
            reason = await checks.add_packs(
                peer, self.path, packs, is_stranger=batch[0].is_stranger
            )
        except checks.PackGoneError:
            return
        if reason is None:
            self.record.taken.update(each.key for each in batch)
        elif half := len(batch) // 2:
            await self._add(peer, batch[:half])
            await self._add(peer, batch[half:])
        else:
            self.record.refused[batch[0].key] = str(reason)


def _republications(
    updates: Sequence[Update], trust: Trust, silenced: Collection[MsgId]
) -> list[Update]:
    """Return the last republications that count, newest first."""
    valid = {
        update.key
        for update in updates
        if stand_ins.is_valid_republication(update, trust) and update.key not in silenced
    }
    if not valid:
        return []
    newest_first = [update for update in reversed(rules.in_order(updates)) if update.key in valid]
    return newest_first[: limits.REPUBLICATIONS_MAX]


def _request(
    peer: Peer,
    absent: Sequence[PackSet],
    lineage: Sequence[History],
    fetch: FetchStatus,
    *,
    space: int,
    is_behind: bool,
) -> None:
    """Request absent packs as far as there is space, and count the missing ones in ``fetch``.

    A pack that was republished is missing only while a ref ``is_behind``. It is still requested,
    but last: it may never come, and must not keep others waiting.
    """
    republished = {
        update.key
        for history in lineage
        for update in history.updates
        if history.is_republished(update.author)
    }
    for pack_set in absent:
        if not pack_set.is_needed:
            continue
        if pack_set.key in republished and not is_behind:
            fetch.packs -= len(pack_set.packs)
            continue
        fetch.missing += len(pack_set.packs)
        if pack_set.author not in fetch.authors:
            fetch.authors.append(pack_set.author)
    in_turn = sorted(
        absent, key=lambda pack_set: pack_set.is_needed and pack_set.key in republished
    )
    links = dict.fromkeys(pack.link for pack_set in in_turn for pack in pack_set.packs)
    count = min(limits.PACKS_WANTED_MAX, max(0, -(-space // BLOB_BYTES_MAX)))
    fetch.wanted = list(links)[:count]
    for link in fetch.wanted:
        peer.blobs.want(link)


def _update_of(repo: Repo, message: Message) -> Update | None:
    if message.content.get("type") != "git-update" or not queries.belongs(repo, message):
        return None
    return parse_update(
        message.key, message.author, message.sequence, message.claimed_ms, message.content
    )


def _refs_of(resolved: ResolvedRefs) -> dict[str, str]:
    return {name: str(claim.sha) for name, claim in sorted(resolved.chosen.items())}


# Keyed by blobs: a page's JSON twin has its own Peer, but all Peers share one PeerBlobs.
_BUILDERS: WeakKeyDictionary[PeerBlobs, dict[MsgId, MirrorBuilder]] = WeakKeyDictionary()


def builders_of(peer: Peer) -> dict[MsgId, MirrorBuilder]:
    """Return the builders that are in memory."""
    return _BUILDERS.setdefault(peer.blobs, {})


def lock_of(peer: Peer, repo: MsgId) -> asyncio.Lock:
    """Return the lock of a bare repository."""
    return peer.lock(f"git.mirror {repo}")


def builder_of(peer: Peer, repo: MsgId) -> MirrorBuilder:
    """Return the builder of a repository, creating its folder if necessary."""
    builders = builders_of(peer)
    if repo not in builders or not builders[repo].path.exists():
        idle = [
            key for key, each in builders.items() if each.mirror and not each.mirror.fetch.is_kept
        ]
        for key in idle[:-MIRRORS_MAX]:
            del builders[key]
        with bare.disk_errors():
            builders[repo] = MirrorBuilder(bare.path_of(peer, repo))
    return builders[repo]


def has_new_packs(peer: Peer, mirror: Mirror) -> bool:
    """Return whether a requested pack has arrived, and request the others again."""
    return any(peer.blobs.want(link) for link in mirror.fetch.wanted)


async def open_mirror(peer: Peer, repo: Repo) -> Mirror:
    """Return the mirror of a repository, updated with all stored packs. Raises ApiError."""
    async with lock_of(peer, repo.id):
        with bare.disk_errors():
            return await builder_of(peer, repo.id).update(peer, repo)


async def preview_mirror(peer: Peer, repo: Repo, trust: Trust) -> Mirror:
    """Return what the mirror would be with another team. Nothing moves. Raises ApiError."""
    async with lock_of(peer, repo.id):
        with bare.disk_errors():
            return await builder_of(peer, repo.id).preview(peer, repo, trust)
