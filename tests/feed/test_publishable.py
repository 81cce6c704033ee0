"""Signing cannot be undone, so own messages are checked more strictly than others'."""

import json
from typing import Any

import pytest

from lichen.feed.formats import ContentError
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.formats.publishable import check_publishable
from lichen.feed.identity import generate_identity
from lichen.feed.message import Reason

ME = generate_identity(b"\x07" * 32)


def refusal(content: Any) -> str:
    """Return why a content is refused: by the check alone and when a message is made."""
    with pytest.raises(ContentError) as on_check:
        check_publishable(content)
    with pytest.raises(ContentError) as on_create:
        ClassicFormat().create(json.dumps(content).encode(), ME, None, 1.0)
    assert str(on_create.value) == str(on_check.value)
    return str(on_check.value)


@pytest.mark.parametrize("recps", [[ME.id], ME.id, [], {}, True])
def test_what_is_for_some_people_is_not_published_to_all(recps: Any) -> None:
    reason = refusal({"type": "post", "text": "between us", "recps": recps})
    assert reason == "it has “recps”, but would not be encrypted here"


@pytest.mark.parametrize("recps", [None, "", False])
def test_a_content_for_nobody_in_particular_is_for_all(recps: Any) -> None:
    content = {"type": "post", "text": "hello", "recps": recps}
    check_publishable(content)
    ClassicFormat().create(json.dumps(content).encode(), ME, None, 1.0)


@pytest.mark.parametrize(
    ("members", "words"),
    [
        ({"text": "Hello \ud83d"}, "“text” has a broken character after “Hello ”"),
        ({"text": "\udf3f leaf"}, "“text” begins with a broken character"),
        (
            {"text": f"{'far ' * 9}away\udcff"},
            "“text” has a broken character after “far far far far away”",
        ),
        (
            {"mentions": [{"link": "#a"}, {"name": "日\ud800"}]},
            "“mentions[1].name” has a broken character after “日”",
        ),
        ({"a": {"b\ud800": 1}}, "“a.b\ufffd” has a broken character after “b”"),
        ({"a": [["\ud800"]]}, "“a[0][0]” begins with a broken character"),
    ],
)
def test_half_a_character_is_refused_and_found(members: Any, words: str) -> None:
    assert refusal({"type": "post", **members}) == words


def test_whole_text_of_any_script_is_published() -> None:
    text = "हिन्दी 日本語 \U0001f469‍\U0001f33e \\ud83d \0 \uffff \u2028"
    content = {"type": "post", "text": text, text: [text]}
    message = ClassicFormat().create(json.dumps(content).encode(), ME, None, 1.0)
    assert json.loads(message.content) == content


def test_what_the_format_does_not_allow_is_refused_in_its_words() -> None:
    assert refusal({"text": "no type"}) == Reason.TYPE.value


def test_what_others_may_have_signed_is_accepted() -> None:
    content = json.dumps({"type": "post", "text": "\ud83d", "recps": [ME.id]}).encode()
    form = ClassicFormat()
    message = form.sign(content, ME, None, 1.0)
    read = form.chain_text(message.data)
    assert read.key == message.key  # type: ignore[union-attr]
    assert form.verify(read) == message  # type: ignore[arg-type]
