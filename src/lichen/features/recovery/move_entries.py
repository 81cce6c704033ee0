"""Reads from a feed what another one can take over: its author's latest decision on each subject.

It reads the log and no view, because the state must be that after a given message.
"""

import math
import time
from collections.abc import Iterator

from lichen.features.recovery.api.move import MoveEntry
from lichen.feed.boxes.texts import read_recps
from lichen.feed.canonical import JsonValue
from lichen.feed.content import contact_of, pub_address_of
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.private import facts
from lichen.node.private.boxes import unseal
from lichen.node.private.contacts import RUN_BYTES
from lichen.node.recovery.earlier_keys import KIND as KEYS_KIND
from lichen.node.runtime.context import Context
from lichen.people import mutes
from lichen.people.abouts import encode_block, encode_follow, encode_name, parse_about
from lichen.people.network import BLOCKS, FOLLOWS
from lichen.people.view import private_name_in
from lichen.store.log import Stored
from lichen.store.views.rows import decode_value
from lichen.text.references import channel_meant

Content = dict[str, JsonValue]
SKEW_MS_MAX = 300_000
"""How far a date may lie after the message's arrival before it counts as wrong."""


class Decisions:
    """The state of a feed after message ``sequence``, which was written at ``at_ms``."""

    def __init__(self, feed: FeedId) -> None:
        self.feed = feed
        self.sequence = 0
        self.at_ms = 0.0
        self.entries: dict[tuple[str, str], MoveEntry | None] = {}
        """By topic and subject, oldest first; None if it was taken back."""
        self.pubs: dict[FeedId, str] = {}
        self.allows_radio = False
        self._public: dict[FeedId, int] = {}

    def read(self, context: Context, last: int, until_ms: float = math.inf) -> Decisions:
        """Read up to a sequence, and stop at the first message after a time. Blocks."""
        keyring = context.keyring
        has_key = self.feed in (keyring.id, *keyring.earlier)
        for stored, at_ms in _until(_messages(context, self.feed, last), until_ms):
            content = decode_value(stored.data).get("content")
            self.sequence, self.at_ms = stored.sequence, max(at_ms, 0)
            if isinstance(content, dict):
                self._fold_public(content)
            elif has_key and (opened := unseal(keyring, stored)):
                self._fold_private(opened.content.value)
        return self

    def _fold_public(self, content: Content) -> None:
        self._fold_contact(content, is_private=False)
        if about := parse_about(content):
            for field, text in about.fields:
                if about.subject == self.feed:
                    self._set("profile", field, {field: content[field]} if text else None, text)
                elif field == "name" and is_feed_id(about.subject):
                    naming = encode_name(about.subject, text) if text else None
                    self._set("name", about.subject, naming, text)
        elif pub := pub_address_of(content):
            self.pubs[pub.key] = pub.host
        match content:
            case {"type": "channel", "channel": str(text), "subscribed": bool(is_on)}:
                if name := channel_meant(text):
                    subscription: Content = {"type": "channel", "channel": name, "subscribed": True}
                    self._set("channel", f"#{name}", subscription if is_on else None)
            case {"type": "radio", "allowed": bool(is_allowed)}:
                self.allows_radio = is_allowed

    def _fold_private(self, content: Content) -> None:
        if not set(read_recps(content.get("recps"))) <= {self.feed}:
            return
        self._fold_contact(content, is_private=True)
        for subject, name in private_name_in(self.feed, content).items():
            naming = encode_name(subject, name) if name else None
            self._set("name", subject, naming, name, topic="private name", is_private=True)
        match content:
            case {"type": facts.TYPE, "kind": str(topic), "name": str(name)} if topic != KEYS_KIND:
                value = content.get("value")
                kind, text = ("bookmark", "") if topic == "bookmark" else ("fact", topic)
                if mutes.parse_mute(value, 0):
                    kind = "mute"
                    text = mutes.reason_in(value)
                fact = None if value is None else encode_fact(topic, name, value)
                self._set(kind, name, fact, text, topic=f"fact {topic}", is_private=True)

    def _fold_contact(self, content: Content, *, is_private: bool) -> None:
        """Fold a follow or block. The latest one counts, whether it is public or private."""
        if (contact := contact_of(self.feed, self.sequence, content)) is None:
            return
        target = contact.target
        reason = ""
        kind = "follow"
        renewed = encode_follow(target) if contact.value == FOLLOWS else None
        if contact.value == BLOCKS:
            reason = mutes.reason_in(content)
            kind = "block"
            renewed = encode_block(target) | ({"reason": reason} if reason else {})
        if not is_private:
            self._public[target] = contact.value
        elif contact.value == self._public.get(target) == FOLLOWS:
            is_private = False  # the end of a private block repeats the public follow
        self._set(kind, target, renewed, reason, topic="contact", is_private=is_private)

    def _set(
        self,
        kind: str,
        subject: str,
        content: Content | None,
        text: str | None = "",
        *,
        topic: str = "",
        is_private: bool = False,
    ) -> None:
        key = topic or kind, subject
        self.entries.pop(key, None)
        self.entries[key] = None
        if content is not None:
            self.entries[key] = MoveEntry(
                id=subject if kind == "profile" else str(self.sequence),
                kind=kind,
                subject=subject,
                text=text or "",
                is_private=is_private,
                at_ms=self.at_ms,
                content=content,
            )


def encode_fact(kind: str, name: str, value: JsonValue) -> Content:
    """Return the content of a fact, without its recipient."""
    return {"type": facts.TYPE, "kind": kind, "name": name, "value": value}


def _until(messages: Iterator[Stored], until_ms: float) -> Iterator[tuple[Stored, float]]:
    """Yield the messages up to a time, each with the latest time at which it can have been written.

    A date after the message's arrival is wrong. The arrival may be years late, as after a return
    from the recovery words, so the next message with a possible date decides about such a message.
    """
    now_ms = time.time() * 1000
    undated: list[Stored] = []
    for stored in messages:
        claimed = decode_value(stored.data).get("timestamp")
        claimed_ms = claimed if isinstance(claimed, int | float) else math.inf
        at_ms = min(claimed_ms, stored.received_ms, now_ms)
        if at_ms <= until_ms:
            yield from ((each, at_ms) for each in (*undated, stored))
            undated.clear()
        elif claimed_ms > at_ms + SKEW_MS_MAX:
            undated.append(stored)
        else:
            return


def _messages(context: Context, feed: FeedId, last: int) -> Iterator[Stored]:
    first = 1
    while run := context.store.log.run(feed, first, last, RUN_BYTES):
        yield from run
        first = run[-1].sequence + 1
