"""The grammar of CONTRIBUTING.md holds for the whole tree of commands."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import click
import pytest

from lichen import __version__
from lichen.cli.command import CommandGroup, command, command_group, limit_option
from lichen.cli.exits import Exit
from lichen.cli.grammar import LISTS, VERBS
from lichen.cli.group import build_group
from lichen.cli.output import Output
from lichen.cli.overview import EVERYDAY, OTHER_GROUPS

pytestmark = pytest.mark.slow


Lichen = Callable[..., Any]


def walk(group: click.Group, above: str = "") -> Iterator[tuple[str, Any]]:
    for name in group.list_commands(click.Context(group)):
        subcommand = group.get_command(click.Context(group), name)
        yield above + name, subcommand
        if isinstance(subcommand, click.Group):
            yield from walk(subcommand, f"{above}{name} ")


TREE = dict(walk(build_group()))
TOP = {path for path in TREE if " " not in path}
GROUPS = {path: node for path, node in TREE.items() if isinstance(node, CommandGroup)}


def helps_of(flag: str) -> dict[str, str]:
    """Return the help of an option in each command that shows it."""
    return {
        path: option.help
        for path, node in TREE.items()
        for option in node.params
        if flag in option.opts and not option.hidden
    }


def takes_a_name(path: str) -> bool:
    arguments = (
        parameter for parameter in TREE[path].params if isinstance(parameter, click.Argument)
    )
    return any(not isinstance(argument.type, click.Choice) for argument in arguments)


def test_no_group_lists_a_second_word_for_a_verb() -> None:
    others = {*VERBS.values(), "make", "init", "info", "delete", "revoke", "destroy"}
    listed = {path for path in TREE.keys() - TOP if path.split()[-1] in others}
    assert listed == {"host delete", "pub delete"}  # they destroy the data that `remove` keeps


def test_a_more_exact_verb_has_the_common_one_as_a_synonym() -> None:
    exact = {"status": "show", "withdraw": "remove", "forget": "remove", "unset": "remove"}
    for path, group in GROUPS.items():
        for name in exact.keys() & group.commands.keys():
            assert group.synonyms[exact[name]] == name, path


def test_synonyms_lead_to_subcommands_and_hide_none() -> None:
    for path, group in GROUPS.items():
        context = click.Context(group)
        assert {*group.synonyms.values()} <= group.commands.keys(), path
        assert not group.own_synonyms.keys() & group.commands.keys(), path
        for verb, other in VERBS.items():
            assert group.get_command(context, other) is group.get_command(context, verb), path
    assert GROUPS["git pr"].synonyms["view"] == "show"


def test_an_app_keeps_its_own_verbs_and_flags() -> None:
    group = command_group("seeds", "", *map(click.Command, ("new", "show", "view")))
    assert group.synonyms == {"create": "new"}
    sow = command("sow", examples=())(limit_option(5)(click.option("-n")(lambda: None)))
    assert [parameter.name for parameter in sow.params if "-n" in parameter.opts] == ["n"]


def test_each_list_accepts_the_verb_unless_it_takes_a_name(lichen: Lichen) -> None:
    lists = {name for name in TOP - GROUPS.keys() if TREE[name].help.startswith("List ")}
    assert {name for name in lists if not takes_a_name(name)} == LISTS
    for name in LISTS:
        assert lichen(name, "list", "--json").code == lichen(name, "--json").code != Exit.USAGE
    assert lichen("private", "list").code == Exit.NOT_FOUND


def test_a_lone_verb_is_an_argument_only_after_a_question(
    lichen: Lichen, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("LICHEN_HOME", str(tmp_path / "home"))
    assert lichen("post", "ls").code == Exit.DONE, "a script is not asked"
    monkeypatch.setattr(Output, "can_ask", lambda _out: True)
    slips = ("post list", "backup list", "export help", "market have ls", "circle pin mill show")
    for line in slips:
        ended = lichen(*line.split(), stdin=b"\n")
        assert ended.code == Exit.REFUSED, line
        assert f"has no subcommand “{line.split()[-1]}”" in ended.err
    assert not (tmp_path / "list").exists()
    assert lichen("post", "help", stdin=b"y\n").code == Exit.DONE
    for line in ("post -- new", "post list --dry-run", "export ./list", "help status"):
        assert lichen(*line.split()).code == Exit.DONE, line
    texts = {row["value"]["content"]["text"] for row in lichen("log", "--json").lines}
    assert texts == {"ls", "help", "new"}


def test_a_group_shows_a_few_examples() -> None:
    for path, group in GROUPS.items():
        title, *examples = group.get_help(click.Context(group)).split("\n\n")[0].splitlines()
        assert title == "Examples:"
        assert 1 <= len(examples) <= 4, path


def test_three_flags_have_one_meaning_each() -> None:
    assert set(helps_of("--force").values()) == {"Replace the file if it exists."}
    for path, help_text in helps_of("--yes").items():
        assert " ask" in help_text or help_text.startswith("Confirm"), path
    for path, help_text in helps_of("--anyway").items():
        assert help_text.startswith(("Also if", "Even")) or " although " in help_text, path
    for path, node in TREE.items():
        for option in node.params:
            assert len({"--yes", "--force", "--anyway"} & {*option.opts}) < 2, path


def test_n_is_the_number_of_results(lichen: Lichen) -> None:
    assert helps_of("--limit").keys() ^ helps_of("-n").keys() == {"reach introduce"}  # a size
    for text in ("one", "two"):
        lichen("post", text)
    assert [row["value"]["content"]["text"] for row in lichen("log", "-n1", "--json").lines] == [
        "two"
    ]


def test_a_group_alone_shows_its_list_or_its_help(lichen: Lichen) -> None:
    lichen("whoami")
    for path, group in GROUPS.items():
        arguments = path.split()
        assert group.default in {"", "list", "show", "status"}
        alone = lichen(*arguments)
        explicit = lichen(*arguments, group.default or "--help")
        assert (alone.code, alone.out) == (explicit.code, explicit.out), path
        assert alone.code != Exit.USAGE, path
    assert lichen("git", "pr", "--json").lines[0]["topic"] == "git pr"


def test_the_short_help_names_every_group(lichen: Lichen) -> None:
    assert (GROUPS.keys() & TOP) - {*EVERYDAY} == {*OTHER_GROUPS}
    text = lichen("--help").out
    assert len(text.splitlines()) <= 40
    assert {*EVERYDAY, *OTHER_GROUPS} <= {*text.replace(",", "").split()}
    assert "--hmac-key" not in text
    assert "--hmac-key" in lichen("start", "--help").out


def test_the_full_help_has_every_command(lichen: Lichen) -> None:
    text = lichen("help", "--all").out
    assert [path for path in TREE if f"\n  {path}  " not in text] == []
    assert "--color" in text
    assert "circle new" not in text


def test_version(lichen: Lichen) -> None:
    assert lichen("version").out == lichen("--version").out
    assert lichen("version", "--json").lines == [{"version": __version__}]


@pytest.mark.parametrize("command_name", ["help", "man"])
def test_synonyms_are_explained(command_name: str, lichen: Lichen) -> None:
    assert "Found a circle" in lichen(command_name, "circle", "new").out
    assert "connected peers" in lichen(command_name, "peers", "list").out


def test_an_empty_circle_or_group_never_counts_as_none(lichen: Lichen) -> None:
    result = lichen("git", "create", "notes", "--no-remote", "--circle", "")
    assert (result.code, "It is empty" in result.err) == (Exit.USAGE, True)
