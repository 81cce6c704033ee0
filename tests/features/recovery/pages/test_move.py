"""The pages of a move."""

import re
from html import unescape
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest

from lichen.appkit import notify_levels
from lichen.features.invites.posters import rooms
from lichen.node.runtime import public_network
from lichen.people import mutes
from lichen.people.network import MOVE_FACT

PATH = "/recovery/move"


def hidden_fields(page: str) -> dict[str, str]:
    pairs = re.findall(r'type="hidden" name="([\w-]+)" value="([^"]*)"', page)
    return {name: unescape(value) for name, value in pairs}


def test_the_form_moves_once_without_the_ticked_entries(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        ana = writer(1)
        bo = writer(2)
        old = site.own
        ana.write(type="about", about=ana.id, name="<b>Ana")
        await site.receive(ana)
        await site.call("social.follow", {"id": ana.id})
        await site.call("social.follow", {"id": bo.id})
        await site.call("moderation.mute", {"word": "football"})
        await site.call("circles.create", {"name": "Choir"})
        assert (await site.get(f"{PATH}/done")).headers["location"] == PATH
        assert (await site.get(f"{PATH}?as-of=soon")).status_code == 400
        assert "nothing to take over" in (await site.get(f"{PATH}?as-of=2001-02-03T04:05")).text
        page = (await site.get(PATH)).text
        public, private = page.split("This stays private")
        assert ("&lt;b&gt;Ana" in public, "football" in public) == (True, False)
        assert ("football" in private, "Choir" in private) == (True, True)

        form = hidden_fields(page) | {"without-2": "on"}
        stale = await site.post(PATH, form | {"digest": "other"})
        assert (stale.status_code, 'name="without-2" checked' in stale.text) == (400, True)
        await site.post(PATH, form)
        await site.reopen()
        new = site.own
        assert (await site.post(PATH, form)).headers["location"] == f"{PATH}/done"
        assert not site.service.gate.is_handing_over
        assert site.service.peer_for("").relations() == {ana.id: 1}

        done = (await site.get(f"{PATH}/done")).text
        assert ("Choir" in done, "You have not named" in done, new != old) == (True, True, True)
        await site.post(f"{PATH}/done", {})
        assert site.own_messages()[-1]["from"] == old
        assert "You have not named" not in (await site.get(f"{PATH}/done")).text

    visit(scene)


def test_a_lost_identity_is_awaited_and_then_taken_over(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        lost = writer(1)
        wrong = await site.get(f"{PATH}?lost=Mia")
        assert (wrong.status_code, 'value="Mia"' in wrong.text) == (400, True)
        path = f"{PATH}?lost={quote(lost.id)}"
        assert "No message of your old identity" in (await site.get(path)).text
        assert lost.id in (await site.get(f"{PATH}/lost")).text
        lost.write(type="about", about=lost.id, name="Mia")
        await site.receive(lost)
        form = hidden_fields((await site.get(path)).text) | {"claim": "on"}
        assert (await site.post(PATH, form)).headers["location"] == f"{PATH}/done"
        assert site.own_messages()[:2] == [
            {"type": "identity-move", "from": lost.id},
            {"type": "about", "about": site.own, "name": "Mia"},
        ]

    visit(scene)


def test_the_preview_has_words_for_lichens_own_facts(
    visit: Any, writer: Any, lichen: Any, tmp_path: Path
) -> None:
    old = writer(1)
    new = writer(2)
    rival = writer(3)
    kinds = [mutes.THREAD_FACT, mutes.LIST_FACT, mutes.SHOWN_FACT, mutes.SETTING_FACT]
    kinds += notify_levels.FACT, rooms.FACT, public_network.SETTING

    def check(preview: str) -> None:
        assert [kind for kind in (*kinds, MOVE_FACT) if kind in preview] == []
        assert re.search(r"Accepted move · Cleo \S+ → Clea ", preview)
        assert "Dismissed move · Cleo" in preview
        assert "tomato · seeds-wish" in preview

    async def scene(site: Any) -> None:
        for who, name in (old, "Cleo"), (new, "Clea"):
            who.write(type="about", about=who.id, name=name)
        await site.receive(old, new)
        facts = site.service.peer_for("").private.facts
        await facts.set(MOVE_FACT, f"{old.id} {new.id}", {"state": "accepted"})
        await facts.set(MOVE_FACT, f"{old.id} {rival.id}", {"state": "dismissed"})
        await facts.set("seeds-wish", "tomato", 3)
        for kind in kinds:
            await facts.set(kind, rival.id, True)
        page = (await site.get(PATH)).text.partition("Other choices")[2]
        check(" ".join(re.sub("<[^>]*>", "", page).split()))

    visit(scene)
    check(lichen("identity", "move", "--dry-run", "--home", str(tmp_path / "site")).out)


@pytest.mark.unix("git")
def test_each_repository_is_handed_over_or_stays_by_a_named_choice(visit: Any) -> None:
    def chosen(page: str) -> dict[str, str]:
        pairs = re.findall(r'type="radio" value="(\w+)" name="(repository-[^"]+)" checked', page)
        return {name: value for value, name in pairs}

    async def scene(site: Any) -> None:
        ids = [(await site.call("git.create", {"name": name}))["id"] for name in ("new", "old")]
        moving, staying = (f"repository-{repository_id}" for repository_id in ids)
        page = (await site.get(PATH)).text
        assert chosen(page) == {moving: "on", staying: "on"}
        assert page.count("Leave it with my old identity") == 2
        choices = {moving: "on", staying: "stay"}
        form = hidden_fields(page) | choices
        assert chosen((await site.post(PATH, form | {"once": "unclaimed"})).text) == choices
        await site.post(PATH, form | {"claim": "on"})
        await site.reopen()
        moved = await site.call("lichen.lastMove", {"private": True})
        handed = {
            repository["name"]: repository["isHandedOver"] for repository in moved["repositories"]
        }
        assert handed == {"new": True, "old": False}

    visit(scene)
