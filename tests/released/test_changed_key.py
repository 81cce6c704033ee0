"""Anna's circle Club, whose key a release has changed after she removed Cleo for good."""

import base64

import pytest
from releases import Release, since
from replay import Machine, Peer

from lichen.feed.boxes.envelope import unbox2
from lichen.feed.boxes.recipients import GROUP_SCHEME, Recipient

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("release", since("b76538dc"), ids=str)]


def keys_that_open(release: Release, peer: Peer, message: str) -> list[str]:
    """Try the saved keys on a message as other peers receive it. Cleo has only the first."""
    value = peer.call("get", message)
    box = base64.b64decode(value["content"].removesuffix(".box2"))
    return [
        name
        for name, key in release.ids["club_keys"].items()
        if unbox2(
            box, value["author"], value["previous"], [Recipient(bytes.fromhex(key), GROUP_SCHEME)]
        )
    ]


def test_both_keys_are_read_and_the_second_is_written(release: Release, machine: Machine) -> None:
    ids = release.ids
    group = {"group": ids["club_group"]}
    with machine.peer("anna") as anna:
        new = anna.call("groups.write", group | {"text": "After the update"})["message"]["key"]
        threads = anna.call("groups.threads", group)
        texts = {thread["root"]: thread["messages"][0]["text"] for thread in threads}
        for message, text, key in (
            (ids["before_change"], "Under the first key", "first"),
            (ids["after_change"], "Under the second key", "second"),
            (new, "After the update", "second"),
        ):
            assert texts[message] == text
            assert keys_that_open(release, anna, message) == [key]
        assert anna.call("circles.get", ids["club"])["members"] == [ids["anna"], ids["ben"]]
