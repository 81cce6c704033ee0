"""A host to whom no other computer is connected is not told that they are alone."""

import pytest
from hosts import Street, text_of

from lichen.api import doctor

pytestmark = [pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def test_the_network_page_and_doctor_count_hosted_neighbours(street: Street) -> None:
    async with street.browser() as ana:
        assert "You are on your own" in text_of(await ana.get("/network"))
        await street.join("Bea")
        page = await ana.get("/network")
    assert "<h1>Hosting 1 neighbour</h1>" in page.text
    assert "No computer is connected besides" in page.text
    assert "Nobody is connected" not in page.text
    assert "on your own" not in page.text
    (finding,) = doctor._network(street.service)
    assert finding.verdict == "ok"
    assert finding.words.startswith("Hosting 1 neighbour.")
