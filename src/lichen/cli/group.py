"""The top-level Click group: its options, its help and the lookup of commands."""

import sys
from collections.abc import Iterable

import click

from lichen.cli import settings
from lichen.cli.tree import find_command, whole_tree
from lichen.cli.words import _
from lichen.version import __version__

CONTEXT = {"help_option_names": ["-h", "--help"], "max_content_width": 100}
START = "start"
EXAMPLES = (
    "lichen                          # be a peer: the same as lichen start",
    'lichen post "Hello, neighbours"',
    "lichen connect net:192.0.2.7:8008~shs:KEY",
    "lichen log --follow",
)


class LichenGroup(click.Group):
    """The commands of ``lichen.cli.tree``, imported when needed."""

    def list_commands(self, _ctx: click.Context) -> list[str]:
        """Return every name, in the order of the help."""
        return [name for section in whole_tree().sections.values() for name in section]

    def get_command(self, _ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Import a command by name."""
        place = find_command(cmd_name)
        if place is None:
            return None
        found = place.load()
        assert isinstance(found, click.Command), "the table names commands"
        return found

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Find the command, or suggest a similar name."""
        name = args[0]
        if self.get_command(ctx, name) is None and not name.startswith("-"):
            import difflib  # noqa: PLC0415 (slow, and only for a slip)

            near = difflib.get_close_matches(name, self.list_commands(ctx), 1)
            words = _("There is no command {name}.").format(name=name)
            if near:
                words += " " + _("Did you mean: lichen {name}").format(name=near[0])
            raise click.UsageError("\n".join([words, *whole_tree().errors.values()]), ctx)
        return super().resolve_command(ctx, args)

    def format_help(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write examples first."""
        write_examples(formatter, EXAMPLES)
        super().format_help(ctx, formatter)

    def format_commands(self, _ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """List the commands by section without importing them, then the apps that failed."""
        tree = whole_tree()
        for title, section in tree.sections.items():
            with formatter.section(title):
                formatter.write_dl(list(section.items()))
        for error in tree.errors.values():
            formatter.write_paragraph()
            formatter.write_text(error)

    def format_epilog(self, _ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Point to the help topics."""
        formatter.write_paragraph()
        formatter.write_text(
            _("See also: lichen help exit-codes, ids, settings. Lichen sends no usage data.")
        )


def write_examples(formatter: click.HelpFormatter, examples: Iterable[str]) -> None:
    """Write example lines exactly as they are to be typed."""
    with formatter.section(_("Examples")):
        for example in examples:
            formatter.write(f"{'':{formatter.current_indent}}{example}\n")
    formatter.write_paragraph()


def build_group() -> LichenGroup:
    """Return the command with all its options."""
    return LichenGroup(
        "lichen",
        invoke_without_command=True,
        callback=_begin,
        help=_(
            "A Secure Scuttlebutt peer: your own log, the logs of your neighbours, no "
            "central server."
        ),
        params=[
            *(setting.option() for setting in settings.START),
            settings.json_option(),
            settings.quiet_option(),
            click.Option(
                ["--color"],
                type=click.Choice(["auto", "always", "never"]),
                default="auto",
                help=_(
                    "Colour: only in a terminal (auto), always or never; NO_COLOR is respected."
                ),
            ),
            click.Option(["--version"], is_flag=True, help=_("Print the version.")),
        ],
        context_settings=dict(CONTEXT),
    )


@click.pass_context
def _begin(ctx: click.Context, /, **parameters: object) -> object:
    if parameters["version"]:
        sys.stdout.write(f"lichen {__version__}\n")
        ctx.exit(0)
    ctx.obj = parameters
    if ctx.invoked_subcommand is not None:
        return None
    assert isinstance(ctx.command, LichenGroup), "the callback belongs to the group"
    start = ctx.command.get_command(ctx, START)
    assert start is not None, "start is in the table"
    with start.make_context(START, [], parent=ctx) as start_context:
        return start.invoke(start_context)
