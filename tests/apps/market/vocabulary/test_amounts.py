"""Amounts as people type them, and as messages hold them."""

from datetime import date
from decimal import Decimal
from itertools import product
from random import Random

import pytest
from babel.numbers import format_currency, get_territory_currencies, list_currencies
from hypothesis import given
from hypothesis import strategies as st

from lichen.apps.market import amounts
from lichen.apps.market.amounts import Ambiguous, Amount, Unreadable, parse_amount, parse_money
from lichen.apps.market.units import UNITS, decimal_places
from lichen.words import LANGUAGES, words_for
from lichen.words.words import isolate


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
        ("de", "1.500 Kilo", "1500 kg or 1,5 kg"),
        ("de", "1,500 kg", "1,5 kg or 1500 kg"),
        ("en", "1.125 kilos", "1.1250 kg or 1125 kg"),
        ("en", "$5", "5 USD / 5 CAD"),
        ("es", "200 pesos", "200 MXN"),
        ("en", "12$50", "12.50 USD"),
        ("en", "2 lb", "about 907 g"),
        ("en", "2 pounds", "907 g or 2 GBP"),
        ("de", "1 Pfund", "500 g / 454 g or 1 GBP"),
    ],
)
def test_ambiguous_text_gives_a_question(language: str, text: str, question: str) -> None:
    parsed = parse_amount(text, language)
    assert isinstance(parsed, Ambiguous)
    assert question in amounts.question_of(parsed, language)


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
        parsed = parse_amount(text, "en")
        assert isinstance(parsed, Unreadable), text
        assert cause in parsed.reason, text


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
    for minutes, expected in {"20": "20 min", "-80": "-1 h 20 min", "600": "10 h"}.items():
        assert amounts.format_amount(amount(f"{minutes} min"), words_for("en")) == expected


@given(
    st.integers(1, 99_999) | st.integers(1, amounts.VALUE_MAX * amounts.SCALE),
    st.sampled_from([*UNITS, "EUR", "CUP"]),
    st.sampled_from(list(LANGUAGES)),
)
def test_an_amount_survives_fields_messages_and_tables(
    count: int, unit: str, language: str
) -> None:
    original = amounts.amount_of(count, unit)
    assert original.thousandths == count
    assert amounts.read_amount(amounts.encode_amount(original)) == original
    assert parse_amount(amounts.typed(original, language), language) == original


@given(st.text("0159.,:/' -½h€", max_size=9) | st.text(max_size=9))
def test_whatever_is_accepted_fits_into_a_message(text: str) -> None:
    parsed = parse_amount(text, "de")
    if isinstance(parsed, Ambiguous):
        assert amounts.question_of(parsed, "de")
    elif isinstance(parsed, Amount):
        assert amounts.read_amount(amounts.encode_amount(parsed)) == parsed


@pytest.mark.parametrize("language", ["en", "de"])
@pytest.mark.parametrize("text", ["21.5 EUR", "1021.55 EUR", "21 EUR", "1.5 kg", "0.125 KWD"])
def test_a_phrase_shows_an_amount_as_pages_do(text: str, language: str) -> None:
    words = words_for(language)
    translated = words.translate(amounts.phrase_of(amount(text)))
    assert translated == amounts.format_amount(amount(text), words)


@pytest.mark.parametrize("text", ["40+46", "40 + 46 EUR", "40€+46€", "€40 + €46", "2*43"])
def test_a_sum_is_not_taken_for_a_unit(text: str) -> None:
    for parsed in (parse_amount(text, "en", "EUR"), amounts.parse_price(text, "en")):
        assert isinstance(parsed, Unreadable)
        assert "Write the total" in parsed.reason


RECEIPTS = {
    "3800 JPY": [
        *("JP¥3,800", "3,800円", "3.800 JPY", "3,800 yen", "3800.00 JPY", "¥3,800 JPY"),
        *("合計 \uff13\uff0c\uff18\uff10\uff10円", "JP¥3,800-", "3,800 Japanese yen"),
    ],
    "100000 JPY": ["100,000 JPY", "100.000 JPY"],
    "12345 KRW": ["₩12,345", "12,345원", "￦12.345"],
    "1234.56 EUR": [
        *("1.234,56 €", "1 234,56 €", "1\u202f234,56\xa0€", "€1,234.56", "EUR1234,56"),
        *("€1,234.56 EUR", "SUMME EUR 1.234,56", "Total TTC : 1 234,56 €", "+1.234,56 €"),
    ],
    "1200 EUR": ["€ 1.200,-", "1.200,-- €", "1200 euros."],
    "1234.5 CHF": ["CHF 1'234.50", "CHF 1\u2019234.50", "SFr. 1234.50", "1234.50 Swiss francs"],
    "123456 INR": ["₹1,23,456.00", "₹ 1,23,456", "Rs.1,23,456/- INR"],
    "150000 IDR": ["Rp 150.000", "Rp150.000,-", "Rp. 150,000", "IDR 150.000,00"],
    "27555 IDR": ["Rp 27.555", "Rp27,555"],
    "0.5 CHF": ["CHF -.50"],
    "125.5 SEK": ["125:50 SEK"],
    "150000 VND": ["150.000đ", "150.000 ₫", "150,000 VNĐ"],
    "12.5 USD": [
        *("US $12.50", "$12.50 USD", "USD $12.50", "12,50 $ US", "USD12.50", "U$S 12,50"),
        *("Total (USD): 12.50", "Amount due: US$12.50", "12.50 US dollars", "you owe US$12.50"),
    ],
    "12.5 AED": ["\u0661\u0662\u066b\u0665\u0660 د.إ", "\u200f12.50 د.إ.\u200f"],
    "1.25 KWD": ["\u0661\u066b\u0662\u0665\u0660 د.ك", "KD 1.25"],
    "1234.56 BRL": ["R$ 1.234,56"],
    "12.5 PEN": ["S/ 12.50", "S/.12.50"],
    "12.5 PLN": ["12,50 zł", "12,50 ZŁ"],
    "4500 HUF": ["4 500 Ft.", "4.500,- Ft"],
    "250 CZK": ["250,- Kč"],
    "250 THB": ["฿250"],
    "250 TRY": ["₺250,00", "250 TL"],
    "250 ILS": ["₪250"],
    "250 PHP": ["₱250"],
    "250 RUB": ["250 ₽", "250 руб."],  # noqa: RUF001 (Cyrillic)
    "250 UAH": ["250 ₴"],
    "250 MYR": ["RM250.00"],
    "250 SGD": ["S$250"],
    "250 CAD": ["C$250", "250 $ CA"],
    "250 MXN": ["MX$250", "$250 MXN"],
    "250 TWD": ["NT$250"],
    "250 ZAR": ["R250"],
}
SPOKEN = ["en", "de", "fr", "es", "pt", "ar"]


@pytest.mark.parametrize("meant", RECEIPTS)
def test_a_receipt_is_read_in_every_language(meant: str) -> None:
    for text, language in product(RECEIPTS[meant], SPOKEN):
        assert parse_amount(text, language) == amount(meant), (text, language)
        assert amounts.parse_price(text, language) == amount(meant), (text, language)
        assert parse_money(text, language, "NOK") == amount(meant), (text, language)


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        ("¥3,800", "3800 JPY"),
        ("￥3,800.00", "3800 CNY"),
        ("3,800", "3800 JPY"),
        ("Fr. 12.\u2013", "12 CHF"),
        ("12.-", "12 CHF"),
        ("Rs. 1,200/-", "1200 INR"),
        ("Rs.50", "50 PKR"),
        ("kr. 125,00", "125 DKK"),
        ("125:-", "125 SEK"),
        ("Total: 12.50", "12.5 EUR"),
        ("$15.000", "15000 CLP"),
        ("$.50", "0.5 JMD"),
        ("£12", "12 EGP"),
        ("C$12", "12 NIO"),
        ("12,50 KM", "12.5 BAM"),
        ("500 ft", "500 HUF"),
        ("12 pounds", "12 GBP"),
        ("12 XYZ", "12 XYZ"),
    ],
)
def test_the_expected_currency_settles_a_symbol_and_the_marks(text: str, meant: str) -> None:
    money = amount(meant)
    for language in SPOKEN:
        assert parse_amount(text, language, money.unit) == money, language
        assert parse_money(text, language, money.unit) == money, language


@pytest.mark.parametrize("language", SPOKEN)
def test_a_shared_symbol_asks_only_for_the_currency(language: str) -> None:
    for reading in (parse_amount("¥3 800", language), parse_money("¥3 800", language, "EUR")):
        assert reading.readings == (amount("3800 JPY"), amount("3800 CNY"))
    for text in ("$5", "Rs. 1,200/-", "kr. 125,00", "Fr. 12.-", "500 F CFA"):
        assert "Which currency" in parse_money(text, language, "EUR").question


def test_three_decimal_places_are_real_for_dinars() -> None:
    assert parse_money("KD 1.250", "en") == amount("1.25 KWD")
    assert parse_amount("12,500 DT", "fr") == amount("12.5 TND")
    assert parse_money("KD 1.250", "de") == Ambiguous((amount("1250 KWD"), amount("1.25 KWD")))


def test_a_tenth_of_a_cent_is_not_taken_for_thousands() -> None:
    assert parse_amount("3.333 EUR", "en") == amount("3.333 EUR")
    for text in ("3.333", "3.333 €", "EUR 3.333"):
        both = Ambiguous((amount("3.333 EUR"), amount("3333 EUR")))
        assert parse_amount(text, "en", "EUR") == both
    assert "3.33 EUR / 3333 EUR" in parse_money("3.333", "en", "EUR").reason


@pytest.mark.parametrize(("text", "language"), [("12.500 EUR", "en"), ("€12,500", "de")])
def test_the_readers_own_decimal_mark_is_not_taken_for_thousands(text: str, language: str) -> None:
    both = Ambiguous((amount("12.5 EUR"), amount("12500 EUR")))
    for parse in (parse_money, parse_amount, amounts.parse_price):
        assert parse(text, language) == both
        assert parse(text, "de" if language == "en" else "en") == amount("12500 EUR")


@pytest.mark.parametrize("text", ["12,5000", "INR.500"])
def test_a_slip_is_not_settled_by_the_coin(text: str) -> None:
    assert isinstance(parse_money(text, "en", "INR"), Ambiguous)


@pytest.mark.parametrize(
    "text", ["-12.50", "\u221212,50 €", "€-12.50", "-€12.50", "12.50-", "12,50- €", "(€12.50)"]
)
def test_money_is_negative_only_where_that_is_allowed(text: str) -> None:
    assert parse_money(text, "en", "EUR", may_be_negative=True) == amount("-12.5 EUR")
    assert "more than zero" in parse_money(text, "en", "EUR").reason
    assert "more than zero" in parse_amount(text, "en", "EUR").reason


@pytest.mark.parametrize(
    ("texts", "currency", "cause"),
    [
        (["", "lots", "1.2.3"], "EUR", "Write an amount"),
        (["12.50", "Total: 12.50"], "", "with its currency"),
        (["2 h", "6 eggs", "5 credit", "5k", "€5 USD", "Zorkmids: 5", "2-3"], "EUR", "no currency"),
        (["0"], "EUR", "zero"),
        (["0.125", "12.505 EUR", "0.001", "⅓"], "EUR", "only 2 decimal places"),
        (["3.80", "3.5 JPY"], "JPY", "no decimal places"),
        (["40+46", "10 €/h"], "EUR", "Write the total"),
        (["1000000000"], "EUR", "at most"),
    ],
)
def test_a_refusal_of_money_names_its_cause(texts: list[str], currency: str, cause: str) -> None:
    for text in texts:
        assert cause in parse_money(text, "en", currency).reason, text


def test_money_is_shown_with_the_places_of_its_coin() -> None:
    english = words_for("en")
    assert amounts.format_coins(amount("86 EUR"), english) == "86.00"
    assert amounts.format_coins(amount("3800 JPY"), english) == "3,800"
    assert amounts.format_coins(amount("3.333 EUR"), english) == "3.333"
    assert amounts.format_money(amount("-1200.5 KWD"), words_for("de")) == "-1.200,500 KWD"
    assert amounts.format_money(amount("0 EUR"), words_for("ar").for_pages()) == isolate("0.00 EUR")
    assert amounts.typed_coins(amount("1200.5 EUR"), "fr") == "1200,50"


def counts(rng: Random, most: int) -> list[int]:
    """Return numbers of any size, and of the sizes that have one separator and so two readings."""
    any_size = rng.randint(1, min(most, 10 ** rng.randint(1, 12)))
    return [any_size, rng.randint(1000, 999_999), rng.randint(1000, 999_999) * 1000 % most or 1]


@pytest.mark.parametrize("language", SPOKEN)
def test_whatever_is_printed_is_read_back(language: str) -> None:
    rng = Random(language)
    words = words_for(language).for_pages()
    for unit in [*UNITS] * 20 + sorted(list_currencies()):
        for count in counts(rng, amounts.VALUE_MAX * amounts.SCALE):
            printed = amounts.amount_of(count, unit)
            for text in (
                amounts.format_amount(printed, words),
                words.translate(amounts.phrase_of(printed)),
                amounts.typed(printed, language),
            ):
                assert parse_amount(text, language, unit) == printed, text
                # Without an expected unit, "1 h 30 min" is read in hours.
                assert amounts.convert(parse_amount(text, language), unit) == printed, text


@pytest.mark.parametrize("language", SPOKEN)
def test_printed_money_is_read_back(language: str) -> None:
    rng = Random(language)
    words = words_for(language).for_pages()
    for code in sorted(list_currencies()):
        coin = 10 ** max(3 - decimal_places(code), 0)
        for count in counts(rng, amounts.VALUE_MAX * amounts.SCALE // coin):
            money = amounts.amount_of(rng.choice((1, -1)) * count * coin, code)
            for text, default in (
                (amounts.format_amount(money, words), "EUR"),
                (amounts.format_money(money, words), ""),
                (amounts.format_coins(money, words), code),
                (amounts.typed_coins(money, language), code),
            ):
                assert parse_money(text, language, default, may_be_negative=True) == money, text


@pytest.mark.parametrize(
    "locale",
    "en_US en_IN en_ZA de_CH de_AT fr_CA fr_CH es_MX es_CL es_PE es_CO pt_BR pt_PT nl_NL sv_SE "  # noqa: SIM905
    "da_DK nb_NO is_IS pl_PL cs_CZ hu_HU ro_RO uk_UA ru_RU tr_TR he_IL ar_EG ar_AE ar_MA ar_SA "
    "fa_IR hi_IN th_TH vi_VN id_ID ms_MY ja_JP ko_KR zh_CN zh_TW sw_KE ka_GE".split(),
)
def test_money_is_read_as_its_own_country_writes_it(locale: str) -> None:
    code = get_territory_currencies(locale[-2:], date(2025, 1, 1))[0]
    for value, language in product((7, 1234, -1234, 1234567), ("en", "de")):
        text = format_currency(value, code, locale=locale, numbering_system="default")
        money = parse_money(text, language, code, may_be_negative=True)
        assert money == Amount(Decimal(value), code), text


@given(st.text("0159.,:/' -()½€¥Rs\u066b", max_size=12) | st.text(max_size=9))
def test_accepted_money_is_whole_coins(text: str) -> None:
    money = parse_money(text, "de", "EUR", may_be_negative=True)
    if isinstance(money, Amount):
        assert amounts.read_amount(amounts.encode_amount(money), is_signed=True) == money
        assert money.value == round(money.value, decimal_places(money.unit))
