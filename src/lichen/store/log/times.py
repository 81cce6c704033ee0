"""Receive times, and their correction after the local clock was ahead.

The log records the clock's time with each message, and never changes it. After the clock goes back,
messages recorded in the future count as received just before that moment; ``Ahead`` lists them. So
receive times follow the clock but still increase, and a time identifies a position in the log.
"""

import math
import time
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence

import msgspec

RECEIVED_STEPS_PER_MS = 1000
"""The resolution of new receive times. They are unique, so they order the log."""


class Ahead(msgspec.Struct, frozen=True, array_like=True):
    """Messages recorded while the clock was ahead; they count in steps from ``first_ms``.

    Their recorded times increase from the first to the last.
    """

    first: int
    last: int
    first_ms: float

    def received_ms(self, number: int) -> float:
        """Return when a message counts as received."""
        return later(self.first_ms, number - self.first)


Noted = Callable[[int, int], tuple[int, float]]
"""Returns number and recorded time of the first message in a range; infinity if it is empty."""

_decode = msgspec.json.Decoder(tuple[Ahead, ...]).decode


def parse_ahead(text: object) -> tuple[Ahead, ...]:
    """Parse the log's stored corrections; invalid ones are ignored."""
    try:
        return _decode(text) if isinstance(text, bytes) else ()
    except msgspec.MsgspecError:
        return ()


def encode_ahead(ahead: Sequence[Ahead]) -> bytes:
    """Return the corrections as the log stores them."""
    return msgspec.json.encode(ahead)


def wall_clock_ms() -> float:
    """Return the system time in milliseconds."""
    return time.time() * 1000


def later(ms: float, steps: int) -> float:
    """Return the time ``steps`` after ``ms``; a millisecond has ``RECEIVED_STEPS_PER_MS`` steps."""
    return (round(ms * RECEIVED_STEPS_PER_MS) + steps) / RECEIVED_STEPS_PER_MS


def kept_times(earlier: Iterable[float | None], last_ms: float, now_ms: float) -> Iterator[float]:
    """Yield receive times for imported messages, given the other program's times or None.

    Programs resume from such a time, so it is preserved exactly if it is after the last one and not
    in the future. Otherwise it becomes the next step, which leaves space for the following times.
    """
    for at_ms in earlier:
        if at_ms is not None and last_ms < at_ms <= now_ms:
            last_ms = at_ms
        elif at_ms is not None and last_ms:
            last_ms = later(last_ms, 1)
        else:
            last_ms = max(later(now_ms, 0), later(last_ms, 1))
        yield last_ms


def received_ms(ahead: Sequence[Ahead], number: int, noted_ms: float) -> float:
    """Return the corrected receive time of a message."""
    for correction in ahead:
        if correction.first <= number <= correction.last:
            return correction.received_ms(number)
    return noted_ms


def with_ahead(ahead: Sequence[Ahead], first: int, last: int, first_ms: float) -> tuple[Ahead, ...]:
    """Return the corrections after moving the messages from ``first`` on to ``first_ms``.

    ``last`` is the newest message. Existing ranges stay separate, because recorded times increase
    only within each.
    """
    corrections: list[Ahead] = []
    starts = {first}
    for correction in ahead:
        if correction.first < first:
            corrections.append(
                Ahead(correction.first, min(correction.last, first - 1), correction.first_ms)
            )
        starts |= {
            number for number in (correction.first, correction.last + 1) if first < number <= last
        }
    parts = sorted(starts)
    ends = [start - 1 for start in parts[1:]] + [last]
    corrections += [
        Ahead(start, end, later(first_ms, start - first))
        for start, end in zip(parts, ends, strict=True)
    ]
    return tuple(corrections)


def last_no_at(ahead: Sequence[Ahead], last_no: int, at_ms: float, noted: Noted) -> int:
    """Return the number of the last message received at or before a time, 0 for none.

    A recorded time still finds its message after a correction, since a program may resume from it.
    """
    for correction in ahead:
        numbers = range(correction.first, correction.last + 1)
        index = bisect_right(numbers, at_ms, key=lambda no: noted(no, correction.last)[1])
        before_no = correction.first - 1
        before_ms = -math.inf
        if index:
            before_no, before_ms = noted(numbers[index - 1], correction.last)
        after_ms = noted(numbers[index], correction.last)[1] if index < len(numbers) else math.inf
        # To get what precedes a message, programs ask for the time just before its own.
        if at_ms == before_ms or math.nextafter(at_ms, math.inf) == after_ms:
            return before_no
    return bisect_right(
        range(1, last_no + 1), at_ms, key=lambda no: received_ms(ahead, *noted(no, last_no))
    )
