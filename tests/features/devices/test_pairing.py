"""Pairing a device, and revoking it."""

import asyncio
import errno
import html
import re
from pathlib import Path
from typing import Any

import pytest
from access import has_mode

from lichen.features.devices.listener.pairing import parse_code
from lichen.node.errors import ApiError
from lichen.node.runtime import devices
from lichen.web import limits

pytestmark = pytest.mark.slow


PAGE = "/settings/devices"


def long_code(pairing: Any) -> str:
    return str(pairing["links"][0].partition("code=")[2])


@pytest.mark.main_path("devices")
def test_pairing_on_the_page_of_the_computer(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        assert "Only this computer can open" in (await site.get(PAGE)).text
        assert not (await site.call("web.deviceStatus"))["isOpen"], "it is off by default"
        assert not site.service.devices.folder.exists()
        phone, pairing = await phones.begin(site)
        page_text, status = (await site.get(PAGE)).text, await site.call("web.deviceStatus")
        assert all(
            fragment in page_text
            for fragment in (pairing["code"], status["fingerprint"], "will warn")
        )
        assert (await site.get(f"{PAGE}/code.svg")).text.startswith("<svg")
        assert pairing["code"] not in (await site.get(f"{PAGE}.json")).text

        scanned = await phone.get(pairing["links"][0], **{"user-agent": "(Linux; Android 15)"})
        assert 'value="Android"' in scanned.text
        number = await phone.enter(long_code(pairing))
        assert not await phone.is_paired(), "the code alone gives nothing"
        assert f">{number}<" in (await site.get(PAGE)).text
        wrong = await site.post(PAGE, {"act": "confirm", "number": f"{int(number) + 1}"})
        assert wrong.status_code == 400
        await site.post(PAGE, {"act": "confirm", "number": number})
        assert await phone.is_paired()
        assert site.service.peer_for("").status().device_count == 1

        cookie = (await phone.get("/people")).headers["set-cookie"]
        assert re.match(r"__Host-[0-9a-f]{16}=", cookie)
        assert {"HttpOnly", "Secure", "SameSite=strict", "Path=/"} <= {*cookie.split("; ")}
        secret = cookie.partition("=")[2].partition(";")[0]
        stored = [*site.service.devices.folder.iterdir()]
        assert not any(secret in f"{file}{file.read_text()}" for file in stored)
        assert {has_mode(file, 0o600) for file in stored} == {True}

    visit(scene)


def test_a_damaged_link_still_has_its_code(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        phone, pairing = await phones.begin(site)
        page = await phone.get(f"/Pair/?fbclid=1&amp;code={long_code(pairing)}_).")
        assert f'name="code" value="{long_code(pairing)}"' in page.text

    visit(scene)


def test_a_code_works_once_and_a_faster_stranger_is_noticed(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        own, pairing = await phones.begin(site)
        stranger = phones.beside(own)
        assert await stranger.enter(pairing["code"], once="theirs")
        assert await own.enter(long_code(pairing), once="ours") is None
        assert "Two devices have tried this code" in (await site.get(PAGE)).text
        await site.post(PAGE, {"act": "cancel"})
        assert "was not confirmed" in (await stranger.get("/pair?waited")).text
        assert not await stranger.is_paired()

        own, pairing = await phones.begin(site)
        number = await own.enter(pairing["code"], once="ours")
        own.cookies.clear()  # the answer was lost, and the form is sent again
        assert await own.enter(pairing["code"], once="ours") == number
        await site.call("web.confirmDevice", number)
        assert await own.is_paired()
        assert await stranger.enter(pairing["code"]) is None

    visit(scene)


@pytest.mark.parametrize("is_entered", [False, True])
def test_too_late(visit: Any, phones: Any, later: Any, is_entered: bool) -> None:
    async def scene(site: Any) -> None:
        phone, pairing = await phones.begin(site)
        number = await phone.enter(pairing["code"]) if is_entered else "0000"
        later(limits.PAIRING_S_MAX + 1)
        assert await phone.enter(pairing["code"]) is None
        with pytest.raises(ApiError, match="five minutes"):
            await site.call("web.confirmDevice", number)
        assert "no longer works" in (await site.get(f"{PAGE}?pairing")).text

    visit(scene)


def test_guesses_void_the_short_code_but_not_the_qr_code(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        phone, pairing = await phones.begin(site)
        for guess in range(limits.GUESSES_MAX):
            forged = {"x-forwarded-for": f"10.0.0.{guess}"}
            assert (await phone.post("/pair", {"code": "ü" * guess}, **forged)).status_code == 403
        assert await phone.enter(pairing["code"]) is None
        assert "only scanning works" in (await site.get(PAGE)).text
        assert await phone.enter(long_code(pairing))
        huge = await phone.post("/pair", {"code": "x" * limits.PAIRING_BYTES_MAX})
        assert huge.status_code == 401

    visit(scene)


@pytest.mark.parametrize("typed", ["k70m-1xwd", " K7OM IXWD\n", "K٧0M–lXWD", "Ｋ７０Ｍ1XWD"])  # noqa: RUF001
def test_a_code_as_people_type_it(typed: str) -> None:
    assert parse_code(typed) == "K70M1XWD"


def test_hostile_names_stay_one_line_of_text(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        names = ("<img src=x onerror=alert(1)>", "a\u202eb\x1b[2J\nc\0", "../" * 200, " \u200b")
        for name in names:
            phone = await phones.paired(site, name)
        listed = [device["name"] for device in await site.call("lichen.devices")]
        assert listed == [names[0], "ab[2J c", f"{names[2][:59]}…", "Phone"]
        page_text = (await site.get(PAGE)).text
        assert "<img src=x" not in page_text
        assert html.escape(names[0]) in page_text
        assert (await phone.get("/settings/data")).status_code == 403, "it is still a device"

    visit(scene)


def test_revoking_ends_open_pages_of_that_device_only(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        lost, remaining = await phones.paired(site, "Twin"), await phones.paired(site, "Twin")
        with pytest.raises(ApiError, match="Several devices"):
            await site.call("lichen.revokeDevice", "twin")
        first, _ = await site.call("lichen.devices")
        async with lost.client() as client, client.stream("GET", "/live") as live:
            lines = live.aiter_lines()
            assert [await anext(lines), await anext(lines)] == ["event: ping", "data:"]
            await site.post(PAGE, {"act": "revoke", "device": first["id"]})
            async with asyncio.timeout(limits.PING_S / 2):  # not at the next keep-alive
                assert not any([line async for line in lines])
        assert (await lost.is_paired(), await remaining.is_paired()) == (False, True)
        await remaining.post("/leave", {})
        assert await site.call("lichen.devices") == []

    visit(scene)


def test_a_form_that_is_still_arriving_is_refused_after_revoking(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        phone = await phones.paired(site)

        async def slowly() -> Any:
            yield b"name=Late"
            await phone.get("/people")  # by now the peer is reading the form
            await site.call("lichen.revokeDevice", "Pocket")
            yield b"comer"

        headers = {"origin": phone.origin, "content-type": "application/x-www-form-urlencoded"}
        async with phone.client() as client:
            sent = await client.post("/welcome/name", content=slowly(), headers=headers)
        assert (sent.status_code, site.own_messages()) == (401, [])

    visit(scene)


def test_the_last_use_is_recorded(visit: Any, phones: Any, later: Any) -> None:
    async def scene(site: Any) -> None:
        phone = await phones.paired(site)
        later(7200)
        await phone.get("/people")
        (device,) = await site.call("lichen.devices")
        assert device["usedAt"] - device["pairedAt"] >= 7200

    visit(scene)


def test_on_a_full_disk_pairing_fails_and_revoking_works(
    visit: Any, phones: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(path: Path, _data: bytes) -> None:
        raise OSError(errno.ENOSPC, "No space left on device", path)

    async def scene(site: Any) -> None:
        old = await phones.paired(site)
        new, pairing = await phones.begin(site)
        number = await new.enter(pairing["code"], "New")
        with monkeypatch.context() as patch:
            patch.setattr(devices, "write_file", full)
            assert (
                "No space left"
                in (await site.post(PAGE, {"act": "confirm", "number": number})).text
            )
            await site.call("lichen.revokeDevice", "Pocket")
        assert (await old.is_paired(), await new.is_paired()) == (False, False)
        await site.call("web.confirmDevice", number)
        assert await new.is_paired()

    visit(scene)
