"""Values, errors and tracebacks that never show keys or plaintext."""

import traceback
from typing import Any

import msgspec

FRAMES_MAX = 30
"""Innermost frames of a traceback that are logged: a recursion has a thousand."""


class BoxError(ValueError):
    """Something cannot be boxed as requested. The message quotes no secret."""


class Hidden(msgspec.Struct, frozen=True):
    """A value whose members appear in no ``repr``, and so in no log and no traceback."""

    def __repr__(self) -> str:
        return f"{type(self).__name__}(...)"

    def __rich_repr__(self) -> list[tuple[str, Any]]:
        return []


def check_size(name: str, value: bytes, size: int) -> None:
    """Raise ``BoxError`` unless a value has this size; libsodium reads past shorter ones."""
    if len(value) != size:
        raise BoxError(f"{name} has {size} bytes, not {len(value)}")


def traceback_of(error: BaseException) -> list[str]:
    """Return the tracebacks of an error, its causes and its group, without messages."""
    chain: list[BaseException] = []
    waiting = [error]
    while waiting:
        if (related := waiting.pop()) not in chain:
            chain.append(related)
            waiting += filter(None, [related.__cause__ or related.__context__])
            waiting += related.exceptions if isinstance(related, BaseExceptionGroup) else ()
    lines = []
    for chained in reversed(chain):
        frames = traceback.extract_tb(chained.__traceback__, -FRAMES_MAX)
        lines += [
            "Traceback (most recent call last):",
            *(
                f'  File "{frame.filename}", line {frame.lineno}, in {frame.name}'
                for frame in frames
            ),
            type(chained).__name__,
        ]
    return lines
