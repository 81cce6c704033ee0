"""The four tabs, while the public network is off."""

import re

import pytest
from circle_scenes import ask, found_circle, text_of

from lichen.apps.circles.pages import WATCHES
from lichen.apps.circles.paths import circle_path
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


SWITCH = "/settings/public-network"


def tabs_of(peer: RunningPeer, path: str = "/") -> list[str]:
    """Return the labels in the menu, the current one in brackets."""
    (menu,) = re.findall(r'<nav class="nav".*?</nav>', peer.get(path).text, re.DOTALL)
    tabs = re.findall(r'<a href="[^"]*"( aria-current)?.*?<span>(.*?)<', menu)
    return [f"[{label}]" if is_current else label for is_current, label in tabs]


def follow_an_account(ana: RunningPeer, ben: RunningPeer) -> None:
    """Check that each step in an account of two is announced until it is answered."""
    form = {"act": "propose", f"to-{segment_of(ben.id)}": "yes", "limit": "100 credit"}
    ana.post("/market/accounts/new", form)
    assert "proposes an account" in text_of(ben.get("/activity"))
    assert 'href="/market/accounts"' in ben.get("/settings/me").text
    path = re.findall(r"/market/accounts/[\w-]{40,}", ben.get("/market/accounts").text)[0]
    ben.post(path, {"act": "agree", "limit": "100"})
    assert "proposes an account" not in text_of(ben.get("/activity"))
    ana.post(path, {"act": "charge", "person": ben.id, "amount": "30"})
    assert "confirm a payment" in text_of(ben.get("/activity"))
    entry = re.findall(r"/market/entries/[\w-]+", ben.get(path).text)[0]
    ben.post(entry, {"act": "dispute", "note": "Too much"})
    assert "confirm a payment" not in text_of(ben.get("/activity"))
    assert "disputes a payment" in text_of(ana.get("/activity"))


def test_home_is_the_circle_that_was_opened_last() -> None:
    with peers(2) as (ana, ben):
        ben.post(SWITCH, {"on": "no"})
        assert "No circles yet" in text_of(ben.get("/"))
        street = found_circle(ana, ben, is_private=True)
        choir = found_circle(ana, ben, name="Choir", is_private=True)
        ask(ana, street, "proposal", title="Ladder")
        ask(ana, choir, "proposal", title="Requiem")

        for circle, heading, own, other in (
            (choir, "Choir1 new Mill Lane1 new", "Requiem", "Ladder"),
            (street, "Mill Lane1 new Choir1 new", "Ladder", "Requiem"),
        ):
            ben.get(circle_path(circle))
            home = ben.get("/")
            assert heading in text_of(home)
            assert own in home.text
            assert other not in home.text
            assert f"{circle_path(circle)}/people/" in ben.get("/circles/people").text

        row = ben.get(f"{circle_path(street)}/chat-row").text
        assert "Question: Ladder" in row
        assert "<nav" not in row
        ask(ana, street, "task", title="Sweep")
        assert "Task: Sweep" in ben.get(f"{circle_path(street)}/chat-row").text
        assert tabs_of(ben) == ["[Home]", "Chats", "People", "Me"]
        assert tabs_of(ben, f"{circle_path(street)}/people")[2] == "[People]"
        assert tabs_of(ben, "/settings/me")[3] == "[Me]"
        assert "Mill Lane My profile Choir My profile" in text_of(ben.get("/settings/me"))
        assert 'href="/write"' not in ben.get("/").text
        assert "Mill Lane" not in ben.get("/index.json").text
        assert "Private Start a circle Join with a link" in text_of(ben.get("/circles"))
        follow_an_account(ana, ben)
        ben.post(SWITCH, {"on": "yes"})
        assert "Write" in tabs_of(ben)
        assert ">Save<" not in ben.get(f"/people/{segment_of(ana.id)}/edit").text


def test_home_follows_chat_messages_only_if_it_counts_those_of_other_circles() -> None:
    def ignores_chat(peer: RunningPeer) -> bool:
        (name,) = re.findall(r'id="circle" data-watch="([^?]+)', peer.get("/").text)
        return next(watch.ignores_chat for watch in WATCHES if watch.name == name)

    with peers(1) as (ana,):
        found_circle(ana, is_private=True)
        ana.post(SWITCH, {"on": "no"})
        assert ignores_chat(ana)
        ana.call("circles.create", {"name": "Choir", "private": True})
        assert not ignores_chat(ana)
