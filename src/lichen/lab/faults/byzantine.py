"""Byzantine peers: an honest core whose outgoing commands are tampered with.

They take part in the whole protocol, and lie selectively. ``Old`` is honest but lacks EBT.
``TwoFaced`` forks its own feed and shows each branch to half of the other peers.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import orjson

from lichen.feed.message import ChainedMessage, FeedId, FeedState, RawMessage
from lichen.gossip.calls.ebt import EBT_REPLICATE
from lichen.gossip.exchange.notes import encode_note
from lichen.lab.world.peers import START_MS, Behaviour, LabPeer
from lichen.wire.events import BodyType, Command, EndCall, OpenCall, SendItems

if TYPE_CHECKING:
    from lichen.lab.world.links import End
    from lichen.lab.world.rng import Rng

FORKS_AFTER: Final = 3
"""Messages that both branches of a forked feed share."""
_ITEMS_KEPT: Final = 50
_SPLICED_MIN: Final = 3
_HIGH: Final = "Ł".encode()
"""A two-byte letter whose UTF-16 unit has the low byte 0x41."""
_LOW: Final = b"A"


def _is_message(item: bytes) -> bool:
    return item.startswith(b'{"previous"')


class Mute:
    """Sends nothing."""

    def say(self, end: End, command: Command) -> Command | None:
        """Drop the command."""
        return None


class Liar:
    """Claims a thousand messages more of every feed than it has, and wants none."""

    def say(self, end: End, command: Command) -> Command | None:
        """Inflate notes."""
        if not isinstance(command, SendItems) or command.body_type is not BodyType.JSON:
            return command
        return SendItems(command.call, command.body_type, tuple(map(self._twist, command.items)))

    def _twist(self, item: bytes) -> bytes:
        if not item.startswith(b'{"@'):
            return item
        notes = orjson.loads(item)
        return orjson.dumps(
            {
                feed: note if note < 0 else encode_note((note >> 1) + 1000, receives=False)
                for feed, note in notes.items()
            }
        )


class Withholder:
    """Announces truthfully, but sends no messages or blobs and never ends a requested stream."""

    def say(self, end: End, command: Command) -> Command | None:
        """Drop messages and blobs."""
        if isinstance(command, EndCall) and command.call < 0:
            return None
        if not isinstance(command, SendItems):
            return command
        is_blob = command.body_type is BodyType.BINARY
        return None if is_blob or any(map(_is_message, command.items)) else command


class Replayer:
    """Resends earlier items in random order."""

    def __init__(self, rng: Rng) -> None:
        self._rng = rng
        self._sent: list[bytes] = []

    def say(self, end: End, command: Command) -> Command | None:
        """Add old items to new ones."""
        if not isinstance(command, SendItems) or command.body_type is not BodyType.JSON:
            return command
        items = list(command.items)
        self._sent = (self._sent + items)[-_ITEMS_KEPT:]
        items += [self._rng.pick(self._sent) for _ in range(self._rng.below(20))]
        if self._rng.happens(0.3):
            self._rng.shuffle(items)
        return SendItems(command.call, command.body_type, tuple(items))


class _Random:
    """A behaviour that draws random numbers."""

    def __init__(self, rng: Rng) -> None:
        self._rng = rng


class Babbler(_Random):
    """Replaces some items with garbage, and truncates others."""

    def say(self, end: End, command: Command) -> Command | None:
        """Corrupt some items."""
        rng = self._rng
        if not isinstance(command, SendItems):
            return command
        if command.body_type is BodyType.BINARY:
            noise = tuple(rng.octets(len(item)) for item in command.items)
            return SendItems(command.call, command.body_type, noise)
        if not rng.happens(0.3):
            return command
        items = list(command.items)
        place = rng.below(len(items))
        whole = items[place]
        items[place] = rng.pick(
            (
                whole[: 1 + rng.below(len(whole))],
                rng.octets(rng.between(1, 100)),
                b'{"@":1e999}',
                b'{"previous":null}',
                b"[]",
            )
        )
        return SendItems(command.call, command.body_type, tuple(items))


class Forger(_Random):
    """Changes a letter in the messages that it relays."""

    def say(self, end: End, command: Command) -> Command | None:
        """Forge some messages."""
        if not isinstance(command, SendItems):
            return command
        items = [
            item.replace(b"x", b"y", 1) if _is_message(item) and self._rng.happens(0.2) else item
            for item in command.items
        ]
        return SendItems(command.call, command.body_type, tuple(items))


class Lowerer(_Random):
    """Replaces letters in relayed messages with others that give the same message id.

    The last message of a run is left intact, because its signature is verified on receipt.
    """

    def say(self, end: End, command: Command) -> Command | None:
        """Alter some messages."""
        if not isinstance(command, SendItems):
            return command
        lowered = [
            item.replace(_HIGH, _LOW) if _is_message(item) and self._rng.happens(0.7) else item
            for item in command.items[:-1]
        ]
        return SendItems(command.call, command.body_type, (*lowered, *command.items[-1:]))


class Splicer(_Random):
    """Rearranges the messages of a run."""

    def say(self, end: End, command: Command) -> Command | None:
        """Swap, leave out, repeat or renumber a message between others."""
        items = list(command.items) if isinstance(command, SendItems) else []
        if len(items) < _SPLICED_MIN or not all(map(_is_message, items)):
            return command
        place = self._rng.between(1, len(items) - 2)
        match self._rng.below(5):
            case 0:
                items[place - 1], items[place] = items[place], items[place - 1]
            case 1:
                del items[place]
            case 2:
                items[place] = items[place - 1]
            case 3:
                items[place] = _renumbered(items[place - 1])
            case _:
                pass
        assert isinstance(command, SendItems), "only those have items"
        return SendItems(command.call, command.body_type, tuple(items))


def _renumbered(item: bytes) -> bytes:
    value = orjson.loads(item)
    return orjson.dumps({**value, "sequence": value["sequence"] + 1})


class Old:
    """Lacks ebt.replicate: never calls it, and refuses it with the usual error."""

    def __init__(self) -> None:
        self._unsaid: dict[tuple[int, int], None] = {}

    def say(self, end: End, command: Command) -> Command | None:
        """Drop the commands of EBT calls."""
        call = (end.connection, command.call)
        if isinstance(command, OpenCall) and command.name == EBT_REPLICATE:
            self._unsaid[call] = None
        return None if call in self._unsaid else command


class TwoFaced(LabPeer):
    """A peer that shows a different branch of its feed to each half of the world."""

    def publish(self, content: dict[str, object] | None = None) -> int:
        """Publish a message, and a different one on the second branch."""
        sequence = super().publish(content)
        if not hasattr(self, "second"):
            self.second: list[bytes] = []
            self._state: FeedState | None = None
        own = self.log.feeds[self.id][-1]
        if sequence > FORKS_AFTER:
            text = orjson.dumps({"type": "post", "text": f"to you alone {sequence}"})
            at = float(START_MS + sequence)
            made = self.world.feed_format.create(text, self.identity, self._state, at)
            own = made.data
        self.second.append(own)
        self._state = _state_of(self, own)
        self.world.published(self, sequence, own, branch=1)
        return sequence

    def read(self, feed: FeedId, first: int, last: int, end: End) -> tuple[bytes, ...]:
        """Return the branch for the peer at the other end."""
        if feed == self.id and end.other.owner.number % 2:
            return tuple(self.second[first - 1 : last])
        return super().read(feed, first, last, end)


def _state_of(peer: LabPeer, data: bytes) -> FeedState:
    raw = peer.world.feed_format.parse(data)
    assert isinstance(raw, RawMessage), "it was just made"
    chained = peer.world.feed_format.chain_alone(raw)
    assert isinstance(chained, ChainedMessage), "it was just made"
    return FeedState(chained.sequence, chained.key)


def make_behaviour(role: str, rng: Rng) -> Behaviour | None:
    """Return the tampering for a role, or None if it has none."""
    makers: dict[str, Callable[[], Behaviour]] = {
        "mute": Mute,
        "lie": Liar,
        "withhold": Withholder,
        "replay": lambda: Replayer(rng),
        "garbage": lambda: Babbler(rng),
        "forge": lambda: Forger(rng),
        "lower": lambda: Lowerer(rng),
        "splice": lambda: Splicer(rng),
        "old": Old,
    }
    return makers[role]() if role in makers else None
