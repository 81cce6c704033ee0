"""A corrected name keeps the people of its slots."""

import re

import pytest
from circle_scenes import answer, ask, found_circle, poll, refused, text_of, until

from lichen.apps.circles import api
from lichen.apps.circles.paths import poll_path
from lichen.sdk.testing import RunningPeer

pytestmark = pytest.mark.slow


Trio = list[RunningPeer]
SHIFTS = ("Baar 3.1.2071 10-12 = 2", "Grill 3.1.2071 12-14", "Baar 10.1.2071 10-12 = 2")


def slots(peer: RunningPeer, key: str) -> list[tuple[str, int]]:
    return [(option.label.partition(",")[0], option.total) for option in poll(peer, key).options]


def event_ids(peer: RunningPeer, key: str) -> list[str]:
    return re.findall(r"UID:.*", peer.get(f"{poll_path(key)}/shifts.ics").text)


def test_the_form_corrects_all_shifts_of_a_name(trio: Trio) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben, cy, is_private=True), "sign-up", *SHIFTS)
    answer(ben, key, 0, 2)
    answer(cy, key, 1)
    events = event_ids(ben, key)
    path = f"{poll_path(key)}/change"
    assert re.findall(r'name="name-\d" value="(\w+)"', ana.get(path).text) == ["Baar", "Grill"]

    form = {"was-name-1": "Baar", "name-1": "Bar", "was-name-2": "Grill", "name-2": "Grill"}
    preview = text_of(ana.post(path, {**form, "act": "preview"}))
    assert "Baar Bar Name corrected" in preview
    assert "Removed" not in preview
    assert "needs a name" in ana.post(path, {**form, "name-1": " ", "act": "preview"}).text
    ana.post(path, {**form, "act": "change"})

    assert slots(ben, key) == [("Bar", 1), ("Grill", 1), ("Bar", 1)]
    assert poll(ben, key).id == key
    assert event_ids(ben, key) == events
    assert "was corrected" in text_of(ben.get("/activity"))
    assert "was corrected" not in text_of(cy.get("/activity"))


def test_a_name_outlasts_other_changes_and_its_author(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    key = ask(ben, circle, "sign-up", "Caek = 2", "Tea", "Chairs")
    answer(cy, key, 0)
    changed = api.ChangePoll(key, rename_slots={"caek": "Cake"}, drop_dates=["Tea"])
    key = ben.call(changed).id
    key = ben.call(api.ChangePoll(key, add_dates=["Cake = 3", "Soup"])).id
    assert slots(cy, key) == [("Cake", 1), ("Chairs", 0), ("Soup", 0)]
    assert poll(cy, key).options[0].number == 3

    with refused("Two options are the same"):
        ben.call(api.ChangePoll(key, rename_slots={"Soup": "cake"}))
    with refused("was the name of another slot"):
        ben.call(api.ChangePoll(key, add_dates=["Caek"]))
    with refused("Only the person who asked"):
        cy.call(api.ChangePoll(key, rename_slots={"Cake": "Mine"}))
    cy.publish({"type": "poll-change", "root": key, "names": [{"slot": "Soup", "name": "Mine"}]})
    ben.publish({"type": "poll-change", "root": key, "names": [3, {"slot": "Soup", "name": 3}]})
    assert ben.run("poll", "change", key, "--rename-slot", "2", "Benches").returncode == 0

    ben.call(api.Leave(circle))
    until(lambda: ana.call(api.GetCircle(circle)).member_count == 2)
    key = ana.call(api.TakeOver(key)).id
    assert slots(cy, key) == [("Cake", 1), ("Benches", 0), ("Soup", 0)]
