"""Requests of people who were here before, and of keys that are deleted."""

import pytest
from hosts import Street, text_of

from lichen.features.hosting import api
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def test_the_steward_is_asked_in_whose_place_and_offers_a_sign_in_link(
    street: Street,
) -> None:
    old = (await street.join("Bea")).member.record.feed
    phone = await street.phone()
    await phone.sends(street.link, name="bea", was_here="1")
    new = phone.member.record.feed
    other = await street.phone()
    await other.sends(street.link, name="Cy")
    cy = other.member.record.feed

    async def have_asked() -> bool:
        return len(await street.call("poster.requests", street.circle)) == 2

    await street.until(have_asked)
    with pytest.raises(ApiError, match="here before"):
        await street.call("poster.admit", street.circle, [new], {"shareHistory": True})
    async with street.browser() as browser:
        path = f"/circles/{segment_of(street.circle)}/requests"
        page = await browser.post(path, data={"act": "admit", "person-1": new, "person-2": cy})
        assert "1 person admitted" in text_of(page)
        assert "In place of Bea" in text_of(page)
        assert "Make a sign-in link" in text_of(page)
        assert "1 person admitted" in text_of(await browser.post(page.url, data={"stolen": "no"}))
        (group,) = street.service.peer_for("").groups.all()
        chat = await browser.get(f"/groups/{segment_of(group.root)}")
        assert "3 people can read this" in text_of(chat)
    await street.until(lambda: phone.member.service is not None)
    circle = await street.service.peer_for("").circles.find(street.circle)
    assert (circle.members[1:], circle.replaced) == ((cy, new), {old: new})
    assert circle.hosted[new] == street.service.keyring.id

    async def has_joined() -> bool:
        return bool(phone.service.peer_for("").circles.joined())

    await street.until(has_joined)


async def test_a_request_whose_key_was_deleted_cannot_be_admitted(street: Street) -> None:
    phone = await street.phone()
    await phone.sends(street.link, name="Bea")
    await street.until(lambda: street.call("poster.requests", street.circle))
    (request,) = await street.call("poster.requests", street.circle)
    await street.ask(api.DeleteMember(phone.member.folder.name))
    assert await street.call("poster.requests", street.circle, {"withDeclined": True}) == []
    with pytest.raises(ApiError, match="has deleted the identity"):
        await street.call("poster.admit", street.circle, [request["code"]], {"shareHistory": True})
