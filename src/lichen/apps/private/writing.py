"""Writing privately: to whom, in which thread, and never twice."""

import asyncio
from collections.abc import Collection

from lichen.apps.private.reading import place_in, read_message
from lichen.apps.private.rules import OTHERS_MAX
from lichen.apps.private.view import ConversationsView
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.formats.sealing import SEAL_BYTES, seal_content
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import PostContent, encode_post_content
from lichen.node.attachments.attaching import file_mentions, share_files
from lichen.node.errors import ApiError
from lichen.node.fitting import check_sealed
from lichen.node.mentions import SeveralFit
from lichen.node.peer import Peer
from lichen.people.mentions import Choices, Resolved, linked_in, resolve, was_typed_as
from lichen.store.log import Stored
from lichen.words import N_

SAID_LOOKED_AT_MAX = 100
"""Own messages among which one is looked for that was sent before."""
NO_ENTROPY = bytes(SEAL_BYTES)
"""What a message is sealed with to be measured only. Such a box never leaves this module."""


class Letter(Hidden, frozen=True):
    """A message that can be sealed. ``recps``: who will be able to read it, the writer too.

    ``said``: the text with whom it names.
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
) -> Letter:
    """Return a message for people; it continues what was said there last. Raises ApiError.

    ``answers``: the message of this conversation that is answered. ``choices``: who is meant by the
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
    letter = Letter(
        encode_post_content(PostContent(said.text, root, branch, warning, mentions)), recps, said
    )
    _check(peer, letter)
    return letter


def _check(peer: Peer, letter: Letter) -> None:
    """Refuse what cannot be published, before anybody is told that it can. Raises ApiError."""
    content: JsonValue = {**letter.content, "recps": list(letter.recps)}
    text = encode_compact(content).encode("utf-8", "surrogatepass")
    check_sealed(peer, lambda: seal_content(text, peer.id, NO_ENTROPY))


async def send(peer: Peer, letter: Letter) -> Stored:
    """Seal a message and publish it; return it once it is durable.

    Only then do other peers hear of its files. Raises ApiError: also if a name fits several people.
    """
    if letter.said.open_names:
        hint = N_("Write whom you mean as a link: {link}", link="[@NAME](ID)")
        raise SeveralFit(letter.said.open_names, hint)
    stored = await peer.private.publish(letter.content, letter.recps)
    share_files(peer.blobs, letter.said.text)
    return stored


async def folded(peer: Peer) -> None:
    """Wait until conversations and names hold what the log got last."""
    await peer.folded("contacts", "abouts")
    await peer.private.folded(ConversationsView.name)


def find_sent(peer: Peer, others: Collection[FeedId], text: str, since: int) -> MsgId | None:
    """Return the own message with this text for these people that came after a number.

    A form whose answer got lost is sent again, also after the peer was started anew.
    """
    last, people = peer.log.received(peer.id), frozenset({peer.id, *others})
    for sequence in range(last, max(since, last - SAID_LOOKED_AT_MAX), -1):
        stored = peer.log.at(peer.id, sequence)
        found = None if stored is None else read_message(peer, stored.key, people)
        if found is not None and was_typed_as(peer, peer.id, found.said.text, text):
            return found.key
    return None
