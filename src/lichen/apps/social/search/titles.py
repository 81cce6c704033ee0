"""Moves the matches whose title has every word of the query to the top of the search page.

A question (a poll) or a gathering is older than the talk about it, so the order of time would put
it last. The page's JSON form and the method ``social.search`` keep that order.
"""

from collections.abc import Iterable

from msgspec.structs import replace

from lichen.apps.social.search.excerpts import find_terms
from lichen.apps.social.search.results import Found
from lichen.apps.social.search.service import SearchResult

TITLES_MAX = 5
"""The most matches that are moved to the top."""


def with_titles_first(
    result: SearchResult, candidates: Iterable[Found], *, is_first_page: bool
) -> SearchResult:
    """Return a page of results with the matching titles first, the shortest at the top.

    ``candidates`` are the page's own matches or, if there are several pages, those of a second
    search without posts. The caller passes the same for every page. So the first page gains the
    best titles from later pages, and those pages lose them. A query without words moves nothing.
    """
    terms = result.query.terms
    titled = [
        match
        for match in candidates
        if terms and all(find_terms(_title(match), [term]) for term in terms)
    ]
    top = sorted(titled, key=lambda match: len(_title(match)))[:TITLES_MAX]
    moved = {match.entry.key for match in top}
    others = [match for match in result.answer.found if match.entry.key not in moved]
    matches = [*top, *others] if is_first_page else others
    return replace(result, answer=replace(result.answer, found=tuple(matches)))


def _title(match: Found) -> str:
    """Return the title in a match's content; empty if it has none or is a post."""
    title = match.entry.content.get("title")
    return title if isinstance(title, str) and match.entry.type != "post" else ""
