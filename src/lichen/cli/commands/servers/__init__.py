"""``room`` and ``pub``: run a server and manage it."""

from lichen.cli.commands.servers.admin import SERVER_COMMANDS
from lichen.cli.commands.servers.kinds import server_section
from lichen.cli.commands.servers.members import MEMBER_COMMANDS, aliases_command
from lichen.cli.words import _
from lichen.rooms.policy import ROOM_QUOTAS

pub_command = server_section(
    "pub",
    _("Run a pub, which stores its members' messages."),
    [*SERVER_COMMANDS, *MEMBER_COMMANDS],
    without=ROOM_QUOTAS,
)


room_command = server_section(
    "room",
    _("Run a room, through which peers meet."),
    [*SERVER_COMMANDS, *MEMBER_COMMANDS, aliases_command],
    without=("hops", "verify", "hmac_key"),
)
