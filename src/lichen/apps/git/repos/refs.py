"""Resolves the refs of a repository by applying the rules to the objects that git has.

An *update* is a ``git-update`` message of a push, and a *claim* is the value that it gives one ref.
A claim *counts* if its author is a maintainer, or was one then (``Trust``). With a *threshold*
above 1, that many maintainers must push a commit. ``rules.py`` and ``values.py`` have the pure
rules. This module adds what only git knows: which objects are complete, and which commits contain
which. A ref moves only to an object whose whole history is stored.

The loser of two concurrent pushes gets a ref ``conflict-ID/NAME``, and a push that does not move
its ref is offered as a *proposal* below ``refs/proposals/``.

A *lineage* is the histories of a fork's upstreams, the original first, and then its own. A
*republication* supplies the objects of former maintainers, and *stand-ins* that describe their
updates (``stand_ins.py``). ``mirror.py`` calls ``RefResolver.decide``, and writes the result into
the bare repository.
"""

import asyncio
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path

import msgspec

from lichen.apps.git import rules, values
from lichen.apps.git.content import HEADS, REQUEST_PREFIX, Update, conflict_base, id_prefix_of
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
"""A ref with more claims is decided in a thread, so as not to hold up the event loop."""


class History(msgspec.Struct, frozen=True):
    """The updates of one repository in causal order, and whose pushes count."""

    trust: Trust
    updates: list[Update]
    clocks: rules.Clocks
    claims: list[Claim]
    """Oldest first: the claims that count, and the others of everybody who is not blocked."""
    late: set[MsgId]
    """Updates that count for less than their author expected, because the team had changed.

    That includes maintainers' updates that a private circle hides.
    """
    silenced: set[MsgId]
    """Updates that a private circle hides after their author's removal for good.

    A history has only those that this peer had applied before, or that other pushes build on.
    """
    ignored: set[MsgId]
    """Updates that do not count, whoever wrote them.

    They are ``silenced``, or are proposals made under a list of maintainers that is not here.
    """
    unreadable: set[MsgId]
    """Updates that a circle hides, or that build on such packs.

    Older programs cannot get their objects, so the next push repeats these.
    """
    republication: Republication | None = None
    """The last one that counts and whose files are here. ``updates`` has the stand-ins in use."""

    def counts(self, claim: Claim) -> bool:
        """Return whether a claim is a maintainer's, or was when it was made, and is not ignored."""
        return self.trust.counts(claim) and claim.update not in self.ignored

    def is_republished(self, author: FeedId) -> bool:
        """Return whether a republication is meant to replace somebody's messages and packs."""
        if self.republication is None or author in self.trust.counted:
            return False
        # Somebody who is in neither ``counted`` nor ``former`` has no claim that counts. Only their
        # objects are needed, and a republication has those that the refs reach.
        return author in self.republication.covered or author not in self.trust.former

    @property
    def lacks_list(self) -> bool:
        """Whether a maintainer's last push names a list of maintainers that is not here."""
        list_by_author = {
            update.author: update.team for update in self.updates if self.trust.counts(update)
        }
        return any(
            list_id and list_id not in self.trust.lists for list_id in list_by_author.values()
        )

    @property
    def known_lengths(self) -> dict[FeedId, int]:
        """The feeds that make up the repository, each with the last sequence known to matter.

        The owners' lists give it for former maintainers and former owners. For a present maintainer
        it is at least the last push that another maintainer has applied, and 0 if nothing is known.
        """
        lengths = self.trust.feeds
        maintainers = self.trust.counted
        last_updates = {update.author: update for update in self.updates}
        for update in filter(None, map(last_updates.get, maintainers)):
            for feed in maintainers:
                lengths[feed] = max(lengths[feed], update.applied.get(id_prefix_of(feed), 0))
        return lengths

    @property
    def cancelled(self) -> list[str]:
        """The values that only cancelled pushes have given to refs, oldest first."""
        counting_shas = {claim.sha for claim in self.claims if self.counts(claim)}
        cancelled_shas = (claim.sha for claim in self.claims if self.trust.is_cancelled(claim))
        return [sha for sha in dict.fromkeys(cancelled_shas) if sha and sha not in counting_shas]

    def counts_update(self, update: Update) -> bool:
        """Return whether an update counts, by the same rule as ``counts``."""
        return self.trust.counts(update) and update.key not in self.ignored


def history_of(
    trust: Trust,
    updates: Iterable[Update],
    blocked: Collection[FeedId] = (),
    silenced: Collection[MsgId] = (),
    republication: Republication | None = None,
) -> History:
    """Return the history that these updates make.

    ``blocked`` are the people whom the viewer blocks, and ``silenced`` the updates that a private
    circle hides. A block does not undo the pushes that count, since others have built on them.
    """
    ordered = rules.in_order(updates)
    unreadable = rules.built_on(ordered, silenced)
    visible = [update for update in ordered if update.author not in blocked or trust.counts(update)]
    late = {
        update.key
        for update in visible
        if rules.is_late(update, trust) or (update.key in silenced and trust.counts(update))
    }
    ignored = {*silenced, *(update.key for update in ordered if rules.is_early(update, trust))}
    clocks = rules.clocks_of(ordered, trust, unreadable)
    claims = rules.claims_of(visible)
    return History(
        trust=trust,
        updates=ordered,
        clocks=clocks,
        claims=claims,
        late=late,
        silenced={update.key for update in ordered if update.key in silenced},
        ignored=ignored,
        unreadable=unreadable,
        republication=republication,
    )


def _stand_ins_of(history: History) -> dict[MsgId, Update]:
    """Return the stand-ins that count, also those whose messages are here."""
    stand_ins = history.republication.stand_ins if history.republication else ()
    return {stand_in.key: stand_in for stand_in in stand_ins if history.counts_update(stand_in)}


class ResolvedRefs(msgspec.Struct):
    """The resolved refs of a repository. All objects that they reach are stored."""

    chosen: dict[str, Claim] = {}
    """Each ref with the push that set it, including inherited refs and those of conflicts."""
    head: str = ""
    """The full name of the default branch, which need not exist."""
    conflicts: list[Conflict] = []
    """Concurrent pushes, and refs whose names clash, that no later push has settled."""
    pushed: dict[FeedId, dict[str, Claim]] = {}
    """What each person last pushed to each ref of this repository, whether it counts or not.

    Incomplete values are skipped, and a ref that the person has deleted is absent.
    """
    proposals: dict[str, Claim] = {}
    """Unmerged pushes that do not count, by the ref under which they can be fetched."""
    concurrent: list[Claim] = []
    """The values of refs with concurrent pushes, even where one contains the other.

    A later push by a maintainer repeats them, so that git-ssb gets the same values.
    """
    behind: list[Claim] = []
    """Newer values of refs that would count, but whose objects are missing or refused."""
    unapplied: set[MsgId] = set()
    """The updates of ``behind``, and the incomplete ones before them.

    While their packs are awaited, a push does not link them, so that it does not replace them
    unseen.
    """
    unmerged: list[Conflict] = []
    """Earlier conflicts whose losing side has become an ordinary ref, and is still not merged."""
    late: dict[str, Claim] = {}
    """The proposals that had moved a ref for some people, before a change of the team."""


class RefResolver:
    """Resolves the refs of one bare repository, and caches git's answers.

    It adds to ``record.whole`` and ``record.unlistable``, which the caller saves.
    """

    def __init__(self, path: Path, record: Record) -> None:
        self._path = path
        self._record = record
        self._ancestry = Ancestry(path)
        self._broken: set[tuple[str, str]] = set()
        """The pairs of a proposer ("" for maintainers) and an object that was found incomplete."""
        self._taken_count = 0
        """How many updates had their packs in the repository when ``_broken`` was last emptied."""

    async def decide(self, lineage: Sequence[History]) -> ResolvedRefs:
        """Return the refs of the last repository, which inherits from those before it."""
        own_history = lineage[-1]
        resolved = ResolvedRefs()
        # Each person's claims by ref. Of somebody who is no maintainer, only the refs that they
        # pushed last are taken, because git has to check each.
        by_author: dict[FeedId, dict[str, list[Claim]]] = defaultdict(dict)
        for claim in own_history.claims:
            by_ref = by_author[claim.author]
            by_ref[claim.name] = by_ref.pop(claim.name, [])  # moves the ref to the end
            by_ref[claim.name].append(claim)
            if len(by_ref) > PROPOSALS_MAX and claim.author not in own_history.trust.counted:
                del by_ref[next(iter(by_ref))]
        counting = [
            claim for history in lineage for claim in history.claims if history.counts(claim)
        ]
        others: dict[str, list[Claim]] = {
            author: [claim for claims in by_ref.values() for claim in claims]
            for author, by_ref in by_author.items()
            if author not in own_history.trust.counted
        }
        stand_ins = [
            stand_in for history in lineage for stand_in in _stand_ins_of(history).values()
        ]
        await self._check_complete([*counting, *rules.claims_of(stand_ins)], others)
        deleted: set[str] = set()
        for history in lineage:
            deleted |= await self._apply_history(history, resolved)
        # A maintainer can end a conflict by deleting the ref that preserves its loser.
        resolved.conflicts = [
            conflict for conflict in resolved.conflicts if conflict.ref not in deleted
        ]
        # Git cannot have both ``a`` and ``a/b``. The longer name is treated as the loser of a
        # conflict, and moves to that conflict's ref.
        for name, parent in rules.clashing(resolved.chosen).items():
            upper = resolved.chosen[parent]
            claim = resolved.chosen[name]
            resolved.conflicts.append(Conflict(rules.conflict_ref(claim), upper, claim))
        resolved.chosen |= {conflict.ref: conflict.other for conflict in resolved.conflicts}
        for name in rules.clashing(resolved.chosen):
            del resolved.chosen[name]
        resolved.head = rules.choose_head(resolved.head, resolved.chosen)
        for author, by_ref in by_author.items():
            latest = [
                next(filter(self._is_usable, claims[::-1]), None) for claims in by_ref.values()
            ]
            resolved.pushed[author] = {claim.name: claim for claim in latest if claim and claim.sha}
        resolved.proposals = await self._find_proposals(own_history, resolved)
        resolved.unmerged = await self._find_unmerged_conflicts(own_history, resolved)
        resolved.late = await self._find_late_proposals(own_history, resolved)
        return resolved

    async def _check_complete(
        self, counting: list[Claim], others: Mapping[str, list[Claim]]
    ) -> None:
        """Enter the new values of refs in ``record.whole``, if they are complete and can be listed.

        ``others`` has the claims of each person who is no maintainer. A failure holds only for the
        person whose claims were checked, because a bad value can fail good ones in the same check.
        Otherwise a stranger could hold back a maintainer's ref.
        """
        record = self._record
        whole = self._record.whole
        # New packs may have completed what was broken. Too many files stay too many.
        if self._taken_count != len(record.taken):
            self._taken_count = len(record.taken)
            self._broken = set()
        failed = self._broken | record.unlistable
        unchecked = {
            proposer: dict.fromkeys(
                claim.sha
                for claim in claims
                if claim.sha and claim.sha not in whole and (proposer, claim.sha) not in failed
            )
            for proposer, claims in {"": counting, **others}.items()
        }
        types = await checks.types_of(self._path, set().union(*unchecked.values()))
        for proposer, shas in unchecked.items():
            stored = [sha for sha in shas if sha in types and sha not in whole]
            complete: list[str] = []
            if stored:
                # Git need not walk the history of these again.
                tips = {
                    claim.name: claim.sha for claim in counting if claim.sha and claim.sha in whole
                }
                halvings = STRANGER_HALVINGS_MAX if proposer else -1  # -1 is no limit
                complete = await checks.find_complete(self._path, stored, tips.values(), halvings)
                for sha in await checks.find_listable(self._path, complete, halvings):
                    whole[sha] = types[sha]
                record.unlistable.update((proposer, sha) for sha in complete if sha not in whole)
            self._broken.update((proposer, sha) for sha in shas.keys() - complete)

    def _is_usable(self, claim: Claim) -> bool:
        """Return whether a claim is a deletion, or a checked object: for a branch, a commit."""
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

    async def _apply_history(self, history: History, resolved: ResolvedRefs) -> set[str]:
        """Apply the pushes of one repository to ``resolved``, and return the refs that they delete.

        ``resolved`` has the refs of its upstreams, which stay unless this repository pushes to
        them.
        """
        deleted = set()
        by_name = defaultdict(list)
        for claim in self._counting_claims(history):
            by_name[claim.name].append(claim)
        # A fork does not inherit its upstream's conflicts on a ref that it has pushed itself.
        resolved.conflicts = [
            conflict for conflict in resolved.conflicts if conflict.other.name not in by_name
        ]
        for name, claims in by_name.items():
            ranked = await self._decide_ref(history, claims)
            unreplaced = values.unreplaced(claims, history.clocks)
            resolved.behind += [claim for claim in unreplaced if not self._is_usable(claim)]
            if not all(map(self._is_usable, unreplaced)):
                resolved.unapplied.update(self._unapplied_updates(history, claims))
            if len(list(filter(self._is_usable, unreplaced))) > 1:
                resolved.concurrent += ranked[:1]
            # The first claim gives the value. If none has enough votes, an inherited value stays.
            if ranked and ranked[0].sha:
                resolved.chosen[name] = ranked[0]
            elif ranked:
                resolved.chosen.pop(name, None)
                deleted.add(name)
            resolved.conflicts += [
                Conflict(rules.conflict_ref(other), ranked[0], other)
                for other in ranked[1:]
                if not await self._includes(ranked[0], other)
            ]
        for update in history.updates:
            # ``had_head``: with a threshold, only the owner sets the default branch.
            if update.head and history.counts_update(update) and history.trust.had_head(update):
                resolved.head = update.head
        return deleted

    def _unapplied_updates(self, history: History, claims: Sequence[Claim]) -> list[MsgId]:
        """Return the updates of one ref's incomplete claims that no applied claim has seen."""
        applied = values.unreplaced(list(filter(self._is_usable, claims)), history.clocks)
        return [
            claim.update
            for claim in claims
            if not self._is_usable(claim)
            if not any(history.clocks.has_seen(applied_claim, claim) for applied_claim in applied)
        ]

    async def _decide_ref(self, history: History, claims: Sequence[Claim]) -> list[Claim]:
        """Return the claim that gives a ref its value, then those in conflict with it.

        ``values.decide`` cannot wait for git. So it runs with a guess for each ancestry query that
        is not cached, and runs again after git has answered, until it needs no guess.
        """
        unanswered: set[tuple[str, str]] = set()
        usable = list(filter(self._is_usable, claims))
        is_branch = claims[0].name.startswith(HEADS)

        def contains(commit: str, earlier: str) -> bool:
            # Only a branch moves forward. Two different values of a tag never contain each other.
            known = self._ancestry.known(commit, earlier) if is_branch else False
            if known is None:
                unanswered.add((commit, earlier))
            return known is not False

        def decide() -> list[Claim]:
            return values.decide(usable, history.clocks, history.trust, contains)

        query_count = 0
        while True:
            is_large = len(usable) > INLINE_CLAIMS_MAX
            ranked = await asyncio.to_thread(decide) if is_large else decide()
            if not unanswered:
                return ranked
            query_count += len(unanswered)
            if query_count > Ancestry.SINGLE_QUERIES_MAX:
                await self._ancestry.load({claim.sha for claim in usable if claim.sha})
            while unanswered:
                await self._ancestry.contains(*unanswered.pop())

    async def _find_proposals(self, history: History, resolved: ResolvedRefs) -> dict[str, Claim]:
        """Return the pushes to offer as proposals, by their refs below ``refs/proposals/``.

        Those that are merged or finished (``finished.py``) are left out.
        """
        trust = history.trust
        by_name = defaultdict(list)
        conflict_losers = {conflict.other for conflict in resolved.conflicts}
        for author, claims in resolved.pushed.items():
            # Other maintainers push without force over somebody whom only the viewer added.
            is_added = author in trust.added and author not in (trust.owner, *trust.named)
            for name, claim in claims.items():
                base = resolved.chosen.get(name)
                proposes = not history.counts(claim) or trust.threshold_of(claim) > 1
                # The push of such a person becomes a proposal, unless a conflict's ref preserves
                # it.
                is_replaced = is_added and base is not None and claim not in conflict_losers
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
        proposals: dict[str, Claim] = {}
        for name, claims_on_ref in by_name.items():
            offered = [claim for claim in claims_on_ref if claim not in finished]
            unmerged = {str(claim.sha) for claim in offered}
            # The branch that would have merged them: the one of that name, the one on which a
            # conflict was lost, or for a pull request's branch the default branch.
            base = resolved.chosen.get(name) or resolved.chosen.get(conflict_base(name) or "")
            if base is None and name.startswith(HEADS + REQUEST_PREFIX):
                base = resolved.chosen.get(resolved.head)
            if base and name.startswith(HEADS):
                unmerged = await checks.find_unmerged(self._path, unmerged, str(base.sha))
            proposals |= {
                rules.proposal_ref(claim.author, name): claim
                for claim in offered
                if claim.sha in unmerged
            }
        clashing = rules.clashing(proposals)
        return {ref: claim for ref, claim in proposals.items() if ref not in clashing}

    async def _find_unmerged_conflicts(
        self, history: History, resolved: ResolvedRefs
    ) -> list[Conflict]:
        """Return the earlier conflicts whose losing side is an ordinary ref, and still not merged.

        A maintainer who pushes during a conflict also pushes its ref, unless they have merged it.
        """
        open_refs = {conflict.ref for conflict in resolved.conflicts}
        conflicts = []
        for ref, preserved in resolved.chosen.items():
            name = conflict_base(ref)
            # An update without clocks in this history belongs to an upstream.
            if name is None or ref in open_refs or preserved.update not in history.clocks.seen:
                continue
            base = resolved.chosen.get(name) or resolved.chosen.get(resolved.head)
            if base and not await self._includes(base, preserved):
                # Whoever pushed next has made the ref. It is named after the push that lost.
                lost = (
                    claim
                    for claim in history.claims
                    if claim.name == name and rules.conflict_ref(claim) == ref
                )
                conflicts.append(Conflict(ref, base, next(lost, preserved)))
        return conflicts

    async def _find_late_proposals(
        self, history: History, resolved: ResolvedRefs
    ) -> dict[str, Claim]:
        """Return, by the ref of a proposal, the late push that it contains and its branch lacks."""
        last_late = {
            (claim.author, claim.name): claim
            for claim in history.claims
            if claim.update in history.late and claim.sha and self._is_usable(claim)
        }
        late: dict[str, Claim] = {}
        if not last_late:
            return late
        for ref, proposal in resolved.proposals.items():
            claim = last_late.get((proposal.author, proposal.name))
            base = resolved.chosen.get(proposal.name) or resolved.chosen.get(resolved.head)
            is_offered = claim is not None and await self._includes(proposal, claim)
            if claim and is_offered and not (base and await self._includes(base, claim)):
                late[ref] = claim
        return late

    async def _includes(self, claim: Claim, other: Claim) -> bool:
        """Return whether ``claim`` has the work of ``other``: its commits, or the same merge.

        A tag has only itself.
        """
        if not (claim.name.startswith(HEADS) and other.name.startswith(HEADS)):
            return claim == other
        shas = str(claim.sha), str(other.sha)
        return await self._ancestry.contains(*shas) or await self._ancestry.contains_twin(*shas)
