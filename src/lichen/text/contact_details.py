"""Finds the phone numbers and e-mail addresses in a line of a chat.

Digits are a phone number if they begin as one does, with ``+`` or ``0``, or are grouped as in a
country that has no such prefix. Other groupings count only after a word such as "call". Dates,
times, amounts, ranges and parts of longer codes are left alone.

A wrong link is worse than none, so the end of a number is never guessed. A *run* is a stretch of
digits with spaces and punctuation, and its *parts* stand between the spaces. A run is cut only
where something else clearly begins, such as a time with a colon. Each piece is then linked whole,
or not at all: 030 23125678/79 may be one number, two alternatives, or have an extension.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import groupby, pairwise
from typing import NamedTuple
from urllib.parse import quote

DIGITS_MIN = 7
DIGITS_MAX = 15
"""The length of a number with its country code, by ITU-T E.164."""
AREA_DIGITS_MAX = 5
"""The length of an area code without its zero."""
LAST_GROUP_DIGITS = 6
"""A group of so many digits after the area code is usually all the rest of a number."""
NATIONAL_DIGITS_WHOLE = 9
NATIONAL_DIGITS_MAX = 11
"""The length of a number without its prefixes: in most countries at least 9, and at most 11."""
CONTEXT_CHARACTERS = 30
"""How far before the digits a word can say what they are."""

_EMAIL = re.compile(
    r"(?<![\w.+%/@-])\w[\w.+%'-]{0,63}@(?:[^\W_][\w-]{0,62}\.){1,8}[^\W\d_]{2,24}(?![\w@]|:\w)"
)
_VARIANTS = str.maketrans(
    "\u00a0\u2009\u202f\u2010\u2011\u2012\u2013\u2014\u2212\uff0d\uff0b\uff08\uff09\uff0f",
    "   -------+()/",
)
_OTHER_DIGIT = re.compile(r"[^\D0-9]")
_PART = r"(?:\(\+?\d{1,6}\)|\+ ?\d+|\d+)(?:[-./:,]?\d+|-?\(\d+\))*"
_PARTS = re.compile(_PART)
_RUN = re.compile(rf"{_PART}(?:(?: [-/] ?|[-/] | ){_PART})*")
_DAY = r"(?:[0-2]?\d|3[01])"
_DATE_WITH_YEAR = (
    rf"{_DAY}(?:\.{_DAY}\.|/{_DAY}/|-{_DAY}-)(?:19|20)\d\d|(?:19|20)\d\d[-./]{_DAY}[-./]{_DAY}"
)
_DATE = (
    rf"(?:{_DATE_WITH_YEAR}|{_DAY}(?:\.{_DAY}\.|/{_DAY}/|-{_DAY}-)\d\d"
    rf"|{_DAY}[./](?:\d\d?|20\d\d))"
)
_CLOCK = r"(?:[01]\d|2[0-4])[0-5][05]"
_NO_PART = re.compile(rf"(?:{_DAY}-)?{_DATE}(?:-{_DATE})?|{_DAY}-{_DAY}|.*[:,].*")
_TIME_OR_FULL_DATE = re.compile(rf"{_DATE_WITH_YEAR}|.*:.*")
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
_COUNTRY = r"(?:\+|00)(?:[17]|2[07]|3[0-469]|4[013-9]|5[1-8]|6[0-6]|8[1246]|9[0-58]|\d{3})"
"""A country code, whose length follows from its first digits."""
_PREFIXES = re.compile(rf"(?:{_COUNTRY})?0?")
_PREFIX_WITHOUT_ZERO = re.compile(r"^[18][-. (]")
"""What North America and Russia dial before an area code."""
_ZERO_IS_DIALLED = re.compile(r"(?:\+|00)(?:39|378|22[59]|24[12])")
"""The countries that keep a number's first zero after the country code, such as Italy."""
_EIGHT_DIGITS = re.compile(r"(?:\+|00)(?:45|47|65|852|216|965|968|97[34])")
"""Countries whose numbers have eight digits."""
_MAY_BE_LONG = re.compile(r"\(?(?:(?:\+|00) ?(?:4[39]|86)|0[1-9]\d\d)")
"""How numbers begin in Germany, Austria and China, where they can have eleven digits."""
_GROUP = re.compile(r"(?P<gap>\D*)(?P<digits>\d+)")
_DURATION = r"(?:h|hrs?|hours?|days?|std|stunden?|tage?n?|heures?|jours?|horas?|d[ií]as?)\b|ساع"
_SOMETHING_ELSE = re.compile(
    rf"\(?\+|\d\d?:\d\d|(?:{_DATE_WITH_YEAR}|24/7)(?!\d)|(?:24|365) ?(?:{_DURATION})",
    re.IGNORECASE,
)
"""What cannot continue a number: another country code, a time, a date, or "24 hours"."""
_MAY_CONTINUE = re.compile(
    rf" (?:{_DURATION})"  # the last part may be a quantity
    r"|(?:[-/\\\s\u200b-\u200f\u202a-\u202e\u2066-\u2069]+| ?\([-/] ?)\d"
    r"|[-,;/ (]*(?:x|#|ext(?:n|ensi[oó]n|ens[aã]o)?|durchw(?:ahl)?|dw|app(?:arat)?|nebenstelle"
    r"|nst|klappe|poste|ramal|anexo|int(?:erno)?|تحويل[ةه]|داخلي)[-.: ]*\d",
    re.IGNORECASE,
)
"""What makes the end of a run uncertain: a unit of time, further digits, or an extension."""


class ContactDetail(NamedTuple):
    """A part of a text, and its ``tel:`` or ``mailto:`` address."""

    start: int
    end: int
    href: str


def contact_details(text: str) -> Iterator[ContactDetail]:
    """Yield the phone numbers and e-mail addresses of a line, in order."""
    plain = _in_ascii(text)
    done = 0
    for email in _EMAIL.finditer(text) if "@" in text else ():
        yield from _numbers(plain, done, email.start())
        yield ContactDetail(*email.span(), f"mailto:{quote(email[0], safe='@+')}")
        done = email.end()
    yield from _numbers(plain, done, len(text))


def phone_like_spans(text: str) -> Iterator[tuple[int, int]]:
    """Yield the start and end of all digits that may be a phone number, however uncertain.

    Times, dates and ranges are left out: right-to-left text rightly has their start on the right.
    """
    plain = _in_ascii(text)
    for run in _RUN.finditer(plain):
        all_parts = _PARTS.finditer(plain, *run.span())
        for _, group in groupby(all_parts, lambda part: not _TIME_OR_FULL_DATE.fullmatch(part[0])):
            parts = [*group]
            start = parts[0].start()
            end = parts[-1].end()
            typed = plain[start:end]
            digit_count = sum(map(str.isdigit, typed))
            if digit_count < DIGITS_MIN or all(_NO_PART.fullmatch(part[0]) for part in parts):
                continue
            # The pattern is slow on a long run.
            if digit_count > DIGITS_MAX or not _NO_NUMBER.fullmatch(typed):
                yield start, end


def _in_ascii(text: str) -> str:
    """Return a text of the same length whose digits, spaces, dashes and brackets are ASCII."""
    return _OTHER_DIGIT.sub(lambda digit: str(int(digit[0])), text.translate(_VARIANTS))


def _numbers(text: str, start: int, end: int) -> Iterator[ContactDetail]:
    for run in _RUN.finditer(text, start, end):
        before = text[max(0, run.start() - CONTEXT_CHARACTERS) : run.start()]
        if len(run[0]) < DIGITS_MIN or _OTHER_BEFORE.search(before):
            continue
        is_announced = bool(_PHONE_WORD.search(before))
        for piece_start, piece_end in _pieces([*_PARTS.finditer(text, *run.span())]):
            typed = text[piece_start:piece_end]
            number = _dialled(typed, is_announced=is_announced)
            if number and not _may_end_earlier(typed):
                yield ContactDetail(piece_start, piece_end, f"tel:{number}")


def _pieces(parts: Sequence[re.Match[str]]) -> Iterator[tuple[int, int]]:
    """Yield the start and end of each piece of a run that the text after it cannot continue."""
    text = parts[0].string
    run_end = parts[-1].end()
    start = parts[0].start()
    for part, following in pairwise(parts):
        is_house = part.start() == start and _HOUSE_AND_NUMBER.match(f"{part[0]} {following[0]}")
        if is_house or _NO_PART.fullmatch(part[0]):
            start = following.start()
        elif _SOMETHING_ELSE.match(text, following.start()) or _is_between_numbers(
            start, part, following, run_end
        ):
            yield start, part.end()
            start = following.start()
        # 10-12 may be opening hours or the last digits, so the piece before it is left out.
        elif _NO_PART.fullmatch(following[0]):
            start = following.start()
    if not (_UNIT_AFTER.match(text, run_end) or _MAY_CONTINUE.match(text, run_end)):
        yield start, run_end


def _is_between_numbers(
    start: int, part: re.Match[str], following: re.Match[str], run_end: int
) -> bool:
    """Return whether a slash or dash after ``part`` has a whole number on each side."""
    text = part.string
    if text[part.end() : following.start()] == " ":
        return False
    # Reading only the nearest characters keeps the cost of a long run linear.
    before = text[max(start, part.end() - CONTEXT_CHARACTERS) : part.end()]
    after = text[following.start() : min(run_end, following.start() + CONTEXT_CHARACTERS)]
    return all(sum(map(str.isdigit, side)) >= NATIONAL_DIGITS_WHOLE for side in (before, after))


def _may_end_earlier(typed: str) -> bool:
    """Return whether a number may be whole before one of its groups of digits.

    The rest would be an alternative, an extension, a house number or a second number.
    """
    total_digits = _national_digits(typed)
    is_abroad_with_eight = _EIGHT_DIGITS.match(_digits(typed)) is not None
    whole_digits = 8 if is_abroad_with_eight else NATIONAL_DIGITS_WHOLE
    for previous, group in pairwise(_GROUP.finditer(typed)):
        digits_before = _national_digits(typed[: group.start()])
        if digits_before <= AREA_DIGITS_MAX:
            continue
        previous_size = len(previous["digits"])
        size = len(group["digits"])
        # A slash or bracket belongs to an area code, and that has ended.
        if "/" in group["gap"] or "(" in group["gap"] or previous_size >= LAST_GROUP_DIGITS:
            return True
        if digits_before < DIGITS_MIN:
            continue
        if total_digits > NATIONAL_DIGITS_MAX or size == 1:
            return True
        has_dash = "-" in group["gap"]
        # Groups do not shrink from four digits to two at the end of a number: 089 123 4567 12.
        if size == 2 and previous_size >= 4 and (has_dash or digits_before > DIGITS_MIN):
            return True
        if digits_before >= whole_digits and (has_dash or not _MAY_BE_LONG.match(typed)):
            return True
    return False


def _digits(typed: str) -> str:
    return re.sub(r"[^\d+]", "", typed)


def _national_digits(typed: str) -> int:
    """Return how many digits follow a number's country code and the prefix of its area code."""
    return len(_PREFIXES.sub("", _digits(_PREFIX_WITHOUT_ZERO.sub("", typed)), count=1))


def _dialled(typed: str, *, is_announced: bool) -> str | None:
    """Return the digits to dial, or None if the text is no phone number."""
    is_abroad = typed.lstrip("(").startswith(("+", "00"))
    number = _digits(typed.replace("(0)", "") if is_abroad else typed)
    if not DIGITS_MIN <= len(number.lstrip("+").removeprefix("00")) <= DIGITS_MAX:
        return None
    if _NO_PART.fullmatch(typed) or _NO_NUMBER.fullmatch(typed):
        return None
    if is_abroad:
        # In +49 030 23125678, the zero of the area code must not be dialled.
        national = re.sub(_COUNTRY, "", number, count=1)
        has_stray_zero = national.startswith("0") and not _ZERO_IS_DIALLED.match(number)
        return number if _INTERNATIONAL.fullmatch(number) and not has_stray_zero else None
    is_likely = is_announced or _NATIONAL.fullmatch(number) or _GROUPED.fullmatch(typed)
    return number if is_likely else None
