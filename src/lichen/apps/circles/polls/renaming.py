"""Reading and checking a request to correct the names of a sign-up's slots, for ``changes.py``.

A slot's *label* is its whole text. In a rota, the label of a shift is a *name* and a date, and many
shifts can share the name. Answers pass from one version of a sign-up to the next by the labels as
they were signed. So a correction leaves the signed label alone, and only says which name to show.

A *rota* is a sign-up whose slots are shifts; in any other, the label is just the name. A *version*
is a poll that replaces the sign-up to add or drop slots. ``poll.options`` has the labels as shown.
"""

from collections.abc import Mapping

from lichen.apps.circles import slot_names
from lichen.apps.circles.content import Poll
from lichen.apps.circles.input import parse_choices, parse_line
from lichen.apps.circles.rules import Tally
from lichen.sdk import ApiError
from lichen.text.lines import match_key
from lichen.words import N_


def parse_names(poll: Poll, typed: Mapping[str, str], now_ms: float) -> slot_names.Names:
    """Return the names that change, by the signed labels of their slots. Raises ApiError.

    ``typed`` maps a present name, or the number or text of one slot, to a new name. A name stands
    for all the shifts that have it.
    """
    old_names = slot_names.names_of(poll)
    new_names: dict[int, str] = {}
    for selector, text in typed.items():
        # ``parse_line`` cleans a text into one line, and raises ApiError if it is too long.
        if not (name := parse_line(text)):
            raise ApiError("usage", N_("A slot needs a name."))
        # The exact name is tried first, then other spellings of it, and then a single slot.
        slots = [slot for slot, old in enumerate(old_names) if old == selector]
        slots = slots or [slot for slot, old in enumerate(old_names) if _is_alike(old, selector)]
        new_names |= dict.fromkeys(slots or parse_choices(poll, [selector], now_ms), name)
    signed = slot_names.signed_labels(poll)
    names = {signed[slot]: name for slot, name in new_names.items() if name != old_names[slot]}
    # People also choose a slot by typing its text, so no two may read alike, even in another
    # spelling. Shifts can share a name, as their dates differ.
    labels = slot_names.labels_with(poll, names)
    # ``match_key`` is equal for texts that differ only in case or in their Unicode spelling.
    if names and len({match_key(parse_line(label)) for label in labels}) < len(labels):
        raise ApiError("usage", N_("Two options are the same."))
    return names


def check_added(tally: Tally, renamed: Poll, new: Poll) -> None:
    """Raise ApiError if an added slot would be signed like a renamed one, and get its people.

    If "Cake" was corrected to "Salad", that slot is still signed as "Cake". Answers to it could
    then pass to a new slot "Cake". ``renamed`` is the poll with its corrected names, and ``new``
    the next version, with the added slots.
    """
    # The corrected names are stored by signed label, and may include a slot that was dropped since.
    # A new slot with that label would be shown under the correction.
    used_labels = {*slot_names.signed_labels(renamed), *(tally.correction or tally.poll.text).names}
    for label, name in zip(new.options, slot_names.names_of(new), strict=True):
        # A label in ``renamed.options`` is that of a present slot as it is shown, and so not added.
        if label in used_labels and label not in renamed.options:
            problem = N_("“{text}” was the name of another slot.", text=name or label)
            raise ApiError("usage", problem, N_("Add it with another name, and then correct that."))


def _is_alike(name: str, typed: str) -> bool:
    """Return whether a typed text is another spelling of a name. A shift may have no name."""
    return bool(name) and match_key(name) == match_key(typed)
