"""What the other apps say about a key that a circle has replaced."""

from collections.abc import Iterator
from typing import NamedTuple

import pytest
from circle_scenes import found_circle, text_of, until

from lichen.appkit.private_requests import ListGroups
from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


class Street(NamedTuple):
    ana: RunningPeer
    old: RunningPeer
    new: RunningPeer
    circle: str
    chat: str
    gathering: str


@pytest.fixture(scope="module")
def street() -> Iterator[Street]:
    with peers(3) as (ana, old, new):
        for bea in old, new:
            bea.publish({"type": "about", "about": bea.id, "name": "Bea"})
        circle = found_circle(ana, old, new, is_private=True)
        details = {"title": "Supper", "start": "2099-05-17 18:30", "circle": circle}
        gathering = old.call("gatherings.create", details)["id"]
        ana.call(api.Replace(circle, new.id, old.id))
        until(lambda: new.call(api.GetCircle(circle)).member_count == 2)
        (group,) = ana.call(ListGroups())
        yield Street(ana, old, new, circle, f"/groups/{segment_of(group.root)}", gathering)


def test_profiles_give_the_stewards_word_but_not_to_scripts(street: Street) -> None:
    for reader in street.ana, street.new:
        for bea in street.old, street.new:
            text = text_of(reader.get(f"/people/{segment_of(bea.id)}"))
            assert "is the new identity of Bea" in text
            assert "this is somebody else" not in text
    for_scripts = street.ana.get(f"/people/{segment_of(street.old.id)}.json").text
    assert '"replaced"' not in for_scripts


def test_search_marks_the_old_identity(street: Street) -> None:
    text = text_of(street.new.get("/search?q=Bea"))
    assert "their old identity" in text
    assert "look-alike" not in text


def test_an_old_identity_is_marked_as_a_recipient(street: Street) -> None:
    ana = street.ana
    chess = ana.call(api.Create("Chess", True)).id
    for page in f"{circle_path(chess)}/invite", "/circles/new":
        assert text_of(ana.get(page)).count("their old identity") == 1
    sent = ana.run("post", "--to", street.old.id, "Hi")
    assert sent.returncode == 0
    assert street.new.id in sent.stderr
    both = {"people": [street.old.id, street.new.id], "text": "Hi"}
    assert "replaced" not in ana.call("private.write", both)


def test_the_chat_and_the_command_count_a_person_once(street: Street) -> None:
    ana = street.ana
    assert "2 people" in ana.run("post", "--group", "Mill Lane", "Hi").stderr
    page = until(lambda: (text := ana.get(street.chat).text).count("Delivered to") and text)
    assert "2 people can read this" in page
    assert "an old identity, which can still read" in page
    assert "no longer a member" not in page


def test_a_message_is_delivered_to_a_person_once(street: Street) -> None:
    sent = street.ana.call("groups.write", {"group": "Mill Lane", "text": "Hello"})["message"]
    peer = street.ana._service.peer_for("")
    until(lambda: street.ana.get(street.chat) and not peer.delivery(sent["key"]).pending)  # type: ignore[union-attr]
    title = street.ana.get(street.chat).text.rpartition("Delivered to ")[2].partition('"')[0]
    assert title.count("Bea") == 1


def test_a_gathering_marks_its_organisers_old_identity(street: Street) -> None:
    lines = street.ana.run("gathering", "show", street.gathering).stdout.splitlines()
    marked = [line.partition(":")[0] for line in lines if "their old identity" in line]
    assert marked == ["Organised by", "Going"]
