"""Liveness probes for connections that may have died unnoticed.

After sleep or a network change, TCP reports nothing for many minutes. So every connection is
probed, those that do not answer are closed, and all unconnected peers are dialled at once. The
connections that survive a mass failure are probed too.
"""

from lichen.gossip.calls.whoami import Whoami
from lichen.gossip.connections.lifecycle import Lifecycle
from lichen.gossip.connections.schedule import NO_ANSWER
from lichen.gossip.events import ConnectionId, NetworkChanged, Resumed
from lichen.gossip.limits import SILENT_S, TEST_S_MAX
from lichen.gossip.state import CoreState


class Probes:
    """Probes connections, and redials the peers that do not answer."""

    __slots__ = ("_lifecycle", "_state", "_whoami")

    def __init__(self, state: CoreState, lifecycle: Lifecycle, whoami: Whoami) -> None:
        self._state = state
        self._lifecycle = lifecycle
        self._whoami = whoami

    def on_resumed(self, _event: Resumed, now: float) -> None:
        """Probe every connection, and dial all other peers."""
        self.test_all(now)
        self._lifecycle.hurry(now)

    def on_network_changed(self, event: NetworkChanged, now: float) -> None:
        """Probe every connection, and dial all other peers if there is a network."""
        self._lifecycle.set_online(is_online=event.is_online)
        self.test_all(now)
        if event.is_online:
            self._lifecycle.hurry(now)

    def test_all(self, now: float) -> None:
        """Probe every connection."""
        for session in self._state.sessions.values():
            self._whoami.test(session, now)
            self._state.timers.set("silent", now + SILENT_S, session.connection)

    def check_silent(self, connection: ConnectionId, now: float) -> None:
        """Look for a replacement of a connection whose answer is overdue."""
        session = self._state.sessions[connection]
        heard_at = max(session.tested_at, session.heard_at(now))
        if session.test_call and now >= heard_at + SILENT_S:
            self._lifecycle.do_without(session, now)

    def check(self, connection: ConnectionId, now: float) -> None:
        """Close a connection that did not answer its probe, and redial the peer."""
        session = self._state.sessions[connection]
        # The probe or its answer may be queued behind other data.
        ends_at = max(session.tested_at, session.heard_at(now)) + TEST_S_MAX
        if now < ends_at:
            self._state.timers.set("test", ends_at, connection)
        else:
            self._lifecycle.close(session, NO_ANSWER, now)
            self._lifecycle.hurry(now, session.peer)
