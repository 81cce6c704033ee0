"""Several people on one tablet."""

import re

import pytest
from hosts import Street

from lichen.features.hosting import api
from lichen.features.hosting.site.sessions import COOKIE

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def test_a_second_person_joins_and_both_take_turns(street: Street) -> None:
    tablet = await street.join("Bea")
    bea = tablet.member
    bea.sessions.set_subscription(bea.sessions.all()[0].id, b"push")
    assert "Bea is signed in on this browser" in await tablet.reads(street.link)
    assert "Bea stays signed in" in await tablet.reads(f"{street.link}?new")
    await tablet.sends(f"{street.link}?new", name="Cy")
    assert tablet.page.history[0].headers["clear-site-data"] == '"cache"'
    cy = tablet.member
    assert (bea.record.name, cy.record.name) == ("Bea", "Cy")
    assert bea.sessions.subscriptions() == {}, "Cy would get her notifications"
    assert "Cy is signed in on this browser" in await tablet.reads(street.link)

    other = await street.phone()
    await other.sends("/switch", member=bea.folder.name)
    assert COOKIE not in other.http.cookies
    await tablet.sends("/switch", member=bea.folder.name, back="/account")
    assert tablet.member is bea
    assert "Continue as Cy" in await tablet.reads("/account")
    signed_out = await tablet.sends("/leave")
    assert "Continue as Cy" in signed_out
    assert "Bea" not in signed_out
    await tablet.sends("/switch", member=cy.folder.name)

    link = (await street.ask(api.SignInMember("Bea"))).link
    assert "Cy has asked to join on this browser" in await tablet.reads(link)
    await tablet.sends(link, keep="on")
    assert "Continue as Cy" in await tablet.reads("/account")
    await tablet.sends((await street.ask(api.SignInMember("Cy"))).link)
    assert bea.sessions.all() == []


async def test_an_old_tab_sends_nothing_as_the_next_person(street: Street) -> None:
    tablet = await street.join("Bea")
    bea = tablet.member
    await tablet.reads("/write")
    assert tablet.page.text.count('method="post"') == tablet.page.text.count('name="page-owner"')
    old_tab = {"page-owner": re.findall(r'name="page-owner" value="(.*?)"', tablet.page.text)[0]}
    await tablet.sends(f"{street.link}?new", name="Cy")
    await tablet.reads(f"{street.link}?edit={bea.folder.name}")
    assert 'name="name"' not in tablet.page.text
    assert "Nothing was sent" in await tablet.sends(street.link, name="Beate", **old_tab)
    assert tablet.member.record.name == "Cy"

    await street.admit(tablet)
    assert "Cy is signed in on this browser" in await tablet.reads("/")
    for path in "/settings/look", "/leave":
        assert "Nothing was sent" in await tablet.sends(path, theme="dark", **old_tab)
    await tablet.sends("/switch", member=bea.folder.name, **old_tab)
    await tablet.sends("/settings/look", theme="dark", **old_tab)
    assert 'data-theme="dark"' in tablet.page.text
