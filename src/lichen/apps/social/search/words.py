"""Turns messages and typed queries into the words of the search index, both in the same way.

``view.py`` indexes ``indexed_text`` and ``facets_of`` of each message with SQLite's FTS5, and
``query.py`` looks for ``searched_texts`` and the same facets. So a change here needs a new
``version`` of those views.

FTS5's unicode61 tokenizer splits a text at everything but letters, marks and digits. Before that,
``text.search_keys`` *folds* case, accents and letter variants. A text with a second *spelling*,
such as ``mueller`` beside ``muller``, is indexed in both, one after the other, so that phrases are
found in either. Its joined words, such as ``wifi`` for ``Wi-Fi``, follow. In scripts without spaces
each character becomes a word, so that part of a Japanese sentence is found as a phrase. Ids are not
indexed, because an id leads directly to its page.

A *facet* is a property of a message, such as its author, type or channel. It is indexed as a word
that nobody can type or write: it starts with a private-use character, which is removed from every
text. One letter for its kind follows, and then any value in hex, which the tokenizer leaves whole.
"""

import hashlib
import re
import unicodedata
from collections.abc import Iterable, Mapping, Sequence
from functools import cache, lru_cache
from typing import NamedTuple

from lichen.feed.canonical import JsonValue
from lichen.feed.foreign import authors_of, is_meant_private
from lichen.feed.message import FeedId
from lichen.feed.refs import feed_key_bytes, is_feed_id, is_msg_id
from lichen.feed.threads import parse_mentions
from lichen.sdk import link_of
from lichen.text.references import channels_meant, without_references
from lichen.text.search_keys import spellings, typed_spellings

TOKENIZER = "unicode61 remove_diacritics 0 categories 'L* M* N* Co'"
"""The FTS5 tokenizer. Words consist of letters, marks, digits and (for facets) private use.

It keeps diacritics, since the text is folded already.
"""
TEXT_MEMBERS = (
    "title",
    "name",
    "subject",
    "summary",
    "text",
    "body",
    "description",
    "commits",
    "contentWarning",
    "channel",
)
"""The members of a message's content that are indexed, whatever its type."""
FACETS_OF_A_KIND_MAX = 20
"""The most channels, and the most mentions, indexed for one message: more than is ever meant."""

_FACET_PREFIX = "\ue000"
_IMAGE = re.compile(r"!\[[^\[\]]*\]\(&")
"""Matches the Markdown for a picture that is a blob, whose id starts with ``&``."""
_FILE = re.compile(r"(?<!\\)(!?)\[(audio:|video:)?(?:\\.|[^\[\]\\])*\]\(&[^()\s]{1,200}\)")
"""Matches a Markdown link to a blob. Group 1 is the ``!`` of embedded media.

Group 2 is the prefix by which its label marks a sound or a video.
"""
_BETWEEN_SPELLINGS = f" {_FACET_PREFIX} "
"""A word that nobody can type, so that no phrase runs from one spelling into the next."""
_DENSE_CHARACTER = (
    "([\u0e00-\u0eff\u1000-\u109f\u1780-\u17ff\u3040-\u30ff\u31f0-\u31ff\u3400-\u9fff\uac00-\ud7a3"
    "\uf900-\ufaff\U00020000-\U0003ffff])"
)
"""Matches a character of Thai, Lao, Burmese, Khmer, Japanese, Chinese or Korean."""


class LinkedFile(NamedTuple):
    """The link to a file in a text."""

    markdown: str
    is_photo: bool


def fold_text(text: str) -> str:
    """Return the spellings of a text, as the tokenizer gets them."""
    return _BETWEEN_SPELLINGS.join(map(_as_words, spellings(text)))


def searched_texts(text: str) -> list[str]:
    """Return the spellings of typed words that are searched for; none if they contain no token."""
    # A quotation mark would end FTS5's string, and NUL its input; neither is part of a word.
    texts = (
        _as_words(spelling).replace('"', " ").replace("\0", " ")
        for spelling in typed_spellings(without_references(text))
    )
    return [" ".join(spelling.split()) for spelling in texts if has_tokens(spelling)]


def texts_of(content: Mapping[str, JsonValue], members: Sequence[str]) -> list[str]:
    """Return the texts in these members of a content.

    Whatever ``members`` says, also return the titles of a push's commits, a gathering's location, a
    book's authors and a poll's choices.
    """
    texts = [value for key in members if isinstance(value := content.get(key), str) and value]
    if isinstance(commits := content.get("commits"), list):
        titles = (commit.get("title") for commit in commits if isinstance(commit, dict))
        texts += [title for title in titles if isinstance(title, str)]
    if (
        isinstance(location := content.get("location"), str)
        and location
        and _is_about_thing(content)
    ):
        texts.append(location)
    if "authors" in content:
        texts += authors_of(content)
    details = content.get("details")
    if isinstance(details, dict) and isinstance(choices := details.get("choices"), list):
        texts += [choice for choice in choices if isinstance(choice, str)]
    return texts


def _is_about_thing(content: Mapping[str, JsonValue]) -> bool:
    """Return whether a content may have the fields of a gathering, and not those of a person."""
    return content.get("type") == "gathering" or is_msg_id(content.get("about"))


def indexed_text(content: Mapping[str, JsonValue]) -> str:
    """Return the text to index for a content; empty if it has none."""
    # Another app, Oasis, marks messages as private without encrypting them.
    texts = [] if is_meant_private(content) else texts_of(content, TEXT_MEMBERS)
    # A channel name alone is usually just a subscription, and people's names have their own index.
    # But the only text of an ``about`` may also be a description, or a gathering's title or place.
    if len(texts) == 1 and (texts[0] is content.get("channel") or content.get("type") == "about"):
        has_gathering_field = _is_about_thing(content) and (
            "title" in content or "location" in content
        )
        if not has_gathering_field and not content.get("description"):
            texts = []
    return fold_text(without_references("\n".join(texts)))


def facets_of(feed: FeedId, content: Mapping[str, JsonValue]) -> list[str]:
    """Return the facets of a message by ``feed``, as words. Hashtags count as channels."""
    kind = content.get("type")
    facets = [author_facet(feed), type_facet(kind if isinstance(kind, str) else "")]
    if content.get("root") is not None and link_of(content["root"]) is not None:
        facets.append(REPLY)
    text = content.get("text")
    if isinstance(text, str) and _IMAGE.search(text):
        facets.append(IMAGE)
    channel = content.get("channel")
    mentions = content.get("mentions")
    if not (channel or mentions):
        return facets
    links = [mention.link for mention in parse_mentions(mentions)]
    tags = (link for link in links if link.startswith("#"))
    channels = channels_meant(channel if isinstance(channel, str) else None, tags)
    people = set(filter(is_feed_id, links))
    facets += [channel_facet(name) for name in sorted(channels)[:FACETS_OF_A_KIND_MAX]]
    facets += [mention_facet(person) for person in sorted(people)[:FACETS_OF_A_KIND_MAX]]
    return facets


def linked_files(text: str) -> list[LinkedFile]:
    """Return the files that a text links, each once.

    This uses a regular expression, because the Markdown parser would be too slow for indexing.
    """
    files = (
        LinkedFile(markdown=link[0], is_photo=bool(link[1]) and not link[2])
        for link in _FILE.finditer(text)
    )
    return [*dict.fromkeys(files)]


def chat_facet(readers: Iterable[str]) -> str:
    """Return the facet for a private chat's messages, given its group's id or all of its people."""
    listed = " ".join(sorted({*readers})).encode("utf-8", "surrogatepass")
    return f"{_FACET_PREFIX}w{hashlib.sha256(listed).digest()[:16].hex()}"


@lru_cache(maxsize=20_000)
def author_facet(feed: FeedId) -> str:
    """Return the facet for a feed's messages; half of the key is enough to identify it."""
    return f"{_FACET_PREFIX}a{feed_key_bytes(feed)[:16].hex()}"


@lru_cache(maxsize=20_000)
def mention_facet(feed: FeedId) -> str:
    """Return the facet for messages that mention a feed."""
    return f"{_FACET_PREFIX}m{feed_key_bytes(feed)[:16].hex()}"


@lru_cache(maxsize=5_000)
def channel_facet(channel: str) -> str:
    """Return the facet for messages in a channel, given its normalized name."""
    return f"{_FACET_PREFIX}c{channel.encode('utf-8', 'surrogatepass').hex()}"


@lru_cache(maxsize=1_000)
def type_facet(kind: str) -> str:
    """Return the facet for messages of a type."""
    return f"{_FACET_PREFIX}t{kind.encode('utf-8', 'surrogatepass').hex()}"


REPLY = f"{_FACET_PREFIX}r"
"""The facet for replies."""
IMAGE = f"{_FACET_PREFIX}i"
"""The facet for messages with a picture."""
PHOTO = f"{_FACET_PREFIX}p"
"""The facet for a private chat's posts that have a photo."""
OTHER_FILE = f"{_FACET_PREFIX}f"
"""The facet for a private chat's posts that have any other file."""


def has_tokens(text: str) -> bool:
    """Return whether a folded text has a letter, a mark or a digit, and so any word."""
    return any(unicodedata.category(char)[0] in "LMN" for char in text)


def is_dense(text: str) -> bool:
    """Return whether a text uses a script in which one character is a syllable or a word."""
    return not text.isascii() and _dense_character_pattern().search(text) is not None


def named_text(content: Mapping[str, JsonValue]) -> str:
    """Return the folded name that an ``about`` content gives; empty for anything else."""
    name = content.get("name") if content.get("type") == "about" else None
    return fold_text(name) if isinstance(name, str) else ""


@cache
def _dense_character_pattern() -> re.Pattern[str]:
    return re.compile(_DENSE_CHARACTER)  # takes 5 ms, so not at import time


def _as_words(spelling: str) -> str:
    """Return a spelling with spaces around each syllable of a script that has none."""
    if spelling.isascii():
        return spelling
    # A spelling has Korean and Japanese syllables taken apart, so put them together. Removing the
    # prefix keeps an author from forging a facet.
    composed = unicodedata.normalize("NFC", spelling).replace(_FACET_PREFIX, " ")
    # Splitting and joining takes half the time of substituting spaces around each character.
    return " ".join(_dense_character_pattern().split(composed))
