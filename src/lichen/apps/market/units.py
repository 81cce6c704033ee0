"""The units used in messages, and the names that people type for these and other units.

The unit of an amount in a message is a key of ``UNITS``, or a currency code. A *name* is what
somebody typed beside a number, in any of Lichen's languages. ``amounts`` and ``numerals`` ask here
what a name means:

- a ``Measure``, if it has one exact meaning, as ``cl`` has;
- *guesses*, about which the user is asked, if it is ambiguous or needs rounding, as ``pounds``;
- a *thing* such as ``eggs``, which is counted in pieces: the unit ``one``.
"""

import re
from collections.abc import Mapping
from fractions import Fraction

from msgspec import Struct

from lichen.apps.market.currency_names import currencies_called, known_codes


class Unit(Struct, frozen=True):
    """A unit other than a currency."""

    label: str
    """The English name in the JSON-LD export."""
    dimension: str
    """What it measures. Only units of one dimension can be converted to each other."""
    size: int
    """How many of the smallest unit of this dimension it equals."""
    om2: str
    """The name in the Ontology of Units of Measure 2, for the export; empty if there is none."""
    names: str
    """What people type for it, in the languages of Lichen. A final ``s`` may be added."""


UNITS = {
    "one": Unit("one", "count", 1, "one", "x \xd7 pc piece stück stk st pièce pieza peça قطعة قطع"),
    "min": Unit("minute", "time", 1, "minute-Time", "mn minute minuten minuto دقيقة دقائق"),
    "h": Unit("hour", "time", 60, "hour", "hr hour std stunde stunden heure hora ساعة ساعات"),
    # A day of work is not 24 hours, so days are not converted.
    "d": Unit("day", "days", 1, "day", "day tag tage jour día dia يوم أيام"),
    "g": Unit("gram", "mass", 1, "gram", "gr gram gramm gramme gramo grama غرام جرام"),
    "kg": Unit(
        "kilogram",
        "mass",
        1000,
        "kilogram",
        "kilo kilogram kilogramm kilogramme kilogramo quilo quilograma كغ كيلو كيلوغرام كيلوجرام",
    ),
    "ml": Unit("millilitre", "volume", 1, "millilitre", "millilitre milliliter mililitro مل"),
    "l": Unit("litre", "volume", 1000, "litre", "lt ltr litre liter litro لتر"),
    "m": Unit("metre", "length", 1, "metre", "metre meter mètre metro متر"),
    "m2": Unit("square metre", "area", 1, "squareMetre", "qm sqm"),
    "kWh": Unit("kilowatt hour", "energy", 1, "kilowattHour", ""),
    "credit": Unit("credit", "credit", 1, "", "crédit crédito punkt punkte نقطة نقاط"),
}

Measure = tuple[Fraction, str]
"""A number and a unit that messages use: ``cl`` is ``(10, "ml")``."""

_UNIT_NAMES = {
    name: code for code, unit in UNITS.items() for name in (code.lower(), *unit.names.split())
}
_MULTIPLES = {
    "dozen dutzend douzaine docena dúzia": ("12", "one"),
    "mg": ("0.001", "g"),
    "t tonne tonnen tonelada": ("1000", "kg"),
    "cl": ("10", "ml"),
    "dl": ("100", "ml"),
    "mm": ("0.001", "m"),
    "cm": ("0.01", "m"),
    "km": ("1000", "m"),
}
"""Other names, separated by spaces, with their exact size in a unit that messages use."""
_POUND = ("453.59237", "g")
_UNCLEAR = {
    "lb": [_POUND],
    "oz ounce": [("28.349523125", "g")],
    "pound": [_POUND, ("1", "GBP")],
    "pfund pfd livre libra رطل": [("500", "g"), _POUND, ("1", "GBP")],
}
"""Names that are ambiguous, or whose size a message cannot hold exactly, with their guesses."""
_OTHER_MEASURES = re.compile(
    r"(cup|pint|quart|gallon|ton|inch|inche|foot|feet|yard|mile|acre|hectare|cent|sec|second"
    r"|gal|sq|sqft|tsp|tbsp|(kilo|quilo|mill?i|[cz]ent[ií]|d[eé][cz]i)(gram|lit|m[eè]t)\w*"
    r"|week|woche|wochen|semaine|semana|month|monat|monate|mois|mes|meses|mês|year|jahr|jahre)s?"
)
"""Unsupported units, whose number must not be taken for a count of pieces."""
_THING = re.compile(r"[^\W\d_][^\d/]{2,}|[^\x00-\x7f]+")
"""Three or more characters, a letter first, and no digit or slash; or no ASCII at all."""
_CURRENCY = re.compile("[A-Z]{3}")


def is_unit(unit: object) -> bool:
    """Return whether a message may use this unit. Any currency code passes, since lists change."""
    return isinstance(unit, str) and (unit in UNITS or is_currency(unit))


def is_money(unit: str) -> bool:
    """Return whether a unit is a currency or credit."""
    return unit == "credit" or is_currency(unit)


def is_currency(unit: str) -> bool:
    """Return whether a unit has the form of a currency code. The code need not exist."""
    return _CURRENCY.fullmatch(unit) is not None


def decimal_places(currency: str) -> int:
    """Return how many decimal places the smallest coin of a currency has."""
    from babel.numbers import get_currency_precision  # noqa: PLC0415 (slow to import)

    return get_currency_precision(currency)


def has_cents_in_cash(currency: str) -> bool:
    """Return whether cash is paid in hundredths of a currency, unlike rupiahs or forints."""
    from babel.core import get_global  # noqa: PLC0415 (slow to import)

    fractions = get_global("currency_fractions")
    _places, _step, cash_places, _cash_step = fractions.get(currency, fractions["DEFAULT"])
    return bool(cash_places == 2)


def factor_of(old: str, new: str) -> Fraction | None:
    """Return the factor that converts ``old`` to ``new``, or None if their dimensions differ."""
    if old == new:
        return Fraction(1)
    old_unit = UNITS.get(old)
    new_unit = UNITS.get(new)
    if old_unit is None or new_unit is None or old_unit.dimension != new_unit.dimension:
        return None
    return Fraction(old_unit.size, new_unit.size)


def measure_of(name: str) -> Measure | None:
    """Return what ``Hours``, ``€``, ``cm`` or ``chf`` means; None if unknown or unclear."""
    if code := next(filter(None, map(_UNIT_NAMES.get, _forms(name))), None):
        return Fraction(1), code
    for size, unit in _meanings_in(_MULTIPLES, name):
        return Fraction(size), unit
    codes = currencies_called(name)
    return (Fraction(1), codes[0]) if len(codes) == 1 else None


def measure_in(name: str, expected: str | None) -> Measure | None:
    """Like ``measure_of``, but the expected unit, if any, settles ``m``, ``$`` or ``KM``.

    So ``m`` is minutes where time is counted, and ``KM`` is the Bosnian mark where BAM is.
    """
    if expected in {"h", "min"} and name.lower().removesuffix(".") == "m":
        return Fraction(1), "min"
    if expected and is_currency(expected) and currencies_called(name, expected) == [expected]:
        return Fraction(1), expected
    # The currency codes KGS and STD are also kilograms and hours in capitals. They are read as
    # currencies, unless a unit other than a currency is expected.
    if expected not in UNITS and is_currency(name) and name in known_codes():
        return Fraction(1), name
    return measure_of(name)


def guesses_for(name: str) -> list[Measure]:
    """Return what an unclear name such as ``pounds`` may mean; empty for any other name."""
    return [
        (Fraction(size), unit) for guesses in _meanings_in(_UNCLEAR, name) for size, unit in guesses
    ]


def is_unit_name(name: str) -> bool:
    """Return whether a word names a unit, even an unclear one."""
    return bool(measure_of(name) or guesses_for(name) or currencies_called(name))


def is_thing(name: str) -> bool:
    """Return whether words such as ``eggs`` or ``jars of jam`` name something countable.

    They do not if one of them is an unsupported unit, or a known one of more than three letters.
    Otherwise ``2 square metres`` would be two pieces.
    """
    words = name.split()
    is_measured = any(
        _OTHER_MEASURES.fullmatch(_forms(word)[0]) or (len(word) > 3 and measure_of(word))
        for word in words
    )
    return name[:1].isalpha() and _THING.fullmatch(name) is not None and not is_measured


def _forms(name: str) -> list[str]:
    """Return the forms of a name to look up: in lower case, with and without a plural ``s``."""
    name = name.lower().removesuffix(".")
    # A name of two letters keeps its "s", so "ms" is not read as metres.
    return [name, name.removesuffix("s")] if len(name) > 2 else [name]


def _meanings_in[Meaning](table: Mapping[str, Meaning], name: str) -> list[Meaning]:
    """Return a name's meanings in a table whose keys are names separated by spaces."""
    return [meaning for names, meaning in table.items() if {*names.split()} & {*_forms(name)}]
