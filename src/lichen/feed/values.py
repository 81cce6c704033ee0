"""Conversion of multi-line JSON objects and JSON arrays to one object a line.

``ssb-server log`` prints indented objects one after another; other programs save one array. Only
braces and strings are scanned, so errors inside an object are left to the line's parser.
"""

import re
from collections.abc import Sequence

import msgspec

from lichen.feed.lines import LINE_BYTES_MAX

_BETWEEN = b" \t\r\n,[]"
_find_tokens = re.compile(rb'"[^"\\\n]*+(?:\\[^\n][^"\\\n]*+)*+("?)|{|}').finditer
_match_indented = re.compile(rb"\{\r?\n[ \t]").match


class Cut(msgspec.Struct, frozen=True):
    """Objects as lines, and the line of the source in which each begins."""

    lines: Sequence[bytes]
    numbers: Sequence[int]


def is_one_a_line(beginning: bytes) -> bool:
    """Return whether a source holds one object a line, by its first line that is not blank."""
    first = beginning.lstrip().partition(b"\n")[0].rstrip()
    if not first.startswith((b"{", b"[")):
        return True  # the line's parser reports the error
    depth = 0
    for token in _find_tokens(first):
        depth += {b"{": 1, b"}": -1}.get(token.group(), 0)
        if not depth:
            return first.startswith(b"{") and token.end() == len(first)
    return False


def cut_values(data: bytes) -> Cut:
    """Cut a whole source into its objects."""
    return ValueCutter().cut(data, is_last=True)


class ValueCutter:
    """Splits a source that arrives in pieces, buffering only the unfinished object."""

    __slots__ = ("_depth", "_is_lost", "_line", "_lines", "_numbers", "_rest", "_scanned")

    def __init__(self) -> None:
        self._rest = b""
        self._line = 1
        """The line in which ``_rest`` begins."""
        self._scanned = 0
        """Bytes of ``_rest`` already scanned; they end ``_depth`` braces deep."""
        self._depth = 0
        self._is_lost = False
        """The last object never ended: skip to the next line that starts with a brace."""
        self._lines: list[bytes] = []
        self._numbers: list[int] = []

    def cut(self, piece: bytes, *, is_last: bool = False) -> Cut:
        """Take in the next piece, and return the objects that end in it."""
        self._lines = []
        self._numbers = []
        data = self._find_again(self._rest + piece) if self._is_lost else self._rest + piece
        start = 0  # start of the open object, or end of the last one
        scanned = len(data)
        for token in _find_tokens(data, self._scanned):
            token_text = token.group()
            if token_text == b"{":
                if self._depth and _is_next(data, start, token.start()):
                    self._depth = 0
                if not self._depth:
                    start = self._take(data, start, token.start())
                self._depth += 1
            elif token_text == b"}":
                self._depth = max(0, self._depth - 1)
                if not self._depth:
                    start = self._take(data, start, token.end())
            elif not token[1] and data.find(b"\n", token.end()) < 0:
                scanned = token.start()  # the string goes on in the next piece
                break
        if is_last:
            start = self._take(data, start, len(data))
        elif len(data) - start > LINE_BYTES_MAX:
            start = self._take(data, start, len(data))
            self._is_lost = True
            self._depth = 0
        self._rest, self._scanned = data[start:], max(0, scanned - start)
        return Cut(self._lines, self._numbers)

    def _take(self, data: bytes, start: int, end: int) -> int:
        """Add the text between two offsets as a line, unless it is empty; return the end."""
        text = data[start:end]
        value = text.strip(_BETWEEN)
        if value:
            before = text.index(value)
            self._numbers.append(self._line + text.count(b"\n", 0, before))
            self._lines.append(_in_one_line(value))
        self._line += text.count(b"\n")
        return end

    def _find_again(self, data: bytes) -> bytes:
        """Skip the rest of an unterminated object."""
        next_object_at = data.find(b"\n{")
        self._is_lost = next_object_at < 0
        resume_at = len(data) - 1 if next_object_at < 0 else next_object_at
        self._line += data.count(b"\n", 0, resume_at)
        return data[resume_at:]


def _is_next(data: bytes, start: int, brace_at: int) -> bool:
    """Return whether a brace begins the next object although the open one has no end.

    If the open object is indented, an unindented brace is outside it.
    """
    return data[brace_at - 1 : brace_at] == b"\n" and _match_indented(data, start) is not None


def _in_one_line(value: bytes) -> bytes:
    """Write a value without line breaks, which JSON has between its tokens only."""
    try:
        return msgspec.json.format(value, indent=-1)
    except msgspec.DecodeError:
        return value[: LINE_BYTES_MAX + 1].replace(b"\n", b" ")
