"""Corrected names of the slots of a sign-up. Pure functions.

A *slot* is an option of a sign-up, and its *label* is its text in ``poll.options``. The label of a
*shift*, a slot of a poll with ``starts``, is a name and a date: "Bar, 2031-01-16 10:00". Any other
label is just the name.

To add or remove slots, the asker publishes a new version of the sign-up, and answers pass to it by
the labels of their slots. So a signed label never changes, also in later versions: a correction
only says which name to show for it.

``versions.py`` applies the names after counting. ``poll.options`` then has the labels to show, and
``poll.signed_as`` leads from each back to the signed one.
"""

from collections.abc import Mapping

from msgspec.structs import replace

from lichen.apps.circles.content import Poll
from lichen.apps.circles.shifts import slot_name

Names = Mapping[str, str]
"""Corrected names, by the signed labels of their slots."""


def names_of(poll: Poll) -> list[str]:
    """Return the name of each slot. That of a shift has no date, and may be empty."""
    return [slot_name(label) if poll.starts else label for label in poll.options]


def signed_labels(poll: Poll) -> tuple[str, ...]:
    """Return the options of a poll as they are signed."""
    return tuple(poll.signed_as.get(label, label) for label in poll.options)


def as_signed(poll: Poll) -> Poll:
    """Return a poll without its corrected names, as a new version has to repeat its slots."""
    return replace(poll, options=signed_labels(poll), signed_as={})


def labels_with(poll: Poll, names: Names) -> tuple[str, ...]:
    """Return the labels of a poll with some more names corrected. Shifts keep their dates."""
    return tuple(
        _relabelled(poll, signed, names[signed]) if signed in names else label
        for signed, label in zip(signed_labels(poll), poll.options, strict=True)
    )


def with_names(poll: Poll, names: Names) -> Poll:
    """Return a poll with some more names corrected, or unchanged if two slots would read alike.

    ``signed_as`` could not tell such slots apart.
    """
    if not names:
        return poll
    signed = signed_labels(poll)
    labels = labels_with(poll, names)
    if len({*labels}) < len(labels):
        return poll
    return replace(poll, options=labels, signed_as=dict(zip(labels, signed, strict=True)))


def _relabelled(poll: Poll, label: str, name: str) -> str:
    """Return a label with another name, and with its date if it is a shift's."""
    date = label.removeprefix(slot_name(label)).removeprefix(", ") if poll.starts else ""
    return ", ".join(filter(None, [name, date]))
