"""Splitting a typed amount into its number and the name of its unit.

Languages use the point and the comma differently, and people copy amounts from foreign receipts. So
digits such as ``1,250`` give one *numeral* for each way to read them. ``amounts`` calls ``split``,
looks up the *name* (the words or symbols around the number), and chooses among the numerals once
the unit is known.

Throughout, ``mark`` is the decimal separator of the reader's language. A ``Measure`` is a value
with a unit that messages use. ``docs/reference/input.md`` has examples of what is accepted.
"""

import re
import unicodedata
from fractions import Fraction

from msgspec import Struct, structs

from lichen.apps.market import units
from lichen.apps.market.currency_names import currencies_called
from lichen.apps.market.number_words import AND, with_digits
from lichen.apps.market.units import Measure, factor_of, measure_of

_SIGNS = str.maketrans("\u2212\u2013\u2014\u2044\u2019\u066c\u060c", "---/'',")
"""ASCII for the minus, dashes, fraction slash, apostrophe, and Arabic thousands mark and comma."""
_ARABIC_POINT = "\u066b"
_LABEL = re.compile(
    r"(?i)^(?:(?:(?:sub|grand )?total|amount|sum|balance|due|paid|to pay|price|cost"
    r"|you (?:owe|paid|lent)"
    r"|(?:gesamt|end|rechnungs)?(?:summe|betrag)|gesamt|zu zahlen|preis"
    r"|montant|ttc|net|[aà] pa[yg][ea]r|prix|importe|monto|precio|valor|preço"
    r"|المجموع|الإجمالي|المبلغ|合計|합계)(?![^\W\d]) ?[:=]? ?)+"
)
"""What a receipt prints before an amount. Other words stay, since they may name a currency."""
_SWISS_ZERO = re.compile(r"(?i)\b(chf|s?fr\.?) ?-(?=\.\d\d)")
"""The dash in ``Fr. -.50``, which stands for zero francs and is no minus sign."""
_SWEDISH_POINT = re.compile(r"(?<=\d):(?=\d\d\b)")
"""The colon in ``125:50 kr``. Without ``kr`` or ``SEK``, it is taken for that of a time."""
_TYPED = re.compile(
    # A dot after a letter ends an abbreviation, as in "Rs.50". After a code it may be a point.
    r"(?P<before>(?:[^\d.,]|(?<=[^\W\d]|/)(?<![A-Z]{3})\.|\.(?= ))*)"
    r"(?P<digits>[.,]?\d(?:[\d.,:/' ]*\d)?)"
    r"(?:(?P<no_cents>[.,:/] ?[-=]+)|\.$)?"  # as in "12.-", "125:-" and "1,200/-"
    r"(?P<after>.*)"
)
"""Any amount with one number: the text before it, its digits, a sign for no cents, the rest."""
_FRACTION = re.compile(r"(?:(\d+) )?(\d+)/([1-9]\d*)")
"""``3/4`` or ``1 3/4``. ``normalise`` and ``with_digits`` write fractions like this too."""
_LAKHS = r"[1-9]\d?(?:,\d\d)+,\d{3}"
"""The groups of digits in India: ``1,23,456``."""
_CLOCK = re.compile(r"(\d+):([0-5]\d) ?(\D*)")
"""A duration such as ``1:20`` or ``1:20 Std.``."""
_IMPLIED = {"h": (r"[0-5]\d", "min"), "kg": (r"\d{3}", "g"), "m": (r"\d\d", "cm")}
"""The digits that may follow a unit without a name, as in ``2h30``, and what they count."""
_CENT = r"(?:cents?|cts?|c|centimes?|c[eéê]ntimos?|centavos?|pence|p|rappen|سنتا?)\.?"
_WITH_CENTS = re.compile(
    rf"(\d[\d.,' ]*?) ?([^\d ,]+?),? ?(?: (?:{AND}|con|com) ?)?(\d\d?) ?({_CENT})?", re.IGNORECASE
)
"""``12€50`` or ``12 euros et 5 centimes``: whole number, currency, cents, word for cents."""


class Numeral(Struct, frozen=True):
    """One way to read the number in a text."""

    value: Fraction
    places: int = 0
    """How many digits follow the decimal mark, final zeros included."""
    is_doubtful: bool = False
    """This reading needs a slip in the text, such as the group of four digits in ``1,0000``."""


def split(text: str, mark: str) -> tuple[list[Numeral], str]:
    """Return the numerals of a text and the words around them; no numerals if it is no amount.

    ``mark`` is the decimal separator of the reader's language. If the digits are well formed in
    that language, their reading in that language is the first.
    """
    text = _LABEL.sub("", normalise(text))
    text = _SWISS_ZERO.sub(r"\1 0", text)
    if re.search(r"(?i)\b(?:kr|sek)\b", text):
        text = _SWEDISH_POINT.sub(mark, text)
    numerals, name = _split(text.replace(_ARABIC_POINT, mark), mark)
    # Unlike the point and the comma, this mark never separates thousands.
    if _ARABIC_POINT in text:
        return numerals[:1], name
    return numerals, name


def normalise(text: str) -> str:
    """Normalise a text to ASCII digits and signs, single spaces and no direction marks."""
    # Without the space, 1½ would become 11/2, and 10² would become 102.
    text = re.sub(r"(?<=\d)[^\x00-\x7f]", _set_apart, text)
    text = unicodedata.normalize("NFKC", text).translate(_SIGNS)
    text = "".join(str(unicodedata.decimal(c, c)) for c in text if unicodedata.category(c) != "Cf")
    # Strip only enclosing quotes: in 4' the mark is a unit.
    return re.sub("^[\"'“”„]+(.*?)[\"'“”„]*$", r"\1", " ".join(text.split()))


def _set_apart(match: re.Match[str]) -> str:
    """Put a space before a fraction or superscript, which Unicode classes as ``No``."""
    return f" {match[0]}" if unicodedata.category(match[0]) == "No" else match[0]


def _split(text: str, mark: str) -> tuple[list[Numeral], str]:
    """Do the work of ``split`` on a cleaned text. The forms with two numbers are tried first."""
    if money := _join_cents(text, mark):
        return money
    text = with_digits(text)
    if joined := _join_parts(text, mark):
        value, unit = joined
        # Metres are written in full, since ``amounts`` may take a bare "m" for minutes.
        return [Numeral(value)], "metres" if unit == "m" else unit
    if not (match := _TYPED.fullmatch(text)):
        return [], ""
    before, digits, no_cents, after = match.groups()
    numerals = _numerals(digits, mark)
    if no_cents:
        numerals = [numeral for numeral in numerals if not numeral.places] or numerals
    if before[-1:].isalpha() and digits.startswith("."):
        # "USD.50" may be fifty cents, and "INR.500" five hundred rupees.
        without_dot = _numerals(digits[1:], mark)
        numerals += [Numeral(numeral.value, is_doubtful=True) for numeral in without_dot]
    is_negative, name = _sign_and_name(before, after)
    if is_negative:
        numerals = [structs.replace(numeral, value=-numeral.value) for numeral in numerals]
    return numerals, " ".join(name.split())


def _sign_and_name(before: str, after: str) -> tuple[bool, str]:
    """Return whether the text around a number makes it negative, and that text without the sign."""
    # Accountants put a negative amount in brackets: "(12.50)". In "(USD) 12.50" the bracket is
    # closed before the number.
    if before.count("(") > before.count(")") and ")" in after:
        return True, f"{before.replace('(', '', 1)} {after.replace(')', '', 1)}"
    if "-" in before:
        return True, f"{before.replace('-', '', 1)} {after}"
    # Some banks print the minus last. In "2-3 h" it is no sign.
    if re.fullmatch(r" ?-(?: \D*)?|\D*-", after):
        # A Japanese receipt ends "¥3,800-" with a dash, so that nobody can add a digit.
        return "¥" not in before, f"{before} {after.replace('-', '', 1)}"
    return False, f"{before.removeprefix('+')} {after}"


def _numerals(digits: str, mark: str) -> list[Numeral]:
    """Return the readings of a number without a sign: with ``mark``, then with the other one.

    Each value occurs once. The result is empty if the digits are no number, as in ``1.2.3``.
    """
    if match := _FRACTION.fullmatch(digits):
        return [Numeral(int(match[1] or 0) + Fraction(int(match[2]), int(match[3])))]
    other_mark = "," if mark == "." else "."
    by_value: dict[Fraction, Numeral] = {}
    for point, group in ((mark, other_mark), (other_mark, mark)):
        grouped = rf"[1-9]\d{{0,2}}(?:[{group}' ]\d{{3}})+|{_LAKHS}"
        if match := re.fullmatch(rf"(\d*|{grouped})(?:[{point}](\d+))?", digits):
            decimals = match[2] or ""
            value = Fraction(int(re.sub(r"\D", "", digits)), 10 ** len(decimals))
            by_value.setdefault(value, Numeral(value, len(decimals)))
    # The reader's separator of thousands with wrong groups, as in "1,0000", may be a slip. A value
    # that has a well-formed reading already is not marked as doubtful.
    if re.fullmatch(rf"[1-9]\d*[{other_mark}]\d{{3,}}", digits):
        value = Fraction(digits.replace(other_mark, ""))
        by_value.setdefault(value, Numeral(value, is_doubtful=True))
    return list(by_value.values())


def _join_cents(text: str, mark: str) -> tuple[list[Numeral], str] | None:
    """Return the numerals and the currency's name in a text such as ``12€50``.

    Returns None for any other text, and if the name means no currency with two decimal places.
    """
    match = _WITH_CENTS.fullmatch(text)
    if not match:
        return None
    whole_digits, name, cent_digits, cent_word = match.groups()
    # 12€5 may mean five cents or fifty, so a single digit needs a word for cents.
    if not (len(cent_digits) == 2 or cent_word):
        return None
    measure = measure_of(name)
    codes = [measure[1]] if measure else currencies_called(name)
    if not any(units.is_currency(code) and units.decimal_places(code) == 2 for code in codes):
        return None
    cents = Fraction(int(cent_digits), 100)
    # The cents follow the currency, so the number before it can have no decimal places.
    wholes = (whole for whole in _numerals(whole_digits, mark) if not whole.places)
    return [Numeral(whole.value + cents, 2) for whole in wholes], name


def _join_parts(text: str, mark: str) -> Measure | None:
    """Return the sum of two parts such as ``1:20``, ``1h 30m`` or ``1 kg 200 g``.

    The sum is in the unit of the first part. Returns None for any other text, also if the second
    part measures something else, or its unit is not the smaller one.
    """
    if clock := _CLOCK.fullmatch(text):
        # "1:20" becomes "1 h 20", to which ``_IMPLIED`` adds the minutes.
        text = f"{clock[1]} {clock[3].removesuffix('.') or 'h'} {clock[2]}"
    group_marks = ", " if mark == "." else ". "
    large_part = rf"(\d+(?:[{group_marks}]\d{{3}})*) ?([^\W\d]+)\.?,?"
    small_part = rf"(\d+(?:[{mark}]\d+)?) ?(\D*)"
    match = re.fullmatch(rf"(?i){large_part} ?(?:{AND} ?)?{small_part}", text)
    if not match or not (large := measure_of(match[2])):
        return None
    large_digits, _, small_digits, small_name = match.groups()
    size, unit = large
    implied_digits, implied_name = _IMPLIED.get(unit, ("", ""))
    if not small_name and re.fullmatch(implied_digits, small_digits):
        small_name = implied_name
    if not (small := units.measure_in(small_name, unit)):
        return None
    small_size = small[0] * (factor_of(small[1], unit) or 0)
    if not 0 < small_size < size:
        return None
    count = int(re.sub(r"\D", "", large_digits))
    return count * size + Fraction(small_digits.replace(mark, ".")) * small_size, unit
