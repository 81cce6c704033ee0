"""A host and a member publish pseudonyms, and keep their names in the street."""

import re

import pytest
from hosts import Street

from lichen.api.client import OfflineClient
from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path
from lichen.feed.statements import addressed
from lichen.people.abouts import encode_name
from lichen.sdk.web import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def test_the_street_shows_no_pseudonym(street: Street) -> None:
    bea = await street.join("Bea Novak")
    host = street.service.peer_for("")
    member = bea.service.peer_for("")
    (circle,) = host.circles.joined()
    path = circle_path(circle.id)
    await api.SetProfile(circle.id, "Hana Berg").call(OfflineClient(street.service))
    for peer, handle in (host, "owl"), (member, "moth"):
        await peer.publish([encode_name(peer.id, handle)])
    await member.publish([addressed({"type": "post", "text": "Bins tonight"}, circle.readers)])
    await street.until(lambda: host.log.received(member.id) == member.log.received(member.id))
    await street.until(lambda: member.log.received(host.id) == host.log.received(host.id))
    for peer in host, member:
        await peer.folded()
    await street.host.check()

    person = f"{path}/people/{segment_of(member.id)}"
    for page_path in "/", f"{path}/people", person, "/private", "/settings/me":
        assert not re.search(r"\b(owl|moth)\b", await bea.reads(page_path)), page_path
    assert "Hana Berg" in await bea.reads(person)

    await bea.sends(f"{path}/profile", name="Bea N.")
    await street.until(lambda: "Bea N." in host.given_names()[member.id])
    assert (await host.faces([member.id], is_private=False))[member.id].name == "moth"
