"""Amounts: exact decimals with a unit, as stored in messages, typed and displayed.

In a message, an amount is ``{"value": "1.5", "unit": "h"}``. Nothing is rounded without asking.

Typed digits such as ``1,250`` have two readings, because languages use the point and the comma
differently. Two rules choose between them:

1. A text that Lichen prints in the reader's language means what Lichen meant by it.
2. A reading with more decimal places than the currency's coin gives way to the other one. The
   exception is a tenth of a cent in the reader's own notation, which accounts can hold.

If several readings remain, also of ``$`` or pounds, all are returned for the user to choose from.
"""

import re
from decimal import Decimal
from fractions import Fraction
from functools import cache

from msgspec import Struct

from lichen.apps.market import units
from lichen.apps.market.currency_names import currencies_called
from lichen.apps.market.number_words import AND
from lichen.apps.market.numerals import Numeral, normalise, split
from lichen.apps.market.units import UNITS, Measure, factor_of, is_unit, measure_of
from lichen.feed.canonical import JsonValue
from lichen.words import LANGUAGES, N_, Phrase, Words, words_for

SCALE = 1000
"""Three decimal places: enough for the grams of a kilogram and the minor unit of any currency."""
VALUE_MAX = 999_999_999
"""In thousandths, nine million times this amount still fits into an SQLite integer."""
TYPED_CHARACTERS_MAX = 60
"""Twice the length of the longest amount with the longest unit name."""
CHOICES_MAX = 3
"""How many currencies a question lists as examples."""

_VALUE = re.compile(r"-?[0-9]{1,9}(\.[0-9]{1,3})?")
_PER = r"per|pro|je|par|por|an?(?!\$)|die|each|apiece|لكل"
_RATE = re.compile(rf"(?i)(.*?) ?(?:/|\b(?:{_PER})\b) ?(.*)")
_ARITHMETIC = re.compile(r"[+*\xd7]\D{0,2}\d")
_METRES = {"ar": "متر", "de": "Meter", "es": "metros", "fr": "mètres", "pt": "metros"}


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
    numerals, name = _split(text, language)
    if not numerals:
        return Unreadable(N_("Write an amount such as 3, 2 h, ½ kg or 20 EUR."))
    if numerals[0].value < 0 or not (numerals[0].value or may_be_zero):
        return Unreadable(N_("An amount must be more than zero."))
    measure = _measure(name, unit) if name else (Fraction(1), bare or unit or "one")
    if measure is None:
        return _doubt(numerals, name, unit, language)
    size, named = measure
    is_printed = _is_printed(text, numerals[0].value, named, language)
    values = [numerals[0].value] if is_printed else _real_values(numerals, named)
    results = [_exact(value * size, named, unit, language) for value in values]
    amounts = tuple(dict.fromkeys(result for result in results if isinstance(result, Amount)))
    return Ambiguous(amounts) if len(amounts) > 1 else results[0]


def parse_price(
    text: str, language: str, quantity: Amount | None = None, *, may_be_zero: bool = False
) -> Reading:
    """Parse a limit or the price of a quantity. Here ``30m`` more likely means minutes."""
    numerals, name = _split(text, language)
    if numerals and (value := numerals[0].value) > 0:
        if name.lower().removesuffix(".") == "m":
            return Ambiguous(tuple(_nearest(value, unit) for unit in ("min", "m")))
        if quantity and (total := _total(value, name, quantity)):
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
    numerals, name = _split(text, language)
    if not numerals:
        return Unreadable(N_("Write an amount such as 12.50 or 20 EUR."))
    value = numerals[0].value
    if value < 0 and not may_be_negative:
        return Unreadable(N_("An amount must be more than zero."))
    if value == 0 and not may_be_zero:
        return Unreadable(N_("The amount cannot be zero."))
    if not name:
        if not units.is_currency(currency):
            return Unreadable(N_("Write the amount with its currency, such as 20 EUR."))
        return _in_coins(_real_values(numerals, currency), currency, language)
    # Here pounds are no weight.
    pounds = [unit for _size, unit in units.guesses_for(name) if units.is_currency(unit)]
    codes = currencies_called(name, currency) or pounds
    if not codes:
        reason = N_("“{name}” is no currency. Write a code such as EUR or USD.", name=name)
        return _no_total(name) or Unreadable(reason)
    if len(codes) > 1:
        return _which_currency(numerals, name, codes, language)
    code = codes[0]
    is_printed = _is_payable(value, code) and _is_printed(text, value, code, language)
    return _in_coins([value] if is_printed else _real_values(numerals, code), code, language)


def thing_in(text: str, language: str) -> str:
    """Return what a text such as ``6 eggs`` counts; empty if it names a unit or nothing."""
    name = _split(text, language)[1]
    first = name.partition(" ")[0]
    is_other = units.is_unit_name(first) or currencies_called(name) or _RATE.fullmatch(name)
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
    if len(split(number, mark)[0]) > 1:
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
    sign = "-" if amount.value < 0 else ""
    return sign + _digits(abs(amount.value), _coin_places(amount.unit), mark, group)


def _format_part(value: Decimal, unit: str, words: Words) -> str:
    places = 2 if _padding(value, unit) else 0
    return f"{_digits(value, places, *_marks(words.language))} {format_unit(unit, words)}".rstrip()


def _digits(value: Decimal, places_min: int, mark: str, group: str) -> str:
    whole, _, decimals = encode_value(value).partition(".")
    decimals = decimals.ljust(places_min, "0")
    return f"{int(whole):,}".replace(",", group) + (decimals and mark + decimals)


def _split(text: str, language: str) -> tuple[list[Numeral], str]:
    return split(text, decimal_mark(language)) if len(text) <= TYPED_CHARACTERS_MAX else ([], "")


def _is_printed(text: str, value: Fraction, unit: str, language: str) -> bool:
    """Return whether Lichen prints exactly this text for a value, on a page or in a phrase."""
    words = words_for(language if language in LANGUAGES else "en")
    amount = amount_of(int(value * SCALE), unit)
    printed = (format_amount(amount, words), words.translate(phrase_of(amount)))
    return normalise(text) in map(normalise, printed)


def _real_values(numerals: list[Numeral], unit: str) -> list[Fraction]:
    """Return the values that a number can have in a unit, judging by the unit's coin if any."""
    values = [numeral.value for numeral in numerals]
    if not units.is_currency(unit) or any(numeral.is_doubtful for numeral in numerals):
        return values
    coin_places = _coin_places(unit)
    in_own_language = numerals[0]
    # "KD 1.250" is how an English receipt writes a dinar and a quarter.
    if in_own_language.places == coin_places:
        return values[:1]
    # Accounts hold tenths of a cent, so in English "3.333 €" need not mean thousands.
    if units.has_cents_in_cash(unit) and not _is_payable(values[0], unit):
        return values
    return [numeral.value for numeral in numerals if numeral.places <= coin_places] or values


def _is_payable(value: Fraction, currency: str) -> bool:
    """Return whether a value is a whole number of the currency's smallest coin."""
    coins: Fraction = value * 10 ** _coin_places(currency)
    return coins.denominator == 1


def _in_coins(values: list[Fraction], currency: str, language: str) -> Reading:
    """Return the money for the values that a text can have, or why coins cannot pay it."""
    value = values[0]
    if _is_payable(value, currency):
        results = [_exact(value, currency, None, language) for value in values]
        amounts = tuple(result for result in results if isinstance(result, Amount))
        return Ambiguous(amounts) if len(amounts) > 1 else results[0]
    places = _coin_places(currency)
    if not places:
        return Unreadable(N_("{currency} has no decimal places.", currency=currency))
    coin = Fraction(1, 10**places)
    choices = [round(value, places) or coin for value in values]
    reason = N_(
        "{currency} has only {places} decimal places. Do you mean {examples}? Write it that way.",
        currency=currency,
        places=places,
        examples=" / ".join(typed(_nearest(choice, currency), language) for choice in choices),
    )
    return Unreadable(reason)


def _measure(name: str, unit: str | None) -> Measure | None:
    """Return the measure that the words around a number name, given the expected unit."""
    if measure := units.measure_in(name, unit):
        return measure
    if _RATE.fullmatch(name):
        return None
    if unit and (Fraction(1), unit) in units.guesses_for(name):
        return Fraction(1), unit
    if unit in {None, "one"} and thing_in(f"1 {name}", "en"):
        return Fraction(1), "one"
    # Goods may follow, as in "2 kg apples". After a time or price, words can change the meaning.
    first, _, rest = name.partition(" ")
    measure = measure_of(first)
    is_named = units.is_thing(rest) and not re.match(rf"{AND} ", rest)
    is_goods = measure and measure[1] in {"one", "g", "kg", "ml", "l"}
    return measure if is_goods and is_named else None


def _doubt(
    numerals: list[Numeral], name: str, unit: str | None, language: str
) -> Ambiguous | Unreadable:
    """Return the question or error for a unit name without one exact meaning."""
    if refusal := _no_total(name):
        return refusal
    first = name.partition(" ")[0]
    codes = currencies_called(first)
    is_shared = len(codes) > 1
    if unit is None and is_shared:
        return _which_currency(numerals, first, codes, language)
    value = numerals[0].value
    guesses = [
        _nearest(Fraction(round(value * size) or 1) if named == "g" else value, named)
        for size, named in units.guesses_for(first)
    ]
    if fitting := tuple(filter(None, (rounded(guess, unit or guess.unit) for guess in guesses))):
        return Ambiguous(fitting)
    if unit and (guesses or is_shared):
        return Unreadable(N_("This is counted in {unit}, not {other}.", unit=unit, other=first))
    return _no_unit(name)


def _no_total(name: str) -> Unreadable | None:
    """Return the error if the words around a number make it part of a sum, or a rate."""
    if _ARITHMETIC.search(name):
        return Unreadable(N_("Lichen does not calculate. Write the total as one amount."))
    if _RATE.fullmatch(name):
        return Unreadable(N_("This is a rate. How much is it in all? Write the total."))
    return None


def _which_currency(
    numerals: list[Numeral], name: str, codes: list[str], language: str
) -> Ambiguous:
    readings = tuple(
        _nearest(_real_values(numerals, code)[0], code) for code in codes[:CHOICES_MAX]
    )
    question = N_(
        "Which currency do you mean by “{name}”? Write its code, such as {examples}.",
        name=name,
        examples=" / ".join(typed(reading, language) for reading in readings),
    )
    return Ambiguous(readings, question)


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
