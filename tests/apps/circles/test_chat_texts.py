"""The messages and the members of a circle's chat, as other pages show them."""

import pytest
from circle_scenes import found_circle, text_of

from lichen.appkit.private_requests import ListGroups
from lichen.apps.circles.paths import circle_path
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


def test_a_message_is_shown_as_it_was_typed(trio: list[RunningPeer]) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, is_private=True)
    chat = f"/groups/{segment_of(ana.call(ListGroups())[0].root)}"
    for text in "@Ben 2*3*4 tables", f"[@Ben]({cy.id}) is somebody else":
        page = ana.post(chat, {"text": text, "act": "send"}).text
        key = page.rpartition("edit=")[2].partition("#")[0]
        assert f"\n{text}</textarea>" in ana.get(f"{chat}?edit={key}").text
    assert "2*3*4 tables" in text_of(ana.get(f"{circle_path(circle)}/pin"))
    ana.post(f"{circle_path(circle)}/pin", {"text": "- 5 degrees"})
    assert "- 5 degrees" in text_of(ben.get("/activity"))
    assert "- 5 degrees</textarea>" in ana.get(f"{circle_path(circle)}/pin").text
    assert "2 people can read this" in ana.get(f"{chat}?part=1").text


def test_members_are_offered_without_a_follow(trio: list[RunningPeer]) -> None:
    ana, ben, _cy = trio
    found_circle(ana, ben, is_private=True)
    ben.call("publish", {"type": "contact", "contact": ana.id, "following": False})
    for path in "/private/new", "/groups/new", "/circles/new":
        assert f"to-{segment_of(ana.id)}" in ben.get(path).text
