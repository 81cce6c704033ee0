"""Amounts: exact decimals with a unit, as stored in messages, typed and displayed.

In a message, an amount is ``{"value": "1.5", "unit": "h"}``. The unit is a key of ``units.UNITS``,
where ``one`` means pieces, or a currency code. Tables store the value in thousandths. A currency's
*coin* is its smallest unit, such as the cent.

The market's forms and methods call the ``parse_`` functions, which round nothing without asking.
They return a ``Reading``: the amount, a question (``Ambiguous``) or a refusal (``Unreadable``). The
user answers a question by typing the amount again, so questions show each amount in a form that has
one reading.

Typed digits such as ``1,250`` have two readings, because languages use the point and the comma
differently. ``numerals.split`` returns both as *numerals*, with the *name*: the words or symbols
around the number. It also reads fractions such as ``1/3``. Two rules choose between the numerals:

1. If the text is exactly how Lichen displays an amount in the reader's language, it is that amount.
2. A reading with more decimal places than the currency's coin gives way to the other one, so
   ``1,250 EUR`` is 1250 euros in English. But a currency with cents in cash keeps the reading in
   the reader's own notation: there, ``12.500 EUR`` may be twelve and a half.

If several readings remain, also of ``$`` or pounds, all are returned for the user to choose from.
``docs/reference/input.md`` has examples.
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
"""The largest value. In thousandths, nine million of these still fit an SQLite integer."""
TYPED_CHARACTERS_MAX = 60
"""Twice the length of the longest amount with the longest unit name."""
CHOICES_MAX = 3
"""How many currencies a question lists as examples."""

_VALUE = re.compile(r"-?[0-9]{1,9}(\.[0-9]{1,3})?")
"""A value in a message: up to nine digits, and up to three decimal places."""
_PER = r"per|pro|je|par|por|an?(?!\$)|die|each|apiece|لكل"
"""The words that make a rate, as in ``10 € an hour``. The ``A`` of ``A$`` is not one."""
_RATE = re.compile(rf"(?i)(.*?) ?(?:/|\b(?:{_PER})\b) ?(.*)")
"""A name such as ``€/h``. The groups are the unit that is paid, and the unit that is paid for."""
_ARITHMETIC = re.compile(r"[+*\xd7]\D{0,2}\d")
"""What follows the first number in a sum or product, such as ``+46`` in ``40+46``."""
_METRES = {"ar": "متر", "de": "Meter", "es": "metros", "fr": "mètres", "pt": "metros"}
"""The unit ``m`` in full, by language. ``parse_price`` asks whether a bare ``m`` is minutes."""


class Amount(Struct, frozen=True):
    """A value with a unit, such as ``h``, ``kg`` or the code of a currency."""

    value: Decimal
    unit: str

    @property
    def thousandths(self) -> int:
        """Return the value in thousandths of the unit, as the tables store it."""
        return int(self.value * SCALE)


class Ambiguous(Struct, frozen=True):
    """A text with several readings, the likeliest first, or with a rounded one to confirm."""

    readings: tuple[Amount, ...]
    question: str = ""
    """A phrase for the user. If it is empty, ``question_of`` builds one from the readings."""


class Unreadable(Struct, frozen=True):
    """A text that is not an amount."""

    reason: str
    """A phrase for the user."""


Reading = Amount | Ambiguous | Unreadable


def amount_of(thousandths: int, unit: str) -> Amount:
    """Return the amount for a value in thousandths, as the tables store it."""
    return Amount(Decimal(thousandths) / SCALE, unit)


def read_amount(plain: object, *, is_signed: bool = False) -> Amount | None:
    """Parse an amount in the content of a message, or return None if it is malformed.

    Zero and negative values count as malformed, unless ``is_signed``.
    """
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
    """Return an amount in another unit, such as hours in minutes.

    Returns ``Unreadable`` if the units measure different things, or the result is too large or
    would need rounding.
    """
    return _exact(Fraction(amount.value), amount.unit, unit, "en")


def rounded(amount: Amount, unit: str) -> Amount | None:
    """Return an amount in another unit, rounded to thousandths but never to zero.

    Returns None if the units measure different things, as two different currencies do.
    """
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

    A number without a unit is in ``bare``, or else in ``unit``, or else counts pieces. ``bare`` is
    for an account that counts minutes, but in which ``2`` means two hours.
    """
    numerals, name = _split(text, language)
    if not numerals:
        return Unreadable(N_("Write an amount such as 3, 2 h, ½ kg or 20 EUR."))
    first_value = numerals[0].value
    if first_value < 0 or (first_value == 0 and not may_be_zero):
        return Unreadable(N_("An amount must be more than zero."))
    measure = _measure(name, unit) if name else (Fraction(1), bare or unit or "one")
    if measure is None:
        return _ask_about_unit(numerals, name, unit, language)
    size, typed_unit = measure
    is_printed = _is_printed(text, first_value, typed_unit, language)
    values = [first_value] if is_printed else _plausible_values(numerals, typed_unit)
    readings = [_exact(value * size, typed_unit, unit, language) for value in values]
    amounts = tuple(dict.fromkeys(reading for reading in readings if isinstance(reading, Amount)))
    # If the likeliest reading is refused, a single other one does not silently take its place.
    return Ambiguous(amounts) if len(amounts) > 1 else readings[0]


def parse_price(
    text: str, language: str, quantity: Amount | None = None, *, may_be_zero: bool = False
) -> Reading:
    """Parse a credit limit, or the price of all of ``quantity``.

    Unlike in ``parse_amount``, ``30m`` gives a question, since in a price it more likely means
    minutes than metres. A rate such as ``10 €/h`` gives a question with the total, if ``quantity``
    allows computing that. Things such as ``6 eggs`` are refused.
    """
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
            return _refuse_unit(thing)
    return parse_amount(text, language, may_be_zero=may_be_zero)


def parse_money(
    text: str,
    language: str,
    currency: str = "",
    *,
    may_be_zero: bool = False,
    may_be_negative: bool = False,
) -> Reading:
    """Parse money that can be paid in whole coins. Other units and finer values are refused.

    ``currency`` applies to a bare number, and settles a symbol such as ``$`` that it shares with
    others. If it is empty, the text must name its currency.
    """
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
        return _in_coins(_plausible_values(numerals, currency), currency, language)
    # "12 pounds" may be a weight elsewhere, but here it can only be money.
    pounds = [unit for _size, unit in units.guesses_for(name) if units.is_currency(unit)]
    codes = currencies_called(name, currency) or pounds
    if not codes:
        reason = N_("“{name}” is no currency. Write a code such as EUR or USD.", name=name)
        return _refuse_sum_or_rate(name) or Unreadable(reason)
    if len(codes) > 1:
        return _which_currency(numerals, name, codes, language)
    code = codes[0]
    is_printed = _is_payable(value, code) and _is_printed(text, value, code, language)
    return _in_coins([value] if is_printed else _plausible_values(numerals, code), code, language)


def thing_in(text: str, language: str) -> str:
    """Return ``eggs`` for ``6 eggs``; empty if the text names a unit, a rate or nothing."""
    name = _split(text, language)[1]
    first_word = name.partition(" ")[0]
    is_unit_or_rate = (
        units.is_unit_name(first_word) or currencies_called(name) or _RATE.fullmatch(name)
    )
    return name if units.is_thing(name) and not is_unit_or_rate else ""


def format_amount(amount: Amount, words: Words) -> str:
    """Format an amount for display; 60 minutes or more become hours and minutes.

    ``words`` is the reader's translator. Its ``isolate`` keeps the sign, the number and the unit in
    order within right-to-left text.
    """
    text = " ".join(_format_part(value, unit, words) for value, unit in _parts(amount))
    return words.isolate(f"-{text}" if amount.value < 0 else text)


def format_coins(amount: Amount, words: Words) -> str:
    """Format money without its currency, with all decimal places of the coin: ``86.00``."""
    return words.isolate(_with_coins(amount, *_separators(words.language)))


def format_money(amount: Amount, words: Words) -> str:
    """Format money with all decimal places of the coin, and the currency: ``86.00 EUR``."""
    return words.isolate(f"{_with_coins(amount, *_separators(words.language))} {amount.unit}")


def phrase_of(amount: Amount) -> Phrase:
    """Return the absolute amount as a phrase, to be formatted in the reader's language later."""
    parts = _parts(amount)
    template = " ".join(
        f"{{n{index}}}{_padding(value, unit)} {unit}" for index, (value, unit) in enumerate(parts)
    )
    values = {f"n{index}": _phrase_number(value) for index, (value, _unit) in enumerate(parts)}
    # The template is "{n0} h {n1} min", for example. Pieces are shown without their unit.
    return Phrase(template.removesuffix(" one"), values)


def format_unit(unit: str, words: Words) -> str:
    """Return the label that follows a number; it is empty for pieces."""
    return words.gettext("credit") if unit == "credit" else {"one": "", "m2": "m²"}.get(unit, unit)


def typed(amount: Amount, language: str, *, is_price: bool = False) -> str:
    """Return a text for an input field that parses to exactly this amount.

    Pass ``is_price`` if ``parse_price`` will read the field, so that metres are written in full.
    """
    mark = decimal_mark(language)
    number = encode_value(amount.value).replace(".", mark) + _padding(amount.value, amount.unit)
    # "1.125" could also be read as thousands, but "1.1250" cannot.
    if len(split(number, mark)[0]) > 1:
        number += "0"
    unit = _METRES.get(language, "metres") if is_price and amount.unit == "m" else amount.unit
    return number if amount.unit == "one" else f"{number} {unit}"


def typed_coins(amount: Amount, language: str) -> str:
    """Return the number for an input field, which ``parse_money`` reads with the currency."""
    return _with_coins(amount, decimal_mark(language), group="")


def question_of(ambiguous: Ambiguous, language: str) -> str:
    """Return a question that lists the readings, each as it can be typed."""
    if ambiguous.question:
        return ambiguous.question
    *others, last = (
        typed(in_hours(reading), language, is_price=True) for reading in ambiguous.readings
    )
    if not others:
        return N_("That is about {near}. Is that close enough? Write it that way.", near=last)
    return N_(
        "Do you mean {one} or {other}? Write it that way.", one=" / ".join(others), other=last
    )


def decimal_mark(language: str) -> str:
    """Return the decimal separator of a language."""
    return _separators(language)[0]


def _parts(amount: Amount) -> list[tuple[Decimal, str]]:
    """Return the values and units to display, without the sign: 80 min is 1 h and 20 min."""
    hours, minutes = divmod(abs(amount.value), UNITS["h"].size)
    if amount.unit != "min" or not hours:
        return [(abs(amount.value), amount.unit)]
    return [(hours, "h"), (minutes, "min")] if minutes else [(hours, "h")]


def _phrase_number(value: Decimal) -> float:
    """Return a value as a type that a ``Phrase`` can hold, and formats as a number."""
    return int(value) if value == int(value) else float(value)


def _padding(value: Decimal, unit: str) -> str:
    """Return the zero that turns 21.5 into 21.50, if the unit is a currency."""
    return "0" if unit not in UNITS and len(encode_value(value).partition(".")[2]) == 1 else ""


def _coin_places(currency: str) -> int:
    """Return the decimal places of a currency's coin, but at most the three of an amount."""
    return min(units.decimal_places(currency), 3)


def _with_coins(amount: Amount, mark: str, group: str) -> str:
    """Return the signed number of some money, with at least the decimal places of its coin."""
    sign = "-" if amount.value < 0 else ""
    return sign + _digits(abs(amount.value), _coin_places(amount.unit), mark, group)


def _format_part(value: Decimal, unit: str, words: Words) -> str:
    places = 2 if _padding(value, unit) else 0
    number = _digits(value, places, *_separators(words.language))
    return f"{number} {format_unit(unit, words)}".rstrip()


def _digits(value: Decimal, places_min: int, mark: str, group: str) -> str:
    """Write a value of zero or more, with the decimal ``mark`` and ``group`` between thousands."""
    whole, _, decimals = encode_value(value).partition(".")
    decimals = decimals.ljust(places_min, "0")
    return f"{int(whole):,}".replace(",", group) + (decimals and mark + decimals)


def _split(text: str, language: str) -> tuple[list[Numeral], str]:
    """Return the numerals and the name in a text; no numerals if it is too long or no amount."""
    return split(text, decimal_mark(language)) if len(text) <= TYPED_CHARACTERS_MAX else ([], "")


def _is_printed(text: str, value: Fraction, unit: str, language: str) -> bool:
    """Return whether Lichen prints exactly this text for a value, on a page or in a phrase."""
    words = words_for(language if language in LANGUAGES else "en")
    amount = amount_of(int(value * SCALE), unit)
    printed = (format_amount(amount, words), words.translate(phrase_of(amount)))
    return normalise(text) in map(normalise, printed)


def _plausible_values(numerals: list[Numeral], unit: str) -> list[Fraction]:
    """Return the values that a number can have in a unit, the likeliest first.

    For a currency this applies the second rule of the module. For other units all values remain.
    """
    values = [numeral.value for numeral in numerals]
    # A doubtful numeral is what the user meant if they mistyped: "12,5000" may be 125,000 with the
    # comma misplaced. Decimal places cannot show whether they did, so all values remain.
    if not units.is_currency(unit) or any(numeral.is_doubtful for numeral in numerals):
        return values
    coin_places = _coin_places(unit)
    in_own_language = numerals[0]
    # "KD 1.250" is how an English receipt writes a dinar and a quarter.
    if in_own_language.places == coin_places:
        return values[:1]
    # In English "12.500 €" need not mean thousands. But rupiahs have no cents in cash, so
    # "Rp 27.500" does mean thousands.
    if units.has_cents_in_cash(unit) and in_own_language.places > coin_places:
        return values
    # If every reading is finer than the coin, all remain, for the caller to accept or refuse.
    return [numeral.value for numeral in numerals if numeral.places <= coin_places] or values


def _is_payable(value: Fraction, currency: str) -> bool:
    """Return whether a value is a whole number of the currency's smallest coin."""
    coins: Fraction = value * 10 ** _coin_places(currency)
    return coins.denominator == 1


def _in_coins(values: list[Fraction], currency: str, language: str) -> Reading:
    """Return the money for the values that a text can have, the likeliest of which is first.

    If whole coins cannot pay that first value, the refusal suggests rounded amounts, unless the
    currency has no decimal places.
    """
    value = values[0]
    if _is_payable(value, currency):
        readings = [_exact(value, currency, None, language) for value in values]
        amounts = tuple(reading for reading in readings if isinstance(reading, Amount))
        return Ambiguous(amounts) if len(amounts) > 1 else readings[0]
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
    """Return what the words around a number stand for: ``(10, "ml")`` for ``cl``.

    ``unit`` is the expected unit, if any. Returns None if the name has no single, exact meaning.
    """
    if measure := units.measure_in(name, unit):
        return measure
    if _RATE.fullmatch(name):
        return None
    # "pounds" is unclear by itself, but not where GBP is expected.
    if unit and (Fraction(1), unit) in units.guesses_for(name):
        return Fraction(1), unit
    if unit in {None, "one"} and thing_in(f"1 {name}", "en"):
        return Fraction(1), "one"
    # A unit of goods may be followed by a thing, which is dropped, as in "2 kg apples". Words after
    # a time or a price are not dropped, since they can change its meaning, as in "5 EUR off".
    first_word, _, rest = name.partition(" ")
    measure = measure_of(first_word)
    # A rest that begins with "and" continues the amount, so it must not be dropped.
    is_rest_a_thing = units.is_thing(rest) and not re.match(rf"{AND} ", rest)
    is_unit_of_goods = measure and measure[1] in {"one", "g", "kg", "ml", "l"}
    return measure if is_unit_of_goods and is_rest_a_thing else None


def _ask_about_unit(
    numerals: list[Numeral], name: str, unit: str | None, language: str
) -> Ambiguous | Unreadable:
    """Return the question or error for a unit name without one exact meaning."""
    if refusal := _refuse_sum_or_rate(name):
        return refusal
    first_word = name.partition(" ")[0]
    codes = currencies_called(first_word)
    is_shared_symbol = len(codes) > 1
    if unit is None and is_shared_symbol:
        return _which_currency(numerals, first_word, codes, language)
    value = numerals[0].value
    # Pounds and ounces are offered as whole grams, and "pounds" also as GBP.
    guesses = [
        _nearest(Fraction(round(value * size) or 1) if guessed_unit == "g" else value, guessed_unit)
        for size, guessed_unit in units.guesses_for(first_word)
    ]
    # A guess drops out if it cannot be converted to the expected unit.
    if fitting := tuple(filter(None, (rounded(guess, unit or guess.unit) for guess in guesses))):
        return Ambiguous(fitting)
    if unit and (guesses or is_shared_symbol):
        reason = N_("This is counted in {unit}, not {other}.", unit=unit, other=first_word)
        return Unreadable(reason)
    return _refuse_unit(name)


def _refuse_sum_or_rate(name: str) -> Unreadable | None:
    """Return the refusal if the words around a number make it a sum or a rate; else None."""
    if _ARITHMETIC.search(name):
        return Unreadable(N_("Lichen does not calculate. Write the total as one amount."))
    if _RATE.fullmatch(name):
        return Unreadable(N_("This is a rate. How much is it in all? Write the total."))
    return None


def _which_currency(
    numerals: list[Numeral], name: str, codes: list[str], language: str
) -> Ambiguous:
    """Return the question for a name such as ``$``, which may mean any of ``codes``."""
    readings = tuple(
        _nearest(_plausible_values(numerals, code)[0], code) for code in codes[:CHOICES_MAX]
    )
    question = N_(
        "Which currency do you mean by “{name}”? Write its code, such as {examples}.",
        name=name,
        examples=" / ".join(typed(reading, language) for reading in readings),
    )
    return Ambiguous(readings, question)


def _refuse_unit(name: str) -> Unreadable:
    # The first of ``UNITS`` is "one", for which people type a bare number.
    known = ", ".join([*list(UNITS)[1:], "EUR", "USD", "…"])
    return Unreadable(N_("“{name}” is no unit. Use: {units}", name=name, units=known))


def _total(value: Fraction, name: str, quantity: Amount) -> Amount | None:
    """Return the cost of a quantity at a rate such as ``€/h``, or None if it does not apply."""
    rate = _RATE.fullmatch(name)
    if not rate:
        return None
    paid = measure_of(rate[1])
    # In "2 € each" nothing follows. "x" is a name for pieces.
    per = measure_of(rate[2] or "x")
    if not (paid and per):
        return None
    paid_size, paid_unit = paid
    per_size, per_unit = per
    factor = factor_of(quantity.unit, per_unit)
    if not factor:
        return None
    return _nearest(value * paid_size * Fraction(quantity.value) * factor / per_size, paid_unit)


def _exact(value: Fraction, from_unit: str, unit: str | None, language: str) -> Amount | Unreadable:
    """Convert a value from ``from_unit`` to ``unit`` without rounding, or say why that fails.

    If ``unit`` is None, the value keeps its unit. Only hours that three decimal places cannot hold,
    such as a third, become minutes.
    """
    unit = unit or ("min" if from_unit == "h" and not _is_in_thousandths(value) else from_unit)
    factor = factor_of(from_unit, unit)
    if factor is None:
        return Unreadable(N_("This is counted in {unit}, not {other}.", unit=unit, other=from_unit))
    value *= factor
    if abs(value) > VALUE_MAX:
        return Unreadable(N_("An amount can be at most {most}.", most=VALUE_MAX))
    if _is_in_thousandths(value):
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


def _is_in_thousandths(value: Fraction) -> bool:
    """Return whether a value has at most three decimal places."""
    return (value * SCALE).denominator == 1


def _nearest(value: Fraction, unit: str) -> Amount:
    """Round a value to thousandths. What would round to zero becomes one thousandth."""
    return amount_of(round(value * SCALE) or 1, unit)


@cache
def _separators(language: str) -> tuple[str, str]:
    """Return the decimal and thousands separators of a language."""
    from babel import localedata, numbers  # noqa: PLC0415 (slow to import)

    locale = language if localedata.exists(language) else "en"
    return numbers.get_decimal_symbol(locale), numbers.get_group_symbol(locale)
