"""Finds the phone numbers and e-mail addresses in a line of a chat.

Digits are a phone number if they begin as one does, with ``+`` or ``0``, or are grouped as in a
country that has no such prefix. Other groupings count only after a word such as "call". Dates,
times, amounts, ranges and parts of longer codes are left alone, as is a quantity after a number.
"""

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple
from urllib.parse import quote

DIGITS_MIN = 7
DIGITS_MAX = 15
"""The length of a number with its country code, by ITU-T E.164."""
WHOLE_DIGITS = 10
"""With so many digits a number may be complete, and further ones may be something else."""
LAST_PART_CHARACTERS = 6
"""A part of this length, between spaces, ends such a number."""
NATIONAL_DIGITS_WHOLE = 9
NATIONAL_DIGITS_MAX = 11
"""The length of a number without its prefixes: in most countries at least 9, and at most 11."""
QUANTITY_DIGITS_MAX = 3
CONTEXT_CHARACTERS = 30
"""How far before the digits a word can say what they are."""

_EMAIL = re.compile(
    r"(?<![\w.+%/@-])\w[\w.+%'-]{0,63}@(?:[^\W_][\w-]{0,62}\.){1,8}[^\W\d_]{2,24}(?![\w@]|:\w)"
)
_VARIANTS = str.maketrans(
    "\u00a0\u2009\u202f\u2010\u2011\u2012\u2013\uff0d\uff0b\uff08\uff09", "   -----+()"
)
_OTHER_DIGIT = re.compile(r"[^\D0-9]")
_PART = r"(?:\(\+?\d{1,6}\)|\+ ?\d+|\d+)(?:[-./:,]?\d+|-?\(\d+\))*"
_PARTS = re.compile(_PART)
_RUN = re.compile(rf"{_PART}(?:(?: [-/] ?|[-/] | ){_PART})*")
_DAY = r"(?:[0-2]?\d|3[01])"
_DATE = (
    rf"(?:{_DAY}(?:\.{_DAY}\.|/{_DAY}/|-{_DAY}-)(?:19|20)?\d\d"
    rf"|(?:19|20)\d\d[-./]{_DAY}[-./]{_DAY}|{_DAY}[./](?:\d\d?|20\d\d))"
)
_CLOCK = r"(?:[01]\d|2[0-4])[0-5][05]"
_NO_PART = re.compile(rf"(?:{_DAY}-)?{_DATE}(?:-{_DATE})?|{_DAY}-{_DAY}|.*[:,].*")
_NO_NUMBER = re.compile(
    rf"{_CLOCK}(?:[-/ ]+{_CLOCK})+|\+?(?:0|[1-9]\d*)\.\d+|\+?[1-9]\d{{0,2}}(?:\.\d{{3}})+"
    r"|[1-9][\d .]*0 ?- ?[1-9][\d .]*0|(?:19|20)\d\d[-/ ]+(?:19|20)\d\d"
    rf"|(?:[1-9][\d ]*|\+\d+ ?000 ?)000|(?:[1-9]00\D*)+0?|{_DAY} {_DAY} (?:19|20)\d\d"
    r"|\d(?: \d\d?)+|\d{1,3}(?:\.(?:[12]\d\d|[1-9]?\d)){3}(?<!\.\d\d\.\d\d)"  # a list; IPv4
)
_HOUSE_AND_NUMBER = re.compile(r"[1-9]\d{0,2} 0[1-9]\d\d")
_INTERNATIONAL = re.compile(r"(?:\+|00)[1-9]\d{7,14}")
_NATIONAL = re.compile(r"0[1-9]\d{7,11}")
_GROUPED = re.compile(
    r"(?:[18][- ]?)?\(\d{2,5}\)[- ]?\d[-\d ]{5,10}"  # an area code in brackets
    r"|(?:1[-. ])?[2-9]\d\d[-. ]\d{3}[-. ]?\d{4}"  # North America, Italy
    r"|[2-9]\d\d(?:[- ]\d{3}){2}|(?:[6-9]\d\d \d\d|9\d \d{3}) \d\d \d\d"  # Iberia, Poland
    r"|[1-9]\d\d?[- ](?:9 ?)?\d{4}[- ]\d{4}|9\d{4}-\d{4}"  # Latin America, China
    r"|[6-9]\d{4} \d{5}"  # India
    r"|8[- ]\d{3}[- ]\d{3}[- ]\d\d[- ]\d\d"  # Russia
    r"|[2-9]\d{8,9}|1[3-9]\d{9}"  # some of these without spaces
)
_PHONE_WORD = re.compile(
    r"(?:\b(?:t[eé]l|t[eé]l[eé](?:f|ph|m)\w+|tlf|phone|call|ring|text|sms|mobil\w*|cell|whatsapp"
    r"|my number|handy|ruf\w*|anruf\w*|meine nummer|appel\w*|portable|ll[aá]m\w+|m[oó]vil|celular"
    r"|lig(?:a|ue)\w*)\b|هاتف|جوال|اتصل|رقمي|[☎📞📱])\D*$",
    re.IGNORECASE,
)
_CURRENCY = r"[$€£¥₹₽₺]|\b(?:eur|euros?|usd|gbp|chf|kr|zł|pounds|dollars|pesos|reais)\b"
_OTHER_BEFORE = re.compile(
    rf"(?:[a-z_#=/]|[a-z\d]-|\d\.-?|(?:^|[^\d ]|\D )(?:{_CURRENCY}) ?"
    r"|\b[a-z]{2}\d\d(?: \w{4})+ "  # an IBAN
    r"|\b(?:iban|isbn|order|invoice|account|konto|ref|code|tracking)(?: (?:no|number))?[.: ]+)$",
    re.IGNORECASE,
)
_UNIT_AFTER = re.compile(
    rf"[a-z_@°]| ?(?:%|{_CURRENCY}|(?:km|kg|kwh|pm|uhr|min|minutes)\b)", re.IGNORECASE
)
_PREFIXES = re.compile(
    r"(?:(?:\+|00)(?:[17]|2[07]|3[0-469]|4[013-9]|5[1-8]|6[0-6]|8[1246]|9[0-58]|\d{3}))?0?"
)
"""A country code, whose length follows from its first digits, and the zero before an area code."""
_EIGHT_DIGITS = re.compile(r"(?:\+|00)(?:45|47|65|852)")
"""The countries whose numbers all have eight digits."""
_ANY_LENGTH = re.compile(r"\(?(?:(?:\+|00) ?4[39]|0[1-9]\d\d)")
"""How numbers begin in Germany and Austria, where they have no fixed length."""
_WORD_AFTER = re.compile(r" [^\W\d]")
_DURATION_AFTER = re.compile(
    r" (?:(?:h|hrs?|hours?|days?|std|stunden?|tage?n?|heures?|jours?|horas?|d[ií]as?)\b|ساع)",
    re.IGNORECASE,
)


class ContactDetail(NamedTuple):
    """A part of a text, and its ``tel:`` or ``mailto:`` address."""

    start: int
    end: int
    href: str


def contact_details(text: str) -> Iterator[ContactDetail]:
    """Yield the phone numbers and e-mail addresses of a line, in order."""
    plain = _OTHER_DIGIT.sub(lambda digit: str(int(digit[0])), text.translate(_VARIANTS))
    done = 0
    for found in _EMAIL.finditer(text) if "@" in text else ():
        yield from _numbers(plain, done, found.start())
        yield ContactDetail(*found.span(), f"mailto:{quote(found[0], safe='@+')}")
        done = found.end()
    yield from _numbers(plain, done, len(text))


def _numbers(text: str, start: int, end: int) -> Iterator[ContactDetail]:
    for run in _RUN.finditer(text, start, end):
        before = text[max(0, run.start() - CONTEXT_CHARACTERS) : run.start()]
        if len(run[0]) < DIGITS_MIN or _OTHER_BEFORE.search(before):
            continue
        parts = [*_PARTS.finditer(text, *run.span())]
        if _UNIT_AFTER.match(text, run.end()):
            parts.pop()
        yield from _numbers_among(parts, is_announced=bool(_PHONE_WORD.search(before)))


def _numbers_among(
    parts: Sequence[re.Match[str]], *, is_announced: bool
) -> Iterator[ContactDetail]:
    """Yield the numbers in a run of digits, which may also have a house number or a date."""
    first = 0
    while first < len(parts):
        last = _last_part(parts, first)
        start = parts[first].start()
        end = parts[last].end()
        if number := _dialled(parts[first].string[start:end], is_announced=is_announced):
            yield ContactDetail(start, end, f"tel:{number}")
        first = last + 1


def _last_part(parts: Sequence[re.Match[str]], first: int) -> int:
    """Return the last part that belongs with the one at ``first``."""
    count = 0
    for index in range(first, len(parts) - 1):
        part = parts[index][0]
        following = parts[index + 1][0]
        count += sum(map(str.isdigit, part))
        if _NO_PART.fullmatch(part) or _NO_PART.fullmatch(following) or "+" in following:
            return index
        if index == first and _HOUSE_AND_NUMBER.match(f"{part} {following}"):
            return index
        gap = parts[index].string[parts[index].end() : parts[index + 1].start()]
        is_closed = len(part) >= LAST_PART_CHARACTERS or len(following) == 1 or gap != " "
        if count >= WHOLE_DIGITS and is_closed:
            return index
        if gap == " " and _is_quantity(parts[index + 1], parts[first], parts[index]):
            return index
    return len(parts) - 1


def _is_quantity(part: re.Match[str], first: re.Match[str], last: re.Match[str]) -> bool:
    """Return whether a short part, as in "24 hours", follows a whole number instead of ending it.

    The number so far reaches from ``first`` to ``last``.
    """
    text = part.string
    typed = text[first.start() : last.end()]
    number = re.sub(r"[^\d+]", "", typed)
    count = len(_PREFIXES.sub("", number, count=1))
    if len(part[0]) > QUANTITY_DIGITS_MAX or count < DIGITS_MIN:
        return False
    if _DURATION_AFTER.match(text, part.end()):
        return True
    if count < NATIONAL_DIGITS_WHOLE:
        return count > DIGITS_MIN and _EIGHT_DIGITS.match(number) is not None
    if count + len(part[0]) > NATIONAL_DIGITS_MAX:
        return True
    return _WORD_AFTER.match(text, part.end()) is not None and not _ANY_LENGTH.match(typed)


def _dialled(typed: str, *, is_announced: bool) -> str | None:
    """Return the digits to dial, or None if the text is no phone number."""
    is_abroad = typed.lstrip("(").startswith(("+", "00"))
    number = re.sub(r"[^\d+]", "", typed.replace("(0)", "") if is_abroad else typed)
    if not DIGITS_MIN <= len(number.lstrip("+").removeprefix("00")) <= DIGITS_MAX:
        return None
    if _NO_PART.fullmatch(typed) or _NO_NUMBER.fullmatch(typed):
        return None
    if is_abroad:
        return number if _INTERNATIONAL.fullmatch(number) else None
    is_likely = is_announced or _NATIONAL.fullmatch(number) or _GROUPED.fullmatch(typed)
    return number if is_likely else None
