"""``completion``: shell scripts that call this command for candidates.

A script passes the line up to the cursor, and gets one candidate per line, followed by a tab and a
description. Names are untrusted, so every script inserts them quoted.
"""

import asyncio
import os
import re
import shlex
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

import click

from lichen.cli.command import PAGE_MAX, CommandGroup, command
from lichen.cli.config import BY_NAME, name_of
from lichen.cli.members import list_member, member, text_member
from lichen.cli.overview import summaries
from lichen.cli.session import Session, connect
from lichen.cli.settings import LAN_MODES
from lichen.cli.terminal import safe_line
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.program.commands.topics import TOPICS

if TYPE_CHECKING:
    from lichen.api.client import Client


SCRIPTS = {
    "bash": r"""_lichen() {
    local word
    COMPREPLY=()
    while IFS= read -r word; do
        COMPREPLY+=("$word")
    done < <("${1/#\~/$HOME}" completion bash \
        --line="${COMP_LINE:0:COMP_POINT}" --word="$2" 2>/dev/null)
}
complete -o default -F _lichen lichen""",
    "zsh": r"""#compdef lichen
_lichen() {
    local -a found
    local line="${(j: :)words[1,CURRENT-1]} $QIPREFIX$PREFIX"
    found=(${(f)"$(${(Q)~words[1]} completion zsh --line="$line" 2>/dev/null)"})
    if (( $#found )); then
        _describe lichen found -M 'm:{[:lower:][:upper:]}={[:upper:][:lower:]}'
    else
        compset -P '--[^=]#='
        _files
    fi
}
if [[ $funcstack[1] == _lichen ]]; then _lichen; else compdef _lichen lichen; fi""",
    "fish": r"""function __lichen_complete
    set -g __lichen_found (lichen completion fish \
        --line=(commandline -cp | string collect) 2>/dev/null)
    set -q __lichen_found[1]
end
complete -c lichen -n __lichen_complete -f -a '$__lichen_found'""",
    "powershell": r"""Register-ArgumentCompleter -Native -CommandName lichen -ScriptBlock {
    param($word, $ast, $cursor)
    $length = $cursor - $ast.Extent.StartOffset
    $line = $ast.Extent.Text.PadRight($length).Substring(0, $length)
    lichen completion powershell "--line=$line" 2>$null | ForEach-Object {
        $value, $help = $_ -split "`t", 2
        $text = $value
        if ($value -notmatch '^[\w=-]+$') {
            $generation = [Management.Automation.Language.CodeGeneration]
            $text = "'" + $generation::EscapeSingleQuotedStringContent($value) + "'"
        }
        [Management.Automation.CompletionResult]::new($text, $value, 'ParameterValue', "$help ")
    }
}""",
}
_CURSOR = "\0"


@command(
    "completion",
    examples=(
        'eval "$(lichen completion bash)"    # ~/.bashrc',
        'eval "$(lichen completion zsh)"     # ~/.zshrc, after compinit',
        "lichen completion fish | source     # ~/.config/fish/config.fish",
        "lichen completion powershell | Out-String | Invoke-Expression  # $PROFILE",
    ),
    exits=(),
)
@click.argument("shell", type=click.Choice(list(SCRIPTS), case_sensitive=False))
@click.option("--line", hidden=True)
@click.option("--word", hidden=True)
async def completion_command(
    session: Session, shell: str, line: str | None, word: str | None
) -> None:
    """Print the script for tab completion in a shell."""
    if line is None:
        session.out.value({"shell": shell, "script": SCRIPTS[shell]}, SCRIPTS[shell])
        return
    (*before, typed), quote = _split(line)
    for value, description in (await find_candidates(before[1:], typed)).items():
        if shell == "bash":
            text = _for_bash(value, typed, word, quote)
        elif shell == "zsh":
            text = re.sub(r"([:\\])", r"\\\1", value) + (
                f":{safe_line(description)}" if description else ""
            )
        else:
            text = f"{value}\t{safe_line(description)}"
        if text:
            session.out.value({"word": value, "words": description}, text)


def _split(line: str) -> tuple[list[str], str]:
    """Return the words of a line, the last one unfinished, and the quote that is still open."""
    for quote in ("", "'", '"'):
        with suppress(ValueError):
            *before, last = shlex.split(line.replace("\\\n", "") + _CURSOR + quote)
            return [*before, last.removesuffix(_CURSOR)], quote
    return [""], ""


def _for_bash(value: str, typed: str, word: str | None, quote: str) -> str:
    """Return the replacement for ``word``. Bash starts a word after ``=``, ``:`` or a quote."""
    if word is not None:
        value = value[len(typed) - len(_split(quote + word)[0][-1]) :]
    if quote:
        return "" if re.search("'" if quote == "'" else r'["$`\\!]', value) else value
    return re.sub(r"([^\w@%+=:,./\x80-\U0010ffff-])", r"\\\1", value)


WAIT_S_MAX = 3.0
"""The timeout for looking up names. The shell ignores keys meanwhile."""
CHANNEL_PAGES_MAX = 20
"""The most pages of channels that are read, most recently active first."""
KINDS = {
    "person": {"WHO", "PERSON", "who", "people", "peer", "what"}
    | {"--author", "--of", "--to", "--for", "--invite", "--peer"},
    "channel": {"--channel", "--subscribe", "--unsubscribe"},
    "group": {"GROUP"},
    "repo": {"REPO", "repo"},
    "circle": {"CIRCLE"},
}
"""The kind of name that a parameter takes, by its metavar, flag or argument name."""


class Position:
    """The parser state after some words. No value is converted, so no file is opened."""

    def __init__(self, words: Sequence[str]) -> None:
        self.context = click.get_current_context().find_root()
        self.arguments: list[str] = []
        self.home: str | None = None
        self.option: click.Option | None = None
        """The option whose value comes next."""
        for word in words:
            self.take(word)

    @property
    def options(self) -> dict[str, click.Option]:
        """Return the options of the command by flag."""
        params = self.context.command.get_params(self.context)
        options = (
            param for param in params if isinstance(param, click.Option) and not param.hidden
        )
        return {
            flag: option for option in options for flag in (*option.opts, *option.secondary_opts)
        }

    @property
    def parameter(self) -> click.Parameter | None:
        """Return the parameter that the next word belongs to."""
        params = (
            param for param in self.context.command.params if isinstance(param, click.Argument)
        )
        due = (p for no, p in enumerate(params) if no == len(self.arguments) or p.nargs < 0)
        return self.option or next(due, None)

    def take(self, word: str) -> None:
        """Consume one word."""
        here = self.context.command
        flag, sign, value = word.partition("=")
        if self.option is not None:
            if self.option.name == "home":
                self.home = os.path.expandvars(word)
            self.option = None
        elif option := self.options.get(flag):
            self.option = None if option.is_flag else option
            if sign and self.option:
                self.take(value)
        elif isinstance(here, click.Group) and (inner := here.get_command(self.context, word)):
            name = here.synonyms.get(word, word) if isinstance(here, CommandGroup) else word
            self.context = click.Context(inner, self.context, name)
        elif word != "--":
            self.arguments.append(word)


async def find_candidates(before: Sequence[str], typed: str) -> dict[str, str]:
    """Return the candidates that start with ``typed``, each with a description."""
    position = Position(before)
    flag, sign, value = typed.partition("=")
    if position.option is None and typed.startswith("-"):
        if sign:
            values = await find_candidates([*before, flag], value)
            return {f"{flag}={word}": description for word, description in values.items()}
        candidates = {flag: option.help or "" for flag, option in position.options.items()}
    elif (param := position.parameter) is None:
        candidates = _commands(position)
    elif param.name == "topic":
        candidates = _commands(Position(position.arguments))
        if position.context.info_name == "help" and not position.arguments:
            candidates |= dict.fromkeys(TOPICS, "")
    elif param.name == "setting":
        candidates = {name: setting.help for name, setting in BY_NAME.items()}
    else:
        choices = _choices(param, position) or await _names(param, position.home, typed)
        candidates = dict.fromkeys(choices, "")
    return {
        word: candidates[word]
        for word in candidates
        if word.casefold().startswith(typed.casefold())
    }


def _commands(position: Position) -> dict[str, str]:
    return {} if position.arguments else summaries(position.context)


def _choices(param: click.Parameter, position: Position) -> list[str]:
    kind = param.type
    if param.name == "value" and (setting := BY_NAME.get(name_of("".join(position.arguments)))):
        if not setting.metavar:
            return list(LAN_MODES) if setting.name == "lan" else ["true", "false"]
        kind = setting.type
    return list(map(str, kind.choices)) if isinstance(kind, click.Choice) else []


async def _names(param: click.Parameter, directory: str | None, typed: str) -> list[str]:
    from lichen.node.runtime.home import Settings, find_home  # noqa: PLC0415 (slow, and only for names)
    from lichen.store.binding import LOG_FILE  # noqa: PLC0415

    kind = next((kind for kind in KINDS if KINDS[kind] & {param.metavar, *param.opts}), None)
    sigil = typed[:1] if typed.startswith(("@", "#")) else ""
    with suppress(ApiError, OSError):
        home = find_home(directory)
        if kind is not None and (home.directory / LOG_FILE).exists():  # create no identity
            async with connect(home, Settings()) as client, asyncio.timeout(WAIT_S_MAX):
                results = await _ask(
                    client, "channel" if sigil == "#" else kind, typed[len(sigil) :]
                )
            names = {safe_line(text_member(result, "name")) for result in results}
            # A name that begins with a hyphen would be read as an option.
            return sorted(sigil + name for name in names if name and (sigil + name)[0] != "-")
    return []


async def _ask(client: "Client", kind: str, typed: str) -> list[JsonValue]:
    """Return results that have a ``name``.

    They stay JSON: importing the requests of the apps would slow down every press of Tab.
    """
    if kind == "group":
        return list_member(await client.call("groups.list"))
    if kind == "repo":
        return [repo async for repo in client.source("git.list", {"limit": PAGE_MAX})]
    if kind == "circle":
        lists = (client.source("circles.list", {"others": others}) for others in (False, True))
        return [circle for listed in lists async for circle in listed]
    results: list[JsonValue] = []
    if kind == "person":
        for which in ("follows", "followers", "nearby", "blocked"):
            query: JsonValue = {"kind": which, "name": typed, "limit": PAGE_MAX}
            results += list_member(await client.call("social.people", query), "people")
        return results
    before = None
    for _page in range(CHANNEL_PAGES_MAX):
        answer = await client.call("social.channels", {"before": before})
        results += [*list_member(answer, "subscribed"), *list_member(answer, "others")]
        if not (before := member(answer, "olderBefore")):
            break
    return results
