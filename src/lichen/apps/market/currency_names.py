"""The codes, symbols and words that people and receipts use for currencies.

The readers of typed amounts call ``currencies_called`` with the text beside a number. If it returns
several codes, ``amounts`` asks the user which is meant. The *expected* currency is the one that the
context suggests, such as that of an account.

Babel, a library of locale data, knows the codes, and the symbols and full names in the languages of
Lichen. The tables here add short names and local symbols, and say which symbols are shared. Babel
has the local symbols too, but loading all its locales takes seconds.

A name is looked up by its *key*, which has no capitals, spaces, dots, colons or brackets. In the
tables, keys and codes are separated by spaces.
"""

import re
import unicodedata
from functools import cache

_LANGUAGES = ("en", "de", "fr", "es", "pt", "ar")
_DOLLARS = "USD CAD AUD NZD HKD SGD TWD BBD BMD BND BSD BZD FJD GYD JMD KYD LRD NAD SBD SRD TTD XCD"
_PESOS = "MXN ARS CLP COP UYU CUP DOP"
_NAMES = {
    "$": f"{_DOLLARS} {_PESOS} BRL CVE NIO",
    "dollar dólar dólares buck دولار": _DOLLARS,
    "peso": f"{_PESOS} PHP",
    "¥": "JPY CNY",
    "元": "CNY TWD",
    "kr krone kronen kroner krona kronor": "SEK NOK DKK ISK",
    "fr franc franken": "CHF XOF XAF XPF BIF CDF DJF GNF KMF RWF",
    "cfa fcfa": "XOF XAF",
    "rs rupee rupie rupien roupie rupia": "INR PKR LKR NPR MUR SCR",
    "dh dirham درهم": "AED MAD",
    "dinar دينار": "KWD BHD JOD TND DZD IQD LYD RSD",
    "rial riyal ريال ریال": "SAR QAR OMR YER IRR",
    "sr": "SAR SCR",
    "br": "BYN ETB",
    "bs": "BOB VES",
    "lei": "RON MDL",
    "€ euro يورو": "EUR",
    "£ quid sterling": "GBP",
    "r$ reais": "BRL",
    "u$s u$d": "USD",
    "c$ can$": "CAD",
    "s$ sg$": "SGD",
    "mex$": "MXN",
    "rd$": "DOP",
    "mop$": "MOP",
    "円 yen": "JPY",
    "rmb yuan": "CNY",
    "원 won": "KRW",
    "rp rupiah": "IDR",
    "rm ringgit": "MYR",
    "đ vnđ đồng": "VND",
    "baht บาท": "THB",
    "₺ tl": "TRY",
    "zł zl złoty zloty": "PLN",
    "kč kc": "CZK",
    "ft forint": "HUF",
    "₽ руб": "RUB",  # noqa: RUF001 (Cyrillic)
    "₴ грн": "UAH",
    "лв": "BGN",
    "дин": "RSD",
    "ден": "MKD",
    "lek lekë": "ALL",
    "sfr": "CHF",
    "skr": "SEK",
    "nkr": "NOK",
    "dkr": "DKK",
    'nis shekel ש"ח ש״ח': "ILS",
    "kd": "KWD",
    "bd": "BHD",
    "jd": "JOD",
    "dt": "TND",
    "qr": "QAR",
    "e£": "EGP",
    "r rand": "ZAR",
    "q": "GTQ",
    "s/ soles": "PEN",
    "b/": "PAB",
    "₲ gs": "PYG",
    "ksh": "KES",
    "tsh": "TZS",
    "ush": "UGX",
    "₵ gh₵": "GHS",
    "cfpf fcfp": "XPF",
    "৳ tk": "BDT",
    "₦ naira": "NGN",
    "₡": "CRC",
    "₸": "KZT",
    "₾": "GEL",
    "₼": "AZN",
    "֏": "AMD",
    "₮": "MNT",
    "₭": "LAK",
    "៛": "KHR",
    "؋": "AFN",
}
"""Keys, and the currencies that each of them may mean, the likeliest first."""
_IF_EXPECTED = {
    "£ pound pfund livre libra جنيه": "GBP EGP FKP GIP LBP SDG SHP SSP SYP",
    "c$": "NIO",
    "real": "BRL",
    "sol": "PEN",
    "lira ليرة": "TRY LBP SYP",
    "km": "BAM",
    "l": "ALL HNL MDL",
    "le": "EGP SLE",
    "da": "DZD",
    "din": "RSD",
    "ar": "MGA",
    "ro": "OMR",
    "rf": "MVR RWF",
    "kz": "AOA",
    "р": "RUB BYN",  # noqa: RUF001 (Cyrillic)
    "сом": "KGS",
    "сўм": "UZS",
}
"""Keys that usually mean something else, such as ``km``, or another currency, such as ``£``.

Such a key names one of these currencies only if that currency is the expected one.
"""
_NEED_CAPITALS = frozenset(("ALL", "CUP", "PEN", "TOP", "MOP", "GEL", "Ft", "FT", "R", "Q"))
"""Names that are ordinary words or units in any other spelling, such as ``cup`` and ``ft``.

The other spellings name the currency only if it is the expected one.
"""
_ORDINARY_WORDS = frozenset(name.lower() for name in _NEED_CAPITALS)


def currencies_called(name: str, expected: str = "") -> list[str]:
    """Return the codes of the currencies that a name such as ``zł`` or ``$ USD`` may mean.

    The result is empty if the name is no currency's. If the name can mean the expected currency,
    that is the only result.
    """
    if expected and _can_mean(name, expected):
        return [expected]
    undotted = name.removesuffix(".")
    if undotted.lower() in _ORDINARY_WORDS and undotted not in _NEED_CAPITALS:
        return []
    if codes := _look_up(name):
        return codes
    # A symbol and a code may stand together, as in "$12.50 USD". Then they must agree.
    words = name.split()
    candidates = dict.fromkeys(code for word in words for code in _look_up(word))
    return [code for code in candidates if all(_can_mean(word, code) for word in words)]


@cache
def known_codes() -> frozenset[str]:
    """Return the codes of all currencies that Babel knows, past ones included."""
    from babel.numbers import list_currencies  # noqa: PLC0415 (slow to import)

    return frozenset(list_currencies())


def _can_mean(name: str, code: str) -> bool:
    """Return whether a name can stand for a currency, given that this one is expected."""
    keys = _keys(name)
    return code.lower() in keys or code in _look_up(name) or code in _codes_in(_IF_EXPECTED, keys)


def _look_up(name: str) -> list[str]:
    """Return the codes for a whole name: as a code, else from ``_NAMES``, else from Babel."""
    keys = _keys(name)
    if not keys[0]:
        return []
    if keys[0].upper() in known_codes():
        return [keys[0].upper()]
    return _codes_in(_NAMES, keys) or _babel_names().get(keys[0], [])


def _codes_in(table: dict[str, str], keys: list[str]) -> list[str]:
    """Return a table's codes for the first of these keys that it has; empty if it has none."""
    rows = (codes for key in keys for names, codes in table.items() if key in names.split())
    return next(rows, "").split()


def _keys(name: str) -> list[str]:
    """Return a name's key and, if that has over two characters, the key without a final ``s``."""
    key = re.sub(r"[\s.:()\u200f]", "", unicodedata.normalize("NFKC", name).lower())
    return [key, key.removesuffix("s")] if len(key) > 2 else [key]


@cache
def _babel_names() -> dict[str, list[str]]:
    """Return the currencies by the keys of symbols such as ``MX$`` and names of several words.

    Symbols of Latin letters and names of one word are left out, since they would turn ordinary
    words into money: ``F`` and ``Gold`` are among them.
    """
    from babel import Locale, numbers  # noqa: PLC0415 (slow to import)

    codes_by_key: dict[str, set[str]] = {}
    for locale in map(Locale.parse, _LANGUAGES):
        for code in known_codes() - {"XXX"}:  # the code for "no currency"
            symbol = numbers.get_currency_symbol(code, locale)
            # The name by itself, and as it follows the numbers 1 and 2.
            full_names = (numbers.get_currency_name(code, count, locale) for count in (None, 1, 2))
            names = [name for name in full_names if re.search("[ -]", name)]
            if not re.fullmatch("[A-Za-z.]+", symbol):
                names.append(symbol)
            for name in names:
                codes_by_key.setdefault(_keys(name)[0], set()).add(code)
    return {key: sorted(codes) for key, codes in codes_by_key.items()}
