"""``gathering``: the commands of gatherings under one word."""

from lichen.apps.gatherings.commands import reading, writing
from lichen.cli.command import command_group
from lichen.cli.words import _

gathering_command = command_group(
    "gathering",
    _("Gatherings: public events with a time, a place and attendees."),
    reading.list_command,
    reading.show_command,
    reading.reminders_command,
    reading.calendar_command,
    writing.new_command,
    writing.edit_command,
    writing.attend_command,
    writing.decline_command,
)
