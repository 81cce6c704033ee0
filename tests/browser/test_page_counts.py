"""Pages stay short: each has a ceiling for its words, controls and notices in a lived-in street.

``page_counts.js`` says what counts. A count far below its ceiling fails too, so that a page that
has become shorter cannot grow back. ``pytest -s`` prints the tables. With
``LICHEN_COUNT_RELEASE=f7ebb7a9``, it prints those of that saved release, and judges nothing.
"""

import os
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

import pytest
from lived_in_street import LivedInStreet, View, context_for
from playwright.sync_api import Browser
from releases import Release

pytestmark = pytest.mark.unix("Windows cannot host")

VISIBLE_PARTS = Path(__file__).with_name("page_counts.js").read_text("utf-8")
RELEASE_COMMIT = os.environ.get("LICHEN_COUNT_RELEASE")


class Counts(NamedTuple):
    words: int
    controls: int
    notices: int


SLACK = Counts(words=10, controls=1, notices=0)
"""How far a page may be below its ceiling."""
EVERYDAY_CEILINGS = {
    "founder's Home": Counts(words=121, controls=25, notices=1),
    "neighbour's Home": Counts(words=105, controls=22, notices=0),
    "chat": Counts(words=301, controls=72, notices=0),
    "Chats": Counts(words=17, controls=5, notices=0),
    "People": Counts(words=31, controls=10, notices=0),
    "Me": Counts(words=40, controls=8, notices=0),
    "Settings": Counts(words=31, controls=12, notices=0),
    "join": Counts(words=43, controls=5, notices=0),
    "open question": Counts(words=72, controls=12, notices=0),
    "finished question": Counts(words=70, controls=13, notices=1),
    "offer": Counts(words=11, controls=4, notices=0),
    "ask a question": Counts(words=14, controls=6, notices=0),
}
RARE_CEILINGS = {
    "after a restore": Counts(words=83, controls=6, notices=0),
    "Anywhere": Counts(words=56, controls=3, notices=0),
    "moving away": Counts(words=89, controls=5, notices=0),
    "welcome": Counts(words=25, controls=5, notices=0),
}
CHECKLIST_CEILING = Counts(words=76, controls=7, notices=0)


@pytest.fixture(scope="module")
def street(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LivedInStreet]:
    release = Release(RELEASE_COMMIT) if RELEASE_COMMIT else None
    with ExitStack() as stack:
        yield LivedInStreet(tmp_path_factory.mktemp("street"), stack, release)


def visible_parts(browser: Browser, view: View) -> dict[str, list[str]]:
    """Open a page in a new browser context, and return its words, controls and notices."""
    with context_for(browser, view) as context:
        page = context.new_page()
        response = page.goto(view.url)
        assert response is not None
        assert response.ok, view.url
        return page.evaluate(VISIBLE_PARTS)


def check_pages(browser: Browser, views: dict[str, View], ceilings: dict[str, Counts]) -> None:
    """Print a table of counts, and fail with the text of each page that is out of its bounds."""
    assert views.keys() == ceilings.keys()
    failures = []
    print(f"\n{'page':20}{'words':>6}{'controls':>10}{'notices':>9}")
    for name, view in views.items():
        parts = visible_parts(browser, view)
        counts = Counts(**{kind: len(texts) for kind, texts in parts.items()})
        print(f"{name:20}{counts.words:6}{counts.controls:10}{counts.notices:9}")
        ceiling = ceilings[name]
        if advice := advice_for(counts, ceiling):
            failures.append(
                f"{name}: {counts}, with the ceiling {ceiling}. {advice}\n"
                f"  words: {' '.join(parts['words'])}\n"
                f"  controls: {parts['controls']}\n"
                f"  notices: {parts['notices']}"
            )
    if failures and not RELEASE_COMMIT:
        pytest.fail("\n\n".join(failures), pytrace=False)


def advice_for(counts: Counts, ceiling: Counts) -> str:
    """Return what to do about a page's counts, or "" if they are within their bounds."""
    margins = [limit - count for limit, count in zip(ceiling, counts, strict=True)]
    if min(margins) < 0:
        return "Take something away, or put it behind Details."
    if any(margin > slack for margin, slack in zip(margins, SLACK, strict=True)):
        return "Lower the ceiling."
    return ""


def test_the_most_used_pages_stay_short(browser: Browser, street: LivedInStreet) -> None:
    check_pages(browser, street.everyday_views(), EVERYDAY_CEILINGS)


def test_the_pages_of_rare_moments_stay_short(browser: Browser, street: LivedInStreet) -> None:
    views = street.rare_views()
    ceilings = {**RARE_CEILINGS}
    if not RELEASE_COMMIT:  # 0.5.0 has no checklist
        views["checklist"] = street.maren.view("/checklist")
        ceilings["checklist"] = CHECKLIST_CEILING
    check_pages(browser, views, ceilings)
