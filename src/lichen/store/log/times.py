"""When messages were received, if the clock of this machine was ahead for a while.

The log notes with each message what the clock said, and a note is never changed. Once the clock has
gone back, the messages noted for later than now count as received just before it did: ``Ahead``
says which. So times of receipt follow the clock and still grow from message to message, and a time
is a place in the log.
"""

import math
import time
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence

import msgspec

RECEIVED_STEPS_PER_MS = 1000
"""New receive times are whole numbers of such steps. No two are the same: they order the log."""


class Ahead(msgspec.Struct, frozen=True, array_like=True):
    """Messages noted while the clock was ahead: from ``first_ms`` on, each a step after the other.

    Their notes grow from the first to the last.
    """

    first: int
    last: int
    first_ms: float

    def received_ms(self, number: int) -> float:
        """Return when a message counts as received."""
        return later(self.first_ms, number - self.first)


Noted = Callable[[int, int], tuple[int, float]]
"""Give number and note of the first message between two numbers, infinity where none is."""

_decode = msgspec.json.Decoder(tuple[Ahead, ...]).decode


def parse_ahead(text: object) -> tuple[Ahead, ...]:
    """Read what the log says of this; what is no such note counts for nothing."""
    try:
        return _decode(text) if isinstance(text, bytes) else ()
    except msgspec.MsgspecError:
        return ()


def encode_ahead(ahead: Sequence[Ahead]) -> bytes:
    """Return the text for the log."""
    return msgspec.json.encode(ahead)


def wall_clock_ms() -> float:
    """Return what the clock of this machine says."""
    return time.time() * 1000


def later(ms: float, steps: int) -> float:
    """Return the time so many steps after another."""
    return (round(ms * RECEIVED_STEPS_PER_MS) + steps) / RECEIVED_STEPS_PER_MS


def kept_times(earlier: Iterable[float | None], last_ms: float, now_ms: float) -> Iterator[float]:
    """Yield times of receipt for messages that another program received earlier, or not (None).

    Programs continue after such a time, so it is kept exactly if it is after the last and not in
    the future. Otherwise it becomes the next step, which leaves room for the times that follow.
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
    """Return when a message counts as received, by what was noted with it."""
    for each in ahead:
        if each.first <= number <= each.last:
            return each.received_ms(number)
    return noted_ms


def with_ahead(ahead: Sequence[Ahead], first: int, last: int, first_ms: float) -> tuple[Ahead, ...]:
    """Return the notes once all messages from ``first`` on count as received from ``first_ms`` on.

    ``last`` is the newest one. What was noted apart stays apart, for within each the notes grow.
    """
    kept: list[Ahead] = []
    starts = {first}
    for each in ahead:
        if each.first < first:
            kept.append(Ahead(each.first, min(each.last, first - 1), each.first_ms))
        starts |= {number for number in (each.first, each.last + 1) if first < number <= last}
    parts = sorted(starts)
    ends = [start - 1 for start in parts[1:]] + [last]
    kept += [
        Ahead(start, end, later(first_ms, start - first))
        for start, end in zip(parts, ends, strict=True)
    ]
    return tuple(kept)


def last_no_at(ahead: Sequence[Ahead], last_no: int, at_ms: float, noted: Noted) -> int:
    """Return the number of the last message received at or before a time, 0 for none.

    The time that was noted with a message finds that message, also if it counts no longer: a
    program was given it, and goes on from there.
    """
    for each in ahead:
        numbers = range(each.first, each.last + 1)
        place = bisect_right(numbers, at_ms, key=lambda no: noted(no, each.last)[1])
        before_no, before_ms = each.first - 1, -math.inf
        if place:
            before_no, before_ms = noted(numbers[place - 1], each.last)
        after_ms = noted(numbers[place], each.last)[1] if place < len(numbers) else math.inf
        # Who wants what came before a message asks for the time just before its own.
        if at_ms == before_ms or math.nextafter(at_ms, math.inf) == after_ms:
            return before_no
    return bisect_right(
        range(1, last_no + 1), at_ms, key=lambda no: received_ms(ahead, *noted(no, last_no))
    )
