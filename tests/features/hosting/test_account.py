"""What the pages of an account refuse, and what a member's peer lacks."""

import re
import secrets
from types import SimpleNamespace
from typing import Any

import pytest
from hosts import Street
from msgspec.structs import replace

from lichen.apps import all_apps
from lichen.features.hosting import api
from lichen.features.hosting.member import member_apps
from lichen.node.errors import ApiError
from lichen.sdk import share_items

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def test_nothing_is_given_out_before_admission(street: Street) -> None:
    bea = await street.phone()
    await bea.sends(street.link, name="Bea")
    assert await bea.words() == ""
    await bea.sends("/account/move-out", sure=bea.member.record.feed)
    assert bea.member.record.state == "asking"
    for path in "/account", "/account/backup.zip":
        await bea.reads(path)
        assert bea.page.url.path == "/wait", path
    with pytest.raises(ApiError, match="has not been admitted"):
        await street.ask(api.RemoveMember("Bea"))


async def test_wrong_forms_change_nothing(street: Street) -> None:
    bea = await street.join("Bea")
    member = bea.member
    for form in {}, {"sure": "on"}, {"sure": street.service.keyring.id}:
        assert "Tick the box" in await bea.sends("/account/move-out", **form)
    await bea.sends("/account/words/check", **{f"word-{position}": "x" for position in (1, 2, 3)})
    assert not member.record.has_words
    await bea.sends("/account", end=member.sessions.all()[0].id)
    assert len(member.sessions.all()) == 1, "only the page that warns signs this browser out"
    await bea.reads("/account/backup.zip")
    assert bea.page.url.path == "/account/move-out"


async def test_a_number_for_words_belongs_to_one_phone_of_one_member(
    wifi: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await wifi.join("Bea")
    cy = await wifi.phone()
    await cy.sends(wifi.link, name="Cy")
    await cy.sends("/account/words")
    assert not (await wifi.ask(api.ListMembers("Cy")))[0].asks_for_words
    await wifi.admit(cy)

    drawn = iter([111111, 111111, 222222])
    monkeypatch.setattr(secrets, "randbelow", lambda _bound: next(drawn))
    assert "111-111" in await bea.sends("/account/words")
    assert "222-222" in await cy.sends("/account/words")

    other = await wifi.phone()
    await other.sends((await wifi.ask(api.SignInMember("Bea"))).link)
    assert not re.search(r"\d{3}-\d{3}", await other.reads("/account/words"))


async def test_a_member_cannot_manage_the_computer(street: Street) -> None:
    bea = await street.join("Bea")
    assert (await bea.http.get("/storage")).status_code == 404
    assert (await bea.http.post("/moderation", data={"act": "compact"})).status_code == 403
    assert [
        feature.name for feature in bea.service.features if feature.commands or feature.parts
    ] == ["invites"]


async def test_a_member_has_all_views_of_an_ordinary_peer(street: Street) -> None:
    bea = await street.join("Bea")
    features = [feature for feature in street.service.features if feature.private_views]
    views = {view.name for view in bea.service.store.views.progress()}
    assert {view.name for feature in features for view in feature.private_views} <= views
    assert await share_items(bea.service.peer_for("activity"), 0) == []


def test_an_installed_app_with_a_built_in_name_is_not_served() -> None:
    (market,) = (app for app in all_apps() if app.name == "market")
    host: Any = SimpleNamespace(apps=[replace(market, package="installed"), market])
    assert member_apps(host) == [market]
