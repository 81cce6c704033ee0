"""What ``lichen restore`` tells the operator of a room or a pub.

A restore undoes what happened after the backup, so a role or an invite that has ended since is
valid again. The operator has to check them.

A *room* only relays connections, and has all its state in its database. A *pub* also publishes its
members and bans in its own feed. So it can get the later ones back from its members, and would
split (fork) that feed if it signed before it has them.
"""

from lichen.cli.output import Output
from lichen.cli.words import WORDS, _
from lichen.features.maintenance.api import Restored
from lichen.store.maintenance.servers import RestoredServer
from lichen.system import shell


def describe_restored_server(out: Output, restored: Restored, server: RestoredServer) -> None:
    """Print the roles and invites that may have ended after the backup, and the next steps.

    ``server.staff`` are the people with a role, and ``server.kind`` is "room" or "pub", which is
    also the name of its command group.
    """

    def command_line(*arguments: str) -> str:
        # Without ``--home``, the command might reach another data folder than the restored one.
        return shell.join(["lichen", *arguments, "--home", restored.directory])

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
        template = _(
            "Members, bans, names and settings are as of {time}. Repeat any later changes."
        )
        out.warning(template.format(time=backup_time))
    else:
        template = _("Roles, privacy mode and quotas are as of {time}. Repeat any later changes.")
        out.warning(template.format(time=backup_time))
        template = _(
            "Never start the old pub again. Start this one, and let members connect, which brings "
            "back its later follows and bans. It signs nothing until you confirm: {command}"
        )
        out.warning(template.format(command=command_line("allow-publishing")))
