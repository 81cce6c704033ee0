"""The command group ``lichen host``, for an owner who runs the peers of neighbours."""

from lichen.cli.command import command_group
from lichen.cli.words import _
from lichen.features.hosting.commands import answer, members, setup, terms, words
from lichen.features.hosting.relocation.commands import move_command
from lichen.features.hosting.standby.commands import take_over_command
from lichen.features.sites.commands import sites_command

host_command = command_group(
    "host",
    _("Host neighbours who have only a phone."),
    setup.setup_command,
    terms.start_command,
    terms.status_command,
    answer.answer_command,
    terms.agree_command,
    terms.close_command,
    terms.trust_wifi_command,
    members.members_command,
    members.sign_in_command,
    words.words_command,
    members.invite_command,
    members.remove_command,
    members.delete_command,
    members.confirm_deleting_command,
    terms.end_command,
    members.restore_command,
    sites_command,
    move_command,
    take_over_command,
    synonyms={"list": "members", "set-up": "setup"},
)
