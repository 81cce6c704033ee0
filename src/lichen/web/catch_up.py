"""The page that stands in for those of circles while the peer is catching up on them."""

from lichen.feed.canonical import JsonValue
from lichen.node.interface.page import OwnVisit, Page, Shown, Visit
from lichen.node.runtime.catch_up import Progress
from lichen.words import Words

PERCENT_MAX = 99


def needs_circles(page: Page, visit: Visit) -> bool:
    """Return whether a page has to wait. A form with files is only stopped when it signs."""
    if page.needs_circles == "never" or visit.uploads:
        return False
    return page.needs_circles == "always" or not visit.has_public_network


async def waiting_page(page: Page, visit: OwnVisit) -> Shown | None:
    """Wait briefly, and return what to show if a page has to wait longer. It keeps a form."""
    catch_up = visit.service.context.catch_up
    if not (catch_up.check() and needs_circles(page, visit)) or await catch_up.wait():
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
    await visit.service.context.catch_up.wait()  # its views are folded first meanwhile
    return _progress_of(visit)


def _progress_of(visit: OwnVisit) -> JsonValue:
    progress = visit.service.context.catch_up.progress
    return describe_progress(progress, visit.words) if progress else None
