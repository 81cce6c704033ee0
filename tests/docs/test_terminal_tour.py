"""The shell commands of the tour of the terminal, read from the page and run with real peers."""

import re
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from reader_terminals import Terminals, blocks_of

pytestmark = pytest.mark.slow


@pytest.fixture
def terminals(tmp_path: Path) -> Iterator[Terminals]:
    with ExitStack() as stack:
        yield Terminals(tmp_path, stack)


@pytest.mark.real_start
def test_the_commands_do_what_the_page_says(terminals: Terminals, tmp_path: Path) -> None:
    blocks = blocks_of("tutorials/terminal.md")
    start, _names, post, sync, _reply, read = map(terminals.run, blocks)
    terminals.stop_peer()

    assert re.search(r"@\S+\.ed25519.*net:127\.0\.0\.1:", start, re.DOTALL)
    assert re.search(r"is now called Anna.*The clay oven is dry", post, re.DOTALL)
    assert re.search(r"Anna.*The clay oven is dry", sync, re.DOTALL)
    thread_activity_private = (
        r"The clay oven is dry.*Rye or wheat.*Bert[^\n]*mention.*Rye or wheat.*under the pot"
    )
    assert re.search(thread_activity_private, read, re.DOTALL), read
    assert sorted(path.parent.name for path in tmp_path.rglob("secret")) == ["anna", "bert"]
