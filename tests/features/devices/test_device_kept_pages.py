"""A paired device can keep pages, as a hosted member's phone can."""

from typing import Any


def test_a_paired_device_gets_pages_to_keep(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        await site.post("/welcome/name", {"name": "Maren"})
        phone = await phones.paired(site)
        async with phone.client() as client:
            paths = (await client.get("/-/kept")).json()["paths"]
            assert paths == ["/", "/private"]
            for path in paths:
                page = await client.get(path, headers={"kept-version": "none"})
                assert "As of" in page.text
                held = {"kept-version": page.headers["kept-version"]}
                assert (await client.get(path, headers=held)).status_code == 204
        on_computer = await site.get("/-/kept")
        assert on_computer.status_code == 404

    visit(scene)
