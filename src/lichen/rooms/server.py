"""The base class of a running room or pub, and the website's interface to both."""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Coroutine, Mapping
from time import monotonic

from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.node.runtime.loops import Loops, start_job
from lichen.rooms import limits
from lichen.rooms.database import ServerDatabase
from lichen.words import N_


class Server(ABC):
    """A server that applies changes to its database, made by any thread or process."""

    def __init__(self, db: ServerDatabase) -> None:
        self.db = db
        self.site = db.settings.site
        self.wait_notice = ""
        """What the operator has to do before the server works fully, as of its start."""
        self._last_error = ""
        self._tasks: set[asyncio.Task[None]] = set()
        self.loops = Loops()
        self.loops.start("server", N_("Network"), self._watch)

    @abstractmethod
    async def admit(self, key: FeedId, feed: FeedId) -> None:
        """Make somebody a member by the invite with this key. Raises ApiError."""

    @abstractmethod
    async def apply_database(self) -> None:
        """Apply a change of the database. If this raises ApiError, it is retried."""

    @abstractmethod
    def figures(self) -> dict[str, int]:
        """Return the current metrics by name."""

    @abstractmethod
    def close_reasons(self) -> Mapping[str, int]:
        """Return how often connections ended for each reason."""

    def helpers(self, _tag: str) -> dict[FeedId, str]:
        """Return the connected members who take the requests of a poster, with their proofs."""
        return {}

    def tick(self, now: float) -> None:  # noqa: B027 (a pub has the timers of a peer)
        """Run periodic work."""

    @property
    def version(self) -> object:
        """Return a value that changes whenever ``apply_database`` has to run again."""
        return self.db.version

    @property
    def is_healthy(self) -> bool:
        """Return whether the database has been applied, and no loop keeps failing."""
        return not self._last_error and not self.loops.problems()

    def spawn(self, work: Coroutine[object, object, None]) -> asyncio.Task[None]:
        """Run a coroutine as a task that is cancelled when the server closes."""
        task = start_job("server-call", work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def aclose(self) -> None:
        """Cancel all tasks."""
        for task in self._tasks:
            task.cancel()
        await self.loops.close()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    async def _watch(self) -> None:
        applied = None
        while True:
            self.tick(monotonic())
            try:
                version = self.version
                if version != applied:
                    await self.apply_database()
                applied = version
                self._last_error = ""
            except ApiError as error:
                if error.words not in {self._last_error, self.wait_notice}:
                    log.warning("book-not-applied", words=error.words)
                self._last_error = error.words
            await asyncio.sleep(limits.TICK_S)
