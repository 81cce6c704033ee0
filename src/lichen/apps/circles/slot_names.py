"""Corrected names of the slots of a sign-up. Pure functions.

Answers pass from one version of a sign-up to the next by the labels of their slots. So a signed
label never changes, also in later versions: a correction only says which name to show for it.
Lichen 0.4.0 ignores that and shows the old name, but counts the same people.
"""

from collections.abc import Mapping

from msgspec.structs import replace

from lichen.apps.circles.content import Poll
from lichen.apps.circles.shifts import slot_name

Names = Mapping[str, str]
"""Corrected names, by the signed labels of their slots."""


def names_of(poll: Poll) -> list[str]:
    """Return the name of each slot. That of a shift has no date, and may be empty."""
    return [slot_name(each) if poll.starts else each for each in poll.options]


def signed_labels(poll: Poll) -> tuple[str, ...]:
    """Return the options of a poll as they are signed."""
    return tuple(poll.signed_as.get(each, each) for each in poll.options)


def as_signed(poll: Poll) -> Poll:
    """Return a poll without its corrected names."""
    return replace(poll, options=signed_labels(poll), signed_as={})


def labels_with(poll: Poll, names: Names) -> tuple[str, ...]:
    """Return the labels of a poll with some more names corrected. Shifts keep their dates."""
    return tuple(
        _relabelled(poll, signed, names[signed]) if signed in names else label
        for signed, label in zip(signed_labels(poll), poll.options, strict=True)
    )


def with_names(poll: Poll, names: Names) -> Poll:
    """Return a poll with some more names corrected, unless two slots would then read alike."""
    if not names:
        return poll
    signed = signed_labels(poll)
    labels = labels_with(poll, names)
    if len({*labels}) < len(labels):
        return poll
    return replace(poll, options=labels, signed_as=dict(zip(labels, signed, strict=True)))


def _relabelled(poll: Poll, label: str, name: str) -> str:
    date = label.removeprefix(slot_name(label)).removeprefix(", ") if poll.starts else ""
    return ", ".join(filter(None, [name, date]))
