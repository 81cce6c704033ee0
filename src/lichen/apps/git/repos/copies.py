"""Which other peers have a copy of a repository.

A peer has a *copy* if it can serve everything that a clone needs: the messages and files of the
present maintainers, and the lists of maintainers that all owners have published. It also needs
those of the *outsiders*, who are former maintainers and others on whose pushes the repository
builds, unless a *republication* has replaced them: a maintainer's message that supplies their work
again (``stand_ins.py``). All of that is the peer's own claim.

A peer gives more files to people whom it follows than to strangers. So a mirror of a public
repository, a peer that replicates feeds for others, is judged by what it gives to strangers, and
not by what it gives to the one who asks. The class ``Mirror`` is something else: this peer's bare
repository, whose ``lineage`` has the histories of a fork's upstreams and then its own.

``git.sync`` asks the connected peers, the *neighbours*. Their answers are saved in the bare
repository's record, so that ``git.who`` and the People tab can show them later.
"""

import asyncio
import time
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator

import msgspec

from lichen.apps.git.content import Repo
from lichen.apps.git.repos import bare, queries
from lichen.apps.git.repos.mirror import Mirror, builder_of, lock_of
from lichen.apps.git.repos.plain_clone import (
    is_covered,
    is_whole_without,
    needed_updates,
    not_republished,
    outsiders_of,
)
from lichen.apps.git.team.readers import roles_of
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.sdk import Peer
from lichen.words import N_, Phrase


class _Part(msgspec.Struct):
    """What a copy needs of one person: their feed up to a sequence, and some blobs."""

    sequence: int = 0
    blobs: list[BlobId] = []

    def extend_to(self, sequence: int) -> None:
        """Need the feed at least up to a sequence."""
        self.sequence = max(sequence, self.sequence)


class _Parts(msgspec.Struct, frozen=True):
    """What a copy needs of each person. A former owner who has left the team is in both tables."""

    essential: dict[FeedId, _Part]
    """What nobody else can supply: the owners' lists, and the maintainers' and user's pushes."""
    replaceable: dict[FeedId, _Part]
    """The outsiders' pushes, which a republication can replace."""


class Answers(msgspec.Struct, frozen=True):
    """What the connected peers have said about their copies.

    A peer that lacks the user's own messages or files is in none of the fields.
    """

    holders: list[FeedId]
    """The peers that have a copy."""
    partial: dict[FeedId, list[FeedId]]
    """The peers that lack messages or files which nobody can republish, with their authors."""
    dependent: dict[FeedId, list[FeedId]]
    """The peers that lack only messages or files of outsiders, with these people."""


def holders_of(peer: Peer, repo: Repo) -> dict[FeedId, float]:
    """Return the peers that confirmed a full copy when they were last asked, and when (ms)."""
    return bare.read_record(bare.path_of(peer, repo.id)).holders


def needed_blobs(peer: Peer, mirror: Mirror) -> list[BlobId]:
    """Return the blobs that other peers are asked for."""
    parts = _parts_of(peer, mirror)
    return _blobs_in([*parts.essential.values(), *parts.replaceable.values()])


def _blobs_in(parts: Iterable[_Part]) -> list[BlobId]:
    return [blob for part in parts for blob in part.blobs]


def _parts_of(peer: Peer, mirror: Mirror) -> _Parts:
    essential: dict[FeedId, _Part] = defaultdict(_Part)
    replaceable: dict[FeedId, _Part] = defaultdict(_Part)
    for history in mirror.lineage:
        trust = history.trust
        for message in filter(None, map(peer.log.get, trust.lists)):  # the repository is the first
            essential[message.author].extend_to(message.sequence)
        for feed, last in trust.owners.items():
            essential[feed].extend_to(last)
        # ``counted`` are the present maintainers and the owner, except blocked people.
        staying = {peer.id, *trust.counted}
        for feed, last in history.known_lengths.items():
            (essential if feed in trust.counted else replaceable)[feed].extend_to(last)
        # A contributor wants to know who has their proposals too.
        own_updates = [update for update in history.updates if update.author == peer.id]
        updates = {update.key: update for update in (*needed_updates(history), *own_updates)}
        for update in updates.values():
            part = (essential if update.author in staying else replaceable)[update.author]
            part.extend_to(update.sequence)
            part.blobs += [pack.link for pack in update.packs]
            if history.republication and history.republication.key == update.key:
                part.blobs += [file.link for file in update.stand_in_files]
    return _Parts({**essential}, {**replaceable})


async def ask_holders(peer: Peer, mirror: Mirror) -> Answers:
    """Ask the connected peers whether they have a copy, and record the answers.

    Asking has a side effect: a peer that stores the user's feed starts to fetch the blobs that it
    lacks. Peers whose feeds this one does not replicate are not asked. Raises ApiError.
    """
    parts = _parts_of(peer, mirror)
    own_part = parts.essential.pop(peer.id, _Part())
    readers = await asyncio.to_thread(roles_of, peer, mirror.repo)
    answers = Answers([], {}, {})

    async def ask(neighbour: FeedId) -> None:
        # Each ``without_…`` lists the people of whom the neighbour lacks something.
        has_own_part = await peer.has_copy(neighbour, own_part.blobs, own_part.sequence)
        without_essential = await _without_blobs(peer, neighbour, parts.essential)
        without_replaceable = await _without_blobs(peer, neighbour, parts.replaceable)
        if not has_own_part:
            return
        if not mirror.repo.is_private:
            without_essential_files, without_replaceable_files = await _withheld_from_strangers(
                peer, neighbour, {peer.id: own_part, **parts.essential}, parts.replaceable
            )
            without_essential += without_essential_files
            without_replaceable += without_replaceable_files
        # A question about a message tells who pushes to a private repository. Only its readers may
        # learn that, and a mirror that was given its files.
        confirmed = [own_part, *parts.essential.values()]
        if not without_replaceable:
            confirmed += parts.replaceable.values()
        has_files = bool(_blobs_in(confirmed)) and not without_essential
        may_ask = not mirror.repo.is_private or neighbour in readers or has_files

        async def without_messages(needed: dict[FeedId, _Part]) -> list[FeedId]:
            """Return whose messages the neighbour lacks; everybody's if it may not be asked."""
            lengths = {feed: part.sequence for feed, part in needed.items() if part.sequence}
            return await _without_messages(peer, neighbour, lengths) if may_ask else [*lengths]

        without_essential += await without_messages(parts.essential)
        if without_essential:
            answers.partial[neighbour] = [*dict.fromkeys(without_essential)]
            return
        without_replaceable += await without_messages(parts.replaceable)
        if not without_replaceable or await is_whole_without(peer, mirror, without_replaceable):
            answers.holders.append(neighbour)
            return
        absent = [*dict.fromkeys(without_replaceable)]
        # Name those who still need a republication. If all have one, it did not suffice.
        answers.dependent[neighbour] = not_republished(mirror, absent) or absent

    neighbours = [feed for feed in dict.fromkeys(peer.neighbours()) if peer.replicates(feed)]
    await asyncio.gather(*map(ask, neighbours))
    await _record_answers(peer, mirror, neighbours, answers)
    return answers


async def _without_blobs(peer: Peer, neighbour: FeedId, parts: dict[FeedId, _Part]) -> list[FeedId]:
    """Return the people of whose blobs a neighbour lacks some."""
    return [
        feed for feed, part in parts.items() if not await peer.has_copy(neighbour, part.blobs, 0)
    ]


async def _withheld_from_strangers(
    peer: Peer, neighbour: FeedId, *tables: dict[FeedId, _Part]
) -> list[list[FeedId]]:
    """Return, for each table, the people whose blobs a mirror does not give to strangers.

    A friend's peer that passes none of the blobs on to strangers is no mirror, and counts as a copy
    for its own friends. But a mirror may also pass on none, because their author blocks it. So the
    blobs of somebody who publicly blocks the neighbour count as withheld even then.
    """
    blobs = _blobs_in(part for table in tables for feed, part in table.items() if feed != neighbour)
    offered = await peer.replication.offered_by(neighbour, blobs)

    def is_withheld(feed: FeedId, part: _Part) -> bool:
        if feed == neighbour or offered.issuperset(part.blobs):
            return False
        return bool(offered) or peer.replication.blocks_publicly(feed, neighbour)

    return [[feed for feed, part in table.items() if is_withheld(feed, part)] for table in tables]


async def _without_messages(
    peer: Peer, neighbour: FeedId, lengths: dict[FeedId, int]
) -> list[FeedId]:
    """Return the people whose feeds a neighbour does not serve up to these lengths."""
    return [
        feed
        for feed, length in lengths.items()
        if not await peer.serves_message(neighbour, feed, length)
    ]


async def _record_answers(
    peer: Peer, mirror: Mirror, neighbours: Collection[FeedId], answers: Answers
) -> None:
    """Save the answers, in place of what these neighbours have said before."""
    async with lock_of(peer, mirror.repo.id):
        record = builder_of(peer, mirror.repo.id).record
        record.holders = {
            feed: confirmed_ms
            for feed, confirmed_ms in record.holders.items()
            if feed not in neighbours
        }
        record.holders |= dict.fromkeys(answers.holders, time.time() * 1000)
        earlier = _still_dependent(record, mirror)
        record.dependent = {feed: earlier[feed] for feed in earlier if feed not in neighbours}
        record.dependent |= answers.dependent
        record.dependent_despite = _republications_in(mirror)
        with bare.disk_errors():
            bare.write_record(mirror.path, record)


def _republications_in(mirror: Mirror) -> list[MsgId]:
    return [history.republication.key for history in mirror.lineage if history.republication]


def _still_dependent(record: bare.Record, mirror: Mirror) -> dict[FeedId, list[FeedId]]:
    """Return the recorded ``Answers.dependent``, as far as it can still be true.

    Another republication makes all of it out of date. A peer is also left out once none of the
    people whose work it lacked is an outsider.
    """
    if record.dependent_despite != _republications_in(mirror):
        return {}
    outsiders = {feed for history in mirror.lineage for feed in outsiders_of(history)}
    return {feed: people for feed, people in record.dependent.items() if outsiders & {*people}}


def dependence_warnings(peer: Peer, mirror: Mirror) -> Iterator[Phrase]:
    """Yield which peers lacked the outsiders' part when they were last asked, and the remedy.

    Thread-safe.
    """
    dependent = _still_dependent(bare.read_record(mirror.path), mirror)
    if not dependent:
        return
    outsiders = (feed for people in dependent.values() for feed in people)
    yield N_(
        "This repository builds on the work of people who are no longer maintainers: {who}. "
        "{peers} cannot serve that work, perhaps because of a block.",
        peers=queries.name_people(peer, *dependent),
        who=queries.name_people(peer, *outsiders),
    )
    yield republish_advice(peer, mirror)


def republish_advice(peer: Peer, mirror: Mirror) -> Phrase:
    """Return the advice to republish the first upstream that needs it, or else the repository.

    The original of a fork has to be republished before the fork.
    """
    lineage = [*zip(queries.lineage_of(peer, mirror.repo), mirror.lineage, strict=False)]
    uncovered = ((repo, history) for repo, history in lineage if not is_covered(history))
    repo, history = next(uncovered, lineage[-1])
    command = f"lichen git republish {repo.url}"
    # Where several maintainers must agree on a push, only the owner's republication counts.
    if history.trust.threshold > 1:
        return N_("The owner can publish what is missing again: {command}", command=command)
    return N_("A maintainer can publish what is missing again: {command}", command=command)


def former_owners_of(mirror: Mirror) -> list[FeedId]:
    """Return the earlier owners who have left the team. No republication replaces their lists."""
    trusts = [history.trust for history in mirror.lineage]
    return sorted({feed for trust in trusts for feed in trust.owners if feed not in trust.counted})


def partial_warnings(
    peer: Peer, mirror: Mirror, partial: dict[FeedId, list[FeedId]]
) -> Iterator[Phrase]:
    """Yield what some of ``Answers.partial`` lack, and the remedy."""
    former_owners = former_owners_of(mirror)
    for neighbour, authors in [*partial.items()][: queries.SHOWN_MAX]:
        yield N_(
            "{peer} does not pass on all messages and files of {who}. Unless one of them blocks "
            "the other, run this there: {command}",
            peer=queries.name_people(peer, neighbour),
            who=queries.name_people(peer, *authors),
            command=f"lichen mirror add {' '.join(authors)}",
        )
    authors = [feed for people in partial.values() for feed in people]
    if lacking_owners := [feed for feed in authors if feed in former_owners]:
        yield N_(
            "{who} has owned the repository, and nobody can publish an owner's messages again. To "
            "do without them, push to a new repository.",
            who=queries.name_people(peer, *lacking_owners),
        )
