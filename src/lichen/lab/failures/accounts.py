"""An abuser's accounts: what they write to their target, and how they force it on its peer.

An account is a script, not a core. It dials the target, claims feeds, pushes messages that nobody
asked for, and pushes a file. Its messages are valid, and the private ones are really encrypted.
"""

from base64 import b64encode
from collections.abc import Mapping, Sequence
from typing import Any, Final

import orjson

from lichen.feed.boxes.private_box import NONCE_BYTES, box1
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import blob_id_from_bytes, feed_key_bytes
from lichen.gossip import events
from lichen.gossip.calls.ebt import EBT_REPLICATE
from lichen.gossip.effects import Close, Dial, Effect, Send, WakeAt
from lichen.gossip.exchange.notes import encode_note
from lichen.lab.world.peers import LabPeer
from lichen.wire.events import BodyType, CallKind, CallReceived, OpenCall, SendItems

# Public and private posts of one account, and its replies in one wave.
MENTIONS = 10
LETTERS = 5
REPLIES = 5
STAY_S: Final = 15.0
"""How long an account keeps its connection: 1,000 of them in 100 s fill all 128 slots."""
RETRY_S: Final = 1.0


class Account(LabPeer):
    """A feed with the script that pushes it."""

    def __init__(self, target: LabPeer, number: int) -> None:
        super().__init__(target.world, number, make_core=lambda _: self)
        self._target = target
        self._picture = blob_id_from_bytes(feed_key_bytes(self.id))
        self._items: Sequence[bytes] = ()
        self.start()

    def harass(self) -> None:
        """Follow, rename and mention the target, write to it, and invite it to a group."""
        target = self._target.id
        key = b64encode(self.rng.octets(32)).decode()
        self.follow(self._target)
        self.publish({"type": "about", "about": target, "name": "an insult"})
        post = {"type": "post", "text": f"![an insult]({self._picture})"}
        for _ in range(MENTIONS):
            self.publish({**post, "mentions": [{"link": target}, {"link": self._picture}]})
        for _ in range(LETTERS):
            self._box({**post, "recps": [target, self.id]})
        invitation = {"type": "group/add-member", "version": "v1", "groupKey": key}
        self._box({**invitation, "root": f"%{key}.sha256", "recps": [f"%{key}.cloaked", target]})

    def reply(self, root: MsgId) -> None:
        """Reply in a thread."""
        for _ in range(REPLIES):
            self.publish({"type": "post", "text": "an insult", "root": root, "branch": root})

    def _box(self, content: Mapping[str, object]) -> None:
        nonce, secret, key = map(self.rng.octets, (NONCE_BYTES, 32, 32))
        plain = orjson.dumps(content)
        readers = [self._target.id]
        boxed = box1(plain, readers, nonce=nonce, one_time_secret=secret, body_key=key)
        text: Any = f"{b64encode(boxed).decode()}.box"
        self.publish(text)

    def push(self, accounts: Sequence[Account], claimed: Sequence[FeedId]) -> None:
        """Dial the target, send the feeds of ``accounts``, and lie about those in ``claimed``.

        Each lie is greater than the earlier ones, so that the latest caller seems the best source.
        """
        clock = dict.fromkeys(claimed, int(self.world.now * 1000))
        clock |= {account.id: account.has(account) for account in accounts}
        notes = {feed: encode_note(sequence, receives=False) for feed, sequence in clock.items()}
        messages = (data for account in accounts for data in account.log.feeds[account.id])
        self._items = (orjson.dumps(notes), *messages)
        self.world.dispatch(self, events.Woke())

    def may_connect(self, peer: FeedId) -> bool:
        """Accept nobody."""
        return False

    def handle(self, event: events.Event, now: float) -> list[Effect]:
        """Dial until the target accepts, push everything, and hang up after a while."""
        match event:
            case events.Woke() if self._items:
                return [Dial(self._target.address, self._target.id)]
            case events.Woke():
                return [Close(connection, "done") for connection in self.ends]
            case events.DialFailed():
                return [WakeAt(now + RETRY_S)]
            case events.Connected(connection=connection):
                items, self._items = self._items, ()
                call = OpenCall(1, EBT_REPLICATE, b'[{"version":3}]', CallKind.DUPLEX)
                pushed = SendItems(1, BodyType.JSON, tuple(items))
                return [Send(connection, call), Send(connection, pushed), WakeAt(now + STAY_S)]
            case events.FromPeer(connection, CallReceived(number, ("blobs", "createWants"))):
                # A push is a want, followed by the claim to have the file.
                offers = [
                    orjson.dumps({self._picture: want_or_size}) for want_or_size in (-1, 100_000)
                ]
                return [Send(connection, SendItems(number, BodyType.JSON, offers))]
        return []
