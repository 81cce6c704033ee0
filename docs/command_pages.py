"""The command reference: an index, a page for each group, and one for each section's others."""

# ruff: noqa: INP001 (imported by a script)

import inspect
from collections import Counter
from collections.abc import Iterable, Iterator

import click
from markup import code_block, escape, table

from lichen.cli.command import ALWAYS, DATA_EXITS, CommandGroup
from lichen.cli.exits import Exit
from lichen.cli.grammar import VERBS
from lichen.cli.group import build_group
from lichen.cli.overview import summaries
from lichen.cli.tree import built_in_tree

Option = tuple[str, str]
"""The flags of an option and its help."""
SHARED_USES_MIN = 5
INTRO = """\
These pages have the same texts as `lichen COMMAND --help`. `lichen` without a command is
`lichen start`. [Search and input formats](input.md) explains how to write ids, dates and amounts.

Groups use the verbs `create`, `list`, `show` and `remove`; `new`, `ls`, `view` and `rm` work too.
`--yes` skips a question, `--force` replaces a file, and `--anyway` overrides a refusal.
"""
GLOBAL_INTRO = """\
These options can be given before any command, and after the commands that use them.
[Settings](settings.md) has their defaults and the config file.
"""
SEE_INDEX = """\
[Commands](../commands.md) explains the [global](../commands.md#global-options) and
[shared options](../commands.md#shared-options), and the [exit codes](../commands.md#exit-codes).
"""


class Reference:
    """The tree of commands, and the options that are explained only once."""

    def __init__(self) -> None:
        group = build_group()
        self.root = click.Context(group, info_name="lichen", **group.context_settings)
        self.sections = built_in_tree().sections
        self.globals = _options(self.root)
        uses = Counter(option for context in _walk(self.root) for option in _options(context))
        common = [option for option, count in uses.items() if count >= SHARED_USES_MIN]
        meanings = Counter(flags for flags, _text in common)
        self.shared = sorted(
            {option for option in common if meanings[option[0]] == 1} - {*self.globals}
        )

    def pages(self) -> dict[str, list[str]]:
        """Return the Markdown blocks of each page, by its path."""
        pages = {"reference/commands.md": list(self._index())}
        for title, names in self.sections.items():
            for name in names:
                top = _below(self.root, name)
                path = f"reference/{self._path(title, name)}"
                if isinstance(top.command, click.Group):
                    pages[path] = [f"# {top.command_path}", *self._body(top), SEE_INDEX]
                    contexts = list(_walk(top))
                else:
                    pages.setdefault(path, [f"# {title}", SEE_INDEX])
                    contexts = [top]
                for context in contexts:
                    pages[path] += [f"## {context.command_path}", *self._body(context)]
        return pages

    def _path(self, title: str, name: str) -> str:
        is_group = isinstance(_below(self.root, name).command, click.Group)
        return f"commands/{name if is_group else title.lower().replace(' ', '-')}.md"

    def _index(self) -> Iterator[str]:
        yield from ("# Commands", INTRO)
        for title, listed in self.sections.items():
            yield f"## {title}"
            links = (f"[`{name}`]({self._path(title, name)}#lichen-{name})" for name in listed)
            rows = zip(links, map(escape, listed.values()), strict=True)
            yield table(("command", "purpose"), rows)
        yield from ("## Global options", GLOBAL_INTRO, _options_table(self.globals))
        yield from ("## Shared options", _options_table(self.shared), "## Exit codes")
        yield (
            f"Every command can end with {_numbers(ALWAYS)}, and one that opens the data folder "
            f"with {_numbers(DATA_EXITS)}. Treat an unknown code as a failure. With `--json`, an "
            "error has the name in `error`."
        )
        yield table(
            ("code", "name", "meaning"),
            ((str(int(code)), f"`{code.slug}`", escape(code.words)) for code in Exit),
        )

    def _body(self, context: click.Context) -> Iterator[str]:
        command = context.command
        if isinstance(command, CommandGroup):
            yield from (*_paragraphs(command), _describe_group(command))
            return
        usage = " ".join([context.command_path, *command.collect_usage_pieces(context)])
        yield from (code_block([usage], "text"), *_paragraphs(command))
        options = [option for option in _options(context) if option not in self.globals]
        yield _options_table(option for option in options if option not in self.shared)
        if shared := [f"`{option[0]}`" for option in options if option in self.shared]:
            yield f"Shared options: {', '.join(shared)}."
        yield code_block(getattr(command, "examples", ()), "sh")
        codes = {*getattr(command, "exits", ())} - {*ALWAYS}
        if codes := codes - {*DATA_EXITS} if codes >= {*DATA_EXITS} else codes:
            yield f"Other exit codes: {_numbers(codes)}."


def _below(parent: click.Context, name: str) -> click.Context:
    assert isinstance(parent.command, click.Group)
    command = parent.command.get_command(parent, name)
    assert command is not None
    return click.Context(command, parent, name)


def _walk(parent: click.Context) -> Iterator[click.Context]:
    for name in summaries(parent):
        yield (context := _below(parent, name))
        yield from _walk(context)


def _paragraphs(command: click.Command) -> Iterator[str]:
    for paragraph in inspect.cleandoc(command.help or "").split("\n\n"):
        # click does not reflow a paragraph that starts with \b.
        if paragraph.startswith("\b"):
            yield code_block(paragraph.splitlines()[1:], "text")
        else:
            yield escape(paragraph)


def _describe_group(group: CommandGroup) -> str:
    sentences = [f"Without a subcommand, it runs `{group.default}`."] if group.default else []
    own = {
        synonym: name for synonym, name in group.synonyms.items() if synonym not in VERBS.values()
    }
    if own:
        pairs = ", ".join(f"`{synonym}` for `{name}`" for synonym, name in sorted(own.items()))
        sentences.append(f"Synonyms: {pairs}.")
    return " ".join(sentences)


def _options(context: click.Context) -> list[Option]:
    params = context.command.get_params(context)
    records = (
        param.get_help_record(context) for param in params if isinstance(param, click.Option)
    )
    return [record for record in records if record]


def _options_table(options: Iterable[Option]) -> str:
    # A code span in a table cannot hold "|" in a way that both git hosts and the site display.
    rows = ((f"`{flags.replace('|', ', ')}`", escape(text)) for flags, text in options)
    return table(("option", "effect"), rows)


def _numbers(codes: Iterable[Exit]) -> str:
    return ", ".join(str(int(code)) for code in sorted(codes))
