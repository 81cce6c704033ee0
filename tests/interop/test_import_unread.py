"""What the old program had received counts as read after an import."""

from pathlib import Path

import pytest
from commanding import run_command
from scenes import MakePeer, befriend

pytestmark = pytest.mark.slow


def test_only_what_is_written_after_an_import_is_unread(
    make_peer: MakePeer, tmp_path: Path
) -> None:
    old = make_peer("legacy")
    friend = make_peer("lichen")
    befriend(old, friend)
    mention = {"type": "post", "text": "Hello", "mentions": [{"link": old.feed}]}
    friend.publish_many([mention] * 3)
    friend.connect(old.address)
    old.wait_for({friend.feed: 4})
    old.stop()
    home = tmp_path / "home"

    def count(*options: str) -> int:
        return len(run_command(home, "activity", "--json", *options).stdout.splitlines())

    assert run_command(home, "import", str(old.home)).returncode == 0
    assert (count(), count("--unread")) == (4, 0)

    friend.publish(mention)
    run_command(home, "import", "-", stdin=friend.messages(friend.feed)[-1][1])
    assert run_command(home, "import", str(old.home)).returncode == 0
    assert (count(), count("--unread")) == (5, 1)
