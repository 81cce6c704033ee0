"""The method ``social.locate``: the thread and the readers of a public or private message.

A private message is encrypted either for a *group*, whose members share a key, or for a list of
people, its ``recps``. Its stored content is then a string. Nothing private is used, not even the
owner's blocks, unless the request says ``private``.
"""

import asyncio

import msgspec

from lichen.appkit.private_posts import PrivatePost, blocked
from lichen.apps.social.api import Locate, Location
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.sdk import ApiError, Peer, check_message_id, decode_row, method_table, with_details
from lichen.sdk.web import Entry, read_entry
from lichen.words import N_


async def _locate(peer: Peer, request: Locate) -> Location:
    key = check_message_id(request.id)
    # Wait for the view of edits and deletions, so that a deleted message is reported as such.
    await peer.folded("revisions")
    stored = peer.log.get(key)
    is_encrypted = stored is not None and isinstance(decode_row(stored).content, str)
    # Without ``private``, an encrypted message gets the same error as a missing one.
    if stored is None or (is_encrypted and not request.private):
        raise ApiError("not-found", N_("The message {id} is not available here.", id=key))
    if is_encrypted:
        await peer.groups.folded()
        location = await asyncio.to_thread(_locate_private, peer, key)
    else:
        location = _location_of(read_entry(stored))
    blocks = await asyncio.to_thread(blocked, peer) if request.private else ()
    return msgspec.structs.replace(location, is_blocked=stored.author in blocks)


def _location_of(entry: Entry) -> Location:
    """Return the part of a location that the content gives, without readers or blocks."""
    root = entry.place.root or entry.key
    circle = entry.content.get("circle")
    return Location(
        entry.key,
        entry.type or "",
        root,
        circle if is_msg_id(circle) else None,
        is_deleted=entry.change == "deleted",
    )


def _locate_private(peer: Peer, key: MsgId) -> Location:
    """Return the location of an encrypted message. Raises ApiError if it cannot be decrypted."""
    opened = peer.private.get(key)
    if opened is None:
        raise ApiError("not-found", N_("{id} is no private message that you can read.", id=key))
    entry = read_entry(opened.stored, opened.content)
    post_result = None
    # ``is_revealed`` keeps the text of a post that a circle's steward has hidden. The result's
    # ``hiddenBy`` documents this exception.
    if entry.author not in blocked(peer) and (
        post := PrivatePost.read(peer, opened, is_revealed=True)
    ):
        (post_result,) = with_details(peer, [post.as_result(post.shown_ms)])
    others = tuple(feed for feed in opened.recps if feed not in peer.private.own_ids)
    return msgspec.structs.replace(
        _location_of(entry),
        group=opened.group,
        # In a note to oneself there are no others, and the owner stands for the readers.
        people=() if opened.group else others or (peer.id,),
        post=msgspec.to_builtins(post_result),
        is_deleted=opened.is_deleted,
    )


METHODS = method_table(_locate)
