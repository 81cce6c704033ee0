"""References in posts: people, messages, blobs, channels and web links.

They are written as in JavaScript clients: ids in sigil form, ``ssb:`` URIs and ``#channel`` tags. A
tag holds letters and marks of any script, and characters that join words. It ends at white space, a
bracket, a quotation mark, or punctuation that ends a sentence or clause, where ssb-mentions would
continue. It may start the text or follow white space, an opening bracket, quote or emphasis, or
non-ASCII punctuation, which often has no space after it. Only ``http:``, ``https:`` and ``mailto:``
are web links; ``javascript:``, ``data:`` and local paths are not.
"""

import re
import unicodedata
from collections.abc import Iterable, Iterator
from functools import cache
from typing import Protocol
from urllib.parse import unquote

import msgspec

from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import (
    KEY_PATTERN,
    SPACE,
    RefError,
    is_blob_id,
    is_feed_id,
    is_msg_id,
    normalize_channel,
    parse_link,
)
from lichen.feed.uris import from_uri

TEXT_CHARACTERS_MAX = 8192
"""No message is longer; a longer text is treated as plain text."""
URI = (
    r"(?<![A-Za-z0-9])ssb:(?://)?(?:feed|message|blob)[:/][a-z0-9-]+[:/][A-Za-z0-9_-]{43}=?"
    r"(?![A-Za-z0-9_-])"
)
"""A URI of something that has a page here."""
_KEY = r"[A-Za-z0-9+/]{43}="
_ID = re.compile(
    rf"[@%&][A-Za-z0-9+/%]{{43,132}}(?:=|%3[Dd])\.\w+(?:\?[\w=%+/.&-]*)?|{URI}(?:%3[Dd])?"
)
"""An id in any spelling, with the key that may follow it."""
_ASCII_ENDINGS = ",.:;?!()[]<>\"'`^"
_IN_WORDS = (
    "\u00b7\u2027\u30fb\uff65"  # middle dots
    "\u058a\u05be\u2010\u2011\u30a0\uff0d"  # hyphens
    "\u05f3\u05f4\u0f0b\u0f0c"  # Hebrew geresh and gershayim, Tibetan syllable marks
    "\uff06\uff0f\uff3f"  # & / _ in full width
)
"""Non-ASCII punctuation that occurs within words, and so does not end a tag."""
_JOINING = r"(?<=\w)\u2019(?=[^\W\d_])"
"""A typographic apostrophe between letters does not end a tag either."""
_PUNCTUATION_END = 0x1F000
"""Unicode has no punctuation from here on."""
_match_key = re.compile(KEY_PATTERN).fullmatch
_SIGN = re.compile("[@%&#:]")
_FOREIGN = re.compile(r"(?:https?://|mailto:)[^\s]", re.IGNORECASE)
SHORT_CHARACTERS = 7
"""The sigil and six characters of the key: how an id without a name is shown."""


class Links(Protocol):
    """Gives the local path of what a text refers to."""

    def feed(self, feed: FeedId, /) -> str:
        """Return the path of a person's page."""

    def message(self, key: MsgId, /) -> str:
        """Return the path of a message's page."""

    def blob(self, blob: BlobId, unbox: str = "", /) -> str:
        """Return the path of a blob's bytes; ``unbox`` is the key of one that is boxed."""

    def channel(self, name: str, /) -> str:
        """Return the path of a channel's page; the name has no ``#``."""


class Target(msgspec.Struct, frozen=True):
    """Where a link leads. ``kind`` is feed, message, blob, channel or foreign."""

    kind: str
    to: str
    """An id, the name of a channel, or an address of the web."""
    unbox: str = ""
    """The key that opens a blob, in base64, if the link has one."""

    def path(self, links: Links) -> str:
        """Return the value for ``href``."""
        if is_feed_id(self.to):
            return links.feed(self.to)
        if is_msg_id(self.to):
            return links.message(self.to)
        if is_blob_id(self.to):
            return links.blob(self.to, self.unbox)
        return links.channel(self.to) if self.kind == "channel" else self.to

    def short(self) -> str:
        """Return the target as a text that fits into a line."""
        if self.kind in {"channel", "foreign"}:
            return f"#{self.to}" if self.kind == "channel" else self.to
        return f"{self.to[:SHORT_CHARACTERS]}…"


def parse_target(href: str) -> Target | None:
    """Parse a link target; None if it must not be a link."""
    if href.startswith(("@", "%", "&")):
        return _parse_sigil(href)
    if href.startswith("ssb:"):
        try:
            return _target_of(from_uri(href))
        except RefError:
            return None
    if href.startswith("#"):
        name = normalize_channel(href)
        return Target("channel", name) if name is not None else None
    return Target("foreign", href) if _FOREIGN.match(href) else None


def find_references(text: str) -> Iterator[tuple[str, Target | None]]:
    """Split a text into pieces: plain ones, and bare references with where they lead."""
    end = 0
    for match in _references(text.isascii()).finditer(text) if _SIGN.search(text) else ():
        target = parse_target(match.group())
        if target is None:
            continue
        if match.start() > end:
            yield text[end : match.start()], None
        yield match.group(), target
        end = match.end()
    if end < len(text):
        yield text[end:], None


def without_references(text: str) -> str:
    """Return a text without the ids in it: their letters are no words."""
    return _ID.sub(" ", text) if "=." in text or "%" in text or "ssb:" in text else text


def channel_meant(text: str) -> str | None:
    """Return a normalized channel without punctuation at its end; None if it cannot be one."""
    name = normalize_channel(text)
    return name and (name.rstrip(_endings(name.isascii())) or name)


def channels_meant(channel: str | None, tags: Iterable[str]) -> list[str]:
    """Return the normalized channels of a message that names a channel and mentions tags.

    Other programs sign a tag with the punctuation behind it: ``#bread:`` means ``bread``.
    """
    names = [normalize_channel(channel), channel_meant(channel)] if channel else []
    names += map(_before_ending, filter(None, map(normalize_channel, tags)))
    return list(dict.fromkeys(filter(None, names)))


def _before_ending(name: str) -> str:
    return _ending(name.isascii()).split(name, 1)[0]


@cache
def _ending(is_ascii: bool) -> re.Pattern[str]:
    return re.compile(f"(?!{_JOINING})[{re.escape(_endings(is_ascii))}]")


@cache
def _endings(is_ascii: bool) -> str:
    """Return the characters that end a tag. Finding the non-ASCII ones takes 20 ms."""
    if is_ascii:
        return _ASCII_ENDINGS
    signs = map(chr, range(0x80, _PUNCTUATION_END))
    punctuation = (sign for sign in signs if unicodedata.category(sign)[0] == "P")
    # U+22EF is a mathematical sign, but also the ellipsis of Chinese.
    return (
        _ASCII_ENDINGS + "\u22ef" + "".join(sign for sign in punctuation if sign not in _IN_WORDS)
    )


@cache
def _references(is_ascii: bool) -> re.Pattern[str]:
    endings = _endings(is_ascii)
    return re.compile(
        rf"(?<![A-Za-z0-9+/=&@%])(?:@{_KEY}\.ed25519|[%&]{_KEY}\.sha256)(?![A-Za-z0-9])"
        r"(?:\?unbox=[A-Za-z0-9+/]+={0,2}(?:\.boxs)?)?"
        rf"|{URI}"
        # A name has two UTF-16 units at least, and begins with no digit: "#1" counts something.
        rf"|(?<![^{SPACE}(\[\"'<>{endings.removeprefix(_ASCII_ENDINGS)}])#(?![0-9])"
        rf"(?:(?:[^{SPACE}{re.escape(endings)}]|{_JOINING}){{2,}}|[\U00010000-\U0010ffff])"
    )


def _parse_sigil(href: str) -> Target | None:
    # Some clients escape the percent sign of a message id, as a URL would want it.
    link = parse_link(href) or parse_link(unquote(href))
    if link is None:
        return None
    is_boxed = link.target.startswith("&") and _match_key(link.unbox or "") is not None
    return _target_of(link.target, (link.unbox or "") if is_boxed else "")


def _target_of(ref: str, unbox: str = "") -> Target:
    return Target({"@": "feed", "%": "message", "&": "blob"}[ref[0]], ref, unbox)
