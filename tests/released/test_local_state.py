"""What Anna's folder holds besides messages: settings, credentials, a draft and files."""

import io
import re
from urllib.parse import unquote

import pytest
from PIL import Image
from releases import Release, segment_of
from replay import Machine, Peer, browser_at

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def anna(shared_machine: Machine) -> Peer:
    shared_machine.environment["LICHEN_ALLOW_LOOPBACK"] = "1"
    return shared_machine.enter_context(shared_machine.peer("anna"))


@pytest.fixture(scope="module")
def signed_in(anna: Peer) -> Peer:
    anna.sign_in()
    return anna


def test_settings_come_from_the_file_and_the_database(anna: Peer) -> None:
    (settings,) = anna.machine.outputs("anna", ["config", "list"])
    in_force = {setting["name"]: (setting["value"], setting["origin"]) for setting in settings}
    assert in_force["verify"] == ("all", "file")
    assert in_force["metered"] == (True, "saved")
    assert anna.call("social.undoTime", {})["seconds"] == 0


def test_the_saved_draft_is_in_the_composer(signed_in: Peer) -> None:
    assert "Half a thought" in signed_in.http.get("/write").text


def test_tokens_keep_their_scopes(release: Release, anna: Peer) -> None:
    ids = release.ids

    def read(path: str, token: str) -> str:
        with browser_at(anna.started["origin"]) as script:
            return script.get(path, headers={"authorization": f"Bearer {token}"}).text

    thread = f"/thread/{segment_of(ids['post'])}.json"
    letters = f"/private/{segment_of(ids['ben'])}.json"
    assert "Fine beans" in read(thread, ids["public_token"])
    assert "Fine beans" not in read(thread, ids["public_token"] + "x")
    assert "under the pot" in read(letters, ids["token"])
    assert "under the pot" not in read(letters, ids["public_token"])


def test_the_friend_link_still_makes_a_friend(release: Release, anna: Peer) -> None:
    (invite,) = anna.call("invite.list")
    assert (invite["id"], invite["note"]) == (release.ids["link"], "Welcome")
    # The link names the port at which the release listened.
    port = anna.started["addresses"][0].split("~")[0].rpartition(":")[2]
    link = re.sub(r"%3A\d+~shs", f"%3A{port}~shs", invite["link"])
    with anna.machine.peer("newcomer") as newcomer:
        newcomer.call("lichen.join", link)
    assert anna.call("friends.isFollowing", {"source": anna.id, "dest": newcomer.id})
    assert anna.call("invite.list")[0]["used_by"] == newcomer.id


def test_a_private_picture_is_decrypted(release: Release, signed_in: Peer) -> None:
    letters = signed_in.call("private.messages", {"people": [release.ids["cleo"]]})
    ((blob, key),) = re.findall(r"\((&\S+)\?unbox=([^)\s]+)\)", letters[0]["text"])
    picture = signed_in.http.get(f"/blob/{segment_of(blob)}", params={"unbox": unquote(key)})
    assert Image.open(io.BytesIO(picture.raise_for_status().content)).size == (1, 1)


def test_repositories_are_cloned(release: Release, anna: Peer) -> None:
    ids = release.ids
    for name, ref, ending in (
        ("repo", "v1", "Beans\n"),
        ("private_repo", "main", "Beans\n"),
        ("fork", "peas", "Beans\nPeas\n"),
    ):
        anna.machine.git("anna", ".", "clone", "-q", "-b", ref, f"ssb://{ids[name]}", name)
        assert (anna.machine.folder / name / "README.md").read_text("utf-8").endswith(ending)


def test_deals_keep_their_states(release: Release, anna: Peer) -> None:
    names = ("deal", "unpaid", "request")
    deals = [anna.call("market.deal", {"id": release.ids[name]}) for name in names]
    assert [deal["deal"]["state"] for deal in deals] == ["done", "agreed", "asked"]


def test_the_key_of_the_group_still_writes(release: Release, anna: Peer) -> None:
    group = release.ids["group"]
    answer = anna.answer_write("groups.write", {"group": group, "text": "After the update"})
    (content,) = answer["published"]
    assert (content["text"], content["recps"]) == ("After the update", [group])
