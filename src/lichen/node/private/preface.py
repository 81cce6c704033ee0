"""What precedes the owner's next message to a group: a key switch, introductions and ``reads``.

A *switch* moves the own feed to the group's new key. An *introduction* tells a circle of the
owner's host or name, and ``reads`` says which formats this peer understands. ``GroupKeys`` collects
those that are due, and together they are the *preface*.

The owner does not know of these messages. If one could be the newest in the feed, then after a
restore the owner would recognise their last message although some are missing, write on, and so
fork the feed. So the preface is signed in one transaction with the message that follows, or not at
all.
"""

from collections.abc import Sequence
from functools import partial

from lichen.feed.formats.sealing import Letter, OwnContent, Sequel
from lichen.feed.message import Message
from lichen.node.errors import ApiError, from_store_error
from lichen.node.runtime.context import Publisher
from lichen.store.errors import ContentRefused


async def publish_after(
    publisher: Publisher, preface: Sequence[Letter], contents: Sequence[OwnContent]
) -> list[Message]:
    """Publish a preface and contents, or nothing. Raises ApiError.

    The caller does not see the preface. It is left out of the returned messages, and out of what a
    ``Sequel`` gets: a function that makes a content from the messages signed before it.
    """
    preface_length = len(preface)
    following = [
        partial(_call_without_preface, preface_length, content) if callable(content) else content
        for content in contents
    ]
    try:
        messages = await publisher.publish_sealed([*preface, *following])
    except ApiError as error:
        cause = error.__cause__
        # A refusal names a content by its index, which must count from the caller's first. One that
        # concerns the preface itself is raised unchanged.
        if isinstance(cause, ContentRefused) and 0 < preface_length <= cause.index:
            refusal = ContentRefused(cause.index - preface_length, cause.words, cause.excess)
            raise from_store_error(refusal) from refusal
        raise
    return messages[preface_length:]


def _call_without_preface(
    preface_length: int, sequel: Sequel[bytes | Letter], signed: Sequence[Message]
) -> bytes | Letter:
    return sequel(signed[preface_length:])
