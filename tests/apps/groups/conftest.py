"""A fixture for a group member who invites and writes as other programs do."""

import json
import os
from collections.abc import Callable
from typing import Any

import pytest

from lichen.feed.boxes.curves import curve_keys
from lichen.feed.boxes.envelope import box2
from lichen.feed.boxes.groups import (
    Group,
    Tips,
    encode_add_member,
    encode_exclude_member,
    encode_for_group,
    encode_group_init,
    identify_group,
)
from lichen.feed.boxes.recipients import GROUP_SCHEME, Recipient, direct_recipients
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed


class Member:
    """Writes to a group with its key; ``writer`` signs the messages."""

    def __init__(self, writer: Any, group: Group | None = None) -> None:
        self.writer = writer
        self.id = writer.id
        self.group = self._begin() if group is None else group

    def _begin(self) -> Group:
        key = os.urandom(32)
        self._seal(encode_group_init(), [Recipient(key, GROUP_SCHEME), self._slot(self.id)])
        group = identify_group(self.writer.messages[-1], key)
        assert group is not None, "it was just begun"
        return group

    def invite(self, *feeds: str, text: str = "") -> Any:
        """Add feeds to the group."""
        content = encode_add_member(self.group, [*feeds], Tips(()), text)
        return self._seal(content, [self.group.recipient, *map(self._slot, feeds)])

    def leave(self) -> Any:
        """Leave the group."""
        content = encode_exclude_member(self.group, [self.id], Tips(()))
        return self._seal(content, [self.group.recipient])

    def say(self, text: str = "", **content: Any) -> Any:
        """Write to the group; return the id of the message."""
        post = {"type": "post", "text": text, **content}
        return self._seal(encode_for_group(post, self.group, Tips(())), [self.group.recipient])

    def whisper(self, feed: str, text: str) -> Any:
        """Send one member a direct message that pretends to be for the group."""
        content = encode_for_group({"type": "post", "text": text}, self.group, Tips(()))
        return self._seal(content, [self._slot(feed)])

    def write_to(self, feed: str, text: str) -> Any:
        """Send somebody a direct message."""
        content = json.dumps({"type": "post", "text": text, "recps": [self.id, feed]})
        return self._seal(content.encode(), [self._slot(feed)])

    def _slot(self, feed: Any) -> Recipient:
        return direct_recipients(curve_keys(self.writer.identity), feed)[0]

    def _seal(self, content: bytes, recipients: list[Recipient]) -> Any:
        state = self.writer.state
        previous = None if state is None else state.key
        box = box2(content, self.id, previous, recipients, message_key=os.urandom(32))
        return self.writer.write(json.loads(encode_boxed(Boxed(BoxKind.BOX2, box))))


@pytest.fixture
def member(writer: Any) -> Callable[..., Member]:
    """Return a factory of numbered members, who create a group unless they are given one."""

    def make(number: int, group: Group | None = None) -> Member:
        someone = Member(writer(number), group)
        if group is None:
            someone.invite(someone.id)
        return someone

    return make
