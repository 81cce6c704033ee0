"""Gatherings, repositories, chats, Activity and search after a new key or a continuation.

Ana is the steward, Ben the deputy, and Bea has a gathering and a repository. Ben also looks at
Bea's things, and is the ordinary member who continues the circle if he is no deputy.
"""

import re
from collections.abc import Iterator
from typing import Any

import pytest
from circle_scenes import found_circle, text_of, until
from saved_scenes import shared_scene
from sizes import sliced

from lichen.appkit.member_names import circle_of_message
from lichen.apps.circles import api
from lichen.apps.groups.circles import circle_of, former_members
from lichen.sdk import ApiError, MsgId
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


EVENTS = ["replaced", "left", "removed", "continued", "split"]
"""A deputy has ``continued`` the circle; after ``split``, an ordinary member has."""
PAIRS = [
    "replaced continued",
    "continued replaced",
    "replaced left",
    "replaced removed",
    "left continued",
    "continued left",
    "removed continued",
    "continued removed",
    "replaced split",
    "split replaced",
    "left split",
    "split left",
    "removed split",
    "split removed",
    "continued split",
    "split continued",
]


class Street:
    """A private circle. ``bea`` is the peer with her newest key, and ``circle`` the latest one."""

    def __init__(self, running: list[RunningPeer]) -> None:
        ana, ben, bea, new = running
        self.ana = ana
        self.ben = ben
        self.bea = bea
        self.new = new
        self.first_key = bea.id
        self.steward = ana
        self.members = [ana, ben, bea, new]
        self.circle = self.first_circle = found_circle(ana, ben, bea, new, is_private=True)
        self.group = ana.call(api.GetCircle(self.circle)).group
        bea.call(api.SetProfile(self.circle, name="Bea"))
        new.call(api.SetProfile(self.circle, name="Beatrice"))
        picnic = {"title": "Picnic", "start": "2099-05-01 12:00", "circle": self.circle}
        self.picnic = call(bea, "gatherings.create", picnic)["id"]
        self.repo = call(bea, "git.create", {"name": "rota", "circle": self.circle})["id"]

    def happen(self, event: str) -> None:
        if event in ("continued", "split"):
            self._continue(by_deputy=event == "continued")
            return
        self.members.remove(self.bea)
        if event == "replaced":
            self.steward.call(api.Replace(self.circle, self.new.id, self.bea.id))
            self.bea = self.new
        elif event == "left":
            self.bea.call(api.Leave(self.circle))
        else:
            self.steward.call(api.Remove(self.circle, [self.bea.id]))

    def _continue(self, *, by_deputy: bool) -> None:
        founder = self.ben if self.steward is self.ana else self.ana
        if by_deputy:
            self.steward.call(api.NameDeputy(self.circle, founder.id))
            self.circle = founder.call(api.Continue(self.circle)).id
        else:
            create = api.Create("Mill Street", group=self.group, continues=self.circle)
            self.circle = founder.call(create).id
            for member in self.members:
                member.call(api.Join(self.circle))
            founder.call(api.Admit(self.circle, everybody=True))
        self.steward = founder
        until(lambda: founder.call(api.GetCircle(self.circle)).member_count == len(self.members))

    def roles(self) -> dict[str, str]:
        readers = call(self.ben, "git.who", {"repo": self.repo})["readers"]
        return {reader["id"]: reader["role"] for reader in readers}

    def git_advice(self) -> str:
        return text_of(self.ben.get(f"/git/{segment_of(self.repo)}/people"))


def call(peer: RunningPeer, method: str, arguments: Any) -> Any:
    return peer.call(method, arguments)


@pytest.fixture
def street() -> Iterator[Street]:
    with shared_scene(4, Street) as scene:
        yield scene


@pytest.mark.parametrize("history", [*EVENTS, *sliced(PAIRS, 8)])
def test_her_things_after(street: Street, history: str) -> None:
    events = history.split()
    for event in events:
        street.happen(event)
    ben = street.ben
    bea = street.bea
    is_gone = "left" in events or "removed" in events
    circle = segment_of(street.circle)

    listed = text_of(ben.get(f"/gatherings?circle={circle}"))
    assert "Picnic" in listed
    assert ("The organiser has left" in listed) == is_gone

    roles = street.roles()
    assert roles[bea.id] == ("former" if is_gone else "member")
    if "replaced" in events:
        assert roles[street.first_key] == ("member" if history == "split replaced" else "former")
    assert f'href="/circles/{circle}"' in ben.get(f"/git/{segment_of(street.repo)}").text
    if is_gone:
        return

    farewell = text_of(bea.get("/circles/moving-away"))
    assert "Picnic" in farewell
    assert "“rota”" in farewell
    assert ("lichen git hand-over" in farewell) == ("replaced" not in events)

    # What a member's continuation says about Bea does not hold for the things of the original.
    name = "Beatrice" if "replaced" in events and history != "split replaced" else "Bea"
    activity = ben.get("/activity")
    search_page = ben.get("/search?q=Picnic")
    assert f"{name} announced a gathering" in text_of(activity)
    assert re.search(f"{name}( their old identity)? ?Mill Lane", text_of(search_page))
    picnic_path = f"/gatherings/{segment_of(street.picnic)}"
    assert picnic_path in activity.text
    assert picnic_path in search_page.text
    assert "Picnic" in text_of(ben.get(picnic_path))


def test_a_rival_continuation_renames_nobody_in_the_original(street: Street) -> None:
    ana = street.ana
    chat = f"/private/{segment_of(street.bea.id)}"
    new_chat = f"/private/{segment_of(street.new.id)}"
    street.happen("split")
    street.happen("replaced")
    assert new_chat not in ana.get(chat).text
    shown_in = circle_of_message(ana._service.peer_for(""), MsgId(street.picnic))
    assert shown_in is not None
    assert shown_in.id == street.first_circle

    ana.call(api.Replace(street.first_circle, street.new.id, street.first_key))
    assert new_chat in ana.get(chat).text


def test_a_circle_that_the_reader_has_not_joined_decides_nothing_in_git(street: Street) -> None:
    street.happen("removed")
    create = api.Create("Rival", group=street.group, continues=street.circle)
    rival = street.bea.call(create).id
    assert street.roles()[street.bea.id] == "former"
    assert segment_of(rival) not in street.git_advice()


def test_search_names_the_street_as_it_is_called_now(street: Street) -> None:
    street.happen("continued")
    street.ben.call(api.Change(street.circle, name="Brook Road"))
    assert "Mill Lane" not in text_of(street.ben.get("/search?q=Picnic"))


@pytest.mark.parametrize("end", ["replaced", "left the chat"])
def test_nobody_is_sent_to_an_owner_who_cannot_act(street: Street, end: str) -> None:
    ana = street.ana
    bea = street.bea
    call(bea, "git.who", {"repo": street.repo, "add": [ana.id]})
    remove = api.RemoveForGood(street.circle, [bea.id])
    assert "lichen git hand-over" in _refusal_of(ana, remove)
    assert "lichen git fork" not in street.git_advice()

    if end == "replaced":
        street.happen("replaced")
    else:
        street.happen("left")
        call(bea, "groups.leave", {"group": street.group, "anyway": True})
        assert "lichen git fork" in _refusal_of(ana, remove)
    assert "lichen git fork" in street.git_advice()


def _refusal_of(peer: RunningPeer, request: api.RemoveForGood) -> str:
    with pytest.raises(ApiError) as refused:
        peer.call(request)
    return f"{refused.value.message} {refused.value.hint}"


def test_the_chat_names_who_left_before_a_continuation(street: Street) -> None:
    street.happen("left")
    street.happen("continued")
    ben = street.ben._service.peer_for("")
    group = ben.groups.get(street.group or "")
    assert group is not None
    assert former_members(ben, group, circle_of(ben, group)) == [street.bea.id]


def test_a_private_chat_says_who_left_before_a_continuation(street: Street) -> None:
    chat = f"/private/{segment_of(street.bea.id)}"
    assert "No longer in your circle" not in text_of(street.ben.get(chat))
    street.happen("left")
    call(street.bea, "groups.leave", {"group": street.group, "anyway": True})
    street.happen("continued")
    assert "No longer in your circle" in text_of(street.ben.get(chat))


def test_the_new_key_is_not_told_of_its_own_gathering(street: Street) -> None:
    street.happen("replaced")
    assert "announced a gathering" not in text_of(street.new.get("/activity"))
    call(street.ben, "gatherings.edit", {"id": street.picnic, "description": "Bring cups"})
    assert "changed your gathering" in text_of(street.new.get("/activity"))
