"""The claims on a profile that somebody has moved, and the form that answers one.

A *move* is a change to a new identity. The new feed *claims* to succeed an old id, and the owner of
this peer accepts or dismisses that; a claim without an answer is *open*. A ``Succession`` is an old
id with the claims to it. The rules are in ``apps/social/moves.py``.

The ``watch_`` functions are queries that an open page repeats, to learn that it should change.
"""

import asyncio

from lichen.appkit.readers import moved_among
from lichen.apps.social.api import AnswerMove, ListMoves
from lichen.apps.social.moves import answer_move, list_moves
from lichen.feed.refs import is_feed_id
from lichen.sdk import FeedId, JsonValue, Peer, Succession, network_of
from lichen.sdk.web import Answer, Moved, Visit, digest_of, feed_at, segment_of

ACCEPTERS_MAX = 3
"""The most people who are named as having accepted a claim."""


async def moves_part(visit: Visit, feed: FeedId) -> tuple[dict[str, object], set[FeedId]]:
    """Return the data of ``social/parts/moves.html`` for a profile, and the feeds that it names."""
    peer = visit.peer
    moves = await list_moves(peer, ListMoves(feed))
    network = await asyncio.to_thread(network_of, peer, peer.id)
    claims = [claim for move in moves for claim in move.claims]
    movers = {move.old for move in moves} | {claim.new for claim in claims}
    data = {
        "moves": moves,
        "moves_version": digest_of(moves),
        "accepters_max": ACCEPTERS_MAX,
        "mover_ids": movers,
        "blocked_ids": movers & network.blocks,
        "has_successor": feed in network.successors,
    }
    return data, movers.union(*(claim.accepted_by[:ACCEPTERS_MAX] for claim in claims))


async def accepted_part(visit: Visit, movers: set[FeedId]) -> dict[str, object]:
    """Return further data of that template, which is private and so not for scripts.

    ``accepted`` maps each of ``movers`` whose move the owner has accepted to their newest id, and
    ``still_sharing`` has the old keys among them that can read something of the owner's.
    """
    peer = visit.peer
    accepted = {} if visit.is_twin else await asyncio.to_thread(moved_among, peer, movers)
    still_sharing = [old for old in accepted if await _is_sharing(peer, old)]
    return {"accepted": accepted, "still_sharing": still_sharing}


async def _is_sharing(peer: Peer, old: FeedId) -> bool:
    """Return whether an old key is in one of the owner's groups, accounts or repositories."""
    groups = await asyncio.to_thread(peer.groups.all)
    # A group's ties outlast a removal for good, so its readers decide.
    if any(old in group.readers and not group.is_left for group in groups):
        return True
    ties = await peer.storage.limit.ties_of(old)
    return any(tie.kind in {"account", "repository"} for tie in ties)


async def send_answer(visit: Visit) -> Answer:
    """Accept or dismiss a claim, or undo that. The form has ``old``, ``new`` and ``answer``."""
    feed = feed_at(visit)
    request = AnswerMove.parse([{key: visit.form.get(key) for key in AnswerMove.POSITIONAL}])
    # A call through the API would take this lock, so a direct call has to as well.
    async with visit.peer.lock(request.LOCK):
        await answer_move(visit.peer, request)
    return Moved(f"/people/{segment_of(feed)}#moves")


async def watch_moves(visit: Visit) -> JsonValue:
    """Return a digest of the claims around the feed ``?of``. Its profile reloads on a change."""
    return {"version": digest_of(await _watched(visit))}


async def watch_moved(visit: Visit) -> JsonValue:
    """Return a warning if the feed ``?of`` has made a claim that is still open; else null.

    It is shown after an invite was used, and the inviter's messages may arrive only later.
    """
    feed = visit.query.get("of")
    moves = await _watched(visit)
    if any(claim.new == feed and claim.state == "open" for move in moves for claim in move.claims):
        return {"text": visit.words.gettext("They say that they had another identity before.")}
    return None


async def _watched(visit: Visit) -> list[Succession]:
    """Return the claims by and about the feed ``?of``; none if that is no feed id."""
    feed = visit.query.get("of", "")
    return await list_moves(visit.peer, ListMoves(feed)) if is_feed_id(feed) else []
