"""``lichen host move``: stop for good, and make the backup from which another computer goes on.

A host runs the peers of its members. The move *retires* its data folder, so that nothing is signed
here again and no feed can fork. ``departure.py`` does the work, and continues where it was if the
command is repeated.
"""

from pathlib import Path

import click

from lichen.cli.command import DATA_EXITS, absolute_path, command
from lichen.cli.exits import Exit
from lichen.cli.session import Session, connect
from lichen.cli.words import WORDS, _
from lichen.features.hosting import api
from lichen.features.hosting.commands.terms import require_consent, yes_option
from lichen.features.hosting.relocation import wording
from lichen.features.maintenance.commands.progress import watch_progress
from lichen.node.errors import ApiError
from lichen.node.runtime.home import refuse_retired


@command(
    "move",
    examples=("lichen host move /media/stick", "lichen host move --yes"),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("folder", required=False, type=click.Path(path_type=Path, readable=False))
@yes_option
async def move_command(session: Session, folder: Path | None, *, yes: bool) -> None:
    """Move to another computer: stop here for good, and make the last backup.

    It goes to FOLDER, or to that of your automatic backups. Restore it on the new computer, and
    phones stay signed in. If the backup fails, run this again.
    """
    out = session.out
    path = absolute_path(folder) if folder else None
    # Not ``session.client``, which would add that this Lichen has moved.
    async with connect(session.home, session.settings) as client, session.checking(client):
        has_begun = await api.CheckHostMove(path).call(client)
        # A repeat asks nothing, since the folder is retired already.
        if not has_begun:
            # The Wi-Fi address stays behind, and with it the members who know no other.
            if warning := wording.left_behind(await api.ListMembers().call(client)):
                out.warning(WORDS.translate(warning))
            if not yes:
                require_consent(session, wording.FINAL)
        try:
            moved = await watch_progress(out, api.MoveHost(path).stream(client))
        except ApiError as error:
            # The peer has died. If the folder is retired, say so, since the usual advice to start
            # the peer again would not help.
            if error.slug == Exit.UNREACHABLE.slug:
                refuse_retired(session.home)
            raise
    # With --json, ``watch_progress`` has printed the result.
    if not out.is_json:
        out.text(_("The backup is in {path}").format(path=moved.folder))
        out.info("\n".join(map(WORDS.translate, wording.next_steps(moved))))
