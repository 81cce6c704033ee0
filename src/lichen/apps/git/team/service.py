"""The methods ``git.who``, ``git.handOver`` and ``git.republish``, and warnings about a team.

The app's ``api.py`` documents the methods, and its ``service.py`` includes ``METHODS`` in its
table. The People tab shows ``team_warnings`` too.

A repository's team is its *owner*, the *maintainers* whom the owner has ``named``, and the
*checkers*, whose reviews show as checks. Only the owner can change it for everybody. A ``Mirror``
is the repository's state on this peer, and its ``trust`` says whose pushes count. A push that does
not move its ref is a *proposal*. A *republication* is a maintainer's copy of what clones need from
former maintainers.

A circle's repository is encrypted to the circle's private *group*, which gets a new key when
somebody is removed for good. ``check_recps`` refuses a caller who asks for encryption in a public
repository.
"""

import asyncio
from collections.abc import Iterator

from msgspec.structs import asdict

from lichen.apps.git import api
from lichen.apps.git.repos import copies, replication
from lichen.apps.git.repos.mirror import Mirror, open_mirror
from lichen.apps.git.repos.queries import check_ids, name_people
from lichen.apps.git.repos.status import encode_phrases, lacks_new_key, warnings_of
from lichen.apps.git.team import actions
from lichen.apps.git.team.actions import Outcome
from lichen.apps.git.team.readers import readers_of, retired_keys
from lichen.apps.git.team.republish import republish
from lichen.apps.git.team.rules import Change, Trust
from lichen.people.moves import successions
from lichen.sdk import Peer, method_table, network_of
from lichen.words import N_, Phrase

PROPOSALS_LISTED_MAX = 500
"""The number of proposals in one answer, which must fit into a packet of the local socket."""


async def _who(peer: Peer, request: api.Who) -> api.People:
    """Return the people of a repository, after the change that the request asks for, if any."""
    check_ids(*request.add, *request.remove, *request.add_checkers, *request.remove_checkers)
    repo = await replication.open_indexed(peer, request.repo)
    request.check_recps(repo)
    change = Change(
        add=request.add,
        remove=request.remove,
        threshold=request.threshold,
        cancel=await actions.cancel_limits(peer, repo, request.cancel_from),
        add_checkers=request.add_checkers,
        remove_checkers=request.remove_checkers,
        is_from_now=request.from_now,
    )
    changed_people = (
        change.add,
        change.remove,
        change.cancel,
        change.add_checkers,
        change.remove_checkers,
    )
    if any(changed_people) or change.threshold is not None:
        outcome = await actions.change_team(peer, repo, change, is_dry_run=request.dry_run)
    else:
        outcome = Outcome(await open_mirror(peer, repo))
    return await asyncio.to_thread(_people_result, peer, outcome)


async def _hand_over(peer: Peer, request: api.HandOver) -> api.People:
    check_ids(request.to)
    repo = await replication.open_indexed(peer, request.repo)
    request.check_recps(repo)
    outcome = await actions.hand_over(
        peer,
        repo,
        request.to,
        leaves=request.leave,
        anyway=request.anyway,
        is_dry_run=request.dry_run,
    )
    return await asyncio.to_thread(_people_result, peer, outcome)


async def _republish(peer: Peer, request: api.Republish) -> api.Republished:
    repo = await replication.open_indexed(peer, request.repo)
    request.check_recps(repo)
    return await republish(peer, repo)


def _people_result(peer: Peer, outcome: Outcome) -> api.People:
    """Return the result of ``git.who`` or ``git.handOver``. Blocking."""
    mirror = outcome.mirror
    trust = mirror.trust
    is_republished = mirror.lineage[-1].is_republished
    proposals = list(mirror.resolved.proposals.items())[-PROPOSALS_LISTED_MAX:]
    return api.People(
        owner=trust.owner,
        named=trust.named,
        added=trust.added,
        counted=trust.counted,
        threshold=trust.threshold,
        pushers=sorted({claim.author for claim in mirror.lineage[-1].claims}),
        proposals=[api.Proposal(**asdict(claim), ref=ref) for ref, claim in proposals],
        conflicts=mirror.resolved.conflicts,
        withheld=mirror.fetch.withheld,
        holders=copies.holders_of(peer, mirror.repo),
        warnings=encode_phrases([*warnings_of(peer, mirror), *team_warnings(peer, mirror)]),
        former=[feed for feed in trust.ever if feed in trust.former],
        checkers=trust.checkers,
        readers=readers_of(peer, mirror.repo),
        moved=outcome.moved,
        notes=encode_phrases(outcome.notes),
        # An earlier owner's feed is needed despite a republication, since their lists define the
        # team.
        feeds=[feed for feed in trust.feeds if feed in trust.owners or not is_republished(feed)],
    )


def team_warnings(peer: Peer, mirror: Mirror) -> Iterator[Phrase]:
    """Yield warnings about people who are gone or out of reach, and about the owner's identity.

    Thread-safe.
    """
    trust = mirror.trust
    repo = mirror.repo
    # Gone is whoever was removed for good, has left the group or been replaced in its circle, or
    # has moved to a new identity that the user accepts.
    gone = {reader.id for reader in readers_of(peer, repo) if reader.role == "removed"}
    gone.update(retired_keys(peer, repo.group) if repo.group else ())
    gone.update(network_of(peer, peer.id).successors)
    # The owner may have changed the team since, under a new key of the group that this peer lacks.
    if lacks_new_key(peer, mirror):
        gone.clear()
    if trust.owner in gone:
        yield N_(
            "The owner, {who}, has moved to a new identity or left the circle without a hand-over. "
            "Nobody can change the team any more. To go on, run: lichen git fork",
            who=name_people(peer, trust.owner),
        )
    elif gone_maintainers := [feed for feed in trust.named if feed in gone]:
        yield N_(
            "These maintainers have moved to a new identity or left the circle: {who}. The owner "
            "should run: {command}",
            who=name_people(peer, *gone_maintainers),
            command="lichen git who --from-now"
            + "".join(f" --remove {feed}" for feed in gone_maintainers),
        )
    # These warn if copies on other peers are incomplete without a former maintainer's messages.
    yield from copies.dependence_warnings(peer, mirror)
    yield from _owner_identity_warnings(peer, trust)
    for feed in trust.checkers:
        if feed != peer.id and not peer.log.received(feed):
            yield N_("A checker's messages are missing. To get them: lichen follow {id}", id=feed)
    group = peer.groups.get(repo.group) if repo.group else None
    readers = group.readers if group else ()
    # A reader passes the key on in a message of their own feed, so that is seen only if it arrives.
    if unreplicated := [feed for feed in readers if feed != peer.id and not peer.replicates(feed)]:
        yield N_(
            "The messages of {who} do not arrive here. They may have given the key to more people.",
            who=name_people(peer, *unreplicated),
        )


def _owner_identity_warnings(peer: Peer, trust: Trust) -> Iterator[Phrase]:
    """Warn if the owner claims to be the new identity of an earlier owner.

    The warning ends once the user has accepted or dismissed the claim. The owner is not warned of
    themselves.
    """
    earlier_owners = [] if trust.owner == peer.id else [*trust.owners]
    for succession in successions(
        peer, network_of(peer, peer.id), earlier_owners, with_new=trust.owner
    ):
        if any(claim.new == trust.owner and claim.state == "open" for claim in succession.claims):
            yield N_(
                "The owner, {who}, claims to be the new identity of {old}. Check that with them in "
                "another way, and see lichen moves list.",
                who=name_people(peer, trust.owner),
                old=name_people(peer, succession.old),
            )


METHODS = method_table(_who, _hand_over, _republish)
