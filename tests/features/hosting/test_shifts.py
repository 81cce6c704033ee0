"""A member whose browser hides its zone asks for shifts, and takes one."""

import pytest
from hosts import Street

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def test_a_rota_has_the_streets_zone_and_readers(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TZ", "UTC")
    bea = await street.phone()
    cy = await street.phone()
    for phone, name, zone in (bea, "Bea", "UTC"), (cy, "Cy", "Europe/Berlin"):
        await phone.sends(street.link, name=name, zone=zone)
        await street.admit(phone)
    form = await bea.reads("/questions/new?kind=sign-up")
    assert "Europe/Berlin" in form
    assert "Only Mill Lane can read this." in form.replace("\u2068", "").replace("\u2069", "")

    fields = {"kind": "sign-up", "title": "Bar", "options": "9.7.2071 18:00", "act": "ask"}
    await bea.sends("/questions/new", circle=street.circle, **fields)
    path = bea.page.url.path
    await bea.sends(path, add="0")
    assert "DTSTART:20710709T160000Z" in await bea.reads(f"{path}/shifts.ics")

    monkeypatch.setenv("TZ", "Europe/Lisbon")
    assert "Europe/Lisbon" in await bea.reads("/questions/new?kind=date")
