"""Connections that may be dead without our knowing: each peer is asked for a sign of life.

After this machine slept, or when its network is another one, TCP says nothing for many minutes.
Therefore every connection is tested then, who gives no sign is closed, and everybody who is not
connected is dialled at once. The survivors of a mass failure are tested as well.
"""

from lichen.gossip.calls.whoami import Whoami
from lichen.gossip.connections.lifecycle import Lifecycle
from lichen.gossip.connections.schedule import NO_ANSWER
from lichen.gossip.events import ConnectionId, NetworkChanged, Resumed
from lichen.gossip.limits import SILENT_S, TEST_S_MAX
from lichen.gossip.parts import Parts


class Doubts:
    """Tests connections, and has those who do not answer dialled again."""

    __slots__ = ("_lifecycle", "_parts", "_whoami")

    def __init__(self, parts: Parts, lifecycle: Lifecycle, whoami: Whoami) -> None:
        self._parts = parts
        self._lifecycle = lifecycle
        self._whoami = whoami

    def on_resumed(self, _event: Resumed, now: float) -> None:
        """Test every connection, and dial everybody else."""
        self.test_all(now)
        self._lifecycle.hurry(now)

    def on_network_changed(self, event: NetworkChanged, now: float) -> None:
        """Test every connection, and dial everybody else if there is a network."""
        self._lifecycle.set_online(is_online=event.is_online)
        self.test_all(now)
        if event.is_online:
            self._lifecycle.hurry(now)

    def test_all(self, now: float) -> None:
        """Ask every peer for a sign of life."""
        for session in self._parts.sessions.values():
            self._whoami.test(session, now)
            self._parts.timers.set("silent", now + SILENT_S, session.connection)

    def check_silent(self, connection: ConnectionId, now: float) -> None:
        """Look for a successor of a connection whose answer is overdue."""
        session = self._parts.sessions[connection]
        heard_at = max(session.tested_at, session.heard_at(now))
        if session.test_call and now >= heard_at + SILENT_S:
            self._lifecycle.do_without(session, now)

    def check(self, connection: ConnectionId, now: float) -> None:
        """Close a connection that gave no sign of life, and dial its peer."""
        session = self._parts.sessions[connection]
        # Question and answer may be under way behind much else.
        ends_at = max(session.tested_at, session.heard_at(now)) + TEST_S_MAX
        if now < ends_at:
            self._parts.timers.set("test", ends_at, connection)
        else:
            self._lifecycle.close(session, NO_ANSWER, now)
            self._lifecycle.hurry(now, session.peer)
