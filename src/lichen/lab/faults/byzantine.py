"""Byzantine peers: an honest core whose outgoing commands are tampered with.

They take part in the whole protocol, and lie selectively. ``Old`` is honest but lacks EBT.
``TwoFaced`` forks its own feed and shows each branch to half of the other peers.
"""

from collections.abc import Callable
from functools import partial
from typing import Final

import orjson

from lichen.feed.message import ChainedMessage, FeedId, FeedState
from lichen.gossip.calls.ebt import EBT_REPLICATE
from lichen.gossip.calls.forks import FORK_PROOF
from lichen.gossip.exchange.notes import encode_note
from lichen.lab.world.links import End
from lichen.lab.world.peers import START_MS, Behaviour, LabPeer
from lichen.lab.world.rng import Rng
from lichen.wire.events import BodyType, Command, EndCall, OpenCall, SendItems

FORKS_AFTER: Final = 3
"""Messages that both branches of a forked feed share."""
_ITEMS_KEPT: Final = 50
_SPLICED_MIN: Final = 3
_HIGH: Final = "Ł".encode()
"""A two-byte letter whose UTF-16 unit has the low byte 0x41."""
_LOW: Final = b"A"

Alter = Callable[[list[bytes], BodyType, Rng], list[bytes]]


def _is_message(item: bytes) -> bool:
    return item.startswith(b'{"previous"')


class Mute:
    """Sends nothing."""

    def say(self, end: End, command: Command) -> Command | None:
        """Drop the command."""
        return None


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


class Tampering:
    """Alters the items of streams with a function, and leaves other commands as they are."""

    def __init__(self, alter: Alter, rng: Rng) -> None:
        self._alter = alter
        self._rng = rng

    def say(self, end: End, command: Command) -> Command | None:
        """Return the command with altered items."""
        if not isinstance(command, SendItems):
            return command
        items = self._alter(list(command.items), command.body_type, self._rng)
        return SendItems(command.call, command.body_type, tuple(items))


def _lie(items: list[bytes], kind: BodyType, _rng: Rng) -> list[bytes]:
    """Claim a thousand messages more of every feed than there are, and want none."""
    for index, item in enumerate(items):
        if kind is BodyType.JSON and item.startswith(b'{"@'):
            notes = {
                feed: note if note < 0 else encode_note((note >> 1) + 1000, receives=False)
                for feed, note in orjson.loads(item).items()
            }
            items[index] = orjson.dumps(notes)
    return items


def _replay(sent: list[bytes], items: list[bytes], kind: BodyType, rng: Rng) -> list[bytes]:
    """Resend earlier items, in random order."""
    if kind is BodyType.JSON:
        sent[:] = (sent + items)[-_ITEMS_KEPT:]
        items += [rng.pick(sent) for _ in range(rng.below(20))]
        if rng.happens(0.3):
            rng.shuffle(items)
    return items


def _garble(items: list[bytes], kind: BodyType, rng: Rng) -> list[bytes]:
    """Replace some items with garbage, and truncate others."""
    if kind is BodyType.BINARY:
        return [rng.octets(len(item)) for item in items]
    if rng.happens(0.3):
        index = rng.below(len(items))
        truncated = items[index][: 1 + rng.below(len(items[index]))]
        noise = rng.octets(rng.between(1, 100))
        items[index] = rng.pick((truncated, noise, b'{"@":1e999}', b'{"previous":null}', b"[]"))
    return items


def _forge(items: list[bytes], _kind: BodyType, rng: Rng) -> list[bytes]:
    """Change a letter in some relayed messages."""
    return [
        item.replace(b"x", b"y", 1) if _is_message(item) and rng.happens(0.2) else item
        for item in items
    ]


def _lower(items: list[bytes], _kind: BodyType, rng: Rng) -> list[bytes]:
    """Replace letters in relayed messages with others that give the same message id.

    The last message of a run is left intact, because its signature is verified on receipt.
    """
    items[:-1] = [
        item.replace(_HIGH, _LOW) if _is_message(item) and rng.happens(0.7) else item
        for item in items[:-1]
    ]
    return items


def _splice(items: list[bytes], _kind: BodyType, rng: Rng) -> list[bytes]:
    """Swap, leave out, repeat or renumber a message between others."""
    if len(items) < _SPLICED_MIN or not all(map(_is_message, items)):
        return items
    index = rng.between(1, len(items) - 2)
    match rng.below(5):
        case 0:
            items[index - 1], items[index] = items[index], items[index - 1]
        case 1:
            del items[index]
        case 2:
            items[index] = items[index - 1]
        case 3:
            value = orjson.loads(items[index - 1])
            items[index] = orjson.dumps({**value, "sequence": value["sequence"] + 1})
    return items


class Old:
    """Lacks ebt.replicate: never calls it, and refuses it with the usual error."""

    def __init__(self) -> None:
        self._dropped: dict[tuple[int, int], None] = {}

    def say(self, end: End, command: Command) -> Command | None:
        """Drop the commands of EBT calls."""
        call = (end.connection, command.call)
        if isinstance(command, OpenCall) and command.name == EBT_REPLICATE:
            self._dropped[call] = None
        return None if call in self._dropped else command


class TwoFaced(LabPeer):
    """A peer that shows a different branch of its feed to each half of the world."""

    def start(self) -> None:
        """Start without the method that takes proofs of the fork, which stop an honest author."""
        super().start()
        del self.node._calls.methods[FORK_PROOF]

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
            message = self.world.feed_format.create(text, self.identity, self._state, at)
            own = message.data
        self.second.append(own)
        chained = self.world.feed_format.chain_text(own)
        assert isinstance(chained, ChainedMessage), "it was just made"
        self._state = FeedState(chained.sequence, chained.key)
        self.world.published(self, sequence, own, branch=1)
        return sequence

    def read(self, feed: FeedId, first: int, last: int, end: End) -> tuple[bytes, ...]:
        """Return the branch for the peer at the other end."""
        if feed == self.id and end.other.owner.number % 2:
            return tuple(self.second[first - 1 : last])
        return super().read(feed, first, last, end)


def make_behaviour(role: str, rng: Rng) -> Behaviour | None:
    """Return the tampering for a role, or None if it has none."""
    alterations: dict[str, Alter] = {
        "lie": _lie,
        "replay": partial(_replay, []),
        "garbage": _garble,
        "forge": _forge,
        "lower": _lower,
        "splice": _splice,
    }
    others: dict[str, Behaviour] = {"mute": Mute(), "withhold": Withholder(), "old": Old()}
    return Tampering(alterations[role], rng) if role in alterations else others.get(role)
