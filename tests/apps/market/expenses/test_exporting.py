"""Expenses in ``market.jsonld`` and ``expenses.csv``, read as another program would read them."""

import csv
import io
import json
from collections import Counter
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest
from circle_scenes import found_circle, refused, until
from expense_scenes import balances, friends
from rdflib import RDF, Graph, Literal, Namespace

from lichen.apps.circles import api as circles
from lichen.apps.market.accounts.api import ExactAmount
from lichen.apps.market.expenses.api import (
    CreateBill,
    DisputeBill,
    EditBill,
    GetSettlement,
    PayBack,
    RemoveBill,
)
from lichen.apps.market.export.api import ExportMarket
from lichen.feed.circles import encode_entry
from lichen.feed.identity import generate_identity
from lichen.feed.uris import to_uri
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning:rdflib")
VF = Namespace("https://w3id.org/valueflows/ont/vf#")
TERMS = Path(__file__).parents[1] / "vocabulary" / "terms.txt"
SILENT = generate_identity(bytes(32)).id
"""A member whose program has never said that it can show expenses."""
Friends = list[RunningPeer]


@pytest.fixture(scope="module")
def street() -> Iterator[Friends]:
    with friends(3) as running:
        yield running


@pytest.fixture
def trip(street: Friends) -> str:
    return found_circle(*street, is_private=True)


def enter(peer: RunningPeer, circle: str, amount: str, note: str = "Tea", **more: Any) -> Any:
    return peer.call(CreateBill(circle, amount, note, **more)).key


def rows_of(peer: RunningPeer, circle: str = "") -> list[dict[str, str]]:
    text = "".join(peer.call(ExportMarket("expenses", circle=circle)))
    return [*csv.DictReader(io.StringIO(text.removeprefix("\ufeff")))]


def nodes_of(peer: RunningPeer, circle: str, kind: str) -> list[Any]:
    nodes = json.loads("".join(peer.call(ExportMarket("all"))))["@graph"]
    ids = [node["@id"] for node in nodes]
    assert len(set(ids)) == len(ids)
    return [n for n in nodes if n["@type"] == kind and n["@id"].startswith(f"{to_uri(circle)}#")]


def quantity_of(measure: Any) -> tuple[str, Decimal]:
    return measure["hasUnit"].removeprefix("_:"), Decimal(measure["hasNumericalValue"])


def assert_sums(peer: RunningPeer, circle: str, expected: dict[tuple[str, str], int]) -> None:
    """Add up the rows and the events, and read the resources: each must give these balances."""
    from_rows = Counter[Any]()
    from_events = Counter[Any]()
    stated = Counter[Any]()
    for row in rows_of(peer, circle):
        from_rows[row["unit"], row["person_id"]] += Decimal(row["change"])
    resources = {node["@id"]: node for node in nodes_of(peer, circle, "EconomicResource")}
    for event in nodes_of(peer, circle, "EconomicEvent"):
        unit, value = quantity_of(event["resourceQuantity"])
        assert (event["action"], value > 0) == ("transfer", True)
        for role, link, sign in (
            ("provider", "resourceInventoriedAs", -1),
            ("receiver", "toResourceInventoriedAs", 1),
        ):
            resource = resources[event[link]]
            assert resource["primaryAccountable"] == event[role]
            assert resource["conformsTo"] == event["resourceConformsTo"]
            from_events[unit, event[role]] += sign * value
    for resource in resources.values():
        if "accountingQuantity" in resource:
            unit, value = quantity_of(resource["accountingQuantity"])
            stated[unit, resource["primaryAccountable"]] += value
    by_uri = Counter({(unit, to_uri(feed)): value for (unit, feed), value in expected.items()})
    assert from_rows == from_events == stated == by_uri


def test_rows_and_events_add_up_to_the_balances_and_then_to_zero(
    street: Friends, trip: str
) -> None:
    ana, bea, cy = street
    enter(ana, trip, "90 EUR", "Dinner")
    cy.call(DisputeBill(enter(bea, trip, "30 EUR", "Wine")))
    cy.call(RemoveBill(enter(cy, trip, "500 EUR", "Mistake")))
    enter(ana, trip, "-6 EUR", "Deposit")
    enter(cy, trip, "3000 JPY", "Gift", weights={ana.id: 1, bea.id: 2})
    bea.call(PayBack(trip, payee=ana.id, amount="5 EUR"))
    ana.call(PayBack(trip, payer=cy.id, amount="1 EUR", forgive=True))
    minutes = ana._service.peer_for("market").circles.get(trip)
    ana.publish(
        encode_entry(minutes.id, minutes.last, {"add": [SILENT]}) | {"recps": [minutes.group]}
    )
    until(lambda: ana.call(circles.GetCircle(trip)).member_count == 4)
    enter(ana, trip, "8 EUR", "Bus", people=[bea.id, SILENT])

    euros = {("EUR", ana.id): 44, ("EUR", bea.id): -17, ("EUR", cy.id): -27}
    yen = {("JPY", ana.id): -1000, ("JPY", bea.id): -2000, ("JPY", cy.id): 3000}
    assert_sums(bea, trip, euros | yen)
    rows = rows_of(bea, trip)
    uncounted = {
        (row["note"], row["state"], row["share"], row["change"])
        for row in rows
        if row["state"] not in ("own", "counted")
    }
    assert uncounted == {("Wine", "disputed", "10", "0"), ("Bus", "waiting", "4", "0")}
    assert {(row["kind"], row["person"], row["paid"]) for row in rows if row["paid"] != "0"} == {
        ("bill", "Ana", "90"),
        ("bill", "Bea", "30"),
        ("refund", "Ana", "-6"),
        ("bill", "Cy", "3000"),
        ("payment", "Bea", "5"),
        ("waiver", "Cy", "1"),
        ("bill", "Ana", "8"),
    }
    assert Counter(event["note"] for event in nodes_of(bea, trip, "EconomicEvent")) == {
        "A share of a bill": 6,
        "A share of a refund": 2,
        "A repayment": 1,
        "A forgiven debt": 1,
    }

    by_id = {peer.id: peer for peer in street}
    for plan in ana.call(GetSettlement(trip)).currencies:
        for payment in plan.payments:
            amount = ExactAmount(str(payment.amount), plan.unit)
            by_id[payment.payer].call(PayBack(trip, payee=payment.payee, amount=amount))
    assert_sums(cy, trip, {})


def test_only_checked_terms_are_used_and_every_link_has_its_node(
    street: Friends, trip: str
) -> None:
    ana, bea, _cy = street
    enter(ana, trip, "10 EUR")
    bea.call(PayBack(trip, payee=ana.id))
    graph = Graph().parse(data="".join(ana.call(ExportMarket("all"))), format="json-ld")
    uses = set()
    for subject, term, value in graph:
        if isinstance(value, Literal):
            assert not value.ill_typed
            target = value.datatype.fragment if value.datatype else "string"
        else:
            target = graph.value(value, RDF.type) or value
        if term != RDF.type:
            uses.add(f"{graph.value(subject, RDF.type)} {term} {target}".replace(VF, ""))
    assert "Agreement realizes EconomicEvent" in uses
    assert uses <= {line.rsplit(" ", 2)[0] for line in TERMS.read_text().splitlines()}


def test_ids_survive_edits_and_a_new_key_and_differ_by_circle(street: Friends, trip: str) -> None:
    ana, old, new = street
    other = found_circle(*street, is_private=True)

    def ids(circle: str) -> set[str]:
        agreements = nodes_of(ana, circle, "Agreement")
        events = {node["@id"] for node in nodes_of(ana, circle, "EconomicEvent")}
        assert events == {link["@id"] for node in agreements for link in node["realizes"]}
        assert {node["@id"] for node in agreements} == {r["bill_id"] for r in rows_of(ana, circle)}
        return events

    bill = enter(ana, trip, "20 EUR", people=[ana.id, old.id], id="same")
    enter(ana, other, "20 EUR", people=[ana.id, old.id], id="same")
    enter(old, trip, "6 EUR", people=[ana.id])
    before = ids(trip)
    assert (len(before), before & ids(other)) == (2, set())

    ana.call(circles.Replace(trip, new.id, old.id))
    until(lambda: new.id in balances(ana, trip))
    assert_sums(ana, trip, {("EUR", ana.id): 4, ("EUR", new.id): -4})
    ana.call(EditBill(bill, "50 CHF", "Lunch", date="yesterday", people=[ana.id, new.id]))
    assert ids(trip) == before
    francs = {("CHF", ana.id): 25, ("CHF", new.id): -25}
    assert_sums(ana, trip, {("EUR", ana.id): -6, ("EUR", new.id): 6} | francs)


def test_the_table_keeps_the_order_of_entry_and_tells_namesakes_apart() -> None:
    with friends(2) as (ana, bea):
        bea.call("social.introduce", "Ana")
        trip = found_circle(ana, bea, is_private=True)
        for number, note in enumerate("abcdef", start=1):
            enter(ana, trip, f"{number} EUR", note, people=[ana.id])
        enter(ana, trip, "7 EUR", "g", payer=bea.id, people=[bea.id])
        rows = rows_of(ana, trip)
        assert "".join(row["note"] for row in rows) == "gfedcba"
        assert len({row["person"] for row in rows}) == 2


def test_a_member_without_a_public_name_has_that_of_the_circle() -> None:
    with peers(2) as (ana, bea):
        trip = found_circle(ana, bea, is_private=True)
        bea.call("circles.setProfile", {"circle": trip, "name": "Hedy"})
        enter(ana, trip, "8 EUR")
        nodes = json.loads("".join(ana.call(ExportMarket("all"))))["@graph"]
        names = {node["@id"]: node.get("name") for node in nodes if node["@type"] == "Person"}
        assert names == {to_uri(ana.id): None, to_uri(bea.id): "Hedy"}


def test_the_table_of_one_circle_or_of_all(street: Friends, trip: str) -> None:
    ana, bea, _cy = street
    entries = ana.call(ExportMarket("entries"))
    other = found_circle(ana, name="=Flat", is_private=True)
    enter(ana, other, "1 EUR")
    enter(ana, trip, "2.50 EUR", "=1+1", people=[bea.id], date="2026-05-17")
    assert {"'=Flat", "Mill Lane"} <= {row["circle"] for row in rows_of(ana)}
    assert ana.call(ExportMarket("entries")) == entries

    download = ana.get(f"/market/circles/{segment_of(trip)}/expenses.csv").text
    assert [line.partition(',"ssb:')[0] for line in download.splitlines()[1:]] == [
        '2026-05-17,"Mill Lane","bill","\'=1+1","Ana","Ana",2.5,0,2.5,"EUR","own"',
        '2026-05-17,"Mill Lane","bill","\'=1+1","Ana","Bea",0,2.5,-2.5,"EUR","counted"',
    ]
    assert ";0;2,5;-2,5;" in "".join(ana.call(ExportMarket("expenses", "", "de", trip)))
    printed = ana.run("market", "export", "expenses", "--circle", trip).stdout
    assert printed.splitlines() == download.splitlines()
    assert ana.get("/market/circles/nowhere/expenses.csv").status == 404
    with refused("Only expenses can be exported for one circle"):
        ana.call(ExportMarket("entries", circle=trip))
    with refused("Only a private circle"):
        rows_of(ana, found_circle(ana))
