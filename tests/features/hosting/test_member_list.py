"""A host sees two members with one name as their circle does."""

import pytest
from hosts import Street, text_of

from lichen.apps.social.app import APP
from lichen.features.hosting import api
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.web.data.readonly import PublicScriptPeer

pytestmark = [pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def test_a_sign_in_link_names_the_house_number_and_the_id(street: Street) -> None:
    maria = await street.join("Maria", place=" 14\u202e", note="Away in May")
    other = await street.phone()
    await other.sends(street.link, name="Maria", place="3", note="New here")
    assert (await street.call("poster.requests", street.circle))[0]["note"] == "3 · New here"
    await other.reads(f"{street.link}?edit=")
    assert all(f'value="{typed}"' in other.page.text for typed in ("3", "New here"))

    feed = maria.member.record.feed
    short = f"{feed[:8]}…"
    path = f"/circles/{segment_of(street.circle)}"
    profile = await maria.reads(f"{path}/people/{segment_of(feed)}")
    assert f"Maria No. 14 You {short}" in profile
    assert "hosted by Ana" in profile
    assert "Away in May" not in profile
    await maria.reads(f"{path}/poster")
    assert "/poster/code.svg" in maria.page.text
    assert (await maria.http.get(f"{path}/poster/code.svg")).is_success

    circles = street.service.peer_for("").circles

    async def has_arrived() -> bool:
        return feed in (await circles.find(street.circle)).profiles

    await street.until(has_arrived)
    async with street.browser() as browser:
        form = {"act": "sign-in", "member": maria.member.folder.name}
        page = text_of(await browser.post("/settings/hosting", data=form))
    assert f"only to Maria (No. 14, {short})" in page
    assert f"Maria · No. 3 {other.member.record.feed[:8]}…" in page
    assert (await PublicScriptPeer(street.service, APP).faces([feed]))[feed].circle is None
    for typed in (short, short[1:], feed[1:]):
        assert (await street.ask(api.SignInMember(typed))).feed == feed
    with pytest.raises(ApiError, match="Several members"):
        await street.ask(api.SignInMember("@maria"))
