"""Whether a content fits into a message of a group, told before anybody is told that it does."""

from lichen.apps.groups.reading import Group
from lichen.feed.boxes.curves import KEY_BYTES
from lichen.feed.boxes.envelope import box2
from lichen.feed.boxes.groups import Group as KeyedGroup
from lichen.feed.boxes.groups import Tips, encode_for_group
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed
from lichen.feed.canonical import JsonValue
from lichen.feed.formats.publishable import check_publishable
from lichen.node.peer import Peer
from lichen.sdk.size_limits import check_sealed

NO_KEY = bytes(KEY_BYTES)
"""What a message is sealed for to be measured only. Such a box never leaves this module."""
NO_ENTROPY = bytes([1]) * KEY_BYTES


def check_content(peer: Peer, group: Group, content: dict[str, JsonValue]) -> None:
    """Refuse what cannot be published in a group. Raises ApiError."""

    def seal() -> bytes:
        check_publishable({**content, "recps": [group.info.id]}, peer.id)
        keyed = KeyedGroup(group.info.id, NO_KEY, group.info.root)
        plain = encode_for_group(content, keyed, Tips(()))
        box = box2(plain, peer.id, None, [keyed.recipient], message_key=NO_ENTROPY)
        return encode_boxed(Boxed(BoxKind.BOX2, box))

    check_sealed(peer, seal)
