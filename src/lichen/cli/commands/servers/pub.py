
from lichen.cli.commands.servers.kinds import server_section
from lichen.cli.commands.servers.members import MEMBER_COMMANDS
from lichen.cli.commands.servers.serving import SERVER_COMMANDS
from lichen.cli.words import _
from lichen.rooms.policy import ROOM_QUOTAS

pub_command = server_section(
    "pub",
    _("Run a pub, which stores its members' messages."),
    [*SERVER_COMMANDS, *MEMBER_COMMANDS],
    without=ROOM_QUOTAS,
)
