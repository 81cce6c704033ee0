"""What a change of the team does to a repository, in sentences for the person who makes it."""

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
    """Each issue before and after, if it may matter who has changed it."""

    @property
    def leavers(self) -> list[FeedId]:
        """The people of whom less counts afterwards."""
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
        """The new value of each ref that changes, the default branch first."""
        old = self.before.refs
        new = self.after.refs
        names = sorted({*old, *new}, key=lambda name: (name != self.before.head, name))
        return {name: new.get(name) for name in names if old.get(name) != new.get(name)}


def compare(peer: Peer, before: Mirror, after: Mirror) -> Effects:
    """Return the effects of another team. Blocking."""

    def read(mirror: Mirror) -> dict[str, Issue]:
        found = (issues_of(peer, mirror.repo, kind, trust=mirror.trust) for kind in (ISSUE, PULL))
        return {each.id: each for each in chain(*found)}

    if (before.trust.counted, before.trust.former) == (after.trust.counted, after.trust.former):
        return Effects(before, after, [])
    old = read(before)
    issues = [(old[key], each) for key, each in read(after).items() if key in old]
    return Effects(before, after, issues)


async def describe(peer: Peer, effects: Effects) -> list[Phrase]:
    """Return what a change undoes or lets through, what it keeps, and who reads on."""
    names = [*effects.moved]
    refs = [await _of_ref(effects, name) for name in names[:LISTED_MAX]]
    remaining = await _of_remaining(effects)

    def rest() -> list[Phrase]:
        releases = [*_of_releases(peer, effects)]
        issues = [*_of_issues(effects)]
        changes = [*refs, *releases[:LISTED_MAX], *issues[:LISTED_MAX]]
        if more := len(names) + len(releases) + len(issues) - len(changes):
            changes.append(N_many("There is {n} more change.", "There are {n} more changes.", more))
        if not changes:
            changes = [N_("All branches, tags, releases and issues stay as they are.")]
        return [*changes, *remaining, *_kept(peer, effects), *_of_readers(peer, effects)]

    return await asyncio.to_thread(rest)


async def _of_ref(effects: Effects, ref: str) -> Phrase:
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
    ended = await run_git(effects.after.path, "rev-list", "--count", f"{new}..{old}")
    if lost := int(ended.output or 0):
        return N_many(
            "{name} goes back from {old} to {new}, and loses {n} commit.",
            "{name} goes back from {old} to {new}, and loses {n} commits.",
            lost,
            name=name,
            old=old[:8],
            new=new[:8],
        )
    return N_("{name} moves forward to {new}, which was a proposal.", name=name, new=new[:8])


async def _of_remaining(effects: Effects) -> list[Phrase]:
    """Name the branches that keep a cancelled push, since somebody else has built on it."""
    after = effects.after
    old = effects.before.lineage[-1]
    new = after.lineage[-1]
    cancelled = [claim for claim in old.claims if old.counts(claim) and not new.counts(claim)]
    first = {claim.name: claim.sha for claim in reversed(cancelled) if claim.name.startswith(HEADS)}
    return [
        N_(
            "{name} keeps the commit {commit} of a cancelled push, because a push that counts "
            "contains it too. If you do not want it, use git revert.",
            name=ref.removeprefix(HEADS),
            commit=sha[:8],
        )
        for ref, sha in [*first.items()][:LISTED_MAX]
        if sha and ref in after.refs and await contains(after.path, after.refs[ref], sha)
    ]


def _of_releases(peer: Peer, effects: Effects) -> Iterator[Phrase]:
    old = {each.key: each.tag for each in releases_of(peer, effects.before, 0, RELEASES_MAX)}
    new = {each.key: each.tag for each in releases_of(peer, effects.after, 0, RELEASES_MAX)}
    yield from (N_("The release {name} disappears.", name=old[e]) for e in old if e not in new)
    yield from (N_("The release {name} appears.", name=new[e]) for e in new if e not in old)


def _of_issues(effects: Effects) -> Iterator[Phrase]:
    for old, new in effects.issues:
        named = {"id": new.id[:9], "title": clean_line(old.title, 60)}
        if old.state != "open" and new.state == "open":
            yield N_("{id} “{title}” is open again.", **named)
        elif old.state == "open" and new.state != "open":
            yield N_("{id} “{title}” is closed.", **named)
        elif (old.title, old.labels, old.assignees) != (new.title, new.labels, new.assignees):
            yield N_("{id} “{title}” gets another title, labels or assignees.", **named)
        elif old.pull != new.pull:
            yield N_("{id} “{title}” gets another base.", **named)


def _kept(peer: Peer, effects: Effects) -> Iterator[Phrase]:
    """Name the last pushes that a change from now on keeps."""
    trust = effects.after.trust
    pushes = [
        each for each in effects.after.lineage[-1].updates if each.refs and trust.counts(each)
    ]
    for feed in effects.leavers:
        who = name_people(peer, feed)
        if last := _last(pushes, [feed]):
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
    is_new_period = trust.periods and trust.periods != effects.before.trust.periods
    if is_new_period and (last := _last(pushes, trust.ever)):
        yield N_(
            "That applies to what is pushed after {push}.",
            push=_name_push(last),
        )


def _last(pushes: Iterable[Update], people: Collection[FeedId]) -> Update | None:
    return next((each for each in reversed([*pushes]) if each.author in people), None)


def _name_push(push: Update) -> str:
    name, sha = [*push.refs.items()][-1]
    return f"{push.key[:9]} ({name.split('/', 2)[-1]} {(sha or '')[:8]}".rstrip() + ")"


def _of_readers(peer: Peer, effects: Effects) -> Iterator[Phrase]:
    repo = effects.after.repo
    roles = roles_of(peer, repo)
    for feed in effects.leavers if repo.is_private else ():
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
