"""``lichen`` with a thread that tells a benchmark about the process and all its peers.

python probe.py SOCKET start --home ...

Members have no local API, and garbage collection cannot be timed from outside. A request is the
name of a method of ``Probe``.
"""

import gc
import sys
import threading
import time
import tracemalloc
from multiprocessing.connection import Listener
from pathlib import Path
from typing import Any

from lichen.cli.main import main
from lichen.feed.boxes.later_keys import FIRST_KEY
from lichen.node.private.boxes import decrypt
from lichen.node.runtime.service import Service

POLL_VIEWS = "polls", "polls_private"


class Probe:
    """Notes the open peers, and the CPU time of garbage collections."""

    def __init__(self) -> None:
        self._open: dict[Path, Service] = {}
        self._began_s = 0.0
        self._longest_s = 0.0
        gc.callbacks.append(self._on_collection)
        self._watch_peers()

    def serve(self, listener: Listener) -> None:
        """Answer the requests of one connection."""
        with listener, listener.accept() as connection:
            while True:
                connection.send(getattr(self, connection.recv())())

    def complete_peers(self) -> int:
        """Return how many peers have verified and indexed as many messages as any peer has."""
        stores = [service.store for service in self._peers()]
        most = max(store.log.last_no for store in stores)
        return sum(
            store.log.last_no == most
            and not store.log.unaudited_count()
            and all(view.folded == view.total for view in store.views.progress())
            for store in stores
        )

    def circle_sizes(self) -> list[int]:
        """Return the number of members that each peer finds in its circle."""
        peers = [service.peer_for("") for service in self._peers()]
        return [len(circle.members) for peer in peers for circle in peer.circles.joined()]

    def switched_peers(self) -> int:
        """Return how many peers have switched to a later key of their group."""
        return sum(
            peer.groups.memberships.access.get(group).rules.key_of(peer.keyring.id) != FIRST_KEY
            for peer in self._peers()
            for group in peer.groups.memberships.joined()
        )

    def last_keys(self) -> set[str | None]:
        """Return the hashes of the keys that open each peer's last message; None if none does."""
        key_hashes: set[str | None] = set()
        for peer in self._peers():
            (stored,) = peer.store.log.at_numbers([peer.store.log.last_no])
            unsealed = decrypt(peer.keyring, stored)
            key_hashes.add(unsealed.key_hash if unsealed else None)
        return key_hashes

    def last_bytes(self) -> int:
        """Return the size of the host's last message."""
        log = self._peers()[0].store.log
        return len(log.at_numbers([log.last_no])[0].data)

    def rebuild_polls(self) -> int:
        """Rebuild the views of polls as ``lichen rebuild`` does; return at how many peers."""
        count = 0
        for peer in self._peers():
            polls = peer.groups.memberships.private.views
            before = polls.changes(POLL_VIEWS[-1])
            peer.store.rebuild(POLL_VIEWS).result()
            peer.store.wait_folded(*POLL_VIEWS).result()
            count += polls.changes(POLL_VIEWS[-1]) != before
        return count

    def longest_collection_ms(self) -> float:
        """Return the longest garbage collection since the last such request."""
        longest_s = self._longest_s
        self._longest_s = 0.0
        return 1000 * longest_s

    def full_collection_ms(self) -> float:
        """Collect all generations now, and return how long that took."""
        self._longest_s = 0.0
        gc.collect()
        return self.longest_collection_ms()

    def heap_mib(self) -> float:
        """Return the size of Python's live objects. It needs ``-X tracemalloc``."""
        assert tracemalloc.is_tracing(), "otherwise the size is 0"
        gc.unfreeze()
        gc.collect()
        return tracemalloc.get_traced_memory()[0] / (1 << 20)

    def _peers(self) -> list[Service]:
        return [*self._open.values()]

    def _on_collection(self, phase: str, _info: dict[str, int]) -> None:
        if phase == "start":
            self._began_s = time.thread_time()
        else:
            self._longest_s = max(self._longest_s, time.thread_time() - self._began_s)

    def _watch_peers(self) -> None:
        open_peer = Service.open
        close_peer = Service.close

        async def open_and_note(peer: Service, **options: Any) -> None:
            await open_peer(peer, **options)
            self._open[peer.home.directory] = peer

        async def forget_and_close(peer: Service) -> None:
            self._open.pop(peer.home.directory, None)
            await close_peer(peer)

        Service.open = open_and_note  # type: ignore[assignment, method-assign]
        Service.close = forget_and_close  # type: ignore[assignment, method-assign]


if __name__ == "__main__":
    threading.Thread(target=Probe().serve, args=[Listener(sys.argv.pop(1))], daemon=True).start()
    main()
