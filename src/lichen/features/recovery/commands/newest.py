"""Describes the newest own message, by which the owner can tell whether their feed is complete.

After an import or a restore, publishing while own messages are missing would split (fork) the feed
for good. ``identity status`` and ``allow-publishing`` print these lines, so that the owner can
compare them with what they last published.
"""

from typing import TYPE_CHECKING

from lichen.cli.terminal import safe_line
from lichen.cli.words import WORDS, _
from lichen.words import phrase_of

if TYPE_CHECKING:
    from lichen.features.recovery.api.comeback import NewestMessage, Unheard


def newest_message_lines(newest: "NewestMessage | None") -> list[str]:
    """Return lines that describe the newest own message. None means that there is none here."""
    if newest is None:
        return [_("None of your messages is here.")]
    time = WORDS.moment(newest.timestamp / 1000)
    # The peer sends the kind, such as "A post", as English text, which ``phrase_of`` makes
    # translatable.
    kind = WORDS.translate(phrase_of(newest.kind))
    return [
        _("Your newest message here is from {time}.").format(time=time),
        *(f"  {safe_line(line)}" for line in (kind, newest.text) if line),
    ]


def unheard_lines(unheard: "Unheard") -> list[str]:
    """Return lines that say where own messages may be that the owner does not know of.

    Lichen publishes some messages by itself, such as admissions to a circle. The lines name the
    computers that may have those, and have not been heard from. There may be no line.
    """
    from lichen.features.recovery.wording import unheard_phrases  # noqa: PLC0415 (not for --help)

    return [WORDS.translate(phrase) for phrase in unheard_phrases(unheard)]
