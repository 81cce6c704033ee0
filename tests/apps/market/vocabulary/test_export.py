"""The exports of a peer with a loan, a sale, a request, an account and a bill."""

import csv
import io
import json
import os
import subprocess
import sys
from base64 import b64encode
from contextlib import suppress
from datetime import date
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest
from commanding import run_command
from rdflib import RDF, Graph, Literal, Namespace, URIRef

from lichen.api.client import OfflineClient
from lichen.api.tokens import create_token
from lichen.apps.market.accounts.content import (
    encode_account,
    encode_answer,
    encode_bill,
    encode_entry,
    encode_limit,
)
from lichen.apps.market.amounts import Amount
from lichen.apps.market.deals.content import DealTerms, encode_accept, encode_step
from lichen.apps.market.export.formats import encode_row
from lichen.apps.market.offers import content as offers
from lichen.feed.boxes.private_box import box1
from lichen.feed.refs import blob_id_from_bytes
from lichen.feed.uris import to_uri
from lichen.node.errors import ApiError
from lichen.words import words_for

VF = Namespace("https://w3id.org/valueflows/ont/vf#")
TERMS = Path(__file__).with_name("terms.txt")
FILES = ("entries.csv", "deals.csv", "expenses.csv", "due.ics", "market.jsonld")
TITLE = "=Ladder; groß, " + "ü" * 60
PRICE = Amount(Decimal("2.5"), "h")


async def trade(site: Any, other: Any, *, has_bills: bool = False) -> None:
    peer = site.service.peer_for("market")
    pair = [site.own, other.id]

    async def mine(content: Any) -> Any:
        return (await peer.private.publish(content, pair)).key

    def theirs(content: Any) -> Any:
        keys = {name: os.urandom(32) for name in ("one_time_secret", "body_key")}
        box = box1(json.dumps({**content, "recps": pair}).encode(), pair, nonce=bytes(24), **keys)
        return other.add(f"{b64encode(box).decode()}.box", 1e30).key  # an impossible timestamp

    other.write(type="about", about=other.id, name="Neighbour")
    image = blob_id_from_bytes(bytes(32))
    full = offers.OfferTerms(
        "have", TITLE, "lend", "tools", "\x9b", "North", image, None, PRICE, 10**12
    )
    need = offers.OfferTerms("need", "Weeding", "help")
    offer, _ = await peer.publish(
        [offers.encode_offer(listing, 2 * 10**12) for listing in (full, need)]
    )
    for mode in ("help", "lend", "give"):
        terms = DealTerms(offer.key, *pair, TITLE, mode, "salt", price=PRICE, due=date(2031, 5, 17))
        deal = theirs(encode_accept(terms))
        theirs(encode_step("receipt", deal))
        for act in () if mode == "help" else ("agree", "handover"):
            await mine(encode_step(act, deal))
    account = await mine(encode_account("h", Decimal(10)))
    theirs(encode_limit(account, "h", Decimal(10)))
    paid = theirs(encode_entry(account, "h", *pair[::-1], PRICE.value, note="=1+1", deal=deal))
    await mine(encode_answer(account, "h", paid, True))
    less = await mine(encode_entry(account, "h", *pair, Decimal(1), corrects=paid))
    theirs(encode_answer(account, "h", less, True))
    theirs(encode_entry(account, "h", *pair, Decimal(7), note="a\u202eb\x9b"))
    for name in ("Dinner", "Unconfirmed") if has_bills else ():
        bill = encode_bill(name, Decimal(6), 2)
        share = theirs(encode_entry(account, "h", *pair, Decimal(3), note=name, bill=bill))
        await mine(encode_answer(account, "h", share, name == "Dinner"))
    await site.receive(other)


def terms_in(graph: Graph) -> list[str]:
    """Return each use of a property: class, property, kind of value, least and most values."""
    uses = set()
    for subject, term, value in graph:
        if term != RDF.type:
            kind = graph.value(subject, RDF.type)
            counts = [
                len([*graph.objects(instance, term)]) for instance in graph.subjects(RDF.type, kind)
            ]
            if isinstance(value, Literal):
                assert not value.ill_typed
                target = value.datatype.fragment if value.datatype else "string"
            else:
                target = graph.value(value, RDF.type) or value
            uses.add(f"{kind} {term} {target} {min(counts)} {max(counts)}".replace(VF, ""))
    return sorted(uses)


@pytest.mark.filterwarnings("ignore::DeprecationWarning:rdflib")
def test_json_ld_has_the_checked_terms_and_only_what_both_signed(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        await trade(site, writer(1), has_bills=True)
        lane = (await site.call("circles.create", {"name": "Lane", "private": True}))["id"]
        await site.call("market.accounts.propose", {"circle": lane, "limit": "9 EUR"})
        text = (await site.get("/market/export/market.jsonld")).text
        assert r'"note":"\u009b"' in text
        graph = Graph().parse(data=text, format="json-ld")
        assert terms_in(graph) == TERMS.read_text().splitlines(), "see SOURCE.md"
        assert len([*graph.subjects(RDF.type, VF.Agreement)]) == 3
        dinner = graph.value(predicate=VF.name, object=Literal("Dinner"))
        amount = VF.realizes / VF.resourceQuantity / VF.hasNumericalValue
        assert graph.value(dinner, amount).value == 3
        circle = URIRef(to_uri(lane))
        assert (circle, RDF.type, VF.Organization) in graph
        member = ~VF.primaryAccountable / VF.contains / VF.primaryAccountable
        assert graph.value(circle, member) == URIRef(to_uri(site.own))
        events = graph.subjects(RDF.type, VF.EconomicEvent)
        values = [
            graph.value(event, VF.resourceQuantity / VF.hasNumericalValue) for event in events
        ]
        assert sorted(map(str, values)) == ["-1", "1", "1", "2.5", "3"]
        balance = ~VF.primaryAccountable / VF.accountingQuantity / VF.hasNumericalValue
        balances = {literal.value for literal in graph.objects(URIRef(to_uri(site.own)), balance)}
        assert balances == {0, Decimal("-1.5")}

    visit(scene)


def test_tables_and_calendar_are_downloaded_with_a_session_only(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        async def rows(file: str) -> list[dict[str, str]]:
            data = (await site.get(f"/market/export/{file}")).content
            return list(csv.DictReader(io.StringIO(data.decode("utf-8-sig"))))

        assert await rows("entries.csv") == []
        assert (await site.get("/market/export/market.jsonld")).json()["@graph"] == []
        await trade(site, writer(1))
        entries = {row["my_change"]: row for row in await rows("entries.csv")}
        assert (entries["2.5"]["payer"], entries["2.5"]["note"]) == ("Neighbour", "'=1+1")
        assert (entries["-1"]["corrects"], entries[""]["state"]) == (
            entries["2.5"]["id"],
            "claimed",
        )
        assert {row["state"] for row in await rows("deals.csv")} == {"asked", "lent", "done"}

        calendar = await site.get("/market/export/due.ics")
        assert "no-store" in calendar.headers["cache-control"]
        assert max(map(len, calendar.content.split(b"\r\n"))) <= 75
        text = calendar.text.replace("\r\n ", "")
        assert text.count("DTSTART;VALUE=DATE:20310517") == 1
        assert rf"SUMMARY:Due: =Ladder\; groß\, {'ü' * 60}\, from Neighbour to" in text

        client = OfflineClient(site.service)
        assert [piece async for piece in client.source("market.export", {"what": "due"})] == [
            calendar.text
        ]
        for wrong in ({}, {"what": "entries", "account": "x"}, {"what": "due", "account": "x"}):
            with pytest.raises(ApiError):
                await anext(client.source("market.export", wrong))
        page = (await site.get("/market/export")).text
        site.browser.cookies.clear()
        token, _ = await create_token(site.service.store.local, "public", 0, ["read"])
        public = {"authorization": f"Bearer {token}"}
        for file in FILES:
            assert f'href="/market/export/{file}"' in page
            assert (await site.get(f"/market/export/{file}")).is_client_error
            assert (await site.get(f"/market/export/{file}", public)).is_client_error

    visit(scene)


def test_a_terminal_gets_no_direction_characters(visit: Any, writer: Any, tmp_path: Path) -> None:
    visit(lambda site: trade(site, writer(1)))
    assert "a\u202eb" in run_command(tmp_path / "site", "market", "export", "entries").stdout
    screen, terminal = os.openpty()
    command = [sys.executable, "-m", "lichen", "market", "export", "entries"]
    with subprocess.Popen([*command, "--home", str(tmp_path / "site")], stdout=terminal):
        os.close(terminal)
        output = b""
        with os.fdopen(screen, "rb", buffering=0) as lines, suppress(OSError):  # it has ended
            while piece := lines.read(4096):
                output += piece
    assert rb"a\u202eb" in output
    assert "\u202e" not in output.decode()


def test_text_stays_text_and_numbers_stay_numbers() -> None:
    english = words_for("en")
    german = words_for("de")
    for text in ("=A1", "+49 30", "-x", "@SUM(1)", " =1", "\uff1d1", "007", "3/4", "May 1", "true"):
        assert encode_row([text], english) == f'"\'{text}"\r\n'
    cells = ['a "b"\r\nc;=1', Decimal("-1.50"), None, date(2031, 5, 17)]
    assert encode_row(cells, english) == '"a ""b"" c;\'=1",-1.5,,2031-05-17\r\n'
    assert encode_row(cells[1:], german) == "-1,5;;2031-05-17\r\n"
