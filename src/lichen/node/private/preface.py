"""What precedes the owner's next message to a group: a key switch, introductions and ``reads``.

The owner does not know of them. If they could be the newest in the feed, then after a restore the
owner would recognise their last message although some are missing. So they are signed in one
transaction with the message that follows, or not at all.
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

    The result, the contents that depend on earlier ones, and errors all leave the preface out.
    """
    count = len(preface)
    following = [partial(_after, count, each) if callable(each) else each for each in contents]
    try:
        made = await publisher.publish_sealed([*preface, *following])
    except ApiError as error:
        cause = error.__cause__
        if isinstance(cause, ContentRefused) and 0 < count <= cause.index:
            refusal = ContentRefused(cause.index - count, cause.words, cause.excess)
            raise from_store_error(refusal) from refusal
        raise
    return made[count:]


def _after(count: int, sequel: Sequel[bytes | Letter], made: Sequence[Message]) -> bytes | Letter:
    return sequel(made[count:])
