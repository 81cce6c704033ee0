"""What is piped into a command is published as it was written, or not at all."""

from collections.abc import Callable
from typing import Any

import pytest

from lichen.cli.exits import Exit
from lichen.sdk import Published, to_json

Lichen = Callable[..., Any]
LETTER = "Grüße aus dem Wald\n\n“Zweite” Zeile"


@pytest.fixture(autouse=True)
def answers(client: Any) -> None:
    client.answers["social.post"] = to_json(Published(already=True))
    client.answers["lichen.publishMany"] = []


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-le"])
def test_a_letter_from_windows_is_posted_as_it_was_written(
    encoding: str, lichen: Lichen, client: Any
) -> None:
    data = LETTER.replace("\n", "\r\n").encode(encoding)
    assert lichen("post", "-", stdin=data).code == Exit.DONE
    assert client.asked("social.post")[0][0]["text"] == LETTER


@pytest.mark.parametrize("command", [("post", "-"), ("publish",)])
def test_a_code_page_is_decoded_only_when_it_is_named(
    command: tuple[str, ...], lichen: Lichen, client: Any
) -> None:
    data = b'{"type":"post","text":"%s"}' % "Grüße".encode("cp1252")
    ended = lichen(*command, "--json", stdin=data)
    assert ended.code == Exit.USAGE
    assert "looks like windows-1252" in ended.fault["message"]
    assert "--encoding windows-1252" in ended.fault["hint"]
    assert not client.calls
    assert lichen(*command, "--encoding", "windows-1252", stdin=data).code == Exit.DONE
    assert "Grüße" in str(client.calls[-1])


def test_what_is_no_text_is_refused(lichen: Lichen, client: Any) -> None:
    for options in ((), ("--encoding", "ascii")):
        ended = lichen("post", "-", *options, stdin="Привет".encode("cp1251"))
        assert ended.code == Exit.USAGE
        assert "iconv" in ended.err
    assert "zlib" in lichen("post", "-", "--encoding", "zlib", stdin=b"a").err
    assert not client.calls


@pytest.mark.parametrize(
    "text",
    [
        '{"type":"a"}\n{"type":"b"}',
        '{\n  "type": "a"\n}\n{\n  "type": "b"\n}\n',
        '[{"type":"a"},{"type":"b"}]',
        '[\r\n  {"type": "a"},\r\n  {"type": "b"}\r\n]\r\n',
    ],
    ids=["lines", "printed", "list", "printed list"],
)
def test_contents_are_published_in_any_layout(text: str, lichen: Lichen, client: Any) -> None:
    assert lichen("publish", stdin=text.encode()).code == Exit.DONE
    assert client.asked("lichen.publishMany") == [([{"type": "a"}, {"type": "b"}],)]


def test_a_wrong_content_is_named_by_its_line(lichen: Lichen, client: Any) -> None:
    ended = lichen("publish", stdin=b'[\n{\n"type":"a"\n},\n{\n"typ":"b"\n}\n]')
    assert ended.code == Exit.USAGE
    assert "Line 5" in ended.err
    assert not client.calls
