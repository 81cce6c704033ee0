"""``identity words`` and ``identity check``, and reading recovery words for other commands.

The 24 *recovery words* are the secret key in another form. ``recovery/words.py``, imported as
``words``, converts and parses them, and this module is their side of the terminal. The commands for
import, restore and hosting use it too. (``WORDS`` is unrelated: it is the translator.)

Words come from a file, a pipe or a hidden prompt. They are never an argument, which other users and
the shell's history would see, and never pass through the local API. So these commands read the
secret file themselves, and only tell the peer that the check was passed, which automatic backups
wait for.
"""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.cli.command import DATA_EXITS, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.prompt import hidden_input
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.recovery.api.words import NoteWordsChecked
from lichen.features.recovery.host_warning import host_warnings
from lichen.features.recovery.wording import key_loss_warnings
from lichen.node.errors import ApiError, cannot_read, cannot_write, no_data
from lichen.node.later import later
from lichen.system.files import new_file

if TYPE_CHECKING:
    from lichen.api.requests import status as status_api
    from lichen.features.recovery import words
    from lichen.feed.identity import Identity
else:
    status_api = later("lichen.api.requests.status")
    words = later("lichen.features.recovery.words")

ROWS = 6
"""The words are printed in four columns of six, numbered down each column."""
CLEAR_SCREEN = b"\x1b[H\x1b[2J\x1b[3J"
"""The escape codes that clear a terminal, and also what has scrolled out of view."""

reveal_option = click.option(
    "--reveal", is_flag=True, help=_("Write the words even to a file or a pipe.")
)
words_option = click.option(
    "--words",
    "words_file",
    metavar="FILE",
    type=click.Path(path_type=Path, readable=False),
    help=_("Read the recovery words from this file; - is standard input."),
)


@command(
    "words",
    examples=("lichen identity words", "lichen identity words --reveal | lpr"),
    exits=(Exit.NO_IDENTITY, Exit.REFUSED, Exit.WRONG_KEY),
)
@reveal_option
async def words_command(session: Session, reveal: bool) -> None:
    """Show the 24 recovery words of your identity, to write them down.

    Whoever has the words can read your private messages and write as you. They are the same as in
    Manyverse. Output that is not a terminal may end up in a log, so it needs --reveal.
    """
    out = session.out
    print_words(session, await own_identity(session), reveal=reveal)
    out.info("\n" + _("Whoever has these words can read your private messages and write as you."))
    # These are for an owner who runs the peers of others, and for Android, where removing the app
    # deletes the key.
    for warning in (*host_warnings(session.home), *key_loss_warnings()):
        out.info(WORDS.translate(warning))
    out.info(_("Write them on paper, clear the screen, then run: lichen identity check"))


def print_words(session: Session, identity: "Identity", *, reveal: bool) -> None:
    """Print the words of an identity. Raises ApiError without a terminal or ``reveal``."""
    out = session.out
    if not reveal and not sys.stdout.isatty():
        raise ApiError(
            Exit.REFUSED.slug,
            _("The words are shown only on a terminal."),
            _("To write them to a file or a pipe, add --reveal."),
        )
    recovery_words = words.words_of(identity)
    cells = [f"{position:2}. {word:10}" for position, word in enumerate(recovery_words, 1)]
    rows = ["".join(cells[row::ROWS]).rstrip() for row in range(ROWS)]
    out.value(
        {"id": identity.id, "words": list(recovery_words)}, "\n".join([identity.id, "", *rows])
    )
    out.flush()


def save_words(identity: "Identity", file: Path) -> None:
    """Write the words of an identity to a new file that only this user reads. Raises ApiError."""
    try:
        with new_file(file) as opened:
            opened.write(f"{' '.join(words.words_of(identity))}\n".encode())
    except OSError as error:
        raise cannot_write(file, error) from error


def write_down(session: Session, identity: "Identity", title: str) -> None:
    """Show the words in a terminal, and ask for three of them from paper.

    The commands for hosting use this. After a wrong answer, it starts again. An empty answer raises
    ApiError. It does not tell the peer that the check was passed.
    """
    out = session.out
    while True:
        try:
            out.warning(title)
            print_words(session, identity, reveal=False)
            out.warning("\n" + _("Write the 24 words on paper, with their numbers."))
            with hidden_input() as ask:
                ask(_("Then press Enter, which clears the screen."))
        finally:
            # Also after Ctrl-C, so that the words do not stay on the screen.
            out.raw(CLEAR_SCREEN)
        out.warning(_("Type these three words from your paper."))
        with hidden_input() as ask:
            answers = {position: ask(_word_prompt(position)) for position in words.draw_positions()}
        try:
            words.check_answers(identity, answers)
        except ApiError as error:
            if not all(answers.values()):  # the input has ended
                raise
            out.warning(error.translate(WORDS)[0])
        else:
            return


@command(
    "check",
    examples=("lichen identity check", "lichen identity check --words words.txt"),
    exits=(*DATA_EXITS, Exit.NO_IDENTITY, Exit.NOT_FOUND),
)
@words_option
async def check_command(session: Session, words_file: Path | None) -> None:
    """Check that you have your recovery words.

    On a terminal, it asks for three of them. From a file or a pipe, it checks all 24.
    """
    identity = await own_identity(session)
    if words_file is None and session.out.can_ask():
        with hidden_input() as ask:
            words.check_answers(
                identity,
                {position: ask(_word_prompt(position)) for position in words.draw_positions()},
            )
    elif (other := ask_identity(session, words_file)).id != identity.id:
        message = _("These words belong to another identity: {id}").format(id=other.id)
        raise ApiError(Exit.WRONG_KEY.slug, message, _("To see yours: lichen identity words"))
    # The request names the id, so that the peer refuses it if its identity is another one.
    checked = await session.ask(NoteWordsChecked(identity.id))
    session.out.value(checked, _("Your words are correct."))


async def own_identity(session: Session) -> "Identity":
    """Return the identity in the secret file, and create none. Raises ApiError."""
    from lichen.node.runtime.home import load_identity  # noqa: PLC0415 (slow, and not for --help)
    from lichen.store.handover import is_staged  # noqa: PLC0415

    # While a change of identity is staged, the secret file may still have the old key.
    if is_staged(session.home.directory):
        await session.ask(status_api.GetStatus())  # finishes an interrupted change of identity
    identity = load_identity(session.home)
    if identity is None:
        raise no_data(session.home.directory)
    return identity


def ask_identity(session: Session, file: Path | None) -> "Identity":
    """Return the identity of the words in a file, or else on standard input. Raises ApiError."""
    with reading_words(session, file):
        if file is not None and file != Path("-"):
            return words.read_words(_read_file(file))
        if not sys.stdin.isatty():
            return words.read_words(sys.stdin.buffer.read(words.TYPED_MAX))
        return _prompt_for_words(session)


@contextmanager
def reading_words(session: Session, file: Path | None) -> Iterator[None]:
    """Wrap the reading of words from ``file``, which may be None. Raises ApiError.

    It refuses words that were given in place of the file's name, and adds suggestions to an error
    about a typo.
    """
    # A name of 12 words or more is taken for recovery words: a crypto wallet's can be that few.
    is_phrase = file and len(words.split_words(file.name)) >= min(words.WALLET_COUNTS)
    # A file that really has such a name is read as usual.
    if is_phrase and not os.path.exists(str(file)):  # noqa: PTH110 (never raises)
        raise usage_error(
            _("Do not give the words as an argument: other programs can read it."),
            _("Remove the command from your shell's history, and run it without the words."),
        )
    try:
        yield
    except words.Mistyped as error:
        # Suggestions come close to the secret, and scripts log their errors.
        if session.out.is_json:
            raise
        raise ApiError(error.slug, error.message, _typo_advice(error)) from None


def _read_file(file: Path) -> bytes:
    try:
        with file.open("rb") as opened:
            return opened.read(words.TYPED_MAX)
    except OSError as error:
        raise cannot_read(file, error) from error


def _prompt_for_words(session: Session) -> "Identity":
    """Read lines until there are enough words or a line is empty, then have typos corrected."""
    # Standard input is a terminal, but standard error is not, or ``--json`` is given.
    if not session.out.can_ask():
        raise usage_error(_("The recovery words are needed, from a file or a pipe."))
    session.out.warning(_("Type or paste the words; they stay hidden. An empty line ends."))
    with hidden_input() as ask:
        typed = ""
        typed_words = list[str]()
        # ``split_words`` gives an empty word for a number that a numbered list leaves out.
        while (count := sum(map(bool, typed_words))) < words.COUNT:
            if not (line := ask(_word_prompt(count + 1))).strip():
                break
            # A line keeps its line break, and may have several words, or all of them.
            typed += line
            typed_words = words.split_words(typed)
        while True:
            try:
                return words.read_words(typed)
            except words.Mistyped as error:
                session.out.warning(f"{error.translate(WORDS)[0]}\n{_typo_advice(error)}")
                # Only the words that are not in the list are asked for again. Other errors end the
                # command.
                for position in error.places:
                    typed_words[position - 1] = ask(_word_prompt(position)).strip()
                    # An empty line gives up.
                    if not typed_words[position - 1]:
                        raise
                typed = " ".join(typed_words)
                typed_words = words.split_words(typed)


def _word_prompt(position: int) -> str:
    return _("Word {place}:").format(place=position)


def _typo_advice(error: words.Mistyped) -> str:
    """Return the words that may have been meant, or else the error's general hint."""
    return "\n".join(map(WORDS.translate, error.suggestions)) or WORDS.translate(error.hint)


COMMANDS: tuple[click.Command, ...] = (words_command, check_command)
