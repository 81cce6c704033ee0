"""The ``@command`` decorator: ``--json``, ``--quiet``, examples in the help, exit codes."""

import asyncio
import inspect
import math
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

import click
from click.core import ParameterSource

from lichen.cli import settings
from lichen.cli.exits import Exit
from lichen.cli.grammar import synonyms_of
from lichen.cli.group import CONTEXT, did_you_mean, write_examples
from lichen.cli.output import Output, OutputClosed
from lichen.cli.retry import TYPED, offer_retry_with_input
from lichen.cli.session import Session
from lichen.cli.stray_verbs import confirm_stray_verb
from lichen.cli.words import _
from lichen.node.errors import ApiError, no_file
from lichen.system import shell

ALWAYS = (Exit.DONE, Exit.FAILED, Exit.USAGE, Exit.INTERRUPTED)
DATA_EXITS = (Exit.LIMIT, Exit.REFUSED, Exit.LOCKED, Exit.WRONG_KEY, Exit.DAMAGED)
"""The exit codes of any command that opens the data folder; the default of ``exits``."""

PAGE_MAX = 200
"""The most results that the local API returns in one page."""
GROUP_EXAMPLES_MAX = 4
"""The examples in a group's help. The help of each subcommand has all of its own."""
_NEGATIVE_AMOUNT = re.compile(r"-(?!-).*\d")


class LichenCommand(click.Command):
    """A command whose help begins with examples and ends with its exit codes."""

    examples: Sequence[str] = ()
    exits: Sequence[Exit] = ()
    takes_negative_amounts = False
    """An argument such as ``-30 EUR`` is no option. It arrives with a space before it."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Save the arguments as typed, for the retry hint; then parse and check them."""
        ctx.meta[TYPED] = tuple(args)
        if self.takes_negative_amounts:
            args = [f" {arg}" if _NEGATIVE_AMOUNT.match(arg) else arg for arg in args]
        rest = super().parse_args(ctx, args)
        for param in self.params:
            _refuse_nan(ctx, param)
            _refuse_empty_audience(ctx, param)
        return rest

    def format_help(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write examples, usage, description, options, exit codes."""
        write_examples(formatter, self.examples)
        super().format_help(ctx, formatter)

    def format_epilog(self, _ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the command's exit codes."""
        with formatter.section(_("Exit codes")):
            formatter.write_dl([(str(int(code)), code.words) for code in sorted(self.exits)])


def _refuse_nan(ctx: click.Context, param: click.Parameter) -> None:
    """Refuse "nan", which passes Click's check of any range."""
    value = ctx.params.get(param.name or "")
    if isinstance(param.type, click.FloatRange) and isinstance(value, float) and math.isnan(value):
        raise click.BadParameter(_("That is not a number."), ctx, param)


def _refuse_empty_audience(ctx: click.Context, param: click.Parameter) -> None:
    """Refuse an empty circle or group that would count as none, as from an unset shell variable."""
    name = param.name or ""
    is_typed = ctx.get_parameter_source(name) is ParameterSource.COMMANDLINE
    counts_as_none = param.default == "" and ctx.params.get(name) == ""
    if {"--circle", "--group"} & {*param.opts} and is_typed and counts_as_none:
        raise click.BadParameter(
            _("It is empty. Give a name, or leave the option out."), ctx, param
        )


class CommandGroup(click.Group):
    """A command with subcommands. If none is named, it runs ``default`` or shows its help."""

    default = ""
    own_synonyms: Mapping[str, str] = {}

    @property
    def synonyms(self) -> dict[str, str]:
        """Return the words that work but are not listed, each with its subcommand."""
        return synonyms_of(self.commands, self.own_synonyms)

    def get_command(self, _ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Return a subcommand by its name or a synonym."""
        subcommand = self.commands.get(self.synonyms.get(cmd_name, cmd_name))
        return subcommand or (_group_help if cmd_name == "help" else None)

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Insert the default subcommand before options other than the help."""
        first = args[0] if args else "-"
        if first.startswith("-") and first not in ctx.help_option_names:
            if self.default:
                args = [self.default, *args]
            elif not any(self.get_command(ctx, arg) for arg in args):
                args = ["help", *args]
        return super().parse_args(ctx, args)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Find the subcommand, or list the available ones."""
        if self.get_command(ctx, args[0]) is None and not args[0].startswith("-"):
            from lichen.cli.suggestions import similar_subcommands  # noqa: PLC0415 (only for a slip)

            path = ctx.command_path
            names = self.list_commands(ctx)
            message = _("{path} has no {name}. Available: {names}.")
            message = message.format(path=path, name=args[0], names=", ".join(names))
            if near := similar_subcommands(path.partition(" ")[2], args[0], names):
                message += "\n" + did_you_mean(f"lichen {suggestion}" for suggestion in near)
            raise click.UsageError(message, ctx)
        return super().resolve_command(ctx, args)

    def format_help(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the help, after one example each of the first subcommands, ``create`` first."""
        subcommands = sorted(
            self.commands.values(), key=lambda subcommand: subcommand.name != "create"
        )
        examples = [
            line for subcommand in subcommands for line in getattr(subcommand, "examples", ())[:1]
        ]
        write_examples(formatter, examples[:GROUP_EXAMPLES_MAX])
        super().format_help(ctx, formatter)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """List the subcommands with whole sentences; Click would cut them off."""
        from lichen.cli.overview import group_summaries  # noqa: PLC0415 (only for the help)

        with formatter.section(_("Commands")):
            formatter.write_dl(list(group_summaries(self, ctx).items()))


def command_group(
    name: str,
    summary: str,
    *commands: click.Command,
    default: str = "",
    synonyms: Mapping[str, str] = {},
) -> CommandGroup:
    """Return the command ``lichen NAME`` with these subcommands; ``summary`` is its help.

    Without a subcommand it runs ``default``, or shows the help. ``synonyms`` maps unlisted words to
    subcommands. ``new``, ``ls``, ``view`` and ``rm`` always work for ``create``, ``list``, ``show``
    and ``remove``, unless a subcommand has that name.
    """
    group = CommandGroup(
        name,
        help=summary,
        commands=list(commands),
        no_args_is_help=False,
        context_settings=dict(CONTEXT),
    )
    group.default = default
    group.own_synonyms = synonyms
    return group


def command(
    name: str,
    *,
    examples: Sequence[str],
    exits: Sequence[Exit] = DATA_EXITS,
    sets: Sequence[settings.Setting] = settings.COMMON,
) -> Callable[[Callable[..., object]], LichenCommand]:
    """Return a decorator that turns a function into a command. Its docstring is the help.

    The function takes a ``Session`` and its Click parameters, and may be a coroutine. It returns an
    ``Exit``, or None for success, and raises ``ApiError`` on failure.

    The help starts with ``examples``, and lists ``exits`` with the codes that every command has.
    ``sets`` are the settings that get an option. ``--json`` and ``--quiet`` are always added,
    and ``-n`` for ``--limit`` if it is free.
    """

    def decorate(function: Callable[..., object]) -> LichenCommand:
        own_params = list(reversed(getattr(function, "__click_params__", [])))
        new_command = LichenCommand(
            name,
            callback=_runner(function, sets),
            params=[*own_params, *(setting.option() for setting in sets), settings.json_option()],
            help=_(inspect.getdoc(function) or name),
            context_settings=dict(CONTEXT),
        )
        taken = {flag for param in own_params for flag in param.opts}
        if free := [flag for flag in settings.QUIET_FLAGS if flag not in taken]:
            new_command.params.append(settings.quiet_option(free))
        for param in own_params:
            is_count = "--limit" in param.opts and isinstance(param.type, click.IntRange)
            if is_count and "-n" not in taken:
                param.opts.append("-n")
        new_command.examples = examples
        new_command.exits = sorted({*ALWAYS, *exits})
        return new_command

    return decorate


def limit_option(default: int) -> Callable[[Callable[..., object]], Callable[..., object]]:
    """Return the option ``--limit``, which passes a page size of at most ``PAGE_MAX``."""
    return click.option(
        "--limit",
        type=click.IntRange(min=1, max=PAGE_MAX),
        metavar="N",
        default=default,
        show_default=True,
        help=_("Maximum number of results."),
    )


def _runner(
    function: Callable[..., object], sets: Sequence[settings.Setting]
) -> Callable[..., int]:
    def run(is_json: bool, hides_info: bool = False, **parameters: object) -> int:
        context = click.get_current_context()
        group = context.find_root().obj or {}
        for param in context.command.params:
            if isinstance(param.type, click.Path) and param.name in parameters:
                parameters[param.name] = _expand_paths(parameters[param.name])
        own_flags = {setting.name: parameters.pop(setting.name) for setting in sets}
        session = Session(
            Output(
                is_json=is_json or bool(group.get("is_json")),
                colour=group.get("color", "auto"),
                is_quiet=hides_info or bool(group.get("hides_info")),
            ),
            settings.chosen(settings.START, own_flags, group),
        )
        try:
            confirm_stray_verb(session.out, context)
            with offer_retry_with_input(session, context):
                code = finish(function(session, **parameters))
            session.out.flush()
        except OutputClosed as closed:
            if closed.error is not None:
                raise closed.error from closed
            return Exit.DONE
        except ApiError:
            session.out.end_quiet()
            raise
        finally:
            session.out.end_progress()
        if code != Exit.DONE:
            session.out.end_quiet()
        return code

    return run


def _expand_paths(value: object) -> object:
    if isinstance(value, tuple):
        return tuple(map(_expand_paths, value))
    return type(value)(shell.path_of(str(value))) if isinstance(value, str | Path) else value


def finish(result: object) -> int:
    """Run a command's coroutine, if it is one, and return its exit code."""
    if inspect.iscoroutine(result):
        result = asyncio.run(result)
    return int(result) if isinstance(result, int) else Exit.DONE


def usage_error(message: str, hint: str = "") -> ApiError:
    """Return an error for wrong usage (exit code 2). ``hint`` says what to do instead."""
    return ApiError(Exit.USAGE.slug, message, hint)


def absolute_path(file: Path, *, must_exist: bool = False) -> str:
    """Return the absolute path, since the peer has another working directory. Raises ApiError."""
    if must_exist and not file.is_file():
        raise no_file(file)
    return str(file.absolute())


@command("help", examples=("lichen circle help",), exits=())
def _group_help(session: Session) -> None:
    """Explain a group of commands."""
    group = click.get_current_context().parent
    assert group is not None, "only groups have this command"
    topic = group.command_path.partition(" ")[2]
    text = group.get_help()
    session.out.value({"topic": topic, "text": text}, text)
