"""The pages of expenses, used as a browser without scripts uses them."""

import html
import re
from collections.abc import Iterator

import pytest
from circle_scenes import found_circle, text_of, until
from expense_scenes import balances, friends, written

from lichen.apps.circles import api as circles
from lichen.apps.market.expenses.api import CreateBill, EditBill, ListBills, PayBack
from lichen.apps.market.paths import expense_path, expenses_path
from lichen.sdk.testing import Response, RunningPeer
from lichen.sdk.web import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Friends = list[RunningPeer]
HOSTILE = '"><img src=x onerror=alert(1)> {name} %(x)s'


@pytest.fixture(scope="module")
def street() -> Iterator[Friends]:
    with friends(3) as running:
        yield running


@pytest.fixture
def trip(street: Friends) -> str:
    return found_circle(*street, name="Lake", is_private=True)


def submit(peer: RunningPeer, page: Response, label: str, **typed: str | None) -> Response:
    """Send the first form with a button as a browser would. None leaves a field out."""
    for action, body in re.findall(r'<form[^>]* action="(.*?)"(.*?)</form>', page.text, re.DOTALL):
        if button := re.search(f"<button[^>]*>{label}<", body):
            tags = re.findall("<input[^>]*>", body)
            sent = [
                tag for tag in tags if " checked" in tag or not re.search("checkbox|radio", tag)
            ]
            fields = re.findall(r'name="([\w-]+)" value="(.*?)"', "".join([*sent, button[0]]))
            for name, options in re.findall(
                r'<select[^>]* name="(\w+)"(.*?)</select>', body, re.DOTALL
            ):
                chosen = re.search(r'value="([^"]*)"[^>]* selected', options)
                fields.append((name, chosen[1] if chosen else ""))
            form = {name: html.unescape(text) for name, text in fields} | typed
            return peer.post(
                action, {name: text for name, text in form.items() if text is not None}
            )
    raise AssertionError(f"no button {label}")


def follow(peer: RunningPeer, page: Response, label: str) -> Response:
    link = re.search(f'<a [^>]*href="([^"]*)"[^>]*>(?:<svg.*?</svg>)?{label}<', page.text)
    assert link, f"no link {label}"
    return peer.get(html.unescape(link[1]))


def refusal_of(page: Response) -> str:
    assert page.status == 400
    return html.unescape(page.text)


def field(kind: str, peer: RunningPeer) -> str:
    return f"{kind}-{segment_of(peer.id)}"


def test_a_bill_is_one_form_and_shows_wherever_people_look(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    home = f"/circles/{segment_of(trip)}"
    assert "Expenses" not in text_of(bea.get(home))
    assert "No bills yet" in text_of(bea.get(expenses_path(trip)))
    form = submit(ana, ana.get(home), "<svg[^>]*><use[^>]*></svg>Split a bill", circle=trip)
    overview = text_of(submit(ana, form, "Save", amount="90", note=HOSTILE))
    assert "You get back 60.00 EUR" in overview
    assert f"Today {HOSTILE} You paid 90.00 60.00 you lent" in overview
    before = written(ana)
    assert "You get back 60.00 EUR" in text_of(submit(ana, form, "Save", amount="90", note=HOSTILE))
    assert written(ana) == before

    circle_page = bea.get(home)
    assert "Expenses You owe 30.00 EUR" in text_of(circle_page)
    assert 'id="circle-accounts"' not in circle_page.text
    assert "Lake You owe 30.00 EUR" in text_of(bea.get("/"))
    assert "You owe Ana 30.00 EUR" in text_of(bea.get(expenses_path(trip)))
    chat = bea.get(re.findall(r'href="(/groups/[\w-]+)', circle_page.text)[0])
    assert f"{HOSTILE} Ana paid 90.00 EUR 30.00 EUR your share" in text_of(chat)
    for path in ("/", "/private", "/search?q=onerror", "/activity"):
        assert "<img src=x" not in bea.get(path).text, path


def test_one_form_can_send_several_bills(street: Friends, trip: str) -> None:
    """The outbox sends what was typed into one page while its phone was offline."""
    ana, bea, cy = street
    form = ana.get(f"{expenses_path(trip)}/add")
    submit(ana, form, "Save", amount="10", **{field("to", cy): None})
    weights = {field("weight", ana): "", field("weight", bea): "1", field("weight", cy): "0,5"}
    submit(ana, form, "Save", amount="30", split="shares", **weights)
    exact = {field("amount", ana): "3,000", field("amount", cy): "800", "split": "amounts"}
    submit(ana, form, "Save", amount="¥3,800", currency="JPY", payer=segment_of(bea.id), **exact)
    assert balances(cy, trip) == {ana.id: 35, bea.id: -25, cy.id: -10}
    assert balances(cy, trip, "JPY") == {ana.id: -3000, bea.id: 3800, cy.id: -800}
    overview = text_of(ana.get(expenses_path(trip)))
    for text in ("You get back 35.00 EUR", "You owe Bea 3,000 JPY", "Bea paid 3,800 JPY"):
        assert text in overview
    chat = re.findall(r'href="(/groups/[\w-]+)', cy.get(f"/circles/{segment_of(trip)}").text)[0]
    assert "Bea paid 3,800 JPY" in text_of(cy.get(chat))


def test_a_refused_form_keeps_what_was_typed(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    form = ana.get(f"{expenses_path(trip)}/add")
    nobody = {field("to", peer): None for peer in street}
    assert "Choose who shares" in submit(ana, form, "Save", amount="5", **nobody).text
    exact = {field("amount", bea): "80", "split": "amounts"}
    refused = submit(ana, form, "Save", amount="86", note="Dinner", **exact)
    assert "6.00 EUR is missing" in refusal_of(refused)
    submit(ana, refused, "Save", **{field("amount", ana): "6"})
    assert [(bill.note, bill.change) for bill in bea.call(ListBills(trip))] == [("Dinner", -80)]

    question = submit(
        bea, bea.get(f"{expenses_path(trip)}/add"), "Save", amount="86", payer=segment_of(ana.id)
    )
    assert "Show “Dinner”" in refusal_of(question)
    assert len(bea.call(ListBills(trip))) == 1
    for _tap in range(2):
        submit(bea, question, "Save a second bill")
    assert len(bea.call(ListBills(trip))) == 2


@pytest.mark.parametrize("split", ["people", "weights", "amounts"])
def test_saving_an_untouched_bill_changes_nothing(street: Friends, trip: str, split: str) -> None:
    ana, bea, cy = street
    shares = {
        "people": [bea.id, cy.id],
        "weights": {ana.id: 2, cy.id: 1},
        "amounts": {bea.id: "1000", cy.id: "234.50"},
    }
    bill = ana.call(CreateBill(trip, "-1234.50 EUR", "Deposit", **{split: shares[split]}))
    before = written(ana)
    page = submit(ana, ana.get(f"{expense_path(str(bill.key))}/edit"), "Save")
    assert "You got a refund 1,234.50 EUR" in text_of(page)
    assert written(ana) == before


def test_the_page_of_a_bill_edits_objects_and_deletes(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    path = expense_path(str(ana.call(CreateBill(trip, "900 EUR", "Canoes")).key))
    assert not re.search(">(Edit|Delete)<", bea.get(path).text)
    objected = submit(bea, follow(bea, bea.get(path), "Object"), "Object", note="It was 90")
    assert "You object. That share does not count. It was 90" in text_of(objected)
    assert "Canoes disputed" in text_of(cy.get(expenses_path(trip)))
    assert "Ana paid 900.00 does not count" in text_of(bea.get(expenses_path(trip)))

    stale_form = follow(ana, ana.get(path), "Edit")
    assert "Bea objects. An objection stays" in text_of(stale_form)
    ana.call(EditBill(str(bea.call(ListBills(trip))[0].key), note="Kayaks"))
    warned = submit(ana, stale_form, "Save", amount="90")
    assert "changed meanwhile" in refusal_of(warned)
    edited = text_of(submit(ana, warned, "Save"))
    assert "Bea objects." in edited
    assert re.search("History You changed it .* 90.00 EUR .* You entered it .* 900.00 EUR", edited)
    history = edited.partition("History")[2]
    assert (history.count("900.00"), history.count("300.00"), history.count("Today")) == (1, 3, 1)
    submit(bea, objected, "Take the objection back")
    assert balances(cy, trip) == {ana.id: 60, bea.id: -30, cy.id: -30}

    deleted = submit(ana, ana.get(path), "Delete")
    assert "This is deleted" in text_of(cy.get(path))
    assert balances(cy, trip) == {}
    listed = follow(cy, cy.get(expenses_path(trip)), "Deleted bills")
    assert "Canoes Ana paid 90.00 EUR" in text_of(listed)
    submit(ana, deleted, "Bring it back")
    assert balances(cy, trip)[ana.id] == 60


def test_a_typing_error_does_not_hide_a_change_meanwhile(street: Friends, trip: str) -> None:
    ana = street[0]
    key = str(ana.call(CreateBill(trip, "900 EUR", "Canoes")).key)
    stale_form = ana.get(f"{expense_path(key)}/edit")
    ana.call(EditBill(key, note="Kayaks"))
    mistyped = submit(ana, stale_form, "Save", amount="0")
    assert "cannot be zero" in refusal_of(mistyped)
    warned = submit(ana, mistyped, "Save", amount="90")
    assert "changed meanwhile" in refusal_of(warned)
    submit(ana, warned, "Save")
    assert ana.call(ListBills(trip))[0].total == 90


def test_settling_up_with_somebody_who_has_left(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    ana.call(CreateBill(trip, "57 EUR", "Cabin", people=[bea.id]))
    bea.call(CreateBill(trip, "12 EUR", "Taxi", people=[cy.id]))
    stale_form = bea.get(f"{expenses_path(trip)}/add")
    cy.call(circles.Leave(trip))
    until(lambda: cy.id not in bea.call(circles.GetCircle(trip)).members)
    refused = submit(bea, stale_form, "Save", amount="9")
    assert f'name="{field("to", cy)}"' in refusal_of(refused)
    assert "You owe 45.00 EUR" in text_of(bea.get(f"/circles/{segment_of(trip)}"))
    overview = bea.get(expenses_path(trip))
    assert "You owe Ana 45.00 EUR" in text_of(overview)
    assert "Cy pays Ana Cy has left 12.00" in text_of(bea.get(f"{expenses_path(trip)}/settle"))
    assert "You owe 12.00 EUR" in text_of(cy.get(f"/circles/{segment_of(trip)}"))

    plan = follow(bea, overview, "Settle up")
    plan = submit(bea, follow(bea, plan, "Other amount"), "Save", amount="20")
    assert "You pay 25.00 EUR to Ana" in text_of(plan)
    plan_of_ana = ana.get(f"{expenses_path(trip)}/settle")
    for _tap in range(2):
        submit(bea, plan, "I have paid")
    submit(ana, plan_of_ana, "Received")
    assert balances(ana, trip) == {ana.id: 12, cy.id: -12}
    overview = ana.get(expenses_path(trip))
    assert "Cy, who has left, owes you 12.00 EUR" in text_of(overview)
    plan = follow(ana, overview, "Settle up")
    assert "Everybody is even" in text_of(submit(ana, follow(ana, plan, "Forgive"), "Save"))
    assert "Ana forgave Cy 12.00" in text_of(bea.get(expenses_path(trip)))


def test_a_leaver_objects_only_as_themselves(street: Friends, trip: str) -> None:
    ana, _bea, cy = street
    path = expense_path(str(ana.call(CreateBill(trip, "9 EUR")).key))
    cy.call(circles.Leave(trip))
    until(lambda: cy.id not in ana.call(circles.GetCircle(trip)).members)
    assert re.findall(">(Object[^<]*)<", cy.get(path).text) == ["Object"]
    assert "Object for them" in ana.get(path).text


def test_home_keeps_a_leavers_balance_without_the_public_network() -> None:
    with friends(2) as (ana, bea):
        trip = found_circle(ana, bea, name="Lake", is_private=True)
        bea.post("/settings/public-network", {"on": "no"})
        bea.call(CreateBill(trip, "70 EUR", people=[ana.id]))
        assert text_of(bea.get("/")).count("You get back 70.00 EUR") == 1
        bea.call(circles.Leave(trip))
        assert re.search("Expenses · .?Lake.? You get back 70.00 EUR", text_of(bea.get("/")))


def test_an_equal_payment_asks_and_then_counts_once(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    ana.call(PayBack(trip, payer=bea.id, amount="5 EUR"))
    form = bea.get(f"{expenses_path(trip)}/pay")
    question = submit(bea, form, "Save", amount="5", person=segment_of(ana.id))
    assert "An equal payment is entered already" in refusal_of(question)
    for _tap in range(2):
        submit(bea, question, "Save a second payment")
    assert balances(ana, trip) == {ana.id: -10, bea.id: 10}


def test_a_payment_of_more_than_is_due_asks_once(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    ana.call(CreateBill(trip, "57.22 EUR", people=[bea.id]))
    form = bea.get(f"{expenses_path(trip)}/pay")
    question = submit(bea, form, "Save", amount="5722", person=segment_of(ana.id))
    assert "Only 57.22 EUR is due" in refusal_of(question)
    question = submit(bea, question, "Save anyway", amount="60.22")
    assert "Only 57.22 EUR is due" in refusal_of(question)
    for _tap in range(2):
        submit(bea, question, "Save anyway")
    assert balances(ana, trip) == {ana.id: -3, bea.id: 3}


def test_a_settled_card_keeps_its_place_and_can_be_undone(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    ana.call(CreateBill(trip, "30 EUR"))
    plan = submit(ana, ana.get(f"{expenses_path(trip)}/settle"), "Received")
    assert re.search("from Bea Done Undo.* from Cy Received", text_of(plan))
    (payment,) = (bill for bill in ana.call(ListBills(trip)) if bill.payee)
    assert re.findall(">(Delete|Object)<", ana.get(expense_path(str(payment.key))).text) == [
        "Delete"
    ]
    cy.call(PayBack(trip, payee=ana.id))
    plan = submit(ana, plan, "Undo")
    assert re.search("from Bea Received.* from Cy Done Details", text_of(plan))
    assert balances(cy, trip) == {ana.id: 10, bea.id: -10}


def test_the_overview_lists_older_bills_on_further_pages(street: Friends, trip: str) -> None:
    ana = street[0]
    for day in range(1, 32):
        ana.call(CreateBill(trip, "3 EUR", f"Day {day}.", date=f"2024-01-{day:02}"))
    first_page = ana.get(expenses_path(trip))
    assert "Day 31." in first_page.text
    assert "Day 1." not in first_page.text
    assert re.findall(r"Day \d+\.", follow(ana, first_page, "Older bills").text) == ["Day 1."]


def test_a_card_in_search_results_names_a_payer_who_did_not_enter_it(
    street: Friends, trip: str
) -> None:
    ana, bea, cy = street
    bea.call(CreateBill(trip, "30 EUR", "Kayaks", payer=cy.id))
    assert "Cy paid 30.00 EUR" in text_of(ana.get("/search?q=Kayaks"))
