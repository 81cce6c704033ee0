"""Reading and checking a request to correct the names of slots."""

from collections.abc import Mapping

from lichen.apps.circles import slot_names
from lichen.apps.circles.content import Poll
from lichen.apps.circles.input import parse_choices, parse_line
from lichen.apps.circles.rules import Tally
from lichen.sdk import ApiError
from lichen.text.lines import match_key
from lichen.words import N_


def parse_names(poll: Poll, typed: Mapping[str, str], now_ms: float) -> slot_names.Names:
    """Return the names that change. A name stands for all its shifts. Raises ApiError."""
    old = slot_names.names_of(poll)
    new: dict[int, str] = {}
    for given, text in typed.items():
        if not (name := parse_line(text)):
            raise ApiError("usage", N_("A slot needs a name."))
        slots = [slot for slot, each in enumerate(old) if each == given]
        slots = slots or [slot for slot, each in enumerate(old) if _is_alike(each, given)]
        new |= dict.fromkeys(slots or parse_choices(poll, [given], now_ms), name)
    signed = slot_names.signed_labels(poll)
    names = {signed[slot]: name for slot, name in new.items() if name != old[slot]}
    labels = slot_names.labels_with(poll, names)
    if names and len({match_key(parse_line(each)) for each in labels}) < len(labels):
        raise ApiError("usage", N_("Two options are the same."))
    return names


def check_added(tally: Tally, renamed: Poll, new: Poll) -> None:
    """Raise ApiError if an added slot would be signed like a renamed one, and get its people."""
    taken = {*slot_names.signed_labels(renamed), *(tally.correction or tally.poll.text).names}
    for label, name in zip(new.options, slot_names.names_of(new), strict=True):
        if label in taken and label not in renamed.options:
            words = N_("“{text}” was the name of another slot.", text=name or label)
            raise ApiError("usage", words, N_("Add it with another name, and then correct that."))


def _is_alike(name: str, typed: str) -> bool:
    return bool(name) and match_key(name) == match_key(typed)
