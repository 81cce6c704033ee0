"""Recognises the currency that somebody types beside the amount of a pledge, and writes it there.

A *pledge* is a poll in which people promise to act, or to give an amount of its *unit*, if enough
others do. ``input.py`` takes the unit from a typed goal such as "500 €", and removes it from a
typed amount. ``wording.py`` shows amounts with it.

The unit is free text, and nothing is ever converted. So it only matters whether a text is money at
all, and whether two spellings can mean the same money.
"""

import re
import unicodedata

from lichen.words import Words

_SPELLINGS = (
    ("EUR", "€ euro euros يورو"),
    ("GBP EGP", "£ pound pounds quid pfund livre livres libra libras جنيه جنيها جنيهات ج.م"),
    ("USD CAD AUD NZD", "$ us$ dollar dollars dólar dólares dolar dolares دولار دولارا دولارات"),
    ("MXN ARS CLP COP", "$ peso pesos"),
    ("BRL", "r$ $ real reais"),
    ("CHF XOF XAF", "fr fr. franc francs franken franco francos cfa fcfa فرنك"),
    ("SAR QAR", "riyal riyals ريال ريالا ريالات ر.س"),
    ("AED MAD", "dh dirham dirhams درهم درهما دراهم د.إ د.م"),
    ("DZD TND JOD KWD IQD", "dinar dinars دينار دينارا دنانير"),
    ("LBP SYP", "ليرة ليرات"),
)
"""Some codes, and the signs and names that can stand for any of them, in lower case."""
_SIGN_LETTERS_MAX = 3
"""The most letters beside the symbol in a sign such as R$ or US$."""


def currency_in(text: str) -> str:
    """Return the first currency that a text has beside its numbers, as typed; empty if none."""
    # Words end at digits, spaces and the separators of numbers and lists, including the Arabic
    # ones.
    words = re.findall(r"[^\d\s,;/\u060c\u061b\u066b\u066c'-]+", text)
    return next((word for word in words if _is_currency(word)), "")


def spellings_of(unit: str) -> set[str]:
    """Return the ways to type a unit that is money, in lower case; empty if it is not in the table.

    A code gives only signs and names, so "CAD" is not accepted for "USD". A sign or a name also
    gives all codes that it can stand for.
    """
    spellings: set[str] = set()
    for codes, names in _SPELLINGS:
        if unit.upper() in codes.split():
            spellings.update(names.split())
        elif unit.casefold() in names.split():
            spellings.update(names.split(), codes.lower().split())
    return spellings


def with_unit(number: str, unit: str, words: Words) -> str:
    """Return a number with its unit. A currency sign goes where the reader's language puts it.

    ``words`` is the translator for that language. Any other unit follows the number.
    """
    from babel import Locale  # noqa: PLC0415 (slow to import)

    # Isolated, so that a unit in a script of the other direction does not reorder the text around
    # it.
    shown_unit = words.isolate(unit)
    if _is_sign(unit):
        language = Locale.parse(words.tag.partition("-")[0])
        # In Babel's patterns, "¤" stands for the sign. It is in the prefix if the sign comes first.
        before, sign, space = language.currency_formats["standard"].prefix[0].partition("¤")
        if sign:
            return f"{before}{shown_unit}{space}{number}"
    return f"{number} {shown_unit}"


def _is_sign(word: str) -> bool:
    """Return whether a word is short and has a currency symbol (Unicode's category Sc)."""
    has_sign = any(unicodedata.category(character) == "Sc" for character in word)
    return has_sign and len(word) <= _SIGN_LETTERS_MAX + 1


def _is_currency(word: str) -> bool:
    if _is_sign(word) or spellings_of(word):
        return True
    # In lower case, many codes are ordinary words, such as "all" and "cup".
    if not re.fullmatch("[A-Z]{3}", word):
        return False
    from babel.numbers import is_currency  # noqa: PLC0415 (slow to import)

    return is_currency(word)
