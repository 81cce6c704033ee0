"""The claims on a profile that somebody has moved, and the form that answers one."""

import asyncio

from lichen.apps.social.api import AnswerMove, ListMoves
from lichen.apps.social.moves import answer_move, list_moves
from lichen.feed.refs import is_feed_id
from lichen.sdk import FeedId, JsonValue, Succession, network_of
from lichen.sdk.web import Answer, Moved, Visit, digest_of, feed_at, segment_of

ACCEPTERS_MAX = 3
"""People who are named as having accepted a claim."""


async def moves_part(visit: Visit, feed: FeedId) -> tuple[dict[str, object], set[FeedId]]:
    """Return the data of ``social/parts/moves.html``, and the feeds that it names."""
    peer = visit.peer
    found = await list_moves(peer, ListMoves(feed))
    network = await asyncio.to_thread(network_of, peer, peer.id)
    claims = [claim for each in found for claim in each.claims]
    movers = {each.old for each in found} | {claim.new for claim in claims}
    data = {
        "moves": found,
        "moves_version": digest_of(found),
        "accepters_max": ACCEPTERS_MAX,
        "mover_ids": movers,
        "blocked_ids": movers & network.blocks,
        "has_successor": feed in network.successors,
    }
    return data, movers.union(*(claim.accepted_by[:ACCEPTERS_MAX] for claim in claims))


async def send_answer(visit: Visit) -> Answer:
    """Accept or dismiss a claim, or undo that."""
    feed = feed_at(visit)
    request = AnswerMove.parse([{key: visit.form.get(key) for key in AnswerMove.POSITIONAL}])
    async with visit.peer.lock(request.LOCK):
        await answer_move(visit.peer, request)
    return Moved(f"/people/{segment_of(feed)}#moves")


async def watch_moves(visit: Visit) -> JsonValue:
    """Return the version of the claims around the feed ``of``."""
    return {"version": digest_of(await _watched(visit))}


async def watch_moved(visit: Visit) -> JsonValue:
    """Return a sentence if the feed ``of`` has made a claim that is not answered; else null."""
    feed, found = visit.query.get("of"), await _watched(visit)
    if any(claim.new == feed and claim.state == "open" for each in found for claim in each.claims):
        return {"text": visit.words.gettext("They say that they had another identity before.")}
    return None


async def _watched(visit: Visit) -> list[Succession]:
    feed = visit.query.get("of", "")
    return await list_moves(visit.peer, ListMoves(feed)) if is_feed_id(feed) else []
