"""Reading Splitwise's export, also after a spreadsheet has saved it again."""

import csv
import datetime as dt
import io
import random
import re
import unicodedata
from collections import Counter
from collections.abc import Callable, Sequence
from decimal import Decimal
from pathlib import Path

import pytest
from msgspec.structs import replace

from lichen.apps.market.expenses.splitwise import (
    SIZE_MAX,
    Export,
    ImportedBill,
    decode_export,
    read_export,
)
from lichen.sdk import ApiError

TRIP = (Path(__file__).parent / "exports" / "trip.csv").read_text("utf-8")
HEADER = "Date,Description,Category,Cost,Currency,Ana,Ben,Cleo"
DINNER = "2027-01-03,Dinner,Dining out,90.00,EUR,60.00,-30.00,-30.00"


def with_totals(*rows: str, header: str = HEADER) -> str:
    """Return an export of the rows, with the totals that they add up to."""
    totals: dict[str, list[Decimal]] = {}
    for cells in csv.reader(rows):
        sums = totals.get(cells[4], [Decimal(0)] * len(cells[5:]))
        totals[cells[4]] = [old + Decimal(new) for old, new in zip(sums, cells[5:], strict=True)]
    total_rows = [
        f",Total balance, , ,{unit},{','.join(map(str, sums))}" for unit, sums in totals.items()
    ]
    return "\n".join([header, "", *rows, "", *total_rows, ""])


def bills_of(*rows: str, header: str = HEADER) -> tuple[ImportedBill, ...]:
    return read_export(with_totals(*rows, header=header)).bills


def saved_again(
    text: str = TRIP,
    *,
    separator: str = ",",
    date: str = "{0:%Y-%m-%d}",
    amount: Callable[[Decimal], str] = str,
    row: Callable[[list[str]], Sequence[str]] = list,
) -> str:
    """Return an export as a spreadsheet writes it with other formats."""

    def convert(cell: str) -> str:
        if re.fullmatch(r"\d{4}-\d\d-\d\d", cell):
            return date.format(dt.date.fromisoformat(cell))
        return amount(Decimal(cell)) if re.fullmatch(r"-?\d+\.\d+", cell) else cell

    rows = list(csv.reader(io.StringIO(text)))
    output = io.StringIO()
    writer = csv.writer(output, delimiter=separator)
    writer.writerows(
        row([convert(cell) for cell in cells or [""] * len(rows[0])]) for cells in rows
    )
    return output.getvalue()


def german(amount: Decimal) -> str:
    return f"{amount:,}".translate(str.maketrans(",.", ".,"))


def by_name(export: Export) -> dict[tuple[str, str], object]:
    """Return the bills by payer and id, without anything that depends on the file's layout."""
    return {
        (export.names[bill.payer], bill.id): (
            replace(bill, payer=0, shares={}, line=0),
            str(bill.total),
            {export.names[person]: weight for person, weight in bill.shares.items()},
        )
        for bill in export.bills
    }


def counted_balances(export: Export, unit: str) -> tuple[Decimal, ...]:
    balances = [Decimal(0)] * len(export.names)
    for bill in export.bills:
        if bill.unit == unit:
            balances[bill.payer] += bill.total
            for person, weight in bill.shares.items():
                assert weight > 0
                balances[person] -= bill.total * weight / sum(bill.shares.values())
    return tuple(balances)


def reason_for(content: str | bytes) -> str:
    with pytest.raises(ApiError) as caught:
        read_export(content if isinstance(content, str) else decode_export(content))
    assert caught.value.slug == "usage"
    assert caught.value.hint
    return caught.value.message


def test_the_trip_gives_its_totals() -> None:
    export = read_export(TRIP)
    assert len(export.names) == 10
    assert len(by_name(export)) == 33
    assert export.balances["EUR"][:3] == (Decimal("1906.01"), Decimal("288.56"), Decimal("-120.45"))
    assert counted_balances(export, "EUR") == export.balances["EUR"]
    assert [bill.note for bill in export.bills if bill.is_payment] == ["Hugo paid Ana"]
    assert all(re.fullmatch("[A-Za-z0-9_-]{24}", bill.id) for bill in export.bills)


def test_a_bill_and_its_id_stay_the_same_in_every_release() -> None:
    [bill] = bills_of(DINNER)
    assert bill == ImportedBill(
        id="aIqRxDSsVIAoSCz_kJqUmrae",
        payer=0,
        date="2027-01-03",
        note="Dinner",
        unit="EUR",
        total=Decimal("90.00"),
        shares={0: 3000, 1: 3000, 2: 3000},
        is_payment=False,
        line=3,
    )


SAVED_AGAIN = {
    "german": saved_again(separator=";", date="{0:%d.%m.%Y}", amount=german),
    "american": saved_again(
        date="{0.month}/{0.day}/{0:%y}", amount=lambda amount: f"{amount.normalize():f}"
    ),
    "british": saved_again(date="{0:%d/%m/%y} 00:00", amount=lambda amount: f"£{amount:,}"),
    "french": saved_again(
        separator="\t",
        date="{0:%d/%m/%Y}",
        amount=lambda amount: german(amount).replace(".", "\u202f").replace("-", "\u2212") + " €",
    ),
    "swiss": saved_again(amount=lambda amount: f"{amount:,}".replace(",", "\u2019")),
    "japanese": saved_again(date="{0.year}年{0.month}月{0.day}日"),
    "year first": saved_again(date="{0:%Y/%m/%d}T10:30:00Z"),
    "short year first": saved_again(date="{0:%y-%m-%d}"),
    "month names": saved_again(date="{0.day}-{0:%b-%y}"),
    "long dates": saved_again(date="{0:%A, %B} {0.day}, {0.year}"),
    "day numbers": TRIP.replace("2026-12-27", "46383"),
    "accounting": saved_again(amount=lambda amount: f"({-amount})" if amount < 0 else str(amount)),
    "empty for zero": saved_again(amount=lambda amount: str(amount or "")),
    "named separator": "sep=;\n" + saved_again(separator=";"),
    "title": "Note: does not include group expenses\n\n" + TRIP,
    "own sums": TRIP + "Sum,,,5000.00,,1.00\n",
    "padding": saved_again(row=lambda cells: ["", *(f" {cell} " for cell in cells), "", ""]),
    "own column": saved_again(row=lambda cells: [*cells, "checked"]),
    "columns reversed": saved_again(row=lambda cells: cells[::-1]),
    "rows in one cell": "\n".join('"' + row.replace('"', '""') + '"' for row in TRIP.splitlines()),
    "decomposed": unicodedata.normalize("NFD", TRIP),
    "other language": TRIP.replace(
        "Date,Description,Category,Cost,Currency", "Datum,Beschreibung,Kategorie,Kosten,Währung"
    ).replace("Total balance", "Gesamtbilanz"),
}


@pytest.mark.parametrize("manner", SAVED_AGAIN)
def test_a_file_that_was_saved_again_gives_the_same_bills(manner: str) -> None:
    assert by_name(read_export(SAVED_AGAIN[manner])) == by_name(read_export(TRIP))


@pytest.mark.parametrize("line_end", ["\r\n", "\r"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "cp1252"])
def test_ids_survive_an_encoding(encoding: str, line_end: str) -> None:
    data = TRIP.replace("\n", line_end).encode(encoding, "replace")
    assert by_name(read_export(decode_export(data))).keys() == by_name(read_export(TRIP)).keys()


def test_ids_survive_question_marks_and_new_names() -> None:
    export = read_export(decode_export(TRIP.replace("Jonas", "Jo").encode("ascii", "replace")))
    assert [bill.id for bill in export.bills] == [bill.id for bill in read_export(TRIP).bills]


def test_equal_rows_are_counted_for_each_payer() -> None:
    by_ben = "2027-01-03,Dinner,Dining out,90.00,EUR,-30.00,60.00,-30.00"
    first, second = bills_of(DINNER, DINNER)
    assert first.id != second.id
    later_export = bills_of(by_ben, DINNER, DINNER, DINNER)
    assert [bill.id for bill in later_export[1:3]] == [first.id, second.id]


@pytest.mark.parametrize(
    ("old", "new"), [("01-03", "01-04"), ("Dinner", "Lunch"), ("EUR", "USD"), ("90.00", "91.00")]
)
def test_another_bill_has_another_id(old: str, new: str) -> None:
    assert bills_of(DINNER)[0].id != bills_of(DINNER.replace(old, new))[0].id


@pytest.mark.parametrize(
    ("amounts", "expected"),
    [
        ("86,EUR,86,-43,-43", [(0, "86.00", {1: 4300, 2: 4300})]),
        ("3800.00,JPY,-1900.00,1900.00,0.00", [(1, "3800", {0: 1900, 1: 1900})]),
        ("5645.00,JPY,-2822.50,2822.50,0.00", [(1, "5645.0", {0: 28225, 1: 28225})]),
        ("1.50,KWD,0.750,-0.750,0", [(0, "1.500", {0: 750, 1: 750})]),
        ("-30.00,EUR,10.00,10.00,-20.00", [(2, "-30.00", {0: 1000, 1: 1000, 2: 1000})]),
        (
            "30.00,EUR,5.00,5.00,-10.00",
            [(0, "15.00", {0: 1000, 2: 500}), (1, "15.00", {1: 1000, 2: 500})],
        ),
    ],
    ids=["payer without share", "yen", "half yen", "dinars", "refund", "two payers"],
)
def test_totals_and_shares(amounts: str, expected: list[tuple[int, str, dict[int, int]]]) -> None:
    bills = bills_of(f"2027-01-03,Thing,General,{amounts}")
    assert [(bill.payer, str(bill.total), bill.shares) for bill in bills] == expected


def test_random_rows_give_their_totals_in_any_order_of_columns() -> None:
    chance = random.Random(1)
    rows = []
    costs: Counter[int] = Counter()
    for line in range(3, 300):
        paid = [chance.choice([0, 0, 500, chance.randrange(9000)]) for _ in range(5)]
        cuts = sorted(chance.randint(0, sum(paid)) for _ in range(4))
        shares = [end - start for start, end in zip([0, *cuts], [*cuts, sum(paid)], strict=True)]
        sign = chance.choice([1, 1, -1])
        costs[line] = sign * sum(paid)
        changes = [sign * (own - share) for own, share in zip(paid, shares, strict=True)]
        cost, *cells = (str(Decimal(cents).scaleb(-2)) for cents in (costs[line], *changes))
        unit = chance.choice(["EUR", "JPY"])
        rows.append(",".join(["2027-01-03", "Thing", "General", cost, unit, *cells]))
    text = with_totals(*rows, header=f"{HEADER},Dev,Emma")

    export = read_export(text)
    assert export.balances == {unit: counted_balances(export, unit) for unit in ("EUR", "JPY")}
    for bill in export.bills:
        costs[bill.line] -= int(bill.total * 100)
    assert not any(costs.values())
    assert len(by_name(export)) == len(export.bills)
    moved = saved_again(text, row=lambda cells: cells[:5] + cells[:4:-1])
    assert by_name(read_export(moved)) == by_name(export)


@pytest.mark.parametrize(
    ("row", "is_payment"),
    [
        ("Cash,Payment,20,EUR,20,-20,0", True),
        ("Ana zahlte Ben,Zahlung,20,EUR,20,-20,0", True),
        ("Settle all balances,General,20,EUR,20,-20,0", True),
        ("Ana K. paid Ben,General,20,EUR,20,-20,0", True),
        ("Ana paid parking,General,20,EUR,20,-20,0", False),
        ("Cash,Payment,20,EUR,20,-10,-10", False),
        ("Cash,Payment,20,EUR,10,-10,0", False),
    ],
)
def test_repayments(row: str, is_payment: bool) -> None:
    assert [bill.is_payment for bill in bills_of(f"2027-01-03,{row}")] == [is_payment]


def test_a_row_that_changes_nothing_is_listed_with_its_line() -> None:
    two_lines = DINNER.replace("Dinner", '"Dinner,\nlate"')
    export = read_export(with_totals(two_lines, "2027-01-04,Film,Movies,9.00,EUR,0.00,0.00,0.00"))
    assert [bill.note for bill in export.bills] == ["Dinner, late"]
    assert export.unshared_lines == (5,)


def test_a_long_description_is_shortened() -> None:
    [bill] = bills_of(DINNER.replace("Dinner", "\u202e" + "x" * 300))
    assert bill.note == "x" * 99 + "…"


def test_names_are_distinct_and_without_the_mark_of_former_members() -> None:
    header = "Date,Description,Category,Cost,Currency,Sam,Ben (removed),sam"
    assert read_export(with_totals(DINNER, header=header)).names == ("Sam (1)", "Ben", "sam (2)")


@pytest.mark.parametrize(
    ("dates", "amount", "first_date"),
    [
        (["1/3/27", "1/13/27"], str, "2027-01-03"),
        (["1/3/27", "13/3/27"], str, "2027-03-01"),
        (["1/3/27", "2/1/27"], str, "2027-01-03"),
        (["3/1/27", "1/2/27"], str, "2027-01-03"),
        (["03.01.2027", "04.01.2027"], str, "2027-01-03"),
        (["03/01/2027", "04/01/2027"], german, "2027-01-03"),
        (["02/01/27", "28/12/26"], str, "2027-01-02"),
        (["1/1/27", "2/2/27"], str, "2027-01-01"),
        (["3. März 2027"], str, "2027-03-03"),
    ],
)
def test_the_whole_file_tells_day_from_month(
    dates: list[str], amount: Callable[[Decimal], str], first_date: str
) -> None:
    text = with_totals(*(DINNER.replace("2027-01-03", date) for date in dates))
    assert read_export(saved_again(text, amount=amount)).bills[0].date == first_date


def test_three_digits_are_thousands_unless_the_currency_has_three_places() -> None:
    text = f"{HEADER}\n2027-01-03,Tea,General,3.800,JPY,1.900,-1.900,0\n,Total,,,JPY,1.900,-1.900,0"
    assert str(read_export(text).bills[0].total) == "3800"
    assert "“3.800” in line 2 has decimals or thousands" in reason_for(text.replace("JPY", "KWD"))


REFUSED: dict[str, str | bytes] = {
    "Line 5, “Fuel”, does not add up: the people's amounts come to -0.01 EUR": TRIP.replace(
        "86.00,EUR,-8.60", "86.00,EUR,-8.61"
    ),
    "Line 5, “Fuel”, does not add up: people owe 77.40 EUR": TRIP.replace(",86.00,", ",8.60,"),
    "Line 36 gives Ana a total of 1906.01 EUR, but the rows add up to 250.01 EUR": re.sub(
        ".*Cabin.*\n", "", TRIP
    ),
    "no row “Total balance”, so": f"{HEADER}\n{DINNER}",
    "no row “Total balance” for USD": with_totals(DINNER) + DINNER.replace("EUR", "USD"),
    "Line 3 has “XYZ”, which is not a currency": TRIP.replace("EUR", "XYZ"),
    "Line 5 has “Jan 86” where an amount belongs": TRIP.replace(",86.00,", ",Jan 86,"),
    "Line 5 has “9999999999” where an amount": TRIP.replace(",86.00,", ",9999999999,"),
    "Line 3 has “2026-02-30” where a date belongs": TRIP.replace("12-27", "02-30"),
    "“1/3/27” in line 3 means 2027-01-03 or 2027-03-01": with_totals(
        DINNER.replace("2027-01-03", "1/3/27"), DINNER.replace("2027-01-03", "1/4/27")
    ),
    "Line 3 has a cell that is too long": TRIP.replace("Cabin", '"' + "x" * 200_000),
    "The file is empty": b"\xef\xbb\xbf\r\n",
    "This is a workbook": b"PK\x03\x04\x14\x00",
    "The file is not text": b"\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR",
    "This is not an export": "Date,Payee,Amount\n2027-01-03,Shop,5.00",
    "This is not an export of": "a,b,c,d,e,f\n1,2,3,4,5,6",
    "This is not an export of Splitwise": TRIP.partition("\n")[2],
}


@pytest.mark.parametrize("cause", REFUSED)
def test_a_refusal_names_its_cause(cause: str) -> None:
    assert cause in reason_for(REFUSED[cause])


def test_a_huge_file_is_refused() -> None:
    assert reason_for(b"x" * (SIZE_MAX + 1)) == "The file is larger than 10 MB."


def test_a_damaged_file_is_refused_or_gives_its_totals() -> None:
    chance = random.Random(1)
    intact = with_totals(DINNER, "3 Jan 27,Cash,Payment,20,JPY,20,-20,0").encode()
    for _ in range(1000):
        data = bytearray(intact)
        for _ in range(chance.randint(1, 3)):
            start = chance.randrange(len(data))
            piece = chance.choice([*'",;\t\n\r-.() 09e\0²٣', ""]).encode()
            data[start : start + chance.choice([0, 1, 9])] = piece
        try:
            export = read_export(decode_export(bytes(data)))
        except ApiError:
            continue
        assert export.balances == {unit: counted_balances(export, unit) for unit in export.balances}
