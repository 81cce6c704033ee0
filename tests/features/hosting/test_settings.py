"""The host's page in Settings, and what ``health`` reports."""

import re
from datetime import UTC, datetime
from pathlib import Path

import pytest
from hosts import Street, text_of
from public_sites import own_address

from lichen.api.requests.health import GetHealth
from lichen.features.hosting.pages import PATH

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def test_every_button(street: Street) -> None:
    bea, phone = await street.join("<b>Bea"), await street.phone()
    member = bea.member.folder.name
    async with street.browser() as browser:

        async def press(act: str, **form: str) -> str:
            return text_of(await browser.post(PATH, data={"act": act, "member": member, **form}))

        assert re.search(r"<b>Bea @.{7}… Hosted · .* · Words not saved", await press(""))
        await press("withdraw", circle=street.circle)
        assert "no longer valid" in await phone.reads(street.link)
        await press("agree", circle=street.circle)
        await press("limits", members_max="1", quota_bytes="50000000")
        assert "no room for more people" in await phone.reads(street.link)
        assert "only to <b>Bea" in await press("sign-in")
        assert "only to Cy" in await press("invite", name="Cy")
        assert "End of hosting" in await press("end", days="7")
        assert "End of hosting" not in await press("go-on")
        assert "Tick the box" in await press("remove")
        assert "lose this identity for good" in await press("remove", sure="on")
        assert "You host nobody" in await press("delete", sure="on")
        assert "Host on this Wi-Fi" in await press("end", days="7")


async def test_health_covers_disk_and_certificate(street: Street, tmp_path: Path) -> None:
    async def failures() -> tuple[str, list[str]]:
        health = await street.ask(GetHealth())
        return health.status, [finding.check for finding in health.hosting if finding.is_failure]

    assert await failures() == ("ok", [])
    street.service.store.blobs.share_disk(tmp_path, reserve_bytes=10**18)
    assert await failures() == ("failing", ["disk"])
    assert "no room for more people" in await (await street.phone()).reads(street.link)
    own_address(tmp_path, "ana.room.test", 0, not_after=datetime(2020, 1, 1, tzinfo=UTC))
    await street.restart()
    assert await failures() == ("failing", ["certificate"])
