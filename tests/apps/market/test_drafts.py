"""The drafts of the market's forms: encrypted, resumed, kept apart, and deleted when sent."""

import html
import re
import time
from collections.abc import Callable
from typing import Any

from lichen.node.interface.paths import segment_of

Visit = Callable[[Any], None]
ADD = "/market/add"


async def form_at(site: Any, path: str) -> dict[str, str]:
    """Return the text fields of a page's first form that keeps a draft."""
    form = (await site.get(path)).text.partition("data-sealed")[2].partition("</form>")[0]
    fields = re.findall(r'<input(?! type="radio")[^>]* name="([^"]+)" value="([^"]*)"', form)
    return {name: html.unescape(value) for name, value in fields}


def test_two_devices_keep_their_offers_apart_until_each_is_sent_or_discarded(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        await site.post("/market/draft", {**await form_at(site, ADD), "title": "Lad"})
        first, second = await form_at(site, ADD), await form_at(site, ADD)
        assert first["title"] == "Lad"
        for form, title in ((first, "Ladd"), (second, "Lad"), (second, "Ladle"), (first, "Ladder")):
            form["title"] = title
            await site.post("/market/draft", form)
        saved = site.service.store.local.drafts.all()
        assert (len(saved), "Ladder" in str(saved)) == (2, False)
        assert "Ladder" not in (await site.get(f"{ADD}.json")).text

        assert (await site.post(ADD, {**first, "price": "much"})).status_code == 400
        assert (await form_at(site, ADD))["price"] == "much"
        assert (await site.post(ADD, first)).status_code == 303
        left = await form_at(site, ADD)
        assert left["title"] == "Ladle"
        gone = await site.post("/market/draft", {**left, "discard": "//example.org/"})
        assert gone.headers["location"] == "/market"
        assert not site.service.store.local.drafts.all()

    visit(scene)


def test_requests_notes_and_new_accounts_are_resumed(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        expires = int(time.time() + 9999) * 1000
        offer = anna.write(type="market/offer", side="have", way="give", title="A", expires=expires)
        await site.call("social.follow", {"id": anna.id})
        await site.receive(anna)

        async def resumed(path: str, name: str, **more: str) -> dict[str, str]:
            await site.post("/market/draft", {**await form_at(site, path), name: "Secret", **more})
            form = await form_at(site, path)
            assert form[name] == "Secret"
            return form

        request = f"/market/deals/new/{segment_of(offer)}"
        deal = (await site.post(request, await resumed(request, "text"))).headers["location"]
        assert not site.service.store.local.drafts.all()
        await resumed(deal, "text")
        await resumed("/market/accounts/new", "name", **{f"to-{segment_of(anna.id)}": "yes"})
        assert 'value="yes" checked' in (await site.get("/market/accounts/new")).text
        assert "Secret" not in str(site.service.store.local.drafts.all())

    visit(scene)
