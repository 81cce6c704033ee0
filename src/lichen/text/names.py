"""Finding ``@Name`` mentions in a text.

Code, links, ids, e-mail addresses, paths and an escaped ``@`` are not mentions. Only the caller
knows which names exist, so each place lists all its possible ends.
"""

import re
import unicodedata
from collections.abc import Iterator, Sequence
from itertools import islice

import msgspec

from lichen.text.markdown import parse_text
from lichen.text.references import TEXT_CHARACTERS_MAX

PLACES_MAX = 200
"""Possible mentions considered in one text; about 60 mentions fit into a message."""
NAME_CHARACTERS_MAX = 120
"""Characters of a name."""
NAMES_AT_PLACE_MAX = 24
"""Candidate names after one ``@``: each word and each symbol can be the last."""

_KEY = r"[A-Za-z0-9+/]{43}="
_AT = re.compile(rf"(?<![/\\@&=])@(?!{_KEY}\.ed25519)")
_BRACKETS = re.compile(r"\[[^\[\]]*\]")
_MARKS_FROM = 0xF0000
"""Private-use characters, inserted after each sigil to find it again in the parsed tokens."""
_MARK = re.compile("[@:]([\U000f0000-\U000ffffd])")
_MENTION = re.compile(rf"\[(@(?:[^\[\]\n]|\[[^\[\]\n]*\])+)\]\((@{_KEY}\.ed25519)\)")
_JOINERS = "\u200c\u200d"
_HIRAGANA = re.compile("[\u3041-\u309f]")
_GLUE = ".-_/@"
"""Characters that join their neighbours into one word."""


class NameSpan(msgspec.Struct, frozen=True):
    """A possible mention, from the ``@`` at ``start`` to one of ``ends``.

    The longest name comes first.
    """

    start: int
    ends: tuple[int, ...]


def places_in(text: str) -> list[NameSpan]:
    """Return the possible mentions in a text, in order."""
    if "@" not in text or len(text) > TEXT_CHARACTERS_MAX:
        return []
    candidates = (
        NameSpan(at, ends)
        for at in _candidates(text)
        if (ends := tuple(islice(_ends(text, at + 1), NAMES_AT_PLACE_MAX))[::-1])
    )
    spans = list(islice(candidates, PLACES_MAX))
    if not spans:
        return []
    plain = among_words(text, [span.start for span in spans])
    return [span for number, span in enumerate(spans) if number in plain]


def link_names(text: str, links: Sequence[tuple[int, int, str]]) -> str:
    """Turn mentions into links to ids, as other clients write them.

    ``links``: where each begins and ends, in order, and its id.
    """
    pieces = []
    done = 0
    for start, end, ref in links:
        pieces += [text[done:start], f"[{text[start:end]}]({ref})"]
        done = end
    return "".join([*pieces, text[done:]])


def unlink_names(text: str) -> str:
    """Replace each linked mention with its name, as it was typed."""
    return _MENTION.sub(r"\1", text)


def linked_names(text: str) -> Iterator[tuple[int, int, str, str]]:
    """Yield the start, the end, the label and the id of each linked mention."""
    for match in islice(_MENTION.finditer(text), PLACES_MAX):
        yield match.start(), match.end(), match[1], match[2]


def split_mentions(text: str) -> tuple[str, list[tuple[str, str]]]:
    """Replace the linked mentions outside code with their labels.

    Returns the new text, and the label and id of each of these mentions.
    """
    matches = list(islice(_MENTION.finditer(text), PLACES_MAX))
    if not matches or len(text) > TEXT_CHARACTERS_MAX:
        return text, []
    starts = []
    removed = 0
    for match in matches:
        starts.append(match.start() - removed)
        removed += len(match[0]) - len(match[1])
    plain = among_words(unlink_names(text), starts)
    mentions = {
        match.start(): (match[1], match[2]) for at, match in enumerate(matches) if at in plain
    }
    unlinked = _MENTION.sub(lambda match: match[1] if match.start() in mentions else match[0], text)
    return unlinked, list(mentions.values())


def _candidates(text: str) -> Iterator[int]:
    # Text in brackets may be the label of a link defined elsewhere.
    brackets = [match.span() for match in _BRACKETS.finditer(text)] if "]:" in text else []
    for match in _AT.finditer(text):
        at = match.start()
        is_in_word = at > 0 and _is_letter(text[at - 1]) and not _is_wide(text[at - 1])
        if not is_in_word and not any(start < at < end for start, end in brackets):
            yield at


def among_words(text: str, starts: Sequence[int]) -> set[int]:
    """Return the indexes of those offsets that are in plain text, outside code and links."""
    pieces = []
    done = 0
    for number, start in enumerate(starts):
        pieces += [text[done : start + 1], chr(_MARKS_FROM + number)]
        done = start + 1
    indexes = set()
    for block in parse_text("".join([*pieces, text[done:]])):
        depth = 0
        for token in block.children or ():
            depth += token.nesting if token.type in {"link_open", "link_close"} else 0
            if token.type == "text" and depth == 0:
                indexes |= {ord(mark) - _MARKS_FROM for mark in _MARK.findall(token.content)}
    return indexes


def _ends(text: str, start: int) -> Iterator[int]:
    """Yield where a name that begins at ``start`` can end, the shortest first."""
    first = text[start : start + 1]
    if not (_is_letter(first) or unicodedata.category(first or " ") == "So"):
        return
    line = text[start : start + NAME_CHARACTERS_MAX].partition("\n")[0].rstrip()
    depth = 0
    for end in range(start + 1, start + len(line) + 1):
        last = text[end - 1]
        depth += (last == "[") - (last == "]")
        if depth < 0:
            return  # a link label cannot contain an unmatched closing bracket
        if depth == 0 and not last.isspace() and last != "\\" and _can_end(text, end):
            yield end


def _can_end(text: str, end: int) -> bool:
    """Return whether a name can end before this character."""
    last = text[end - 1]
    following = text[end : end + 1]
    if _is_letter(following):
        # Japanese attaches particles, written in hiragana, directly to a name.
        is_ending = _HIRAGANA.match(following) is not None and _HIRAGANA.match(last) is None
        return not _is_letter(last) or (is_ending and _is_wide(last))
    return not (following and following in _GLUE and _is_letter(text[end + 1 : end + 2]))


def _is_letter(char: str) -> bool:
    """Return whether a character is part of a word: a letter, a digit, a mark on one, a joiner."""
    return bool(char) and (
        char.isalnum() or char in _JOINERS or unicodedata.category(char)[0] == "M"
    )


def _is_wide(char: str) -> bool:
    """Return whether a character is Chinese, Japanese or Korean, where names need no space."""
    return unicodedata.east_asian_width(char) in {"W", "F"}
