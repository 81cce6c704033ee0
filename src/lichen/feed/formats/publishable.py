"""Checks on own content before it is signed, which cannot be undone.

Content that the network would read differently than intended is refused. A content with ``recps``
is encrypted or not published, never sent in clear. A lone surrogate is refused because peers with
the older validator pass it on, while ssb-validate2 rejects the feed from there on.

``recps`` follows ssb-db (autobox): a single id counts as a list of one, an empty list is an error,
and nothing is published unless it can be encrypted for every recipient. As in ssb-tribes, a private
group comes first and up to fifteen people may follow it.
"""

import re
from collections.abc import Iterator

from lichen.feed.canonical import JsonValue
from lichen.feed.formats import ContentError
from lichen.feed.formats.classic_rules import find_content_fault
from lichen.feed.formats.recipients import is_private, recipients_of
from lichen.feed.message import FeedId, Reason

BEFORE_CHARACTERS = 20
"""Characters quoted before a broken one, to help find it."""

_SURROGATE = re.compile("[\ud800-\udfff]")


def N_(text: str, /) -> str:  # noqa: N802 (gettext's name for it)
    """Mark a text for translation; it is translated where the reader is known."""
    return text


_PRIVATE = N_("it has “recps”, but would not be encrypted here")
_BROKEN = N_("“{member}” has a broken character after “{before}”")
_BROKEN_BEGINNING = N_("“{member}” begins with a broken character")
_BROKEN_PRIVATE = N_("it has a broken character")


def check_content(content: JsonValue) -> None:
    """Raise ``ContentError`` if the format does not allow a content, whatever its length."""
    fault = find_content_fault(content)
    if fault is not None:
        raise ContentError(fault)


def check_publishable(content: JsonValue, own: FeedId | None = None) -> None:
    """Raise ``ContentError`` if a content must not be published, whatever its length.

    With ``own``, its author, a content with ``recps`` passes if it can be encrypted. Without
    ``own`` it would be published as it is, and is refused.
    """
    check_content(content)
    is_sealed = is_private(content)
    if is_sealed:
        if own is None or not isinstance(content, dict):
            raise ContentError(Reason.CONTENT, _PRIVATE)
        recipients_of(content, own)
    for member, text in _texts(content, ""):
        broken = None if text.isascii() else _SURROGATE.search(text)
        if broken is not None and is_sealed:
            raise ContentError(Reason.CONTENT, _BROKEN_PRIVATE)  # errors may be logged
        if broken is not None:
            before = text[max(0, broken.start() - BEFORE_CHARACTERS) : broken.start()]
            raise ContentError(
                Reason.CONTENT,
                _BROKEN if before else _BROKEN_BEGINNING,
                {"member": _SURROGATE.sub("\ufffd", member) or "content", "before": before},
            )


def _texts(value: JsonValue, place: str) -> Iterator[tuple[str, str]]:
    """Yield the path and text of every string in a value, including keys."""
    if isinstance(value, str):
        yield place, value
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from _texts(item, f"{place}[{index}]")
    elif isinstance(value, dict):
        for name, item in value.items():
            inner = f"{place}.{name}" if place else name
            yield inner, name
            yield from _texts(item, inner)
