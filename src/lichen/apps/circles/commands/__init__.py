"""Declares the commands ``circle`` and ``poll``, and the message types that ``lines`` describes.

The strings "circle", "poll" and "lines" name modules of this package.
"""

from lichen.sdk.cli import Commands, _

COMMANDS = Commands(
    {
        _("Write"): {
            "circle": ("circle", _("Circles: found one, join, admit, read the minutes.")),
            "poll": ("poll", _("Questions: decide, find a date, pledge, share out work.")),
        }
    },
    lines=dict.fromkeys(
        (
            "circle",
            "circle-member",
            "poll",
            "position",
            "poll-change",
            "poll-omit",
            "poll-close",
            "poll-resolution",
        ),
        "lines",
    ),
)
