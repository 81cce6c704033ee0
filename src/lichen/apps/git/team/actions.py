"""Changing the team of a repository. All functions raise ApiError."""

import asyncio
from collections.abc import Iterable
from functools import partial

import msgspec

from lichen.appkit.readers import check_newcomers
from lichen.apps.git.content import MaintainerList, Refs, Repo, encode_maintainers
from lichen.apps.git.issues import queries as issues
from lichen.apps.git.issues.push_hook import after_move
from lichen.apps.git.limits import CHECKERS_MAX, MAINTAINERS_MAX
from lichen.apps.git.remote.actions import publish_echo, push_lock
from lichen.apps.git.repos import queries
from lichen.apps.git.repos.actions import publish_to
from lichen.apps.git.repos.mirror import Mirror, open_mirror, preview_mirror
from lichen.apps.git.repos.replication import wait_until_indexed
from lichen.apps.git.team import rules
from lichen.apps.git.team.echo import echo_of
from lichen.apps.git.team.effects import Effects, compare, describe
from lichen.apps.git.team.readers import can_write, roles_of
from lichen.apps.git.team.rules import Change, Team, Trust
from lichen.apps.git.viewer.releases import releases_folded
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, Peer
from lichen.text.lines import clean_line
from lichen.words import N_, Phrase

_ONLY_OWNER = N_("Only the owner of the repository can do this.")


class Outcome(msgspec.Struct, frozen=True):
    """The repository after a change, the refs that it moves, and sentences about it."""

    mirror: Mirror
    moved: Refs = {}
    notes: list[Phrase] = []


async def change_team(
    peer: Peer, repo: Repo, change: Change, *, is_dry_run: bool = False
) -> Outcome:
    """Publish a change. The owner's applies to everybody, any other only to its author."""
    async with peer.lock("git.writing"), push_lock(peer, repo):
        await issues.folded(peer)
        await releases_folded(peer, repo)
        await wait_until_indexed(peer, repo)
        before = await open_mirror(peer, repo)
        given, trust = await asyncio.to_thread(_plan, peer, repo, change)
        if given is None:
            return Outcome(before)
        after = await preview_mirror(peer, repo, trust)
        effects = await asyncio.to_thread(compare, peer, before, after)
        notes = await describe(peer, effects)
        if before.trust.owner == peer.id:
            notes += _for_older_peers(effects)
        if is_dry_run:
            return Outcome(after, effects.moved, notes)
        if before.trust.owner == peer.id:
            notes += await _echo(peer, effects)  # first, so that no older peer ever goes back
        await publish_to(peer, repo, encode_maintainers(repo.id, given))
        await queries.folded(peer)
        after = await open_mirror(peer, repo)
        if before.trust.owner == peer.id and after.trust.threshold < before.trust.threshold:
            notes += await after_move(peer, before, after)
    return Outcome(after, effects.moved, notes)


async def hand_over(
    peer: Peer,
    repo: Repo,
    heir: FeedId,
    *,
    leaves: bool = False,
    anyway: bool = False,
    is_dry_run: bool = False,
) -> Outcome:
    """Make somebody else the owner, for good. ``anyway`` allows a key that is not known here."""
    if repo.owner != peer.id:
        raise ApiError("refused", _ONLY_OWNER)
    if heir == peer.id:
        raise ApiError("usage", N_("Give the id of somebody else."))
    await check_newcomers(peer.id, [heir])
    if not (anyway and repo.group):  # a new identity is admitted later
        await asyncio.to_thread(_check_readers, peer, repo, [heir])
    if not anyway and (doubt := await asyncio.to_thread(_doubt_about, peer, heir)):
        hint = N_("Nobody could change the maintainers any more. If you are sure, add --anyway.")
        raise ApiError("refused", doubt, hint)
    change = Change(owner=heir, remove=[peer.id] if leaves else [])
    return await change_team(peer, repo, change, is_dry_run=is_dry_run)


def _doubt_about(peer: Peer, heir: FeedId) -> Phrase | None:
    who = queries.name_people(peer, heir)
    if heir in peer.hosts():
        return N_("{who} uses Lichen through a host, and so has no git.", who=who)
    if not peer.log.received(heir) or queries.is_blocked(peer, heir):
        return N_("No messages of {who} are here, or you block them.", who=who)
    return None


async def cancelling(peer: Peer, repo: Repo, texts: Iterable[str]) -> dict[FeedId, int]:
    """Return the last sequence that still counts of the authors of some messages."""
    found: dict[FeedId, int] = {}
    for text in texts:
        start = "%" + clean_line(text, 60).removeprefix("%").partition("…")[0]
        keys = await peer.ids_with_prefix(start, "msg") if len(start) > 1 else []
        messages = filter(None, (queries.get_message(peer, key) for key in keys))
        messages_here = [each for each in messages if queries.belongs(repo, each)]
        if len(messages_here) != 1:
            words = N_("No single push begins with {id}.", id=start)
            raise ApiError("not-found", words, N_("Run: {command}", command="lichen git log"))
        (message,) = messages_here
        last = message.sequence - 1
        found[message.author] = min(last, found.get(message.author, last))
    return found


def _plan(peer: Peer, repo: Repo, change: Change) -> tuple[MaintainerList | None, Trust]:
    """Return the list to publish, or None if nothing changes, and whose pushes then count."""
    team = queries.team_of(peer, repo)
    own = queries.own_list(peer, repo, team)
    trust_in = partial(rules.trust_in, is_blocked=partial(queries.is_blocked, peer))
    _check_readers(peer, repo, [*change.add, *change.add_checkers])
    if team.owner != peer.id:
        given = _next_own_list(peer, repo, team, own, change)
        _check_sizes(given, change, len({*team.people, *given.people}))
        return given if given != own else None, trust_in(team, given)
    if peer.id in change.cancel or (peer.id in change.remove and not change.owner):
        hint = N_("Hand the repository over first. If your key was stolen, fork it.")
        raise ApiError("refused", N_("The owner cannot be removed."), hint)
    if strangers := [feed for feed in change.cancel if feed not in (*team.named, *team.former)]:
        who = queries.name_people(peer, *strangers)
        raise ApiError("refused", N_("No push of {who} counts.", who=who))
    given = rules.next_list(team, change, peer.log.received)
    after = rules.team_after(team, given)
    _check_sizes(given, change, len(after.people))
    return given if rules.is_new(team, given) else None, trust_in(after, MaintainerList())


def _next_own_list(
    peer: Peer, repo: Repo, team: Team, own: MaintainerList, change: Change
) -> MaintainerList:
    if change.cancel or change.owner or change.add_checkers or change.remove_checkers:
        raise ApiError("refused", _ONLY_OWNER)
    if {*team.people} & ({*change.remove} - {*own.people}):
        hint = N_("The owner can remove the others.")
        raise ApiError("refused", N_("You can only remove people whom you added."), hint)
    if change.is_from_now and (change.remove or change.threshold):
        hint = N_("Your own list always applies to the whole history.")
        raise ApiError("refused", _ONLY_OWNER, hint)
    if repo.author == peer.id:  # older peers would take that list for the owner's
        raise ApiError("refused", N_("You have handed this repository over."), _ONLY_OWNER)
    dropped = {*change.remove, team.owner}
    people = dict.fromkeys((*own.people, *change.add))
    return MaintainerList(
        tuple(feed for feed in people if feed not in dropped), change.threshold or own.threshold
    )


def _check_readers(peer: Peer, repo: Repo, people: Iterable[FeedId]) -> None:
    for feed in people:
        if not can_write(peer, repo, feed):
            words = N_(
                "{who} cannot read this private repository.", who=queries.name_people(peer, feed)
            )
            is_admissible = repo.group and roles_of(peer, repo).get(feed) != "removed"
            hint = N_("Admit them to the circle first.") if is_admissible else ""
            raise ApiError("refused", words, hint)


def _check_sizes(given: MaintainerList, change: Change, team_size: int) -> None:
    for people, most in (given.people, MAINTAINERS_MAX), (given.checkers, CHECKERS_MAX):
        if len(people) > most:
            raise ApiError("limit", N_("You can add at most {most} people.", most=most))
    if change.threshold is not None and not 1 <= change.threshold <= team_size:
        words = N_(
            "The threshold must be at least 1 and at most the number of maintainers ({most}).",
            most=team_size,
        )
        raise ApiError("usage", words)


def _for_older_peers(effects: Effects) -> list[Phrase]:
    """Warn where Lichen 0.4.0 cannot follow a change, and no echo helps."""
    old = effects.before.trust
    new = effects.after.trust
    if new.owner != old.owner:
        return [
            N_(
                "This is final: only the new owner can change the team. They need a Lichen newer "
                "than 0.4.0. Peers with 0.4.0 keep to the founder's last list until they update."
            )
        ]
    has_left = new.threshold > 1 and any(feed in new.former for feed in effects.leavers)
    if has_left or (new.periods and new.periods != old.periods):
        return [N_("Peers with Lichen 0.4.0 may show older branches until they update.")]
    return []


async def _echo(peer: Peer, effects: Effects) -> list[Phrase]:
    refs, members = echo_of(effects)
    try:
        if refs or members:
            await publish_echo(peer, effects.after, refs, members)
    except ApiError:  # a thief must be removable even if the quota is used up
        return [N_("Peers with Lichen 0.4.0 may show older branches until they update.")]
    return []
