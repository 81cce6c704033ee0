"""The options that the streams of ssb-db share, checked as it does. Unknown ones are ignored."""

import math
from collections.abc import Sequence

import msgspec

from lichen.api.call import OwnCall
from lichen.api.ssb_server.streams.engine import Flow
from lichen.api.streams import parse_feed_id
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.app import Encoded, Item
from lichen.node.errors import ApiError, ServerError
from lichen.node.net.runs import encode_for_program
from lichen.node.private.boxes import open_stored
from lichen.store.log import Log, Stored
from lichen.store.views.queries import EVERYTHING
from lichen.words import N_

Options = dict[str, JsonValue]
_SWITCHES = ("live", "reverse", "keys", "values")


def wrong_type(name: str, kind: str, words: str = "") -> ServerError:
    """Return the error for an option of the wrong type; ``words`` is the message for people."""
    # ssb-db swaps the number of the argument and the name in this text.
    text = f'.0 of param {name} must be of type "{kind}"'
    words = words or N_("{name} must be of the type {kind}.", name=name, kind=kind)
    return ServerError(ApiError("usage", words), "UsageError", text)


def missing(name: str, kind: str, error: ApiError) -> ServerError:
    """Return the error for a missing option."""
    return ServerError(error, "UsageError", f'Param 0 must have a .{name} of type "{kind}"')


def options_of(call: OwnCall, *, is_required: bool = False) -> Options:
    """Return the options object, with its flags checked. Raises ApiError."""
    first = call.arg()
    if not isinstance(first, dict | list) and (first or is_required):
        error = ApiError("usage", N_("The first argument must be an object with options."))
        if first:
            raise ServerError(error, "TypeError")
        raise ServerError(error, "UsageError", "Param 0 is required")
    options = call.options()
    for name in _SWITCHES:
        if not isinstance(options.get(name) or False, int | float):
            raise wrong_type(name, "boolean")
    return options


def number_of(options: Options, name: str) -> float | None:
    """Return a numeric option, clamped to what SQLite accepts. Raises ApiError."""
    value = options.get(name)
    if value is None or value is False or value == "":
        return None
    if value is True or not isinstance(value, int | float):
        raise wrong_type(name, "number", N_("{name} must be a number.", name=name))
    return max(-EVERYTHING, min(value, EVERYTHING))


def feed_of(options: Options) -> FeedId:
    """Return the option ``id``. Raises ApiError."""
    try:
        return parse_feed_id(options.get("id"))
    except ApiError as error:
        raise missing("id", "feedId", error) from None


def flow_of(options: Options) -> Flow:
    """Read ``old``, ``live`` (or ``tail``), ``sync`` and ``limit``."""
    limit, is_old = number_of(options, "limit"), options.get("old") is not False
    return Flow(
        old=is_old,
        live=bool(options.get("live") or options.get("tail")) or not is_old,
        sync=options.get("sync") is not False,
        limit=EVERYTHING if limit is None or limit < 0 else int(limit),
    )


class Bounds(msgspec.Struct, frozen=True):
    """The values from ``low`` to ``high``, both included."""

    low: float
    high: float

    def whole(self, after: int, last: int) -> tuple[int, int]:
        """Narrow the range ``after < number <= last`` to the integers within these bounds."""
        return max(after, math.ceil(self.low) - 1), min(last, math.floor(self.high))

    def received(self, log: Log, after: int, last: int) -> tuple[int, int]:
        """Narrow a part of the log to the messages that were received at these times."""
        if self.low > 0:
            after = max(after, log.last_no_at(math.nextafter(self.low, -math.inf)))
        if self.high < EVERYTHING:
            last = min(last, log.last_no_at(self.high))
        return after, last


def bounds_of(options: Options, *, is_half_open: bool = False) -> Bounds:
    """Read ``gt``, ``gte``, ``lt`` and ``lte``, or their older names.

    ``is_half_open``: the lower bound is included and the upper one is not, whatever their names.
    """
    start, end = ("end", "start") if options.get("reverse") else ("start", "end")
    low, high = float(-EVERYTHING), float(EVERYTHING)
    for name in (start, "min", "gte", "gt"):
        if (bound := number_of(options, name)) is not None:
            low = math.nextafter(bound, math.inf) if name == "gt" and not is_half_open else bound
    for name in (end, "max", "lte", "lt"):
        if (bound := number_of(options, name)) is not None:
            high = math.nextafter(bound, -math.inf) if name == "lt" or is_half_open else bound
    return Bounds(low, high)


class ItemFormat:
    """Formats messages as the options ``keys``, ``values`` and ``private`` say."""

    def __init__(self, call: OwnCall, options: Options) -> None:
        self._service = call.service
        self._has_keys = options.get("keys") is not False
        self._is_private = options.get("private") is True
        self.is_whole = self._has_keys and options.get("values") is not False

    def items(self, messages: Sequence[Stored]) -> Sequence[Item]:
        """Return messages as the items of a stream."""
        if self.is_whole:
            return self.whole(messages)
        if self._has_keys:
            return [stored.key for stored in messages]
        return [Encoded(stored.data) for stored in self._opened(messages)]

    def whole(self, messages: Sequence[Stored]) -> list[Encoded]:
        """Return messages as ``{key, value, timestamp}``."""
        log = self._service.store.log
        return [Encoded(encode_for_program(log, stored)) for stored in self._opened(messages)]

    def _opened(self, messages: Sequence[Stored]) -> Sequence[Stored]:
        if not self._is_private:
            return messages
        return [open_stored(self._service.keyring, stored) for stored in messages]
