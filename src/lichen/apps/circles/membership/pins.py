"""Pinning and unpinning, as the steward. ``notices.py`` reads what is pinned."""

import asyncio
from collections.abc import Iterator
from itertools import islice

from lichen.appkit.private_posts import compose
from lichen.appkit.private_requests import PrivatePostRequest
from lichen.apps.circles import api
from lichen.apps.circles.content import Content
from lichen.apps.circles.membership.actions import indexed, record, stewarded
from lichen.apps.circles.membership.notices import folded, pinned, pinning, post_in
from lichen.feed.message import MsgId
from lichen.feed.posts import PostContent, encode_post_content
from lichen.sdk import ApiError, Circle, LogPage, Peer, check_message_id, link_text, network_of
from lichen.sdk.web import Entry
from lichen.words import N_

OFFERED_MAX = 10
"""The newest posts that the form offers."""
SEARCHED_MAX = 300
"""The newest messages among which these are looked for."""


async def pin(peer: Peer, request: api.Pin) -> api.Done:
    """Pin a post, or publish a notice and pin that."""
    text = request.text.replace("\r\n", "\n").strip()
    if bool(text) == (request.message is not None):
        raise ApiError("usage", N_("Either write a notice, or choose a message."))
    if not text:
        return await pin_post(peer, request.circle, check_message_id(request.message))
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        key = await _post(peer, circle, text)
        done = await record(peer, circle, [await _entry_for(peer, circle, key)])
        return api.Done(circle.id, [key, *done.messages])


async def pin_post(peer: Peer, name: str, key: MsgId, seen: str | None = None) -> api.Done:
    """Pin a post with its present text. ``seen`` is the digest of the text that the owner read."""
    async with peer.circles.lock:
        circle = await stewarded(peer, name)
        entry = await _entry_for(peer, circle, key)
        if seen not in (None, entry["digest"]):
            raise ApiError("refused", N_("This message was edited again. Please read it first."))
        shown = await asyncio.to_thread(pinned, peer, circle)
        return await record(peer, circle, [] if shown and shown.entry.key == key else [entry])


async def unpin(peer: Peer, request: api.Unpin) -> api.Done:
    """Take down the pinned message."""
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        return await record(peer, circle, [{"pin": None}] if circle.pin else [])


async def carry_over(peer: Peer, old: Circle, key: MsgId) -> api.Done:
    """Give the owner's continuation the pin of the old circle, unless it has ever had one.

    A post that is not shown keeps its old digest, so that continuing approves no edit.
    """
    async with peer.circles.lock:
        new = await indexed(peer, key)
        entry = pinning(old)
        is_replaced = any(each.state.pin for each in new.minutes)
        if entry is None or new.steward != peer.id or is_replaced or old.pin in old.hidden:
            return api.Done(new.id, [])
        await folded(peer, old)
        post = await asyncio.to_thread(pinned, peer, old)
        digest = post.digest if post else entry.content.get("digest")
        approval: Content = {"digest": digest} if isinstance(digest, str) else {}
        return await record(peer, new, [{"pin": old.pin, **approval}])


def offered(peer: Peer, circle: Circle) -> list[Entry]:
    """Return the newest posts of a circle that could be pinned. Thread-safe."""
    hidden = network_of(peer, peer.id).hidden
    keys = (key for key in _newest(peer, circle) if key != circle.pin and key not in circle.hidden)
    posts = (post_in(peer, circle, key) for key in keys)
    entries = (each.entry for each in posts if each and each.entry.author not in hidden)
    return [*islice(entries, OFFERED_MAX)]


async def _entry_for(peer: Peer, circle: Circle, key: MsgId) -> Content:
    """Return the entry that pins a post. Raises ApiError."""
    if key in circle.hidden:
        raise ApiError("refused", N_("A hidden message cannot be pinned."))
    await folded(peer, circle)
    post = await asyncio.to_thread(post_in, peer, circle, key)
    if post is None:
        words = N_("Only a member's post with the same readers as the circle can be pinned.")
        raise ApiError("refused", words)
    return {"pin": key, "digest": post.digest}


def _newest(peer: Peer, circle: Circle) -> Iterator[MsgId]:
    page = LogPage(SEARCHED_MAX)
    if circle.group is None:
        found = peer.views.by_link(circle.id, page, rel="root")
    else:
        found = peer.log.at_numbers(peer.private.numbers(page))
    return (each.key for each in found)


async def _post(peer: Peer, circle: Circle, text: str) -> MsgId:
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
