"""Deals of one peer with neighbours whose messages the test writes, also dishonest ones."""

import json
import os
import re
import time
from collections.abc import Callable
from datetime import date, timedelta
from pathlib import Path
from typing import Any

import pytest
from commanding import run_command

from lichen.apps.market import news
from lichen.apps.market.deals import queries
from lichen.apps.market.deals.api import Case
from lichen.apps.market.offers.wording import day_of
from lichen.apps.market.paths import deal_path
from lichen.feed.boxes.private_box import box1
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]


def kilos(value: str) -> dict[str, str]:
    return {"value": value, "unit": "kg"}


async def says(site: Any, who: Any, act: str, **content: Any) -> Any:
    """Receive a private market message from a neighbour; return its id."""
    people = [who.id, site.own]
    text = json.dumps({"type": f"market/{act}", "recps": people, **content}).encode()
    box = box1(
        text, people, nonce=os.urandom(24), one_time_secret=os.urandom(32), body_key=os.urandom(32)
    )
    key = who.write(json.loads(encode_boxed(Boxed(BoxKind.BOX1, box))))
    await site.receive(who)
    return key


async def asks(site: Any, who: Any, offer: str, **more: Any) -> Any:
    terms = {"giver": site.own, "taker": who.id, "title": "Thing", "mode": "give", "salt": "s"}
    return await says(site, who, "accept", offer=offer, **terms | more)


async def offers(site: Any, who: Any = None, **more: Any) -> Any:
    """Publish an offer as a neighbour or as the owner."""
    defaults = {"type": "market/offer", "side": "have", "title": "Thing", "way": "give"}
    content = {**defaults, "expires": 9e12, **more}
    if who is None:
        return (await site.call("publish", content))["key"]
    key = who.write(content)
    await site.receive(who)
    return key


async def step(site: Any, deal: str, act: str) -> Any:
    return (await site.call("market.step", {"id": deal, "act": act}))["state"]


async def case_of(site: Any, deal: str) -> Case:
    return await queries.open_case(site.service.peer_for("market"), deal, time.time())


async def status(site: Any, deal: str) -> str:
    offer = (await case_of(site, deal)).offer
    assert offer
    return offer.status(time.time() * 1000)


@pytest.mark.parametrize("is_public", [False, True])
def test_recps_are_refused_only_in_a_public_deal(
    visit: Visit, writer: Any, is_public: bool
) -> None:
    async def scene(site: Any) -> None:
        other = writer(1)
        request = {"offer": await offers(site, other), "public": is_public}
        secret = {"text": "Key under the mat", "recps": [other.id]}
        if is_public:
            with pytest.raises(ApiError, match="takes no recps"):
                await site.call("market.accept", request | secret)
            deal = await site.call("market.accept", request)
            with pytest.raises(ApiError, match="takes no recps"):
                await site.call("market.step", {**deal, "act": "cancel", **secret})
        else:
            deal = await site.call("market.accept", request | secret)
            done = await site.call("market.step", {**deal, "act": "cancel", **secret})
            assert done["state"] == "cancelled"
        assert "under the mat" not in str(site.own_messages())

    visit(scene)


def test_a_thing_is_lent_to_one_person_at_a_time(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        borrower, rival, offer = writer(1), writer(2), await offers(site, way="lend")
        first = await asks(site, borrower, offer, mode="lend", due="2020-01-31")
        second = await asks(site, rival, offer, mode="lend")
        assert await step(site, first, "agree") == await step(site, first, "agree") == "agreed"
        _offer, mark, sealed = site.own_messages()
        assert isinstance(sealed, str)
        assert set(mark) == {"type", "offer", "promise"}
        with pytest.raises(ApiError, match="already promised"):
            await step(site, second, "agree")
        await says(site, borrower, "receipt", deal=first)
        assert "has received it" in (await site.get("/activity")).text
        assert await step(site, first, "handover") == "lent"

        await site.call("publish", {"type": "contact", "contact": borrower.id, "blocking": True})
        own_page = (await site.get("/market/mine")).text
        assert all(text in own_page for text in ("<h2>Lent</h2>", "Overdue", "January 31, 2020"))
        (held,) = (await site.call("market.thing", {"offer": offer}))["holdings"]
        assert (held["owner"], held["holder"]) == (site.own, borrower.id)
        assert await step(site, first, "returned") == "done"
        assert await status(site, first) == "open"
        assert "Given back" in (await site.get(f"/market/things/{segment_of(offer)}")).text

        await step(site, second, "agree")
        await says(site, rival, "cancel", deal=second)
        assert (await case_of(site, second)).is_waiting
        await site.post(deal_path(second), {"act": "release"}, follow_redirects=True)
        assert await status(site, second) == "open"
        assert not (await case_of(site, second)).is_waiting

    visit(scene)


def test_a_stock_is_shared_out_also_after_its_expiry(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        taker, offer = writer(1), await offers(site, quantity=kilos("2"), expires=1e12)
        most, more, rest = [
            await asks(site, taker, offer, quantity=kilos(value)) for value in ("1.5", "1", "0.5")
        ]
        await step(site, most, "agree")
        with pytest.raises(ApiError, match="more than"):
            await step(site, more, "agree")
        await step(site, rest, "agree")
        for deal, after in ((most, "promised"), (rest, "closed")):
            await step(site, deal, "handover")
            assert await status(site, deal) == after
            assert not (await case_of(site, deal)).warning
        await says(site, taker, "receipt", deal=most)
        thing = await site.call("market.thing", {"offer": offer})
        owned = {holding["owner"]: holding["quantity"] for holding in thing["holdings"]}
        assert owned == {site.own: kilos("0.5"), taker.id: kilos("1.5")}

    visit(scene)


def test_a_missing_mark_and_a_double_promise_are_noticed(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        seller = writer(1)
        offer = await offers(site, seller)
        deal = (await site.call("market.accept", {"offer": offer}))["id"]
        await says(site, seller, "agree", deal=deal)
        case = await case_of(site, deal)
        assert (case.warning, case.is_waiting) == ("unmarked", True)
        await site.get(deal_path(deal))
        assert not (await case_of(site, deal)).is_waiting
        for mark, warning in ((case.deal.promise, ""), ("0" * 32, "twice")):
            seller.write(type="market/promised", offer=offer, promise=mark)
            await site.receive(seller)
            assert (await case_of(site, deal)).warning == warning
        assert "promised twice" in (await site.get(deal_path(deal))).text

    visit(scene)


def test_requests_that_fit_no_own_offer_bind_nobody(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        taker = writer(1)
        for offer in (
            await offers(site, writer(2)),
            await offers(site, way="lend"),
            await offers(site, side="need"),
            await offers(site, quantity=kilos("2")),
            taker.write(type="post", text="No offer"),
        ):
            deal = await asks(site, taker, offer)
            assert (await site.post(deal_path(deal), {"act": "agree"})).status_code == 400
        assert "No deals here" in (await site.get("/market/mine")).text
        assert (await site.get("/market/deals/x")).status_code == 404

    visit(scene)


def test_an_invalid_request_shows_the_form_again(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        seller = writer(1)
        price = {"value": "4", "unit": "EUR"}
        offer = await offers(site, seller, way="sell", quantity=kilos("2"), price=price)
        path = f"/market/deals/new/{segment_of(offer)}"
        for name, typed, reason in (
            ("quantity", "-1", "more than zero"),
            ("quantity", "0", "more than zero"),
            ("quantity", "3", "more than the offer"),
            ("quantity", "1 h", "counted in kg"),
            ("quantity", "1", "Name the price"),
            ("price", "1.500", "Do you mean"),
            ("due", "2020-01-01", "not in the past"),
            (f"to-{segment_of(seller.id)}", "on", "other people as witnesses"),
        ):
            page = (await site.post(path, {name: typed, "text": "At noon?"})).text
            assert reason in page
            assert "At noon?" in page
        with pytest.raises(ApiError, match="expired"):
            await site.call("market.accept", {"offer": await offers(site, seller, expires=1e12)})
        assert not site.own_messages()

        form = {"quantity": "½ kg", "price": "1", "text": "🚲" * 500}
        form |= {f"to-{segment_of(writer(number).id)}": "on" for number in range(2, 7)}
        deal_path = (await site.post(path, form)).headers["location"]
        assert "1 EUR" in (await site.get(deal_path)).text
        assert "already asked" in (await site.post(path, form)).text
        assert (await site.get(path)).headers["location"] == deal_path

    visit(scene)


def test_a_need_is_met_in_public(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        neighbour = writer(1)
        need = await offers(site, neighbour, side="need", way="help")
        deal = (await site.call("market.accept", {"offer": need, "public": True}))["id"]
        await says(site, neighbour, "cancel", deal=deal)  # other readers could not know of it
        neighbour.add({"type": "market/agree", "deal": deal, "text": ["odd"]}, 1e300)
        neighbour.write(type="market/receipt", deal=deal)
        await site.receive(neighbour)
        assert await step(site, deal, "handover") == "done"
        assert site.own_messages()[-1] == {"type": "market/handover", "deal": deal}
        assert "Everybody can read this deal" in (await site.get(deal_path(deal))).text
        assert "Helped" in (await site.get(f"/market/things/{segment_of(need)}")).text

    visit(scene)


def test_a_witness_only_adds_evidence(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        giver = writer(1)
        taker = writer(2)
        await site.call("social.follow", {"id": giver.id})
        offer = await offers(site, giver)
        deal = await asks(site, taker, offer, giver=giver.id, witnesses=[site.own])
        agree = await says(site, giver, "agree", deal=deal)
        assert await site.service.peer_for("market").private.path_of(agree) == deal_path(deal)
        assert "As a witness" in (await site.get("/market/mine")).text
        assert (await case_of(site, deal)).acts == ["seen"]
        assert "names you as the witness" in (await site.get("/activity")).text
        assert await step(site, deal, "seen") == "agreed"
        assert "I saw the handover" in (await site.get(deal_path(deal))).text

    visit(scene)


def test_a_public_token_reads_no_deal(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        offer = await offers(site)
        deal = await asks(site, writer(1), offer, text="Behind the mill")
        page = await site.post("/settings/data", {"act": "create", "name": "script"})
        (token,) = re.findall('id="token" value="(.*?)"', page.text)
        headers = {"cookie": "", "authorization": f"Bearer {token}"}
        for path in (deal_path(deal), "/market/mine", f"/market/things/{segment_of(offer)}"):
            assert "Behind the mill" in (await site.get(f"{path}.json")).text
            assert (await site.get(f"{path}.json", headers)).status_code == 403

    visit(scene)


@pytest.mark.main_path("market")
def test_commands(visit: Visit, writer: Any, tmp_path: Path) -> None:
    offered = []

    async def scene(site: Any) -> None:
        offered.append(await offers(site, writer(1), title="Saw\x1b[2J", way="lend"))

    def market(*arguments: str, code: int = 0) -> str:
        done = run_command(tmp_path / "site", "market", *arguments)
        assert done.returncode == code, done.stderr
        assert "\x1b" not in done.stdout
        return done.stdout.strip()

    visit(scene)
    deal = market("accept", offered[0], "--price", "1.5h", "--due", "17.5.2931")
    assert "2931-05-17 · Not agreed yet" in market("mine")
    market("pay", deal, code=6)
    output = market("deal", deal[:12], "Cancel", "--note", "Found mine")
    assert "Price: 1.5 h" in output
    assert output.endswith("I cancel this deal. Found mine")
    assert "Who has it" in market("history", offered[0])


def test_a_history_names_the_holder_even_without_recent_moves(
    visit: Visit, writer: Any, tmp_path: Path
) -> None:
    offered = []

    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="about", about=anna.id, name="Anna")
        offered.append(await offers(site, anna, way="lend"))

    visit(scene)
    done = run_command(tmp_path / "site", "market", "history", offered[0], "--since", "1s")
    assert "Offered" not in done.stdout
    assert "Who has it: Anna" in done.stdout


def test_a_price_that_both_entered_is_paid_once(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        taker, offer = writer(1), await offers(site)
        deal = await asks(site, taker, offer, price=kilos("2"))
        account = await says(site, taker, "account", unit="kg", limit="10")
        await site.call("market.accounts.agree", {"id": account, "limit": "10"})
        await step(site, deal, "agree")
        own = await site.call("market.pay", {"id": deal})
        entry = {"account": account, "unit": "kg", "payer": taker.id, "payee": site.own}
        their_entry = await says(site, taker, "entry", amount="2", deal=deal, **entry)
        if their_entry < own["id"]:
            assert (await site.call("market.pay", {"id": deal}))["id"] == their_entry
        else:
            with pytest.raises(ApiError, match="Only the other entry"):
                await site.call("market.accounts.confirm", {"id": their_entry})
            await says(site, taker, "entry-answer", entry=own["id"], confirms=True, **entry)
        second = await says(site, taker, "entry", amount="2", deal=deal, **entry)
        with pytest.raises(ApiError, match="already in an account"):
            await site.call("market.accounts.confirm", {"id": second})
        payments = (await site.call("market.deal", {"id": deal}))["payments"]
        paid = [payment["id"] for payment in payments if payment["state"] == "confirmed"]
        assert paid == [min(own["id"], their_entry)]
        assert "confirmed meanwhile" in (await site.get(deal_path(deal))).text

    visit(scene)


def test_an_account_in_hours_asks_before_rounding(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        taker, offer = writer(1), await offers(site)
        deal = await asks(site, taker, offer, price={"value": "20", "unit": "min"})
        account = await says(site, taker, "account", unit="h", limit="10")
        await site.call("market.accounts.agree", {"id": account, "limit": "10"})
        await step(site, deal, "agree")
        with pytest.raises(ApiError, match=r"Round to 0\.333 h\?"):
            await site.call("market.accounts.pay", {"id": account, "amount": "0:20"})
        with pytest.raises(ApiError, match=r"Round it to 0\.333 h\?"):
            await site.call("market.pay", {"id": deal})
        assert "Round to 0.333 h" in (await site.get(deal_path(deal))).text
        assert (await site.call("market.pay", {"id": deal, "round": True}))["amount"] == "0.333"

    visit(scene)


def test_a_lender_extends_a_loan_and_ends_it_alone(visit: Visit, writer: Any) -> None:
    async def extend(site: Any, deal: str, due: str = "") -> Any:
        return await site.call("market.step", {"id": deal, "act": "extend", "due": due})

    async def scene(site: Any) -> None:
        borrower, offer = writer(1), await offers(site, way="lend")
        deal = await asks(site, borrower, offer, mode="lend", due="2020-01-31")
        await step(site, deal, "agree")
        await step(site, deal, "handover")
        await says(site, borrower, "extend", deal=deal, due="2931-05-17")
        case = await case_of(site, deal)
        assert (str(case.deal.due), case.urgency, case.is_new) == ("2020-01-31", "overdue", True)
        assert "I ask to keep it until May 17, 2931" in (await site.get(deal_path(deal))).text
        await extend(site, deal)
        for typed, cause in (("1.1.2931", "after 2931-05-17"), ("30.2.2932", "no such day")):
            with pytest.raises(ApiError, match=cause):
                await extend(site, deal, typed)
        await site.post(deal_path(deal), {"act": "extend", "due": "31.12.2931"})
        assert (await extend(site, deal, "2931-12-31"))["already"]
        assert not (await case_of(site, deal)).urgency
        assert "December 31, 2931" in (await site.get("/market/mine")).text
        assert "DATE:29311231" in (await site.get("/market/export/due.ics")).text

        assert await step(site, deal, "returned") == "done"
        assert await status(site, deal) == "open"

    visit(scene)


def test_an_offer_shows_what_is_left(visit: Visit, writer: Any) -> None:
    async def left(site: Any, offer: str) -> Any:
        return (await site.call("market.offer", {"id": offer}))["left"]

    async def scene(site: Any) -> None:
        neighbour, offer = writer(1), await offers(site, quantity=kilos("10"))
        deal = await asks(site, neighbour, offer, quantity=kilos("8"))
        await step(site, deal, "agree")
        await site.call("market.renew", {"id": offer})
        assert "2 kg left of 10 kg" in (await site.get("/market")).text
        assert 'value="2 kg"' in (await site.get(f"/market/offers/{segment_of(offer)}/edit")).text
        await says(site, neighbour, "cancel", deal=deal)
        assert (await case_of(site, deal)).acts == ["restock"]
        await step(site, deal, "restock")
        assert (await left(site, offer), (await case_of(site, deal)).acts) == (None, [])

        their_offer = await offers(
            site, neighbour, quantity=kilos("10"), price={"value": "5", "unit": "EUR"}
        )
        for claimed, expected in (("11", None), ("-1", None), ("2", kilos("2"))):
            state = {"offer": their_offer, "state": "open", "expires": 9e12, "left": kilos(claimed)}
            neighbour.write(type="market/offer-state", **state)
            await site.receive(neighbour)
            assert await left(site, their_offer) == expected
        form = (await site.get(f"/market/deals/new/{segment_of(their_offer)}")).text
        assert all(text in form for text in ('value="2 kg"', 'value="1 EUR"'))
        with pytest.raises(ApiError, match="more than the offer"):
            await site.call("market.accept", {"offer": their_offer, "quantity": "3", "price": "1"})
        accepted = await site.call("market.accept", {"offer": their_offer, "price": "1"})
        assert (await site.call("market.deal", accepted))["deal"]["terms"]["quantity"] == kilos("2")

    visit(scene)


def test_things_rates_and_dates_are_read_as_typed(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        soon = date.today() + timedelta(days=9)  # noqa: DTZ011 (local, as it is read)
        eggs = {"title": "Eggs", "quantity": "6 eggs", "from": f"{soon:%d.%m.%Y}"}
        for price, question in (("30m", "30 min or 30 metres"), ("0.5 € each", "mean 3 EUR")):
            page = (await site.post("/market/add", {**eggs, "price": price})).text
            assert question in page
        assert not site.own_messages()
        page = (await site.post("/market/add", eggs, follow_redirects=True)).text
        assert "6 eggs" in page
        (offer,) = site.own_messages()
        assert offer["quantity"] == {"value": "6", "unit": "one"}
        assert day_of(offer["from"]) == soon

    visit(scene)


def test_the_export_of_a_mistyped_account_is_not_found(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        assert (await site.get("/market/export/entries.csv?account=x")).status_code == 404

    visit(scene)


def test_what_answers_no_own_offer_is_a_request(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        eve = writer(3)
        peer = site.service.peer_for("market")

        async def requests() -> set[str]:
            return {entry.message for entry in await news.items(peer, 0) if entry.is_request}

        answer = await asks(site, bert, await offers(site))
        annas_offer = await offers(site, anna)
        await asks(site, eve, annas_offer)
        witnessed = await asks(site, eve, annas_offer, giver=anna.id, witnesses=[site.own])
        account = await says(site, eve, "account", unit="h", limit="5", name="Hours")
        assert await requests() == {witnessed, account}
        assert [e.path for e in await news.items(peer, 0) if not e.is_request] == [
            deal_path(answer)
        ]
        page = (await site.get("/market/mine")).text
        assert (deal_path(answer) in page, deal_path(witnessed) in page) == (True, False)
        assert 'data-watch="market.waiting">1<' in page
        assert (await case_of(site, witnessed)).is_request
        assert [account["isRequest"] for account in await site.call("market.accounts.list")] == [
            True
        ]

        await site.call("market.accounts.leave", {"id": account})
        again = await says(site, eve, "account", unit="h", limit="5", name="Again")
        assert await requests() == {witnessed, again}, "declining lets nobody in"
        await step(site, answer, "agree")
        await says(site, bert, "account", unit="h", limit="5", name="For the deal")
        assert await requests() == {witnessed, again}
        assert "For the deal" in (await site.get("/market/accounts")).text

    visit(scene)


def test_a_borrower_hears_that_the_lender_has_ended_the_loan(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        lender = writer(1)
        offer = await offers(site, lender, way="lend")
        deal = (await site.call("market.accept", {"offer": offer}))["id"]
        await says(site, lender, "agree", deal=deal)
        await says(site, lender, "handover", deal=deal)
        assert await step(site, deal, "receipt") == "lent"
        await says(site, lender, "returned", deal=deal)
        assert "has it back" in (await site.get("/activity")).text

    visit(scene)
