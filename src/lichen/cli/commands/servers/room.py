
from lichen.cli.commands.servers.kinds import server_section
from lichen.cli.commands.servers.members import MEMBER_COMMANDS, aliases_command
from lichen.cli.commands.servers.serving import SERVER_COMMANDS
from lichen.cli.words import _

room_command = server_section(
    "room",
    _("Run a room, through which peers meet."),
    [*SERVER_COMMANDS, *MEMBER_COMMANDS, aliases_command],
    without=("hops", "verify", "hmac_key"),
)
