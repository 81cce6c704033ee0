"""Resolves the refs of a repository by applying the rules to the objects that git has."""

import asyncio
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path

import msgspec

from lichen.apps.git import rules, values
from lichen.apps.git.content import HEADS, REQUEST_PREFIX, Update, conflict_base, mark_of
from lichen.apps.git.limits import PROPOSALS_MAX, STRANGER_HALVINGS_MAX
from lichen.apps.git.repos import checks
from lichen.apps.git.repos.ancestry import Ancestry
from lichen.apps.git.repos.bare import Record
from lichen.apps.git.repos.finished import find_finished
from lichen.apps.git.rules import Claim, Conflict
from lichen.apps.git.stand_ins import Republication
from lichen.apps.git.team.rules import Trust
from lichen.feed.message import FeedId, MsgId

INLINE_CLAIMS_MAX = 100
"""A ref with more claims is decided in a thread."""


class History(msgspec.Struct, frozen=True):
    """The updates of one repository in causal order, and whose pushes count."""

    trust: Trust
    updates: list[Update]
    clocks: rules.Clocks
    claims: list[Claim]
    """The claims that count, and the others of everybody who is not blocked."""
    late: set[MsgId]
    """Updates that counted for more until their author learned of a change of the team."""
    ignored: set[MsgId]
    """Updates that do not count: those that a circle hides, and proposals under a missing list."""
    unreadable: set[MsgId]
    """Updates that need hidden packs. The next push repeats their objects."""
    republication: Republication | None = None
    """The last one that counts and whose files are here. ``updates`` has the stand-ins in use."""

    def counts(self, claim: Claim) -> bool:
        """Return whether a claim is a maintainer's, or was when it was made."""
        return self.trust.counts(claim) and claim.update not in self.ignored

    def is_republished(self, author: FeedId) -> bool:
        """Return whether a republication is meant to replace somebody's messages and packs."""
        if self.republication is None or author in self.trust.counted:
            return False
        return author in self.republication.covered or author not in self.trust.former

    @property
    def lacks_list(self) -> bool:
        """Whether a maintainer's last push names a list of maintainers that is not here."""
        last = {each.author: each.team for each in self.updates if self.trust.counts(each)}
        return any(key and key not in self.trust.lists for key in last.values())

    @property
    def known_lengths(self) -> dict[FeedId, int]:
        """The feeds that make up the repository, each with the last sequence known to matter.

        The owner's lists give it for former maintainers. For a present one it is the last push that
        another maintainer has applied, or else 0.
        """
        lengths = self.trust.feeds
        maintainers = self.trust.counted
        last_updates = {update.author: update for update in self.updates}
        for update in filter(None, map(last_updates.get, maintainers)):
            for feed in maintainers:
                lengths[feed] = max(lengths[feed], update.applied.get(mark_of(feed), 0))
        return lengths

    @property
    def cancelled(self) -> list[str]:
        """The values that only cancelled pushes have given to refs, oldest first."""
        kept = {claim.sha for claim in self.claims if self.counts(claim)}
        found = (claim.sha for claim in self.claims if self.trust.is_cancelled(claim))
        return [sha for sha in dict.fromkeys(found) if sha and sha not in kept]

    def counts_update(self, update: Update) -> bool:
        """Return the same for a whole update."""
        return self.trust.counts(update) and update.key not in self.ignored


def history_of(
    trust: Trust,
    updates: Iterable[Update],
    blocked: Collection[FeedId] = (),
    silenced: Collection[MsgId] = (),
    republication: Republication | None = None,
) -> History:
    """Return the history that these updates make."""
    ordered = rules.in_order(updates)
    unreadable = rules.built_on(ordered, silenced)
    shown = [each for each in ordered if each.author not in blocked or trust.counts(each)]
    late = {
        each.key
        for each in shown
        if rules.is_late(each, trust) or (each.key in silenced and trust.counts(each))
    }
    ignored = {*silenced, *(each.key for each in ordered if rules.is_early(each, trust))}
    clocks = rules.clocks_of(ordered, trust, unreadable)
    claims = rules.claims_of(shown)
    return History(trust, ordered, clocks, claims, late, ignored, unreadable, republication)


def _stand_ins_of(history: History) -> dict[MsgId, Update]:
    """Return the stand-ins that count, also those whose messages are here."""
    stand_ins = history.republication.stand_ins if history.republication else ()
    return {stand_in.key: stand_in for stand_in in stand_ins if history.counts_update(stand_in)}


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
    unapplied: set[MsgId] = set()
    """The updates of those values, and of the ones before them that are incomplete too."""
    unmerged: list[Conflict] = []
    """Earlier conflicts whose losing side has become an ordinary ref, and is still not merged."""
    late: dict[str, Claim] = {}
    """The proposals that had moved a ref for some people, before a change of the team."""


class RefResolver:
    """Resolves the refs of one bare repository, and caches git's answers."""

    def __init__(self, path: Path, record: Record) -> None:
        self._path = path
        self._record = record
        self._ancestry = Ancestry(path)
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
        counting = [c for each in lineage for c in each.claims if each.counts(c)]
        others: dict[str, list[Claim]] = {
            author: [claim for each in named.values() for claim in each]
            for author, named in by_author.items()
            if author not in own.trust.counted
        }
        stand_ins = [
            stand_in for history in lineage for stand_in in _stand_ins_of(history).values()
        ]
        await self._check_complete([*counting, *rules.claims_of(stand_ins)], others)
        deleted: set[str] = set()
        for history in lineage:
            deleted |= await self._apply(history, resolved)
        resolved.conflicts = [each for each in resolved.conflicts if each.ref not in deleted]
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
        resolved.proposals = await self._proposals(own, resolved)
        resolved.unmerged = await self._unmerged(own, resolved)
        resolved.late = await self._late(own, resolved)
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

    def _counting_claims(self, history: History) -> Iterator[Claim]:
        """Yield the claims that count. Where objects are missing, a stand-in gives the value.

        A republication leaves out what no ref reaches, so those objects may never arrive.
        """
        stand_ins = _stand_ins_of(history)
        for claim in filter(history.counts, history.claims):
            stand_in = stand_ins.get(claim.update)
            if stand_in is None or stand_in.author != claim.author or self._is_usable(claim):
                yield claim
            elif claim.name in stand_in.refs:
                yield msgspec.structs.replace(claim, sha=stand_in.refs[claim.name])

    async def _apply(self, history: History, resolved: ResolvedRefs) -> set[str]:
        """Apply the pushes of one repository, and return the refs that they delete."""
        deleted = set()
        by_name = defaultdict(list)
        for claim in self._counting_claims(history):
            by_name[claim.name].append(claim)
        resolved.conflicts = [each for each in resolved.conflicts if each.other.name not in by_name]
        for name, claims in by_name.items():
            found = await self._decide_ref(history, claims)
            current = values.unreplaced(claims, history.clocks)
            resolved.behind += [claim for claim in current if not self._is_usable(claim)]
            if not all(map(self._is_usable, current)):
                resolved.unapplied.update(self._unapplied(history, claims))
            if len(list(filter(self._is_usable, current))) > 1:
                resolved.concurrent += found[:1]
            if found and found[0].sha:
                resolved.chosen[name] = found[0]
            elif found:
                resolved.chosen.pop(name, None)
                deleted.add(name)
            resolved.conflicts += [
                Conflict(rules.conflict_ref(other), found[0], other) for other in found[1:]
            ]
        for update in history.updates:
            if update.head and history.counts_update(update) and history.trust.had_head(update):
                resolved.head = update.head
        return deleted

    def _unapplied(self, history: History, claims: Sequence[Claim]) -> list[MsgId]:
        applied = values.unreplaced(list(filter(self._is_usable, claims)), history.clocks)
        return [
            claim.update
            for claim in claims
            if not self._is_usable(claim)
            if not any(history.clocks.has_seen(each, claim) for each in applied)
        ]

    async def _decide_ref(self, history: History, claims: Sequence[Claim]) -> list[Claim]:
        """Apply the rule repeatedly, until git has answered every ancestry query it makes."""
        asked: set[tuple[str, str]] = set()
        usable = list(filter(self._is_usable, claims))
        is_branch = claims[0].name.startswith(HEADS)

        def contains(commit: str, earlier: str) -> bool:
            known = self._ancestry.known(commit, earlier) if is_branch else False
            if known is None:
                asked.add((commit, earlier))
            return known is not False

        def decide() -> list[Claim]:
            return values.decide(usable, history.clocks, history.trust, contains)

        count = 0
        while True:
            found = await asyncio.to_thread(decide) if usable[INLINE_CLAIMS_MAX:] else decide()
            if not asked:
                return found
            count += len(asked)
            if count > Ancestry.SINGLE_QUERIES_MAX:
                await self._ancestry.load({claim.sha for claim in usable if claim.sha})
            while asked:
                await self._ancestry.contains(*asked.pop())

    async def _proposals(self, history: History, resolved: ResolvedRefs) -> dict[str, Claim]:
        trust = history.trust
        by_name = defaultdict(list)
        shown = {each.other for each in resolved.conflicts}
        for author, claims in resolved.pushed.items():
            # Other maintainers push without force over somebody whom only the viewer added.
            is_added = author in trust.added and author not in (trust.owner, *trust.named)
            for name, claim in claims.items():
                base = resolved.chosen.get(name)
                proposes = not history.counts(claim) or trust.threshold_of(claim) > 1
                is_replaced = is_added and base is not None and claim not in shown
                if (proposes or is_replaced) and (base is None or base.sha != claim.sha):
                    by_name[name].append(claim)
        finished = await find_finished(
            self._path,
            [claim for name in by_name.keys() - resolved.chosen.keys() for claim in by_name[name]],
            claims=list(filter(self._is_usable, history.claims)),
            counts=history.counts,
            default=resolved.chosen.get(resolved.head),
            contains=self._ancestry.contains,
        )
        found: dict[str, Claim] = {}
        for name, claims_on_ref in by_name.items():
            offered = [claim for claim in claims_on_ref if claim not in finished]
            unmerged = {str(claim.sha) for claim in offered}
            base = resolved.chosen.get(name) or resolved.chosen.get(conflict_base(name) or "")
            if base is None and name.startswith(HEADS + REQUEST_PREFIX):
                base = resolved.chosen.get(resolved.head)
            if base and name.startswith(HEADS):
                unmerged = await checks.find_unmerged(self._path, unmerged, str(base.sha))
            found |= {rules.proposal_ref(c.author, name): c for c in offered if c.sha in unmerged}
        clashing = rules.clashing(found)
        return {ref: claim for ref, claim in found.items() if ref not in clashing}

    async def _unmerged(self, history: History, resolved: ResolvedRefs) -> list[Conflict]:
        fresh = {each.ref for each in resolved.conflicts}
        found = []
        for ref, kept in resolved.chosen.items():
            name = conflict_base(ref)
            if name is None or ref in fresh or kept.update not in history.clocks.seen:
                continue
            base = resolved.chosen.get(name) or resolved.chosen.get(resolved.head)
            if base and not await self._has(base, kept):
                # Whoever pushed next has made the ref. It is named after the push that lost.
                lost = (
                    c for c in history.claims if c.name == name and rules.conflict_ref(c) == ref
                )
                found.append(Conflict(ref, base, next(lost, kept)))
        return found

    async def _late(self, history: History, resolved: ResolvedRefs) -> dict[str, Claim]:
        last = {
            (claim.author, claim.name): claim
            for claim in history.claims
            if claim.update in history.late and claim.sha and self._is_usable(claim)
        }
        found = {}
        for ref, proposal in resolved.proposals.items() if last else ():
            claim = last.get((proposal.author, proposal.name))
            base = resolved.chosen.get(proposal.name) or resolved.chosen.get(resolved.head)
            is_offered = claim is not None and await self._has(proposal, claim)
            if claim and is_offered and not (base and await self._has(base, claim)):
                found[ref] = claim
        return found

    async def _has(self, one: Claim, other: Claim) -> bool:
        """Return whether a value has the commits of another. A tag has only itself."""
        if one.name.startswith(HEADS) and other.name.startswith(HEADS):
            return await self._ancestry.contains(str(one.sha), str(other.sha))
        return one == other
