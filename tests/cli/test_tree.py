"""Every command follows the conventions that all commands share."""

import shlex
from collections.abc import Callable, Iterator
from typing import Any

import click
import pytest

from lichen.cli.command import LichenCommand
from lichen.cli.exits import Exit
from lichen.cli.group import build_group
from lichen.cli.tree import whole_tree
from lichen.node.errors import EXIT_CODES

GROUP = build_group()


def leaves(group: click.Group, path: tuple[str, ...] = ()) -> Iterator[tuple[str, ...]]:
    context = click.Context(group)
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        assert command is not None, name
        if isinstance(command, click.Group):
            yield from leaves(command, (*path, name))
        else:
            yield (*path, name)


PATHS = sorted(leaves(GROUP))


def find(path: tuple[str, ...]) -> LichenCommand:
    command: click.Command = GROUP
    for name in path:
        assert isinstance(command, click.Group)
        inner = command.get_command(click.Context(command), name)
        assert inner is not None
        command = inner
    assert isinstance(command, LichenCommand), path
    return command


def test_all_promised_commands_are_there() -> None:
    promised = """addresses allow-private-link
    allow-publishing backup block connect disconnect doctor export follow
        forget fsck help hops import lan log name nearby open peers people post private publish
        rebuild restore search start status thread trust unfollow whoami join proxy sync
        activity requests notify demo names edit delete history home channels mute unmute unblock
        hidden blocklist metered paths completion man health storage compact react stop
        like reply show version"""
    market = "accept deal export have history mine nearby need offer pay renew withdraw"
    serving = "add admin ban bans invite invites members notice remove set start status unban"
    assert {path[0] for path in PATHS if len(path) == 1} == set(promised.split())
    assert {path for path in PATHS if len(path) == 2} == {
        *(("blob", name) for name in ("add", "get", "has", "pin", "room", "want")),
        *(("service", name) for name in ("install", "logs", "status", "uninstall")),
        *(("desktop", name) for name in ("install", "open", "status", "uninstall")),
        *(("radio", name) for name in ("add", "remove", "allow", "status")),
        *(("reach", name) for name in ("status", "on", "off", "onion", "introduce")),
        *(("token", name) for name in ("create", "list", "remove")),
        *(("devices", name) for name in ("pair", "confirm", "list", "remove", "address", "site")),
        ("host", "confirm-deleting"),
        *(("host", name) for name in ("agree", "delete", "end", "invite", "members", "remove")),
        *(("host", name) for name in ("close", "restore", "setup", "sign-in", "start", "status")),
        *(
            ("host", name)
            for name in ("answer", "move", "sites", "take-over", "trust-wifi", "words")
        ),
        *(("mirror", name) for name in ("add", "copies", "list", "publish", "quota", "remove")),
        *(("group", name) for name in ("accept", "decline", "invite", "leave", "list", "create")),
        *(("group", name) for name in ("show", "write", "write-anyway")),
        *((kind, name) for kind in ("room", "pub") for name in serving.split()),
        ("pub", "delete"),
        *(("gathering", name) for name in ("attend", "calendar", "decline", "edit", "list")),
        *(("gathering", name) for name in ("cancel", "create", "reminders", "show")),
        *(("git", name) for name in ("clone", "create", "forget", "fork", "forks", "list")),
        *(("git", name) for name in ("log", "name", "quota", "star", "sync", "who")),
        ("git", "default-branch"),
        ("git", "hand-over"),
        ("git", "republish"),
        *(("market", name) for name in market.split()),
        *(("circle", name) for name in ("admit", "change", "hand-over", "invite", "join", "leave")),
        *(("circle", name) for name in ("list", "minutes", "create", "remove", "show", "unseat")),
        *(("circle", name) for name in ("accept", "continue", "deputy", "pin", "unpin")),
        *(("circle", name) for name in ("hide", "people", "profile")),
        *(("poll", name) for name in ("again", "answer", "close", "list", "create", "outcome")),
        *(("poll", name) for name in ("change", "give-up", "pass-down", "show", "take-over")),
        ("poll", "keep"),
        ("poll", "withdraw"),
        ("room", "aliases"),
        ("room", "names"),
        *(("article", name) for name in ("list", "publish", "show")),
        *(("bookmark", name) for name in ("add", "list", "remove")),
        *(("tag", name) for name in ("add", "list", "remove", "show")),
        *(("rooms", name) for name in ("alias", "find", "leave", "list", "who")),
        *(("rooms", name) for name in ("sign-in", "sign-out")),
        *(("invite", name) for name in ("create", "list", "remove")),
        *(("invite", name) for name in ("requests", "confirm", "refuse")),
        *(("invitation", name) for name in ("create", "list", "ask", "show", "remove")),
        *(("poster", name) for name in ("create", "show", "remove", "requests")),
        *(("poster", name) for name in ("become-helper", "choose-helpers")),
        *(("poster", name) for name in ("admit", "decline", "waiting", "cancel")),
        *(("bundle", name) for name in ("clock", "create", "read")),
        *(("config", name) for name in ("get", "list", "set", "unset")),
        *(("identity", name) for name in ("check", "import", "move", "status", "words")),
        *(("shares", name) for name in ("answer", "ask", "collect", "drill", "give", "status")),
        *(("moves", name) for name in ("accept", "dismiss", "list", "undo")),
        ("lab", "corpus"),
        ("lab", "list"),
        ("lab", "replay"),
        ("lab", "reproduce"),
        ("lab", "failures"),
        ("lab", "show"),
    }
    experiments = [
        "broadcast",
        "degree",
        "election",
        "flood",
        "gossip",
        "joining",
        "slime",
        "ants",
        "topology",
    ]
    account = "agree charge confirm correct dispute leave list create pay repay show split"
    bill = "create dispute edit import list pay remove settle show"
    tracking = "assign close comment edit label list create react reopen show"
    assert {path for path in PATHS if len(path) > 2} == {
        *(("lab", verb, name) for verb in ("run", "sweep") for name in experiments),
        *(("identity", "backups", name) for name in ("now", "off", "set", "show")),
        *(("market", "account", name) for name in account.split()),
        *(("market", "bill", name) for name in bill.split()),
        *(("git", kind, name) for kind in ("issue", "pr") for name in tracking.split()),
        *(("git", "pr", name) for name in ("checkout", "diff", "merge", "ready", "review")),
        *(("git", "release", name) for name in ("create", "list")),
    }


@pytest.mark.parametrize("path", PATHS, ids=" ".join)
def test_help_begins_with_examples_and_reports_exit_codes(
    path: tuple[str, ...], lichen: Callable[..., Any]
) -> None:
    ended = lichen(*path, "--help")
    assert ended.code == Exit.DONE
    assert ended.out.startswith("Examples:\n  ")
    assert "--json" in ended.out
    assert "--quiet" in ended.out
    before, codes = ended.out.split("Exit codes:\n")
    assert "lichen " + " ".join(path) in before.split("Usage:")[0]
    listed_codes = {
        int(line.split()[0])
        for line in codes.splitlines()
        if line.startswith("  ") and line.split()[0].isdigit()
    }
    assert listed_codes == set(find(path).exits)
    assert {Exit.DONE, Exit.FAILED, Exit.USAGE, Exit.INTERRUPTED} <= listed_codes


@pytest.mark.parametrize("path", PATHS, ids=" ".join)
def test_examples_can_be_typed(path: tuple[str, ...]) -> None:
    for example in find(path).examples:
        for part in example.replace("&&", "|").split(" | "):
            arguments = shlex.split(part.split("  #")[0].split("<")[0], comments=False)
            if arguments[0] != "lichen":
                continue
            command: click.Command = GROUP
            arguments = arguments[1:]
            while isinstance(command, click.Group):
                inner = command.get_command(click.Context(command), arguments.pop(0))
                assert inner is not None, example
                command = inner
            command.make_context("lichen", arguments)


@pytest.mark.parametrize("path", PATHS, ids=" ".join)
def test_wrong_option_is_one_object_with_json(
    path: tuple[str, ...], lichen: Callable[..., Any]
) -> None:
    ended = lichen(*path, "--no-such-option", "--json")
    assert ended.code == Exit.USAGE
    assert ended.out == ""
    assert ended.fault["message_type"] == "exit_error"
    assert ended.fault["code"] == 2
    assert ended.fault["error"] == "usage"
    assert "--no-such-option" in ended.fault["message"]
    assert ended.fault["hint"].startswith("Try: lichen")


def test_summaries_stand_in_the_help_of_all(lichen: Callable[..., Any]) -> None:
    text = lichen("help", "--all").out
    unwrapped = "".join(text.split())
    for section, commands in whole_tree().sections.items():
        assert f"\n{section}:\n" in text
        for name, summary in commands.items():
            assert "".join([name, *summary.split()]) in unwrapped, name


def test_errors_of_the_peer_have_the_codes_of_the_table() -> None:
    slugs = {code.slug: int(code) for code in Exit}
    assert {slug: slugs[slug] for slug in EXIT_CODES} == EXIT_CODES


def test_exit_codes_are_reported_and_all_have_words(lichen: Callable[..., Any]) -> None:
    rows = lichen("help", "exit-codes", "--json").lines
    assert [row["code"] for row in rows] == [*range(15), 130]
    assert all(row["words"] for row in rows)
    for row in rows:
        assert row["words"] in lichen("help", "exit-codes").out


@pytest.mark.parametrize("topic", ["ids", "settings", "log", "lab corpus"])
def test_topics_and_commands_are_explained(topic: str, lichen: Callable[..., Any]) -> None:
    ended = lichen("help", *topic.split())
    assert ended.code == Exit.DONE
    assert len(ended.out) > 200


def test_unknown_topic_names_the_topics(lichen: Callable[..., Any]) -> None:
    ended = lichen("help", "weather")
    assert ended.code == Exit.USAGE
    assert "exit-codes" in ended.err
