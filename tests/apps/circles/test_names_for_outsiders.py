"""A name from a private circle is written only where every reader can read that circle."""

import json
import re
from collections.abc import Iterator
from typing import NamedTuple

import pytest
from circle_scenes import found_circle

from lichen.apps.circles import api, app
from lichen.apps.social.api import ListMoves
from lichen.features.invites import rendezvous
from lichen.feed.moves import encode_move
from lichen.sdk import MsgId
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


CIRCLE_NAMES = re.compile("Okafor|Marsh|Ben|Cleo")


class Scene(NamedTuple):
    """Ben is benji in public, and Cleo has no public name. Jo is not in Vera's street."""

    vera: RunningPeer
    ben: RunningPeer
    cleo: RunningPeer
    jo: RunningPeer
    street: MsgId
    chats: dict[str, str]


@pytest.fixture(scope="module")
def scene() -> Iterator[Scene]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(app, "PAUSE_S", 0.02)
        with peers(4) as (vera, ben, cleo, jo):
            street = found_circle(vera, ben, cleo, is_private=True)
            ben.call(api.SetProfile(street, "Ben Okafor"))
            cleo.call(api.SetProfile(street, "Cleo Marsh"))
            ben.publish({"type": "about", "about": ben.id, "name": "benji"})
            for person, name in (ben, "ladder"), (cleo, "cello"):
                vera.publish(
                    {"type": "about", "about": person.id, "name": name, "recps": [vera.id]}
                )
            vera.call("groups.create", {"name": "Chess", "people": [ben.id, cleo.id, jo.id]})
            groups = vera._service.peer_for("").groups.all()
            paths = {
                jo.id in group.members: f"/groups/{segment_of(group.root)}" for group in groups
            }
            chats = {
                "jo": conversation(jo),
                "all": conversation(ben, cleo, jo),
                "chess": paths[True],
                "neighbours": conversation(ben, cleo),
                "street": paths[False],
            }
            yield Scene(vera, ben, cleo, jo, street, chats)


def conversation(*people: RunningPeer) -> str:
    return "/private/" + ".".join(segment_of(person.id) for person in people)


def completed(scene: Scene, chat: str, typed: str) -> str:
    """Return what completion may insert. The page shows no outsider."""
    form = {"typed": typed, "chat": scene.chats[chat], "present": segment_of(scene.ben.id)}
    (suggestion,) = json.loads(scene.vera.post("/suggest", form).text)
    return f"{suggestion['text']} {suggestion['plain']}"


def sent(scene: Scene, chat: str, text: str) -> str:
    scene.vera.post(scene.chats[chat], {"text": text, "act": "send"})
    peer = scene.vera._service.peer_for("")
    stored = peer.log.at(peer.id, peer.log.received(peer.id))
    assert stored
    opened = peer.private.get(stored.key)
    assert opened
    return str(opened.content["text"])


@pytest.mark.parametrize("chat", ["jo", "all", "chess"])
def test_an_outsider_gets_the_public_name_or_the_id(scene: Scene, chat: str) -> None:
    benji = f"[@benji]({scene.ben.id})"
    for typed in "@benj", "@ladd", "@Okaf":
        assert completed(scene, chat, typed) == f"{benji} @benji"
    assert not CIRCLE_NAMES.search(completed(scene, chat, "@Cleo"))
    for typed in "@ladder", "@Ben Okafor", f"[@Ben]({scene.ben.id})":
        assert sent(scene, chat, f"{typed}, hello") == f"{benji}, hello"
    for typed in "@cello", "@Cleo Marsh":
        assert sent(scene, chat, typed) == f"[@{scene.cleo.id[1:8]}]({scene.cleo.id})"


@pytest.mark.parametrize("chat", ["neighbours", "street"])
def test_neighbours_get_the_name_in_the_street(scene: Scene, chat: str) -> None:
    assert completed(scene, chat, "@benj") == f"[@Ben Okafor]({scene.ben.id}) @Ben Okafor"
    for typed in "@cello", "@Cleo Marsh":
        assert sent(scene, chat, typed) == f"[@Cleo Marsh]({scene.cleo.id})"


def test_a_repeated_form_with_a_replaced_name_is_sent_once(scene: Scene) -> None:
    log = scene.vera._service.store.log
    since = log.received(scene.vera.id)
    for _ in range(2):
        form = {"text": "@Ben Okafor knows", "act": "send", "since": str(since)}
        scene.vera.post(scene.chats["jo"], form)
    assert log.received(scene.vera.id) == since + 1


def test_a_plain_friend_link_has_no_name_from_the_street(
    scene: Scene, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rendezvous, "own_addresses", lambda *_, **__: ["net:127.0.0.1:1"])
    page = scene.cleo.get("/network/invite").text
    assert re.findall('id="name" name="name" value="([^"]*)"', page) == [""]


def test_a_fellow_member_is_shown_a_move(scene: Scene) -> None:
    scene.cleo.call("social.unfollow", scene.ben.id)
    scene.jo.publish(encode_move(scene.ben._service.keyring.identity, scene.jo.id))
    assert [move.old for move in scene.cleo.call(ListMoves())] == [scene.ben.id]
    items = scene.cleo.call("activity.list", {"kind": "update"})["items"]
    assert scene.jo.id in [entry["author"] for entry in items]


def test_an_invited_reader_of_a_circle_is_no_outsider(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(app, "PAUSE_S", 0.02)
    with peers(3) as (vera, ben, tia):
        choir = found_circle(vera, ben, is_private=True)
        ben.call(api.SetProfile(choir, "Ben Okafor"))
        peer = vera._service.peer_for("")
        assert ben.id not in peer.given_names([tia.id])
        vera.call(api.Invite(choir, [tia.id]))
        assert peer.given_names([tia.id])[ben.id] == ["Ben Okafor"]
