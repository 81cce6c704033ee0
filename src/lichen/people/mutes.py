"""Mutes and block lists: the owner's choices, and the pure rules for what they hide.

A *mute* hides a person, a thread or a word from the owner, in private and possibly for a limited
time. A *block list* is the public blocks of somebody to whom the owner has subscribed. The
*threshold* hides those whom enough of the owner's follows block. ``network.py`` applies all this.

The owner's decisions come first: a block or a mute hides, and a follow or "always show" overrides
the blocks of others. Then come subscribed lists, then the threshold. Blocks by anybody else have no
effect.

The choices are stored as private *facts*: values with a kind and a name, in messages to oneself.
Other programs can write those too, so a value of the wrong type counts as absent.
"""

import math
import re
import unicodedata
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.foreign import authors_of
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.text.lines import clean_line
from lichen.text.references import without_references
from lichen.words import Words

# The kinds of facts. A fact's name is the feed id, word, thread id or setting that it is about.
PERSON_FACT = "moderation-person"
WORD_FACT = "moderation-word"
THREAD_FACT = "activity-thread"
"""Also records that a thread is followed, so that none is both followed and muted."""
LIST_FACT = "moderation-list"
SHOWN_FACT = "moderation-shown"
"""The choice "always show", which exempts a person from the blocks of others."""
SETTING_FACT = "moderation-setting"
MUTED = "muted"
"""The ``state`` in the value of a mute."""
THRESHOLD = "threshold"
"""The name of the ``SETTING_FACT`` whose value False turns the threshold off."""
REASON_CHARACTERS_MAX = 300
"""Characters of a reason: a few sentences."""
UNTIL_MS_MAX = 33e12
"""A later end (after the year 3000) counts as none: no page could format its date."""

# The kinds of ``Cause``.
BLOCK = "block"
MUTE = "mute"
LIST = "list"
NETWORK = "circle"
"""Hidden by the threshold. The value has nothing to do with circles."""
WORD = "word"
THREAD = "thread"

THRESHOLDS = ((50, 8), (15, 4), (0, 3))
"""Pairs of a minimum number of follows and the blocks among them that hide somebody.

The first pair that fits applies: with 15 to 49 follows, it takes four blocks.
"""
NAMED_MAX = 3
"""The most people that the sentence of a cause names."""
_TEXTS = ("text", "title", "summary", "description", "contentWarning")
"""The fields of a content in which muted words are searched."""
_UNSPACED = "\u0e00-\u109f\u1780-\u17ff\u2e80-\ud7ff"
"""Scripts in which spaces do not mark words: Thai to Myanmar, Khmer, Chinese, Japanese, Korean."""
_LETTER = rf"[^\W_{_UNSPACED}]"
"""A letter or digit of a script that has spaces between words."""


class Mute(msgspec.Struct, frozen=True):
    """Why something is muted, and until when; None is forever."""

    reason: str = ""
    until_ms: float | None = None


class Choices(msgspec.Struct, frozen=True):
    """The owner's current moderation choices: the muted people, threads and words, and more.

    ``lists``: whose public blocks the owner adopts. ``shown``: who is exempt from the blocks of
    others. ``ends_ms``: when the next mute expires, so that the choices must be read again.
    """

    people: Mapping[FeedId, Mute] = {}
    threads: Mapping[MsgId, Mute] = {}
    words: Mapping[str, Mute] = {}
    lists: frozenset[FeedId] = frozenset()
    shown: frozenset[FeedId] = frozenset()
    uses_threshold: bool = True
    ends_ms: float = math.inf


def parse_choices(facts_of: Callable[[str], Mapping[str, JsonValue]], now_ms: float) -> Choices:
    """Read the choices from the facts that ``facts_of`` returns for each kind."""

    def mutes(kind: str) -> Iterator[tuple[str, Mute]]:
        for name, value in facts_of(kind).items():
            if (mute := parse_mute(value, now_ms)) is not None:
                yield name, mute

    people = {name: mute for name, mute in mutes(PERSON_FACT) if is_feed_id(name)}
    threads = {name: mute for name, mute in mutes(THREAD_FACT) if is_msg_id(name)}
    words = {name: mute for name, mute in mutes(WORD_FACT) if name.strip()}
    ends = (mute.until_ms for mute in (*people.values(), *threads.values(), *words.values()))
    return Choices(
        people=people,
        threads=threads,
        words=words,
        lists=frozenset(filter(is_feed_id, facts_of(LIST_FACT))),
        shown=frozenset(filter(is_feed_id, facts_of(SHOWN_FACT))),
        uses_threshold=facts_of(SETTING_FACT).get(THRESHOLD) is not False,
        ends_ms=min(filter(None, ends), default=math.inf),
    )


def parse_mute(value: JsonValue, now_ms: float) -> Mute | None:
    """Return the mute in a fact; None if there is none or it has expired."""
    if not isinstance(value, dict) or value.get("state") != MUTED:
        return None
    until = value.get("until")
    if not isinstance(until, int | float) or until > UNTIL_MS_MAX:
        return Mute(reason_in(value))
    return Mute(reason_in(value), until) if until > now_ms else None


def encode_mute(mute: Mute, now_ms: float) -> JsonValue:
    """Return the value of the fact for a mute."""
    return {"state": MUTED, "since": now_ms, "until": mute.until_ms, "reason": mute.reason}


def reason_in(content: JsonValue) -> str:
    """Return the reason that a mute or a contact message gives, as one line."""
    reason = content.get("reason") if isinstance(content, dict) else None
    return clean_line(reason, REASON_CHARACTERS_MAX) if isinstance(reason, str) else ""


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
            NETWORK: words.gettext("Blocked by people you follow, among them {people}."),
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
    """Return who is hidden apart from own blocks. ``blockers`` maps people to who blocks them.

    A mute hides even a followed person, and replaces any other cause. The viewer is never hidden.
    """
    needed = threshold(len(follows))
    causes = {}
    for feed, others in blockers.items():
        if feed in follows or feed in choices.shown:
            continue
        if list_owners := choices.lists.intersection(others):
            causes[feed] = Cause(LIST, feed, tuple(sorted(list_owners)))
        elif (
            choices.uses_threshold
            and len(followed_blockers := follows.intersection(others)) >= needed
        ):
            causes[feed] = Cause(NETWORK, feed, tuple(sorted(followed_blockers)))
    causes |= {feed: Cause(MUTE, feed) for feed in choices.people}
    causes.pop(viewer, None)
    return causes


def plain_words(text: str) -> str:
    """Normalise a text for matching muted words: no case, single spaces."""
    return " ".join(unicodedata.normalize("NFKC", text).casefold().replace("\u2019", "'").split())


def has_word(content: Mapping[str, JsonValue], muted: Iterable[str]) -> bool:
    """Return whether a content has one of these words or phrases, not as part of a longer word.

    ``muted`` must be normalised by ``plain_words``. The authors of a book and the channel count
    too. An id is matched only as a whole, because its letters can spell words by accident.
    """
    texts = [text for text in map(content.get, _TEXTS) if isinstance(text, str)]
    texts += authors_of(content)
    if isinstance(channel := content.get("channel"), str):
        texts.append(f"#{channel}")
    text = "\n".join(map(plain_words, texts))
    # The cheap test comes first, and rules out most words.
    return any(word in text and _occurs_in(word, text) for word in muted)


def _occurs_in(word: str, text: str) -> bool:
    """Search a text for a whole word. Ids in the text count only if the word has one too."""
    has_id = without_references(word) != word
    return (
        re.search(_whole_word_pattern(word), text if has_id else without_references(text))
        is not None
    )


def _whole_word_pattern(word: str) -> str:
    """Return a pattern that matches a word, but not within a longer one.

    An end of the word that is no ``_LETTER``, such as "#" or a Chinese character, needs no
    boundary.
    """
    before = f"(?<!{_LETTER})" if re.match(_LETTER, word[0]) else ""
    after = f"(?!{_LETTER})" if re.match(_LETTER, word[-1]) else ""
    return before + re.escape(word) + after
