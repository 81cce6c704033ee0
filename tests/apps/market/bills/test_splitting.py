"""Splitting a bill in a private circle, agreeing to a share, and paying it back."""

import csv
import html
import json
import re
from collections.abc import Iterator
from decimal import Decimal
from typing import Any

import pytest
from circle_scenes import found_circle, refused, text_of
from msgspec.structs import replace

from lichen.apps.activity.api import ListActivity
from lichen.apps.circles.api import GetCircle
from lichen.apps.market.accounts import api as accounts
from lichen.apps.market.accounts import content
from lichen.apps.market.bills import actions, queries
from lichen.apps.market.bills.api import SplitBill
from lichen.apps.market.export.api import ExportMarket
from lichen.apps.market.paths import account_path, bill_path
from lichen.feed.identity import generate_identity
from lichen.feed.uris import to_uri
from lichen.sdk import ApiError
from lichen.sdk.testing import Response, RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Street = list[RunningPeer]
HOSTILE = '"><img src=x onerror=alert(1)> {name} %(x)s'


def named_peers() -> Iterator[Street]:
    with peers(3) as neighbours:
        for peer, name in zip(neighbours, ("Ana", "Bea", "Cy"), strict=True):
            peer.call("social.introduce", name)
        yield neighbours


street = pytest.fixture(named_peers, scope="module", name="street")
new_street = pytest.fixture(named_peers, name="new_street")
"""For a test that reads Home and Activity, where the bills of other tests would wait."""


@pytest.fixture
def lane(street: Street) -> str:
    return found_circle(*street, is_private=True)


def written(peer: RunningPeer) -> int:
    return peer._service.store.log.received(peer.id)


def statement(peer: RunningPeer, account: Any) -> Any:
    return peer.call(accounts.GetStatement(account, limit=200))


def accounts_in(peer: RunningPeer, circle: str) -> list[Any]:
    return [account for account in peer.call(accounts.ListAccounts()) if account.circle == circle]


def share_of(peer: RunningPeer, split: Any) -> Any:
    return next(share.entry for share in split.shares if share.person == peer.id)


def chat_of(peer: RunningPeer, circle: str) -> str:
    return re.findall(r'href="(/groups/[\w-]+)', peer.get(f"/circles/{segment_of(circle)}").text)[0]


def submit(peer: RunningPeer, page: Response, label: str, **typed: str) -> Response:
    """Send the first form that has a button, with its fields as a browser would."""
    for action, body in re.findall(r'<form[^>]* action="(.*?)"(.*?)</form>', page.text, re.DOTALL):
        if button := re.search(f"<button[^>]*>{label}<", body):
            tags = re.findall("<input[^>]*>", body)
            sent = [e for e in tags if "checked" in e or not re.search("checkbox|radio", e)]
            fields = re.findall(r'name="([\w-]+)" value="(.*?)"', "".join([*sent, button[0]]))
            fields += re.findall(r'<select[^>]* name="(\w+)".*value="([^"]*)" selected', body)
            return peer.post(action, {name: html.unescape(text) for name, text in fields} | typed)
    raise AssertionError(f"no button {label}")


@pytest.mark.main_path("market")
def test_a_bill_takes_one_form_and_one_tap_for_each_person(new_street: Street) -> None:
    ana, bea, cy = new_street
    lane = found_circle(*new_street, is_private=True)
    home = f"/circles/{segment_of(lane)}"
    form = ana.get(f"/market/circles/{segment_of(lane)}/split")
    assert "with its currency" in submit(ana, form, "Send", amount="86", note="x").text
    assert accounts_in(ana, lane) == []
    bill = text_of(submit(ana, form, "Send", amount="86€50", note=HOSTILE))
    assert "You paid 86.50 EUR, split among 3" in bill
    assert "2 have not confirmed" in bill
    assert "bears the rest 28.84 EUR" in bill

    (account,) = accounts_in(bea, lane)
    news = [
        entry.detail
        for entry in bea.call(ListActivity(unread=True)).items
        if "/market" in entry.link
    ]
    assert news == ["{name} asks you to agree to your share of a bill"]
    for path in (home, chat_of(bea, lane), "/", "/activity"):
        text = text_of(bea.get(path))
        assert f"{HOSTILE} Ana paid 86.50 EUR, split among 3" in text, path
        assert text.count("Your share: 28.83 EUR") == 1, path
        assert "anybody may owe up to 1,000 EUR" in text, path
    card = bea.get("/activity")
    assert "You owe 28.83 EUR in this account" in text_of(submit(bea, card, "Agree"))
    before = written(bea)
    assert "You owe 28.83 EUR" in text_of(submit(bea, card, "Agree"))
    assert written(bea) == before
    assert "Your share" not in text_of(bea.get("/"))

    text = text_of(bea.get(account_path(account.id)))
    assert "1 has not confirmed" in text
    assert "No answer" not in text
    page = cy.get(re.findall(r'href="(/market/bills/[\w-]+)', cy.get(home).text)[0])
    submit(cy, page, "Dispute", note="I was away")
    assert "I was away" in text_of(ana.get(page.path))
    withdrawn = text_of(submit(ana, ana.get(page.path), "Withdraw"))
    assert "1 has confirmed · 1 share is withdrawn" in withdrawn
    assert "already confirmed or withdrawn" in submit(cy, page, "Agree").text
    assert not accounts_in(ana, lane)[0].has(cy.id)

    (link,) = re.findall(r'href="([^"]*\?repay=[\w-]+)', bea.get(page.path).text)
    text = text_of(submit(bea, bea.get(link), "Send"))
    assert "Once it is confirmed, your balance is zero." in text
    assert "I paid it back" not in text
    submit(ana, ana.get(account_path(account.id)), "Confirm")
    assert set(accounts_in(cy, lane)[0].balances.values()) == {0}


def test_a_repeated_request_does_nothing_twice(street: Street, lane: str) -> None:
    ana, bea, _cy = street
    request = SplitBill("86 EUR", "Dinner", lane)
    assert ana.call(replace(request, dry_run=True)).account is None
    first = ana.call(request)
    before = written(ana)
    for again in (request, replace(request, id=first.id)):
        assert ana.call(again) == replace(first, is_repeated=True)
    for changes in ({"amount": "68 EUR"}, {"note": "Lunch"}, {"people": [bea.id]}):
        with refused("other details"):
            ana.call(replace(request, id=first.id, **changes))
    assert written(ana) == before

    assert not ana.call(replace(request, id="second")).is_repeated
    assert not bea.call(replace(request, id=first.id)).is_repeated
    assert len(accounts_in(ana, lane)) == 1
    assert len(statement(ana, first.account).entries) == 6


def test_an_equal_bill_is_a_new_one_later(
    street: Street, lane: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    request = SplitBill("9 EUR", "Coffee", lane)
    first = street[0].call(request)
    monkeypatch.setattr(queries, "REPEAT_MS_MAX", -1000)
    assert street[0].call(request).id != first.id


@pytest.mark.parametrize("step", ["_enter", "_announce"])
def test_a_form_that_is_sent_again_finishes_an_interrupted_bill(
    street: Street, lane: str, monkeypatch: pytest.MonkeyPatch, step: str
) -> None:
    async def stop(*_arguments: object) -> None:
        raise ApiError("refused", "stopped")

    ana, bea, _cy = street
    form = ana.get(f"/market/circles/{segment_of(lane)}/split")
    with monkeypatch.context() as patch:
        patch.setattr(actions, step, stop)
        assert submit(ana, form, "Send", amount="86 EUR", note="Dinner").status == 400
    draft = ana.get(form.path)
    for once in ("first", "second"):
        assert "2 have not confirmed" in text_of(submit(ana, draft, "Send", once=once))
    (account,) = accounts_in(bea, lane)
    assert len(statement(bea, account.id).entries) == 2
    assert text_of(bea.get(chat_of(bea, lane))).count("Your share") == 1

    changed = submit(ana, draft, "Send", amount="9")
    assert "with other details" in changed.text
    assert "You paid 9 EUR" in text_of(submit(ana, changed, "Send"))


def test_whoever_would_exceed_the_limit_is_named_and_left_out(street: Street, lane: str) -> None:
    ana, bea, cy = street
    taxi = ana.call(SplitBill("40 EUR", "Taxi", lane, people=[bea.id], limit="30"))
    before = written(ana)
    form = ana.get(f"{account_path(taxi.account)}/split")
    question = submit(ana, form, "Send", amount="45", note="Wine")
    assert "Bea would owe more than the limit of 30 EUR, counting 20 EUR in your" in question.text
    assert written(ana) == before
    sent = text_of(submit(ana, question, "Send the other shares"))
    assert "1 has not confirmed · Not every share was sent" in sent
    assert "bears the rest 30 EUR" in sent
    with refused("No share can be entered"):
        ana.call(SplitBill("93", "Feast", lane))

    (wine,) = statement(cy, taxi.account).waiting
    ana.call(accounts.DisputeEntry(share_of(bea, taxi)))
    again = ana.call(SplitBill("45", "Wine", lane, id=wine.bill.id))
    assert ([share.person for share in again.shares], again.rest) == ([cy.id, bea.id], 15)
    assert text_of(bea.get(chat_of(bea, lane))).count("Your share: 15 EUR") == 1

    before = written(cy)
    with refused("add --credit-limit. The present limit is 30 EUR"):
        cy.call(accounts.ConfirmEntry(wine.id))
    with refused("more than the agreed limit"):
        cy.call(accounts.ConfirmEntry(wine.id, limit="10"))
    assert written(cy) == before
    cy.call(accounts.LeaveAccount(taxi.account))
    assert len(ana.call(SplitBill("2", "Tea", lane)).shares) == 1
    with_names = ana.call(SplitBill("3", "Tea", lane, people=[bea.id, cy.id]))
    assert with_names.left_out == {cy.id: "declined"}


def test_two_accounts_that_were_opened_apart_are_followed_by_one(street: Street, lane: str) -> None:
    ana, bea, _cy = street
    with bea.offline():
        opened = {payer.call(SplitBill("9 EUR", "Bread", lane)).account for payer in (ana, bea)}
    assert len(opened) == 2
    assert bea.call(SplitBill("9 EUR", "Bread", lane)).is_repeated
    assert len({payer.call(SplitBill("6", "Milk", lane)).account for payer in street}) == 1


def test_many_unanswered_proposals_do_not_hide_the_account(
    street: Street, lane: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, bea, _cy = street
    monkeypatch.setattr("lichen.apps.market.accounts.queries.PROPOSALS_MAX", 1)
    for circle in (lane, found_circle(*street, is_private=True)):
        account = ana.call(accounts.ProposeAccount("1000 EUR", circle=circle)).id
        assert bea.call(SplitBill("6", "Milk", circle, dry_run=True)).account == account


def test_a_card_shows_what_agreeing_signs(street: Street, lane: str) -> None:
    ana, bea, cy = street
    group = ana.call(GetCircle(lane)).group
    account: Any = ana.call(accounts.ProposeAccount("1000 EUR", circle=lane)).id
    bea.call(accounts.AgreeToAccount(account, "1000"))

    def claim(payer: RunningPeer, amount: int, total: int, note: str) -> str:
        bill = content.encode_bill("lie", Decimal(total), 2)
        entry = content.encode_entry(
            account, "EUR", payer.id, ana.id, Decimal(amount), note=note, bill=bill
        )
        return ana.publish({**entry, "recps": [group]}).key

    card = claim(cy, 5, 10, "Tea")
    inflated = claim(bea, 500, 10, "Tea")
    own = claim(bea, 5, 10, "Rent")
    twice = claim(bea, 5, 10, "Rent")
    ana.publish({"type": "post", "text": "Tea", "card": card, "recps": [group]})
    chat = bea.get(chat_of(bea, lane))
    assert "Rent Ana paid 10 EUR, split among 2" in text_of(chat)
    assert submit(bea, chat, "Agree").path == bill_path(own)
    assert "Agree" not in text_of(bea.get(chat.path))
    waiting = statement(bea, account).waiting
    assert {entry.id: entry.bill for entry in waiting} == {inflated: None, twice: None}
    assert bea.get(bill_path(inflated)).status == 404
    assert bea.post(bill_path(inflated), {"act": "agree"}).status == 400


def test_commands_split_confirm_and_repay(street: Street, lane: str) -> None:
    ana, bea, cy = street
    split = ("market", "account", "split", "100 EUR", "Paint", "--circle", lane)
    assert "Nothing was published" in ana.run(*split, "--dry-run").stderr
    bill = json.loads(ana.run(*split, "--json").stdout)
    assert (bill["rest"], bill["isRepeated"]) == ("33.34", False)
    account = bill["account"]
    (share,) = (part["entry"] for part in bill["shares"] if part["person"] == bea.id)
    confirmed = bea.run("market", "account", "confirm", share, "--credit-limit", "1000")
    assert "You now owe 33.33 EUR in this account." in confirmed.stderr
    assert "Paint (100 EUR): 1 has not" in bea.run("market", "account", "show", account).stderr

    paid = bea.run("market", "account", "pay", account, "33.33", "paid back", "--with", ana.id)
    assert "Once it is confirmed, you owe 66.66 EUR in this account." in paid.stderr
    bea.call(accounts.DisputeEntry(paid.stdout.strip()))
    cake = cy.call(SplitBill("5", "Cake", lane, people=[bea.id], without_owner=True))
    assert bea.call(accounts.ConfirmEntry(share_of(bea, cake))).balance.value == "-38.33"
    with refused("name the other person"):
        bea.call(accounts.Repay(account))
    assert bea.call(accounts.Repay(account, person=cy.id)).balance.value == "-33.33"
    repaid = bea.run("market", "account", "repay", account).stdout.strip()
    with refused("You owe nothing"):
        bea.call(accounts.Repay(account))
    assert ana.call(accounts.ConfirmEntry(repaid)).balance.value == "0"

    fixed = ana.call(accounts.CorrectEntry(share, "30")).id
    bea.call(accounts.ConfirmEntry(fixed))
    text = text_of(cy.get(bill_path(share)))
    assert "30 EUR instead of 33.33 EUR" in text
    assert "bears the rest 36.67 EUR" in text
    assert "Your share: 30 EUR corrected later" in text_of(bea.get(chat_of(bea, lane)))
    nodes = json.loads("".join(cy.call(ExportMarket("all"))))["@graph"]
    (paint,) = (node for node in nodes if node.get("name") == "Paint")
    assert {claim["@id"] for claim in paint["realizes"]} == {to_uri(share), to_uri(fixed)}


@pytest.mark.usefixtures("lane")  # names are shared only in a circle
def test_hours_are_split_in_an_account_of_two(street: Street) -> None:
    ana, bea, _cy = street
    account = ana.call(accounts.ProposeAccount("10 h", [bea.id])).id
    with refused("counted in min"):
        ana.call(SplitBill("5 EUR", "Hedge", account=account))
    split = ana.call(SplitBill("2 horas y media", "Hedge", account=account, language="es"))
    page = bea.get(bill_path(share_of(bea, split)))
    assert "Ana gave 2 h 30 min" in text_of(page)
    assert "You owe 1 h 15 min" in text_of(submit(bea, page, "Agree"))
    assert statement(ana, account).account.limit == 600


def test_thirty_shares_take_as_many_queries_as_three(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, bea, _cy = street
    people = [bea.id, *(generate_identity(bytes([n]) * 32).id for n in range(28))]
    group: Any = ana.call("groups.create", {"name": "Block", "people": people[:15]})
    ana.call("groups.invite", {"group": group["id"], "people": people[15:]})
    bea.call("groups.accept", {"group": group["id"]})
    account = ana.call(accounts.ProposeAccount("1000 EUR", group=group["id"])).id
    views = type(ana._service.peer_for("market").private.views)
    read = views.read
    statements: list[str] = []
    monkeypatch.setattr(views, "read", lambda *a: statements.append(a[1]) or read(*a))

    def count(among: list[Any]) -> tuple[int, Any]:
        statements.clear()
        split = ana.call(SplitBill("86", f"Salt {len(among)}", account=account, people=among))
        assert "Your share" in text_of(bea.get(bill_path(split.shares[0].entry)))
        return sum("market_entries" in sql for sql in statements), split

    count(people[:1])
    few, _ = count(people[:2])
    many, split = count(people)
    assert many < few + 10  # background work may add some
    assert [share.amount for share in split.shares] == [Decimal("2.86")] * 29
    assert split.rest == Decimal("3.06")
    assert "29 have not confirmed" in text_of(bea.get(account_path(account)))


def test_any_share_of_a_bill_stands_for_ones_own(street: Street, lane: str) -> None:
    ana, bea, cy = street
    split = ana.call(SplitBill("9 EUR", "Figs", lane, people=[bea.id, cy.id]))
    (key,) = (entry.key for entry in cy.call(ListActivity()).items if entry.text == "Figs")
    assert key == share_of(bea, split)

    def states() -> dict[str, str]:
        return {entry.payer: entry.state for entry in statement(ana, split.account).entries}

    cy.call(accounts.DisputeEntry(key))
    assert states() == {bea.id: "claimed", cy.id: "disputed"}
    assert cy.call(accounts.ConfirmEntry(key, limit="1000")).balance.value == "-3"
    assert states() == {bea.id: "claimed", cy.id: "confirmed"}
    with refused("no share in this bill"):
        cy.call(
            accounts.ConfirmEntry(
                share_of(bea, ana.call(SplitBill("2", "Nuts", lane, people=[bea.id])))
            )
        )


def test_a_new_form_asks_before_it_sends_an_equal_bill(street: Street, lane: str) -> None:
    ana, bea, _cy = street

    def send() -> Response:
        form = ana.get(f"/market/circles/{segment_of(lane)}/split")
        return submit(ana, form, "Send", amount="86€", note="Dinner")

    first = send()
    before = written(ana)
    question = send()
    assert "You split the same bill at" in question.text
    assert first.path in question.text
    assert written(ana) == before
    for once in ("first", "second"):
        assert submit(ana, question, "Send a second bill", once=once).status == 200
    assert len(statement(ana, accounts_in(ana, lane)[0].id).entries) == 4
    cards = re.findall('class="bill-card.*?</a>', bea.get(chat_of(bea, lane)).text, re.DOTALL)
    assert ["<time" in card for card in cards] == [True, True]
    assert "You split the same bill at" in send().text


def test_a_repayment_goes_to_somebody_who_is_owed(street: Street, lane: str) -> None:
    ana, bea, cy = street
    for payer, other, amount in ((ana, bea, "17.34 EUR"), (bea, cy, "4.16 EUR")):
        split = payer.call(SplitBill(amount, "Tea", lane, people=[other.id], without_owner=True))
        other.call(accounts.ConfirmEntry(share_of(other, split), limit="1000"))
    for debtor, amount in ((bea, "13.18"), (cy, "4.16")):
        debtor.call(accounts.Repay(split.account))
        (entry,) = statement(debtor, split.account).waiting
        assert (entry.payer, entry.amount) == (ana.id, Decimal(amount))
        ana.call(accounts.ConfirmEntry(entry.id))
    assert set(accounts_in(cy, lane)[0].balances.values()) == {0}


def test_a_repayment_is_shown_as_one(new_street: Street) -> None:
    ana, bea, _cy = new_street
    lane = found_circle(*new_street, is_private=True)
    split: Any = ana.call(SplitBill("63 EUR", "Dinner", lane, people=[bea.id]))
    bill = bill_path(share_of(bea, split))
    submit(bea, bea.get(bill), "Agree")
    bea.call(accounts.Repay(split.account, "10"))
    form = bea.get(re.findall(r'href="([^"]*\?repay=[\w-]+)', bea.get(bill).text)[0])
    assert "I paid it back Paid to" in text_of(form)
    assert "I paid it back</h2>" in submit(bea, form, "Send", amount="much").text
    text = text_of(submit(bea, form, "Send", amount="21.50"))
    assert text.count("Once all your entries are confirmed, your balance is zero.") == 2
    assert "Bea paid this back to Ana" in text
    assert "You have entered 31.50 EUR as paid back" in text_of(bea.get(bill))

    assert "confirm that they paid you back 21.50 EUR" in text_of(ana.get("/activity"))
    for path in (f"/circles/{segment_of(lane)}", "/"):
        assert "Bea paid you back 21.50 EUR" in text_of(ana.get(path)), path
    submit(ana, ana.get("/"), "Confirm")
    assert accounts_in(ana, lane)[0].balances[bea.id] == Decimal("-21.5")
    (entry,) = statement(bea, split.account).waiting
    bea.call(accounts.DisputeEntry(entry.id))
    assert "paid you back" not in text_of(ana.get("/"))

    bea.call(accounts.Repay(split.account, "10"))
    rest = bea.run("market", "account", "repay", split.account)
    assert "Once all your entries are confirmed, your balance is zero." in rest.stderr
    rows = csv.DictReader("".join(ana.call(ExportMarket("entries"))).splitlines())
    bills = {row["note"]: row["bill"].removeprefix("'") for row in rows}
    assert bills == {"Dinner": split.id, "Paid back": ""}


def test_a_repayment_reaches_home_without_any_bill() -> None:
    with peers(2) as (ana, bea):
        lane = found_circle(ana, bea, is_private=True)
        account = ana.call(accounts.ProposeAccount("10 EUR", circle=lane)).id
        bea.call(accounts.AgreeToAccount(account, "10"))
        ana.call(accounts.ConfirmEntry(bea.call(accounts.Pay(account, "3")).id))
        bea.call(accounts.Repay(account))
        assert "paid you back 3 EUR" in text_of(ana.get("/"))


def test_a_disputed_share_is_named_with_its_reason_and_a_way_on(street: Street, lane: str) -> None:
    ana, _bea, cy = street
    split: Any = ana.call(SplitBill("30 EUR", "Pizza", lane))
    share = share_of(cy, split)
    disputed = cy.run("market", "account", "dispute", share, "I had a salad")
    assert "The entry is disputed." in disputed.stderr
    assert "Pizza: I had a salad" in text_of(ana.get("/activity"))
    progress = "1 has not confirmed · 1 disputes their share"
    assert progress in text_of(ana.get(chat_of(ana, lane)))
    page = ana.get(bill_path(share))
    account = text_of(ana.get(account_path(split.account)))
    printed = ana.run("market", "account", "show", split.account)
    for text in (text_of(page), account, " ".join(printed.stderr.split())):
        assert progress in text
        assert "split a new bill with that person alone" in text
    assert "Waiting for a second person" in account
    assert re.search("Received by +Given by", printed.stdout + printed.stderr)

    submit(ana, page, "Withdraw this share")
    less = ana.call(SplitBill("4", "Salad", lane, people=[cy.id], without_owner=True))
    assert cy.call(accounts.ConfirmEntry(share_of(cy, less), limit="1000")).balance.value == "-4"
    assert "1 has not confirmed · 1 share is withdrawn" in text_of(ana.get(page.path))


def test_the_accounts_of_a_circle_are_told_apart(new_street: Street) -> None:
    ana, bea, cy = new_street
    lane = found_circle(*new_street, is_private=True)
    ana.call(accounts.ProposeAccount("10 h", circle=lane))
    ana.call(SplitBill("4 EUR", "Tea", lane, people=[bea.id]))
    for path in ("/market/accounts", f"/circles/{segment_of(lane)}"):
        assert "Mill Lane (EUR) Your turn" in text_of(bea.get(path))
        assert "Mill Lane (h) You can join" in text_of(bea.get(path))
        assert "Your turn" not in text_of(cy.get(path))
    move: Any = ana.call("lichen.previewMove", {"private": True})
    names = {task["name"] for task in move["tasks"] if task["kind"] == "account"}
    assert names == {"Mill Lane (EUR)", "Mill Lane (h)"}


def test_a_bill_among_other_people_is_no_repeat(street: Street, lane: str) -> None:
    ana, bea, cy = street
    taxi = ("market", "account", "split", "30 EUR", "Taxi", bea.id, "--circle", lane, "--json")
    first = json.loads(ana.run(*taxi).stdout)
    second = json.loads(ana.run(*taxi, cy.id, "--without-me").stdout)
    assert not second["isRepeated"]
    assert [entry.amount for entry in statement(bea, first["account"]).waiting] == [15, 15]
    for people, is_without_owner in (([bea.id], False), ([cy.id, bea.id], True)):
        again = SplitBill("30", "Taxi", lane, people=people, without_owner=is_without_owner)
        assert ana.call(again).is_repeated
    with refused("other details"):
        ana.call(replace(again, id=first["id"]))


def test_a_bill_without_its_author_names_a_share_that_is_left_out(
    street: Street, lane: str
) -> None:
    ana, bea, cy = street
    account = ana.call(accounts.ProposeAccount("100 EUR", circle=lane)).id
    cy.call(accounts.LeaveAccount(account))
    request = SplitBill("30", "Taxi", lane, people=[bea.id, cy.id], without_owner=True)
    share = share_of(bea, ana.call(request))
    bea.call(accounts.ConfirmEntry(share, limit="100"))
    assert "1 has confirmed · Not every share was sent" in text_of(ana.get(bill_path(share)))
    assert not ana.call(SplitBill("30", "Taxi", lane, people=[bea.id], dry_run=True)).is_repeated

    cy.call(accounts.AgreeToAccount(account, "100"))
    completed = ana.call(request)
    assert [share.person for share in completed.shares] == [bea.id, cy.id]
    cy.call(accounts.ConfirmEntry(share_of(cy, completed)))
    assert "All shares are confirmed" in text_of(ana.get(bill_path(share)))


@pytest.mark.vital
def test_a_bill_of_an_older_version_is_not_called_complete_on_a_guess(
    street: Street, lane: str
) -> None:
    ana, bea, cy = street
    account: Any = ana.call(accounts.ProposeAccount("100 EUR", circle=lane)).id
    bill = content.encode_bill("old", Decimal(30), 2)
    entry = content.encode_entry(
        account, "EUR", bea.id, ana.id, Decimal(15), note="Taxi", bill=bill
    )
    share = ana.publish({**entry, "recps": [ana.call(GetCircle(lane)).group]}).key
    bea.call(accounts.ConfirmEntry(share, limit="100"))
    assert "1 has confirmed</h2>" in ana.get(bill_path(share)).text
    request = SplitBill("30", "Taxi", lane, people=[bea.id, cy.id], without_owner=True, id="old")
    assert [share.person for share in ana.call(request).shares] == [bea.id, cy.id]


def test_nobody_bears_the_rest_of_a_total_that_was_wrong(street: Street, lane: str) -> None:
    ana, bea, cy = street
    request = SplitBill("900 EUR", "Dinner", lane)
    split = ana.call(request)
    page = bill_path(share_of(bea, split))
    for debtor in (bea, cy):
        debtor.call(accounts.ConfirmEntry(share_of(debtor, split), limit="1000"))
    assert "All shares are confirmed" in text_of(ana.get(page))
    assert "bears the rest 300 EUR" in text_of(ana.get(page))
    for debtor in (bea, cy):
        correction = ana.call(accounts.CorrectEntry(share_of(debtor, split), "30")).id
        debtor.call(accounts.ConfirmEntry(correction))
    text = text_of(ana.get(page))
    assert "bears the rest" not in text
    assert "The total of 900 EUR is as it was first entered." in text
    assert "2 shares are corrected" in text_of(bea.get(chat_of(bea, lane)))
    assert [share.amount for share in ana.call(request).shares] == [30, 30]
