"""``lichen market bill`` and the import, against real peers."""

import asyncio
import base64
import gzip
import json
import random
import re
import subprocess
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest
from circle_scenes import found_circle, refused, until
from commanding import run_command
from expense_scenes import balances, before_the_update, friends, written

from lichen.apps.circles import api as circles
from lichen.apps.market.accounts.rules import Gap
from lichen.apps.market.expenses import api, importer, queries, signing, wording
from lichen.apps.market.expenses.ledger import Ledger
from lichen.apps.market.expenses.member_names import match_columns
from lichen.cli.output import Output
from lichen.sdk import FeedId
from lichen.sdk.cli import Exit
from lichen.sdk.testing import RunningPeer, peers

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Friends = list[RunningPeer]
TRIP = Path(__file__).parent / "exports" / "trip.csv"
DINNER = "2027-01-03,Dinner,Dining out,90.00,EUR,60.00,-30.00,-30.00"
TAXI = "2027-01-04,Taxi,Taxi,20.00,EUR,-10.00,10.00,0.00"
OTHER_TAXI = "2027-01-04,Taxi,Taxi,20.00,EUR,0.00,10.00,-10.00"
REPAYMENT = "2027-01-05,Cy paid Ana,Payment,25.00,EUR,-25.00,0.00,25.00"


@pytest.fixture(scope="module")
def street() -> Iterator[Friends]:
    with friends(3) as running:
        yield running


@pytest.fixture
def strangers() -> Iterator[Friends]:
    """Peers for one test, since a name that is given in a circle is used in others too."""
    with friends(3) as running:
        yield running


@pytest.fixture
def trip(street: Friends) -> str:
    return found_circle(*street, is_private=True)


def bill(
    peer: RunningPeer, *arguments: str, code: int = 0, answers: str | None = None
) -> subprocess.CompletedProcess[str]:
    """Run a command over the peer's socket; with ``answers``, as if at a terminal."""
    home = peer._service.home.directory
    with pytest.MonkeyPatch.context() as patch:
        if answers is not None:
            typed = iter(answers.splitlines())
            patch.setattr(Output, "can_ask", lambda _out: True)
            patch.setattr(Output, "ask", lambda _out, _prompt: next(typed))
            patch.setattr(Output, "confirm", lambda _out, _prompt: next(typed) == "y")
        ended = peer._network.step(
            lambda: asyncio.to_thread(run_command, home, "market", "bill", *arguments)
        )
    assert ended.returncode == code, ended.stderr
    return ended


def result_of(peer: RunningPeer, *arguments: str) -> Any:
    return json.loads(bill(peer, *arguments, "--json").stdout)


def export_of(*rows: str, names: str = "Ana,Bea,Cy") -> str:
    changes = [map(Decimal, row.split(",")[5:]) for row in rows]
    totals = ",".join(str(sum(column)) for column in zip(*changes, strict=True))
    header = f"Date,Description,Category,Cost,Currency,{names}"
    return "\n".join([header, *rows, f",Total balance,,,EUR,{totals}"])


def saved(folder: Path, text: str, encoding: str = "utf-8") -> str:
    path = folder / "export.csv"
    path.write_text(text, encoding)
    return str(path)


def leave(peer: RunningPeer, circle: str, witness: RunningPeer) -> None:
    peer.call(circles.Leave(circle))
    until(lambda: peer.id not in witness.call(circles.GetCircle(circle)).members)


@pytest.mark.main_path("market")
def test_bills_are_split_listed_and_settled(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    here = ("--circle", trip)
    bill(ana, "create", "90 EUR", "Dinner\x1b[2J", *here)
    bill(ana, "create", "30", "Taxi", "me", "cy", "--paid-by", "Bea", "--date", "yesterday", *here)
    bill(ana, "create", "12", "Cabin", "--share", "me=0.5", "--share", f"{bea.id}=1", *here)
    bill(ana, "create", "5", "Tea", "--amount", "Bea=3.50", "--amount", "Cy=1.50", *here)
    bill(ana, "create", "-9", "Deposit", *here)
    assert balances(cy, trip) == {ana.id: 52, bea.id: Decimal("-8.5"), cy.id: Decimal("-43.5")}
    assert result_of(ana, "create", "-3 chf", "x", "--dry-run", *here)["unit"] == "CHF"

    listed = bill(cy, "list", "-n", "4", *here)
    assert len(listed.stdout.splitlines()) == 5
    assert "\x1b" not in listed.stdout
    assert "--offset 4" in listed.stderr
    plan = bill(cy, "settle", *here).stdout.splitlines()
    assert plan[0].startswith("You pay 43.50 EUR to Ana (")
    assert "pays 8.50 EUR to Ana" in plan[2]
    bill(cy, "pay", "Ana", *here)
    bill(ana, "pay", "Bea", "5 EUR", "--received", *here)
    assert result_of(ana, "pay", "Bea", "--forgive", *here)["kind"] == "waiver"
    assert bill(bea, "settle", *here).stdout == "Nobody owes anything.\n"


def test_the_short_id_of_a_list_works_in_other_commands(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    bill(bea, "create", "90 EUR", "Dinner", "--paid-by", "Ana", "--circle", trip)
    short = bill(ana, "list", "--circle", trip).stdout.splitlines()[1].split()[0]
    with bea.offline():
        bill(bea, "edit", short, "--total", "33")
        bill(ana, "edit", short, "--total", "60", "--note", "Lunch")
    bill(cy, "dispute", short, "Not there")
    output = bill(bea, "show", short).stdout
    for part in ("Lunch", "20.00 EUR · disputed", "Not there", "lost:", "33.00 EUR"):
        assert part in output
    bill(cy, "dispute", short, "--take-back")
    assert "--total" in bill(ana, "edit", short, "--amount", "70", code=2).stderr
    bill(bea, "remove", short, code=6)
    bill(ana, "remove", short)
    assert balances(ana, trip) == {}
    bill(ana, "edit", short)
    assert balances(ana, trip) == {ana.id: 40, bea.id: -20, cy.id: -20}


@pytest.mark.parametrize("command", [("create", "9 EUR", "Tea"), ("pay", "Bea", "9 EUR")])
def test_a_duplicate_needs_a_yes_or_a_flag(street: Friends, trip: str, command: Any) -> None:
    ana = street[0]
    arguments = (*command, "--circle", trip)
    bill(ana, *arguments)
    before = written(ana)
    assert "--allow-duplicate" in bill(ana, *arguments, code=6).stderr
    assert "entered already" in bill(ana, *arguments, "--dry-run").stderr
    assert "Error" not in bill(ana, *arguments, answers="n", code=6).stderr
    assert written(ana) == before
    bill(ana, *arguments, answers="y")
    bill(ana, *arguments, "--allow-duplicate")
    assert len(ana.call(api.ListBills(trip))) == 3


def test_paying_asks_about_too_much_and_shows_the_rest(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    here = ("--circle", trip)
    key = result_of(ana, "create", "150", "EUR", "Beer", *here)["key"]
    refused = bill(bea, "pay", "Ana", "5000 EUR", *here, answers="n", code=6)
    assert "only 50.00 EUR is due" in refused.stderr
    paid = bill(bea, "pay", "Ana", "20", "eur", *here, answers="")
    assert paid.stdout.splitlines()[-1].startswith("You pay 30.00 EUR to Ana")
    bill(bea, "pay", "Ana", "1", "200", *here, code=2)
    bill(ana, "pay", "Bea", "--forgive", *here)
    assert "Nothing is due in EUR" in bill(bea, "pay", "Ana", "12 EUR", "--dry-run", *here).stderr
    bill(cy, "dispute", key)
    _header, waiver, _payment, beer = bill(bea, "list", *here).stdout.splitlines()
    assert re.search(r"30.00 EUR +- .* Ana .* forgave Bea", waiver)
    assert re.search(r"-50.00 EUR +\[disputed\] Beer", beer)


def test_a_currency_after_a_bare_number_is_no_note(street: Friends, trip: str) -> None:
    def entered(*args: str) -> tuple[str, str]:
        draft = result_of(street[0], "create", *args, "--dry-run", "--circle", trip)
        return draft["unit"], draft["note"]

    bill(street[0], "create", "20", "€", "Tea", "--circle", trip)
    assert entered("20", "JPY", "Bea") == ("JPY", "Bea")
    assert entered("20", "Mop", "Bea") == ("EUR", "Mop")
    assert entered("20 CHF", "USD") == ("CHF", "USD")
    bill(street[0], "create", "20", "JPY", "--circle", trip, code=2)


def test_a_waiting_share_names_who_must_update(street: Friends) -> None:
    ana, bea, _cy = street
    with before_the_update():
        trip = found_circle(ana, bea, is_private=True)
    here = ("--circle", trip)
    with bea.offline():
        output = bill(ana, "create", "8 EUR", "Tea", "--paid-by", "Bea", *here).stdout
        assert re.search(r"Ana .* waits for an update of Lichen by Bea", output)
        assert "until Bea updates" in bill(ana, "pay", "Bea", *here, code=6).stderr


def test_namesakes_leavers_and_typing_errors(strangers: Friends) -> None:
    ana, bea, cy = strangers
    trip = found_circle(*strangers, is_private=True)
    here = ("--circle", trip)
    key = result_of(ana, "create", "90 EUR", "Dinner", *here)["key"]
    bea.call("circles.setProfile", {"circle": trip, "name": "Zoë"})
    bill(ana, "create", "2", "Tea", "zoe", "--dry-run", *here)
    assert "not in this circle" in bill(ana, "create", "2", "x", "Dan", *here, code=4).stderr
    for wrong in ("Cy", "Cy=1.555", "=2"):
        bill(ana, "create", "2", "x", "--share", wrong, *here, code=2)
    bill(ana, "create", "2", "x", "--share", "me=1", "--share", "Ana=2", *here, code=2)
    leave(cy, trip, ana)
    assert "[has left]" in bill(ana, "settle", *here).stdout
    bill(ana, "dispute", key, "--for", "Cy")
    assert balances(ana, trip) == {ana.id: 30, bea.id: -30}
    bea.call("circles.setProfile", {"circle": trip, "name": "Cy"})
    error = bill(ana, "pay", "Cy", "--received", *here, code=2).stderr
    assert bea.id in error
    assert cy.id in error
    assert f"Cy ({cy.id[:6]}" in bill(ana, "create", "2", "x", cy.id, *here, code=6).stderr
    bill(ana, "pay", bea.id[:8], "--received", *here)


def test_the_plan_says_what_may_be_missing(
    street: Friends, trip: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, bea, cy = street
    monkeypatch.setattr(queries, "gaps_of", lambda _peer, _book: [Gap("block", bea.id, cy.id)])
    monkeypatch.setattr(Ledger, "awaited", [cy.id])
    gap, awaited = bill(ana, "settle", "--circle", trip).stderr.splitlines()
    assert re.match(r"Bea \(.*\) blocks Cy ", gap)
    assert "have updated Lichen: Cy (" in awaited


def test_the_only_private_circle_needs_no_name() -> None:
    with friends(1) as (ana,):
        ana.call(circles.Create("Public"))
        bill(ana, "list", code=4)
        found_circle(ana, name="Trip", is_private=True)
        bill(ana, "create", "9 EUR", "Tea")
        found_circle(ana, name="Flat", is_private=True)
        assert "Tea" in bill(ana, "list").stdout
        assert "Flat" in bill(ana, "create", "9 EUR", "Soap", code=2).stderr
        bill(ana, "create", "9 EUR", "Soap", "--circle", "Flat")
        assert "Flat" in bill(ana, "list", code=2).stderr
        assert "Tea" in bill(ana, "--circle", "trip").stdout


@pytest.mark.parametrize(
    ("columns", "names", "expected"),
    [
        (["CHLOE", "Søren K"], ["Chloé", "Soren"], {"CHLOE": 0, "Søren K": 1}),
        (["Sam"], ["Sam Lee", "Sam Kay"], {}),
        (["Sam Lee", "Sam Kay"], ["Sam"], {}),
        (["Sam Lee"], ["Sam Kay"], {}),
        (["Sam", "Sam Lee"], ["Sam", "Sam L."], {"Sam": 0}),
        (["Sam"], ["Sam", "Sam"], {}),
    ],
)
def test_a_column_is_matched_only_without_doubt(columns: Any, names: Any, expected: Any) -> None:
    by_feed = {FeedId(str(index)): name for index, name in enumerate(names)}
    matched = match_columns(columns, by_feed, {})
    assert {column: int(feed) for column, feed in matched.items()} == expected


def test_an_import_shows_asks_and_posts_once(street: Friends, trip: str, tmp_path: Path) -> None:
    ana, bea, cy = street
    rows = [f"{row},0.00" for row in (DINNER, TAXI, REPAYMENT)]
    text = export_of(*rows, names="ÁNA Lima,Beatriz,Cy,Nobody")
    command = ("import", saved(tmp_path, text, "cp1252"), "--circle", trip)
    before = written(ana)
    assert "columns mean: Beatriz\n" in bill(ana, *command, "--yes", code=2).stderr
    twice = ("--person", "Beatriz=Cy", "--person", "cy=Cy")
    assert "cannot both be" in bill(ana, *command, *twice, code=2).stderr
    assert "no column" in bill(ana, *command, "--person", "Dan=Bea", code=2).stderr
    with_person = (*command, "--person", f"beatriz={bea.id}")
    assert "+25.00 EUR" in bill(ana, *with_person, "--dry-run").stdout
    assert "--yes" in bill(ana, *with_person, code=6).stderr
    bill(ana, *with_person, answers="n", code=6)
    assert written(ana) == before

    bill(ana, *command, answers="Dan\nCy\nBea\ny")
    assert written(ana) == before + 3 + 1
    chat = cy.call("groups.threads", {"group": cy.call(circles.GetCircle(trip)).group})
    assert str(chat).count(wording.IMPORTED[:30]) == 1
    assert balances(cy, trip) == {ana.id: 25, bea.id: -20, cy.id: -5}
    repayment, _taxi, dinner = cy.call(api.ListBills(trip))
    assert (repayment.kind, repayment.payee) == ("payment", ana.id)
    # Only a bill that is stored as split equally takes a new total without new amounts.
    ana.call(api.EditBill(str(dinner.key), "60"))
    ana.call(api.RemoveBill(str(repayment.key)))
    before = written(bea)
    assert result_of(bea, *with_person)["counts"] == {"new": 0, "known": 3, "duplicate": 0}
    assert written(bea) == before


def test_importing_apart_with_more_rows_charges_once(street: Friends, trip: str) -> None:
    ana, bea, cy = street
    with bea.offline():
        ana.call(api.ImportBills(trip, export_of(DINNER, TAXI)))
        bea.call(api.ImportBills(trip, export_of(DINNER, TAXI).replace(",", ";")))
    report = cy.call(api.ImportBills(trip, export_of(DINNER, TAXI, OTHER_TAXI)))
    assert report.counts == {"new": 1, "known": 2, "duplicate": 0}
    assert balances(ana, trip) == report.balances["EUR"] == {ana.id: 50, bea.id: -10, cy.id: -40}


def test_rows_that_differ_from_their_bills_are_named(
    street: Friends, trip: str, tmp_path: Path
) -> None:
    ana, bea, cy = street
    tea = "2027-01-02,Tea,General,9.00,EUR,3.00,-1.00,-2.00"
    ana.call(api.ImportBills(trip, export_of(tea, DINNER, TAXI, names="Ana,Cy,Bea")))
    taxi, _dinner, first = (str(listed.key) for listed in ana.call(api.ListBills(trip)))
    command = ("import", saved(tmp_path, export_of(tea, DINNER, TAXI)), "--circle", trip, "--yes")
    before = written(ana)
    warnings = bill(ana, *command, "--allow-duplicate").stderr
    assert f"“Tea”, has other shares than its bill {first[:6]}" in warnings
    assert f"“Taxi”, was imported with another payer, as {taxi[:6]}" in warnings
    assert ("Dinner" in warnings, written(ana)) == (False, before)

    bill(ana, "remove", first)
    bill(ana, "remove", taxi)
    messages = bill(ana, *command).stderr
    assert "which is deleted" in messages
    assert "bill settle --circle " in messages
    assert balances(ana, trip) == {ana.id: 50, bea.id: -20, cy.id: -30}


def test_a_new_key_of_the_payer_charges_nothing_again(street: Friends, trip: str) -> None:
    ana, old, new = street
    earlier = "2027-01-03,Tea,General,4.00,EUR,-2.00,2.00"
    later = "2027-01-04,Taxi,Taxi,20.00,EUR,-10.00,10.00"
    text = export_of(earlier, later, names="Ana,Bea")
    old.call(api.ImportBills(trip, export_of(earlier, names="Ana,Bea")))
    with old.offline():
        old.call(api.ImportBills(trip, text))
        ana.call(circles.Replace(trip, new.id, old.id))
        until(lambda: new.id in balances(ana, trip))
        assert ana.call(api.ImportBills(trip, text, people={"Bea": new.id})).counts["known"] == 1
    assert balances(ana, trip) == {ana.id: -12, new.id: 12}


def test_typed_bills_are_asked_about(street: Friends, trip: str, tmp_path: Path) -> None:
    ana, bea, cy = street
    bea.call(api.CreateBill(trip, "20 EUR", "Cab", date="2027-01-04", people=[bea.id, cy.id]))
    cy.call(api.PayBack(trip, payee=ana.id, amount="25 EUR", date="2027-01-02"))
    text = export_of(TAXI, OTHER_TAXI, REPAYMENT)
    with refused("already: 3, 4"):
        ana.call(api.ImportBills(trip, text))
    command = ("import", saved(tmp_path, text), "--circle", trip)
    assert "--skip-duplicates" in bill(ana, *command, "--yes", code=6).stderr
    assert result_of(ana, *command, "--allow-duplicate", "--dry-run")["counts"]["new"] == 3
    bill(ana, *command, "--skip-duplicates", "--yes")
    assert balances(ana, trip) == {ana.id: -35, bea.id: 20, cy.id: 15}
    bill(ana, *command, answers="y\nn\ny")
    assert balances(ana, trip) == {ana.id: -35, bea.id: 30, cy.id: 5}


def test_one_bad_row_stops_the_whole_import(
    street: Friends, trip: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, bea, cy = street
    leave(cy, trip, ana)
    lent = "2027-01-03,Tickets,General,30.00,EUR,-30.00,0.00,30.00"
    repaid = "2027-01-04,Ana paid Cy,Payment,20.00,EUR,20.00,0.00,-20.00"
    before = written(ana)
    with refused("Line 3, “Dinner”, would charge Cy"):
        ana.call(api.ImportBills(trip, export_of(TAXI, DINNER)))
    with refused("Line 4"):
        ana.call(api.ImportBills(trip, export_of(lent, repaid, repaid)))
    with refused("gzip"):
        ana.call(api.ImportBills(trip, gzip="abcd"))
    with refused("larger than"):
        ana.call(api.ImportBills(trip, gzip=base64.b64encode(gzip.compress(bytes(2**24))).decode()))
    with monkeypatch.context() as patch, refused("Line 3, “Tickets”, is too large"):
        patch.setattr(signing, "fits", lambda _peer, content: content["note"] != "Tickets")
        ana.call(api.ImportBills(trip, export_of(TAXI, lent)))
    with monkeypatch.context() as patch, refused("another total"):
        patch.setattr(importer, "divide", lambda _terms: {})  # every bill then seems equal
        ana.call(api.ImportBills(trip, export_of("2027-01-03,Tea,General,9.00,EUR,1.00,-1.00,0")))
    assert written(ana) == before
    ana.call(api.ImportBills(trip, export_of(lent, repaid)))
    assert balances(bea, trip) == {ana.id: -10, cy.id: 10}


def test_a_file_may_be_larger_than_a_request(street: Friends, trip: str, tmp_path: Path) -> None:
    noise = random.Random(1).randbytes(200_000).hex()
    remarks = [noise[start : start + 100] + " " * 300 for start in range(0, len(noise), 100)]
    header, rest = export_of(*[DINNER] * 300).split("\n", 1)
    file = saved(tmp_path, "\n".join([header, *remarks, rest]))
    before = written(street[0])
    bill(street[0], "import", file, "--circle", trip, "--yes")
    assert written(street[0]) == before + 300 + 1


def test_the_trip_ends_at_zero() -> None:
    names = TRIP.read_text("utf-8").splitlines()[0].split(",")[5:]
    with peers(len(names)) as running:
        for peer, name in zip(running, names, strict=True):
            peer.call("social.introduce", name)
        circle = found_circle(*running, is_private=True)
        report = result_of(running[0], "import", str(TRIP), "--yes")
        totals = {c["person"]: Decimal(c["totals"]["EUR"]) for c in report["columns"]}
        assert balances(running[9], circle) == totals
        assert totals[running[0].id] == Decimal("1906.01")
        by_id = {peer.id: peer for peer in running}
        for payment in running[0].call(api.GetSettlement(circle)).currencies[0].payments:
            by_id[payment.payer].call(api.PayBack(circle, payee=payment.payee))
        assert balances(running[5], circle) == {}


def test_whoever_cannot_enter_a_payment_is_told_who_can(strangers: Friends) -> None:
    ana, bea, _cy = strangers
    trip = found_circle(*strangers, is_private=True)
    ana.call(api.CreateBill(trip, "30 EUR"))
    assert "bill pay PERSON" in bill(bea, "settle", "--circle", trip).stderr
    ana.call(circles.RemoveForGood(trip, [bea.id], anyway=True))
    until(lambda: bea.call(api.GetSettlement(trip)).leavers)
    advice = bill(bea, "settle", "--circle", trip).stderr
    assert "ask the other person" in advice
    assert "bill pay" not in advice
    refusal = bill(bea, "pay", "Ana", "--circle", trip, code=Exit.REFUSED)
    assert "ask the other person" in refusal.stderr
