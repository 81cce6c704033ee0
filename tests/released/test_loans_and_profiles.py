"""Loans and profiles in a private circle, in a release's data."""

import io

import pytest
from PIL import Image
from releases import Release, segment_of, since
from replay import Machine, Peer

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("release", since("a7f43747"), ids=str, scope="module"),
]


@pytest.fixture(scope="module")
def anna(shared_machine: Machine) -> Peer:
    """Return Anna's peer, with the private views rebuilt from her messages."""
    (shared_machine.folder / "anna/private.db").unlink()
    return shared_machine.enter_context(shared_machine.peer("anna"))


def state_of(peer: Peer, loan: str) -> str:
    return peer.client.call("market.deal", {"id": loan})["deal"]["state"]


def test_a_running_loan_ends_in_private(release: Release, anna: Peer) -> None:
    ids = release.ids
    loans = [ids[f"{thing}_loan"] for thing in ("drill", "saw", "tent")]

    def lent() -> list[str]:
        offers = anna.call("market.nearby", {"circle": ids["yard"]})
        return [offer["title"] for offer in offers if offer["status"] == "promised"]

    assert [state_of(anna, loan) for loan in loans] == ["agreed", "asked", "done"]
    assert lent() == ["Drill"]
    answer = anna.answer_write("market.step", {"id": ids["drill_loan"], "act": "finish"})
    readers = {frozenset(content["recps"]) for content in answer["published"]}
    assert readers == {frozenset([ids["anna"], ids["ben"]]), frozenset([ids["yard_group"]])}
    assert [state_of(anna, loan) for loan in loans] == ["done", "asked", "done"]
    assert lent() == []


def test_a_changed_profile_keeps_its_other_parts(release: Release, anna: Peer) -> None:
    ids = release.ids
    anna.call("circles.setProfile", {"circle": ids["yard"], "text": "Hens"})
    people = anna.call("circles.people", ids["yard"])
    assert [(person["feed"], person["place"], person["text"]) for person in people] == [
        (ids["ben"], "3a", "I bake"),
        (ids["anna"], "12", "Hens"),
        (ids["cleo"], "", ""),
    ]
    blob, key = people[1]["image"].split("?unbox=")
    anna.sign_in()
    photo = anna.http.get(f"/blob/{segment_of(blob)}", params={"unbox": key}).raise_for_status()
    assert Image.open(io.BytesIO(photo.content)).size == (1, 1)
