"""The query language: any text parses to a query, or to an error with a hint.

    straw OR hay -wet "two bales" stone* author:anna channel:#allotment after:2026-03 sort:best

All words must match. ``OR`` joins its two neighbours and binds more tightly; a minus sign excludes.
This is not FTS5's syntax, and no input reaches FTS5 as syntax, because ``match_expression`` quotes
every term. The module is pure: the time is an argument.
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
"""How far back ``7d`` and the like may reach."""
YEAR_MIN = 1970
"""No message is older."""

NEWEST = "newest"
BEST = "best"
PEOPLE = ("author", "mentions")
ALIASES = {"from": "author", "by": "author", "in": "channel", "since": "after", "until": "before"}
OPERATORS = ("author", "channel", "mentions", "type", "is", "has", "after", "before", "sort")
ME = ("me", "mine")

_PART = re.compile(
    r"(?P<minus>-?)(?:(?P<operator>[A-Za-z]+):(?P<value>\"[^\"]*\"?|[^\s\"]*)"
    r"|\"(?P<phrase>[^\"]*)\"?(?P<star>\*?)|(?P<word>[^\s\"]+))"
)


class Term(msgspec.Struct, frozen=True):
    """A folded word or phrase. With ``is_beginning``, its last word is a prefix."""

    text: str
    is_beginning: bool = False
    other_texts: tuple[str, ...] = ()
    """Further spellings, of which any one is enough."""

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
    """An operator and its value. A person is stored as typed: a name, an id, or a prefix."""

    kind: str
    value: str


Part = Term | Facet


class Query(msgspec.Struct, frozen=True):
    """A parsed query: one part of each group in ``all_of`` matches, and none in ``none_of``.

    ``after`` (inclusive) and ``before`` (exclusive) are local times.
    """

    all_of: tuple[tuple[Part, ...], ...] = ()
    none_of: tuple[Part, ...] = ()
    after: dt.datetime | None = None
    before: dt.datetime | None = None
    order: str = NEWEST
    is_private: bool = False

    @property
    def is_empty(self) -> bool:
        """Return whether the query has no conditions."""
        return self == Query(order=self.order)

    @property
    def terms(self) -> tuple[Term, ...]:
        """Return the wanted terms, for highlighting."""
        return tuple(part for group in self.all_of for part in group if isinstance(part, Term))

    def people(self) -> Iterator[str]:
        """Yield each typed name or id of a person once."""
        every = [*(part for group in self.all_of for part in group), *self.none_of]
        yield from dict.fromkeys(
            part.value for part in every if isinstance(part, Facet) and part.kind in PEOPLE
        )


class InvalidQuery(msgspec.Struct, frozen=True):
    """Why a query is invalid, and how to fix it."""

    message: Phrase
    hint: Phrase


class _QueryError(Exception):
    def __init__(self, message: Phrase, hint: Phrase) -> None:
        super().__init__(message)
        self.invalid = InvalidQuery(message, hint)


class _Parser(msgspec.Struct):
    now: dt.datetime
    widens: bool = False
    groups: list[list[Part]] = msgspec.field(default_factory=list)
    none_of: list[Part] = msgspec.field(default_factory=list)
    is_joined: bool = False
    after: dt.datetime | None = None
    before: dt.datetime | None = None
    order: str = NEWEST
    is_private: bool = False

    def add(self, part: Part, *, is_excluded: bool) -> None:
        if is_excluded:
            self.none_of.append(part)
        elif self.is_joined and self.groups:
            self.groups[-1].append(part)
        else:
            self.groups.append([part])
        self.is_joined = False

    def query(self) -> Query:
        return Query(
            all_of=tuple(_merged(self.groups)),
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
    shorten = N_("Keep only a few distinctive words.")
    if len(text) > QUERY_CHARACTERS_MAX:
        return InvalidQuery(N_("This is too long to search for."), shorten)
    parser = _Parser(now, widens)
    parts = list(_PART.finditer(text.encode("utf-8", "replace").decode()))
    if len(parts) > PARTS_MAX:
        message = N_("A search can have at most {most} words and operators.", most=PARTS_MAX)
        return InvalidQuery(message, shorten)
    try:
        for found in parts:
            _read_part(parser, found)
        query = parser.query()
    except _QueryError as error:
        return error.invalid
    if query.none_of and not query.all_of:
        hint = N_("Add a word or a person to look for.")
        return InvalidQuery(N_("This only says what to exclude."), hint)
    return query


def can_match(query: Query, people: Mapping[str, Sequence[FeedId]]) -> bool:
    """Return whether a query can match: it cannot if a group names only unknown people.

    ``people`` maps each of ``query.people()`` to feeds. An unknown name matches nothing and
    excludes nothing.
    """
    return all(any(any(_quoted(part, people)) for part in group) for group in query.all_of)


def match_expression(query: Query, people: Mapping[str, Sequence[FeedId]]) -> str | None:
    """Return the FTS5 expression of a query that ``can_match``; None without terms or facets."""
    groups = [
        "(" + " OR ".join(word for part in group for word in _quoted(part, people)) + ")"
        for group in query.all_of
    ]
    if not groups:
        return None
    wanted = " AND ".join(groups)
    unwanted = " OR ".join(word for part in query.none_of for word in _quoted(part, people))
    return f"({wanted}) NOT ({unwanted})" if unwanted else wanted


def _quoted(part: Part, people: Mapping[str, Sequence[FeedId]]) -> Iterator[str]:
    if isinstance(part, Term):
        for term in part.spellings():
            yield f'"{term.text}"' + (" *" if term.is_beginning else "")
    elif part.kind in PEOPLE:
        facet = words.author_facet if part.kind == "author" else words.mention_facet
        yield from (f'"{facet(feed)}"' for feed in people.get(part.value, ()))
    elif part.kind == "channel":
        yield f'"{words.channel_facet(part.value)}"'
    elif part.kind == "chat":
        yield f'"{words.chat_facet(part.value.split())}"'
    elif part.kind == "type":
        yield f'"{words.type_facet(part.value)}"'
    else:
        yield f'"{_SIMPLE[part]}"'


HAS_PHOTO = Facet("has", "photo")
HAS_OTHER_FILE = Facet("has", "other file")
"""Pages add these and the facet ``chat``. No text parses to them."""
_SIMPLE = {
    HAS_PHOTO: words.PHOTO,
    HAS_OTHER_FILE: words.OTHER_FILE,
    Facet("is", "reply"): words.REPLY,
    Facet("is", "post"): words.type_facet("post"),
    Facet("has", "image"): words.IMAGE,
}
_IS = {"reply": "reply", "replies": "reply", "post": "post", "posts": "post"}
_HAS = {"image": "image", "picture": "image", "images": "image", "pictures": "image"}


def _read_part(parser: _Parser, found: re.Match[str]) -> None:
    is_excluded = found["minus"] == "-"
    operator = ALIASES.get((found["operator"] or "").lower(), (found["operator"] or "").lower())
    if operator in OPERATORS:
        value = found["value"].strip('"').strip()
        if not value:
            raise _QueryError(
                N_("A value is missing after {operator}", operator=f"{operator}:"),
                EXAMPLES[operator],
            )
        _READERS[operator](parser, value, is_excluded)
        return
    if found["word"] in {"OR", "|"}:
        parser.is_joined = True
        return
    word = found["word"] or ""
    if word.startswith("#") and normalize_channel(word):
        _read_channel(parser, word, is_excluded)
    elif is_feed_id(word):
        parser.add(Facet("mentions", word), is_excluded=is_excluded)
    elif found["phrase"] is not None:
        _read_term(parser, found["phrase"], bool(found["star"]), is_excluded)
    else:
        term = word or f"{found['operator']} {found['value']}"
        is_wide = parser.widens and not is_excluded and _may_widen(term)
        _read_term(parser, term.rstrip("*"), is_wide or term.endswith("*"), is_excluded)


def _may_widen(text: str) -> bool:
    last = _last_word(term_of(text, is_beginning=True).text)
    return len(last) >= WIDENED_LETTERS_MIN and not last.isdigit()


def _read_term(parser: _Parser, text: str, is_beginning: bool, is_excluded: bool) -> None:
    term = term_of(text, is_beginning=is_beginning)
    if not term.text:
        return
    letters = len(_last_word(term.text))
    if is_beginning and letters < BEGINNING_LETTERS_MIN and not words.is_dense(term.text):
        raise _QueryError(
            N_("{text}* matches too many words.", text=text.strip()),
            N_("Type at least {least} letters before the *.", least=BEGINNING_LETTERS_MIN),
        )
    parser.add(term, is_excluded=is_excluded)


def _read_person(kind: str, parser: _Parser, value: str, is_excluded: bool) -> None:
    parser.add(Facet(kind, "me" if value.lower() in ME else value), is_excluded=is_excluded)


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
    elif value in ME:
        parser.add(Facet("author", "me"), is_excluded=is_excluded)
    elif value in _IS:
        parser.add(Facet("is", _IS[value]), is_excluded=is_excluded)
    elif value != "private":
        raise _unsupported("is", value)


def _read_has(parser: _Parser, value: str, is_excluded: bool) -> None:
    if value.lower() not in _HAS:
        raise _unsupported("has", value)
    parser.add(Facet("has", _HAS[value.lower()]), is_excluded=is_excluded)


def _read_date(operator: str, parser: _Parser, value: str, is_excluded: bool) -> None:
    if is_excluded:
        other = "before:" if operator == "after" else "after:"
        raise _QueryError(N_("A date cannot be excluded."), N_("Use {other} instead.", other=other))
    moment = _moment(value, parser.now, operator)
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


def _moment(value: str, now: dt.datetime, operator: str) -> dt.datetime:
    """Return the start of a date, or the time that lies a span ago."""
    typed = re.sub(r"(?i)^(\d+)m$", r"\1mo", value)  # nobody searches by minutes
    try:
        moment = parse_past(typed, now)
    except ApiError as error:
        raise _QueryError(cast("Phrase", error.message), EXAMPLES[operator]) from error
    if moment is None or moment.year < YEAR_MIN or (span_s(typed) or 0) > DAYS_AGO_MAX * 86_400:
        raise _QueryError(N_("{value} is not a date.", value=value), EXAMPLES[operator])
    # Times with and without a zone cannot be compared.
    if moment.tzinfo is None:
        return moment
    return moment_at(moment.timestamp(), now.tzinfo).replace(tzinfo=now.tzinfo)


def _unsupported(operator: str, value: str) -> _QueryError:
    message = N_("{operator} does not support {value}.", operator=f"{operator}:", value=value)
    return _QueryError(message, EXAMPLES[operator])


def _merged(groups: Sequence[Sequence[Part]]) -> Iterator[tuple[Part, ...]]:
    """Yield the groups. A message has one author and one type, so several are joined by OR."""
    singles: dict[str, dict[Part, None]] = {}
    for group in groups:
        (first, *others) = group
        if not others and isinstance(first, Facet) and first.kind in {"author", "type"}:
            singles.setdefault(first.kind, {})[first] = None
        else:
            yield tuple(dict.fromkeys(group))
    yield from (tuple(parts) for parts in singles.values())
