"""The JSON twins do not say where the owner can be reached."""

from typing import Any

from lichen.features.tokens.tokens import create_token


def test_a_token_for_public_data_learns_nothing_of_the_ways(visit: Any) -> None:
    async def scene(site: Any) -> None:
        await site.call("lichen.setReach", {"way": "mapping", "on": True})
        words = "This starts when your Lichen runs."
        assert words in (await site.get("/network")).text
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
            assert words not in answer.text, path

    visit(scene)
