"""What does not work on Windows says so in one sentence, and no page links to it."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import click
import pytest
from commanding import run_command

from lichen.cli.group import build_group
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.node.interface.paths import segment_of

KEY = msg_id_from_bytes(b"\3" * 32)


def value_for(param: click.Parameter) -> str:
    if isinstance(param.type, click.Choice):
        return str(param.type.choices[0])
    if isinstance(param.type, click.File):
        return "-"
    if param.nargs == -1:
        return feed_id_from_bytes(b"\4" * 32)
    return "1" if isinstance(param.type, click.types.IntParamType) else KEY


def lines_of(command: Any, *path: str) -> Iterator[list[str]]:
    """Yield a line for each command of a group, with the parameters that it requires."""
    if isinstance(command, click.Group):
        for name, inner in command.commands.items():
            yield from lines_of(inner, *path, name)
        return
    arguments = [*path]
    for param in (candidate for candidate in command.params if candidate.required):
        arguments += [
            *(param.opts[:1] if isinstance(param, click.Option) else ()),
            value_for(param),
        ]
    yield arguments


@pytest.mark.parametrize("name", ["git", "room", "pub"])
def test_every_command_says_so(name: str, tmp_path: Path) -> None:
    group = build_group()
    lines = list(lines_of(group.get_command(click.Context(group), name), name))
    run_command(tmp_path, "whoami")  # the first command also says that it creates an identity
    errors = {" ".join(line): run_command(tmp_path, *line).stderr for line in lines}
    sentence = re.compile(r"Error: [\w ]+ does not work on Windows\.\s+")
    assert len(errors) > 5
    assert {line: text for line, text in errors.items() if not sentence.fullmatch(text)} == {}


def test_the_place_of_ssb_server_is_not_taken(tmp_path: Path) -> None:
    quiet = ("--host", "127.0.0.1", "--port", "0", "--no-lan", "--no-pubs")
    ended = run_command(tmp_path, "start", "--as-ssb-server", *quiet)
    assert "ssb-server does not work on Windows." in ended.stderr


def test_git_messages_are_shown_without_links_to_their_pages(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        repo = anna.write(type="git-repo", name="seedbank")
        anna.write(type="git-update", repo=repo, refs={"refs/heads/main": "a" * 40})
        issue = anna.write(type="issue", project=repo, title="Mould", mentions=[{"link": site.own}])
        await site.receive(anna)
        await site.call("social.follow", {"id": anna.id})
        await site.post("/welcome", {})
        site.browser.follow_redirects = True
        threads = [f"/thread/{segment_of(key)}" for key in (repo, issue)]
        others = ("/", "/activity", "/settings", "/guide", "/search?q=Mould")
        pages = {path: await site.get(path) for path in (*threads, *others)}
        for path, page in pages.items():
            assert page.status_code == 200, path
            assert not re.findall('"/(?:git|issues)\\b[^"]*', page.text), path
        assert all(title in pages["/"].text for title in ("seedbank", "Mould"))
        assert "Git hosting does not work on Windows." in (await site.get("/git")).text

    visit(scene)
