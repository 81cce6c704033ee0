"""Methods for threads, votes and contacts, and the table of the most used ``social.`` methods.

Each function answers the request class in its annotation; ``api.py`` describes them for users.
A page that calls a function directly must hold the request's ``LOCK`` itself.

A *vote* is a like: the value 1 with an optional emoji or word, its *expression*, or 0 to withdraw
it. A *contact* message follows or blocks a feed, in public or encrypted to the owner alone. The
owner's *network* says whom they follow and what they hide.

A request for what is in effect already signs nothing (``is_already``). ``folded`` waits briefly
until the views have the newest messages, so that this is judged by the present state.
"""

import asyncio
import math
from collections.abc import AsyncIterator, Mapping
from itertools import islice

from lichen.appkit.blocks import block_contents, unfollow_contents
from lichen.apps.social import api, holds, names, revisions
from lichen.apps.social.posts import post
from lichen.apps.social.publish import check_content, check_id, folded, is_encrypted, publish
from lichen.apps.social.queries import threads
from lichen.apps.social.queries.entries import Gap, later_title
from lichen.apps.social.queries.reactions import own_vote
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.feed.votes import Vote, encode_vote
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
    """Stream a thread in reading order, with placeholders for missing and hidden messages.

    The messages of blocked authors get no placeholder.
    """
    key = check_message_id(request.id)
    await folded(peer)
    root = threads.thread_root(peer, key)
    entries = threads.read_thread(peer, root)
    if not entries:
        raise ApiError("not-found", N_("The message {id} is not available here.", id=key))
    network = network_of(peer, peer.id)
    author_faces = faces(peer, peer.id, {entry.author for entry in entries}, network=network)
    for item in threads.with_gaps(peer, root, entries):
        if isinstance(item, Gap):
            yield {"key": item.key, "isMissing": True}
        elif not (cause := network.cause_of(item.author, item.content)) or request.hidden:
            title = item.key == root and later_title(peer, item)
            added = {"looksLike": author_faces[item.author].looks_like, "title": title}
            yield _with_members(encode_for_program(peer.log, item.stored), added)
        elif item.author not in network.blocks:
            yield {"key": item.key, "hidden": to_json(cause)}


def _with_members(data: bytes, members: Mapping[str, JsonValue]) -> Encoded:
    """Return an encoded JSON object with the non-empty ``members`` added.

    They are inserted before the closing brace, so that the message need not be parsed again.
    """
    added = (f',"{key}":{encode_compact(value)}' for key, value in members.items() if value)
    return Encoded(data[:-1] + "".join(added).encode() + b"}")


async def _timeline(peer: Peer, request: api.ReadTimeline) -> AsyncIterator[Encoded]:
    """Stream the posts that start a thread, the last received first, without hidden authors."""
    check_limit(request.limit, TIMELINE_MAX, least=0)
    await folded(peer)
    last_no = peer.log.last_no
    if request.lt is not None:
        # ``last_no_at`` includes the given time, but ``lt`` excludes it, so the next lower
        # float is used.
        last_no = peer.log.last_no_at(math.nextafter(request.lt, -math.inf))
    hidden = network_of(peer, peer.id).hidden
    roots = (root for root in threads.newest_roots(peer, last_no) if root.author not in hidden)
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
    new_vote = (1, expression) if value else (0, "")
    await folded(peer)
    current = own_vote(peer, peer.id, key)  # the latest public one: (value, expression), or None
    has_public_like = current is not None and current[0] != 0
    # The reaction to a private message is encrypted. But a public like, published before the
    # message arrived and proved to be private, can only be withdrawn in public.
    if is_encrypted(peer, key, request) and (value or not has_public_like):
        if value and not request.allow_private:
            raise ApiError(
                "usage",
                N_("The message {id} is private, and this reaction would be public.", id=key),
                N_("To encrypt it to the readers of the message, add: allowPrivate"),
            )
        reaction = expression if value else None
        return await react_privately(peer, key, reaction, dry_run=request.dry_run)
    content = encode_vote(Vote(key, *new_vote))
    # ``qualified`` makes the different spellings of one emoji equal.
    is_same = (
        current is not None
        and current[0] == value
        and qualified(current[1]) == qualified(new_vote[1])
    )
    # Without a vote, or after a withdrawal, there is nothing to withdraw.
    is_already = is_same or (value == 0 and not has_public_like)
    return await publish(peer, content, request, is_already=is_already)


async def follow(peer: Peer, request: api.Follow) -> Published:
    """Follow a feed."""
    feed = _other_feed(peer, request, N_("You cannot follow yourself."))
    is_already = peer.relation(feed) == FOLLOWS
    return await publish(peer, abouts.encode_follow(feed), request, is_already=is_already)


async def unfollow(peer: Peer, request: api.Unfollow) -> Published:
    """Stop following a feed or, if it is not followed, stop blocking it.

    A private block can lie over a follow. Ending that follow would end the block too, so the block
    is published again after it. The result's ``block`` says what became of a block.
    """
    feed = _other_feed(peer, request, N_("You cannot unfollow yourself."))
    public_unfollow = abouts.encode_unfollow(feed)
    contents = await unfollow_contents(peer, feed)
    if not contents:
        return await publish(peer, public_unfollow, request, is_already=True)
    # A request with ``recps`` expects encryption, so it is refused if the unfollow is public.
    if "recps" not in contents[0]:
        check_content(public_unfollow, request.recps)
    if request.dry_run:
        return Published(content=contents[0])
    was_blocked = peer.relation(feed) == BLOCKS
    stored, *renewed_block = await peer.publish(contents)
    outcome = "kept" if renewed_block else "ended"
    return Published(message_json(peer, stored), block=outcome if was_blocked else None)


async def block(peer: Peer, request: api.Block) -> Published:
    """Block a feed in public."""
    feed = _other_feed(peer, request, N_("You cannot block yourself."))
    # ``block_contents`` is empty if a public block is in force; a private one does not count.
    is_already = not await block_contents(peer, feed, "", is_private=False)
    return await publish(peer, abouts.encode_block(feed), request, is_already=is_already)


async def shared_circles(peer: Peer, request: api.ListSharedCircles) -> list[str]:
    """Return the ids of the owner's circles that somebody else is a member of."""
    await peer.circles.folded()
    joined = await asyncio.to_thread(peer.circles.joined)
    return [
        circle.id for circle in joined if request.id in circle.members and request.id != peer.id
    ]


async def _has_public_network(peer: Peer, request: api.HasPublicNetwork) -> bool:
    return peer.has_public_network()


async def _undo_time(peer: Peer, request: api.UndoTime) -> api.UndoSetting:
    """Return for how long the web app holds a post before signing it; set that first if asked."""
    if request.seconds is not None:
        holds.set_wait(peer, request.seconds)
    return api.UndoSetting(holds.wait_of(peer))


def _other_feed(peer: Peer, request: api.ContactRequest, refusal: Phrase) -> FeedId:
    """Return a request's feed id. Raises ApiError, with ``refusal`` if it is the owner's own."""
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
