"""The everyday commands on a real data folder: names, ``reply``, ``like``, ``show`` and wording."""

import re
import shlex
from functools import partial
from pathlib import Path
from typing import Any

import click
import pytest

from lichen.cli.exits import Exit
from lichen.cli.group import build_group
from lichen.cli.output import Output
from lichen.cli.tree import whole_tree
from lichen.feed.identity import generate_identity

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


ANNA, BERT = (generate_identity(bytes([n]) * 32).id for n in (1, 2))
MISSING = f"%{'A' * 43}=.sha256"
EVERYDAY = """
    activity block circle delete edit follow gathering group home invite join like market mute name
    names people poll post private react reply search show thread unblock unfollow unmute
    log whoami
"""
TAKE_A_PERSON = (
    "private {}",
    "post Hi --to {}",
    "post @B --mention B={}",
    "follow {}",
    "unfollow {}",
    "block {}",
    "mute {}",
    "name {} Bertie",
    "show {}",
    "log --author {}",
    "people --of {}",
    "group create Family --invite {}",
    "circle create Lane --invite {}",
    "git list --by {}",
)
FEED = re.compile(r"\bfeeds?\b", re.IGNORECASE)


@pytest.fixture
def run(lichen: Any, tmp_path: Path) -> Any:
    """Run command lines as somebody who follows Bert Miller, and check their exit codes."""

    def run(line: str, code: int = Exit.DONE) -> Any:
        ended = lichen("--home", str(tmp_path / "home"), *shlex.split(line))
        assert ended.code == code, (line, ended.err)
        return ended

    run(f"follow {BERT}")
    run(f"name {BERT} 'Bert Miller'")
    return run


def key_of(run: Any, line: str) -> str:
    return str(run(line).out.split()[0])


def content_of(run: Any, line: str) -> Any:
    return run(f"{line} --dry-run --json").lines[0]["content"]


def pointer_in(ended: Any) -> str:
    line = str(ended.err.partition("To see more: lichen ")[2])
    return line.replace("\\", "/")  # shlex would drop the backslashes of a Windows path


def test_commands_offer_a_contact_and_guess_nothing(run: Any) -> None:
    for line in TAKE_A_PERSON:
        error = run(line.format("Bert"), Exit.NOT_FOUND).err
        assert shlex.split(error.splitlines()[-1]) == [BERT, "Bert Miller"], line
        assert not FEED.search(error), line
    assert len(run("log --json").lines) == 2


def test_errors_do_not_say_feed(run: Any) -> None:
    wrong = [f"follow {MISSING}", f"reply {BERT} Hi", "block me", "follow ssb:feed/x/y", "join x"]
    absent = ["private Zoe", "mute Zoe", "thread %nothing", f"show {MISSING}", "search author:Zoe"]
    for code, lines in ((Exit.USAGE, wrong), (Exit.NOT_FOUND, absent)):
        for line in lines:
            assert not FEED.search(run(line, code).err), line


@pytest.mark.parametrize("name", EVERYDAY.split())
def test_help_does_not_say_feed(name: str) -> None:
    group = build_group()
    commands: list[Any] = [group.get_command(click.Context(group), name)]
    for command in commands:
        assert not FEED.search(command.get_help(click.Context(command))), command.name
        commands.extend(getattr(command, "commands", {}).values())
    assert not FEED.search(whole_tree().summaries[name])


def test_a_public_reply_names_its_thread_and_what_it_answers(run: Any) -> None:
    root = key_of(run, "post Straw?")
    first = key_of(run, f"reply {root[:8]} Yes")
    second = key_of(run, f"reply {first} When?")
    content = content_of(run, f"reply {first} Thanks --warning Hay")
    assert (content["root"], content["branch"]) == (root, [first, second])
    assert (list(content["reply"]), content["contentWarning"]) == ([first], "Hay")
    side = key_of(run, f"reply {first} Aside --fork")
    content = content_of(run, f"reply {side} More")
    assert (content["root"], content["fork"]) == (first, root)
    assert run(f"show {first}").out == run(f"thread {root}").out


@pytest.mark.vital
@pytest.mark.parametrize(
    ("before", "readers"),
    [
        ("whoami", f"--to {ANNA} --to {BERT}"),
        ("whoami", "--to me"),
        ("group create Family", "--group Family"),
        ("circle create House --private", "--group House"),
    ],
    ids=["conversation", "note", "group", "circle"],
)
def test_replies_and_likes_keep_their_readers(run: Any, before: str, readers: str) -> None:
    run(before)
    root = key_of(run, f"post Supper {readers}")
    reply = key_of(run, f"reply {root} Eight")
    content = content_of(run, f"reply {reply} Fine")
    assert content["recps"] == content_of(run, f"post Hi {readers}")["recps"]
    assert (content["root"], content["quote"]) == (root, reply)
    run(f"reply {root} Aside --fork", Exit.USAGE)
    assert "Encrypted" in run(f"like {reply}").err
    ended = run(f"show {reply}")
    assert "Eight\n  [Like]" in ended.out
    assert "Supper" in run(pointer_in(ended)).out
    run(f"like {reply} --undo")
    assert "[Like]" not in run(f"show {reply}").out
    assert {type(message["value"]["content"]) for message in run("log --limit 4 --json").lines} == {
        str
    }


@pytest.mark.vital
def test_a_reply_to_an_account_goes_to_its_people(run: Any) -> None:
    key = key_of(run, f"market account create 10h {BERT}")
    assert set(content_of(run, f"reply {key} Fine")["recps"]) == {BERT, key_of(run, "whoami")}


def test_a_block_is_mentioned(run: Any, lichen: Any, tmp_path: Path) -> None:
    other = partial(lichen, "--home", str(tmp_path / "other"))
    key = other("post", "Mine").out.strip()
    author = other("whoami").out.strip()
    other("export", str(tmp_path / "all"))
    run(f"follow {author}")
    run(shlex.join(["import", str(tmp_path / "all")]))
    assert "You block" not in run(f"show {key}").err
    run(f"group create Family --invite {author} --invite {BERT}")
    assert "Encrypted" in run(f"block {author} --private").err
    assert f"You block {author[:7]}" in run("group write Family Hi").err
    for line in (f"show {key}", f"reply {key} No"):
        assert "You block the author" in run(line).err


def test_a_first_name_in_a_text_is_not_guessed(run: Any) -> None:
    assert "Did you mean: @Bert Miller\n" in run("post 'Hi @Bert'").err
    assert content_of(run, "post 'Hi @Bert'")["text"] == "Hi @Bert"
    assert BERT in content_of(run, "post 'Hi @Bert Miller'")["text"]


@pytest.mark.vital
def test_a_missing_message_may_be_private(run: Any) -> None:
    run(f"reply {MISSING} Hi", Exit.NOT_FOUND)
    run(f"like {MISSING}", Exit.NOT_FOUND)


def test_message_options_are_paragraphs(run: Any) -> None:
    key = key_of(run, "post -m '- 5 degrees'")
    for line in ("post", f"reply {key}", f"edit {key}"):
        assert content_of(run, f"{line} -m One --message Two")["text"] == "One\n\nTwo"
        run(f"{line} One -m Two", Exit.USAGE)
        run(line, Exit.USAGE)


def test_show_uses_the_command_of_each_kind(run: Any) -> None:
    assert run("show 'bert miller' --json").lines == [{"id": BERT, "name": "Bert Miller"}]
    assert "follows Bert" in run(pointer_in(run("show me"))).out
    for line in (
        "circle create Lane",
        "circle change Lane --quorum 50",
        "poll create proposal 'Sweep the Lane' --circle Lane",
        "gathering create 'Lane party' --start '2099-05-17 18:30'",
        "market have 'Lane map'",
    ):
        run(line)
    for kind in ("circle", "poll", "gathering", "market/offer"):
        messages = run(f"log --type {kind} --json").lines
        for message in messages:
            assert "Lane" in run(f"show {message['key']}").out
        key = messages[0]["key"]
        group = kind.partition("/")[0]
        assert run(f"show {key} --json").out == run(f"{group} show {key} --json").out


def test_mentions_are_names_and_a_false_label_is_exposed(run: Any) -> None:
    text = f"Hello [@Bert]({BERT}) and [@Anna]({BERT})"
    key = key_of(run, f"post '{text}'")
    run(f"post '{text}' --to me")
    expected = f"    Hello @Bert and @Anna\n  @Anna links to Bert Miller ({BERT[:7]}…)\n"
    for line in (f"thread {key}", f"history {key}", "log", "home", "private me"):
        assert expected in run(line).out, line
    for line in ("search Hello", "private"):
        assert "Hello @Bert and @Anna" in run(line).out, line
    assert run(f"thread {key} --json").lines[0]["value"]["content"]["text"] == text
    run(f"post '`{text}` [@Bert]({BERT})'")
    assert f"`{text}` @Bert\n" in run("log").out

    run("circle create Lane")
    run(f"circle pin Lane '{text}'")
    poll = key_of(run, f"poll create proposal Sweep --circle Lane --body '{text}'")
    party = key_of(run, f"gathering create Party --start '2099-05-17 18:30' --description '{text}'")
    for line in ("circle show Lane", f"poll show {poll}", f"gathering show {party}"):
        assert re.search("Hello @Bert and @Anna\n +@Anna links to Bert", run(line).out), line


@pytest.mark.parametrize("readers", ["", "--to me"])
def test_a_reply_to_a_deleted_post_warns_and_a_terminal_asks(
    run: Any, readers: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    key = key_of(run, f"post Oops {readers}")
    assert "deleted" not in run(f"reply {key} Hm").err
    run(f"delete {key}")
    assert "its author has deleted" in run(f"post Hm --root {key} {readers}").err
    monkeypatch.setattr(Output, "can_ask", lambda _out: True)
    monkeypatch.setattr(Output, "confirm", lambda _out, _prompt: False)
    assert "its author has deleted" in run(f"reply {key} Hm", Exit.REFUSED).err


def test_only_a_terminal_completes_a_group_name(run: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    run("group create Family")
    assert "whole name" in run("group write fam Hi", Exit.NOT_FOUND).err
    answers = iter([False, True])
    monkeypatch.setattr(Output, "can_ask", lambda _out: True)
    monkeypatch.setattr(Output, "confirm", lambda _out, _prompt: next(answers))
    run("group write fam Hi", Exit.REFUSED)
    assert "To everyone in Family" in run("group write fam Hi").err


@pytest.mark.vital
def test_continuing_a_private_circle_mentions_the_new_group(run: Any) -> None:
    assert "until you invite" not in run("circle create Mill --private").err
    assert "until you invite" not in run("circle create Road --continues mill --group Mill").err
    assert "until you invite" in run("circle create Lane --continues mill").err


@pytest.mark.vital
def test_private_shows_content_warnings(run: Any) -> None:
    run("post Legs --to me --warning Spiders")
    assert "Content warning: Spiders\n    Legs" in run("private me").out
    assert run("private").out.rstrip().endswith("Content warning: Spiders")
