"""``man``: manual pages in roff (man(7)), generated from the texts of ``--help``."""

import inspect
import os
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

import click

from lichen.cli.command import command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.grammar import without_list_verb
from lichen.cli.group import EXAMPLES
from lichen.cli.overview import summaries
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.node.errors import ApiError
from lichen.program.commands.scripting.completion import Position
from lichen.store.errors import DISK_FULL, reason_of
from lichen.version import __version__
from lichen.words import phrase_of

HELPER = "git-remote-ssb"
# Roff would turn these into typographic characters, and examples could not be copied.
_ESCAPES = {
    "\\": r"\e",
    "-": r"\-",
    "'": r"\(aq",
    '"': r"\(dq",
    "`": r"\(ga",
    "~": r"\(ti",
    "^": r"\(ha",
    "\b": "",
}


@command(
    "man",
    examples=("lichen man --out ~/.local/share/man/man1", "lichen man git clone | man -l -"),
    exits=(Exit.REFUSED, Exit.LIMIT),
    sets=(),
)
@click.argument("topic", metavar="[COMMAND]...", nargs=-1)
@click.option(
    "--out",
    "folder",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help=_("Write the pages of the command and of all below it into this folder."),
)
def man_command(session: Session, topic: tuple[str, ...], folder: Path | None) -> None:
    """Print or install manual pages."""
    pages = _pages_of(topic)
    if folder is None:
        name, text = next(pages)
        session.out.value({"name": name, "text": text}, text)
        return
    os.umask(0o022)  # pages are for all users
    try:
        folder.mkdir(parents=True, exist_ok=True)
        written = {folder / f"{name}.1": text for name, text in pages}
        for path, text in written.items():
            path.write_text(text + "\n", encoding="ascii")
    except OSError as error:
        reason = reason_of(error)
        template = _("The folder {path} cannot be used: {words}.")
        raise ApiError(
            (Exit.LIMIT if reason == DISK_FULL else Exit.REFUSED).slug,
            template.format(path=folder, words=WORDS.translate(phrase_of(reason))),
        ) from error
    session.out.value({"folder": str(folder), "pages": len(written)}, str(folder))
    session.out.info(_("Next: {command}").format(command=f"man {next(iter(written)).stem}"))


def _pages_of(topic: tuple[str, ...]) -> Iterator[tuple[str, str]]:
    if topic != (HELPER,):
        position = Position(without_list_verb(list(topic)))
        if position.arguments:
            template = _("There is no command {name}.")
            raise usage_error(template.format(name=" ".join(topic)))
        yield from _pages_below(position.context)
    if topic in {(), (HELPER,)}:
        yield HELPER, _helper_page()


def _pages_below(context: click.Context) -> Iterator[tuple[str, str]]:
    yield _name(context), _command_page(context)
    for subcommand in summaries(context):
        yield from _pages_below(Position([*context.command_path.split()[1:], subcommand]).context)


def _name(context: click.Context) -> str:
    return context.command_path.replace(" ", "-")


def _command_page(context: click.Context) -> str:
    described = context.command
    parent = context.parent
    name = _name(context)
    listed = summaries(parent) if parent else {}
    summary = listed.get(str(context.info_name)) or described.get_short_help_str(200)
    options = (param for param in described.get_params(context) if isinstance(param, click.Option))
    exits = getattr(described, "exits", ()) if parent else Exit
    sections = {
        "SYNOPSIS": _text(
            " ".join([context.command_path, *described.collect_usage_pieces(context)])
        ),
        "DESCRIPTION": _text(described.help or ""),
        "COMMANDS": _list(summaries(context).items()),
        "OPTIONS": _list(filter(None, (option.get_help_record(context) for option in options))),
        "EXAMPLES": _verbatim(getattr(described, "examples", ()) if parent else EXAMPLES),
        "EXIT STATUS": _list((str(int(code)), code.words) for code in exits),
    }
    others = [
        _name(parent) if parent else HELPER,
        *(f"{name}-{subcommand}" for subcommand in summaries(context)),
    ]
    return _page(name, summary, sections, others)


def _helper_page() -> str:
    summary = _("Git runs this program for ssb:// URLs. See lichen git --help.")
    variables = {
        "LICHEN_HOME": _("The data folder; without it, the git setting lichen.home counts."),
        "LICHEN_GIT_WAIT": _("Seconds to wait for missing data from other peers."),
    }
    sections = {
        "SYNOPSIS": _text(f"{HELPER} REMOTE URL"),
        "DESCRIPTION": _text(summary),
        "ENVIRONMENT": _list(variables.items()),
        "EXAMPLES": _verbatim(
            ("lichen git create garden", "git push ssb main", "git clone ssb://ID garden")
        ),
    }
    return _page(HELPER, summary, sections, ("lichen-git", "git"))


def _page(name: str, summary: str, sections: Mapping[str, str], others: Iterable[str]) -> str:
    whole = {
        "NAME": _escape(f"{name} - {summary}"),
        **sections,
        "SEE ALSO": ",\n".join(f".BR {_escape(other)} (1)" for other in others),
    }
    head = f'.TH {_escape(name.upper())} 1 "" "Lichen {__version__}"\n.nh\n.ad l'
    return "\n".join([head, *(f".SH {title}\n{text}" for title, text in whole.items() if text)])


def _text(text: str) -> str:
    return "\n.PP\n".join(
        _verbatim(part.split("\n")[1:])
        if part.startswith("\b")
        else _escape(" ".join(part.split()))
        for part in inspect.cleandoc(text).split("\n\n")
    )


def _list(rows: Iterable[tuple[str, str]]) -> str:
    return "\n".join(
        f".TP\n\\fB{_escape(term)}\\fR\n{_text(description)}" for term, description in rows
    )


def _verbatim(lines: Iterable[str]) -> str:
    text = "\n".join(_escape(part) for line in lines for part in line.split("\n"))
    return f".nf\n{text}\n.fi" if text else ""


def _escape(line: str) -> str:
    text = "".join(_ESCAPES.get(c, c) if c.isascii() else f"\\[u{ord(c):04X}]" for c in line)
    return f"\\&{text}" if text.startswith(".") else text
