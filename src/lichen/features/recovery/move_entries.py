"""Reads from a feed what another one can take over: its author's latest decision on each subject.

When the owner moves to a new identity (``move.py``), that publishes these decisions again, one
message for each *entry*: the profile, follows, blocks, names for people, channels and *facts*. A
fact is a private note to oneself with a kind, a name and a value, such as a bookmark or a mute.

To *fold* a message is to apply it to the state so far. A decision replaces the earlier one with the
same *topic* and subject. The topic is usually the entry's kind, but follows and blocks share one,
public and private names have one each, and so does each kind of fact.

It reads the log and no view, because the state must be that after a given message: after a theft,
the owner disowns the messages after a certain time.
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
        """The host name of each pub that the feed has announced. A move only lists them."""
        self.allows_radio = False
        """The feed has agreed to be sent by radio. The new identity must agree for itself."""
        self._public_contacts: dict[FeedId, int] = {}
        """The last public follow, block or retraction for each feed."""

    def read(self, context: Context, last: int, until_ms: float = math.inf) -> Decisions:
        """Fold the messages up to the sequence ``last``, and return ``self``. Blocks.

        It stops at the first message that was written after ``until_ms``, even if later ones claim
        an earlier date. Private messages are skipped unless this peer has the feed's key.
        """
        keyring = context.keyring
        has_key = self.feed in (keyring.id, *keyring.earlier)
        for stored, at_ms in _written_until(_messages(context, self.feed, last), until_ms):
            content = decode_value(stored.data).get("content")
            self.sequence = stored.sequence
            self.at_ms = max(at_ms, 0)
            if isinstance(content, dict):
                self._fold_public(content)
            elif has_key and (opened := unseal(keyring, stored)):
                self._fold_private(opened.content.value)
        return self

    def _fold_public(self, content: Content) -> None:
        """Fold a public message. An empty text in a profile or a name takes that back."""
        self._fold_contact(content, is_private=False)
        if about := parse_about(content):
            for field, text in about.fields:
                if about.subject == self.feed:
                    self._set_entry(
                        "profile", field, {field: content[field]} if text else None, text
                    )
                elif field == "name" and is_feed_id(about.subject):
                    naming = encode_name(about.subject, text) if text else None
                    self._set_entry("name", about.subject, naming, text)
        elif pub := pub_address_of(content):
            self.pubs[pub.key] = pub.host
        match content:
            case {"type": "channel", "channel": str(text), "subscribed": bool(is_on)}:
                if name := channel_meant(text):
                    subscription: Content = {"type": "channel", "channel": name, "subscribed": True}
                    self._set_entry("channel", f"#{name}", subscription if is_on else None)
            case {"type": "radio", "allowed": bool(is_allowed)}:
                self.allows_radio = is_allowed

    def _fold_private(self, content: Content) -> None:
        """Fold a decrypted message, unless it is for somebody other than its author."""
        if not set(read_recps(content.get("recps"))) <= {self.feed}:
            return
        self._fold_contact(content, is_private=True)
        for subject, name in private_name_in(self.feed, content).items():
            naming = encode_name(subject, name) if name else None
            self._set_entry("name", subject, naming, name, topic="private name", is_private=True)
        match content:
            # The fact with the earlier keys is not taken over: the move writes a new one.
            case {"type": facts.TYPE, "kind": str(topic), "name": str(name)} if topic != KEYS_KIND:
                value = content.get("value")
                kind = "bookmark" if topic == "bookmark" else "fact"
                text = "" if topic == "bookmark" else topic
                # At the time 0, no mute has expired yet.
                if mutes.parse_mute(value, 0):
                    kind = "mute"
                    text = mutes.reason_in(value)
                fact = None if value is None else encode_fact(topic, name, value)
                self._set_entry(kind, name, fact, text, topic=f"fact {topic}", is_private=True)

    def _fold_contact(self, content: Content, *, is_private: bool) -> None:
        """Fold a follow or block. The latest one counts, whether it is public or private."""
        if (contact := contact_of(self.feed, self.sequence, content)) is None:
            return
        target = contact.target
        reason = ""
        kind = "follow"
        new_content = encode_follow(target) if contact.value == FOLLOWS else None
        if contact.value == BLOCKS:
            reason = mutes.reason_in(content)
            kind = "block"
            new_content = encode_block(target) | ({"reason": reason} if reason else {})
        if not is_private:
            self._public_contacts[target] = contact.value
        elif contact.value == self._public_contacts.get(target) == FOLLOWS:
            # Ending a private block repeats the public follow in private. It stays a public one.
            is_private = False
        self._set_entry(kind, target, new_content, reason, topic="contact", is_private=is_private)

    def _set_entry(
        self,
        kind: str,
        subject: str,
        content: Content | None,
        text: str | None = "",
        *,
        topic: str = "",
        is_private: bool = False,
    ) -> None:
        """Record a decision. A ``content`` of None takes the earlier one back."""
        key = topic or kind, subject
        self.entries.pop(key, None)  # so that the key moves to the end, as the newest
        self.entries[key] = None
        if content is not None:
            self.entries[key] = MoveEntry(
                # One message can set several fields of the profile, so its sequence would not do.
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


def _written_until(messages: Iterator[Stored], until_ms: float) -> Iterator[tuple[Stored, float]]:
    """Yield the messages up to a time, each with the latest time at which it can have been written.

    That is its date, or its arrival if that is earlier. A date after the arrival is wrong. But the
    arrival may be years late, as after a return from the recovery words, so a wrongly dated message
    that arrived after ``until_ms`` is held back. It is yielded only if a later message was written
    in time.
    """
    now_ms = time.time() * 1000
    held_back: list[Stored] = []
    for stored in messages:
        claimed = decode_value(stored.data).get("timestamp")
        claimed_ms = claimed if isinstance(claimed, int | float) else math.inf
        at_ms = min(claimed_ms, stored.received_ms, now_ms)
        if at_ms <= until_ms:
            yield from ((message, at_ms) for message in (*held_back, stored))
            held_back.clear()
        elif claimed_ms > at_ms + SKEW_MS_MAX:
            held_back.append(stored)
        else:
            return


def _messages(context: Context, feed: FeedId, last: int) -> Iterator[Stored]:
    """Yield a feed's messages up to the sequence ``last``, reading a few at a time."""
    first = 1
    while run := context.store.log.run(feed, first, last, RUN_BYTES):
        yield from run
        first = run[-1].sequence + 1
