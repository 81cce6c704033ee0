"""The host handles a form, but the browser gets neither the response nor its cookies."""

import pytest
from hosts import Phone, Street

from lichen.features.hosting import api, limits
from lichen.features.hosting.site.sessions import COOKIE

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

DEAD = "This link does not work"


async def lose_response(phone: Phone, path: str, **form: str) -> None:
    await phone.reads(path)
    before = [*phone.http.cookies.jar]
    assert (await phone.http.post(path, data=form, follow_redirects=False)).is_redirect
    phone.http.cookies.clear()
    for cookie in before:
        phone.http.cookies.jar.set_cookie(cookie)


async def test_each_person_on_a_tablet_asks_once(street: Street) -> None:
    tablet = await street.phone()
    new = f"{street.link}?new"
    for link, name in (street.link, "Bea"), (new, "Cy"):
        await lose_response(tablet, link, name=name)
        assert f"Continue as {name}" in await tablet.reads(link)
    await lose_response(tablet, new, name="Di")
    await street.restart()
    await tablet.sends(new, name="Di ")
    await lose_response(tablet, new, name="Ed")
    await tablet.sends(new, name="Flo", once="f" * 16)
    await tablet.sends("/leave")
    page = await tablet.sends(new, name="Flo", once="f" * 16)
    assert COOKIE not in tablet.http.cookies
    assert all(f"Continue as {name}" in page for name in ("Bea", "Cy", "Di", "Ed"))
    assert len(street.host.roster.members) == 4, "one request has ended with its browser"


async def test_a_link_and_a_code_work_again_only_in_their_browser(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    new = await street.phone()
    other = await street.phone()

    async def lose_link() -> str:
        link = (await street.ask(api.SignInMember("Bea"))).link
        await other.reads(link)
        await lose_response(new, link)
        assert DEAD in await other.sends(link)
        return link

    for repeat in new.reads, new.sends:
        link = await lose_link()
        await repeat(link)
        assert (new.member, new.page.url.path) == (bea.member, "/account")
        new.http.cookies.delete(COOKIE)
        assert DEAD in await repeat(link), "the session has been used"
    link = await lose_link()
    await bea.sends("/account", end=bea.member.sessions.all()[-1].id)
    assert DEAD in await new.reads(link)
    with monkeypatch.context() as patch:
        patch.setattr(limits, "DELIVERY_S_MAX", 0)
        assert DEAD in await new.reads(await lose_link())

    link = await lose_link()
    await bea.reads("/account/pair/new")
    pairing = street.host.pairings.at(street.origin)[0].pairing
    await lose_response(new, "/pair", code=pairing.code, once="first")
    page = await new.sends("/pair", code=pairing.code, once="second")
    assert pairing.claim is not None
    assert pairing.claim.number in page
    await bea.sends("/account/pair", digits=pairing.claim.number)
    assert "Mill Lane" in await new.reads("/pairing")
    await new.sends("/leave")
    assert DEAD in await new.reads(link), "signing out also covers the link's session"

    await bea.reads("/account/pair/new")
    code = street.host.pairings.at(street.origin)[0].pairing.code
    await lose_response(new, "/pair", code=code)
    assert "Two browsers used" in await other.sends("/pair", code=code)

    sessions = bea.member.sessions
    for session in sessions.all():  # as in a restore
        sessions.revoke(session)
    assert "Do not join again" in await bea.reads(street.link)
    assert 'name="name"' not in bea.page.text
    assert "Your name" in await bea.reads(f"{street.link}?new")
