"""What all boxes share: values that do not show what they hold, errors that quote nothing."""

import traceback
from typing import Any

import msgspec

FRAMES_MAX = 30
"""Innermost frames of a traceback that are logged: a recursion has a thousand."""


class BoxError(ValueError):
    """Something that cannot be boxed as asked; the words say why, and quote nothing."""


class Hidden(msgspec.Struct, frozen=True):
    """A value whose members appear in no ``repr``, and so in no log and no traceback."""

    def __repr__(self) -> str:
        return f"{type(self).__name__}(...)"

    def __rich_repr__(self) -> list[tuple[str, Any]]:
        return []


def check_size(name: str, value: bytes, size: int) -> None:
    """Raise ``BoxError`` unless a value has its size: libsodium would read past a shorter one."""
    if len(value) != size:
        raise BoxError(f"{name} has {size} bytes, not {len(value)}")


def traceback_of(fault: BaseException) -> list[str]:
    """Return where a fault, its causes and the faults of a group were raised, without texts."""
    chain: list[BaseException] = []
    waiting = [fault]
    while waiting:
        if (each := waiting.pop()) not in chain:
            chain.append(each)
            waiting += filter(None, [each.__cause__ or each.__context__])
            waiting += each.exceptions if isinstance(each, BaseExceptionGroup) else ()
    lines = []
    for each in reversed(chain):
        frames = traceback.extract_tb(each.__traceback__, -FRAMES_MAX)
        lines += [
            "Traceback (most recent call last):",
            *(f'  File "{at.filename}", line {at.lineno}, in {at.name}' for at in frames),
            type(each).__name__,
        ]
    return lines
