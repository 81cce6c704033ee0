"""Methods for threads, votes and contacts, and the table of the most used ``social.`` methods."""

import asyncio
import math
from collections.abc import AsyncIterator, Mapping
from itertools import islice

from lichen.appkit.blocks import block_contents, unfollow_contents
from lichen.apps.social import api, holds, names, revisions
from lichen.apps.social import content as social
from lichen.apps.social.posts import post
from lichen.apps.social.publish import check_content, check_id, folded, is_encrypted, publish
from lichen.apps.social.queries import threads
from lichen.apps.social.queries.entries import Gap, later_title
from lichen.apps.social.queries.reactions import own_vote
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.interface.app import Encoded
from lichen.node.net.runs import encode_for_program
from lichen.people import abouts
from lichen.people.faces import faces
from lichen.sdk import (
    BLOCKS,
    FOLLOWS,
    ApiError,
    Json,
    Peer,
    Published,
    check_expression,
    check_limit,
    check_message_id,
    message_json,
    method_table,
    network_of,
    react_privately,
    to_json,
)
from lichen.text.emoji import qualified
from lichen.words import N_, Phrase

TIMELINE_MAX = 1000


async def _thread(peer: Peer, request: api.Thread) -> AsyncIterator[dict[str, Json] | Encoded]:
    key = check_message_id(request.id)
    await folded(peer)
    root = threads.thread_root(peer, key)
    entries = threads.read_thread(peer, root)
    if not entries:
        raise ApiError("not-found", N_("The message {id} is not available here.", id=key))
    network = network_of(peer, peer.id)
    seen = faces(peer, peer.id, {each.author for each in entries}, network=network)
    for item in threads.with_gaps(peer, root, entries):
        if isinstance(item, Gap):
            yield {"key": item.key, "isMissing": True}
        elif not (why := network.cause_of(item.author, item.content)) or request.hidden:
            title = item.key == root and later_title(peer, item)
            added = {"looksLike": seen[item.author].looks_like, "title": title}
            yield _with_members(encode_for_program(peer.log, item.stored), added)
        elif item.author not in network.blocks:
            yield {"key": item.key, "hidden": to_json(why)}


def _with_members(data: bytes, members: Mapping[str, JsonValue]) -> Encoded:
    """Return an encoded object with the non-empty ``members`` added."""
    added = (f',"{key}":{encode_compact(value)}' for key, value in members.items() if value)
    return Encoded(data[:-1] + "".join(added).encode() + b"}")


async def _timeline(peer: Peer, request: api.ReadTimeline) -> AsyncIterator[Encoded]:
    check_limit(request.limit, TIMELINE_MAX, least=0)
    await folded(peer)
    last_no = peer.log.last_no
    if request.lt is not None:
        last_no = peer.log.last_no_at(math.nextafter(request.lt, -math.inf))
    hidden = network_of(peer, peer.id).hidden
    roots = (each for each in threads.newest_roots(peer, last_no) if each.author not in hidden)
    for stored in islice(roots, request.limit):
        yield Encoded(encode_for_program(peer.log, stored))


async def vote(peer: Peer, request: api.React) -> Published:
    """Like a message, or withdraw the like."""
    key = check_message_id(request.id)
    value = request.value
    expression = request.expression
    if value not in {0, 1}:
        raise ApiError("usage", N_("The value of a vote must be 1, or 0 to withdraw it."))
    check_expression(expression)
    wanted = (1, expression) if value else (0, "")
    await folded(peer)
    current = own_vote(peer, peer.id, key)
    # A like that was published before the message arrived can still be withdrawn.
    if is_encrypted(peer, key, request) and (value or current is None or current[0] == 0):
        if value and not request.allow_private:
            raise ApiError(
                "usage",
                N_("The message {id} is private, and this reaction would be public.", id=key),
                N_("To encrypt it to the readers of the message, add: allowPrivate"),
            )
        wish = expression if value else None
        return await react_privately(peer, key, wish, dry_run=request.dry_run)
    content = social.encode_vote(social.Vote(key, *wanted))
    is_same = (
        current is not None
        and current[0] == value
        and qualified(current[1]) == qualified(wanted[1])
    )
    # Without a vote, or after a withdrawal, there is nothing to withdraw.
    is_already = is_same or (value == 0 and (current is None or current[0] == 0))
    return await publish(peer, content, request, is_already=is_already)


async def follow(peer: Peer, request: api.Follow) -> Published:
    """Follow a feed."""
    feed = _other_feed(peer, request, N_("You cannot follow yourself."))
    is_already = peer.relation(feed) == FOLLOWS
    return await publish(peer, abouts.encode_follow(feed), request, is_already=is_already)


async def unfollow(peer: Peer, request: api.Unfollow) -> Published:
    """Stop following a feed or, if it is not followed, blocking it."""
    feed = _other_feed(peer, request, N_("You cannot unfollow yourself."))
    end, contents = abouts.encode_unfollow(feed), await unfollow_contents(peer, feed)
    if not contents:
        return await publish(peer, end, request, is_already=True)
    if "recps" not in contents[0]:
        check_content(end, request.recps)
    if request.dry_run:
        return Published(content=contents[0])
    was_blocked = peer.relation(feed) == BLOCKS
    stored, *renewed = await peer.publish(contents)
    outcome = "kept" if renewed else "ended"
    return Published(message_json(peer, stored), block=outcome if was_blocked else None)


async def block(peer: Peer, request: api.Block) -> Published:
    """Block a feed in public."""
    feed = _other_feed(peer, request, N_("You cannot block yourself."))
    is_already = not await block_contents(peer, feed, "", is_private=False)
    return await publish(peer, abouts.encode_block(feed), request, is_already=is_already)


async def shared_circles(peer: Peer, request: api.ListSharedCircles) -> list[str]:
    """Return the ids of the owner's circles that somebody is a member of."""
    await peer.circles.folded()
    joined = await asyncio.to_thread(peer.circles.joined)
    return [each.id for each in joined if request.id in each.members and request.id != peer.id]


async def _has_public_network(peer: Peer, request: api.HasPublicNetwork) -> bool:
    return peer.has_public_network()


async def _undo_time(peer: Peer, request: api.UndoTime) -> api.UndoSetting:
    if request.seconds is not None:
        holds.set_wait(peer, request.seconds)
    return api.UndoSetting(holds.wait_of(peer))


def _other_feed(peer: Peer, request: api.ContactRequest, refusal: Phrase) -> FeedId:
    feed = check_id(request.id, is_feed_id, N_("feed"))
    if feed == peer.id:
        raise ApiError("usage", refusal, N_("Give the id of somebody else."))
    return FeedId(feed)


METHODS = {
    **method_table(_thread, _timeline, post, vote, follow, unfollow, block, _undo_time),
    **method_table(_has_public_network),
    **method_table(revisions.edit, revisions.delete, revisions.history, shared_circles),
    **method_table(names.get_name, names.get_names, names.list_names),
    **method_table(names.feeds_by_name, names.follows_by_name, names.things_by_name),
    **method_table(names.set_name, names.introduce, names.set_profile, names.set_private_name),
}
