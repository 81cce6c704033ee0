"""Pinning a post as a circle's notice and unpinning it, as the steward.

A pin is an entry of the *minutes*, the steward's record, which is read and extended under
``peer.circles.lock``. The entry has the post's id and a ``digest`` of its text. ``notices.py``
reads the pin, and does not show it once an author who is no steward has changed that text. So
pinning a post again is how the steward approves an edit.
"""

import asyncio
from collections.abc import Iterator
from itertools import islice

from lichen.appkit.private_posts import compose
from lichen.appkit.private_requests import PrivatePostRequest
from lichen.apps.circles import api
from lichen.apps.circles.content import Content
from lichen.apps.circles.membership.actions import indexed, record, stewarded
from lichen.apps.circles.membership.notices import folded, pinned, pinning_entry, post_in
from lichen.feed.message import MsgId
from lichen.feed.posts import PostContent, encode_post_content
from lichen.sdk import ApiError, Circle, LogPage, Peer, check_message_id, link_text, network_of
from lichen.sdk.web import Entry
from lichen.words import N_

OFFERED_MAX = 10
"""How many of the newest posts the form for pinning offers."""
SEARCHED_MAX = 300
"""How many of the newest messages are searched for posts to offer."""


async def pin(peer: Peer, request: api.Pin) -> api.Done:
    """Pin a post, or publish a notice and pin that."""
    text = request.text.replace("\r\n", "\n").strip()
    # Exactly one of the two must be given.
    if bool(text) == (request.message is not None):
        raise ApiError("usage", N_("Either write a notice, or choose a message."))
    if not text:
        return await pin_post(peer, request.circle, check_message_id(request.message))
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        post_id = await _publish_post(peer, circle, text)
        done = await record(peer, circle, [await _entry_for(peer, circle, post_id)])
        return api.Done(circle.id, [post_id, *done.messages])


async def pin_post(
    peer: Peer, id_or_name: str, post_id: MsgId, seen_digest: str | None = None
) -> api.Done:
    """Pin a post with its present text. Raises ApiError.

    ``seen_digest`` is that of the text which the steward has read on the page, so that a later edit
    is not approved unread. None approves whatever the text is.
    """
    async with peer.circles.lock:
        circle = await stewarded(peer, id_or_name)
        entry = await _entry_for(peer, circle, post_id)
        if seen_digest not in (None, entry["digest"]):
            raise ApiError("refused", N_("This message was edited again. Please read it first."))
        shown_post = await asyncio.to_thread(pinned, peer, circle)
        is_pinned = shown_post is not None and shown_post.entry.key == post_id
        return await record(peer, circle, [] if is_pinned else [entry])


async def unpin(peer: Peer, request: api.Unpin) -> api.Done:
    """Take down the pinned message."""
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        return await record(peer, circle, [{"pin": None}] if circle.pin else [])


async def carry_over(peer: Peer, old: Circle, new_id: MsgId) -> api.Done:
    """Pin the old circle's post in the new circle with which the owner, its deputy, continues it.

    Nothing is published if the new circle has ever had a pin, so the call can be repeated.
    """
    async with peer.circles.lock:
        new = await indexed(peer, new_id)
        entry = pinning_entry(old)
        has_had_pin = any(new_entry.state.pin for new_entry in new.minutes)
        if entry is None or new.steward != peer.id or has_had_pin or old.pin in old.hidden:
            return api.Done(new.id, [])
        await folded(peer, old)
        post = await asyncio.to_thread(pinned, peer, old)
        # A post that is not shown keeps its old digest, so that continuing approves no edit.
        digest = post.digest if post else entry.content.get("digest")
        approval: Content = {"digest": digest} if isinstance(digest, str) else {}
        return await record(peer, new, [{"pin": old.pin, **approval}])


def pinnable_posts(peer: Peer, circle: Circle) -> list[Entry]:
    """Return the newest posts of a circle that could be pinned. Thread-safe."""
    hidden_people = network_of(peer, peer.id).hidden
    message_ids = (
        message_id
        for message_id in _newest_message_ids(peer, circle)
        if message_id != circle.pin and message_id not in circle.hidden
    )
    posts = (post_in(peer, circle, message_id) for message_id in message_ids)
    entries = (post.entry for post in posts if post and post.entry.author not in hidden_people)
    return [*islice(entries, OFFERED_MAX)]


async def _entry_for(peer: Peer, circle: Circle, post_id: MsgId) -> Content:
    """Return the entry that pins a post. Raises ApiError."""
    if post_id in circle.hidden:
        raise ApiError("refused", N_("A hidden message cannot be pinned."))
    await folded(peer, circle)
    post = await asyncio.to_thread(post_in, peer, circle, post_id)
    if post is None:
        message = N_("Only a member's post with the same readers as the circle can be pinned.")
        raise ApiError("refused", message)
    return {"pin": post_id, "digest": post.digest}


def _newest_message_ids(peer: Peer, circle: Circle) -> Iterator[MsgId]:
    """Return the newest replies to a public circle, or for a private one any private messages.

    The caller has to pick out the posts that belong to the circle.
    """
    page = LogPage(SEARCHED_MAX)
    if circle.group is None:
        messages = peer.views.by_link(circle.id, page, rel="root")
    else:
        messages = peer.log.at_numbers(peer.private.numbers(page))
    return (stored.key for stored in messages)


async def _publish_post(peer: Peer, circle: Circle, text: str) -> MsgId:
    """Publish a post where the circle talks: in its group, or as a reply to its first message."""
    if circle.group is not None:
        request = PrivatePostRequest(text=text)
        prepared = await compose(peer, request, circle.members, None, circle.group)
        return (await prepared.send(peer)).key
    linked = await link_text(peer, text, {})
    post = PostContent(linked.text, circle.id, (circle.id,), mentions=(*linked.mentions,))
    (stored,) = await peer.publish([encode_post_content(post)])
    linked.share(peer)
    return stored.key
