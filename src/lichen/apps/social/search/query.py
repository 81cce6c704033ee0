"""The query language of the search: any text parses to a query, or to an error with a hint.

    straw OR hay -wet "two bales" stone* author:anna channel:#allotment after:2026-03 sort:best

All words must match. ``OR`` joins its two neighbours and binds more tightly; a minus sign excludes.
A *part* of a query is a ``Term`` (a word or phrase) or a ``Facet`` (a property of a message, such
as its author). Dates, the order and ``is:private`` are no parts, but settings of the whole query.

``parse_query`` makes a ``Query``. The caller looks up the people whom it names, and
``match_expression`` then writes it for SQLite's full-text index, FTS5, in which each facet is a
special word (see ``words.py``). No input reaches FTS5 as syntax, because every term is quoted. The
module is pure: the time is an argument.
"""

import datetime as dt
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import cast

import msgspec

from lichen.apps.social.search import words
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id, normalize_channel
from lichen.sdk import ApiError, parse_past, span_s
from lichen.text.references import channel_meant
from lichen.words import N_, Phrase, moment_at

QUERY_CHARACTERS_MAX = 500
"""The maximum length of a query; longer ones were pasted by mistake."""
PARTS_MAX = 32
"""The most words, phrases and operators in a query; each needs its own lookup."""
BEGINNING_LETTERS_MIN = 2
"""The fewest letters before a ``*``; a single letter would match too much."""
WIDENED_LETTERS_MIN = 3
"""The fewest letters of a word that is taken as a beginning without a ``*``."""
DAYS_AGO_MAX = 36_500
"""How far back ``7d`` and the like may reach: a hundred years."""
YEAR_MIN = 1970
"""The earliest year of a date. No message is older."""

NEWEST = "newest"
BEST = "best"
PERSON_OPERATORS = ("author", "mentions")
ALIASES = {"from": "author", "by": "author", "in": "channel", "since": "after", "until": "before"}
"""Maps other names for operators to those in ``OPERATORS``."""
OPERATORS = ("author", "channel", "mentions", "type", "is", "has", "after", "before", "sort")
SELF_NAMES = ("me", "mine")

_PART = re.compile(
    r"(?P<minus>-?)(?:(?P<operator>[A-Za-z]+):(?P<value>\"[^\"]*\"?|[^\s\"]*)"
    r"|\"(?P<phrase>[^\"]*)\"?(?P<star>\*?)|(?P<word>[^\s\"]+))"
)
"""Matches ``operator:value``, a quoted phrase or a word, each with an optional minus sign.

A missing closing quotation mark is no error: the phrase then runs to the end of the query.
"""


class Term(msgspec.Struct, frozen=True):
    """A word or phrase, folded like the indexed text: without case and accents."""

    text: str
    is_beginning: bool = False
    """The last word is a prefix, so it also matches longer words."""
    other_texts: tuple[str, ...] = ()
    """Further spellings, of which any one is enough, such as ``ecole`` for ``l'ecole``."""

    def spellings(self) -> Iterator[Term]:
        """Yield a term for each spelling."""
        yield Term(self.text, self.is_beginning)
        for text in self.other_texts:
            # Without its article, a word may be so short that it begins too many others.
            is_long = len(_last_word(text)) >= WIDENED_LETTERS_MIN
            yield Term(text, self.is_beginning and is_long)


def term_of(typed: str, *, is_beginning: bool) -> Term:
    """Return the term for typed words. Its text is empty if they have no letter or digit."""
    text, *other_texts = words.searched_texts(typed) or [""]
    return Term(text, is_beginning, tuple(other_texts))


def _last_word(text: str) -> str:
    return re.split(r"[\W_]+", text)[-1]


class Facet(msgspec.Struct, frozen=True):
    """A property that a message must have, as an operator and its value.

    A person is stored as typed: a name, an id, a prefix of either, or ``me``. The value of ``chat``
    is the id of a private group, or the ids of a conversation's readers with spaces between them.
    """

    kind: str
    value: str


Part = Term | Facet


class Query(msgspec.Struct, frozen=True):
    """A parsed query: one part of each group in ``all_of`` matches, and none in ``none_of``.

    ``after`` (inclusive) and ``before`` (exclusive) are local times. ``is_private`` searches the
    private messages instead of the public ones.
    """

    all_of: tuple[tuple[Part, ...], ...] = ()
    none_of: tuple[Part, ...] = ()
    after: dt.datetime | None = None
    before: dt.datetime | None = None
    order: str = NEWEST
    is_private: bool = False

    @property
    def is_empty(self) -> bool:
        """Return whether the query has no conditions. A date or ``is:private`` alone is one."""
        return self == Query(order=self.order)

    @property
    def terms(self) -> tuple[Term, ...]:
        """Return the wanted terms, for highlighting."""
        return tuple(part for group in self.all_of for part in group if isinstance(part, Term))

    def people(self) -> Iterator[str]:
        """Yield each typed name or id of a person once."""
        parts = [*(part for group in self.all_of for part in group), *self.none_of]
        yield from dict.fromkeys(
            part.value
            for part in parts
            if isinstance(part, Facet) and part.kind in PERSON_OPERATORS
        )


class InvalidQuery(msgspec.Struct, frozen=True):
    """Why a query is invalid, and how to fix it."""

    message: Phrase
    hint: Phrase


class _QueryError(Exception):
    """Ends the parsing of an invalid query. ``parse_query`` returns its ``invalid``."""

    def __init__(self, message: Phrase, hint: Phrase) -> None:
        super().__init__(message)
        self.invalid = InvalidQuery(message, hint)


class _Parser(msgspec.Struct):
    """What has been read of a query so far."""

    now: dt.datetime
    widens: bool = False
    groups: list[list[Part]] = msgspec.field(default_factory=list)
    none_of: list[Part] = msgspec.field(default_factory=list)
    is_joined: bool = False
    """An ``OR`` was read, so the next part joins the last group."""
    after: dt.datetime | None = None
    before: dt.datetime | None = None
    order: str = NEWEST
    is_private: bool = False

    def add(self, part: Part, *, is_excluded: bool) -> None:
        """Add a part. An ``OR`` before an excluded part, or before the first, has no effect."""
        if is_excluded:
            self.none_of.append(part)
        elif self.is_joined and self.groups:
            self.groups[-1].append(part)
        else:
            self.groups.append([part])
        self.is_joined = False

    def query(self) -> Query:
        return Query(
            all_of=tuple(_merge_groups(self.groups)),
            none_of=tuple(dict.fromkeys(self.none_of)),
            after=self.after,
            before=self.before,
            order=self.order,
            is_private=self.is_private,
        )


def parse_query(text: str, now: dt.datetime, *, widens: bool = False) -> Query | InvalidQuery:
    """Parse a query. ``now`` is the naive local time.

    With ``widens``, a word also matches longer ones, unless it is quoted, excluded or a number.
    """
    shorten_hint = N_("Keep only a few distinctive words.")
    if len(text) > QUERY_CHARACTERS_MAX:
        return InvalidQuery(N_("This is too long to search for."), shorten_hint)
    parser = _Parser(now, widens)
    # Encoding replaces lone surrogates, which SQLite cannot take.
    parts = list(_PART.finditer(text.encode("utf-8", "replace").decode()))
    if len(parts) > PARTS_MAX:
        message = N_("A search can have at most {most} words and operators.", most=PARTS_MAX)
        return InvalidQuery(message, shorten_hint)
    try:
        for token in parts:
            _read_part(parser, token)
        query = parser.query()
    except _QueryError as error:
        return error.invalid
    # FTS5 has no ``NOT`` by itself: it can only subtract from other matches.
    if query.none_of and not query.all_of:
        hint = N_("Add a word or a person to look for.")
        return InvalidQuery(N_("This only says what to exclude."), hint)
    return query


def can_match(query: Query, people: Mapping[str, Sequence[FeedId]]) -> bool:
    """Return whether a query can match: it cannot if a group names only unknown people.

    ``people`` maps each of ``query.people()`` to feeds. An unknown name matches nothing and
    excludes nothing.
    """
    return all(
        any(any(_quoted_alternatives(part, people)) for part in group) for group in query.all_of
    )


def match_expression(query: Query, people: Mapping[str, Sequence[FeedId]]) -> str | None:
    """Return the FTS5 expression of a query that ``can_match``; None without terms or facets."""

    def any_of(parts: Sequence[Part]) -> str:
        return " OR ".join(text for part in parts for text in _quoted_alternatives(part, people))

    if not query.all_of:
        return None
    wanted = " AND ".join(f"({any_of(group)})" for group in query.all_of)
    unwanted = any_of(query.none_of)
    return f"({wanted}) NOT ({unwanted})" if unwanted else wanted


def _quoted_alternatives(part: Part, people: Mapping[str, Sequence[FeedId]]) -> Iterator[str]:
    """Yield the quoted FTS5 strings of which any one matches a part; none for an unknown name.

    A term's text has no quotation marks, since ``term_of`` removes them.
    """
    if isinstance(part, Term):
        for term in part.spellings():
            yield f'"{term.text}"' + (" *" if term.is_beginning else "")
    elif part.kind in PERSON_OPERATORS:
        facet = words.author_facet if part.kind == "author" else words.mention_facet
        yield from (f'"{facet(feed)}"' for feed in people.get(part.value, ()))
    elif part.kind == "channel":
        yield f'"{words.channel_facet(part.value)}"'
    elif part.kind == "chat":
        yield f'"{words.chat_facet(part.value.split())}"'
    elif part.kind == "type":
        yield f'"{words.type_facet(part.value)}"'
    else:
        yield f'"{_FIXED_FACET_WORDS[part]}"'


HAS_PHOTO = Facet("has", "photo")
HAS_OTHER_FILE = Facet("has", "other file")
"""The pages of a chat's photos and files add these two facets. No text parses to them."""
_FIXED_FACET_WORDS = {
    HAS_PHOTO: words.PHOTO,
    HAS_OTHER_FILE: words.OTHER_FILE,
    Facet("is", "reply"): words.REPLY,
    Facet("is", "post"): words.type_facet("post"),
    Facet("has", "image"): words.IMAGE,
}
"""Maps the facets of ``is:`` and ``has:`` to their words in the index."""
_IS_VALUES = {"reply": "reply", "replies": "reply", "post": "post", "posts": "post"}
_HAS_VALUES = {"image": "image", "picture": "image", "images": "image", "pictures": "image"}


def _read_part(parser: _Parser, token: re.Match[str]) -> None:
    """Add one match of ``_PART`` to the parser. Raises _QueryError."""
    is_excluded = token["minus"] == "-"
    typed_operator = (token["operator"] or "").lower()
    operator = ALIASES.get(typed_operator, typed_operator)
    if operator in OPERATORS:
        value = token["value"].strip('"').strip()
        if not value:
            raise _QueryError(
                N_("A value is missing after {operator}", operator=f"{operator}:"),
                EXAMPLES[operator],
            )
        _READERS[operator](parser, value, is_excluded)
        return
    if token["word"] in {"OR", "|"}:
        parser.is_joined = True
        return
    word = token["word"] or ""
    if word.startswith("#") and normalize_channel(word):
        _read_channel(parser, word, is_excluded)
    elif is_feed_id(word):
        # Ids are not indexed as words, so a person's bare id finds the messages that mention them.
        parser.add(Facet("mentions", word), is_excluded=is_excluded)
    elif token["phrase"] is not None:
        _read_term(parser, token["phrase"], bool(token["star"]), is_excluded)
    else:
        # Without ``word``, this is an unknown operator, as in ``https://``. It is searched as a
        # phrase.
        term = word or f"{token['operator']} {token['value']}"
        is_wide = parser.widens and not is_excluded and _may_widen(term)
        _read_term(parser, term.rstrip("*"), is_wide or term.endswith("*"), is_excluded)


def _may_widen(text: str) -> bool:
    """Return whether a word is long enough to be taken as a beginning, and is no number."""
    last = _last_word(term_of(text, is_beginning=True).text)
    return len(last) >= WIDENED_LETTERS_MIN and not last.isdigit()


def _read_term(parser: _Parser, text: str, is_beginning: bool, is_excluded: bool) -> None:
    """Add a word or phrase, unless it has no letter or digit. Raises _QueryError."""
    term = term_of(text, is_beginning=is_beginning)
    if not term.text:
        return
    letters = len(_last_word(term.text))
    # In a dense script, such as Chinese, one character is already a syllable or a word.
    if is_beginning and letters < BEGINNING_LETTERS_MIN and not words.is_dense(term.text):
        raise _QueryError(
            N_("{text}* matches too many words.", text=text.strip()),
            N_("Type at least {least} letters before the *.", least=BEGINNING_LETTERS_MIN),
        )
    parser.add(term, is_excluded=is_excluded)


def _read_person(kind: str, parser: _Parser, value: str, is_excluded: bool) -> None:
    parser.add(Facet(kind, "me" if value.lower() in SELF_NAMES else value), is_excluded=is_excluded)


def _read_channel(parser: _Parser, value: str, is_excluded: bool) -> None:
    channel = channel_meant(value)
    if channel is None:
        raise _QueryError(
            N_("{name} is not a valid channel name.", name=value), EXAMPLES["channel"]
        )
    parser.add(Facet("channel", channel), is_excluded=is_excluded)


def _read_type(parser: _Parser, value: str, is_excluded: bool) -> None:
    parser.add(Facet("type", value), is_excluded=is_excluded)


def _read_is(parser: _Parser, value: str, is_excluded: bool) -> None:
    value = value.lower()
    if value == "private" and not is_excluded:
        parser.is_private = True
    elif value in SELF_NAMES:
        parser.add(Facet("author", "me"), is_excluded=is_excluded)
    elif value in _IS_VALUES:
        parser.add(Facet("is", _IS_VALUES[value]), is_excluded=is_excluded)
    # ``-is:private`` is accepted and has no effect.
    elif value != "private":
        raise _unsupported("is", value)


def _read_has(parser: _Parser, value: str, is_excluded: bool) -> None:
    if value.lower() not in _HAS_VALUES:
        raise _unsupported("has", value)
    parser.add(Facet("has", _HAS_VALUES[value.lower()]), is_excluded=is_excluded)


def _read_date(operator: str, parser: _Parser, value: str, is_excluded: bool) -> None:
    """Set ``after`` or ``before``. If one is given twice, the narrower limit counts."""
    if is_excluded:
        other = "before:" if operator == "after" else "after:"
        raise _QueryError(N_("A date cannot be excluded."), N_("Use {other} instead.", other=other))
    moment = _parse_date(value, parser.now, operator)
    if operator == "after":
        parser.after = max(moment, parser.after or moment)
    else:
        parser.before = min(moment, parser.before or moment)


def _read_sort(parser: _Parser, value: str, is_excluded: bool) -> None:
    if value.lower() not in {NEWEST, BEST} or is_excluded:
        raise _unsupported("sort", value)
    parser.order = value.lower()


_READERS: dict[str, Callable[[_Parser, str, bool], None]] = {
    "author": partial(_read_person, "author"),
    "mentions": partial(_read_person, "mentions"),
    "channel": _read_channel,
    "type": _read_type,
    "is": _read_is,
    "has": _read_has,
    "after": partial(_read_date, "after"),
    "before": partial(_read_date, "before"),
    "sort": _read_sort,
}
EXAMPLES: dict[str, Phrase] = {
    "author": N_("A name or its beginning, an id, or me: author:anna"),
    "mentions": N_("A name or its beginning, an id, or me: mentions:me"),
    "channel": N_("The name of a channel: channel:#bread"),
    "type": N_("A message type: type:gathering"),
    "is": N_("Possible values: is:reply, is:post, is:mine, is:private"),
    "has": N_("Possible values: has:image"),
    "after": N_("A year, month or day, or how long ago: after:2026-03, after:7d"),
    "before": N_("A year, month or day, or how long ago: before:2025, before:6m"),
    "sort": N_("Possible values: sort:newest, sort:best"),
}
"""The hint for each operator, shown after an error and on the search page."""


def _parse_date(value: str, now: dt.datetime, operator: str) -> dt.datetime:
    """Return the start of a year, month or day, or the time that lies a span such as ``7d`` ago.

    ``operator`` chooses the hint of the _QueryError that is raised for anything else.
    """
    # ``6m`` means six months here, since nobody searches by minutes.
    typed = re.sub(r"(?i)^(\d+)m$", r"\1mo", value)
    try:
        moment = parse_past(typed, now)
    except ApiError as error:
        raise _QueryError(cast("Phrase", error.message), EXAMPLES[operator]) from error
    if moment is None or moment.year < YEAR_MIN or (span_s(typed) or 0) > DAYS_AGO_MAX * 86_400:
        raise _QueryError(N_("{value} is not a date.", value=value), EXAMPLES[operator])
    # Times with and without a zone cannot be compared, so give this one the form of ``now``.
    if moment.tzinfo is None:
        return moment
    return moment_at(moment.timestamp(), now.tzinfo).replace(tzinfo=now.tzinfo)


def _unsupported(operator: str, value: str) -> _QueryError:
    message = N_("{operator} does not support {value}.", operator=f"{operator}:", value=value)
    return _QueryError(message, EXAMPLES[operator])


def _merge_groups(groups: Sequence[Sequence[Part]]) -> Iterator[tuple[Part, ...]]:
    """Yield the groups without repeated parts, and join the lone authors, and the lone types.

    A message has one author and one type, so ``author:anna author:bert`` is read with an ``OR``.
    """
    lone_facets: dict[str, dict[Part, None]] = {}
    for group in groups:
        (first, *others) = group
        if not others and isinstance(first, Facet) and first.kind in {"author", "type"}:
            lone_facets.setdefault(first.kind, {})[first] = None
        else:
            yield tuple(dict.fromkeys(group))
    yield from (tuple(parts) for parts in lone_facets.values())
