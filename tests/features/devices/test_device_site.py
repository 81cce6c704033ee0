"""The public name of paired devices."""

from pathlib import Path
from typing import Any

import httpx
import msgspec
import pytest
from ports import reserve_port
from public_sites import own_address, visitor

from lichen.features.devices.listener.server import DeviceServer
from lichen.web import limits

PAGE = "/settings/devices"


def test_a_phone_pairs_without_a_warning(visit: Any, phones: Any, tmp_path: Path) -> None:
    async def scene(site: Any) -> None:
        at_home = await phones.paired(site)
        address = own_address(tmp_path, "ana.test", site.stack.enter_context(reserve_port()))
        await site.call("web.deviceSite", {"address": msgspec.to_builtins(address)})
        await site.server.devices.aclose()
        site.server.devices = DeviceServer(site.service, site.server.devices._site)
        site.service.methods.update(site.server.devices.methods)
        await site.server.devices.start()
        link = (await site.call("web.pairDevice"))["pairing"]["links"][0]
        origin, code = link.split("/pair?code=")
        assert origin == f"https://{address.domain}"
        page = (await site.get(PAGE)).text
        assert page.index("does not find this address") < page.index("will warn")
        async with visitor(origin) as phone:
            phone.headers["origin"] = origin
            for _ in range(limits.GUESSES_MAX):
                assert (await phone.post("/pair", data={"code": "guess"})).status_code == 403
            entered = await phone.post("/pair", data={"code": code})
            assert "SameSite=lax" in entered.headers["set-cookie"]
            assert (await phone.get("/people")).status_code == 401
            number = (await site.call("web.deviceStatus"))["pairing"]["number"]
            await site.call("web.confirmDevice", number)
            assert (await phone.get("/people")).status_code == 200
            assert (await phone.get(PAGE)).status_code == 403
            cookie = entered.headers["set-cookie"].partition(";")[0].encode()
            for start, status in ((b"a=\xa0; ", 200), (b"\xa0", 401)):
                answer = await phone.get("/people", headers={b"cookie": start + cookie})
                assert answer.status_code == status
            await site.post(PAGE, {"act": "no-site"})
            with pytest.raises(httpx.TransportError):
                await phone.get("/people")
        assert "SameSite=strict" in (await at_home.get("/people")).headers["set-cookie"]

    visit(scene)


def test_the_form_keeps_what_was_typed(visit: Any) -> None:
    async def scene(site: Any) -> None:
        page = await site.post(PAGE, {"act": "site", "site-name": "ana-phone"})
        assert "You must agree to the terms" in page.text
        assert 'value="ana-phone"' in page.text

    visit(scene)
