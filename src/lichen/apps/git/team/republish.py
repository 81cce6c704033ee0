"""Publishing again, in the own feed, what a repository needs of people who have left.

A clone needs the messages and packs of everybody whose pushes the branches build on. Those who are
not maintainers now are *outsiders*, and a block can keep their feeds from a peer that serves the
repository. With ``lichen git republish``, a maintainer publishes a *republication* in their place:

- packs with the objects that the refs reach, and that the present maintainers' packs lack;
- files of *stand-ins*, each a record of one update (the message of a push) by a non-maintainer.

It moves no ref. ``stand_ins.py`` explains the message, and what readers make of it. A repository is
*self-contained* if the present maintainers' messages and files alone give the same refs.

A ``Mirror`` is the repository's state on this peer. Its ``lineage`` has the histories of the
repositories that it was forked from, and last its own. The *threshold* is the number of maintainers
who must push a commit before a branch moves.
"""

from pathlib import Path

from msgspec.structs import replace

from lichen.apps.git import limits
from lichen.apps.git.api import Republished
from lichen.apps.git.content import HEADS, MaintainerList, Refs, Repo, Update, conflict_base
from lichen.apps.git.process import lines_of, read_git
from lichen.apps.git.remote.actions import publish_republication, push_lock
from lichen.apps.git.repos import checks, queries
from lichen.apps.git.repos.copies import former_owners_of, republish_advice
from lichen.apps.git.repos.mirror import Mirror, preview_mirror
from lichen.apps.git.repos.plain_clone import (
    all_outsiders,
    is_covered,
    is_self_contained,
    objects_without,
)
from lichen.apps.git.repos.replication import keep
from lichen.apps.git.repos.status import is_complete
from lichen.apps.git.stand_ins import encode_stand_ins
from lichen.apps.git.team.rules import trust_in
from lichen.feed.message import MsgId
from lichen.sdk import ApiError, Peer, finish
from lichen.words import N_


async def republish(peer: Peer, repo: Repo) -> Republished:
    """Publish what clones need of outsiders, unless that is published already.

    The result says whether the repository is self-contained afterwards. It may not be, for example
    while a conflict is open. Cancelling the caller does not stop it. Raises ApiError.
    """

    async def run() -> Republished:
        async with push_lock(peer, repo):
            await queries.folded(peer)
            await keep(peer, repo)
            mirror = await _common_mirror(peer, repo)
            _check_may_republish(peer, mirror)
            outsiders = all_outsiders(mirror)
            update_ids: list[MsgId] = []
            object_count = 0
            is_done = await is_self_contained(peer, mirror)
            if not is_done:
                update_ids, object_count = await _publish_missing(peer, mirror)
                is_done = await is_self_contained(peer, await _common_mirror(peer, repo))
            return Republished(
                people=outsiders,
                updates=update_ids,
                objects=object_count,
                is_self_contained=is_done,
                former_owners=former_owners_of(mirror),
            )

    return await finish(run())


async def _common_mirror(peer: Peer, repo: Repo) -> Mirror:
    """Return the repository as it is for everybody: without this peer's own list and blocks."""
    trust = trust_in(queries.team_of(peer, repo), MaintainerList(), lambda _feed: False)
    return await preview_mirror(peer, repo, trust)


def _check_may_republish(peer: Peer, mirror: Mirror) -> None:
    """Raise ApiError unless the user's republication would count, and would be complete."""
    # A reader without the originals has to take the author's word. So it takes somebody who could
    # move the refs alone, or else the owner: the same rule as for setting the default branch.
    if not mirror.trust.sets_head(peer.id):
        message = N_("Only maintainers can republish.")
        if mirror.trust.threshold > 1:
            message = N_("Only the owner can republish, because this repository has a threshold.")
        raise ApiError("refused", message)
    *upstreams, history = mirror.lineage
    if not all(map(is_covered, upstreams)):
        message = N_("The original of this fork has to be republished first.")
        raise ApiError("refused", message, republish_advice(peer, mirror))
    # ``is_complete`` lets a feed end early if the user blocks it, but readers need all of it.
    covered = history.republication.covered if history.republication else ()
    # Each former maintainer's feed is here as far as it counts, or an earlier republication covers
    # it.
    has_former_feeds = all(
        feed in covered or peer.log.received(feed) >= departure.last
        for feed, departure in mirror.trust.former.items()
    )
    if not (has_former_feeds and is_complete(peer, mirror)):
        message = N_("A part of this repository is missing here, so it cannot be republished.")
        hint = N_("Run lichen git sync, or ask a maintainer who has all of it.")
        raise ApiError("unreachable", message, hint)


async def _publish_missing(peer: Peer, mirror: Mirror) -> tuple[list[MsgId], int]:
    """Publish a republication if it adds anything; return its updates and its number of objects."""
    tips = lines_of(*mirror.refs.values())
    reached = await _object_ids(mirror.path, "rev-list", "--objects", "--stdin", data=tips)
    # A temporary repository from the packs of all but the outsiders shows what a clone has anyway.
    async with objects_without(peer, mirror, all_outsiders(mirror)) as path:
        listing = ("cat-file", "--batch-all-objects", "--batch-check=%(objectname)")
        available = await _object_ids(path, *listing)
    stand_in_files = encode_stand_ins(await stand_ins_for(mirror, reached))
    if len(stand_in_files) > limits.STAND_IN_FILES_MAX:
        raise ApiError("limit", N_("The former maintainers have made too many pushes for this."))
    missing = reached - available
    if not missing and _is_described(mirror, stand_in_files):
        return [], 0
    return await publish_republication(peer, mirror, available, stand_in_files), len(missing)


async def _object_ids(path: Path, *command: str, data: bytes = b"") -> set[bytes]:
    """Run a git command whose lines begin with the ids of objects, and return these in hex."""
    output = await read_git(path, *command, data=data, cpu_s=limits.PACKING_S_MAX)
    return {line[:40] for line in output.splitlines()}


async def stand_ins_for(mirror: Mirror, reached: set[bytes]) -> list[Update]:
    """Return the updates of all but the present maintainers, reduced to the ``reached`` objects.

    ``reached`` has the ids, in hex, of the objects that the refs reach. Of an update that does not
    count only the links remain, which order the others. Anybody can publish any number of those, so
    only the last ones are taken.
    """
    history = mirror.lineage[-1]
    updates = [update for update in history.updates if update.author not in history.trust.counted]
    uncounted_ids = [update.key for update in updates if not history.counts_update(update)]
    linking_ids = set(uncounted_ids[-limits.LINKING_STAND_INS_MAX :])
    stand_ins = []
    for update in updates:
        if history.counts_update(update):
            stand_ins.append(replace(update, refs=await _reached_refs(mirror, update, reached)))
        elif update.key in linking_ids:
            stand_ins.append(replace(update, refs={}, head=None))
    return stand_ins


async def _reached_refs(mirror: Mirror, update: Update, reached: set[bytes]) -> Refs:
    """Return the refs of an update without the values whose objects are not republished.

    A deletion, whose value is None, needs no objects and stays.
    """
    refs: Refs = {}
    for name, sha in update.refs.items():
        if sha is None or sha.encode() in reached:
            refs[name] = sha
        # With a threshold, a push that no ref reaches may still have approved the branch's value,
        # by containing it. The stand-in then gets that value, or else that of a branch which keeps
        # the loser of a conflict. An older commit would be a vote for going back.
        elif name.startswith(HEADS) and mirror.trust.threshold_of(update) > 1:
            losers = [ref for ref in mirror.refs if conflict_base(ref) == name]
            for value in filter(None, map(mirror.refs.get, (name, *losers))):
                if await checks.contains(mirror.path, sha, value):
                    refs[name] = value
                    break
    return refs


def _is_described(mirror: Mirror, stand_in_files: list[bytes]) -> bool:
    """Return whether a present maintainer's republication has these stand-ins already."""
    history = mirror.lineage[-1]
    republication = history.republication
    if republication is None or republication.author not in history.trust.counted:
        return False
    return is_covered(history) and encode_stand_ins(republication.stand_ins) == stand_in_files
