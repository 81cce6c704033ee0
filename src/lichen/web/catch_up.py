"""The progress page that stands in for the pages of circles while the peer is catching up.

A *circle* is a group of people who decide together. The peer is *catching up* while many messages
of its circles' members have yet to be stored or indexed. Counts would then be too low, and closed
polls would look open. ``node/runtime/catch_up.py`` keeps that state.

A page declares in ``Page.needs_circles`` whether it depends on circles. ``application.py`` calls
``waiting_page`` before it runs a page, and the progress page stays current through
``watch_catch_up``, a query that an open page repeats.
"""

from lichen.feed.canonical import JsonValue
from lichen.node.interface.page import OwnVisit, Page, Shown, Visit
from lichen.node.runtime.catch_up import Progress
from lichen.words import Words

PERCENT_MAX = 99
"""The most that the bar shows, so that it never says "100% done" while the page still waits."""


def needs_circles(page: Page, visit: Visit) -> bool:
    """Return whether a page has to wait for the end of a catch-up.

    Some pages show circles only while the setting "Public network" is off. A form with files does
    not wait here, since the progress page could not send them again. It is stopped only when it
    signs.
    """
    if page.needs_circles == "never" or visit.uploads:
        return False
    return page.needs_circles == "always" or not visit.has_public_network


async def waiting_page(page: Page, visit: OwnVisit) -> Shown | None:
    """Wait briefly for a catch-up. Return the progress page, or None if the page may run.

    The progress page gets a form's fields as ``typed``, so that the input is not lost.
    """
    catch_up = visit.service.context.catch_up
    must_wait = catch_up.check() and needs_circles(page, visit)
    if not must_wait or await catch_up.wait():
        return None
    data = {"progress": _progress_of(visit), "typed": dict(visit.form)}
    return Shown("web/catch_up_page.html", data, 503, is_private=True)


def describe_progress(progress: Progress, words: Words) -> dict[str, JsonValue]:
    """Return the text and the numbers of a progress bar."""
    percent = min(int(100 * progress.share), PERCENT_MAX)
    text = words.gettext("{percent}% done").format(percent=words.number(percent))
    return {"text": text, "value": percent, "max": 100}


async def watch_catch_up(visit: OwnVisit) -> JsonValue:
    """Return the progress, or null once the peer has caught up."""
    # Once all messages are stored, their indexing goes before other work while somebody waits.
    await visit.service.context.catch_up.wait()
    return _progress_of(visit)


def _progress_of(visit: OwnVisit) -> JsonValue:
    progress = visit.service.context.catch_up.progress
    return describe_progress(progress, visit.words) if progress else None
