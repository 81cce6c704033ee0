"""The form for the proxy on the page of settings."""

from typing import Any

from ports import reserve_port


def test_the_proxy_is_set_tested_and_turned_off(visit: Any) -> None:
    async def scene(site: Any) -> None:
        with reserve_port() as port:
            address = f"127.0.0.1:{port}"
            await site.post("/settings", {"proxy": f"ada:hidden-word@{address}"})
            refused = await site.post("/settings", {"proxy": "<b>x"})
        assert refused.status_code == 400
        for fragment in ('value="&lt;b&gt;x"', "not the address of a", address, "does not answer"):
            assert fragment in refused.text
        assert "hidden-word" not in refused.text
        await site.post("/settings", {"proxy": "off"})
        assert "No proxy is set" in (await site.get("/settings/privacy")).text

    visit(scene)
