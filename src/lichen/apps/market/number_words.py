"""Numbers that people write in words, such as ``2 horas y media``, in the languages of Lichen.

Words are read as a number only beside a known unit, or in ``2 and a half``. So ``2 half chickens``
stays two pieces, and ``3 quarts`` is not three quarters.
"""

import re
from fractions import Fraction

from lichen.apps.market import units

AND = "(?:and|und|et|y|e|و)"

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
"""Single words that hold two parts of an amount."""

_LONGEST_FIRST = sorted(_VALUES, key=len, reverse=True)
_WORD = "|".join(name for name in _LONGEST_FIRST if _VALUES[name] >= 1)
_PART = "|".join(name for name in _LONGEST_FIRST if _VALUES[name] < 1)
_FRACTION = rf"(?:(?P<count>\d+|{_WORD})[ -]?)?(?P<part>{_PART})"
_WHOLE = rf"(?P<whole>\d+|(?:{_WORD})\b)"
_OF = r"(?:of |de |d')?(?:an? )?"
_UNIT = r"(?P<unit>[^\d ]+)"
_REST = "(?P<rest> .*)?"
_PATTERNS = (
    (rf"(?:{_WHOLE} ?)?{_UNIT} {AND} ?{_FRACTION}{_REST}", 1),  # 2 horas y media, hora y media
    (rf"{_WHOLE} ?{_UNIT} {_FRACTION}", 0),  # 2 heures trois quarts
    (rf"{_WHOLE} {AND} ?{_FRACTION}(?: {_UNIT}{_REST})?", 0),  # 2 and a half hours
    (rf"{_FRACTION}[ -]?{_OF}{_UNIT}{_REST}", 0),  # half an hour
    (rf"{_WHOLE} {_UNIT}{_REST}", 0),  # two hours
)
"""Each with the whole number that is meant if the text has none."""


def with_digits(text: str) -> str:
    """Return an amount with its number in digits; any other text as it is."""
    spread = text
    for compound, words in _COMPOUNDS:
        spread = re.sub(compound, words, spread, flags=re.IGNORECASE)
    for pattern, whole in _PATTERNS:
        found = re.fullmatch(pattern, spread, re.IGNORECASE)
        if found and (found["unit"] is None or units.is_unit_name(found["unit"])):
            parts = found.groupdict()
            value = _value(parts.get("whole"), whole)
            value += _value(parts.get("count"), 1) * _value(parts.get("part"), 0)
            return f"{value} {found['unit'] or ''}{parts.get('rest') or ''}".rstrip()
    return text


def _value(word: str | None, default: int) -> Fraction:
    if word is None:
        return Fraction(default)
    if word.isdecimal():
        return Fraction(word)
    # A pattern that ignores case also matches letters that ``lower`` leaves alone.
    return next(each for name, each in _VALUES.items() if re.fullmatch(name, word, re.IGNORECASE))
