"""The mirror of a repository: a bare repository built from its messages and blobs.

A push is a chain of *updates* (``git-update`` messages), which name *packs*: files of git objects
that travel as blobs. The messages and blobs are the source of truth, and the mirror is a cache that
git can read. It is unrelated to the peers that are called mirrors. ``open_mirror`` chooses the
packs that belong in it, checks and adds those that are stored, resolves the refs (``refs.py``), and
requests what is missing. It starts no process if nothing has changed, and never waits for the
network.

A repository is *kept* if the user created, cloned or starred it. A pack is *needed* if its push
counts (``Trust``), is the user's own or is by somebody whose packs the user requested, or if such a
push builds on it. A kept repository gets all needed packs, and those of people whom the user
follows. The user's own are taken in any repository. All other packs are fetched within the small
*allowance* for strangers (``rules.py``). But a pack that is not needed is left out if its author is
blocked, or if it was pushed to an upstream. The *quota* limits the size of all mirrors together.

A *lineage* is a fork's upstreams, the original first, and then the fork. A *republication* is an
update that supplies former maintainers' objects, and files of *stand-ins* that describe their
updates (``stand_ins.py``). A private repository can belong to a *circle*, a group of people whose
*steward* admits and removes its members. If the steward removes somebody for good, that person's
messages are hidden, or *silenced*, except those that the steward had seen.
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
    """How many packs and absent files of stand-ins are needed."""
    missing: int = 0
    """How many of ``packs`` are not stored."""
    authors: list[FeedId] = []
    """Who pushed the missing packs."""
    wanted: list[BlobId] = []
    """The blobs that are being requested, including those of proposals."""
    withheld: list[FeedId] = []
    """People whose packs exceed the allowance for strangers."""
    refused: list[tuple[FeedId, str]] = []
    """The author and the reason of each needed push whose packs failed the checks."""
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
    """The histories of its upstreams, and last its own."""
    pack_sets: list[PackSet]
    """The pushes whose packs belong in it, whether they have arrived or not."""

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
    """Everything that a mirror depends on, except blobs. While it is equal, no work is done."""

    lineage: list[tuple[Repo, Trust, list[MsgId]]]
    """Each repository with its trust and the ids of its updates: silenced, then newest first."""
    relations: dict[FeedId, int | None]
    """The user's relation to each author: 1 follows, -1 blocks."""
    is_kept: bool
    quota: int
    silenced: set[MsgId]
    received: dict[FeedId, int]
    """For each former maintainer, the sequence up to which their feed is stored here.

    It is capped at their last message that counts.
    """


class MirrorBuilder:
    """Builds and updates one bare repository. Hold ``lock_of`` while using it."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.record = bare.read_record(path)
        """What is known about the packs and objects. It is saved in the bare repository."""
        self.mirror: Mirror | None = None
        """The result of the last ``update``. Setting it to None forces the next to do its work."""
        self._inputs: _Inputs | None = None
        self._updates: dict[MsgId, Update | None] = {}
        """The parsed messages; None for one that does not belong to its repository."""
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
        """Add the packs that have arrived, move the refs, and request the missing packs."""
        inputs = await asyncio.to_thread(self._read_inputs, peer, repo)
        if self.mirror and inputs == self._inputs and not has_new_packs(peer, self.mirror):
            return self.mirror
        lineage, absent_files = await self._histories(peer, inputs)
        self._share_own_blobs(peer, lineage[-1].updates)
        # Choose again after each round: a refusal changes the allowances, and a pack that lacked
        # objects may pass once others have been added.
        while True:
            fetch = FetchStatus(inputs.is_kept)
            pack_sets = self._choose_pack_sets(peer, inputs, lineage, fetch)
            space = inputs.quota - await asyncio.to_thread(bare.used_bytes, peer)
            batches, absent_packs, space = self._batches_to_add(peer, pack_sets, fetch, space)
            if not batches:
                break
            await self.add_batches(peer, batches)
        resolved = await self._resolver.decide(lineage)
        fetch.packs += sum(len(files.packs) for files in absent_files)
        absent = [*absent_files, *absent_packs]
        _request_absent(peer, absent, lineage, fetch, space=space, is_behind=bool(resolved.behind))
        mirror = Mirror(
            repo=repo,
            path=self.path,
            refs=_refs_of(resolved),
            resolved=resolved,
            fetch=fetch,
            lineage=lineage,
            pack_sets=pack_sets,
        )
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
        *upstreams, (_repo, _trust, update_ids) = self._inputs.lineage
        inputs = msgspec.structs.replace(
            self._inputs, lineage=[*upstreams, (repo, trust, update_ids)]
        )
        lineage, _absent_files = await self._histories(peer, inputs)
        resolved = await self._resolver.decide(lineage)
        return msgspec.structs.replace(
            mirror, refs=_refs_of(resolved), resolved=resolved, lineage=lineage
        )

    def _share_own_blobs(self, peer: Peer, updates: Sequence[Update]) -> None:
        """Share the blobs of a push that was killed right after it published their message.

        A push stores them as ``UNSENT``, and shares them only once their message is published.
        """
        for update in updates:
            if update.author == peer.id and update.key not in self.record.taken:
                for file in (*update.packs, *update.indexes, *update.stand_in_files):
                    if peer.blobs.mark(file.link) == UNSENT:
                        peer.blobs.share(file.link)

    def _read_inputs(self, peer: Peer, repo: Repo) -> _Inputs:
        """Read what the mirror depends on, and parse new updates into ``_updates``. Blocking."""
        lineage = []
        silenced: set[MsgId] = set()
        last_counting: dict[FeedId, int] = {}
        for ancestor in queries.lineage_of(peer, repo):
            trust = queries.trust_of(peer, ancestor)
            update_ids = queries.keys_of(peer, ancestor, "git-update")
            for update_id in update_ids:
                if update_id not in self._updates and (
                    message := queries.get_message(peer, update_id)
                ):
                    self._updates[update_id] = _update_of(ancestor, message)
            hidden = (
                self._read_silenced(peer, ancestor, trust, update_ids) if ancestor.group else []
            )
            silenced.update(hidden)
            lineage.append((ancestor, trust, [*hidden, *update_ids]))
            for feed, departure in trust.former.items():
                last_counting[feed] = max(departure.last, last_counting.get(feed, 0))
        received = {
            feed: min(last, peer.log.received(feed)) for feed, last in last_counting.items()
        }
        authors = {update.author for update in self._updates.values() if update}
        is_kept = self.record.is_cloned or queries.is_made_or_starred(peer, repo)
        # All callers share one bare repository. So private blocks apply even if the caller's token
        # cannot see them.
        relations = {author: peer.real_relation(author) for author in authors}
        return _Inputs(
            lineage=lineage,
            relations=relations,
            is_kept=is_kept,
            quota=bare.quota_of(peer),
            silenced=silenced,
            received=received,
        )

    def _read_silenced(
        self, peer: Peer, repo: Repo, trust: Trust, visible_ids: Sequence[MsgId]
    ) -> list[MsgId]:
        """Return the updates that a circle hides, but that were applied here or are built on.

        They are in no view, and so not in ``visible_ids``. Their refs do not count, but a
        maintainer's later push may need their packs.
        """
        updates = filter(None, map(self._updates.get, visible_ids))
        links = [
            update_id for visible in updates if trust.counts(visible) for update_id in visible.needs
        ]
        links += sorted(self.record.taken)
        visited = set(visible_ids)
        silenced_ids = []
        for update_id in links:  # the links of hidden ones are appended
            message = None if update_id in visited else queries.get_silenced(peer, update_id)
            visited.add(update_id)
            is_in_repo = message is not None and message.content.get("repo") == repo.id
            if message and is_in_repo and (update := _update_of(repo, message)):
                self._updates[update_id] = update
                links += update.needs
                silenced_ids.append(update_id)
        return silenced_ids

    async def _histories(self, peer: Peer, inputs: _Inputs) -> tuple[list[History], list[PackSet]]:
        """Return the history of each repository, and the files of stand-ins that it waits for.

        Of the last few republications, it uses the newest whose files are here and well-formed.
        """
        blocked = {feed for feed, relation in inputs.relations.items() if relation == -1}
        lineage = []
        absent_files = []
        for _repo, trust, update_ids in inputs.lineage:
            updates = [*filter(None, map(self._updates.get, update_ids))]
            republication = None
            for update in await asyncio.to_thread(_republications, updates, trust, inputs.silenced):
                if files := await self._read_stand_ins(peer, update, is_kept=inputs.is_kept):
                    absent_files.append(PackSet(update.key, update.author, files, is_needed=True))
                elif (described := self._stand_ins[update.key]) is not None:
                    republication = stand_ins.read_republication(update, described, trust)
                    updates = stand_ins.with_stand_ins(updates, republication, inputs.received)
                    break
            history = await asyncio.to_thread(
                history_of,
                trust,
                updates,
                blocked=blocked,
                silenced=inputs.silenced,
                republication=republication,
            )
            lineage.append(history)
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

    def _choose_pack_sets(
        self, peer: Peer, inputs: _Inputs, lineage: Sequence[History], fetch: FetchStatus
    ) -> list[PackSet]:
        """Return the pushes whose packs belong in the repository, needed ones first.

        It also fills in ``packs``, ``unknown`` and ``withheld`` of ``fetch``.
        """
        updates = [update for history in lineage for update in history.updates]
        requested_authors = {
            peer.id,
            *(author for author in self.record.asked if inputs.relations.get(author) != -1),
        }
        wanted_ids = [
            update.key
            for history in lineage
            for update in history.updates
            if update.key not in inputs.silenced
            if history.trust.counts(update) or update.author in requested_authors
        ]
        needed = rules.needed_by(updates, wanted_ids)
        unknown = sorted(needed - self._updates.keys())
        # The first repository of a lineage has an upstream only if that could not be followed.
        first_repo, _trust, _ids = inputs.lineage[0]
        fetch.unknown = peer.log.missing([*filter(None, [first_repo.upstream]), *unknown])
        # Packs that are not needed are fetched for this repository, but not for its upstreams.
        local_ids = {update.key for update in lineage[-1].updates} - inputs.silenced
        chosen: list[PackSet] = []
        limited: list[PackSet] = []
        for pack_set in rules.pack_sets_of(updates, needed):
            relation = inputs.relations[pack_set.author]
            if pack_set.is_needed or (pack_set.key in local_ids and relation != -1):
                is_exempt = inputs.is_kept and (pack_set.is_needed or relation == 1)
                if is_exempt or pack_set.author == peer.id:
                    chosen.append(pack_set)
                else:
                    limited.append(pack_set)
                if pack_set.is_needed:
                    fetch.packs += len(pack_set.packs)
        # Order by receipt: a new message with an early date must not get a new allowance.
        received = (
            update_id
            for _repo, _trust, update_ids in inputs.lineage
            for update_id in reversed(update_ids)
        )
        positions = {update_id: position for position, update_id in enumerate(received)}
        limited.sort(key=lambda pack_set: (not pack_set.is_needed, positions[pack_set.key]))
        refused = self.record.refused
        allowed = rules.within_allowance(limited, peer.blobs.size, refused, BLOB_BYTES_MAX)
        settled = self.record.taken | {pack_set.key for pack_set in allowed}
        fetch.withheld = sorted(
            {pack_set.author for pack_set in limited if pack_set.key not in settled}
        )
        return sorted([*chosen, *allowed], key=lambda pack_set: not pack_set.is_needed)

    def _batches_to_add(
        self, peer: Peer, pack_sets: Sequence[PackSet], fetch: FetchStatus, space: int
    ) -> tuple[list[list[PackSet]], list[PackSet], int]:
        """Return the pushes that can be added now: a batch for each stranger, and one for the rest.

        Also returns the pushes that lack packs, each with only those packs, and the bytes that are
        left of the quota. It pins the needed packs of a kept repository, and fills in ``refused``
        and ``is_over_quota`` of ``fetch``.
        """
        batches: dict[FeedId | None, list[PackSet]] = defaultdict(list)
        absent: list[PackSet] = []
        for pack_set in pack_sets:
            if pack_set.key in self.record.refused:
                if pack_set.is_needed:
                    fetch.refused.append((pack_set.author, self.record.refused[pack_set.key]))
                continue
            sizes = {pack.link: peer.blobs.size(pack.link) for pack in pack_set.packs}
            if fetch.is_kept and pack_set.is_needed:
                self._pin(peer, pack_set.packs)
            if pack_set.key in self.record.taken:
                continue
            space -= sum(filter(None, sizes.values()))
            missing = tuple(
                pack for pack in dict.fromkeys(pack_set.packs) if sizes[pack.link] is None
            )
            if missing:
                absent.append(msgspec.structs.replace(pack_set, packs=missing))
            if space <= 0:
                fetch.is_over_quota = True
            elif not missing:
                batches[pack_set.author if pack_set.is_stranger else None].append(pack_set)
        return list(batches.values()), absent, space

    async def add_batches(self, peer: Peer, batches: Sequence[Sequence[PackSet]]) -> None:
        """Add the stored packs of some pushes, and record which were taken and which refused."""
        record = self.record
        taken_before = len(self.record.taken)
        for batch in batches:
            if not batch[0].is_stranger:
                await self._add_or_bisect(peer, batch)
                continue
            # A stranger's pack may be a zip bomb, which is costly to check. So their pushes are
            # added one by one, since bisecting a batch would unpack it repeatedly. A refusal uses
            # up the author's allowance (``rules.within_allowance``), so the rest is not tried.
            for pack_set in batch:
                await self._add_or_bisect(peer, [pack_set])
                if pack_set.key not in record.taken:
                    break
        # The new objects may be those that a refused pack lacked, so it gets another try.
        if len(record.taken) > taken_before:
            refused = record.refused.items()
            record.refused = {
                key: reason for key, reason in refused if not checks.lacks_objects(reason)
            }

    async def _add_or_bisect(self, peer: Peer, batch: Sequence[PackSet]) -> None:
        """Add a batch of pushes. If git refuses it, bisect it to find the bad ones."""
        packs = [pack for pack_set in batch for pack in pack_set.packs]
        try:
            reason = await checks.add_packs(
                peer, self.path, packs, is_stranger=batch[0].is_stranger
            )
        except checks.PackGoneError:
            # Neither taken nor refused: the pack counts as absent, and is requested again.
            return
        if reason is None:
            self.record.taken.update(pack_set.key for pack_set in batch)
        elif half := len(batch) // 2:
            await self._add_or_bisect(peer, batch[:half])
            await self._add_or_bisect(peer, batch[half:])
        else:
            self.record.refused[batch[0].key] = str(reason)


def _republications(
    updates: Sequence[Update], trust: Trust, silenced: Collection[MsgId]
) -> list[Update]:
    """Return the last republications that count, newest first.

    There are several, because the files of the newest may be missing or malformed.
    """
    valid = {
        update.key
        for update in updates
        if stand_ins.is_valid_republication(update, trust) and update.key not in silenced
    }
    if not valid:
        return []
    newest_first = [update for update in reversed(rules.in_order(updates)) if update.key in valid]
    return newest_first[: limits.REPUBLICATIONS_MAX]


def _request_absent(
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
    republished_last = sorted(
        absent, key=lambda pack_set: pack_set.is_needed and pack_set.key in republished
    )
    links = dict.fromkeys(pack.link for pack_set in republished_last for pack in pack_set.packs)
    # Any pack may be as large as a blob can be. The division rounds up.
    count = min(limits.PACKS_WANTED_MAX, max(0, -(-space // BLOB_BYTES_MAX)))
    fetch.wanted = list(links)[:count]
    for link in fetch.wanted:
        peer.blobs.want(link)


def _update_of(repo: Repo, message: Message) -> Update | None:
    """Parse a message; None unless it is an update that the repository may have.

    In a private repository, that is one which a reader wrote privately.
    """
    if message.content.get("type") != "git-update" or not queries.belongs(repo, message):
        return None
    return parse_update(
        message.key, message.author, message.sequence, message.claimed_ms, message.content
    )


def _refs_of(resolved: ResolvedRefs) -> dict[str, str]:
    return {name: str(claim.sha) for name, claim in sorted(resolved.chosen.items())}


# Keyed by blobs: a page's JSON form has its own Peer, but all Peers share one PeerBlobs.
_BUILDERS: WeakKeyDictionary[PeerBlobs, dict[MsgId, MirrorBuilder]] = WeakKeyDictionary()


def builders_of(peer: Peer) -> dict[MsgId, MirrorBuilder]:
    """Return the builders that are in memory."""
    return _BUILDERS.setdefault(peer.blobs, {})


def lock_of(peer: Peer, repo_id: MsgId) -> asyncio.Lock:
    """Return the lock of a bare repository."""
    return peer.lock(f"git.mirror {repo_id}")


def builder_of(peer: Peer, repo_id: MsgId) -> MirrorBuilder:
    """Return the builder of a repository, creating its folder if necessary. Hold ``lock_of``."""
    builders = builders_of(peer)
    if repo_id not in builders or not builders[repo_id].path.exists():
        # The builders of kept repositories stay, since ``Updater.refresh`` looks for newly arrived
        # packs only in the builders that are in memory.
        unkept = [
            other_id
            for other_id, builder in builders.items()
            if builder.mirror and not builder.mirror.fetch.is_kept
        ]
        for other_id in unkept[:-MIRRORS_MAX]:
            del builders[other_id]
        with bare.disk_errors():
            builders[repo_id] = MirrorBuilder(bare.path_of(peer, repo_id))
    return builders[repo_id]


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
