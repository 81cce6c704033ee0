"""The rule of what is hidden: pure functions of the owner's choices and of public blocks.

The owner's own word comes first: a block or a mute hides; a follow or "always show" keeps others
from hiding. Then come subscribed lists, then the threshold. Blocks by anybody else have no effect.
"""

import re
import unicodedata
from collections.abc import Iterable, Mapping, Sequence

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.people.hiding.choices import Choices
from lichen.text.references import without_references
from lichen.words import Words

BLOCK, MUTE, LIST, CIRCLE, WORD, THREAD = "block", "mute", "list", "circle", "word", "thread"
THRESHOLDS = ((50, 8), (15, 4), (0, 3))
"""Pairs of a minimum number of follows and the blocks among them that hide somebody."""
NAMED_MAX = 3
"""People that the sentence of a cause names."""
_TEXTS = ("text", "title", "summary", "contentWarning")
_UNSPACED = "\u0e00-\u109f\u1780-\u17ff\u2e80-\ud7ff"
"""Scripts in which spaces do not mark words: Thai to Myanmar, Khmer, Chinese, Japanese, Korean."""
_LETTER = rf"[^\W_{_UNSPACED}]"


class Cause(msgspec.Struct, frozen=True):
    """Why something is hidden. ``feed``: the hidden person, if any. ``by``: whose blocks."""

    kind: str
    feed: FeedId | None = None
    by: tuple[FeedId, ...] = ()

    @property
    def named(self) -> tuple[FeedId, ...]:
        """Return the people that the sentence names."""
        return self.by[:NAMED_MAX]

    def sentence(self, words: Words) -> str:
        """Return the cause in words, with ``{people}`` still to be filled in."""
        return {
            BLOCK: words.gettext("Blocked by you."),
            MUTE: words.gettext("Muted by you."),
            LIST: words.gettext("On the block list of {people}."),
            CIRCLE: words.gettext("Blocked by people you follow, among them {people}."),
            WORD: words.gettext("Has a word that you muted."),
            THREAD: words.gettext("You muted this thread."),
        }[self.kind]


def threshold(followed: int) -> int:
    """Return how many blocks by followed people hide somebody."""
    return next(needed for least, needed in THRESHOLDS if followed >= least)


def hidden_people(
    viewer: FeedId,
    follows: frozenset[FeedId],
    choices: Choices,
    blockers: Mapping[FeedId, Sequence[FeedId]],
) -> dict[FeedId, Cause]:
    """Return who is hidden apart from own blocks. ``blockers`` maps people to who blocks them."""
    needed, causes = threshold(len(follows)), {}
    for feed, others in blockers.items():
        if feed in follows or feed in choices.shown:
            continue
        if listing := choices.lists.intersection(others):
            causes[feed] = Cause(LIST, feed, tuple(sorted(listing)))
        elif choices.uses_threshold and len(near := follows.intersection(others)) >= needed:
            causes[feed] = Cause(CIRCLE, feed, tuple(sorted(near)))
    causes |= {feed: Cause(MUTE, feed) for feed in choices.people}
    causes.pop(viewer, None)
    return causes


def plain_words(text: str) -> str:
    """Normalize a text for matching muted words: no case, single spaces."""
    return " ".join(unicodedata.normalize("NFKC", text).casefold().replace("\u2019", "'").split())


def has_word(content: Mapping[str, JsonValue], muted: Iterable[str]) -> bool:
    """Return whether a content has one of these words or phrases, not as part of a longer word.

    An id is matched only as a whole, because its letters spell words by chance.
    """
    texts = [text for text in map(content.get, _TEXTS) if isinstance(text, str)]
    if isinstance(channel := content.get("channel"), str):
        texts.append(f"#{channel}")
    text = "\n".join(map(plain_words, texts))
    return any(word in text and _stands_in(word, text) for word in muted)


def _stands_in(word: str, text: str) -> bool:
    has_id = without_references(word) != word
    return re.search(_as_whole(word), text if has_id else without_references(text)) is not None


def _as_whole(word: str) -> str:
    before = f"(?<!{_LETTER})" if re.match(_LETTER, word[0]) else ""
    after = f"(?!{_LETTER})" if re.match(_LETTER, word[-1]) else ""
    return before + re.escape(word) + after
