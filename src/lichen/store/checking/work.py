"""The worker process, and its work: chaining messages and verifying some signatures."""

from collections.abc import Sequence
from typing import Final

import msgspec

from lichen.feed.content import is_due
from lichen.feed.formats import FeedFormat
from lichen.feed.lines import chain_lines
from lichen.feed.message import ChainedMessage, Message, as_verified

VERIFIED_ONE_IN: Final = 5
"""The worker verifies at most one signature in so many messages, and only urgent ones."""
LEFT_ONE_IN: Final = 3
"""In a file, one of so many urgent signatures is left to the writer.

It has no peers to serve meanwhile, so this balances the two processes.
"""


class Chained(msgspec.Struct, array_like=True):
    """The results for some texts, each checked on its own.

    ``messages`` has None for a text that was rejected or blank; the caller finds the reason.
    ``verified`` lists the indexes of verified messages. ``claimed`` maps indexes to the ids that a
    file claims wrongly.
    """

    messages: list[ChainedMessage | None]
    verified: list[int]
    claimed: dict[int, str]

    def found(self) -> list[ChainedMessage | Message | None]:
        """Return the messages, the verified ones as ``Message``."""
        found: list[ChainedMessage | Message | None] = [*self.messages]
        for place in self.verified:
            message = self.messages[place]
            assert message is not None, "its signature was checked"
            found[place] = as_verified(message)
        return found


def chain_texts(texts: Sequence[bytes], feed_format: FeedFormat) -> Chained:
    """Chain each text."""
    found = map(feed_format.chain_text, texts)
    messages = [each if isinstance(each, ChainedMessage) else None for each in found]
    return Chained(messages, _verify_some(messages, feed_format, is_file=False), {})


def verify_texts(texts: Sequence[bytes], feed_format: FeedFormat) -> Chained:
    """Chain each text, and check every signature."""
    found = map(feed_format.chain_text, texts)
    messages = [each if isinstance(each, ChainedMessage) else None for each in found]
    signed = (each and feed_format.is_signed(each.author, each.data) for each in messages)
    return Chained(messages, [place for place, holds in enumerate(signed) if holds], {})


def chain_block(block: bytes, feed_format: FeedFormat) -> Chained:
    """Chain each line of a block of lines."""
    messages, claimed = chain_lines(block, feed_format)
    return Chained(messages, _verify_some(messages, feed_format, is_file=True), claimed)


def chain_records(records: Sequence[bytes], feed_format: FeedFormat) -> Chained:
    """Chain each record of ssb-db2. That is slow, so the writer checks signatures."""
    from lichen.store.checking.bipf import message_text  # noqa: PLC0415 (rarely needed)

    found = map(feed_format.chain_text, [*map(message_text, records)])
    return Chained([each if isinstance(each, ChainedMessage) else None for each in found], [], {})


def _verify_some(
    messages: Sequence[ChainedMessage | None], feed_format: FeedFormat, *, is_file: bool
) -> list[int]:
    verified: list[int] = []
    due = 0
    for place, message in enumerate(messages):
        if message is None or place < len(verified) * VERIFIED_ONE_IN or not is_due(message):
            continue
        due += 1
        is_left = is_file and due % LEFT_ONE_IN == 0
        if not is_left and feed_format.is_signed(message.author, message.data):
            verified.append(place)
    return verified
