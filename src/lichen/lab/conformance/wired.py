"""A world whose links are real connections: handshake, boxes and frames at both ends.

Each link carries the bytes of two ``wire.Connection`` objects, and cores receive the events parsed
from them. Every command must produce the same event and the same number of bytes as on a plain
link, so both worlds have the same trace.
"""

from collections import deque
from hashlib import sha256

from lichen.lab.world.formats import lab_identity
from lichen.lab.world.links import CallTable, End, Pipe, frame_bytes
from lichen.lab.world.world import World
from lichen.wire.connection import Connection
from lichen.wire.events import Command, EndCall, MuxrpcEvent

NETWORK_KEY = sha256(b"lichen lab").digest()


class WireMismatchError(AssertionError):
    """The real wire protocol differs from the plain links."""


class WiredPipe(Pipe):
    """One direction of a link that carries boxes: a command's bytes, in order."""

    __slots__ = ("_stack", "under_way")

    def __init__(self, pipe: Pipe, stack: Connection) -> None:
        super().__init__(pipe._world, pipe._end, pipe._deliver, pipe.delay_s, pipe.bytes_per_s)
        self._stack = stack
        self.under_way: deque[bytes] = deque()

    def put(self, command: Command) -> None:
        """Send a command. The session may already have answered an end by itself."""
        data = self._stack.data_to_send()
        if not data:
            self._stack.perform(command)
            data = self._stack.data_to_send()
        if len(data) != frame_bytes(command):
            raise WireMismatchError(
                f"{len(data)} bytes, not {frame_bytes(command)}: {command!r:.200}"
            )
        self.under_way.append(data)
        super().put(command)


class WiredCalls(CallTable):
    """The calls of one end, as a real session reports them."""

    __slots__ = ("_source", "_stack")

    def __init__(self, stack: Connection, source: WiredPipe) -> None:
        super().__init__()
        self._stack = stack
        self._source = source

    def receive(self, command: Command) -> tuple[MuxrpcEvent | None, EndCall | None]:
        """Return the event that the real session parses from the bytes of a command."""
        parsed = self._stack.receive_data(self._source.under_way.popleft())
        event, answer = super().receive(command)
        if parsed != ([] if event is None else [event]):
            raise WireMismatchError(f"{parsed!r:.300} was heard, not {event!r:.300}")
        return (parsed[0] if parsed else None), answer  # type: ignore[return-value]


class WiredWorld(World):
    """A world with real crypto: signatures, handshakes, boxes."""

    def __init__(self, seed: int, **options: object) -> None:
        super().__init__(seed, is_sealed=False, **options)  # type: ignore[arg-type]

    def _fit(self, near: End, far: End) -> None:
        """Perform the handshake, and replace both pipes of a new link."""
        near_stack, far_stack = (self._stack(end) for end in (near, far))
        while not (near_stack.is_ready and far_stack.is_ready):
            far_stack.receive_data(near_stack.data_to_send())
            if far_stack.peer is not None and not far_stack.is_ready:
                far_stack.accept()
            near_stack.receive_data(far_stack.data_to_send())
        for stack in (near_stack, far_stack):
            stack.receive_data(b"")
        near.pipe, far.pipe = WiredPipe(near.pipe, near_stack), WiredPipe(far.pipe, far_stack)
        near.calls, far.calls = WiredCalls(near_stack, far.pipe), WiredCalls(far_stack, near.pipe)

    def _stack(self, end: End) -> Connection:
        seed = sha256(f"{self.seed} {end.connection}".encode()).digest()
        return Connection(
            identity=lab_identity(end.owner.number, is_sealed=False),
            network_key=NETWORK_KEY,
            ephemeral_seed=seed,
            remote=end.other.owner.id if end.is_client else None,
            calls_max=end.owner.node.calls_max(end.other.owner.id),
        )
