"""Profiles, namesakes and hidden messages in private circles."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest
from circle_scenes import answer, ask, found_circle, refused, text_of, until
from PIL import Image

from lichen.api.requests.blobs import AttachFile
from lichen.apps.circles import api, app
from lichen.apps.circles.paths import circle_path
from lichen.apps.gatherings import api as gatherings
from lichen.apps.market.deals.api import AcceptOffer, TakeStep
from lichen.apps.market.offers.api import AddOffer
from lichen.feed.circles import encode_entry
from lichen.feed.statements import addressed
from lichen.sdk import ApiError, JsonValue, MsgId
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


class Scene(NamedTuple):
    """Ana and two Marias live in a street. The first Maria also sings in Ana's choir."""

    ana: RunningPeer
    maria: RunningPeer
    other: RunningPeer
    street: MsgId
    choir: MsgId


@pytest.fixture(scope="module")
def scene() -> Iterator[Scene]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(app, "PAUSE_S", 0.02)
        with peers(3) as (ana, maria, other):
            street = found_circle(ana, maria, other, is_private=True)
            choir = found_circle(ana, maria, name="Choir", is_private=True)
            ana.call(api.SetProfile(street, "Ana"))
            maria.call(api.SetProfile(street, "Maria", "14", "Blue door"))
            maria.call(api.SetProfile(choir, place="Alto"))
            other.call(api.SetProfile(street, "Maria", "3"))
            yield Scene(ana, maria, other, street, choir)


def write(peer: RunningPeer, circle: MsgId, /, **content: JsonValue) -> MsgId:
    return peer.publish(addressed(content, peer.call(api.GetCircle(circle)).group or "")).key


def test_people_are_listed_by_house_number_and_found(scene: Scene) -> None:
    page = scene.ana.get(f"{circle_path(scene.street)}/people?q=mar%C3%ADa+14")
    assert "Maria No. 3 Maria Blue door No. 14 Ana Steward You" in text_of(page)
    assert re.findall(r'data-words="([^"]*)">', page.text) == ["MARIA NO 14 BLUE DOOR"]


def test_a_house_number_is_found_without_its_space() -> None:
    with peers(1) as (anne,):  # not the shared scene, where a new name would reach every circle
        street = found_circle(anne, name="Rue Verte", is_private=True)
        anne.call(api.SetProfile(street, "Anne-Marie", "7 bis"))
        for typed, count in ("7bis", 1), ("7+bis", 1), ("annemarie", 1), ("7ter", 0):
            page = anne.get(f"{circle_path(street)}/people?q={typed}")
            assert len(re.findall(r'data-words="[^"]*">', page.text)) == count, typed


def test_the_profiles_of_two_circles_do_not_mix(scene: Scene, tmp_path: Path) -> None:
    ana, maria, _other, street, choir = scene
    Image.new("RGB", (8, 8), "red").save(tmp_path / "me.png")
    link = maria.call(AttachFile(str(tmp_path / "me.png"), private=True)).link
    maria.call(api.SetProfile(street, image=link))
    page = f"/people/{segment_of(maria.id)}"
    until(lambda: "?unbox=" in ana.get(circle_path(street) + page).text)
    assert "No. 14 Blue door" in text_of(ana.get(circle_path(street) + page))
    in_choir = ana.get(circle_path(choir) + page).text
    assert "Alto" in in_choir
    assert not re.search(r"unbox=|No\. 14|Blue door", in_choir)
    assert "unbox=" not in ana.get(f"/private/{segment_of(maria.id)}").text


def test_a_namesake_is_told_apart_while_the_other_is_not_on_the_page(scene: Scene) -> None:
    for kind, option, label in (("sign-up", "Bar, 2", "(14)"), ("date", "tomorrow", "No. 14")):
        key = ask(scene.ana, scene.street, kind, option)
        answer(scene.maria, key, 0)
        assert f"Maria {label}" in text_of(scene.ana.get(f"/questions/{segment_of(key)}"))


def test_a_mention_says_which_namesake_is_meant(scene: Scene) -> None:
    ana, _maria, other, street, _choir = scene
    write(ana, street, type="post", text=f"[@Maria]({other.id}), ask [@Ana]({ana.id}) for it")
    chat = re.findall(r'href="(/groups/[\w-]+)', ana.get(circle_path(street)).text)[0]
    assert re.search(r"@Maria \(No\. 3\) ?, ask @Ana for it", text_of(ana.get(chat)))


def test_a_sentence_about_a_loan_labels_the_house_number(scene: Scene) -> None:
    ana, _maria, other, street, _choir = scene
    ladder = ana.call(AddOffer(title="Ladder", way="lend", circle=street)).id
    loan = other.call(AcceptOffer(ladder)).id
    ana.call(TakeStep(loan, "agree"))
    with pytest.raises(ApiError) as refusal:
        ana.call(api.RemoveForGood(street, [other.id]))
    assert "Maria (No. 3) still has to return" in f"{refusal.value.message} {refusal.value.hint}"
    for party in other, ana:
        party.call(TakeStep(loan, "finish"))


def test_a_namesake_who_could_be_invited_is_told_apart(scene: Scene) -> None:
    assert "Maria (No. 3)" in text_of(scene.ana.get(f"{circle_path(scene.choir)}/invite"))


def test_descriptions_are_shown_as_in_the_chat(scene: Scene) -> None:
    text = "2*3*4 bowls\n- 5 degrees"
    question = ask(scene.ana, scene.choir, "proposal", body=text)
    request = gatherings.Create(
        title="Soup", start="2090-01-01 12:00", description=text, circle=scene.choir
    )
    gathering = scene.ana.call(request).id
    for path in f"/questions/{segment_of(question)}", f"/gatherings/{segment_of(gathering)}":
        assert "2*3*4 bowls<br>\n- 5 degrees" in scene.ana.get(path).text, path


def test_a_private_name_leaves_the_name_in_the_circle_usable(scene: Scene) -> None:
    ana, maria, _other, _street, choir = scene
    people = f"{circle_path(choir)}/people"
    person = f"{people}/{segment_of(ana.id)}"
    maria.call("social.setPrivateName", ana.id, {"name": "Grumpy"})
    assert "Grumpy They call themselves Ana" in text_of(maria.get(person))
    assert 'data-words="GRUMPY ANA' in maria.get(people).text
    assert "Grumpy" in text_of(maria.get("/search?q=Ana"))
    maria.post(f"/private/{segment_of(ana.id)}", {"text": "@Grumpy yes", "act": "send"})
    assert "@Ana yes" in text_of(ana.get(f"/private/{segment_of(maria.id)}"))
    public = text_of(maria.post("/write", {"text": "@Grumpy no", "act": "preview"}))
    assert f"{ana.id[:8]} no" in public
    maria.call("social.setPrivateName", ana.id, {"name": None})


def test_a_name_that_imitates_a_members_is_marked(scene: Scene) -> None:
    scene.other.call(api.SetProfile(scene.street, "An\u0430"))
    page = text_of(scene.maria.get(f"{circle_path(scene.street)}/people"))
    scene.other.call(api.SetProfile(scene.street, "Maria"))
    assert re.findall(r"(\w+) look-alike", page) == ["An\u0430"]


def test_a_hostile_profile_stays_text_and_cannot_pass_for_another(scene: Scene) -> None:
    ana, maria, other, street, _choir = scene
    image = f"&{'A' * 43}=.sha256"
    profile: JsonValue = {"place": "\u202e14\n", "text": "<script>" * 99, "image": image}
    write(other, street, type="circle-member", circle=street, profile=profile)
    page = ana.get(f"{circle_path(street)}/people")
    assert not re.search("<script><|\u202e", page.text)
    assert all(f"Maria {namesake.id[:8]}…" in text_of(page) for namesake in (maria, other))
    (person,) = (member for member in ana.call(api.ListPeople(street)) if member.feed == other.id)
    assert (person.place, len(person.text), person.image) == ("14", 100, None)
    write(other, street, type="circle-member", circle=street, profile={"place": "3", "text": [1]})
    assert ana.call(api.ListPeople(street))[0].text == ""


def test_a_profile_is_refused_with_its_cause(scene: Scene) -> None:
    ana = scene.ana
    form = ana.post(f"{circle_path(scene.street)}/profile", {"place": "1" * 21, "text": "Kept"})
    assert form.status == 400
    assert all(text in form.text for text in ("at most 20", 'value="Kept"', "former members"))
    with refused("Choose a name"):
        ana.call(api.SetProfile(scene.street, "\u200b"))
    with refused("not a readable picture"):
        ana.call(api.SetProfile(scene.street, image="me.png"))
    public = ana.call(api.Create("Club")).id
    with refused("Only a private circle"):
        ana.call(api.SetProfile(public, place="1"))
    write(ana, public, type="circle-member", circle=public, profile={"place": "1"})
    assert ana.call(api.ListPeople(public))[0].place == ""


def test_hiding_is_visible_reversible_and_outlasts_the_steward(scene: Scene) -> None:
    ana, maria, _other, street, choir = scene
    post = write(maria, choir, type="post", text="Rude words")
    (last,) = ana.call(api.Pin(choir, post)).messages
    write(maria, choir, **encode_entry(choir, last, {"hide": {post: True}}))
    assert ana.call(api.GetCircle(choir)).pin
    for circle, key in ((street, post), (choir, last)):
        with refused("Only chat messages"):
            ana.call(api.Hide(circle, key))
    path = f"{circle_path(choir)}/hide"
    assert "You can undo this" in text_of(ana.get(f"{path}?message={segment_of(post)}"))
    ana.post(path, {"message": post, "hidden": "yes", "back": f"{circle_path(choir)}/people"})
    assert maria.call(api.GetCircle(choir)).pin is None
    with refused("cannot be pinned"):
        ana.call(api.Pin(choir, post))

    ana.call(api.HandOver(choir, maria.id))
    with refused("Only the steward"):
        ana.call(api.Hide(choir, post, hidden=False))
    maria.call(api.NameDeputy(choir, ana.id))
    new = ana.call(api.Continue(choir)).id
    until(lambda: maria.call(api.GetCircle(new)).role == "member")
    assert ana.call(api.ListPeople(new))[0].place == "Alto"
    assert maria.call(api.GetCircle(new)).pin is None
    ana.call(api.Hide(new, post, hidden=False))
    assert maria.call(api.GetCircle(new)).pin is None, "the deputy has pinned nothing"
    ana.call(api.Pin(new, post))
    assert maria.call(api.GetCircle(new)).pin
    events = [row.event for row in maria.call(api.Minutes(new))]
    assert [event for event in events if "hid" in event] == ["hid", "unhid"]
