"""The page on the ways to be reached, and its JSON twin."""

from typing import Any

from lichen.api.tokens import create_token


def test_a_token_for_public_data_learns_nothing_of_the_ways(visit: Any) -> None:
    async def scene(site: Any) -> None:
        await site.call("lichen.setReach", {"way": "mapping", "on": True})
        notice = "This starts when your Lichen runs."
        assert notice in (await site.get("/network")).text
        token, _ = await create_token(site.service.store.local, "public", 0, ["read"])
        site.browser.cookies.clear()
        for path in (
            "/network.json",
            "/network/reach.json",
            "/api/v1/lichen.reach",
            "/api/v1/status",
        ):
            answer = await site.get(path, {"authorization": f"Bearer {token}"})
            assert not answer.is_server_error
            assert notice not in answer.text, path

    visit(scene)


def test_the_form_switches_a_way_on_only_for_true(visit: Any) -> None:
    async def scene(site: Any) -> None:
        form = {"way": "introducer", "limit": "250 MB"}
        for wrong in ({}, {"on": "no"}, {"on": "true", "limit": "lots"}):
            refused = await site.post("/network/reach", form | wrong)
            assert refused.status_code == 400
            assert not (await site.call("lichen.reach"))["introducer"]["isChosen"]
        assert 'value="lots"' in refused.text
        assert (await site.post("/network/reach", form | {"on": "true"})).status_code == 303
        assert "of 250 MB used today" in (await site.get("/network/reach")).text

    visit(scene)


def test_a_mapping_that_a_crash_has_left_is_mentioned_while_off(visit: Any) -> None:
    async def scene(site: Any) -> None:
        assert "may still forward" not in (await site.get("/network/reach")).text
        left = {"gateway": "127.0.0.1", "outer_port": 8008, "label": "Lichen 0a"}
        site.service.store.local.set_setting("mapping-permanent", [left])
        assert "may still forward" in (await site.get("/network/reach")).text

    visit(scene)
