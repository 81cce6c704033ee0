"""Loans and profiles in a private circle: in a release's data, and beside its running peer."""

import io
from pathlib import Path

import pytest
from PIL import Image
from releases import Release, segment_of, since
from replay import Machine, Peer, until

from lichen.apps.circles import api as circles
from lichen.apps.market.offers.api import AddOffer, ListOffers
from street import Neighbour, Street

pytestmark = pytest.mark.parametrize("release", since("a7f43747"), ids=str, scope="module")


@pytest.fixture(scope="module")
def anna(shared_machine: Machine) -> Peer:
    """Return Anna's peer, with the private views rebuilt from her messages."""
    (shared_machine.folder / "anna/private.db").unlink()
    return shared_machine.enter_context(shared_machine.peer("anna"))


def state_of(peer: Peer | Neighbour, loan: str) -> str:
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


def test_the_release_borrows_a_ladder_and_updates(release: Release, tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        street = Street(machine)
        ana = street.add("ana")
        mal = street.add("mal", release)
        lane = ana.call(circles.Create("Lane", private=True, people=[mal.id])).id
        street.sync()
        mal.client.call("groups.acceptCircle", {"circle": "Lane"})
        until(lambda: ana.call(circles.GetCircle(lane)).member_count == 2)
        until(lambda: mal.call(circles.GetCircle(lane)).role == "member")

        def places(peer: Neighbour) -> list[str]:
            return [person.place for person in peer.call(circles.ListPeople(lane))]

        ana.call(circles.SetProfile(lane, place="1"))
        mal.call(circles.SetProfile(lane, place="2"))
        until(lambda: places(ana) == places(mal) == ["1", "2"])
        ladder = ana.call(AddOffer(title="Ladder", way="lend", circle=lane)).id
        until(lambda: mal.call(ListOffers(circle=lane)))
        loan = mal.client.call("market.accept", {"offer": ladder})["id"]
        street.sync()
        ana.client.call("market.step", {"id": loan, "act": "agree"})
        until(lambda: state_of(mal, loan) == "agreed")

        street.update(mal)
        ana.client.call("market.step", {"id": loan, "act": "finish"})
        until(lambda: state_of(mal, loan) == "done")
        assert places(mal) == ["1", "2"]
