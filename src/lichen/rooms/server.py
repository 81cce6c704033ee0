"""The base class of a running room or pub, and the website's interface to both."""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Coroutine, Mapping
from time import monotonic
from typing import Protocol

from lichen.api.requests.health import Problem
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.runtime.loops import Loops, start_job
from lichen.rooms import limits
from lichen.rooms.database import ServerDatabase
from lichen.rooms.requests import Deleted
from lichen.words import N_


class Deleting(Protocol):
    """What the website needs of ``deletion.py``, which imports a whole peer."""

    def has_messages(self, feed: FeedId) -> bool:
        """Return whether the pub stores messages of a feed."""

    async def preview(self, pasted_id: str) -> Deleted:
        """Return what ``delete`` would delete now. Raises ApiError."""

    async def delete(self, pasted_id: str) -> Deleted:
        """Delete a banned feed with its files, or one file. Raises ApiError."""


class Server(ABC):
    """A server that applies changes to its database, made by any thread or process."""

    def __init__(self, db: ServerDatabase) -> None:
        self.db = db
        self.site = db.settings.site
        self.wait_notice = ""
        """What the operator has to do before the server works fully, as of its start."""
        self.deletion: Deleting | None = None
        """Set by ``pub_methods.add_methods``. None for a room, which stores no messages."""
        self.disk_error: ApiError | None = None
        """Why the disk refused the last trial write of the ``Monitor``; None if it took it."""
        self._apply_error: ApiError | None = None
        self._applied_version: object = None
        self._applying = asyncio.Lock()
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

    def retry_writing(self) -> None:  # noqa: B027 (a room remembers no failed write)
        """Find out whether writes that failed work again. Called while the disk has space."""

    def problems(self) -> list[Problem]:
        """Return why the health check fails; an empty list if the server is healthy."""
        errors = {"disk": self.disk_error, "members": self._apply_error}
        problems = [Problem.of(check, error) for check, error in errors.items() if error]
        return problems + [Problem.of("tasks", failure.error) for failure in self.loops.problems()]

    @property
    def version(self) -> object:
        """Return a value that changes whenever ``apply_database`` has to run again."""
        return self.db.version

    @property
    def is_healthy(self) -> bool:
        """Return whether the server has no ``problems``."""
        return not self.problems()

    async def catch_up(self) -> None:
        """Apply the database if it has changed since it was last applied. Raises ApiError."""
        async with self._applying:
            version = self.version
            if version != self._applied_version:
                await self.apply_database()
            self._applied_version = version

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
        while True:
            self.tick(monotonic())
            try:
                await self.catch_up()
                self._apply_error = None
            except ApiError as error:
                self._apply_error = error
            await asyncio.sleep(limits.TICK_S)
