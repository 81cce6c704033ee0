"""Phone numbers and e-mail addresses in a chat become links, and other digits do not."""

import re

import pytest

from lichen.text.contact_details import contact_details
from lichen.web.text.markdown import PATHS, render

NUMBERS = (
    "07700 900123|020 7946 0958|(020) 7946 0958|+44 7700 900123|0044 20 7946 0958|01632 960000|"
    "0171/2345678|030 / 123 456 78|0171 - 234 56 78|089-123456|+49 30 1234-567|06 12 34 56 78|"
    "06.12.34.56.78|+33 6 12 34 56 78|079 123 45 67|06-12345678|0470/12.34.56|070-123 45 67|"
    "(202) 555-0143|202-555-0143|202.555.0143|1-800-555-0199|+1 (202) 555-0143|2025550143|"
    "612 345 678|612 34 56 78|91 123 45 67|(+351) 912 345 678|333 1234567|(11) 91234-5678|"
    "+55 11 91234-5678|55 1234 5678|98765 43210|138 0013 8001|090-1234-5678|0412 345 678|"
    "8 (495) 123-45-67|+7 495 123-45-67|+45 20 12 34 56|+20 100 123 4567|0800 123 4567|"
    "+353 1 234 5678|+54 9 11 1234-5678|07700\u00a0900\u2011123|+44 1632 960 000"
)
OTHERS = (
    "2027-01-16|16.01.2027|01/02/2027|01.02.27 10.30|01.02.-03.02.2027|01-02-2027 0900|"
    "01.02.2027 - 03.02.2027|09:00-17:00|09.00 - 17.00|0900-1700|0900-1200 1400-1800|"
    "08-12 14-18|2026-2027|2026/2027|1000-2000|10 000 - 20 000|1,234,567.89|1.234.567|"
    "250 000 000|€612 345 678|612 345 678 €|+10 000 000|+52.520008|0.123456789|192.168.178.20|"
    "DE89 3704 0044 0532 0130 00|GB29 NWBK 0016 1331 9268 19|4111 1111 1111 1111|200 300 400|"
    "ISBN 0-306-40615-2|order 2025550143|AB0123456789|1 2 3 4 5 6 7 8 9|01 02 2027|@bea|a@b|"
    "2@3.50|git@example.org:x|@bea@example.social"
)


def found(text: str) -> list[tuple[str, str]]:
    return [(text[start:end], href) for start, end, href in contact_details(text)]


def test_numbers_of_many_countries() -> None:
    sentences = ("{}", "Bea ({}).", "Try {} or knock", "{} 10:00-12:00", "At 18:00 {}!", "Tel.{}")
    wrong = [
        text
        for number in NUMBERS.split("|")
        for text in (sentence.format(number) for sentence in sentences)
        if found(text) != [(number, "tel:" + re.sub(r"[^\d+]", "", number))]
    ]
    assert wrong == []


def test_a_quantity_after_a_number_is_not_dialled() -> None:
    wrong = [
        text
        for number in NUMBERS.split("|")
        for text in (f"{number} {suffix}" for suffix in ("24 hours", "24 Std.", "365 días", "24/7"))
        if [typed for typed, _ in found(text)] != [number]
    ]
    assert wrong == []
    for number in (
        *("020 7946 0958", "+44 (0)20 7946 0958", "(202) 555-0143", "06 12 34 56 78"),
        *("+33 6 12 34 56 78", "612 345 678", "079 123 45 67", "02 9876 5432", "0171 234 56 78"),
        *("+45 20 12 34 56", "+7 495 123 45 67", "+351 912 345 678", "+55 11 91234 5678"),
    ):
        assert found(f"{number} 15 Mill Lane") == []


@pytest.mark.parametrize(
    "number",
    [
        *("030 23125678", "030/23125678", "+49 30 2312-5678", "+49 (0)30 2312 5678", "030 231256"),
        *("01 23 45 67 89", "(020) 7946 0958", "+33 1 23 45 67 89", "612 345 678", "089 123 4567"),
        *("(202) 555-0143", "+351 912 345 678", "٠٥٠١٢٣٤٥٦٧", "+966 50 123 4567", "0171 234 56 78"),
    ],
)
def test_a_number_with_an_uncertain_end_is_no_link(number: str) -> None:
    endings = (
        "/79|/9| / 79|/ 679|/5679|-79|-0|\u201379| - 79| -12|,79|.79|(9)| (79)| (-79)|/٧٩|\\79"
        "|x12| x12| x 12| ext. 12|, Ext 12| Durchwahl 12| (DW -12)| poste 12| ramal 12| تحويلة ١٢"
        "| 9-12 Uhr| 10-12| 9 Uhr| 9h| 9.30| 12a| 5 times| 12| 10115 Berlin|  678| 12/13"
        f"| {number.lstrip('+')}|/{number.lstrip('+(')}"
    )
    assert [typed for typed, _ in found(f"Tel. {number}")] == [number]
    assert [end for end in endings.split("|") if found(f"Tel. {number}{end}")] == []
    for end in (", 9-12 Uhr", " (9-12 Uhr)", " Mo-Fr 9-12", " 16.01.2027", " oder 79", ". 12 Uhr"):
        assert [typed for typed, _ in found(f"Tel. {number}{end}")] == [number]


def test_a_short_last_group_stays_in_its_number() -> None:
    for number in (
        *("0151 123 456 78", "0176 12 34 56 78", "+49 151 123 456 78", "06221 123 45 67"),
        *("030 123 45 67", "+43 664 123 456 78", "+44 20 7946 09 58", "+86 138 0013 80 01"),
        *("8 495 123 45 67", "+90 532 123 45 67", "+380 44 123 45 67", "+39 333 123 45 67"),
    ):
        assert [typed for typed, _ in found(f"Call {number}.")] == [number]
    for number in ("0151 123 456 78", "+49 176 12 34 56 78", "+7 495 123 45 67", "612 34 56 78"):
        assert [typed for typed, _ in found(f"Call {number} or knock")] == [number]


def test_dates_times_amounts_and_codes_stay_text() -> None:
    texts = [f"{before}{number}." for number in OTHERS.split("|") for before in ("", "Call me: ")]
    assert [text for text in texts if found(text)] == []


def test_what_is_dialled() -> None:
    cases = {
        "+44 (0)20 7946 0958": ["tel:+442079460958"],
        "رقمي ٠٥٠١٢٣٤٥٦٧": ["tel:0501234567"],
        "No. 14 07700 900123": ["tel:07700900123"],
        "+49 030 23125678, +49 (030) 23125678": [],
        "+39 06 1234 5678 +49 6221/123456": ["tel:+390612345678", "tel:+496221123456"],
        "033203 12345, +447700 900123": ["tel:03320312345", "tel:+447700900123"],
        "0171 2345678 / 030 1234567": ["tel:01712345678", "tel:0301234567"],
        "Call 555-0143, tlf 20 12 34 56": ["tel:5550143", "tel:20123456"],
        "079 123 45 67 12": [],
        "Lottery: 20 12 34 56": [],
        "<o'neil+x@example.co.uk>.": ["mailto:o%27neil+x@example.co.uk"],
        "07700900123@example.org?bcc=x": ["mailto:07700900123@example.org"],
    }
    assert {text: [href for _, href in found(text)] for text in cases} == cases


def test_only_plain_text_of_a_chat_is_linked() -> None:
    text = (
        "**07700 900123** a_b_c@example.org `07700 900124` https://example.org/07700900125"
        " [x](tel:1) [07700 900126](https://example.org)"
    )
    links = re.findall('href="((?:tel|mailto):[^"]*)', render(text, PATHS, is_chat=True))
    assert links == ["tel:07700900123", "mailto:a_b_c@example.org"]
    assert 'href="tel:' not in render(text, PATHS)
