"""Edits, deletions and reactions of private messages, encrypted to the readers of the original."""

import asyncio
from collections.abc import Sequence

from msgspec.structs import replace

from lichen.feed.message import MsgId
from lichen.feed.posts import TYPE
from lichen.feed.refs import is_msg_id
from lichen.feed.revisions import DELETION, EDIT, Content
from lichen.feed.votes import Vote, encode_vote
from lichen.node.attachments.files import file_mentions, share_files
from lichen.node.errors import ApiError
from lichen.node.interface.peer import Peer
from lichen.node.interface.requests import Published
from lichen.node.private.messages import Opened
from lichen.people.mentions import Choices, describe_names, linked_in, resolve
from lichen.sdk.checks import check_size
from lichen.sdk.decrypted import DecryptedPost
from lichen.sdk.entries import message_json
from lichen.sdk.mentions import AmbiguousNamesError, check_choices
from lichen.text.expressions import EXPRESSION_CHARACTERS_MAX, clean_expression, plain_expression
from lichen.words import N_

_LOCK = "private.change"


async def edit_private(
    peer: Peer, key: MsgId, text: str, choices: Choices | None = None, *, dry_run: bool = False
) -> Published:
    """Replace the text of one of the owner's private posts. Raises ApiError.

    Names in the text become links; ``choices`` says who is meant by one that matches several.
    """
    if not text.strip():
        raise ApiError("usage", N_("A message needs a text."))
    async with peer.lock(_LOCK):
        post = await _own_post(peer, key)
        if post.is_deleted:
            raise ApiError("refused", N_("This post was deleted, so it cannot be edited."))
        if post.group and is_msg_id(card := post.content.get("card")):
            reason = N_("This message only announces something, so it cannot be edited.")
            raise ApiError("refused", reason, N_("Change what it announces: {id}", id=card))
        group = peer.groups.get(post.group) if post.group else None
        readers = group.readers if group else post.recps
        resolved = await asyncio.to_thread(
            resolve, peer, peer.id, text, choices, readers, is_private=True
        )
        check_choices(choices or {}, resolved)
        if resolved.open_names and not dry_run:
            hint = N_("Write whom you mean as a link: {link}", link="[@NAME](ID)")
            raise AmbiguousNamesError(resolved.open_names, hint)
        content: Content = {"type": EDIT, "original": key, "text": resolved.text}
        files = await asyncio.to_thread(file_mentions, peer.blobs, resolved.text, is_chat=True)
        if mentions := [*linked_in(resolved.text), *files]:
            content["mentions"] = mentions
        result = await _publish(
            peer, post, content, resolved.text == post.content.get("text"), dry_run
        )
    if result.message:
        share_files(peer.blobs, resolved.text, is_chat=True)
    elif not result.already and (resolved.named or resolved.unknown):
        people, unknown = describe_names(resolved)
        return replace(result, people=people, unknown=unknown)
    return result


async def delete_private(peer: Peer, key: MsgId, *, dry_run: bool = False) -> Published:
    """Ask the readers of one of the owner's private posts to hide it. Raises ApiError."""
    async with peer.lock(_LOCK):
        post = await _own_post(peer, key)
        content: Content = {"type": DELETION, "sequence": post.stored.sequence, "hash": key}
        return await _publish(peer, post, content, post.is_deleted, dry_run)


async def react_privately(
    peer: Peer, key: MsgId, expression: str | None, *, dry_run: bool = False
) -> Published:
    """Set the owner's reaction to a private message. Raises ApiError.

    An empty ``expression`` is a plain like, and None withdraws the reaction.
    """
    check_expression(expression or "")
    async with peer.lock(_LOCK):
        message = await _find(peer, key)
        if message.is_deleted and expression is not None:
            raise ApiError("refused", N_("This message was deleted."))
        reactions = peer.private.reactions([key]).get(key, {})
        current = next(
            (reaction for reaction, people in reactions.items() if peer.id in people), None
        )
        wanted = None if expression is None else plain_expression(expression)
        content = encode_vote(Vote(key, int(expression is not None), expression or ""))
        return await _publish(peer, message, content, current == wanted, dry_run)


def with_details(peer: Peer, posts: Sequence[DecryptedPost]) -> list[DecryptedPost]:
    """Return private posts with their ``reactions`` and ``delivery``. Call it in a thread."""
    reactions = peer.private.reactions(post.key for post in posts)
    return [
        replace(
            post,
            reactions=reactions.get(post.key),
            delivery=peer.delivery(post.key) if post.author == peer.id else None,
        )
        for post in posts
    ]


def check_expression(expression: str) -> None:
    """Raise ApiError unless a text can be the expression of a reaction."""
    if clean_expression(expression) != expression:
        most = EXPRESSION_CHARACTERS_MAX
        reason = N_(
            "An expression must be a word or a symbol of at most {most} characters.", most=most
        )
        raise ApiError("usage", reason)


async def _find(peer: Peer, key: MsgId) -> Opened:
    await peer.groups.folded()
    opened = peer.private.get(key)
    if opened is None:
        raise ApiError("not-found", N_("{id} is no private message that you can read.", id=key))
    return opened


async def _own_post(peer: Peer, key: MsgId) -> Opened:
    opened = await _find(peer, key)
    if opened.stored.author != peer.id:
        raise ApiError("refused", N_("Only the author can edit or delete a message."))
    if opened.content.get("type") != TYPE:
        raise ApiError("usage", N_("Of private messages, only posts can be edited or deleted."))
    return opened


async def _publish(
    peer: Peer, original: Opened, content: Content, is_already: bool, dry_run: bool
) -> Published:
    """Publish a content for the readers of ``original``, and wait until it shows."""
    addressed = await peer.groups.addressed_like(original, content)
    if is_already:
        return Published(already=True, content=addressed)
    check_size(peer, addressed)
    if dry_run:
        return Published(content=addressed)
    (stored,) = await peer.publish([addressed])
    await peer.groups.folded()
    return Published(message_json(peer, stored))
