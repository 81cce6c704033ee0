"""Claims that a feed has a successor, as one viewer sees them.

Anybody can claim, and a thief can sign, so a claim changes nothing until the viewer accepts it.
Claims are ordered by what their maker cannot arrange: first by the viewer's own acts, then by those
of the viewer's follows. Neither id of a claim can vouch for it.
"""

from collections.abc import Collection
from typing import Literal

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.people.network import SocialNetwork, as_list, feeds_marked, introducers_of
from lichen.store.records import Records

CLAIMS_MAX = 10
"""Claims that are listed for one old id, the most credible; the others are counted."""
CHAIN_MAX = 6
"""Old ids that are listed for one feed: its earlier ones, itself and its later ones."""

Tie = Literal["own", "earlier", "blocked", "muted", "other"]


class MoveClaim(msgspec.Struct, frozen=True, rename="camel"):
    """The claim of ``new`` to succeed a feed, in the message ``key``.

    ``isSigned``: the old key confirms it. ``acceptedBy``: the viewer's follows who have accepted it
    in public. ``isNear``: ``new`` is not hidden, and the viewer or one of these follows or accepts
    it. An accepted claim that was withdrawn, or is not stored here, has no ``key``.
    """

    new: FeedId
    key: MsgId | None
    is_signed: bool
    state: Literal["open", "accepted", "dismissed"]
    accepted_by: tuple[FeedId, ...]
    is_near: bool


class Succession(msgspec.Struct, frozen=True, rename="camel"):
    """The most credible of the ``count`` claims to succeed ``old``, which has signed some.

    ``tie`` says whether ``old`` is the viewer's own id, an earlier one, or is blocked or muted.
    """

    old: FeedId
    tie: Tie
    claims: tuple[MoveClaim, ...]
    count: int
    signed_count: int


def successions(
    store: Records, network: SocialNetwork, olds: Collection[FeedId], *, with_new: str = ""
) -> list[Succession]:
    """Return the claims to succeed each of these feeds that has any.

    A claim by ``with_new`` is listed however little speaks for it.
    """
    found: dict[str, dict[FeedId, tuple[int, bool]]] = {
        old: {network.successors[old]: (0, False)} if old in network.successors else {}
        for old in olds
    }
    for old, new, number, is_signed in store.views.read(
        "SELECT old, new, received_no, is_signed FROM json_each(?) o"
        " CROSS JOIN moves m ON old = o.value"
        " WHERE NOT EXISTS (SELECT 1 FROM revisions WHERE original = m.received_no)",
        (as_list(olds),),
    ):
        found[str(old)][FeedId(str(new))] = int(str(number)), bool(is_signed)
    return [
        _succession(store, network, FeedId(old), its, with_new) for old, its in found.items() if its
    ]


def successions_around(store: Records, network: SocialNetwork, feed: FeedId) -> list[Succession]:
    """Return the claims by a feed and about it, their competitors, and the chains that they form.

    A chain is followed backwards through a feed's latest claims, and forwards unless it leads to
    a stranger. Each id appears once, so a loop ends.
    """
    found: dict[FeedId, list[Succession]] = {}

    def add(chain: list[FeedId], old: FeedId, new: str = "") -> None:
        if old not in found and sum(map(len, found.values())) < CHAIN_MAX:
            found[old] = successions(store, network, [old], with_new=new)
        if old in found and old not in chain:
            chain.append(old)

    earlier, later = [feed], [feed]
    add(later, feed)
    for new in earlier:
        for old in _predecessors(store, network, new):
            add(earlier, old, new)
    for old in later:
        for claim in (claim for each in found[old] for claim in each.claims if claim.is_near):
            add(later, claim.new)
    return [each for old in dict.fromkeys([*reversed(earlier), *later]) for each in found[old]]


def _predecessors(store: Records, network: SocialNetwork, feed: FeedId) -> list[FeedId]:
    """Return a few feeds that one claims to succeed, first those that the viewer has a tie to."""
    rows = store.views.read(
        "SELECT old FROM moves m INDEXED BY moves_by_new WHERE new = ?"
        " AND NOT EXISTS (SELECT 1 FROM revisions WHERE original = m.received_no)"
        " ORDER BY old IN (SELECT value FROM json_each(?)) DESC, is_signed DESC, sequence DESC"
        " LIMIT ?",
        (feed, as_list(network.mine | network.hidden), CHAIN_MAX),
    )
    accepted = [old for old, new in network.successors.items() if new == feed]
    return [*dict.fromkeys([*accepted, *(FeedId(str(old)) for (old,) in rows)])]


def _succession(
    store: Records,
    network: SocialNetwork,
    old: FeedId,
    made: dict[FeedId, tuple[int, bool]],
    with_new: str,
) -> Succession:
    """``made`` has the ``received_no`` of each feed's claim, and whether it is signed."""
    accepters: dict[object, list[FeedId]] = {}
    for new, mark in store.views.read(
        "SELECT new, author FROM move_answers WHERE old = ? AND new IS NOT NULL"
        " AND +author IN (SELECT value FROM json_each(?))",
        (old, network.follows_marked),
    ):
        accepters.setdefault(new, []).extend(feeds_marked(store, [mark]))
    accepted = network.successors.get(old)
    introducers = {new: {*by} - {old} for new, by in introducers_of(store, network, made).items()}

    def is_near(new: FeedId) -> bool:
        is_vouched = new in accepters or bool(introducers.get(new))
        return new not in network.hidden and (is_vouched or new == accepted or new in network.mine)

    def credibility(new: FeedId) -> tuple[int, ...]:
        number, is_signed = made[new]
        return (
            *(new == accepted, new == with_new, is_signed and old == network.viewer),
            *((old, new) not in network.dismissed, is_near(new), new in network.mine),
            *(len(accepters.get(new, ())), is_signed, len(introducers.get(new, ())), -number),
        )

    best = sorted(made, key=credibility, reverse=True)[:CLAIMS_MAX]
    keys = {each.author: each.key for each in store.log.at_numbers([made[n][0] for n in best])}
    claims = tuple(
        MoveClaim(
            *(new, keys.get(new), made[new][1]),
            state="accepted"
            if new == accepted
            else ("dismissed" if (old, new) in network.dismissed else "open"),
            accepted_by=tuple(sorted(accepters.get(new, ()))),
            is_near=is_near(new),
        )
        for new in best
    )
    signed_count = sum(is_signed for _, is_signed in made.values())
    return Succession(old, _tie(network, old), claims, len(made), signed_count)


def _tie(network: SocialNetwork, old: FeedId) -> Tie:
    if network.viewer in {old, network.latest(old)}:
        return "own" if old == network.viewer else "earlier"
    if old in network.blocks:
        return "blocked"
    return "muted" if old in network.choices.people else "other"
