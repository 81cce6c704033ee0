"""The worker process, and its work: chaining messages, verifying some, and preparing view rows.

Run as ``python -m lichen.store.verification.worker``, it answers requests from standard input. A
request is its length (four bytes, little endian), a letter and a body; an answer is its length and
a body, in request order. The first request carries the network's HMAC key, if any, and its answer
signals readiness. The process exits at the end of its input, and so with the peer, however that
ends. It writes no file and logs nothing.
"""

import gc
import sys
from collections.abc import Callable, Sequence
from contextlib import redirect_stdout
from importlib import import_module
from typing import BinaryIO, Final

import msgspec

from lichen.feed.content import needs_immediate_check
from lichen.feed.formats import FeedFormat
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.lines import chain_lines
from lichen.feed.message import ChainedMessage, Message, as_verified
from lichen.system.signals import ignore_stop_requests

VERIFIED_ONE_IN: Final = 5
"""The worker verifies at most one signature in so many messages, and only urgent ones."""
LEFT_ONE_IN: Final = 3
"""In a file, one of so many urgent signatures is left to the writer.

It has no peers to serve meanwhile, so this balances the two processes.
"""

OBJECTS_NEW_MAX: Final = 100_000
"""The worker's threshold for the garbage collector.

Reference cycles are rare here, and looking for them as usual costs a tenth of the time.
"""

BEGIN: Final = b"B"
"""The body is the HMAC key or empty, the answer empty."""
TEXTS: Final = b"T"
"""The body is a list of texts, the answer ``Chained``."""
VERIFY: Final = b"V"
"""Body and answer are as for ``TEXTS``, but every signature is checked."""
LINES: Final = b"L"
"""The body is a block of lines, the answer ``Chained``."""
RECORDS: Final = b"R"
"""The body is a list of records of ssb-db2, the answer ``Chained``."""
PREPARE: Final = b"P"
"""Body and answer are those of ``views/preparation.py``."""
LENGTH_BYTES: Final = 4

_read_texts = msgspec.msgpack.Decoder(list[bytes]).decode
_write = msgspec.msgpack.Encoder().encode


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
        messages: list[ChainedMessage | Message | None] = [*self.messages]
        for index in self.verified:
            message = self.messages[index]
            assert message is not None, "its signature was checked"
            messages[index] = as_verified(message)
        return messages


def chain_texts(texts: Sequence[bytes], feed_format: FeedFormat) -> Chained:
    """Chain each text."""
    outcomes = map(feed_format.chain_text, texts)
    messages = [outcome if isinstance(outcome, ChainedMessage) else None for outcome in outcomes]
    return Chained(messages, _verify_some(messages, feed_format, is_file=False), {})


def verify_texts(texts: Sequence[bytes], feed_format: FeedFormat) -> Chained:
    """Chain each text, and check every signature."""
    outcomes = map(feed_format.chain_text, texts)
    messages = [outcome if isinstance(outcome, ChainedMessage) else None for outcome in outcomes]
    signed = (
        message and feed_format.is_signed(message.author, message.data) for message in messages
    )
    return Chained(messages, [index for index, is_signed in enumerate(signed) if is_signed], {})


def chain_block(block: bytes, feed_format: FeedFormat) -> Chained:
    """Chain each line of a block of lines."""
    messages, claimed = chain_lines(block, feed_format)
    return Chained(messages, _verify_some(messages, feed_format, is_file=True), claimed)


def chain_records(records: Sequence[bytes], feed_format: FeedFormat) -> Chained:
    """Chain each record of ssb-db2. That is slow, so the writer checks signatures."""
    from lichen.store.verification.bipf import message_text  # noqa: PLC0415 (rarely needed)

    outcomes = map(feed_format.chain_text, [*map(message_text, records)])
    return Chained(
        [outcome if isinstance(outcome, ChainedMessage) else None for outcome in outcomes], [], {}
    )


def _verify_some(
    messages: Sequence[ChainedMessage | None], feed_format: FeedFormat, *, is_file: bool
) -> list[int]:
    verified: list[int] = []
    due = 0
    for index, message in enumerate(messages):
        if (
            message is None
            or index < len(verified) * VERIFIED_ONE_IN
            or not needs_immediate_check(message)
        ):
            continue
        due += 1
        is_left = is_file and due % LEFT_ONE_IN == 0
        if not is_left and feed_format.is_signed(message.author, message.data):
            verified.append(index)
    return verified


def serve(requests: BinaryIO, answers: BinaryIO) -> None:
    """Answer requests until there are no more."""
    feed_format = ClassicFormat()
    work: dict[bytes, Callable[[bytes], object]] = {
        TEXTS: lambda body: chain_texts(_read_texts(body), feed_format),
        VERIFY: lambda body: verify_texts(_read_texts(body), feed_format),
        LINES: lambda body: chain_block(body, feed_format),
        RECORDS: lambda body: chain_records(_read_texts(body), feed_format),
    }
    while head := requests.read(LENGTH_BYTES):
        kind = requests.read(1)
        body = requests.read(int.from_bytes(head, "little"))
        if kind == BEGIN:
            feed_format = ClassicFormat(body or None)
            answer = b""
        elif kind == PREPARE:
            answer = import_module("lichen.store.views.preparation").answer(body)
        else:
            answer = _write(work[kind](body))
        answers.write(len(answer).to_bytes(LENGTH_BYTES, "little"))
        answers.write(answer)
        answers.flush()


if __name__ == "__main__":
    ignore_stop_requests()  # the peer decides when this process exits
    gc.set_threshold(OBJECTS_NEW_MAX)
    pipe = sys.stdout.buffer
    with redirect_stdout(sys.stderr):  # an app's view may print
        serve(sys.stdin.buffer, pipe)
