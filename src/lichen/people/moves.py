"""Claims that a feed has a successor, as one viewer sees them.

Somebody who *moves* to a new identity publishes a *claim* there, which names the old id and may be
signed with the old key. A *succession* is all claims to one old id. Profiles and notices show them,
so that the viewer can accept or dismiss one. ``MovesView`` indexes claims and public answers; the
viewer's own answers are private, and come with ``SocialNetwork``.

Anybody can claim, and a thief can sign, so a claim changes nothing until the viewer accepts it.
Claims are ordered by what their maker cannot arrange: first by the viewer's own acts, then by those
of the viewer's follows. Neither id of a claim can vouch for it.
"""

from collections.abc import Collection
from heapq import nlargest
from typing import Any

from lichen.feed.message import FeedId
from lichen.people.move_claims import MoveClaim, State, Succession, Tie
from lichen.people.network import SocialNetwork, as_list, feeds_marked, introducers_of
from lichen.people.records import Records

CLAIMS_MAX = 10
"""Claims that are listed for one old id, the most credible; the others are counted."""
CHAIN_MAX = 6
"""The most successions listed for one feed: of its earlier ids, itself and its later ids."""


def successions(
    store: Records, network: SocialNetwork, olds: Collection[FeedId], *, with_new: str = ""
) -> list[Succession]:
    """Return the claims to succeed each of these feeds that has any.

    A claim by ``with_new`` is listed however little speaks for it.
    """
    # By old and new id, in the order of receipt: the key of each claim, and whether it is signed.
    # An accepted claim is listed even if its message is withdrawn or missing, then without a key.
    claims_by_old: dict[Any, dict[Any, tuple[Any, Any]]] = {
        old: {network.successors[old]: (None, False)} for old in olds if old in network.successors
    }
    # A claim is withdrawn by deleting its message, which ``revisions`` records.
    for old, new, key, is_signed in store.views.read(
        "SELECT old, new, m.key, is_signed FROM json_each(?) o CROSS JOIN moves m ON old = o.value"
        " WHERE NOT EXISTS (SELECT 1 FROM revisions WHERE original = m.received_no)"
        " ORDER BY received_no",
        (as_list(olds),),
    ):
        claims_by_old.setdefault(old, {})[new] = key, is_signed
    if not claims_by_old:
        return []
    # By old and new id: the viewer's follows who have accepted the claim. A mark stands for a feed.
    accepters: dict[object, list[FeedId]] = {}
    for old, new, mark in store.views.read(
        "SELECT old, new, author FROM json_each(?) o CROSS JOIN move_answers ON old = o.value"
        " WHERE +author IN (SELECT value FROM json_each(?))",
        (as_list(claims_by_old), network.follows_marked),
    ):
        accepters.setdefault((old, new), []).extend(feeds_marked(store, [mark]))
    # Which of the viewer's follows follow each claimant.
    claimants = {new for claims in claims_by_old.values() for new in claims}
    introducers = introducers_of(store, network, claimants)

    def claim_of(old: FeedId, new: FeedId) -> MoveClaim:
        state: State = "dismissed" if (old, new) in network.dismissed else "open"
        if network.successors.get(old) == new:
            state = "accepted"
        key, is_signed = claims_by_old[old][new]
        accepted_by = tuple(sorted(accepters.get((old, new), ())))
        # A follow by the old id does not count, since a thief of that key could publish it.
        is_vouched = accepted_by or state == "accepted" or {*introducers.get(new, ())} - {old}
        is_near = new not in network.hidden and (new in network.mine or bool(is_vouched))
        return MoveClaim(
            new=new,
            key=key,
            is_signed=bool(is_signed),
            state=state,
            accepted_by=accepted_by,
            is_near=is_near,
        )

    def succession(old: FeedId) -> Succession:
        def credibility(claim: MoveClaim) -> tuple[int, ...]:
            # A claim that is signed with the viewer's own key may mean that it was stolen.
            is_alarm = claim.is_signed and old == network.viewer
            return (
                claim.state == "accepted",
                claim.new == with_new,
                claim.state == "open",
                is_alarm,
                claim.is_near,
                claim.new in network.mine,
                len(claim.accepted_by),
                claim.is_signed,
                len({*introducers.get(claim.new, ())} - {old}),
            )

        claims = [claim_of(old, new) for new in claims_by_old[old]]
        best = tuple(nlargest(CLAIMS_MAX, claims, key=credibility))
        signed_count = sum(claim.is_signed for claim in claims)
        return Succession(
            old=old,
            tie=_tie(network, old),
            claims=best,
            count=len(claims),
            signed_count=signed_count,
        )

    return [succession(old) for old in olds if old in claims_by_old]


def successions_around(store: Records, network: SocialNetwork, feed: FeedId) -> list[Succession]:
    """Return the claims by a feed and about it, their competitors, and the chains that they form.

    A chain is followed backwards through a feed's latest claims, and forwards unless it leads to
    a stranger. Each id appears once, so a loop ends.
    """
    by_old: dict[FeedId, list[Succession]] = {}

    def add(chain: list[FeedId], old: FeedId, new: str = "") -> None:
        """Read the succession of ``old`` unless ``CHAIN_MAX`` is reached, and extend a chain."""
        if old not in by_old and sum(map(len, by_old.values())) < CHAIN_MAX:
            by_old[old] = successions(store, network, [old], with_new=new)
        if old in by_old and old not in chain:
            chain.append(old)

    earlier = [feed]
    later = [feed]
    add(later, feed)
    # ``add`` appends to the list that each loop runs over, so the loops follow the chain.
    for new in earlier:
        for old in _predecessors(store, network, new):
            add(earlier, old, new)
    for old in later:
        for claim in (
            claim for succession in by_old[old] for claim in succession.claims if claim.is_near
        ):
            add(later, claim.new)
    return [
        succession
        for old in dict.fromkeys([*reversed(earlier), *later])
        for succession in by_old[old]
    ]


def _predecessors(store: Records, network: SocialNetwork, feed: FeedId) -> list[FeedId]:
    """Return a few old ids that a feed claims to succeed, or is accepted for.

    The accepted ones come first, then the viewer and those whom the viewer follows or hides.
    """
    rows = store.views.read(
        "SELECT old FROM moves m INDEXED BY moves_by_new WHERE new = ?"
        " AND NOT EXISTS (SELECT 1 FROM revisions WHERE original = m.received_no)"
        " ORDER BY old IN (SELECT value FROM json_each(?)) DESC, is_signed DESC, sequence DESC"
        " LIMIT ?",
        (feed, as_list(network.mine | network.hidden), CHAIN_MAX),
    )
    accepted = [old for old, new in network.successors.items() if new == feed]
    return [*dict.fromkeys([*accepted, *(FeedId(str(old)) for (old,) in rows)])]


def _tie(network: SocialNetwork, old: FeedId) -> Tie:
    if network.viewer in {old, network.latest(old)}:
        return "own" if old == network.viewer else "earlier"
    if old in network.blocks:
        return "blocked"
    return "muted" if old in network.choices.people else "other"
