"""What follows from messages: the order of a thread, its heads and gaps, which name counts.

Thread order and heads are those of ssb-sort: a message stands after everything of the thread that
it links to, directly or through others; where that says nothing, the time of receipt decides, then
the claimed time, then the key, descending. Names are chosen as in ssb-about: what I say, else what
the subject says, else what most people say. Texts of strangers are made fit for one line of a page.
Everything here is a pure function of its arguments.
"""

import heapq
import re
from collections.abc import Collection, Container, Iterable, Iterator, Sequence
from functools import lru_cache

import msgspec

from lichen.feed.message import MsgId
from lichen.text.lines import clean_line
from lichen.text.reading import blocks_of

TITLE_CHARACTERS_MAX = 80
"""Characters of a text that stand for it as a title: one line of a page."""
TITLES_KEPT = 500
"""Titles that are kept: the same threads stand on page after page."""
TITLE_SOURCE_CHARACTERS = 2_000
"""Characters of a text that are looked through for its title."""

EXPRESSION_CHARACTERS_MAX = 32
"""Characters of a vote's expression that are kept: real ones are a word or an emoji."""

_find_id_values = re.compile(
    rb'"(%[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=\.sha256)"(?!:)(?<=[:,\[].{54})', re.DOTALL
).findall
_PICTOGRAPH = "[\u2190-\u2bff\U0001f000-\U0001faff]\ufe0f?"
_is_emoji = re.compile(
    f"{_PICTOGRAPH}(?:\u200d?{_PICTOGRAPH}){{0,9}}|\U0001f3f4[\U000e0030-\U000e007a]{{3,7}}\U000e007f"
).fullmatch
_PLAIN_LIKES = frozenset({"like", "yup", "dig", "dug", "upvote"})


class ThreadMessage(msgspec.Struct, frozen=True):
    """What the order of a thread depends on. ``links``: every message the value points at."""

    key: MsgId
    links: frozenset[MsgId]
    received_ms: float
    timestamp: float


def message_links(data: bytes) -> frozenset[MsgId]:
    """Return every message id that is a value, anywhere in a message's canonical text.

    Nothing is parsed: an id has one spelling there, a quotation mark within a text stands behind a
    backslash, and one that opens a value behind a colon, a comma or a bracket.
    """
    return frozenset(MsgId(key.decode()) for key in _find_id_values(data))


def sort_thread(messages: Iterable[ThreadMessage]) -> list[ThreadMessage]:
    """Return the messages in reading order: causes first, then by time."""
    by_key = {message.key: message for message in messages}
    ranked = sorted(by_key.values(), key=lambda message: message.key, reverse=True)
    ranked.sort(key=lambda message: (message.received_ms, message.timestamp))
    if _has_causes_first(ranked, by_key):
        return ranked  # as nearly all threads were received
    rank = {message.key: place for place, message in enumerate(ranked)}
    waiting_for = {
        message.key: {link for link in message.links if link in rank and link != message.key}
        for message in ranked
    }
    waiters: dict[MsgId, list[MsgId]] = {}
    for key, causes in waiting_for.items():
        for cause in causes:
            waiters.setdefault(cause, []).append(key)
    ready = [rank[key] for key, causes in waiting_for.items() if not causes]
    heapq.heapify(ready)
    ordered: list[ThreadMessage] = []
    while ready:
        message = ranked[heapq.heappop(ready)]
        ordered.append(message)
        for waiter in waiters.get(message.key, ()):
            waiting_for[waiter].discard(message.key)
            if not waiting_for[waiter]:
                heapq.heappush(ready, rank[waiter])
    # A circle of hashes cannot be made; if one is given all the same, nothing may get lost.
    placed = {message.key for message in ordered}
    return ordered + [message for message in ranked if message.key not in placed]


def _has_causes_first(ranked: Sequence[ThreadMessage], keys: Container[MsgId]) -> bool:
    placed: set[MsgId] = set()
    for message in ranked:
        placed.add(message.key)
        if any(link not in placed and link in keys for link in message.links):
            return False
    return True


def heads(messages: Collection[ThreadMessage]) -> list[MsgId]:
    """Return the messages that no other of the thread links to, sorted by key."""
    linked = {link for message in messages for link in message.links if link != message.key}
    return sorted({message.key for message in messages} - linked)


def roots(messages: Collection[ThreadMessage]) -> list[MsgId]:
    """Return the messages that link to no other of the thread, in reading order."""
    keys = {message.key for message in messages}
    return [
        message.key
        for message in sort_thread(messages)
        if not (message.links - {message.key}) & keys
    ]


@lru_cache(maxsize=TITLES_KEPT)
def first_words(text: str) -> str:
    """Return the first line of a Markdown text that says anything, without its marks, shortened."""
    for line in _lines_of(text[:TITLE_SOURCE_CHARACTERS]):
        words = clean_line(line, 8 * TITLE_CHARACTERS_MAX)
        if any(sign.isalnum() for sign in words):
            if len(words) <= TITLE_CHARACTERS_MAX:
                return words
            cut = words[:TITLE_CHARACTERS_MAX]
            return f"{cut.rpartition(' ')[0] or cut}…"
    return ""


def _lines_of(text: str) -> Iterator[str]:
    for block in blocks_of(text):
        yield from block.splitlines()


def clean_expression(text: str) -> str:
    """Return a vote's expression as one short line.

    Emoji stay whole: Python counts flags of regions, and emoji newer than itself, as unprintable.
    """
    return text if _is_emoji(text) else clean_line(text, EXPRESSION_CHARACTERS_MAX)


def plain_expression(expression: str) -> str:
    """Return a vote's expression, empty for the words by which clients mean a plain like."""
    cleaned = clean_expression(expression)
    return "" if cleaned.casefold() in _PLAIN_LIKES else cleaned
