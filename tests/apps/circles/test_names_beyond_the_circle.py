"""Names from a private circle in forms, lists, files and commands that are not the circle's own."""

import html
import io
import re
from collections.abc import Iterator
from typing import Any, NamedTuple

import pytest
from circle_scenes import ask, found_circle, text_of, until
from PIL import Image

from lichen.apps.circles import api, app
from lichen.apps.circles.paths import circle_path
from lichen.apps.social.api import GetNames
from lichen.apps.social.app import APP as SOCIAL
from lichen.apps.social.names import get_names
from lichen.features.invites.pages import links
from lichen.feed.moves import encode_move
from lichen.sdk import ApiError, MsgId
from lichen.sdk.testing import Response, RunningPeer, peers
from lichen.sdk.web import segment_of
from lichen.web.data.readonly import PublicScriptPeer

pytestmark = pytest.mark.slow


NAME = "Maria Lopez"
QUESTION = f"Publish the name @{NAME}?"
ARTICLE = {"title": "Seeds", "summary": "", "text": "Words", "act": "publish"}
GATHERING = {"title": "Swap", "start": "2131-05-17T18:30", "zone": "UTC"}
OFFER = {"side": "have", "title": "Ladder", "way": "give"}
POLL = {"kind": "proposal", "act": "ask", "title": "Paint"}


class Scene(NamedTuple):
    """Maria is moth in public. Ben, the founder, has no public name, but an outsider named him."""

    ben: RunningPeer
    maria: RunningPeer
    outsider: RunningPeer
    street: MsgId
    group: str


def settle(ben: RunningPeer, maria: RunningPeer, outsider: RunningPeer) -> Scene:
    street = found_circle(ben, maria, is_private=True)
    ben.call(api.SetProfile(street, "Ben Okafor"))
    file = io.BytesIO()
    Image.new("RGB", (8, 8), "red").save(file, "PNG")
    photo = maria._network.step(lambda: maria._service.blobs.add(file.getvalue()))
    maria.call(api.SetProfile(street, NAME, place="14", image=photo))
    maria.publish({"type": "about", "about": maria.id, "name": "moth"})
    outsider.publish({"type": "about", "about": ben.id, "name": "Grumpy"})
    return Scene(ben, maria, outsider, street, ben.call(api.GetCircle(street)).group or "")


@pytest.fixture(scope="module")
def scene() -> Iterator[Scene]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(app, "PAUSE_S", 0.02)
        with peers(3) as people:
            yield settle(*people)


def signed_by(peer: RunningPeer) -> str:
    run = peer._service.store.log.run(peer.id, 1, 999, 1 << 20)
    return b"".join(message.data for message in run).decode()


def fields_of(question: Response) -> dict[str, str]:
    form = question.text.partition('id="consent"')[2].partition("</form>")[0]
    fields = re.findall(r'type="hidden" name="([^"]+)" value="([^"]*)"', form)
    return {html.unescape(name): html.unescape(value) for name, value in fields}


def main_of(page: Response) -> str:
    return page.text.partition("<main")[2]


@pytest.mark.parametrize(
    ("path", "form", "field"),
    [
        ("/articles/write", ARTICLE, "title"),
        ("/articles/write", ARTICLE, "summary"),
        ("/write", {"text": "Words", "act": "publish"}, "warning"),
        ("/write?hold", {"text": "Later", "act": "publish"}, "warning"),
        ("/gatherings/new", GATHERING, "title"),
        ("/gatherings/new", GATHERING, "location"),
        ("/gatherings/new", GATHERING, "description"),
        ("/market/add", OFFER, "title"),
        ("/market/add", OFFER, "text"),
        ("/questions/new", POLL, "title"),
        ("/questions/new", POLL, "body"),
    ],
)
def test_no_field_publishes_a_name_unasked(
    scene: Scene, path: str, form: dict[str, str], field: str
) -> None:
    ben, maria, *_ = scene
    before = signed_by(ben)
    question = ben.post(path, {**form, field: f"For @{NAME}"})
    assert QUESTION in text_of_any(question)
    assert signed_by(ben) == before
    if "hold" not in path:
        ben.post(path, {**fields_of(question), f"reveal {NAME}": maria.id, "circle-names": "yes"})
        new = signed_by(ben).removeprefix(before)
        is_link = field in ("text", "description", "body")
        assert (f"For [@moth]({maria.id})" if is_link else "For @moth") in new
        assert "Lopez" not in new


def text_of_any(page: Response) -> str:
    return re.sub(r"<[^>]+>", "", main_of(page))


def test_the_writer_can_go_back_or_insist(scene: Scene) -> None:
    ben = scene.ben
    before = signed_by(ben)
    form = {**GATHERING, "title": f"Tea with @{NAME}"}
    sent = fields_of(ben.post("/gatherings/new", form))
    assert QUESTION in text_of_any(ben.post("/gatherings/new", {**sent, "circle-names": "yes"}))
    sent[f"reveal {NAME}"] = "typed"
    back = ben.post("/gatherings/new", {**sent, "circle-names": "no"})
    assert f'value="{form["title"]}"' in back.text
    assert "Nothing was published." in back.text
    assert signed_by(ben) == before
    ben.post("/gatherings/new", {**sent, "circle-names": "yes"})
    assert form["title"] in signed_by(ben)


def test_a_private_form_asks_nothing(scene: Scene) -> None:
    form = {**GATHERING, "title": f"Supper with @{NAME}", "circle": scene.street}
    assert form["title"] in text_of(scene.ben.post("/gatherings/new", form))


def test_a_command_publishes_and_warns(scene: Scene) -> None:
    ended = scene.ben.run("post", f"cli @{NAME} and @Zoe")
    assert f"@{NAME} is a name from a private circle" in ended.stderr
    assert "Not recognised as a mention: @Zoe." in ended.stderr
    assert f"cli @{NAME}" in signed_by(scene.ben)


def test_only_a_circles_link_takes_a_name_from_it_and_shows_that(
    scene: Scene, monkeypatch: pytest.MonkeyPatch
) -> None:
    find = links.meeting_places

    async def on_a_wifi(visit: Any) -> dict[str, Any]:
        return {**await find(visit), "is_local": True}

    monkeypatch.setattr(links, "meeting_places", on_a_wifi)
    assert "Okafor" not in main_of(scene.ben.get("/network/invite"))
    of_circle = scene.ben.get(f"/network/invite?circle={segment_of(scene.street)}")
    visible, _, folded = main_of(of_circle).partition("<details")
    assert 'value="Ben Okafor"' in visible
    assert "Okafor" not in folded
    assert 'value="moth"' in main_of(scene.maria.get("/network/invite")).partition("<details")[2]


def test_the_minutes_as_a_file_have_the_names_in_the_circle(scene: Scene) -> None:
    ben, maria, _outsider, street, _group = scene
    maria.call("social.setPrivateName", {"id": ben.id, "name": "Landlord"})
    page = maria.get(f"{circle_path(street)}/minutes.csv").text
    printed = maria.run("circle", "minutes", street, "--csv").stdout
    maria.call("social.setPrivateName", {"id": ben.id, "name": None})
    for table in page, printed:
        assert "Ben Okafor founded the circle." in table
        assert f"Admitted: {NAME}" in table
        assert not re.search("Grumpy|Landlord|moth", table)


def test_lists_and_commands_name_her_as_the_readers_of_each_thing_know_her(scene: Scene) -> None:
    ben, maria, _outsider, street, group = scene
    keys: dict[str, Any] = {}
    for name, audience in (("private", {"circle": street}), ("public", {})):
        gathering = {"title": f"Picnic {name}", "start": "2131-06-01T12:00", **audience}
        keys[name] = maria.call("gatherings.create", gathering)
        maria.call("market.add", {**OFFER, "title": f"Picnic {name}", **audience})
    until(lambda: "unbox=" in ben.get(f"{circle_path(street)}/people").text)
    rows = {"/gatherings": "<li", "/market": "<article", "/search?q=picnic&wait": "<li"}
    for path, start in rows.items():
        all_rows = main_of(ben.get(path)).split(start)
        for name, meant, other in ("private", NAME, "moth"), ("public", "moth", NAME):
            picnic_rows = [
                row for row in all_rows if f"Picnic {name}" in re.sub("<[^>]+>", "", row)
            ]
            assert picnic_rows, (path, name)
            assert all(meant in row and other not in row for row in picnic_rows), (path, name)
            has_photo = name == "private" and path != "/gatherings"
            assert all(("unbox=" in row) == has_photo for row in picnic_rows), (path, name)
    post: Any = maria.call("groups.write", {"group": group, "text": "Bins"})
    for args in (
        ("circle", "show", street),
        ("circle", "minutes", street),
        ("poll", "show", ask(maria, street, "proposal")),
        ("gathering", "show", keys["private"]["id"]),
        ("group", "show", group),
        ("show", post["message"]["key"]),
        ("market", "nearby", "--circle", street),
        ("activity", "--kind", "update"),
    ):
        printed = ben.run(*args).stdout
        assert f"{NAME} (@" in printed, args
        assert "moth (@" not in printed, args
    assert NAME not in ben.run("gathering", "show", keys["public"]["id"]).stdout


def test_after_a_move_only_private_things_have_her_name_and_number() -> None:
    with peers(4) as (ben, old, outsider, new):
        street = settle(ben, old, outsider).street
        group = ben.call(api.GetCircle(street)).group or ""
        new.publish({"type": "about", "about": new.id, "name": "moth"})
        new.publish(encode_move(old.id, new.id))
        ben.call("social.answerMove", old.id, new.id, "accept")
        ben.call(api.Invite(street, [new.id]))
        new.call("groups.accept", {"group": group})
        new.call(api.Join(street))
        until(lambda: new.id in ben.call(api.GetCircle(street)).members)
        new.call(api.SetProfile(street, NAME, place="14"))
        for peer in old, new:
            peer.publish({"type": "post", "text": "Hi", "mentions": [{"link": ben.id}]})

        banner = rf"{NAME}[^.]*(\. ?14[^.]*)? has moved to a new identity"
        assert re.search(banner, text_of(ben.get(circle_path(street))))
        public = text_of(ben.get("/activity?kind=mention"))
        assert "moth" in public
        assert "No. 14" not in public
        question = ben.post("/write", {"text": f"Hi @{NAME}", "act": "publish"}).text
        offered = re.findall(rf'name="reveal {NAME}" value="([^"]+)"', question)
        assert offered == [new.id, "typed"]


@pytest.mark.parametrize("given", [False, True])
def test_a_public_token_gets_no_name_from_a_circle(scene: Scene, given: bool) -> None:
    ben, maria, *_ = scene
    request = GetNames([maria.id], within=scene.street, given=given)
    assert ben.call(request) == {maria.id: NAME}
    script = PublicScriptPeer(ben._service, SOCIAL)
    try:
        names = ben._network.step(lambda: get_names(script, request))
    except ApiError:
        names = {}
    assert NAME not in names.values()


def test_commands_keep_the_names_for_somebody_who_was_removed() -> None:
    with peers(3) as people:
        ben, maria, _outsider, street, group = settle(*people)
        poll = ask(ben, street, "proposal")
        ben.call("private.write", {"people": [maria.id], "text": "Hello"})
        for args in (("private",), ("private", ben.id)):
            assert "Ben Okafor" in maria.run(*args).stdout, args
        ben.call("circles.removeForGood", {"circle": street, "people": [maria.id]})
        until(lambda: "removed you for good" in maria.run("activity").stdout)
        for args in (("group", "show", group), ("poll", "show", poll), ("activity",)):
            output = maria.run(*args).stdout
            assert "Ben Okafor" in output, args
        assert re.search("Ben Okafor.* removed you for good", output)


def test_search_finds_a_member_with_a_public_name_by_their_name_in_the_circle(scene: Scene) -> None:
    assert scene.ben._service.public_network.is_on()
    assert f"/people/{segment_of(scene.maria.id)}" in scene.ben.get("/search?q=Lopez").text
    assert scene.maria.id not in scene.ben.get("/search.json?q=Lopez").text


def test_a_member_who_is_not_in_the_conversation_is_mentioned_by_that_name(scene: Scene) -> None:
    note = {"people": [scene.ben.id], "text": f"Ask @{NAME}", "dryRun": True}
    sent = scene.ben.call("private.write", note)
    assert sent["content"]["text"] == f"Ask [@{NAME}]({scene.maria.id})"
