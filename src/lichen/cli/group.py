"""The top-level Click group: its options, its help and the lookup of commands."""

import sys
from collections.abc import Iterable

import click

from lichen.cli import settings
from lichen.cli.grammar import without_list_verb
from lichen.cli.tree import find_command, whole_tree
from lichen.cli.words import _
from lichen.version import __version__

CONTEXT = {"help_option_names": ["-h", "--help"], "max_content_width": 100}
START = "start"
EXAMPLES = ("lichen start --open", 'lichen post "Hello, neighbours"')


class LichenGroup(click.Group):
    """The commands of ``lichen.cli.tree``, imported when needed."""

    def list_commands(self, _ctx: click.Context) -> list[str]:
        """Return every name, in the order of the help."""
        return list(whole_tree().summaries)

    def get_command(self, _ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Import a command by name."""
        location = find_command(cmd_name)
        if location is None:
            return None
        command = location.load()
        assert isinstance(command, click.Command), "the table names commands"
        return command

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Find the command, or suggest what was probably meant."""
        name = args[0]
        if self.get_command(ctx, name) is None and not name.startswith("-"):
            from lichen.cli.suggestions import similar_commands  # noqa: PLC0415 (only for a slip)

            message = _("There is no command {name}.").format(name=name)
            if near := similar_commands(name, self.list_commands(ctx)):
                message += " " + did_you_mean(f"lichen {suggestion}" for suggestion in near)
            raise click.UsageError("\n".join([message, *whole_tree().errors.values()]), ctx)
        return super().resolve_command(ctx, without_list_verb(args))

    def format_help(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the short help, which fits on one screen."""
        from lichen.cli.overview import write_everyday  # noqa: PLC0415 (only for the help)

        write_examples(formatter, EXAMPLES)
        self.format_usage(ctx, formatter)
        self.format_help_text(ctx, formatter)
        write_everyday(formatter)
        formatter.write_paragraph()
        formatter.write_text(_("--json prints JSON, and --home DIR chooses another data folder."))
        formatter.write_text(_("Every command and option: lichen help --all"))
        formatter.write_text(_("The options of the peer: lichen start --help"))

    def full_help(self, ctx: click.Context) -> str:
        """Return the help with every command, and the options that may come before one."""
        from lichen.cli.overview import write_all  # noqa: PLC0415 (only for the help)

        formatter = ctx.make_formatter()
        self.format_usage(ctx, formatter)
        self.format_help_text(ctx, formatter)
        write_all(ctx, formatter)
        click.Command.format_options(self, ctx, formatter)
        formatter.write_paragraph()
        formatter.write_text(
            _("See also: lichen help exit-codes, ids, settings. Lichen sends no usage data.")
        )
        return formatter.getvalue().rstrip()


def did_you_mean(commands: Iterable[str]) -> str:
    """Return the sentence that offers some commands."""
    return _("Did you mean: {choices}").format(choices=", ".join(commands))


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
            "Talk, decide and share with your neighbours over Secure Scuttlebutt. Without a "
            "command, the peer starts."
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
