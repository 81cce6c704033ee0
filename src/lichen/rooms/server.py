"""What a running room and a running pub share, and all that the website knows of them."""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Coroutine, Mapping
from time import monotonic

from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.rooms import limits
from lichen.rooms.book import Book


class Server(ABC):
    """A server that follows its book, whichever thread or process changes it."""

    def __init__(self, book: Book) -> None:
        self.book = book
        self.site = book.settings.site
        self._trouble = ""
        self._tasks: set[asyncio.Task[None]] = set()
        self._watching = self.spawn(self._watch())

    @abstractmethod
    async def admit(self, key: FeedId, feed: FeedId) -> None:
        """Make somebody a member by the invite with this key. Raises ApiError."""

    @abstractmethod
    async def apply_book(self) -> None:
        """Do what a change of the book calls for. Raises ApiError; it is then tried again."""

    @abstractmethod
    def figures(self) -> dict[str, int]:
        """Return what is going on, by the names of the metrics."""

    @abstractmethod
    def close_reasons(self) -> Mapping[str, int]:
        """Return how often connections ended for each reason."""

    def tick(self, now: float) -> None:  # noqa: B027 (a pub has the timers of a peer)
        """Do what is due."""

    @property
    def is_healthy(self) -> bool:
        """Tell whether the book can be read and is applied."""
        return not self._trouble and not self._watching.done()

    def spawn(self, work: Coroutine[object, object, None]) -> asyncio.Task[None]:
        """Run something until it ends or the server closes."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def aclose(self) -> None:
        """End all tasks."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    async def _watch(self) -> None:
        applied = None
        while True:
            self.tick(monotonic())
            try:
                version = self.book.version
                if version != applied:
                    await self.apply_book()
                applied, self._trouble = version, ""
            except ApiError as error:
                if error.words != self._trouble:
                    log.warning("book-not-applied", words=error.words)
                self._trouble = error.words
            await asyncio.sleep(limits.TICK_S)
