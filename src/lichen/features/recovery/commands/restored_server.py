"""What ``lichen restore`` tells the operator of a room or a pub."""

from lichen.cli.output import Output
from lichen.cli.words import WORDS, _
from lichen.features.maintenance.api import Restored
from lichen.store.maintenance.servers import RestoredServer
from lichen.system import shell


def describe_restored_server(out: Output, restored: Restored, server: RestoredServer) -> None:
    """Print the roles and invites that may have ended after the backup, and the next steps."""

    def command_line(*words: str) -> str:
        return shell.join(["lichen", *words, "--home", restored.directory])

    out.text(_("All browsers are signed out."))
    if server.staff:
        out.text(_("Check that these people should still have their role:"))
        out.table(
            (_("Feed id"), _("Role"), _("Note for moderators")),
            [(person.id, person.role, person.note) for person in server.staff],
        )
    if server.invites:
        out.text(_("These invites are open, but may have been used or revoked after the backup:"))
        out.table(
            ("#", _("Uses left"), _("Valid until"), _("Note for moderators")),
            [
                (str(invite.number), str(invite.uses), WORDS.moment(invite.expires), invite.note)
                for invite in server.invites
            ],
        )
        revoke = command_line(server.kind, "invites", "--revoke-restored")
        out.text(_("To revoke them all: {command}").format(command=revoke))
    out.flush()
    backup_time = WORDS.moment(restored.manifest.created_ms / 1000)
    if server.kind == "room":
        words = _("Members, bans, names and settings are as of {time}. Repeat any later changes.")
        out.warning(words.format(time=backup_time))
    else:
        words = _("Roles, privacy mode and quotas are as of {time}. Repeat any later changes.")
        out.warning(words.format(time=backup_time))
        words = _(
            "Never start the old pub again. Start this one, and let members connect, which brings "
            "back its later follows and bans. It signs nothing until you confirm: {command}"
        )
        out.warning(words.format(command=command_line("allow-publishing")))
