"""The commands of the circles app."""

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
