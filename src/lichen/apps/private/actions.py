"""Building, checking and publishing private messages."""

import asyncio
from collections.abc import Collection

from lichen.apps.private.queries import place_in, read_message
from lichen.apps.private.rules import OTHERS_MAX
from lichen.apps.private.view import ConversationsView
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.formats.sealing import SEAL_BYTES, seal_content
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import PostContent, encode_post_content
from lichen.people.mentions import Choices, Resolved, linked_in, resolve, was_typed_as
from lichen.sdk import AmbiguousNamesError, ApiError, Peer, Stored, file_mentions, share_files
from lichen.sdk.size_limits import check_encrypted_size
from lichen.words import N_

DUPLICATE_SEARCH_MAX = 100
"""How many of the owner's newest messages are searched for one that was already sent."""
NO_ENTROPY = bytes(SEAL_BYTES)
"""Dummy entropy for measuring the size of a box. Such a box never leaves this module."""


class Prepared(Hidden, frozen=True):
    """A checked message that is ready to encrypt.

    ``recps`` includes the author, and ``said`` has the resolved mentions.
    """

    content: dict[str, JsonValue]
    recps: tuple[FeedId, ...]
    said: Resolved


async def prepare(
    peer: Peer,
    others: Collection[FeedId],
    text: str,
    answers: MsgId | None = None,
    *,
    choices: Choices | None = None,
    is_as_written: bool = False,
    warning: str = "",
) -> Prepared:
    """Build the next message of a conversation. Raises ApiError.

    It replies to ``answers``, or else to the last message. ``choices`` says who is meant by the
    names in the text.
    """
    if not text.strip():
        raise ApiError("usage", N_("A message needs a text."))
    if len({*others} - {peer.id}) > OTHERS_MAX:
        raise ApiError(
            "usage",
            N_("A private message can be for at most {most} other people.", most=OTHERS_MAX),
            N_("For more people, create a group."),
        )
    await folded(peer)
    try:
        place = await asyncio.to_thread(place_in, peer, others, answers)
    except LookupError as error:
        raise ApiError(
            "not-found",
            N_("The message {id} is not in this conversation.", id=str(answers)),
            N_("Reply to it in its own conversation."),
        ) from error
    root, branch = place or (None, ())
    recps = tuple(sorted({peer.id, *others}))
    said = (
        Resolved(text)
        if is_as_written
        else await asyncio.to_thread(resolve, peer, peer.id, text, choices, others)
    )
    files = await asyncio.to_thread(file_mentions, peer.blobs, said.text)
    mentions = (*linked_in(said.text), *files)
    prepared = Prepared(
        encode_post_content(PostContent(said.text, root, branch, warning, mentions)), recps, said
    )
    _check(peer, prepared)
    return prepared


def _check(peer: Peer, prepared: Prepared) -> None:
    """Raise ApiError if the message could not be published, so that a dry run reports it too."""
    content: JsonValue = {**prepared.content, "recps": list(prepared.recps)}
    text = encode_compact(content).encode("utf-8", "surrogatepass")
    check_encrypted_size(peer, lambda: seal_content(text, peer.id, NO_ENTROPY))


async def send(peer: Peer, prepared: Prepared) -> Stored:
    """Encrypt and publish a message, and return it once it is durable.

    Only then are its files shared. Raises ApiError, also if a name matches several people.
    """
    if prepared.said.open_names:
        hint = N_("Write whom you mean as a link: {link}", link="[@NAME](ID)")
        raise AmbiguousNamesError(prepared.said.open_names, hint)
    stored = await peer.private.publish(prepared.content, prepared.recps)
    share_files(peer.blobs, prepared.said.text)
    return stored


async def folded(peer: Peer) -> None:
    """Wait until the views of conversations and names have caught up with the log."""
    await peer.folded("contacts", "abouts")
    await peer.private.folded(ConversationsView.name)


def find_sent(peer: Peer, others: Collection[FeedId], text: str, since: int) -> MsgId | None:
    """Return the owner's message with this text for these people after sequence ``since``.

    This detects a form that is submitted again after a lost response, even across a restart.
    """
    last, people = peer.log.received(peer.id), frozenset({peer.id, *others})
    for sequence in range(last, max(since, last - DUPLICATE_SEARCH_MAX), -1):
        stored = peer.log.at(peer.id, sequence)
        found = None if stored is None else read_message(peer, stored.key, people)
        if found is not None and was_typed_as(peer, peer.id, found.said.text, text):
            return found.key
    return None
