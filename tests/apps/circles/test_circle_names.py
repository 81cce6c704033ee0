"""A name and a photo for the street, and others for the public network."""

import io
import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import pytest
from circle_scenes import ask, found_circle, text_of, until
from PIL import Image

from lichen.appkit.member_names import circle_of_message, member_name
from lichen.apps.circles import api, app
from lichen.apps.circles.paths import circle_path
from lichen.feed.statements import addressed
from lichen.sdk import MsgId
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of
from lichen.words import Words

pytestmark = pytest.mark.slow


UPDATES = "/activity?kind=update"


class Scene(NamedTuple):
    """Maria Lopez lives in Ana's street, and is moth in public. Ben has no public name."""

    ana: RunningPeer
    maria: RunningPeer
    ben: RunningPeer
    outsider: RunningPeer
    street: MsgId
    chat: str


def picture(peer: RunningPeer, colour: str) -> str:
    file = io.BytesIO()
    Image.new("RGB", (8, 8), colour).save(file, "PNG")
    blobs = peer._service.blobs
    return peer._network.step(lambda: blobs.add(file.getvalue()))


def about(author: RunningPeer, subject: RunningPeer, **fields: str | None) -> None:
    author.publish({"type": "about", "about": subject.id, **fields})


def names(viewer: RunningPeer, circle: MsgId) -> dict[str, str]:
    return {person.feed: person.name for person in viewer.call(api.ListPeople(circle))}


def chat_of(peer: RunningPeer, circle: MsgId) -> str:
    group = peer._service.peer_for("").groups.get(peer.call(api.GetCircle(circle)).group or "")
    assert group
    return f"/groups/{segment_of(group.root)}"


def signed_by(peer: RunningPeer) -> str:
    """Return all that anybody can read in a feed."""
    run = peer._service.store.log.run(peer.id, 1, 999, 1 << 20)
    return b"".join(message.data for message in run).decode()


@pytest.fixture(scope="module")
def scene() -> Iterator[Scene]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(app, "PAUSE_S", 0.02)
        with peers(4) as (ana, maria, ben, outsider):
            about(ana, ana, name="owl")
            street = found_circle(ana, maria, ben, is_private=True)
            maria.call(api.SetProfile(street, "Maria Lopez", image=picture(maria, "red")))
            ben.call(api.SetProfile(street, "Ben Okafor", image=picture(ben, "green")))
            about(maria, maria, name="moth")
            yield Scene(ana, maria, ben, outsider, street, chat_of(ana, street))


@pytest.fixture
def three(monkeypatch: pytest.MonkeyPatch) -> Iterator[Sequence[RunningPeer]]:
    """Peers apart from the scene, whose photos depend on how many circles its people share."""
    monkeypatch.setattr(app, "PAUSE_S", 0.02)
    with peers(3) as people:
        yield people


def test_a_pseudonym_renames_nobody_in_the_street(scene: Scene) -> None:
    ana, maria, _ben, _outsider, street, chat = scene
    question = ask(maria, street, "proposal")
    maria.post(chat, {"text": "Bins tonight", "act": "send"})
    direct = f"/private/{segment_of(maria.id)}"
    people = f"{circle_path(street)}/people"
    for path in chat, people, f"/questions/{segment_of(question)}", UPDATES, direct:
        page = text_of(ana.get(path))
        assert "Maria Lopez" in page, path
        assert "moth" not in page, path
    peer = ana._service.peer_for("")
    assert member_name(peer, maria.id, Words("en"), circle_of_message(peer, question)) == (
        "Maria Lopez"
    )


def test_public_pages_show_neither_the_name_nor_the_photo(scene: Scene) -> None:
    ana, maria, *_ = scene
    post = maria.publish({"type": "post", "text": "Hello world"}).key
    for path in f"/thread/{segment_of(post)}", f"/people/{segment_of(maria.id)}":
        page = ana.get(path)
        assert "moth" in text_of(page)
        assert not re.search("Lopez|unbox=", page.text), path


def test_only_the_viewer_can_replace_a_name_or_a_photo(scene: Scene) -> None:
    ana, _maria, ben, outsider, street, _chat = scene
    fake = picture(ana, "blue")
    about(outsider, ben, name="Fool", image=fake)
    ask(ben, street, "proposal")
    person = f"{circle_path(street)}/people/{segment_of(ben.id)}"
    until(lambda: "unbox=" in ana.get(person).text)
    for path in person, UPDATES, f"/private/{segment_of(ben.id)}":
        page = ana.get(path).text.partition("<main")[2]
        assert all(text in page for text in ("Ben Okafor", "unbox=")), path
        assert all(text not in page for text in ("Fool", segment_of(fake))), path
    about(ana, ben, name="Benny", image=fake)
    page = ana.get(person)
    about(ana, ben, name=None, image=None)
    assert "Benny They call themselves Ben Okafor" in text_of(page)
    assert segment_of(fake) in page.text


def test_a_steward_with_a_public_name_chooses_another_for_one_circle(scene: Scene) -> None:
    ana, maria, _ben, _outsider, street, _chat = scene
    club = found_circle(ana, maria, name="Club", is_private=True)
    form = f"{circle_path(street)}/profile"
    assert "In public, you remain owl." in text_of(ana.get(form))
    ana.post(form, {"name": "Ana Silva", "place": "", "text": ""})
    for member in ana, maria:
        member.post(chat_of(member, club), {"text": "Hello", "act": "send"})
    assert names(maria, street)[ana.id] == "Ana Silva"
    assert names(maria, club) == {ana.id: "owl", maria.id: "moth"}
    assert "Silva" not in signed_by(ana)

    def suggested(chat: str) -> str:
        form = {"typed": "@Lop", "chat": chat, "present": segment_of(scene.outsider.id)}
        return ana.post("/suggest", form).text

    assert '"plain":"@Maria Lopez"' in suggested(scene.chat)
    assert '"text":"[@moth]' in suggested(chat_of(ana, club))


def test_a_chat_mentions_by_the_name_in_the_street(scene: Scene) -> None:
    ana, maria, _ben, _outsider, _street, chat = scene
    ana.post(chat, {"text": "@Maria Lopez thanks", "act": "send"})
    assert re.search(f'{segment_of(maria.id)}"[^>]*>(<bdi>)?@Maria Lopez', maria.get(chat).text)


@pytest.mark.parametrize("written", ["@Ben Okafor", "@ben", "[@Ben Okafor]({id})"])
def test_a_public_post_asks_before_it_names_a_neighbour(scene: Scene, written: str) -> None:
    _ana, maria, ben, *_ = scene
    root = maria.publish({"type": "post", "text": "Seeds"}).key
    name = "ben" if written == "@ben" else "Ben Okafor"
    text = f"Ask {written.format(id=ben.id)} today"
    places = [("/write", {}), ("/write", {"root": root}), (f"/message/{segment_of(root)}/edit", {})]
    for path, fields in places:
        form = {"text": text, "act": "publish", **fields}
        before = signed_by(maria)
        assert f"Publish the name @{name}?" in text_of(maria.post(path, form))
        assert signed_by(maria) == before
        maria.post(path, {**form, f"reveal {name}": ben.id})
        assert f"Ask [{ben.id[:8]}]({ben.id}) today" in signed_by(maria).removeprefix(before)


def test_a_name_is_published_if_the_writer_insists_or_it_is_public(scene: Scene) -> None:
    _ana, maria, ben, *_ = scene
    ben.post("/write", {"text": "@moth and `@Maria Lopez`", "act": "publish"})
    assert f"[@moth]({maria.id}) and" in signed_by(ben)
    form = {"text": "Hi @Maria Lopez", "act": "publish"}
    assert "No, write @moth" in text_of(ben.post("/write", form))
    thread = ben.post("/write", {**form, "reveal Maria Lopez": "typed"}).path
    assert "Hi @Maria Lopez" in signed_by(ben)
    edit = f"/message/{thread.rpartition('/')[2]}/edit"
    ben.post(edit, {"text": "Hello @Maria Lopez", "act": "publish"})
    assert "Hello @Maria Lopez" in signed_by(ben)


def test_a_new_key_has_the_old_name_and_profile_until_it_says_otherwise(
    three: Sequence[RunningPeer],
) -> None:
    ana, ben, new = three
    lane = found_circle(ana, ben, name="Lane", is_private=True)
    ben.call(api.SetProfile(lane, "Ben Okafor", place="14"))
    about(new, new, name="newt")
    ana.call(api.Invite(lane, [new.id]))
    group = ana.call(api.GetCircle(lane)).group or ""
    new.call("groups.accept", {"group": group})
    new.call(api.Join(lane))
    until(lambda: new.id in names(ana, lane))
    ana.call(api.Replace(lane, new.id, ben.id))

    def shown() -> tuple[str, str]:
        (person,) = (member for member in ana.call(api.ListPeople(lane)) if member.feed == new.id)
        return person.name, person.place

    assert shown() == ("Ben Okafor", "14")
    new.call(api.SetProfile(lane, "Benjamin", place=""))
    ben.publish(
        addressed({"type": "circle-member", "circle": lane, "profile": {"place": "9"}}, group)
    )
    assert shown() == ("Benjamin", "")
