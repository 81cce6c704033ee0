"""Limits the number of connections, so that a flood from one network displaces its own first."""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager

from lichen.web.limits import CONNECTIONS_USUAL


class Crowd:
    """The tasks of connections. Beyond the limit, the network with the most loses its oldest."""

    def __init__(self, size_max: int) -> None:
        self._size_max = size_max
        self._size = 0
        self._networks: dict[str, list[asyncio.Task[object]]] = {}

    @contextmanager
    def joined(self, network: str) -> Iterator[None]:
        """Count the current task while a block runs. It is cancelled if it must give way."""
        task = asyncio.current_task()
        assert task is not None, "each connection has a task"
        if self._size >= self._size_max:
            self._cancel_one()
        self._networks.setdefault(network, []).append(task)
        self._size += 1
        try:
            yield
        finally:
            self._remove(network, task)

    def _cancel_one(self) -> None:
        # Among networks with no more than one browser needs, the earliest is chosen.
        networks = self._networks
        largest = max(networks, key=lambda network: max(len(networks[network]), CONNECTIONS_USUAL))
        oldest = networks[largest][0]
        self._remove(largest, oldest)
        oldest.cancel()

    def _remove(self, network: str, task: asyncio.Task[object]) -> None:
        tasks = self._networks.get(network, [])
        if task in tasks:
            tasks.remove(task)
            self._size -= 1
            if not tasks:
                del self._networks[network]
