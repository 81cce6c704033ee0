"""Random histories of a team, in which no commit leaves main unasked and unannounced.

Five people push, approve, merge and force, while the owner changes the team in every way. Each has
only a beginning of the others' feeds. The real rules, resolver and messages run on a made-up git.
One person's program may be older: it obeys the founder's last list, and says nothing new. That
person syncs before each push, since such a push can replace what it links but never had.

In the end the owner republishes, and a stranger without the former maintainers' feeds clones.
"""

import asyncio
import random
from collections.abc import Collection
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace
from sizes import sized, sliced

from lichen.apps.git import rules, stand_ins
from lichen.apps.git.content import (
    MaintainerList,
    Repo,
    encode_maintainers,
    parse_maintainers,
    parse_update,
)
from lichen.apps.git.remote.actions import moves_refs_alone, pushable_refs, restate_conflicts
from lichen.apps.git.remote.push import Push, basis_of, encode_chain
from lichen.apps.git.repos import checks
from lichen.apps.git.repos.ancestry import Ancestry
from lichen.apps.git.repos.bare import Record
from lichen.apps.git.repos.mirror import FetchStatus, Mirror
from lichen.apps.git.repos.refs import RefResolver, history_of
from lichen.apps.git.team import rules as teams
from lichen.apps.git.team.echo import echo_of
from lichen.apps.git.team.effects import Effects
from lichen.apps.git.team.republish import stand_ins_for
from lichen.apps.git.team.rules import Change
from lichen.feed.refs import blob_id_from_bytes, feed_id_from_bytes, msg_id_from_bytes

pytestmark = pytest.mark.slow


MAIN = "refs/heads/main"
PEOPLE = [feed_id_from_bytes(bytes([number * 40]) * 32) for number in range(5)]
FOUNDER = PEOPLE[0]
REPO = Repo(msg_id_from_bytes(bytes(32)), "", FOUNDER, "notes", "", None, (), 0, 0)
STEPS = 40


class World:
    """The feeds, how far each person has them, and the commits."""

    def __init__(self, seed: int) -> None:
        self.rng = random.Random(seed)
        self.older = self.rng.choice([None, PEOPLE[3]])
        self.feeds: dict[str, list[Any]] = {feed: [] for feed in PEOPLE}
        self.has = {feed: dict.fromkeys(PEOPLE, 0) for feed in PEOPLE}
        self.known_at: dict[tuple[str, int], dict[str, int]] = {}
        """How far the author of each message had the feeds."""
        self.ancestors: dict[str, frozenset[str]] = {}
        self.asked: set[str] = set()
        """The commits that somebody has knowingly pushed over."""
        self.expected: dict[str, set[str]] = {feed: set() for feed in PEOPLE}
        """The commits that each person has had on main, unless the owner has undone them."""
        self.undoing: dict[str, Collection[str]] = {}
        """The lists that are meant to undo pushes, each with the authors of those pushes."""
        self.overlooked: set[tuple[str, str]] = set()
        """What the older program may push over unseen: its own, and that of people added later."""
        self.story: list[str] = []

    # A made-up git

    def commit(self, *parents: str | None) -> str:
        sha = f"{len(self.ancestors) + 1:040x}"
        self.ancestors[sha] = frozenset({sha}.union(*map(self.commits_of, parents)))
        return sha

    def commits_of(self, sha: str | None) -> frozenset[str]:
        return self.ancestors[sha] if sha else frozenset()

    async def contains(self, _path: Path, commit: str, earlier: str) -> bool:
        return earlier in self.ancestors[commit]

    async def find_unmerged(self, _path: Path, commits: Collection[str], tip: str) -> set[str]:
        return set(commits) - self.ancestors[tip]

    # What one person sees

    def messages(self, viewer: str, kind: str) -> list[Any]:
        known = (
            message
            for feed, last in self.has[viewer].items()
            for message in self.feeds[feed][:last]
        )
        return [message for message in known if message[-1]["type"] == kind]

    def team(self, viewer: str) -> teams.Team:
        def lists_of(feed: str) -> dict[str, MaintainerList]:
            lists = (
                message
                for message in self.messages(viewer, "git-maintainers")
                if message[1] == feed
            )
            return {message[0]: parse_maintainers(message[-1]) for message in lists}

        if viewer == self.older:
            last = [MaintainerList(), *lists_of(FOUNDER).values()][-1]
            plain = MaintainerList(last.people, last.threshold)
            return teams.read_team(REPO.id, FOUNDER, lambda _feed: {"": plain})
        return teams.read_team(REPO.id, FOUNDER, lists_of)

    async def mirror(self, viewer: str, team: teams.Team | None = None) -> Mirror:
        unknown = {"echo": None, "applied": None, "team": None} if viewer == self.older else {}
        messages = self.messages(viewer, "git-update")
        updates = [parse_update(*message[:-1], message[-1] | unknown) for message in messages]
        trust = teams.trust_in(team or self.team(viewer), MaintainerList(), lambda _feed: False)
        history = history_of(trust, updates)
        missing = {key for update in updates for key in update.needs} - {
            update.key for update in updates
        }
        lacking = rules.built_on(history.updates, missing)
        here = (
            update for update in updates if update.key not in lacking or update.author == viewer
        )
        tips = (sha for update in here for sha in update.refs.values())
        whole = {sha: "commit" for tip in tips for sha in self.commits_of(tip)}
        resolved = await RefResolver(Path(), Record(whole=whole)).decide([history])
        refs = {name: claim.sha for name, claim in resolved.chosen.items()}
        fetch = FetchStatus(is_kept=True, unknown=sorted(missing))
        return Mirror(REPO, Path(), refs, resolved, fetch, [history], [])

    async def judge(self, viewer: str, *, may_undo: bool = False) -> None:
        if viewer == self.older:
            return
        mirror = await self.mirror(viewer)
        resolved = mirror.resolved
        announced = [conflict.other for conflict in (*resolved.conflicts, *resolved.unmerged)]
        announced += resolved.late.values()
        main = self.commits_of(mirror.refs.get(MAIN))
        visible = main.union(*(self.commits_of(claim.sha) for claim in announced))
        if may_undo:
            self.expected[viewer] &= visible
        # An older program does not say which list it knew, so its proposals carry no warning.
        undone = [self.undoing.get(key, ()) for key in mirror.trust.lists]
        for claim in resolved.proposals.values():
            if claim.author == self.older or any(claim.author in feeds for feeds in undone):
                self.expected[viewer] -= self.commits_of(claim.sha) - visible
        lost = self.expected[viewer] - visible - self.asked
        lost -= {
            sha for feed, sha in self.overlooked if feed in (self.older, *mirror.trust.released)
        }
        # While earlier messages are on their way, one of them may have the conflict's branch.
        has = self.has[viewer]
        needed = (self.known_at[feed, last] for feed, last in has.items() if last)
        if all(has[feed] >= last for clock in needed for feed, last in clock.items()):
            assert not lost, "\n".join([*self.story, f"{name(viewer)} lost {[*map(name, lost)]}"])
        self.expected[viewer] |= main

    # What people do

    def publish(self, author: str, content: dict[str, Any]) -> str:
        count = sum(map(len, self.feeds.values())) + 1
        key = msg_id_from_bytes(count.to_bytes(4) * 8)
        self.has[author][author] += 1
        self.known_at[author, self.has[author][author]] = {**self.has[author]}
        clock = count + self.rng.randrange(-3, 4)
        self.feeds[author].append((key, author, self.has[author][author], clock, content))
        return key

    def send(self, author: str, push: Push) -> None:
        (content,) = encode_chain(push, basis_of(push.mirror, author, push.refs), [], [], 0)
        if author == self.older:
            content = {k: v for k, v in content.items() if k not in {"applied", "team"}}
        self.publish(author, content)

    def choose_push(self, author: str, mirror: Mirror) -> tuple[str, str | None]:
        """Return a ref and a value that git lets through, with ``--force`` only on purpose."""
        resolved = mirror.resolved
        tip = mirror.refs.get(MAIN)
        base = pushable_refs(mirror, author).get(MAIN)
        losers = [*resolved.conflicts, *resolved.unmerged]
        offered = [claim.sha for claim in resolved.proposals.values() if claim.name == MAIN]
        ahead = [sha for sha in offered if base is None or base in self.ancestors[sha]]
        dice = self.rng.random()
        if dice < 0.05 and losers:
            loser = self.rng.choice(losers)
            self.asked |= self.commits_of(loser.other.sha) - self.commits_of(tip)
            return loser.ref, None
        if dice < 0.12 and base:
            older = self.rng.choice(sorted(self.ancestors[base]))
            sha = self.rng.choice([older, self.commit(older)])
        elif dice < 0.2 and (others := [*offered, *(conflict.other.sha for conflict in losers)]):
            sha = self.commit(base, self.rng.choice(others))
        elif dice < 0.6 and ahead:
            sha = self.rng.choice(ahead)
        else:
            sha = self.commit(base)
        # Either git has demanded force, or Lichen has said what the proposal lacks.
        self.asked |= (self.commits_of(base) | self.commits_of(tip)) - self.ancestors[sha]
        if base and base not in self.ancestors[sha]:  # rewriting a proposal ends its warning
            self.asked |= self.ancestors[base] - self.commits_of(tip)
        return MAIN, sha

    async def push(self, author: str) -> None:
        mirror = await self.mirror(author)
        ref, sha = self.choose_push(author, mirror)
        if sha == pushable_refs(mirror, author).get(ref):
            return
        push = Push(mirror, Path(), {ref: sha}, is_proposal=not moves_refs_alone(mirror, author))
        if author in mirror.trust.counted and not (author == self.older and push.is_proposal):
            await restate_conflicts(push, author)
        refs = {
            ref[11:]: sha and [*map(name, sorted(self.ancestors[sha]))]
            for ref, sha in push.refs.items()
        }
        self.story.append(f"{name(author)} {'proposes' if push.is_proposal else 'pushes'} {refs}")
        self.send(author, push)
        for claim in mirror.lineage[-1].claims if author == self.older else ():
            if claim.author == author or claim.author not in mirror.trust.counted:
                self.overlooked.update((claim.author, sha) for sha in self.commits_of(claim.sha))
        await self.judge(author)

    def choose_change(self, team: teams.Team) -> Change:
        rng = self.rng
        person = rng.choice([feed for feed in PEOPLE if feed != team.owner])
        is_from_now = rng.random() < 0.75
        dice = rng.random()
        if dice < 0.25:
            return Change(add=[person], is_from_now=is_from_now)
        if dice < 0.5:
            return Change(remove=[person], is_from_now=is_from_now)
        if dice < 0.55 and person in (*team.named, *team.former):
            return Change(cancel={person: rng.randint(0, len(self.feeds[person]))})
        if dice < 0.7 and person != self.older:
            return Change(owner=person, remove=[team.owner] * rng.randrange(2))
        return Change(threshold=rng.randint(1, min(3, len(team.people))), is_from_now=is_from_now)

    async def change(self, author: str, change: Change | None = None) -> None:
        team = self.team(author)
        if team.owner != author:
            return
        change = change or self.choose_change(team)
        new_list = teams.next_list(team, change, self.has[author].__getitem__)
        if not teams.is_new(team, new_list):
            return
        before = await self.mirror(author)
        after = await self.mirror(author, teams.team_after(team, new_list))
        refs, members = echo_of(Effects(before, after, []))
        if refs:
            self.send(author, Push(after, Path(), refs, members=members, is_echo=True))
        key = self.publish(author, encode_maintainers(REPO.id, new_list))
        is_raised = after.trust.threshold != before.trust.threshold and not new_list.until
        if new_list.cancel or is_raised or (change.remove and not new_list.until):
            self.undoing[key] = PEOPLE if is_raised else [*change.remove, *change.cancel]
        with_names = replace(
            change, add=[*map(name, change.add)], remove=[*map(name, change.remove)]
        )
        self.story.append(f"{name(author)}: {with_names}")
        is_larger = not {*before.trust.counted}.issuperset(after.trust.counted)
        is_lower = after.trust.threshold < before.trust.threshold
        if not (key in self.undoing or is_larger or is_lower or before.resolved.conflicts):
            # The owner has all that the list keeps. Only the sides of a conflict may swap.
            assert self.commits_of(before.refs.get(MAIN)) <= self.commits_of(after.refs.get(MAIN))
        await self.judge(author, may_undo=key in self.undoing)

    async def receive(self, viewer: str, feed: str) -> None:
        while self.has[viewer][feed] < len(self.feeds[feed]):
            key, _author, sequence, _clock, content = self.feeds[feed][self.has[viewer][feed]]
            self.has[viewer][feed] = sequence
            self.story.append(f"  {name(viewer)} gets {name(feed)}{sequence}")
            # A hand-over lets in the lists that the new owner has written since.
            known = {message[0] for message in self.messages(viewer, "git-maintainers")}
            waited = "owner" in content and not known.isdisjoint(self.undoing)
            await self.judge(viewer, may_undo=key in self.undoing or waited)

    async def sync(self, viewer: str) -> None:
        for feed in self.rng.sample(PEOPLE, len(PEOPLE)):
            await self.receive(viewer, feed)

    async def live(self) -> None:
        rng = self.rng
        await self.change(FOUNDER, Change(add=PEOPLE[1:4], threshold=rng.choice([1, 1, 2])))
        apart = rng.choice([0.1, 0.3, 0.6])
        for _ in range(STEPS):
            person = rng.choice(PEOPLE)
            if rng.random() > apart or person == self.older:
                await self.sync(person)
            else:
                await self.receive(person, rng.choice(PEOPLE))
            is_owner = self.team(person).owner == person
            await (self.change if is_owner and rng.random() < 0.6 else self.push)(person)
        for person in PEOPLE:
            await self.sync(person)
        mirrors = [await self.mirror(person) for person in PEOPLE if person != self.older]
        assert all(
            mirror.refs == mirrors[0].refs and not mirror.resolved.behind for mirror in mirrors
        )
        await self.republish(mirrors[0].trust.owner)

    async def republish(self, owner: str) -> None:
        """Check that a republication moves nothing, and gives a stranger the team's refs."""
        before = await self.mirror(owner)
        reached = {sha.encode() for tip in before.refs.values() for sha in self.ancestors[tip]}
        files = stand_ins.encode_stand_ins(await stand_ins_for(before, reached))
        members: Any = {"standIns": [{"link": blob_id_from_bytes(bytes(32))}]}
        self.send(owner, Push(before, Path(), {}, members=members, is_proposal=True))
        after = await self.mirror(owner)
        assert after.resolved == before.resolved

        trust = after.trust
        updates = [update for update in after.lineage[-1].updates if update.author in trust.counted]
        (update,) = [
            candidate for candidate in updates if stand_ins.is_valid_republication(candidate, trust)
        ]
        described = stand_ins.parse_stand_ins(files)
        republication = stand_ins.read_republication(update, described, trust)
        history = history_of(trust, stand_ins.with_stand_ins(updates, republication, {}))
        tips = (sha for update in updates for sha in update.refs.values())
        whole = {sha: "commit" for tip in tips for sha in self.commits_of(tip)}
        whole |= dict.fromkeys(map(bytes.decode, reached), "commit")
        resolved = await RefResolver(Path(), Record(whole=whole)).decide([history])
        assert not resolved.behind
        # The sides of an open conflict can depend on pushes that are not republished.
        if not (resolved.conflicts or before.resolved.conflicts):
            assert {ref: claim.sha for ref, claim in resolved.chosen.items()} == before.refs


def name(key: str) -> str:
    """Return a person's letter, or a commit's number."""
    return "abcde"[PEOPLE.index(key)] if key in PEOPLE else str(int(key, 16))


async def no_types(_path: Path, _shas: Collection[str]) -> dict[str, str]:
    return {}


@pytest.mark.parametrize("seed", sliced(range(sized(40, 4000)), 8))
def test_no_commit_leaves_main_unasked_and_unannounced(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    world = World(seed)
    monkeypatch.setattr(checks, "contains", world.contains)
    monkeypatch.setattr(checks, "find_unmerged", world.find_unmerged)
    monkeypatch.setattr(checks, "types_of", no_types)
    monkeypatch.setattr(Ancestry, "SINGLE_QUERIES_MAX", 10**9)
    asyncio.run(world.live())
