"""Requests that end because their sender has signed out, or signed in as a member."""

import pytest
from hosts import Phone, Street

from lichen.api.client import OfflineClient
from lichen.apps.circles.api import HandOver, Replace
from lichen.features.hosting import admission, api, limits
from lichen.features.hosting.member import Member
from lichen.node.errors import ApiError

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

IT_WAS_ME = {"keep": "on", "withdraw": "yes"}


async def ask_again(street: Street) -> tuple[Phone, Member, str]:
    """Return Bea's new phone with its request, her old identity, and a sign-in link to that."""
    old = (await street.join("Bea")).member
    phone = await street.phone()
    await phone.sends(street.link, name="Bea", was_here="1")
    return phone, old, (await street.ask(api.SignInMember(old.folder.name))).link


async def hand_over(street: Street) -> OfflineClient:
    """Make another peer the steward, and wait until it has the open request."""
    cy = await street.join("Cy")
    await street.ask(HandOver(street.circle, cy.member.record.feed))
    circles = cy.service.peer_for("").circles
    await street.until(lambda: circles.poster_requests(circles.joined()[0]))
    return OfflineClient(cy.service)


@pytest.mark.parametrize("form", [IT_WAS_ME, {}])
async def test_a_sign_in_link_ends_the_request(street: Street, form: dict[str, str]) -> None:
    phone, old, link = await ask_again(street)
    asker = phone.member
    assert "Bea has asked to join on this browser. Was that you?" in await phone.reads(link)
    await phone.sends(link, **form)
    assert phone.member is old
    assert await street.call("poster.requests", street.circle) == []
    assert not asker.folder.exists()
    with pytest.raises(ApiError, match="has deleted the identity"):
        await street.ask(Replace(street.circle, asker.record.feed, old.record.feed))


async def test_the_request_of_somebody_else_on_the_tablet_stays(street: Street) -> None:
    phone, _old, link = await ask_again(street)
    await phone.sends(link, keep="on", withdraw="no")
    assert len(await street.call("poster.requests", street.circle)) == 1
    assert "Continue as Bea" in await phone.reads("/account")


async def test_a_request_ends_with_its_last_browser(street: Street) -> None:
    first = await street.phone()
    second = await street.phone()
    assert "Withdraw the request" in await first.sends(street.link, name="Bea")
    await second.sends((await street.ask(api.SignInMember("Bea"))).link)
    assert "withdraws your request" in await first.reads("/leave")
    for phone, count in (first, 1), (second, 0):
        await phone.sends("/leave")
        assert len(await street.call("poster.requests", street.circle)) == count
        assert len(street.host.roster.members) == count


async def test_a_steward_elsewhere_is_told_and_the_key_goes_later(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    phone, old, link = await ask_again(street)
    asker = phone.member
    cookie = phone.cookie()
    steward = await hand_over(street)
    await phone.sends(link, **IT_WAS_ME)

    async def is_told() -> bool:
        return not await steward.call("poster.requests", street.circle)

    await street.until(is_told)
    assert await street.host.roster.named("Bea") is old
    assert street.host.roster.seats_taken() == 2
    assert "Continue as" not in await phone.reads("/account")
    await phone.sends("/leave")
    assert cookie not in phone.http.cookies.values()
    assert asker.folder.exists()
    monkeypatch.setattr(limits, "REFUSED_S_MAX", -1)
    await street.host.check()
    assert not asker.folder.exists()


@pytest.mark.parametrize("is_stolen", [False, True])
async def test_a_steward_who_has_not_heard_locks_nobody_out(
    street: Street, monkeypatch: pytest.MonkeyPatch, is_stolen: bool
) -> None:
    async def lose_report(*_arguments: object) -> None:
        pass

    # First, since a report that is already under way would include the request.
    monkeypatch.setattr(admission, "report_deleted", lose_report)
    phone, old, link = await ask_again(street)
    new = phone.member
    steward = await hand_over(street)
    await phone.sends(link, **IT_WAS_ME)
    assert new.is_withdrawn
    await Replace(street.circle, new.record.feed, old.record.feed, is_stolen).call(steward)
    await street.until(lambda: new.service and old.record.is_stolen == is_stolen)
    button = "Continue as Bea" if is_stolen else "Go on with the new identity"

    async def is_offered() -> bool:
        return button in await phone.reads("/" if is_stolen else "/account")

    await street.until(is_offered)
    assert f'name="member" value="{new.folder.name}"' in phone.page.text
    assert "Mill Lane" in await phone.sends("/switch", member=new.folder.name)
    assert phone.member is new
