"""Changing the team of a repository. All functions raise ApiError.

The team is the *owner*, the *maintainers*, whose pushes move branches, and the *checkers*, whose
reviews show as checks. The *threshold* is the number of maintainers who must push a commit. A
change publishes a whole new list (see ``rules.py``). The owner's list applies to everybody. Anybody
else's is their *own list*, which adds maintainers or sets a threshold for their peer alone.

A change applies to the whole history, which can move branches back, or, by the owner, *from now
on*. So ``change_team`` first previews the repository under the new list, and describes the
difference. A ``Mirror`` is such a state of the repository, and its ``trust`` says whose pushes
count.

git-ssb knows neither changes from now on nor hand-overs. So the owner also publishes an *echo*: a
push that repeats the work of those who leave (see ``echo.py``).

``service.py`` and ``pages.py`` call these functions.
"""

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
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Peer
from lichen.text.lines import clean_line
from lichen.words import N_, Phrase

_ONLY_OWNER = N_("Only the owner of the repository can do this.")


class Outcome(msgspec.Struct, frozen=True):
    """The repository after a change, the refs that it moves, and sentences about it."""

    mirror: Mirror
    moved: Refs = {}
    """The new value of each ref that the change moves; None if the ref disappears."""
    notes: list[Phrase] = []
    """Sentences for the user. There are none if nothing changes."""


async def change_team(
    peer: Peer, repo: Repo, change: Change, *, is_dry_run: bool = False
) -> Outcome:
    """Publish a change. The owner's applies to everybody, any other only to its author.

    A dry run publishes nothing, and returns the preview.
    """
    # No push of this peer may come between the preview and the list.
    async with peer.lock("git.writing"), push_lock(peer, repo):
        # The list and its description must take account of all messages that are stored. So wait
        # until these are *folded* into the indexes of issues, releases and repositories.
        await issues.folded(peer)
        await releases_folded(peer, repo)
        await wait_until_indexed(peer, repo)
        before = await open_mirror(peer, repo)
        new_list, new_trust = await asyncio.to_thread(_plan, peer, repo, change)
        if new_list is None:
            return Outcome(before)
        after = await preview_mirror(peer, repo, new_trust)
        effects = await asyncio.to_thread(compare, peer, before, after)
        notes = await describe(peer, effects)
        if before.trust.owner == peer.id and after.trust.owner != peer.id:
            notes.append(N_("This is final: only the new owner can change the team."))
        if is_dry_run:
            return Outcome(after, effects.moved, notes)
        if before.trust.owner == peer.id:
            # Before the list, so that no older program sees its branches go back in between.
            notes += await _publish_echo(peer, effects)
        await publish_to(peer, repo, encode_maintainers(repo.id, new_list))
        await queries.folded(peer)
        after = await open_mirror(peer, repo)
        # A lower threshold lets waiting proposals through, which can merge requests and close
        # issues.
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
    """Make ``heir`` the owner, for good. The present owner stays a maintainer unless ``leaves``.

    ``anyway`` allows an heir who is hosted, is blocked, has no messages here, or is not yet in the
    repository's circle.
    """
    if repo.owner != peer.id:
        raise ApiError("refused", _ONLY_OWNER)
    if heir == peer.id:
        raise ApiError("usage", N_("Give the id of somebody else."))
    # This can refuse a key whose holder has moved to a new identity.
    await check_newcomers(peer.id, [heir])
    # ``anyway`` skips this check for a circle's repository, since the circle can admit the heir
    # later. An owner who moves to a new identity needs that: the heir is their own new key.
    if not (anyway and repo.group):
        await asyncio.to_thread(_check_readers, peer, repo, [heir])
    if not anyway and (doubt := await asyncio.to_thread(_doubt_about_heir, peer, heir)):
        hint = N_("Nobody could change the maintainers any more. If you are sure, add --anyway.")
        raise ApiError("refused", doubt, hint)
    change = Change(owner=heir, remove=[peer.id] if leaves else [])
    return await change_team(peer, repo, change, is_dry_run=is_dry_run)


def _doubt_about_heir(peer: Peer, heir: FeedId) -> Phrase | None:
    """Return why somebody may be unable to act as the owner; None if no reason is known."""
    who = queries.name_people(peer, heir)
    if heir in peer.hosts():
        return N_("{who} uses Lichen through a host, and so has no git.", who=who)
    if not peer.log.received(heir) or queries.is_blocked(peer, heir):
        return N_("No messages of {who} are here, or you block them.", who=who)
    return None


async def cancel_limits(peer: Peer, repo: Repo, texts: Iterable[str]) -> dict[FeedId, int]:
    """Return ``Change.cancel`` for the first pushes to cancel, given by their ids or prefixes.

    Each author is mapped to their last sequence that still counts: the one before that push.
    """
    last_sequences: dict[FeedId, int] = {}
    for text in texts:
        # The id may have been copied in a shortened form that ends in "…".
        id_prefix = "%" + clean_line(text, 60).removeprefix("%").partition("…")[0]
        keys = await peer.ids_with_prefix(id_prefix, "msg") if len(id_prefix) > 1 else []
        # A push that the circle hides is still offered as a proposal, until the owner cancels it.
        read_message = queries.get_silenced if repo.group else queries.get_message
        messages = filter(None, (read_message(peer, MsgId(key)) for key in keys))
        messages_here = [message for message in messages if queries.belongs(repo, message)]
        if len(messages_here) != 1:
            problem = N_("No single push begins with {id}.", id=id_prefix)
            raise ApiError("not-found", problem, N_("Run: {command}", command="lichen git log"))
        (message,) = messages_here
        last = message.sequence - 1
        last_sequences[message.author] = min(last, last_sequences.get(message.author, last))
    return last_sequences


def _plan(peer: Peer, repo: Repo, change: Change) -> tuple[MaintainerList | None, Trust]:
    """Return the list to publish, or None if nothing changes, and whose pushes then count."""
    team = queries.team_of(peer, repo)
    own_list = queries.own_list(peer, repo, team)
    trust_in = partial(rules.trust_in, is_blocked=partial(queries.is_blocked, peer))
    _check_readers(peer, repo, [*change.add, *change.add_checkers])
    if team.owner != peer.id:
        new_list = _next_own_list(peer, repo, team, own_list, change)
        _check_sizes(new_list, change, len({*team.people, *new_list.people}))
        return new_list if new_list != own_list else None, trust_in(team, new_list)
    if peer.id in change.cancel or (peer.id in change.remove and not change.owner):
        hint = N_("Hand the repository over first. If your key was stolen, fork it.")
        raise ApiError("refused", N_("The owner cannot be removed."), hint)
    # ``named`` are the maintainers other than the owner, whereas ``people`` includes the owner.
    if strangers := [feed for feed in change.cancel if feed not in (*team.named, *team.former)]:
        who = queries.name_people(peer, *strangers)
        raise ApiError("refused", N_("No push of {who} counts.", who=who))
    new_list = rules.next_list(team, change, peer.log.received)
    new_team = rules.team_after(team, new_list)
    _check_sizes(new_list, change, len(new_team.people))
    return new_list if rules.is_new(team, new_list) else None, trust_in(new_team, MaintainerList())


def _next_own_list(
    peer: Peer, repo: Repo, team: Team, own_list: MaintainerList, change: Change
) -> MaintainerList:
    """Return the list of a user who is not the owner after a change, or refuse the change."""
    if change.cancel or change.owner or change.add_checkers or change.remove_checkers:
        raise ApiError("refused", _ONLY_OWNER)
    if {*team.people} & ({*change.remove} - {*own_list.people}):
        hint = N_("The owner can remove the others.")
        raise ApiError("refused", N_("You can only remove people whom you added."), hint)
    if change.is_from_now and (change.remove or change.threshold):
        hint = N_("Your own list always applies to the whole history.")
        raise ApiError("refused", _ONLY_OWNER, hint)
    # Older peers know no hand-over, and would take any list of the founder for the owner's.
    if repo.author == peer.id:
        raise ApiError("refused", N_("You have handed this repository over."), _ONLY_OWNER)
    dropped = {*change.remove, team.owner}
    people = dict.fromkeys((*own_list.people, *change.add))
    return MaintainerList(
        tuple(feed for feed in people if feed not in dropped),
        change.threshold or own_list.threshold,
    )


def _check_readers(peer: Peer, repo: Repo, people: Iterable[FeedId]) -> None:
    """Refuse people whose messages could not be part of a private repository, for lack of its key.

    Somebody who hosts a reader's peer on their computer is refused too. They can get at the key
    through that reader, but their own identity has none.
    """
    for feed in people:
        if not can_write(peer, repo, feed):
            message = N_(
                "{who} cannot read this private repository.", who=queries.name_people(peer, feed)
            )
            is_admissible = repo.group and roles_of(peer, repo).get(feed) != "removed"
            hint = N_("Admit them to the circle first.") if is_admissible else ""
            raise ApiError("refused", message, hint)


def _check_sizes(new_list: MaintainerList, change: Change, team_size: int) -> None:
    """Refuse a list that is too long for one message, or a threshold that the team cannot meet."""
    for people, size_max in (new_list.people, MAINTAINERS_MAX), (new_list.checkers, CHECKERS_MAX):
        if len(people) > size_max:
            raise ApiError("limit", N_("You can add at most {most} people.", most=size_max))
    if change.threshold is not None and not 1 <= change.threshold <= team_size:
        message = N_(
            "The threshold must be at least 1 and at most the number of maintainers ({most}).",
            most=team_size,
        )
        raise ApiError("usage", message)


async def _publish_echo(peer: Peer, effects: Effects) -> list[Phrase]:
    """Publish the echo, if the change needs one. Return a warning if that fails."""
    refs, members = echo_of(effects)
    try:
        if refs or members:
            await publish_echo(peer, effects.after, refs, members)
    except ApiError:  # a thief must be removable even if the quota is used up
        return [N_("People who use git-ssb may see other branches.")]
    return []
