"""Offers through pages and methods: who sees them, expiry, marks, forms and what they refuse."""

import html
import io
import re
import time
from collections.abc import Callable
from typing import Any

import pytest
from PIL import Image

from lichen.apps.market.offers import queries
from lichen.apps.market.offers.content import DAY_MS, OFFER, encode_promise, encode_state
from lichen.apps.market.paths import offer_path
from lichen.node.errors import ApiError

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]


def days(count: float) -> int:
    return int(time.time() * 1000 + count * DAY_MS)


def content(title: str, **more: Any) -> dict[str, Any]:
    return {"type": OFFER, "side": "have", "way": "give", "title": title, "expires": days(9)} | more


def fields_in(page: Any) -> dict[str, str]:
    fields = re.findall(r'<input(?! type="radio")[^>]* name="([^"]+)" value="([^"]*)"', page.text)
    return {name: html.unescape(value) for name, value in fields}


async def listed(site: Any, query: str = "") -> list[str]:
    """Return the titles on all pages of a list."""
    titles = []
    paths = [f"/market?{query}"]
    while paths:
        page = (await site.get(html.unescape(paths[0]))).text
        titles += re.findall(r"<h3>.*?<bdi>(.*?)</bdi>", page)
        paths = re.findall(r'href="([^"]+)" rel="next"', page)
    return titles


def test_nearby_lists_the_current_offers_of_the_network(
    visit: Visit, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        stranger = writer(2)
        await site.call("social.follow", {"id": anna.id})
        for n in range(30):
            anna.write(**content(f"Jar {n}"))
        anna.write(**content("Expired", expires=days(-1)))
        anna.write(**content("No gift", price={"value": "-5", "unit": "EUR"}))
        anna.write(**encode_state(anna.write(**content("Gone")), "closed", days(9)))
        key = anna.write(**content("<b>Vélo", side="need", area="Old Harbour", kind="transport"))
        stranger.write(**content("Far away"))
        stranger.write(**encode_state(key, "closed", days(9)))
        stranger.write(**encode_promise(key, "a"))
        await site.receive(stranger, anna)
        title = "&lt;b&gt;Vélo"
        assert await listed(site) == [title, *(f"Jar {n}" for n in reversed(range(30)))]
        for query in ("list=need", "words=VELO", "area=harbour", "kind=transport"):
            assert await listed(site, query) == [title]
        assert "I can help" in (await site.get(offer_path(key))).text
        with pytest.raises(ApiError, match="Only its author"):
            await site.call("market.withdraw", {"id": key})

        await site.call("market.add", {"title": "Mon velo"})
        assert "These may fit" in (await site.get("/market")).text
        monkeypatch.setattr(queries, "AUTHOR_OFFERS_MAX", 1)
        assert await listed(site) == ["Mon velo", title]
        await site.call("social.block", {"id": anna.id})
        for path in ("/market", offer_path(key)):
            page = await site.get(path)
            assert (page.status_code, "Vélo" in page.text) == (200, False)

    visit(scene)


def test_an_expired_offer_has_a_reminder_unless_it_is_promised(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        key = (await site.call("publish", content("Ladder", expires=days(-40))))["key"]
        path = offer_path(key)
        assert await listed(site) == []
        assert f"{path}/renew" in (await site.get("/market")).text

        for promise in "ab":
            await site.call("publish", encode_promise(key, promise))
        assert f"{path}/renew" not in (await site.get("/market")).text
        assert "promised more than once" in (await site.get(path)).text
        with pytest.raises(ApiError, match="is promised"):
            await site.call("market.add", {"title": "Stool", "replaces": key})
        for promise in "ab":
            await site.call("publish", encode_promise(key, promise, is_released=True))
        assert (await site.call("market.offer", {"id": key}))["status"] == "expired"

        await site.post(f"{path}/renew", {})
        assert await listed(site) == ["Ladder"]
        assert f"{path}/renew" not in (await site.get("/market")).text
        await site.call("market.renew", {"id": key, "days": 2})
        assert "Expires soon" in (await site.get("/market")).text
        await site.post(f"{path}/withdraw", {})
        assert (await listed(site), await listed(site, "list=own")) == ([], ["Ladder"])
        assert (await site.call("market.withdraw", {"id": key}))["contents"] == []

    visit(scene)


def test_the_form_reports_errors_retains_the_picture_and_replaces(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        file = io.BytesIO()
        Image.new("RGB", (8, 8)).save(file, "PNG")
        typed = {"title": "Honey [raw]", "price": "1.500 Std.", "quantity": "½ kg", "area": "Hill"}
        files = {"picture": ("a.png", file.getvalue())}
        page = await site.post("/market/add", typed, files=files)
        assert page.status_code == 400
        assert "Do you mean 1.5 h or 1500 h?" in page.text
        moved = await site.post("/market/add", fields_in(page) | {"price": "15 €"})
        form = await site.get(moved.headers["location"] + "/edit")
        moved = await site.post("/market/add", fields_in(form) | {"title": "Dark honey"})
        offer_page = (await site.get(moved.headers["location"])).text
        assert all(text in offer_page for text in ("Sale", "15 EUR", "0.5 kg", '<img src="/blob/'))
        assert await listed(site) == ["Dark honey"]
        assert fields_in(await site.get("/market/add"))["area"] == "Hill"

    visit(scene)


def test_bad_details_publish_nothing(visit: Visit) -> None:
    refused: list[tuple[dict[str, Any], str]] = [
        ({"title": " \u200b"}, "one line"),
        ({"title": "x" * 121}, "more than 120"),
        ({"text": "x" * 2001}, "more than 2"),
        ({"quantity": "-1"}, "Check the amount"),
        ({"quantity": "9" * 12}, "Check the amount"),
        ({"price": "1,500 h", "language": "de"}, "Check the amount"),
        ({"price": "20"}, "needs a unit"),
        ({"days": 0}, "number of days"),
        ({"from": "2020-01-01"}, "first day"),
        ({"from": "soon"}, "first day"),
        ({"way": "swap"}, "Choose one"),
        ({"image": "x"}, "picture"),
        ({"area": []}, "at `area`"),
        ({"recps": []}, "are public"),
    ]

    async def scene(site: Any) -> None:
        for details, cause in refused:
            with pytest.raises(ApiError, match=cause):
                await site.call("market.add", {"title": "Jam", **details})
        assert (await site.call("market.add", {"title": "Jam", "dryRun": True}))["id"] is None
        assert await listed(site, "list=own") == []

    visit(scene)
