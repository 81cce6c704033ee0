"""``completion``: shell scripts that call this command for candidates.

A script passes the line up to the cursor, and gets one candidate per line, followed by a tab and a
description. Names are untrusted, so every script inserts them quoted.
"""

import re
import shlex
from contextlib import suppress

import click

from lichen.cli.command import command
from lichen.cli.commands.scripting.candidates import find_candidates
from lichen.cli.session import Session
from lichen.cli.terminal import safe_line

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
    for value, words in (await find_candidates(before[1:], typed)).items():
        if shell == "bash":
            text = _for_bash(value, typed, word, quote)
        elif shell == "zsh":
            text = re.sub(r"([:\\])", r"\\\1", value) + (f":{safe_line(words)}" if words else "")
        else:
            text = f"{value}\t{safe_line(words)}"
        if text:
            session.out.value({"word": value, "words": words}, text)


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
