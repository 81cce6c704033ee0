"""Fuzz targets of private messages: each takes any bytes, and may answer or say None, never raise.

``SEEDS`` are valid inputs to mutate. Where random bytes would never get past encryption, a genuine
box around them simulates a writer who has the keys.
"""

from nacl.bindings import crypto_secretbox_easy

from lichen.feed.boxes.blobs import box_blob, unbox_blob
from lichen.feed.boxes.curves import curve_keys, curve_public
from lichen.feed.boxes.envelope import box2, unbox2
from lichen.feed.boxes.groups import (
    Group,
    GroupId,
    Tips,
    encode_add_member,
    encode_exclude_member,
    encode_group_init,
    identify_group,
    parse_group_content,
)
from lichen.feed.boxes.links import encode_unbox_link, parse_unbox_link
from lichen.feed.boxes.private_box import box1, unbox1, unbox1_with
from lichen.feed.boxes.recipients import (
    GROUP_SCHEME,
    Recipient,
    direct_recipients,
)
from lichen.feed.boxes.tangles import parse_tangle
from lichen.feed.boxes.texts import (
    Boxed,
    BoxKind,
    encode_boxed,
    parse_boxed,
    read_content,
    read_recps,
)
from lichen.feed.identity import generate_identity
from lichen.feed.message import ChainedMessage
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes

ME = generate_identity(b"m" * 32)
KEYS = curve_keys(ME)
KEY = b"k" * 32
ROOT = msg_id_from_bytes(b"r" * 32)
GROUP = Group(GroupId(f"%{ROOT[1:45]}.cloaked"), KEY, ROOT)
CHANCE = {"nonce": b"n" * 24, "one_time_secret": b"o" * 32, "body_key": KEY}
RECIPIENTS = [GROUP.recipient, *direct_recipients(KEYS, ME.id)]

BOX1 = box1(b"{}", [ME.id], **CHANCE)
BOX2 = box2(b"{}", ME.id, None, RECIPIENTS, message_key=KEY)
SEEDS = [
    BOX1,
    BOX2,
    box_blob(b"file", KEY),
    encode_boxed(Boxed(BoxKind.BOX1, BOX1)),
    encode_boxed(Boxed(BoxKind.BOX2, BOX2)),
    encode_group_init(),
    encode_add_member(GROUP, [ME.id], Tips([ROOT]), "welcome"),
    encode_exclude_member(GROUP, [ME.id], Tips([ROOT])),
    b'{"type":"group/po-box","recps":["%s"],"keys":{"set":{"poBoxId":"ssb:identity/po-box/%s",'
    b'"key":"%s"}}}' % (GROUP.id.encode(), b"A" * 43 + b"=", b"A" * 43 + b"="),
    f"&{ROOT[1:45]}.sha256?unbox={ROOT[1:45]}.boxs".encode(),
]


def read_texts(data: bytes) -> None:
    """Bytes instead of a content: what is read as a box is written the same."""
    boxed = parse_boxed(data)
    if boxed is not None and boxed.kind is not BoxKind.UNKNOWN:
        assert encode_boxed(boxed) == data


def open_boxes(data: bytes) -> None:
    """Bytes instead of boxes: only the genuine ones open."""
    opened = unbox1(data, KEYS)
    assert opened is None or opened.plain == b"{}"
    unbox1_with(data, b"\1" + KEY)
    envelope = unbox2(data, ME.id, None, RECIPIENTS)
    assert envelope is None or envelope.plain == b"{}"
    blob = unbox_blob(data, KEY)
    assert blob is None or blob == b"file"


def open_bodies(data: bytes) -> None:
    """Bytes in a header or slot of somebody who has the keys."""
    sizes = crypto_secretbox_easy(data[:18].ljust(18, b"\0"), bytes(24), KEY)
    unbox_blob(sizes + data, KEY)
    for key in (data, data[:33].ljust(33, b"\0")):
        unbox1_with(BOX1, key)


def read_contents(data: bytes) -> None:
    """Bytes that were in a box."""
    content = read_content(data)
    if content is not None:
        read_recps(content.value.get("recps"))
        parse_tangle(content.value, "group")
        parse_group_content(content.value)


def identify_groups(data: bytes) -> None:
    """Bytes in the envelope that begins a group, and instead of it."""
    boxed = box2(data or b"{}", ME.id, None, [GROUP.recipient], message_key=KEY)
    for content in (data, encode_boxed(Boxed(BoxKind.BOX2, boxed))):
        identify_group(ChainedMessage(ROOT, None, ME.id, 1, 0.0, content, b""), KEY)


def read_links(data: bytes) -> None:
    """Bytes instead of a link."""
    link = parse_unbox_link(data.decode("utf-8", "replace"))
    assert link is None or parse_unbox_link(encode_unbox_link(link)) == link


def agree_on_keys(data: bytes) -> None:
    """Bytes instead of somebody's public key: many are no point of the curve."""
    key = data[:32].ljust(32, b"\0")
    feed = feed_id_from_bytes(key)
    shared = direct_recipients(KEYS, feed)
    assert curve_public(feed) is not None or not shared
    unbox1(BOX1[:24] + key + BOX1[56:], KEYS)
    unbox2(BOX2, feed, None, [Recipient(key, GROUP_SCHEME)])


TARGETS = (
    read_texts,
    open_boxes,
    open_bodies,
    read_contents,
    identify_groups,
    read_links,
    agree_on_keys,
)
