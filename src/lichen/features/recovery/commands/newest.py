"""Describes the newest own message, by which the owner can tell whether their feed is complete."""

from typing import TYPE_CHECKING

from lichen.cli.terminal import safe_line
from lichen.cli.words import WORDS, _
from lichen.words import phrase_of

if TYPE_CHECKING:
    from lichen.features.recovery.api.comeback import NewestMessage, Unheard


def newest_words(newest: "NewestMessage | None") -> list[str]:
    """Return lines that describe the newest own message."""
    if newest is None:
        return [_("None of your messages is here.")]
    time = WORDS.moment(newest.timestamp / 1000)
    kind = WORDS.translate(phrase_of(newest.kind or "")) or newest.key
    return [
        _("Your newest message here is from {time}.").format(time=time),
        *(f"  {safe_line(line)}" for line in (kind, newest.text) if line),
    ]


def unheard_words(unheard: "Unheard") -> list[str]:
    """Return lines that say where messages may be that the owner does not know of."""
    from lichen.features.recovery.wording import unheard_phrases  # noqa: PLC0415 (not for --help)

    return [WORDS.translate(each) for each in unheard_phrases(unheard)]
