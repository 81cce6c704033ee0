"""Contents with recipients are sealed for them before they are signed, or refused."""

import json
from typing import Any

import pytest

from lichen.feed.boxes.groups import Group, GroupId
from lichen.feed.boxes.opener import Opener
from lichen.feed.canonical import encode_compact
from lichen.feed.formats import ContentError
from lichen.feed.formats.classic import ClassicFormat, draft_units
from lichen.feed.formats.publishable import check_publishable, group_of, recipients_of
from lichen.feed.formats.sealing import SEAL_BYTES, Letter, seal_content, seal_letter
from lichen.feed.identity import generate_identity
from lichen.feed.refs import msg_id_from_bytes

ME, *OTHERS = [generate_identity(bytes([number]) * 32) for number in range(1, 9)]
ENTROPY = bytes(range(SEAL_BYTES))
ROOT = msg_id_from_bytes(b"r" * 32)
GROUP = Group(GroupId("%" + ROOT[1:45] + ".cloaked"), b"g" * 32, ROOT)


def seal(content: Any, entropy: bytes = ENTROPY) -> bytes:
    return seal_content(json.dumps(content).encode(), ME.id, entropy)


@pytest.mark.parametrize(
    ("recps", "named"),
    [
        (OTHERS[0].id, [OTHERS[0].id, ME.id]),
        ([OTHERS[0].id], [OTHERS[0].id, ME.id]),
        ([ME.id, OTHERS[0].id], [ME.id, OTHERS[0].id]),
        ([{"link": OTHERS[0].id, "name": "Ada"}], [{"link": OTHERS[0].id, "name": "Ada"}, ME.id]),
    ],
)
def test_everybody_named_and_the_author_can_open_it(recps: Any, named: Any) -> None:
    content = {"type": "post", "text": "Grüße 🌱", "recps": recps}
    sealed = seal(content)
    for reader in (ME, OTHERS[0]):
        opened = Opener(reader).open(sealed, ME.id, None)
        assert opened is not None
        assert opened.content.value == {**content, "recps": named}
        assert opened.content.data.decode() == encode_compact({**content, "recps": named})
    assert Opener(OTHERS[1]).open(sealed, ME.id, None) is None


def test_seven_people_can_read_a_message_and_no_eight() -> None:
    people = [identity.id for identity in OTHERS]
    seal({"type": "post", "recps": people[:6]})
    seal({"type": "post", "recps": [*people[:6], ME.id]})
    with pytest.raises(ContentError, match="7 people at most"):
        seal({"type": "post", "recps": people})
    with pytest.raises(ContentError, match="7 people at most"):
        check_publishable({"type": "post", "recps": people}, ME.id)


@pytest.mark.parametrize("recps", [None, False, 0, ""])
def test_what_names_nobody_stays_as_it_is(recps: Any) -> None:
    content = {"type": "post", "text": "hello", "recps": recps}
    assert json.loads(seal(content)) == content


def test_a_name_written_with_escapes_is_not_published_in_clear() -> None:
    text = rb'{"type":"post","text":"psst","\u0072ecps":["%b"]}' % OTHERS[0].id.encode()
    with pytest.raises(ContentError):
        ClassicFormat().create(seal_content(text, ME.id, ENTROPY), ME, None, 1.0)


def test_a_refusal_quotes_nothing() -> None:
    with pytest.raises(ContentError) as caught:
        seal({"type": "post", "text": "canary \ud800", "recps": [ME.id]})
    assert "canary" not in str(caught.value)


def test_length_of_a_draft_is_known_without_random_bytes() -> None:
    content = {"type": "post", "text": "long " * 100, "recps": [OTHERS[0].id]}
    drafted = seal(content, bytes(SEAL_BYTES))
    message = ClassicFormat().create(seal(content), ME, None, 1.6e12)
    assert draft_units(drafted, 1) == draft_units(message.content, 1)


def test_a_letter_is_for_one_place_in_a_feed() -> None:
    content = b'{"type":"post","text":"hi"}'
    letter = Letter(content, [GROUP.recipient, *Opener(ME).slots([OTHERS[0].id])])
    sealed = seal_letter(letter, ME.id, ROOT, b"m" * 32)
    reader = Opener(OTHERS[0])
    opened = reader.open(sealed, ME.id, ROOT)
    assert opened is not None
    assert opened.content.data == content
    assert reader.open(sealed, ME.id, None) is None
    assert reader.open(sealed, OTHERS[1].id, ROOT) is None
    assert "hi" not in repr(letter)
    with pytest.raises(ContentError, match="1 to 16 recipients"):
        seal_letter(Letter(content, []), ME.id, ROOT, b"m" * 32)


@pytest.mark.parametrize("first", [GROUP.id, {"link": GROUP.id}])
def test_a_group_comes_first_and_people_can_be_named_beside_it(first: Any) -> None:
    people = [generate_identity(bytes([number]) * 32).id for number in range(20, 36)]
    content: dict[str, Any] = {"type": "post", "recps": [first, *people[:15]]}
    check_publishable(content, ME.id)
    assert group_of(content) == GROUP.id
    assert recipients_of(content, ME.id) == tuple(people[:15])
    with pytest.raises(ContentError, match="15 people at most"):
        check_publishable({**content, "recps": [first, *people]}, ME.id)
    with pytest.raises(ContentError, match="the first"):
        check_publishable({**content, "recps": [ME.id, first]}, ME.id)
    with pytest.raises(ContentError, match="the only one"):
        check_publishable({**content, "recps": [first, first]}, ME.id)
    with pytest.raises(ContentError, match="recipient 2"):
        check_publishable({**content, "recps": [first, "somebody"]}, ME.id)
    # Without the group's key nothing is written.
    with pytest.raises(ContentError, match="you are not in the private group"):
        seal(content)
