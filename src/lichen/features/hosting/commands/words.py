"""``lichen host words``: show a hosted member their recovery words in the host's terminal.

The words are the member's secret key. They are never sent to a phone at the host's Wi-Fi address,
since anybody on that Wi-Fi can pose as it. Instead the phone shows a number, which the member takes
to the host (see ``words_requests``).

The command reads the member's key from the data folder, since no API method returns words.
"""

import sys

import click

from lichen.cli.command import command
from lichen.cli.session import Session
from lichen.cli.words import _
from lichen.features.hosting import api
from lichen.features.hosting.commands.terms import EXITS
from lichen.features.recovery.commands.words import print_words, reveal_option, write_down


@command("words", examples=("lichen host words 123-456",), exits=EXITS)
@click.argument("number", nargs=-1, required=True, metavar="NUMBER")
@reveal_option
async def words_command(session: Session, number: tuple[str, ...], *, reveal: bool) -> None:
    """Show a member their recovery words, by the number on their phone.

    Members who have only the Wi-Fi address ask for this under Settings. Leave the screen to them.
    """
    from lichen.features.hosting.words_requests import find_asker  # noqa: PLC0415 (not for --help)

    # The number may have been typed with a space, as several arguments.
    record, identity = find_asker(session.home.directory, "".join(number))
    title = _("Only {name} should see these words.").format(name=record.name)
    # With ``--reveal`` or without a terminal to ask at, the words are printed and not checked.
    # ``print_words`` refuses a file or pipe unless ``--reveal`` is given.
    if reveal or not (session.out.can_ask() and sys.stdout.isatty()):
        session.out.info(title)
        print_words(session, identity, reveal=reveal)
        return
    # This returns once three of the words have been typed from paper. The note then records that
    # the member has their words, and ends their request.
    write_down(session, identity, title)
    await session.ask(api.NoteMemberWords(record.feed))
    session.out.info(_("Your words are correct."))
