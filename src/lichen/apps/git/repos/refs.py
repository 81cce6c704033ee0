"""Resolves the refs of a repository by applying the rules to the objects that git has."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path

import msgspec

from lichen.apps.git import rules
from lichen.apps.git.content import HEADS, Update
from lichen.apps.git.limits import PROPOSALS_MAX, STRANGER_HALVINGS_MAX
from lichen.apps.git.process import lines_of, run_git
from lichen.apps.git.repos import checks
from lichen.apps.git.repos.bare import Record
from lichen.apps.git.rules import Claim, Conflict, Trust
from lichen.feed.message import FeedId


class History(msgspec.Struct, frozen=True):
    """The updates of one repository in causal order, and whose pushes count."""

    trust: Trust
    updates: list[Update]
    clocks: rules.Clocks
    claims: list[Claim]
    """The claims of everybody who is not blocked."""


class ResolvedRefs(msgspec.Struct):
    """The resolved refs of a repository. All objects that they reach are stored."""

    chosen: dict[str, Claim] = {}
    """Each ref with the push that set it, including inherited refs and those of conflicts."""
    head: str = ""
    conflicts: list[Conflict] = []
    pushed: dict[FeedId, dict[str, Claim]] = {}
    """What each person last pushed to each ref of this repository, whether it counts or not."""
    proposals: dict[str, Claim] = {}
    """Unmerged pushes that do not count, by the ref under which they can be fetched."""
    concurrent: list[Claim] = []
    """The values of refs with concurrent pushes, even where one contains the other."""
    behind: list[Claim] = []
    """Newer values of refs that would count, but whose objects are missing or refused."""


class RefResolver:
    """Resolves the refs of one bare repository, and caches git's answers."""

    def __init__(self, path: Path, record: Record) -> None:
        self._path = path
        self._record = record
        self._contains: dict[tuple[str, str], bool] = {}
        self._broken: set[tuple[str, str]] = set()
        self._taken_count = 0

    async def decide(self, lineage: Sequence[History]) -> ResolvedRefs:
        """Return the refs of the last repository, which inherits from those before it."""
        own = lineage[-1]
        resolved = ResolvedRefs()
        by_author: dict[FeedId, dict[str, list[Claim]]] = defaultdict(dict)
        for claim in own.claims:
            named = by_author[claim.author]
            named[claim.name] = named.pop(claim.name, [])
            named[claim.name].append(claim)
            if len(named) > PROPOSALS_MAX and claim.author not in own.trust.counted:
                del named[next(iter(named))]
        counting = [c for each in lineage for c in each.claims if c.author in each.trust.counted]
        others: dict[str, list[Claim]] = {
            author: [claim for each in named.values() for claim in each]
            for author, named in by_author.items()
            if author not in own.trust.counted
        }
        await self._check_complete(counting, others)
        for history in lineage:
            await self._apply(history, resolved)
        for name, above in rules.clashing(resolved.chosen).items():
            upper = resolved.chosen[above]
            claim = resolved.chosen[name]
            resolved.conflicts.append(Conflict(rules.conflict_ref(claim), upper, claim))
        resolved.chosen |= {each.ref: each.other for each in resolved.conflicts}
        for name in rules.clashing(resolved.chosen):
            del resolved.chosen[name]
        resolved.head = rules.choose_head(resolved.head, resolved.chosen)
        for author, named in by_author.items():
            latest = [next(filter(self._is_usable, each[::-1]), None) for each in named.values()]
            resolved.pushed[author] = {each.name: each for each in latest if each and each.sha}
        resolved.proposals = await self._proposals(own.trust, resolved)
        return resolved

    async def _check_complete(
        self, counting: list[Claim], others: Mapping[str, list[Claim]]
    ) -> None:
        """Check new values of refs. Failures are per person, as a bad value can fail good ones."""
        record = self._record
        whole = self._record.whole
        if self._taken_count != len(record.taken):
            self._taken_count, self._broken = len(record.taken), set()
        failed = self._broken | record.unlistable
        unknown = {
            who: dict.fromkeys(
                c.sha for c in claims if c.sha and c.sha not in whole and (who, c.sha) not in failed
            )
            for who, claims in {"": counting, **others}.items()
        }
        types = await checks.types_of(self._path, set().union(*unknown.values()))
        for who, shas in unknown.items():
            found = [sha for sha in shas if sha in types and sha not in whole]
            if found:
                tips = {each.name: each.sha for each in counting if each.sha and each.sha in whole}
                halvings = STRANGER_HALVINGS_MAX if who else -1
                found = await checks.find_complete(self._path, found, tips.values(), halvings)
                for sha in await checks.find_listable(self._path, found, halvings):
                    whole[sha] = types[sha]
                record.unlistable.update((who, sha) for sha in found if sha not in whole)
            self._broken.update((who, sha) for sha in shas.keys() - found)

    def _is_usable(self, claim: Claim) -> bool:
        if claim.sha is None:
            return True
        kind = self._record.whole.get(claim.sha)
        return kind == "commit" if claim.name.startswith(HEADS) else kind is not None

    async def _apply(self, history: History, resolved: ResolvedRefs) -> None:
        by_name = defaultdict(list)
        for claim in history.claims:
            if claim.author in history.trust.counted:
                by_name[claim.name].append(claim)
        resolved.conflicts = [each for each in resolved.conflicts if each.other.name not in by_name]
        for name, claims in by_name.items():
            found = await self._decide_ref(history, claims)
            current = rules.unreplaced(claims, history.clocks)
            resolved.behind += [claim for claim in current if not self._is_usable(claim)]
            if len(list(filter(self._is_usable, current))) > 1:
                resolved.concurrent += found[:1]
            if found and found[0].sha:
                resolved.chosen[name] = found[0]
            elif found:
                resolved.chosen.pop(name, None)
            resolved.conflicts += [
                Conflict(rules.conflict_ref(other), found[0], other) for other in found[1:]
            ]
        for update in history.updates:
            if update.head and history.trust.sets_head(update.author):
                resolved.head = update.head

    async def _decide_ref(self, history: History, claims: Sequence[Claim]) -> list[Claim]:
        """Apply the rule repeatedly, until git has answered every ancestry query it makes."""
        asked: set[tuple[str, str]] = set()
        usable = list(filter(self._is_usable, claims))

        def contains(commit: str, earlier: str) -> bool:
            if (commit, earlier) not in self._contains:
                asked.add((commit, earlier))
            is_branch = claims[0].name.startswith(HEADS)
            return is_branch and self._contains.get((commit, earlier), True)

        while True:
            found = rules.decide(usable, history.clocks, history.trust.threshold, contains)
            if not asked:
                return found
            while asked:
                pair = asked.pop()
                self._contains[pair] = await checks.contains(self._path, *pair)

    async def _proposals(self, trust: Trust, resolved: ResolvedRefs) -> dict[str, Claim]:
        by_name = defaultdict(list)
        shown = {each.other for each in resolved.conflicts}
        for author, claims in resolved.pushed.items():
            proposes = author not in trust.counted or trust.threshold > 1
            # Other maintainers push without force over somebody whom only the viewer added.
            is_added = author != trust.owner and author not in trust.named
            for name, claim in claims.items():
                base = resolved.chosen.get(name)
                is_replaced = is_added and base is not None and claim not in shown
                if (proposes or is_replaced) and (base is None or base.sha != claim.sha):
                    by_name[name].append(claim)
        found: dict[str, Claim] = {}
        for name, offered in by_name.items():
            unmerged = {str(claim.sha) for claim in offered}
            base = resolved.chosen.get(name)
            if base and name.startswith(HEADS):
                asked = lines_of(*unmerged, f"^{base.sha}")
                ended = await run_git(self._path, "rev-list", "--stdin", data=asked)
                if ended.code == 0:  # a proposal beyond the limits must not break the repository
                    unmerged &= set(ended.output.decode().split())
            found |= {rules.proposal_ref(c.author, name): c for c in offered if c.sha in unmerged}
        clashing = rules.clashing(found)
        return {ref: claim for ref, claim in found.items() if ref not in clashing}
