"""The command ``poll keep``, which signs the owner's earlier answers again.

An answer does not count after its key was replaced, or in a poll that a new circle has asked again.
Each published message is one repeated answer.
"""

import click

from lichen.apps.circles import api
from lichen.apps.circles.commands.dialogue import PUBLISHES, report
from lichen.sdk.cli import WORDS, Session, command


@command("keep", examples=("lichen poll keep mill",), exits=PUBLISHES)
@click.argument("circle", metavar="CIRCLE")
async def keep_command(session: Session, circle: str) -> None:
    """Repeat the open answers and future shifts of your old identity in a circle.

    This works once the steward has admitted you in place of that identity. In a continued circle,
    it also repeats your answers to the questions that were asked again.
    """
    done = await session.ask(api.KeepAnswers(circle))
    count = len(done.messages)
    sentence = WORDS.ngettext("Kept {count} answer.", "Kept {count} answers.", count)
    report(session.out, done, sentence.format(count=count) if count else "")
