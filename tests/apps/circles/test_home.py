"""The top of Home."""

import re
from collections.abc import Callable

import pytest
from circle_scenes import answer, ask, found_circle, text_of

from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.sdk.testing import RunningPeer, peers

pytestmark = pytest.mark.slow


def cards_of(peer: RunningPeer) -> list[str]:
    return re.findall(r'<bdi class="poll-title">(.*?)<', peer.get("/").text)


def test_home_starts_with_what_is_next_and_its_twin_does_not(trio: list[RunningPeer]) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, is_private=True)
    quiet = ben.get("/")
    assert re.search(r"Mill Lane Chat(?! \d)", text_of(quiet))
    assert 'class="stack street"' not in quiet.text
    assert "Mill Lane" not in ben.get("/index.json").text
    assert "No messages yet." in text_of(ben.get("/private"))

    for title, start in (("Picnic", "2071-06-01 12:00"), ("Party", "2071-01-09 14:00")):
        ana.call("gatherings.create", {"circle": circle, "title": title, "start": start})
    answer(ben, ask(ana, circle, "sign-up", "2071-01-05 19:00 = 1", title="Bins"), 0)
    ana.call(api.Pin(circle, text="Shed code"))
    ask(ana, circle, "proposal", title="Ladder")
    home = text_of(ben.get("/"))
    assert re.search(r"Mill Lane.*Bins.*Your shift.*Party.*Shed code.*Ladder", home)
    assert "Picnic" not in home
    assert "Nothing" not in home
    assert "Your shift" not in text_of(ana.get("/"))
    twin = ben.get("/index.json")
    assert twin.status == 200
    assert not re.search(r"Mill Lane|Party|Shed code|Ladder", twin.text)

    cy.call(api.Join(ana.call(api.Create("Choir", False)).id))
    assert "1 person wants to join" in text_of(ana.get("/"))
    assert "wants to join" not in text_of(cy.get("/"))

    ben.call(api.Leave(circle))
    left = text_of(ben.get(circle_path(circle)))
    assert "You have left this circle." in left
    assert "Your shift" not in left


def test_answered_dates_keep_their_place_for_a_while(skip_days: Callable[[float], None]) -> None:
    with peers(1) as (ana,):
        circle = found_circle(ana, is_private=True)
        days = "2071-01-01", "2071-01-02"
        keys = [ask(ana, circle, "date", *days, title=title) for title in "ABCDEFG"]
        assert cards_of(ana) == [*"ABCDE"]
        assert "2 more questions" in text_of(ana.get("/"))
        answer(ana, keys[1], 0)
        assert cards_of(ana) == [*"ABCDEF"]
        skip_days(0.02)
        assert cards_of(ana) == [*"ACDEF"]
        answer(ana, keys[0], 0)
        assert "Close anyway" not in ana.get(f"{poll_path(keys[0])}/close").text
        ana.call(api.ClosePoll(keys[0], anyway=True))
        assert cards_of(ana) == [*"CDEFG"]
