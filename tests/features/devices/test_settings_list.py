"""Settings is a short list, from which the computer and a paired phone reach every setting."""

import re
from pathlib import Path
from typing import Any

import pytest
from settings_walk import ON_EVERY_DEVICE, WITH_PUBLIC_NETWORK, main_of, reachable_controls

from lichen.node.runtime.autostart import Autostart

ON_THE_COMPUTER = {
    *(f"/settings {field}" for field in ("hops", "quota", "strangers", "lan", "proxy")),
    *("/recovery", "/settings/hosting", "/settings/devices act", "/settings/data act"),
    *("/welcome/start", "/leave others", "POST /quit"),
}
FRAGMENTS = """you devices recovery hosting data every-day quit public-network writing far files
strangers lan proxy menu language shortcuts look browsers"""


def current_values(html: str, field: str) -> list[str]:
    return re.findall(f'name="{field}" value="([^"]*)" aria-pressed="true"', html)


def questions_in(html: str) -> set[str]:
    """Return ``FIELD=VALUE`` for the buttons that appear only after a question is opened."""
    pairs = re.findall(r'(?s)<details class="option-question">.*?name="(\w+)" value="(\w*)"', html)
    return {f"{field}={value}" for field, value in pairs}


@pytest.mark.parametrize("is_public", [True, False])
def test_every_setting_is_reachable(
    visit: Any, phones: Any, tmp_path: Path, is_public: bool
) -> None:
    async def scene(site: Any) -> None:
        site.service.autostart = Autostart(tmp_path, False, lambda: None)
        await site.post("/settings/public-network", {"on": "yes" if is_public else "no"})
        expected = ON_EVERY_DEVICE | (WITH_PUBLIC_NETWORK if is_public else set())
        assert (expected | ON_THE_COMPUTER) - await reachable_controls(site.get) == set()

        html = main_of(await site.get("/settings"))
        assert html.count('<a class="line"') == 11
        assert "<form" not in html
        assert [name for name in FRAGMENTS.split() if html.count(f' id="{name}"') != 1] == []

        on_phone = await reachable_controls((await phones.paired(site)).get)
        assert {*expected, "keep pages", "POST /leave"} - on_phone == set()
        assert on_phone & ON_THE_COMPUTER == set()

    visit(scene)


def test_a_choice_leads_back_to_where_it_is_shown_as_current(visit: Any) -> None:
    choices = [
        ("/settings/look", "theme", "dark"),
        ("/settings/look", "contrast", "more"),
        ("/settings/look", "text_size", "large"),
        ("/settings/look", "shortcuts", "off"),
        ("/settings", "hops", "7"),
        ("/settings", "quota", "2000000000"),
        ("/settings", "strangers", "on"),
        ("/settings", "lan", "off"),
        ("/settings/writing", "seconds", "30"),
        ("/settings/look", "language", "de"),
        ("/settings/look", "language", ""),
    ]

    async def scene(site: Any) -> None:
        for action, field, value in choices:
            answer = await site.post(action, {field: value})
            path, _, fragment = answer.headers["location"].partition("#")
            html = main_of(await site.get(path))
            assert current_values(html, field) == [value]
            assert not fragment or f' id="{fragment}"' in html
        assert "Always dark" in main_of(await site.get("/settings"))

    visit(scene)


def test_choices_that_reveal_or_delete_ask_first(
    visit: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        await site.post("/settings", {"lan": "listen"})
        privacy = main_of(await site.get("/settings/privacy"))
        assert questions_in(privacy) == {"strangers=on", "lan=announce", "lan=circles"}

        monkeypatch.setattr("lichen.program.pages.settings.QUOTAS_OFFERED", (2, 10**9))
        assert questions_in(main_of(await site.get("/settings/storage"))) == set()
        await site.service.peer_for("").blobs.add(b"moss")
        assert questions_in(main_of(await site.get("/settings/storage"))) == {"quota=2"}

    visit(scene)
