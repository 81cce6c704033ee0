"""What a change of the team does to a repository, in sentences for the person who makes it.

Only maintainers move refs, publish releases and change other people's issues. So removing one can
move branches back and reopen issues. Raising the *threshold* (how many of them must push a commit)
can move branches back too. ``actions.py`` builds the repository as it would be under the new list,
and this module compares the two states. The sentences serve both a dry run and the real change.
``echo.py`` uses the comparison too.

A ``Mirror`` is one such state. Its ``trust`` has the owner, the maintainers ``named`` by the owner
or ``added`` by the user, and the ``former`` ones, whose messages count up to some point.
``lineage[-1]`` is the repository's own history, after those of the repositories that it was forked
from. A *claim* is the value that one push gives one ref, and a *proposal* is a push that does not
move its ref.
"""

import asyncio
from collections.abc import Collection, Iterable, Iterator
from itertools import chain

import msgspec

from lichen.apps.git.content import HEADS, Update
from lichen.apps.git.issues.content import ISSUE, PULL
from lichen.apps.git.issues.queries import issues_of
from lichen.apps.git.issues.rules import Issue
from lichen.apps.git.process import run_git
from lichen.apps.git.repos.checks import contains
from lichen.apps.git.repos.mirror import Mirror
from lichen.apps.git.repos.queries import name_people
from lichen.apps.git.team.readers import roles_of
from lichen.apps.git.viewer.releases import RELEASES_MAX, releases_of
from lichen.feed.message import FeedId
from lichen.sdk import Peer
from lichen.text.lines import clean_line
from lichen.words import N_, N_many, Phrase

LISTED_MAX = 20
"""The number of refs, of releases and of issues that are named. The others are counted."""


class Effects(msgspec.Struct, frozen=True):
    """A repository before and after a change of its team."""

    before: Mirror
    after: Mirror
    issues: list[tuple[Issue, Issue]]
    """Each issue before and after. Empty if the same people's messages count as before."""

    @property
    def leavers(self) -> list[FeedId]:
        """The people who are removed, and the former maintainers of whom more is cancelled."""
        old = self.before.trust
        new = self.after.trust
        people = dict.fromkeys((old.owner, *old.named, *old.added, *old.former))
        return [
            feed
            for feed in people
            if feed not in (new.owner, *new.named, *new.added)
            if feed not in old.former or old.former[feed] != new.former.get(feed)
        ]

    @property
    def moved(self) -> dict[str, str | None]:
        """The new value of each ref that changes, the default branch first; None if it goes."""
        old = self.before.refs
        new = self.after.refs
        names = sorted({*old, *new}, key=lambda name: (name != self.before.head, name))
        return {name: new.get(name) for name in names if old.get(name) != new.get(name)}


def compare(peer: Peer, before: Mirror, after: Mirror) -> Effects:
    """Return the effects of another team. Blocking."""

    def issues_by_id(mirror: Mirror) -> dict[str, Issue]:
        issues_by_kind = (
            issues_of(peer, mirror.repo, kind, trust=mirror.trust) for kind in (ISSUE, PULL)
        )
        return {issue.id: issue for issue in chain(*issues_by_kind)}

    if (before.trust.counted, before.trust.former) == (after.trust.counted, after.trust.former):
        return Effects(before, after, [])
    old_issues = issues_by_id(before)
    issues = [
        (old_issues[issue_id], issue)
        for issue_id, issue in issues_by_id(after).items()
        if issue_id in old_issues
    ]
    return Effects(before, after, issues)


async def describe(peer: Peer, effects: Effects) -> list[Phrase]:
    """Return what a change undoes or lets through, what it keeps, and who reads on."""
    moved_refs = [*effects.moved]
    ref_sentences = [await _describe_ref(effects, name) for name in moved_refs[:LISTED_MAX]]
    remaining = await _describe_remaining_commits(effects)

    # This reads the database, so it runs in a thread. The parts that run git are awaited above.
    def all_sentences() -> list[Phrase]:
        releases = [*_describe_releases(peer, effects)]
        issues = [*_describe_issues(effects)]
        changes = [*ref_sentences, *releases[:LISTED_MAX], *issues[:LISTED_MAX]]
        if unlisted_count := len(moved_refs) + len(releases) + len(issues) - len(changes):
            changes.append(
                N_many("There is {n} more change.", "There are {n} more changes.", unlisted_count)
            )
        if not changes:
            changes = [N_("All branches, tags, releases and issues stay as they are.")]
        return [
            *changes,
            *remaining,
            *_describe_what_counts(peer, effects),
            *_describe_access(peer, effects),
        ]

    return await asyncio.to_thread(all_sentences)


async def _describe_ref(effects: Effects, ref: str) -> Phrase:
    """Return the sentence for one ref that changes. A ref that is no branch is called a tag."""
    old = effects.before.refs.get(ref)
    new = effects.after.refs.get(ref)
    name = ref.split("/", 2)[-1]
    is_branch = ref.startswith(HEADS)
    if new is None and is_branch:
        return N_("The branch {name} disappears. It was at {old}.", name=name, old=str(old)[:8])
    if new is None:
        return N_("The tag {name} disappears.", name=name)
    if old is None and is_branch:
        return N_("The branch {name} appears, at {new}.", name=name, new=new[:8])
    if old is None or not is_branch:
        return N_("{name} is set to {new}.", name=name, new=new[:8])
    git_result = await run_git(effects.after.path, "rev-list", "--count", f"{new}..{old}")
    if lost_count := int(git_result.output or 0):
        return N_many(
            "{name} goes back from {old} to {new}, and loses {n} commit.",
            "{name} goes back from {old} to {new}, and loses {n} commits.",
            lost_count,
            name=name,
            old=old[:8],
            new=new[:8],
        )
    return N_("{name} moves forward to {new}, which was a proposal.", name=name, new=new[:8])


async def _describe_remaining_commits(effects: Effects) -> list[Phrase]:
    """Name the branches that keep a cancelled push, since somebody else has built on it."""
    after = effects.after
    old = effects.before.lineage[-1]
    new = after.lineage[-1]
    cancelled = [claim for claim in old.claims if old.counts(claim) and not new.counts(claim)]
    # The value of the first cancelled push to each branch. Reversed, the oldest is set last.
    first_cancelled = {
        claim.name: claim.sha for claim in reversed(cancelled) if claim.name.startswith(HEADS)
    }
    return [
        N_(
            "{name} keeps the commit {commit} of a cancelled push, because a push that counts "
            "contains it too. If you do not want it, use git revert.",
            name=ref.removeprefix(HEADS),
            commit=sha[:8],
        )
        for ref, sha in [*first_cancelled.items()][:LISTED_MAX]
        if sha and ref in after.refs and await contains(after.path, after.refs[ref], sha)
    ]


def _describe_releases(peer: Peer, effects: Effects) -> Iterator[Phrase]:
    old = {
        release.key: release.tag for release in releases_of(peer, effects.before, 0, RELEASES_MAX)
    }
    new = {
        release.key: release.tag for release in releases_of(peer, effects.after, 0, RELEASES_MAX)
    }
    yield from (
        N_("The release {name} disappears.", name=old[key]) for key in old if key not in new
    )
    yield from (N_("The release {name} appears.", name=new[key]) for key in new if key not in old)


def _describe_issues(effects: Effects) -> Iterator[Phrase]:
    """Yield one sentence for each issue that changes, about the first difference below."""
    for old, new in effects.issues:
        placeholders = {"id": new.id[:9], "title": clean_line(old.title, 60)}
        if old.state != "open" and new.state == "open":
            yield N_("{id} “{title}” is open again.", **placeholders)
        elif old.state == "open" and new.state != "open":
            yield N_("{id} “{title}” is closed.", **placeholders)
        elif (old.title, old.labels, old.assignees) != (new.title, new.labels, new.assignees):
            yield N_("{id} “{title}” gets another title, labels or assignees.", **placeholders)
        elif old.pull != new.pull:
            yield N_("{id} “{title}” gets another base.", **placeholders)


def _describe_what_counts(peer: Peer, effects: Effects) -> Iterator[Phrase]:
    """Name each leaver's last push that still counts, and a new threshold with its start."""
    trust = effects.after.trust
    history = effects.after.lineage[-1]
    pushes = [update for update in history.updates if update.refs and history.counts_update(update)]
    for feed in effects.leavers:
        who = name_people(peer, feed)
        if last := _last_push_by(pushes, [feed]):
            yield N_(
                "The last push of {who} that counts is {push}. Later ones stay proposals.",
                who=who,
                push=_name_push(last),
            )
        else:
            yield N_("No push of {who} counts. Any that arrive stay proposals.", who=who)
    old = effects.before.trust.threshold
    if trust.threshold != old:  # a removal can lower it
        yield N_(
            "Maintainers who must agree: {new} instead of {old}.", new=trust.threshold, old=old
        )
    # A period is added if the threshold changes from now on, and earlier pushes keep the old one.
    is_new_period = trust.periods and trust.periods != effects.before.trust.periods
    if is_new_period and (last := _last_push_by(pushes, trust.ever)):
        yield N_(
            "That applies to what is pushed after {push}.",
            push=_name_push(last),
        )


def _last_push_by(pushes: Iterable[Update], people: Collection[FeedId]) -> Update | None:
    return next((push for push in reversed([*pushes]) if push.author in people), None)


def _name_push(push: Update) -> str:
    """Return a push as "ID (REF COMMIT)", shortened, with its last ref.

    A deletion has no commit.
    """
    name, sha = [*push.refs.items()][-1]
    return f"{push.key[:9]} ({name.split('/', 2)[-1]} {(sha or '')[:8]}".rstrip() + ")"


def _describe_access(peer: Peer, effects: Effects) -> Iterator[Phrase]:
    """Say whether each leaver still reads a private repository. A removal takes no key away."""
    repo = effects.after.repo
    roles = roles_of(peer, repo)
    if not repo.is_private:
        return
    for feed in effects.leavers:
        who = name_people(peer, feed)
        if roles.get(feed, "removed") == "removed":
            yield N_("{who} reads nothing new in this repository.", who=who)
        elif repo.group:
            yield N_(
                "{who} still reads this repository, and all that is pushed later, until the "
                "steward removes them from the circle for good.",
                who=who,
            )
        else:
            yield N_(
                "{who} still reads this repository, and all that is pushed later. To end that, "
                "push to a new repository.",
                who=who,
            )
