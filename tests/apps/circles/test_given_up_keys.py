"""How pages show a key whose move the owner has accepted, once it is out of their circle too."""

from collections.abc import Iterator
from typing import NamedTuple

import pytest
from circle_scenes import found_circle, text_of, until

from lichen.apps.circles import api
from lichen.feed.moves import encode_move
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

MARK = "their old identity"
ADVICE = "The old key still reads"


class Street(NamedTuple):
    ana: RunningPeer
    old: RunningPeer
    new: RunningPeer
    profile_before_removal: str


def profile_of(reader: RunningPeer, person: RunningPeer) -> str:
    return reader.get(f"/people/{segment_of(person.id)}").text


@pytest.fixture(scope="module")
def street() -> Iterator[Street]:
    with peers(3) as (ana, old, new):
        circle = found_circle(ana, old, new, is_private=True)
        for bea in old, new:
            bea.publish({"type": "about", "about": bea.id, "name": "Bea"})
            bea.call(api.SetProfile(circle, "Bea Grey", place="9"))
        ana.call("private.write", {"people": [old.id], "text": "Hi"})
        old.publish({"type": "contact", "contact": ana.id, "following": True})
        new.publish(encode_move(old.id, new.id))
        ana.call(api.Replace(circle, new.id, old.id))
        ana.call("social.answerMove", old.id, new.id, "accept")
        before = profile_of(ana, old)
        removal = ana.run("circle", "remove", circle, old.id, "--for-good", "--yes")
        assert removal.returncode == 0, removal.stderr
        until(lambda: old.id not in ana._service.peer_for("").known())
        yield Street(ana, old, new, before)


def test_its_follow_is_no_request_and_what_it_sends_is_marked(street: Street) -> None:
    ana = street.ana
    old = street.old
    assert "No requests" in ana.get("/requests").text
    post = old.publish({"type": "post", "text": "Hi", "mentions": [{"link": ana.id}]})
    requests = ana.get("/requests").text
    assert MARK in requests
    assert 'value="follow"' not in requests + profile_of(ana, old)
    assert MARK in ana.get(f"/thread/{segment_of(post.key)}").text


def test_chats_mark_it_and_give_the_house_number_to_the_new_key(street: Street) -> None:
    ana, old, new, _ = street
    for bea in old, new:
        bea.publish({"type": "post", "text": "Door code?", "recps": [ana.id, bea.id]})
    rows = ana.get("/private").text.split("<li>")
    old_row, new_row = (
        next(row for row in rows if f"/private/{segment_of(bea.id)}" in row) for bea in (old, new)
    )
    assert MARK in old_row
    assert "No. 9" not in old_row
    assert MARK not in new_row
    assert "No. 9" in new_row


def test_its_profile_tells_of_the_move_once_and_advises_while_it_reads(street: Street) -> None:
    text = text_of(street.ana.get(f"/people/{segment_of(street.old.id)}"))
    assert text.count("the new identity of") == 1
    assert ADVICE not in text
    assert ADVICE in street.profile_before_removal
