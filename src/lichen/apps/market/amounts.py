"""Amounts: an exact decimal number with a unit, in messages and as people type and read it.

In a message an amount is ``{"value": "1.5", "unit": "h"}``. What a person types may have two
readings, because languages use the point and the comma differently. Then both are returned, and the
person chooses. Nothing is rounded.
"""

import re
import unicodedata
from decimal import Decimal
from fractions import Fraction
from functools import cache

from msgspec import Struct

from lichen.feed.canonical import JsonValue
from lichen.words import N_, Words

PLACES = 3
"""Decimal places: enough for grams of a kilogram and for the coins of every currency."""
SCALE = 1000
VALUE_MAX = 999_999_999
"""Nine million of the largest amount, in thousandths, fit into an integer of SQLite."""
TYPED_CHARACTERS_MAX = 60
"""The longest amount with the longest name of a unit has half as many."""


class Unit(Struct, frozen=True):
    """A unit other than a currency."""

    label: str
    dimension: str
    size: int
    """In the smallest unit of its dimension."""
    om2: str
    """Its name in the Ontology of Units of Measure 2."""
    names: str
    """What people type for it, in the languages of Lichen. A final ``s`` may be added."""


UNITS = {
    "one": Unit("one", "count", 1, "one", "x \xd7 pc piece stück stk pièce pieza peça قطعة قطع"),
    "min": Unit("minute", "time", 1, "minute-Time", "minute minuten minuto دقيقة دقائق"),
    "h": Unit("hour", "time", 60, "hour", "hr hour std stunde stunden heure hora ساعة ساعات"),
    # A day of work is not 24 hours, so days are not converted.
    "d": Unit("day", "days", 1, "day", "day tag tage jour día dia يوم أيام"),
    "g": Unit("gram", "mass", 1, "gram", "gram gramm gramme gramo grama غرام"),
    "kg": Unit("kilogram", "mass", 1000, "kilogram", "kilo kilogram kilogramm quilo كغ كيلو"),
    "ml": Unit("millilitre", "volume", 1, "millilitre", "مل"),
    "l": Unit("litre", "volume", 1000, "litre", "litre liter litro لتر"),
    "m": Unit("metre", "length", 1, "metre", "metre meter mètre metro متر"),
    "m2": Unit("square metre", "area", 1, "squareMetre", "qm sqm"),
    "kWh": Unit("kilowatt hour", "energy", 1, "kilowattHour", ""),
    "credit": Unit("credit", "credit", 1, "", "crédit crédito punkt punkte نقطة نقاط"),
}
_NAMES = {
    name: code for code, unit in UNITS.items() for name in (code.lower(), *unit.names.split())
}
_NAMES |= {"€": "EUR", "euro": "EUR", "يورو": "EUR", "£": "GBP", "r$": "BRL", "us$": "USD"}
_DOLLARS = frozenset({"ARS", "AUD", "CAD", "CLP", "COP", "HKD", "MXN", "NZD", "SGD", "USD", "UYU"})
"""Currencies that are written ``$``. The sign alone does not say which one is meant."""
_CURRENCY = re.compile("[A-Z]{3}")
_VALUE = re.compile(r"-?[0-9]{1,9}(\.[0-9]{1,3})?")
_TYPED = re.compile(r"([^\d.,]*)([.,]?\d(?:[\d.,:/' ]*\d)?)(?:[.,]-)?(.*)")
_FRACTION = re.compile(r"(?:(\d+) )?(\d+)/([1-9]\d*)")
_CLOCK = re.compile(r"(\d+)(?::| ?h ?)([0-5]\d) ?(?:(?<!:\d\d)(?<!:\d\d )min|h)?", re.IGNORECASE)
_SIGNS = str.maketrans("\u2212\u2013\u2044\u2019\u066c", "--/''")


class Amount(Struct, frozen=True):
    """So much of a unit, which is a key of ``UNITS`` or the code of a currency."""

    value: Decimal
    unit: str

    @property
    def thousandths(self) -> int:
        """Return the value as tables keep it."""
        return int(self.value * SCALE)


class Ambiguous(Struct, frozen=True):
    """A text with two readings, the likelier first. The person must choose."""

    readings: tuple[Amount, ...]


class Unreadable(Struct, frozen=True):
    """A text that is no amount."""

    reason: str
    """A phrase for the person."""


def amount_of(thousandths: int, unit: str) -> Amount:
    """Return the amount of a number in a table."""
    return Amount(Decimal(thousandths) / SCALE, unit)


def is_unit(unit: object) -> bool:
    """Tell whether a message may name this unit. No list of currencies decides: lists change."""
    return isinstance(unit, str) and (unit in UNITS or _CURRENCY.fullmatch(unit) is not None)


def read_amount(plain: object, *, is_signed: bool = False) -> Amount | None:
    """Read an amount of a message; None if it is none. Unless signed it is more than zero."""
    if not isinstance(plain, dict):
        return None
    value, unit = plain.get("value"), plain.get("unit", "")
    if not (isinstance(value, str) and _VALUE.fullmatch(value) and is_unit(unit)):
        return None
    number = Decimal(value)
    return Amount(number, unit) if is_signed or number > 0 else None


def encode_value(value: Decimal) -> str:
    """Return the one way in which programs get a number: no exponent, no zeros at the end."""
    return f"{value.normalize():f}" if value else "0"


def encode_amount(amount: Amount) -> dict[str, JsonValue]:
    """Return an amount as it stands in a message."""
    return {"value": encode_value(amount.value), "unit": amount.unit}


def convert(amount: Amount, unit: str) -> Amount | Unreadable:
    """Return an amount in another unit of its dimension, if that is exact."""
    return _exact(Fraction(amount.value), amount.unit, unit, "en")


def parse_unit(text: str) -> str | None:
    """Return the unit that a person means by ``Hours``, ``€`` or ``chf``; None if unknown."""
    name = _plain(text).lower().removesuffix(".")
    if known := _NAMES.get(name) or (len(name) > 2 and _NAMES.get(name.removesuffix("s"))):
        return known
    is_word = name in {"all", "cup", "pen", "top", "mop", "gel"} and not text.isupper()
    return name.upper() if not is_word and name.upper() in _currencies() else None


def parse_amount(
    text: str, language: str, unit: str | None = None, *, may_be_zero: bool = False
) -> Amount | Ambiguous | Unreadable:
    """Read what a person typed. With a ``unit`` the result has that unit, which may be left out."""
    mark = decimal_mark(language)
    text = _plain(text).replace("\u066b", mark) if len(text) <= TYPED_CHARACTERS_MAX else ""
    if clock := _CLOCK.fullmatch(text):
        text = f"{clock[1]} {clock[2]}/60 h"
    found = _TYPED.fullmatch(text)
    values = _readings(found[2], mark) if found else []
    if not found or not values:
        return Unreadable(N_("Write an amount such as 3, 2 h, ½ kg or 20 EUR."))
    if "-" in found[1] or not (values[0] or may_be_zero):
        return Unreadable(N_("An amount must be more than zero."))
    name = f"{found[1].removeprefix('+')} {found[3]}".strip()
    named = parse_unit(name) if name else unit or "one"
    if name == "$" and unit in _DOLLARS:
        named = unit
    if named is None:
        units = ", ".join([*list(UNITS)[1:], "EUR", "USD", "…"])
        return Unreadable(N_("“{name}” is no unit. Use: {units}", name=name, units=units))
    results = [_exact(value, named, unit or named, language) for value in values]
    amounts = tuple(dict.fromkeys(each for each in results if isinstance(each, Amount)))
    return Ambiguous(amounts) if len(amounts) > 1 else results[0]


def format_amount(amount: Amount, words: Words) -> str:
    """Return an amount for a reader."""
    mark, group = _marks(words.language)
    whole, _, places = encode_value(abs(amount.value)).partition(".")
    if places and amount.unit not in UNITS:
        places = places.ljust(2, "0")
    number = "-" * (amount.value < 0) + f"{int(whole):,}".replace(",", group)
    number += places and mark + places
    return words.isolate(f"{number} {format_unit(amount.unit, words)}".rstrip())


def format_unit(unit: str, words: Words) -> str:
    """Return what stands behind a number; nothing for pieces."""
    return words.gettext("credit") if unit == "credit" else {"one": "", "m2": "m²"}.get(unit, unit)


def typed(amount: Amount, language: str) -> str:
    """Return a text for a field, which ``parse_amount`` reads as this amount and no other."""
    mark = decimal_mark(language)
    number = encode_value(amount.value).replace(".", mark)
    if len(_readings(number, mark)) > 1:
        number += "0"
    return number if amount.unit == "one" else f"{number} {amount.unit}"


def question_of(found: Ambiguous, language: str) -> str:
    """Return the phrase that shows both readings, each as it can be typed."""
    one, other = (typed(each, language) for each in found.readings)
    return N_("Do you mean {one} or {other}? Write it that way.", one=one, other=other)


def decimal_mark(language: str) -> str:
    """Return what stands before the decimal places in a language."""
    return _marks(language)[0]


def _plain(text: str) -> str:
    """Return a text with ASCII digits and signs, single spaces, and no marks of direction."""
    # Without the space, 1½ would become 11/2, and 10² would become 102.
    text = re.sub(r"(?<=\d)[^\x00-\x7f]", _set_apart, text)
    text = unicodedata.normalize("NFKC", text).translate(_SIGNS)
    text = "".join(str(unicodedata.decimal(c, c)) for c in text if unicodedata.category(c) != "Cf")
    return " ".join(text.split()).strip("\"'“”„")


def _set_apart(found: re.Match[str]) -> str:
    return " " * (unicodedata.category(found[0]) == "No") + found[0]


def _readings(number: str, mark: str) -> list[Fraction]:
    """Return what a number can mean to somebody whose decimal mark this is."""
    if found := _FRACTION.fullmatch(number):
        return [int(found[1] or 0) + Fraction(int(found[2]), int(found[3]))]
    other = "," if mark == "." else "."
    values = []
    for point, group in ((mark, other), (other, mark)):
        grouped = rf"[1-9]\d{{0,2}}(?:[{group}' ]\d{{3}})+"
        if found := re.fullmatch(rf"(\d*|{grouped})(?:[{point}](\d+))?", number):
            values.append(Fraction(re.sub(r"\D", "", found[1]) + "." + (found[2] or "0")))
    if re.fullmatch(rf"[1-9]\d*[{other}]\d+", number):
        values.append(Fraction(number.replace(other, "")))
    return list(dict.fromkeys(values))


def _exact(value: Fraction, named: str, unit: str, language: str) -> Amount | Unreadable:
    """Return so much of a named unit in another one."""
    if named != unit:
        old, new = UNITS.get(named), UNITS.get(unit)
        if old is None or new is None or old.dimension != new.dimension:
            return Unreadable(N_("This is counted in {unit}, not {other}.", unit=unit, other=named))
        value = value * old.size / new.size
    if abs(value) > VALUE_MAX:
        return Unreadable(N_("An amount can be at most {most}.", most=VALUE_MAX))
    if (value * SCALE).denominator != 1:
        near = typed(amount_of(round(value * SCALE) or 1, unit), language)
        return Unreadable(N_("Use at most three decimal places, such as {near}.", near=near))
    return amount_of(int(value * SCALE), unit)


@cache
def _marks(language: str) -> tuple[str, str]:
    """Return the decimal mark of a language and its mark between thousands."""
    from babel import localedata, numbers  # noqa: PLC0415 (slow to import)

    locale = language if localedata.exists(language) else "en"
    return numbers.get_decimal_symbol(locale), numbers.get_group_symbol(locale)


@cache
def _currencies() -> frozenset[str]:
    from babel.numbers import list_currencies  # noqa: PLC0415 (slow to import)

    return frozenset(list_currencies())
