"""Numbers that people write in words, such as ``2 horas y media``, in the languages of Lichen.

``numerals`` calls ``with_digits`` before it reads a typed amount. The words for one to ten, halves
and quarters are known, and those of all languages are accepted whatever the reader's is.

Words are read as a number only beside a known unit, or in ``2 and a half``. So ``2 half chickens``
stays two pieces, and ``3 quarts`` is not three quarters.
"""

import re
from fractions import Fraction

from lichen.apps.market import units

AND = "(?:and|und|et|y|e|و)"
"""A pattern for the word "and", which joins the parts of an amount."""

_NUMBERS = (
    "a an one ein eine einen eins un une una uno um uma واحد واحدة",
    "two zwei deux dos dois duas اثنان اثنتان",
    "three drei trois tres três ثلاث ثلاثة",
    "four vier quatre cuatro quatro أربع أربعة",
    "five fünf cinq cinco خمس خمسة",
    "six sechs seis ست ستة",
    "seven sieben sept siete sete سبع سبعة",
    "eight acht huit ocho oito ثماني ثمانية",
    "nine neun neuf nueve nove تسع تسعة",
    "ten zehn dix diez dez عشر عشرة",
)
"""The words for one, for two, and so on. The position gives the value."""
_VALUES = {
    **{name: Fraction(value) for value, names in enumerate(_NUMBERS, 1) for name in names.split()},
    **dict.fromkeys(
        ("half", "halb", "halbe", "halben", "halbes", "halber", "demi", "demie"), Fraction(1, 2)
    ),
    **dict.fromkeys(("medio", "media", "meio", "meia", "نصف", "نص"), Fraction(1, 2)),
    **dict.fromkeys(("quarter", "quarters", "viertel", "quart", "quarts"), Fraction(1, 4)),
    **dict.fromkeys(("cuarto", "cuartos", "quarto", "quartos", "ربع", "أرباع"), Fraction(1, 4)),
}
_COMPOUNDS = (
    (r"^anderthalb", "1 und ein halb"),
    (r"(?<=\w) ?(?:und ?)?einhalb", " und ein halb"),
    (r"^(?:eine? )?dreiviertel", "drei viertel"),
    (r"^ساعت(?:ان|ين)", "2 ساعة"),
    (r"^يوم(?:ان|ين)", "2 يوم"),
)
"""Single words that hold two parts of an amount, each with the same in separate words.

The Arabic ones mean two hours and two days.
"""

_LONGEST_FIRST = sorted(_VALUES, key=len, reverse=True)
"""A pattern takes the first word that fits, so ``halbe`` must come before ``halb``.

Otherwise the ``e`` of ``halbe Stunde`` would be taken for the unit.
"""
_WHOLE_WORD = "|".join(name for name in _LONGEST_FIRST if _VALUES[name] >= 1)
_PART_WORD = "|".join(name for name in _LONGEST_FIRST if _VALUES[name] < 1)
_FRACTION = rf"(?:(?P<count>\d+|{_WHOLE_WORD})[ -]?)?(?P<part>{_PART_WORD})"
"""``half``, or ``three quarters`` with the ``count`` three and the ``part`` a quarter."""
_WHOLE = rf"(?P<whole>\d+|(?:{_WHOLE_WORD})\b)"
_OF = r"(?:of |de |d')?(?:an? )?"
_UNIT = r"(?P<unit>[^\d ]+)"
_REST = "(?P<rest> .*)?"
"""What follows the amount and is kept, such as `` de papas``."""
_PATTERNS = (
    (rf"(?:{_WHOLE} ?)?{_UNIT} {AND} ?{_FRACTION}{_REST}", 1),  # 2 horas y media, hora y media
    (rf"{_WHOLE} ?{_UNIT} {_FRACTION}", 0),  # 2 heures trois quarts
    (rf"{_WHOLE} {AND} ?{_FRACTION}(?: {_UNIT}{_REST})?", 0),  # 2 and a half hours
    (rf"{_FRACTION}[ -]?{_OF}{_UNIT}{_REST}", 0),  # half an hour
    (rf"{_WHOLE} {_UNIT}{_REST}", 0),  # two hours
)
"""The forms of an amount, in the order in which they are tried.

Each has the whole number that is meant if the text has none: ``hora y media`` is one hour and a
half, but ``half an hour`` has no whole hour.
"""


def with_digits(text: str) -> str:
    """Return an amount with its number in digits; any other text as it is.

    The number may be a fraction: ``2 horas y media`` becomes ``5/2 horas``.
    """
    separated = text
    for compound, replacement in _COMPOUNDS:
        separated = re.sub(compound, replacement, separated, flags=re.IGNORECASE)
    for pattern, default_whole in _PATTERNS:
        match = re.fullmatch(pattern, separated, re.IGNORECASE)
        if match and (match["unit"] is None or units.is_unit_name(match["unit"])):
            parts = match.groupdict()
            value = _value(parts.get("whole"), default_whole)
            value += _value(parts.get("count"), 1) * _value(parts.get("part"), 0)
            return f"{value} {match['unit'] or ''}{parts.get('rest') or ''}".rstrip()
    return text


def _value(word: str | None, default: int) -> Fraction:
    """Return the value of digits or a number word; ``default`` if the text has no such part."""
    if word is None:
        return Fraction(default)
    if word.isdecimal():
        return Fraction(word)
    # No look-up by ``word.lower()``: a pattern that ignores case also matches letters that
    # ``lower`` leaves alone, such as the dotless i.
    return next(value for name, value in _VALUES.items() if re.fullmatch(name, word, re.IGNORECASE))
