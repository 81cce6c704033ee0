"""Amounts: exact decimals with a unit, as stored in messages, typed and displayed.

In a message, an amount is ``{"value": "1.5", "unit": "h"}``. Typed text can have two readings,
because languages use the point and the comma differently; so can ``$`` and pounds. Then all
readings are returned for the user to choose from. Nothing is rounded without asking.
"""

import re
import unicodedata
from decimal import Decimal
from fractions import Fraction
from functools import cache

from msgspec import Struct

from lichen.apps.market import units
from lichen.apps.market.number_words import AND, with_digits
from lichen.apps.market.units import UNITS, Measure, factor_of, is_unit, measure_of
from lichen.feed.canonical import JsonValue
from lichen.words import N_, Phrase, Words

SCALE = 1000
"""Three decimal places: enough for the grams of a kilogram and the minor unit of any currency."""
VALUE_MAX = 999_999_999
"""In thousandths, nine million times this amount still fits into an SQLite integer."""
TYPED_CHARACTERS_MAX = 60
"""Twice the length of the longest amount with the longest unit name."""
CHOICES_MAX = 3
"""How many currencies a question lists as examples."""

_VALUE = re.compile(r"-?[0-9]{1,9}(\.[0-9]{1,3})?")
_TYPED = re.compile(r"([^\d.,]*)([.,]?\d(?:[\d.,:/' ]*\d)?)(?:[.,]-)?(.*)")
_FRACTION = re.compile(r"(?:(\d+) )?(\d+)/([1-9]\d*)")
_CLOCK = re.compile(r"(\d+):([0-5]\d) ?(\D*)")
_TWO_PARTS = re.compile(rf"(\d+) ?([^\W\d]+)\.?,? ?(?:{AND} ?)?(\d+) ?(\D*)", re.IGNORECASE)
_IMPLIED = {"h": (r"[0-5]\d", "min"), "kg": (r"\d{3}", "g"), "m": (r"\d\d", "cm")}
"""The digits that may follow a unit without a name, as in ``2h30``, and what they count."""
_CENT = r"(?:cents?|cts?|c|centimes?|c[eéê]ntimos?|centavos?|pence|p|rappen|سنتا?)\.?"
_WITH_CENTS = re.compile(
    rf"(\d[\d.,' ]*?) ?([^\d ,]+?),? ?(?: (?:{AND}|con|com) ?)?(\d\d?) ?({_CENT})?", re.IGNORECASE
)
_PER = r"per|pro|je|par|por|an?(?!\$)|die|each|apiece|لكل"
_RATE = re.compile(rf"(?i)(.*?) ?(?:/|\b(?:{_PER})\b) ?(.*)")
_ARITHMETIC = re.compile(r"[+*\xd7]\D{0,2}\d")
_METRES = {"ar": "متر", "de": "Meter", "es": "metros", "fr": "mètres", "pt": "metros"}
_SIGNS = str.maketrans("\u2212\u2013\u2044\u2019\u066c", "--/''")


class Amount(Struct, frozen=True):
    """A value with a unit, such as ``h``, ``kg`` or the code of a currency."""

    value: Decimal
    unit: str

    @property
    def thousandths(self) -> int:
        """Return the value as the tables store it."""
        return int(self.value * SCALE)


class Ambiguous(Struct, frozen=True):
    """A text with several readings, the likeliest first, or with a rounded one to confirm."""

    readings: tuple[Amount, ...]
    question: str = ""
    """A phrase for the user, if the readings alone do not explain the question."""


class Unreadable(Struct, frozen=True):
    """A text that is not an amount."""

    reason: str
    """A phrase for the user."""


Reading = Amount | Ambiguous | Unreadable


def amount_of(thousandths: int, unit: str) -> Amount:
    """Return the amount for a value as the tables store it."""
    return Amount(Decimal(thousandths) / SCALE, unit)


def read_amount(plain: object, *, is_signed: bool = False) -> Amount | None:
    """Parse an amount in a message, or return None. Unless signed, it must be above zero."""
    if not isinstance(plain, dict):
        return None
    value = plain.get("value")
    unit = plain.get("unit", "")
    if not (isinstance(value, str) and _VALUE.fullmatch(value) and is_unit(unit)):
        return None
    number = Decimal(value)
    return Amount(number, unit) if is_signed or number > 0 else None


def encode_value(value: Decimal) -> str:
    """Return the canonical form of a number: no exponent and no trailing zeros."""
    return f"{value.normalize():f}" if value else "0"


def encode_amount(amount: Amount) -> dict[str, JsonValue]:
    """Return an amount in the format of messages."""
    return {"value": encode_value(amount.value), "unit": amount.unit}


def convert(amount: Amount, unit: str) -> Amount | Unreadable:
    """Return an amount in another unit of its dimension, if that is exact."""
    return _exact(Fraction(amount.value), amount.unit, unit, "en")


def rounded(amount: Amount, unit: str) -> Amount | None:
    """Return the nearest amount above zero in another unit; None if it has another dimension."""
    factor = factor_of(amount.unit, unit)
    return None if factor is None else _nearest(Fraction(amount.value) * factor, unit)


def in_hours(amount: Amount) -> Amount:
    """Convert an hour or more of minutes to hours if that is exact; leave anything else."""
    hours = convert(amount, "h")
    return hours if isinstance(hours, Amount) and hours.value >= 1 else amount


def parse_amount(
    text: str, language: str, unit: str | None = None, *, may_be_zero: bool = False, bare: str = ""
) -> Reading:
    """Parse typed text, and convert it to ``unit`` if one is given.

    A number without a unit is in ``bare``, or else in ``unit``.
    """
    values, name = _split(text, language)
    if not values:
        return Unreadable(N_("Write an amount such as 3, 2 h, ½ kg or 20 EUR."))
    if values[0] < 0 or not (values[0] or may_be_zero):
        return Unreadable(N_("An amount must be more than zero."))
    measure = _measure(name, unit) if name else (Fraction(1), bare or unit or "one")
    if measure is None:
        return _doubt(values[0], name, unit, language)
    size, named = measure
    results = [_exact(value * size, named, unit, language) for value in values]
    amounts = tuple(dict.fromkeys(each for each in results if isinstance(each, Amount)))
    return Ambiguous(amounts) if len(amounts) > 1 else results[0]


def parse_price(
    text: str, language: str, quantity: Amount | None = None, *, may_be_zero: bool = False
) -> Reading:
    """Parse a limit or the price of a quantity. Here ``30m`` more likely means minutes."""
    values, name = _split(text, language)
    if values and values[0] > 0:
        if name.lower().removesuffix(".") == "m":
            return Ambiguous(tuple(_nearest(values[0], unit) for unit in ("min", "m")))
        if quantity and (total := _total(values[0], name, quantity)):
            question = N_(
                "A price is for all of it. Do you mean {total}? Write it that way.",
                total=typed(total, language),
            )
            return Ambiguous((total,), question)
        if thing := thing_in(text, language):
            return _no_unit(thing)
    return parse_amount(text, language, may_be_zero=may_be_zero)


def parse_money(
    text: str,
    language: str,
    currency: str = "",
    *,
    may_be_zero: bool = False,
    may_be_negative: bool = False,
) -> Reading:
    """Parse money that can be paid in coins. ``currency`` applies if the text names no other."""
    values, name = _split(text, language)
    name = name.strip("- ")
    if not values:
        return Unreadable(N_("Write an amount such as 12.50 or 20 EUR."))
    if (values[0] < 0 and not may_be_negative) or not (values[0] or may_be_zero):
        return Unreadable(N_("An amount must be more than zero."))
    measure = _measure(name, currency or None) if name else (Fraction(1), currency)
    if measure is None:
        return _doubt(values[0], name, None, language)
    code = measure[1]
    if not units.is_currency(code):
        return Unreadable(N_("Write the amount with its currency, such as 20 EUR."))
    places = _coin_places(code)
    payable = [value for value in values if (value * 10**places).denominator == 1]
    if not payable:
        return Unreadable(N_("This has more decimal places than {currency} has.", currency=code))
    return _exact(payable[0], code, None, language)


def thing_in(text: str, language: str) -> str:
    """Return what a text such as ``6 eggs`` counts; empty if it names a unit or nothing."""
    name = _split(text, language)[1]
    first = name.partition(" ")[0]
    is_other = units.is_unit_name(first) or _RATE.fullmatch(name)
    return name if units.is_thing(name) and not is_other else ""


def format_amount(amount: Amount, words: Words) -> str:
    """Format an amount for display; 60 minutes or more become hours and minutes."""
    text = " ".join(_format_part(value, unit, words) for value, unit in _parts(amount))
    return words.isolate(f"-{text}" if amount.value < 0 else text)


def format_coins(amount: Amount, words: Words) -> str:
    """Format money without its currency, with all decimal places of the coin: ``86.00``."""
    return words.isolate(_with_coins(amount, *_marks(words.language)))


def format_money(amount: Amount, words: Words) -> str:
    """Format money with all decimal places of the coin, and the currency: ``86.00 EUR``."""
    return words.isolate(f"{_with_coins(amount, *_marks(words.language))} {amount.unit}")


def phrase_of(amount: Amount) -> Phrase:
    """Return the absolute amount as a phrase, to be formatted in the reader's language later."""
    parts = _parts(amount)
    template = " ".join(
        f"{{n{place}}}{_padding(value, unit)} {unit}" for place, (value, unit) in enumerate(parts)
    )
    values = {f"n{place}": _number(value) for place, (value, _unit) in enumerate(parts)}
    return Phrase(template.removesuffix(" one"), values)


def format_unit(unit: str, words: Words) -> str:
    """Return the label that follows a number; it is empty for pieces."""
    return words.gettext("credit") if unit == "credit" else {"one": "", "m2": "m²"}.get(unit, unit)


def typed(amount: Amount, language: str, *, is_price: bool = False) -> str:
    """Return a text for an input field that parses to exactly this amount."""
    mark = decimal_mark(language)
    number = encode_value(amount.value).replace(".", mark) + _padding(amount.value, amount.unit)
    if len(_readings(number, mark)) > 1:
        number += "0"
    unit = _METRES.get(language, "metres") if is_price and amount.unit == "m" else amount.unit
    return number if amount.unit == "one" else f"{number} {unit}"


def typed_coins(amount: Amount, language: str) -> str:
    """Return the number for an input field, which ``parse_money`` reads with the currency."""
    return _with_coins(amount, decimal_mark(language), group="")


def question_of(found: Ambiguous, language: str) -> str:
    """Return a question that lists the readings, each as it can be typed."""
    if found.question:
        return found.question
    *some, last = (typed(in_hours(each), language, is_price=True) for each in found.readings)
    if not some:
        return N_("That is about {near}. Is that close enough? Write it that way.", near=last)
    return N_("Do you mean {one} or {other}? Write it that way.", one=" / ".join(some), other=last)


def decimal_mark(language: str) -> str:
    """Return the decimal separator of a language."""
    return _marks(language)[0]


def _parts(amount: Amount) -> list[tuple[Decimal, str]]:
    hours, minutes = divmod(abs(amount.value), UNITS["h"].size)
    if amount.unit != "min" or not hours:
        return [(abs(amount.value), amount.unit)]
    return [(hours, "h"), (minutes, "min")] if minutes else [(hours, "h")]


def _number(value: Decimal) -> float:
    return int(value) if value == int(value) else float(value)


def _padding(value: Decimal, unit: str) -> str:
    """Return the zero that turns 21.5 into 21.50, if the unit is a currency."""
    return "0" if unit not in UNITS and len(encode_value(value).partition(".")[2]) == 1 else ""


def _coin_places(currency: str) -> int:
    """Return the decimal places of a currency's coin, as far as an amount can hold them."""
    return min(units.decimal_places(currency), 3)


def _with_coins(amount: Amount, mark: str, group: str) -> str:
    whole, _, decimals = encode_value(abs(amount.value)).partition(".")
    decimals = decimals.ljust(_coin_places(amount.unit), "0")
    sign = "-" if amount.value < 0 else ""
    return sign + f"{int(whole):,}".replace(",", group) + (decimals and mark + decimals)


def _format_part(value: Decimal, unit: str, words: Words) -> str:
    mark, group = _marks(words.language)
    whole, _, places = encode_value(value).partition(".")
    places += _padding(value, unit)
    number = f"{int(whole):,}".replace(",", group) + (places and mark + places)
    return f"{number} {format_unit(unit, words)}".rstrip()


def _split(text: str, language: str) -> tuple[list[Fraction], str]:
    """Return the possible values of the number in a text, and the words around it."""
    mark = decimal_mark(language)
    text = _plain(text).replace("\u066b", mark) if len(text) <= TYPED_CHARACTERS_MAX else ""
    if money := _join_cents(text, mark):
        return money
    text = with_digits(text)
    if joined := _join(text):
        return [joined[0]], "metres" if joined[1] == "m" else joined[1]
    if not (found := _TYPED.fullmatch(text)):
        return [], ""
    values = [-each if "-" in found[1] else each for each in _readings(found[2], mark)]
    return values, " ".join(f"{found[1].removeprefix('+')} {found[3]}".split())


def _join_cents(text: str, mark: str) -> tuple[list[Fraction], str] | None:
    """Return the possible values and the currency's name in a text such as ``12€50``."""
    found = _WITH_CENTS.fullmatch(text)
    # 12€5 may mean five cents or fifty.
    if not found or not (len(found[3]) == 2 or found[4]):
        return None
    name = found[2]
    measure = measure_of(name)
    codes = [measure[1]] if measure else units.currencies_called(name)
    if not any(units.is_currency(code) and units.decimal_places(code) == 2 for code in codes):
        return None
    wholes = (each for each in _readings(found[1], mark) if each.denominator == 1)
    return [each + Fraction(int(found[3]), 100) for each in wholes], name


def _join(text: str) -> Measure | None:
    """Return the sum of two parts such as ``1:20``, ``1h 30m`` or ``1 kg 200 g``."""
    if clock := _CLOCK.fullmatch(text):
        text = f"{clock[1]} {clock[3].removesuffix('.') or 'h'} {clock[2]}"
    found = _TWO_PARTS.fullmatch(text)
    if not found or not (large := measure_of(found[2])):
        return None
    (size, unit) = large
    digits, implied = _IMPLIED.get(unit, ("", ""))
    small = _measure(found[4] or (implied if re.fullmatch(digits, found[3]) else ""), unit)
    if small is None or not 0 < (part := small[0] * (factor_of(small[1], unit) or 0)) < size:
        return None
    return int(found[1]) * size + int(found[3]) * part, unit


def _measure(name: str, unit: str | None) -> Measure | None:
    """Return the measure that the words around a number name, given the expected unit."""
    if _RATE.fullmatch(name):
        return None
    if unit in {"h", "min"} and name.lower().removesuffix(".") == "m":
        return Fraction(1), "min"
    same = Fraction(1), unit or ""
    if unit in units.currencies_called(name) or same in units.guesses_for(name):
        return same
    if unit in {None, "one"} and thing_in(f"1 {name}", "en"):
        return Fraction(1), "one"
    # Goods may follow, as in "2 kg apples". After a time or price, words can change the meaning.
    first, _, rest = name.partition(" ")
    measure = measure_of(first)
    is_named = units.is_thing(rest) and not re.match(rf"{AND} ", rest)
    is_goods = measure and measure[1] in {"one", "g", "kg", "ml", "l"}
    return measure if not rest or (is_goods and is_named) else None


def _doubt(value: Fraction, name: str, unit: str | None, language: str) -> Ambiguous | Unreadable:
    """Return the question or error for a unit name without one exact meaning."""
    if _ARITHMETIC.search(name):
        return Unreadable(N_("Lichen does not calculate. Write the total as one amount."))
    if _RATE.fullmatch(name):
        return Unreadable(N_("This is a rate. How much is it in all? Write the total."))
    first = name.partition(" ")[0]
    if unit is None and (codes := units.currencies_called(first)):
        readings = tuple(_nearest(value, code) for code in codes[:CHOICES_MAX])
        question = N_(
            "Which currency do you mean by “{name}”? Write its code, such as {examples}.",
            name=first,
            examples=" / ".join(typed(each, language) for each in readings),
        )
        return Ambiguous(readings, question)
    guesses = [
        _nearest(Fraction(round(value * size) or 1) if named == "g" else value, named)
        for size, named in units.guesses_for(first)
    ]
    if fitting := tuple(filter(None, (rounded(each, unit or each.unit) for each in guesses))):
        return Ambiguous(fitting)
    if unit and (guesses or units.currencies_called(first)):
        return Unreadable(N_("This is counted in {unit}, not {other}.", unit=unit, other=first))
    return _no_unit(name)


def _no_unit(name: str) -> Unreadable:
    known = ", ".join([*list(UNITS)[1:], "EUR", "USD", "…"])
    return Unreadable(N_("“{name}” is no unit. Use: {units}", name=name, units=known))


def _total(value: Fraction, name: str, quantity: Amount) -> Amount | None:
    """Return the cost of a quantity at a rate such as ``€/h``, or None if it does not apply."""
    rate = _RATE.fullmatch(name)
    paid, per = (measure_of(rate[1]), measure_of(rate[2] or "x")) if rate else (None, None)
    if not (paid and per and (factor := factor_of(quantity.unit, per[1]))):
        return None
    return _nearest(value * paid[0] * Fraction(quantity.value) * factor / per[0], paid[1])


def _plain(text: str) -> str:
    """Normalise a text to ASCII digits and signs, single spaces and no direction marks."""
    # Without the space, 1½ would become 11/2, and 10² would become 102.
    text = re.sub(r"(?<=\d)[^\x00-\x7f]", _set_apart, text)
    text = unicodedata.normalize("NFKC", text).translate(_SIGNS)
    text = "".join(str(unicodedata.decimal(c, c)) for c in text if unicodedata.category(c) != "Cf")
    # Strip only enclosing quotes: in 4' the mark is a unit.
    return re.sub("^[\"'“”„]+(.*?)[\"'“”„]*$", r"\1", " ".join(text.split()))


def _set_apart(found: re.Match[str]) -> str:
    return f" {found[0]}" if unicodedata.category(found[0]) == "No" else found[0]


def _readings(number: str, mark: str) -> list[Fraction]:
    """Return the possible values of a number in a language with this decimal separator."""
    if found := _FRACTION.fullmatch(number):
        return [int(found[1] or 0) + Fraction(int(found[2]), int(found[3]))]
    other = "," if mark == "." else "."
    values = []
    for point, group in ((mark, other), (other, mark)):
        grouped = rf"[1-9]\d{{0,2}}(?:[{group}' ]\d{{3}})+"
        if found := re.fullmatch(rf"(\d*|{grouped})(?:[{point}](\d+))?", number):
            values.append(Fraction(re.sub(r"\D", "", found[1]) + "." + (found[2] or "0")))
    if re.fullmatch(rf"[1-9]\d*[{other}]\d{{3,}}", number):
        values.append(Fraction(number.replace(other, "")))
    return list(dict.fromkeys(values))


def _exact(value: Fraction, named: str, unit: str | None, language: str) -> Amount | Unreadable:
    """Convert a value from the unit ``named`` to ``unit``, or to one that holds it exactly."""
    unit = unit or ("min" if named == "h" and not _fits(value) else named)
    factor = factor_of(named, unit)
    if factor is None:
        return Unreadable(N_("This is counted in {unit}, not {other}.", unit=unit, other=named))
    value *= factor
    if abs(value) > VALUE_MAX:
        return Unreadable(N_("An amount can be at most {most}.", most=VALUE_MAX))
    if _fits(value):
        return amount_of(int(value * SCALE), unit)
    near = typed(_nearest(value, unit), language)
    if unit == "h" and (value * UNITS["h"].size).denominator == 1:
        question = N_(
            "This is counted in hours, which cannot hold these minutes exactly. "
            "Round to {near}? Write it that way.",
            near=near,
        )
        return Unreadable(question)
    return Unreadable(N_("Use at most three decimal places, such as {near}.", near=near))


def _fits(value: Fraction) -> bool:
    return (value * SCALE).denominator == 1


def _nearest(value: Fraction, unit: str) -> Amount:
    return amount_of(round(value * SCALE) or 1, unit)


@cache
def _marks(language: str) -> tuple[str, str]:
    """Return the decimal and thousands separators of a language."""
    from babel import localedata, numbers  # noqa: PLC0415 (slow to import)

    locale = language if localedata.exists(language) else "en"
    return numbers.get_decimal_symbol(locale), numbers.get_group_symbol(locale)
