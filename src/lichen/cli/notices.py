"""Warnings about the state of the peer: incomplete views and paused publishing."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING, Protocol

from msgspec import UnsetType

from lichen.cli.output import Output
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.words import parse_phrase

if TYPE_CHECKING:
    from lichen.api.client import Client
    from lichen.api.requests.health import Folding, Pause, Phrases, PublishingState
    from lichen.node.runtime.progress import Backlog
    from lichen.store.views.queries import Behind

GUARD_WAITS = _(
    "Publishing is paused until two other computers confirm that your newest message is here."
)
BACKLOG = _(
    "Messages are still being fetched or indexed. Some commands and pages wait until that is done."
)
SILENT_S_MAX = 3.0
"""How long a command waits without saying why."""


@asynccontextmanager
async def explaining_wait(out: Output, client: "Client") -> AsyncIterator[None]:
    """Print ``BACKLOG`` once if the block is slow while the peer catches up on its circles."""
    import asyncio  # noqa: PLC0415 (not for --help)

    from lichen.api.requests.health import GetHealth  # noqa: PLC0415

    async def explain() -> None:
        await asyncio.sleep(SILENT_S_MAX)
        with suppress(ApiError):  # the command's own call reports it
            if (await GetHealth().call(client)).backlog == "circles":
                out.info(BACKLOG)

    task = asyncio.create_task(explain())
    try:
        yield
    finally:
        task.cancel()
        await asyncio.wait([task])


async def warn_if_incomplete(out: Output, client: "Client") -> None:
    """Warn that results may be incomplete if the views are still being indexed."""
    from lichen.api.requests.health import GetFolding  # noqa: PLC0415 (not for --help)

    behind = await GetFolding().call(client)
    if behind is not None and not behind.is_search:
        out.warning(_("Still indexing: {progress}").format(progress=format_indexing(behind)))


def format_indexing(behind: "Folding | Behind") -> str:
    """Format the progress of indexing."""
    have = behind.total - behind.messages
    return _format_progress(have, behind.total, behind.rate, behind.left_s)


def format_backlog(backlog: "Backlog") -> str:
    """Format the progress of receiving or of the audit."""
    total = backlog.have + backlog.behind
    return _format_progress(backlog.have, total, backlog.rate, backlog.left_s)


def _format_progress(have: int, total: int, rate: float, left_s: float | None) -> str:
    counts = _("{have} of {all} messages").format(have=WORDS.number(have), all=WORDS.number(total))
    if left_s is None:
        return counts
    return _("{progress}, {rate} per second, {left} left").format(
        progress=counts, rate=WORDS.number(round(rate)), left=WORDS.duration(left_s)
    )


def translated(phrase: JsonValue, plain: str = "") -> str:
    """Return a phrase from a result in the user's language, or ``plain`` if it is null."""
    return WORDS.translate(parse_phrase(phrase) or plain)


class Explained(Protocol):
    """A result that has a cause and a remedy."""

    @property
    def words(self) -> str:
        """The cause, in English."""

    @property
    def remedy(self) -> str:
        """The remedy, in English."""

    @property
    def phrases(self) -> "Phrases":
        """The cause and the remedy in translatable form."""


def words_and_remedy(result: Explained) -> list[str]:
    """Return the cause and the remedy in the user's language."""
    phrases = result.phrases
    return [translated(phrases.words, result.words), translated(phrases.remedy, result.remedy)]


def pause_words(pause: "Pause | UnsetType | None") -> list[str]:
    """Return the cause and the remedy if publishing is paused."""
    return words_and_remedy(pause) if pause else []


def warn_if_paused(out: Output, pause: "Pause | UnsetType | None") -> None:
    """Warn if publishing is paused."""
    for sentence in pause_words(pause):
        out.warning(sentence)


class PublishingReport(Protocol):
    """A status, or the report of a sync."""

    @property
    def publishing(self) -> "PublishingState | None":
        """The state of publishing; None in a report of a sync that is not the last."""


def publishing_words(report: PublishingReport) -> list[str]:
    """Return what publishing waits for and the remedy; nothing if it is allowed."""
    if report.publishing is None:
        return []
    return [] if report.publishing.state == "allowed" else words_and_remedy(report.publishing)
