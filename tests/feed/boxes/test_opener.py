"""What one identity opens: what was sent to it, to its groups, and by itself."""

import pytest

from lichen.feed.boxes.answers import Decline, Join, encode_answer, parse_answer
from lichen.feed.boxes.envelope import box2
from lichen.feed.boxes.groups import Group, GroupId
from lichen.feed.boxes.hidden import BoxError
from lichen.feed.boxes.opener import Opener
from lichen.feed.boxes.recipients import Recipient
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId
from lichen.feed.refs import msg_id_from_bytes

ME, YOU = (generate_identity(bytes([number]) * 32) for number in (1, 2))
ROOT = msg_id_from_bytes(b"r" * 32)
GROUP = Group(GroupId("%" + ROOT[1:45] + ".cloaked"), b"g" * 32, ROOT)
OTHER = Group(GroupId("%" + msg_id_from_bytes(b"o" * 32)[1:45] + ".cloaked"), b"o" * 32, ROOT)


def envelope(author: FeedId, *slots: Recipient) -> bytes:
    data = box2(b'{"type":"post"}', author, ROOT, slots, message_key=b"m" * 32)
    return encode_boxed(Boxed(BoxKind.BOX2, data))


def test_whose_key_opened_a_message_is_known() -> None:
    my_opener = Opener(ME)
    your_opener = Opener(YOU)
    invitation = envelope(YOU.id, GROUP.recipient, *your_opener.slots([ME.id]))
    post = envelope(YOU.id, GROUP.recipient)
    opened = my_opener.open(invitation, YOU.id, ROOT)
    assert opened is not None
    assert opened.group is None
    assert my_opener.open(post, YOU.id, ROOT) is None
    my_opener.add_group(OTHER)
    my_opener.add_group(GROUP)
    for text in (invitation, post):
        opened = my_opener.open(text, YOU.id, ROOT)
        assert opened is not None
        assert opened.group == GROUP.id
        assert opened.content.value == {"type": "post"}


def test_one_opens_what_one_wrote_to_oneself_with_the_secret_alone() -> None:
    text = envelope(ME.id, OTHER.recipient, *Opener(ME).slots([ME.id]))
    assert Opener(generate_identity(bytes([1]) * 32)).open(text, ME.id, ROOT) is not None
    assert Opener(YOU).open(text, ME.id, ROOT) is None


def test_nobody_writes_to_an_id_that_is_no_key() -> None:
    with pytest.raises(BoxError, match="nobody can write"):
        Opener(ME).slots([YOU.id, FeedId("@" + "A" * 43 + "=.ed25519")])


@pytest.mark.parametrize("answer", [Join(GROUP, YOU.id, ME.id), Decline(GROUP.id)])
def test_answers_read_back(answer: Join | Decline) -> None:
    content = encode_answer(answer)
    assert parse_answer(content) == answer
    for name in set(content) - {"type"}:
        assert parse_answer({**content, name: "%"}) is None
        assert parse_answer({**content, name: None}) is None
    assert parse_answer({**content, "type": "group/init"}) is None
