"""The section that the market adds to the page of a circle."""

from typing import Any

import pytest

from lichen.sdk import App
from lichen.sdk.testing import peers
from lichen.sdk.web import Answer, Page, Sent, Shown, Visit, circle_parts, message_of, segment_of

pytestmark = pytest.mark.slow


async def show_section(visit: Visit) -> Answer:
    key = visit.query.get("circle")
    circle = await visit.peer.circles.find(message_of(key)) if key else None
    for part in await circle_parts(visit, circle):
        if part.template.startswith("market/"):
            return Shown(part.template, {"part": part, "faces": part.data["faces"]})
    return Sent(b"none", "text/plain")


APP = App(name="section", package="lichen.sdk", pages=(Page("/section", show_section),))


def test_a_private_circle_shows_only_its_own_accounts_with_the_balance() -> None:
    def section(circle: str) -> str:
        return ada.get(f"/section?circle={segment_of(circle)}").text

    with peers(apps=[APP]) as (ada, bo):
        group: Any = ada.call("groups.create", {"name": "Street", "people": [bo.id]})
        bo.call("groups.accept", {"group": group["id"]})
        founding: Any = {"type": "circle", "name": "Mill <Lane>", "add": [bo.id]}
        lane = ada.publish(founding | {"recps": [group["id"]]}).key
        town = ada.publish(founding | {"name": "Town"}).key
        ada.call("market.accounts.propose", {"group": group["id"], "limit": "1 h", "name": "Shed"})
        assert "circle-accounts" not in section(lane)
        assert section(town) == ada.get("/section").text == "none"

        opened = ada.run("market", "account", "new", "10 h", "--circle", "mill <lane>")
        account = opened.stdout.strip()
        bo.call("market.accounts.agree", {"id": account, "limit": "10"})
        paid: Any = bo.call("market.accounts.pay", {"id": account, "amount": "2"})
        ada.call("moderation.mute", {"id": bo.id})
        assert "Your turn" in section(lane)
        ada.call("market.accounts.confirm", paid)
        section_text = section(lane)
        expected = (segment_of(account), "Mill &lt;Lane&gt;", "You are owed", "2 h")
        assert all(text in section_text for text in expected)
        assert "Shed" not in section_text
