"""Amounts as people type them, and as messages hold them."""

from decimal import Decimal

import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.apps.market import amounts
from lichen.apps.market.amounts import Ambiguous, Amount, Unreadable, parse_amount
from lichen.apps.market.units import UNITS
from lichen.words import LANGUAGES, words_for


def amount(text: str) -> Amount:
    value, unit = text.split()
    return Amount(Decimal(value), unit)


@pytest.mark.parametrize(
    ("language", "text", "meant"),
    [
        ("de", "1,5 h", "1.5 h"),
        ("de", "1.5h", "1.5 h"),
        ("en", "12,50 €", "12.5 EUR"),
        ("de", "0.5 Std.", "0.5 h"),
        ("de", "1.234,50 €", "1234.5 EUR"),
        ("de", "20,- Euro", "20 EUR"),
        ("de", "1'200 chf", "1200 CHF"),
        ("en", "1.5h", "1.5 h"),
        ("en", "½ kg", "0.5 kg"),
        ("en", "1½ Hours", "1.5 h"),
        ("en", "1 3/4 l", "1.75 l"),
        ("en", "1:30", "1.5 h"),
        ("en", "1 h 15 min", "1.25 h"),
        ("en", "1:20", "80 min"),
        ("de", "1:20 Std.", "80 min"),
        ("en", "⅓ h", "20 min"),
        ("en", "1h 30m", "1.5 h"),
        ("en", "2 hours and 5 mins", "125 min"),
        ("de", "1 Std. 30 Min.", "1.5 h"),
        ("es", "1 hora y 20 minutos", "80 min"),
        ("en", "30m", "30 m"),
        ("en", "1m 20cm", "1.2 m"),
        ("en", "6 eggs", "6 one"),
        ("fr", "3 pots de miel", "3 one"),
        ("en", "2 dozen eggs", "24 one"),
        ("en", "500 gr", "500 g"),
        ("es", "2 kilogramos", "2 kg"),
        ("en", "500 millilitres", "500 ml"),
        ("en", "A$5", "5 AUD"),
        ("en", "2 kg apples", "2 kg"),
        ("fr", "75 cl", "750 ml"),
        ("en", "£.50", "0.5 GBP"),
        ("en", '\ufeff"3"\r\n', "3 one"),
        ("en", "12 m²", "12 m2"),
        ("en", "1,000,000 credits", "1000000 credit"),
        ("fr", "1\u202f200,5 kWh", "1200.5 kWh"),
        ("fr", "2h30", "2.5 h"),
        ("pt", "R$ 12,90", "12.9 BRL"),
        ("fr", "12€50", "12.5 EUR"),
        ("fr", "1 200 € 05", "1200.05 EUR"),
        ("fr", "12 euros et 5 centimes", "12.05 EUR"),
        ("de", "12 Euro 50", "12.5 EUR"),
        ("es", "12 euros con 50", "12.5 EUR"),
        ("pt", "12 reais e 50 centavos", "12.5 BRL"),
        ("en", "3£20", "3.2 GBP"),
        ("ar", "12 يورو و50 سنتا", "12.5 EUR"),
        ("fr", "1m20", "1.2 m"),
        ("fr", "1 kg 500", "1.5 kg"),
        ("es", "2 horas y media", "2.5 h"),
        ("es", "hora y cuarto", "1.25 h"),
        ("es", "Dos kilos y medio de papas", "2.5 kg"),
        ("es", "tres cuartos de hora", "0.75 h"),
        ("es", "media docena", "6 one"),
        ("en", "2 and a half", "2.5 one"),
        ("en", "two and a half hours", "2.5 h"),
        ("en", "an hour and a half", "1.5 h"),
        ("en", "half an hour", "0.5 h"),
        ("en", "a quarter of an hour", "0.25 h"),
        ("en", "one hour and 20 minutes", "80 min"),
        ("de", "anderthalb Stunden", "1.5 h"),
        ("de", "zweieinhalb Stunden", "2.5 h"),
        ("de", "eine halbe Stunde", "0.5 h"),
        ("de", "Dreiviertelstunde", "0.75 h"),
        ("de", "eine Dreiviertelstunde", "0.75 h"),
        ("de", "2 halbe Hähnchen", "2 one"),
        ("de", "2 kg halbe Walnüsse", "2 kg"),
        ("fr", "2h et demie", "2.5 h"),
        ("fr", "une demi-heure", "0.5 h"),
        ("fr", "un quart d\u2019heure", "0.25 h"),
        ("fr", "2 heures trois quarts", "2.75 h"),
        ("pt", "duas horas e meia", "2.5 h"),
        ("pt", "meia hora", "0.5 h"),
        ("ar", "ساعتان ونصف", "2.5 h"),
        ("ar", "3 ساعات وربع", "3.25 h"),
        ("ar", "نصف ساعة", "0.5 h"),
        ("ar", "\u200f\u0661\u066b\u0665 ساعة", "1.5 h"),
    ],
)
def test_what_people_type_is_read(language: str, text: str, meant: str) -> None:
    assert parse_amount(text, language) == amount(meant)


@pytest.mark.parametrize(
    ("language", "text", "question"),
    [
        ("en", "1,0000 h", "1 h or 10000 h"),
        ("de", "1.500 €", "1500 EUR or 1,50 EUR"),
        ("en", "1.125 kg", "1.1250 kg or 1125 kg"),
        ("en", "$5", "5 USD / 5 CAD"),
        ("es", "200 pesos", "200 MXN"),
        ("en", "12$50", "12.50 USD"),
        ("en", "2 lb", "about 907 g"),
        ("en", "2 pounds", "907 g or 2 GBP"),
        ("de", "1 Pfund", "500 g / 454 g or 1 GBP"),
    ],
)
def test_ambiguous_text_gives_a_question(language: str, text: str, question: str) -> None:
    found = parse_amount(text, language)
    assert isinstance(found, Ambiguous)
    assert question in amounts.question_of(found, language)


@pytest.mark.parametrize(
    ("texts", "cause"),
    [
        (["", "NaN", "1/0", "1.2.3", "1 5", "1.5€50", "10²", "9" * 5000], "Write an amount"),
        (["-1", "\u22122 h", "0", "€-5"], "more than zero"),
        (["1000000000"], "at most"),
        (["⅓ kg", "0.0001", "1,2345"], "decimal places"),
        (["1e9", "2 cup", "2 ms", "2-3 h", "3 weeks", "2 square metres"], "no unit"),
        (["1 hora y pico", "3 quarts", "10 EUR hourly", "12€5", "12 JPY 50"], "no unit"),
        (["10 €/h", "€10/h", "10 EUR per hour", "10€ pro Stunde", "2 € each"], "a rate"),
    ],
)
def test_a_refusal_names_its_cause(texts: list[str], cause: str) -> None:
    for text in texts:
        found = parse_amount(text, "en")
        assert isinstance(found, Unreadable), text
        assert cause in found.reason, text


@pytest.mark.parametrize("text", ["2 sq m", "2 gal", "3 Pfd.", "5 centímetros", "4'"])
def test_an_unknown_measure_is_no_count_of_pieces(text: str) -> None:
    assert not isinstance(parse_amount(text, "en"), Amount)
    assert not isinstance(parse_amount(text, "en", "min", bare="h"), Amount)


def test_an_expected_unit_is_assumed_converted_or_named() -> None:
    assert parse_amount("2", "en", "h") == amount("2 h")
    assert parse_amount("90 min", "en", "h") == amount("1.5 h")
    assert parse_amount("1:20", "en", "min") == amount("80 min")
    assert parse_amount("$5", "en", "CAD") == amount("5 CAD")
    assert parse_amount("0", "en", "h", may_be_zero=True) == amount("0 h")
    assert parse_amount("2 kg", "en", "h") == Unreadable("This is counted in h, not kg.")
    assert isinstance(parse_amount("2 USD", "en", "EUR"), Unreadable)
    assert "0,333 h" in parse_amount("20 min", "de", "h").reason


def test_a_price_is_neither_metres_nor_things_without_asking() -> None:
    assert amounts.parse_price("30m", "en") == Ambiguous((amount("30 min"), amount("30 m")))
    for language in LANGUAGES:
        text = amounts.typed(amount("30 m"), language, is_price=True)
        assert amounts.parse_price(text, language) == amount("30 m")
    assert isinstance(amounts.parse_price("6 eggs", "en"), Unreadable)
    assert amounts.parse_price("10 €/h", "en", amount("90 min")).readings == (amount("15 EUR"),)
    assert parse_amount("30m", "en", "min") == amount("30 min")
    assert parse_amount("2", "en", "min", bare="h") == amount("120 min")


def test_a_message_holds_a_plain_positive_decimal_and_a_unit() -> None:
    for value in (1.5, None, "1e3", "NaN", "-1", "0", "1,5", "1\n", "\u0661", "1" * 10, "0.0001"):
        assert amounts.read_amount({"value": value, "unit": "h"}) is None
    for unit in ("hours", "eur", [], None):
        assert amounts.read_amount({"value": "1", "unit": unit}) is None
    assert amounts.read_amount({"value": "-1", "unit": "h"}, is_signed=True) == amount("-1 h")


def test_amounts_are_shown_with_the_marks_of_the_language() -> None:
    assert amounts.format_amount(amount("-1234.5 EUR"), words_for("de")) == "-1.234,50 EUR"
    assert amounts.format_amount(amount("1000.000 one"), words_for("en")) == "1,000"
    for minutes, told in {"20": "20 min", "-80": "-1 h 20 min", "600": "10 h"}.items():
        assert amounts.format_amount(amount(f"{minutes} min"), words_for("en")) == told


@given(
    st.integers(1, 99_999) | st.integers(1, amounts.VALUE_MAX * amounts.SCALE),
    st.sampled_from([*UNITS, "EUR", "CUP"]),
    st.sampled_from(list(LANGUAGES)),
)
def test_an_amount_survives_fields_messages_and_tables(
    count: int, unit: str, language: str
) -> None:
    one = amounts.amount_of(count, unit)
    assert one.thousandths == count
    assert amounts.read_amount(amounts.encode_amount(one)) == one
    assert parse_amount(amounts.typed(one, language), language) == one


@given(st.text("0159.,:/' -½h€", max_size=9) | st.text(max_size=9))
def test_whatever_is_accepted_fits_into_a_message(text: str) -> None:
    found = parse_amount(text, "de")
    if isinstance(found, Ambiguous):
        assert amounts.question_of(found, "de")
    elif isinstance(found, Amount):
        assert amounts.read_amount(amounts.encode_amount(found)) == found


@pytest.mark.parametrize("language", ["en", "de"])
@pytest.mark.parametrize("text", ["21.5 EUR", "1021.55 EUR", "21 EUR", "1.5 kg", "0.125 KWD"])
def test_a_phrase_shows_an_amount_as_pages_do(text: str, language: str) -> None:
    words = words_for(language)
    shown = words.translate(amounts.phrase_of(amount(text)))
    assert shown == amounts.format_amount(amount(text), words)


@pytest.mark.parametrize("text", ["40+46", "40 + 46 EUR", "40€+46€", "€40 + €46", "2*43"])
def test_a_sum_is_not_taken_for_a_unit(text: str) -> None:
    for found in (parse_amount(text, "en", "EUR"), amounts.parse_price(text, "en")):
        assert isinstance(found, Unreadable)
        assert "Write the total" in found.reason
