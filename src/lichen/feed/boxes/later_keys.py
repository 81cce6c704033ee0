"""The keys of a group after its first one, and the messages that hand them out and use them.

``group/key`` gives secrets to a few people in a direct message, so no key of the group opens it.
``group/switch``, under its author's present key, names the key of their following messages.
JavaScript peers know neither.
"""

import hashlib
import hmac
from base64 import b64encode
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from lichen.feed.boxes.groups import GroupId, read_group_key
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.boxes.recipients import GROUP_SCHEME, Recipient
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_cloaked_id

KEY = "group/key"
SWITCH = "group/switch"
FIRST_KEY: Final = ""
"""Stands for a group's first key, where a later one is named by its hash."""
PEOPLE_PER_MESSAGE: Final = 6
"""A direct message has seven readers, including its author."""
KEYS_PER_MESSAGE: Final = 80
"""Secrets that fit into one message with seven readers."""


class LaterKey(Hidden, frozen=True):
    """A secret for a group. It counts only if the minutes of the group's circle name its hash."""

    group: GroupId
    secret: bytes

    @property
    def recipient(self) -> Recipient:
        """The envelope key. It depends on the group, so that no other group can claim it."""
        return Recipient(hmac.digest(self.secret, self.group.encode(), "sha256"), GROUP_SCHEME)

    @property
    def hash(self) -> str:
        """The name of the key in minutes and switches."""
        return b64encode(hashlib.sha256(self.recipient.key).digest()).decode()


def parse_keys(content: Mapping[str, JsonValue]) -> list[LaterKey]:
    """Return the valid keys in a ``group/key``."""
    group = content.get("group")
    texts = content.get("keys")
    if content.get("type") != KEY or not is_cloaked_id(group) or not isinstance(texts, list):
        return []
    secrets = filter(None, map(read_group_key, texts))
    return [LaterKey(GroupId(str(group)), secret) for secret in secrets]


def encode_keys(
    keys: Sequence[LaterKey], people: Sequence[FeedId], author: FeedId
) -> Iterator[dict[str, JsonValue]]:
    """Yield the contents that give keys of one group to people, and in any case to the author."""
    texts = [b64encode(key.secret).decode() for key in keys]
    for first_person in range(0, len(people) or 1, PEOPLE_PER_MESSAGE):
        for first_key in range(0, len(keys), KEYS_PER_MESSAGE):
            yield {
                "type": KEY,
                "group": keys[0].group,
                "keys": [*texts[first_key : first_key + KEYS_PER_MESSAGE]],
                "recps": [*people[first_person : first_person + PEOPLE_PER_MESSAGE], author],
            }


def parse_switch(content: Mapping[str, JsonValue]) -> str | None:
    """Return the hash that a ``group/switch`` names; None for any other content."""
    key_hash = content.get("key")
    return key_hash if content.get("type") == SWITCH and isinstance(key_hash, str) else None


def encode_switch(key_hash: str) -> dict[str, JsonValue]:
    """Return the content after which its author writes under another key."""
    return {"type": SWITCH, "key": key_hash}
