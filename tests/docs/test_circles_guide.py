"""The story in the guide to circles, read from the page and run with real peers."""

import re
from contextlib import ExitStack
from pathlib import Path

import pytest
from reader_terminals import Terminals, blocks_of

pytestmark = pytest.mark.slow


UNTIL_CLOSED = """until ana poll show "$PLEDGE" --json | grep '"checked"'; do :; done\n"""


def test_the_story_goes_as_the_page_says(tmp_path: Path) -> None:
    *before, last = blocks_of("guides/circles.md")
    with ExitStack() as stack:
        terminals = Terminals(tmp_path, stack)
        _start, form, pledge = map(terminals.run, before)
        terminals.run(UNTIL_CLOSED)  # "a moment later"
        act = terminals.run(last)
        terminals.stop_peer()

    assert "Admitted: Ben" in form
    assert "1 more person is needed to make 2." in pledge
    assert re.search(r"Clear the stream.*Waits for your answer", pledge, re.DOTALL)
    assert re.search(r"Met at 2 people.*Ana .*takes part.*Ben .*· done", act, re.DOTALL)
