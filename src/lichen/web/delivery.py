"""The texts under the owner's messages on who has them, and the warnings that some may not.

The *owner* is the person whose key this peer holds. Their messages travel from peer to peer, so the
peer knows only what others have confirmed. The texts must claim no more than that. A *copy* is
another peer's confirmation that it has the owner's feed up to a message. A private message also has
*readers*, who are ``reached`` if they are known to have it, and otherwise ``pending``. The states
are:

    waiting      no other computer has confirmed the message, nor has a private one left by radio
    on-its-way   it has left this computer, but is public or has pending readers
    delivered    every reader has it, apart from those who joined its group later

Two things weaken the evidence. Radio sends without any confirmation. And the peer of a *hosted*
person runs on a host's computer, so its confirmation says nothing about their phone.

Templates get these texts through the page's frame (``frame.py``). An open page keeps them current
with ``watch_copies`` and ``watch_route``, which ``live.py`` runs again after each change.
"""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from functools import partial

from lichen.appkit.blocks import withheld_from
from lichen.appkit.forks import apart_among, fork_warnings
from lichen.appkit.member_names import member_faces, private_circle_of
from lichen.appkit.successors import second_keys
from lichen.feed.boxes.groups import GroupId
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id
from lichen.node.interface.delivery_state import Delivery
from lichen.node.interface.page import OwnVisit, Visit
from lichen.node.private.memberships import Addition
from lichen.node.runtime.feature import used_features
from lichen.node.runtime.feature_hooks import Broadcast
from lichen.node.runtime.references import ReferencesView
from lichen.node.runtime.service import Service
from lichen.people.namesakes import distinct_name
from lichen.store.log import Stored
from lichen.store.views.rows import decode_row, decode_value

WATCHED_MAX = 500
"""The most messages or people that one page can watch: more than any page shows."""
NAMES_MAX = 20
"""The most people that one sentence names; the others are counted."""
_DIGITS_MAX = 16
"""The longest sequence number to accept from a page."""


def broadcast_of(service: Service) -> Broadcast:
    """Return the state of the peer's radio modems. Most peers have none, and get all False."""
    for feature in used_features(service):
        if feature.broadcast is not None:
            return feature.broadcast(service)
    return Broadcast()


class DeliveryTexts:
    """The texts for one page, or for one run of a watch. Its methods block.

    It caches names, keys and hosts without ever renewing them, so it must not be kept longer.
    """

    __slots__ = ("_additions", "_broadcast", "_hosts", "_names", "_peer", "_second_keys", "_words")

    def __init__(self, visit: Visit) -> None:
        self._peer = visit.peer
        self._words = visit.words
        self._names: dict[FeedId, str] = {}
        self._second_keys: dict[str, dict[FeedId, FeedId]] = {}
        """By private group: the replaced keys among its readers, each with the new key."""
        self._additions: dict[GroupId, dict[FeedId, Addition]] = {}
        """By private group: when its members were added."""
        self._hosts: Mapping[FeedId, FeedId] | None = None
        """The host of each hosted person. None until it is needed."""
        self._broadcast = (
            broadcast_of(visit.service) if isinstance(visit, OwnVisit) else Broadcast()
        )

    def copies(self, sequence: int) -> str:
        """Return a text on how many peers have the owner's message with this sequence."""
        count = self._peer.copies(sequence)
        words = self._words
        # With radio or a host, another computer may have the message without having said so.
        if not count and (self._broadcast.sends_public or self._peer.host):
            return words.gettext("No copy confirmed yet")
        if not count:
            return words.gettext("No copy on another computer yet")
        text = words.ngettext(
            "Copied to {n} other computer", "Copied to {n} other computers", count
        )
        return text.format(n=words.number(count))

    def state(self, stored: Stored | None) -> JsonValue:
        """Return how far one of the owner's messages has come, for templates and scripts.

        Returns None for a note to oneself, and for no message. Otherwise the keys are:

            state       "waiting", "on-its-way" or "delivered"
            text        a word to show under the message
            title       the sentences that explain the word
            mayChange   whether an open page should watch the message
            mark        if present, the state whose icon is shown instead

        The word is "Delivered" only if every reader has the message on their own computer, so never
        for a public message, or for one to a hosted reader.
        """
        if stored is None:
            return None
        # An encrypted content is a string, and a public one is an object.
        if not isinstance(decode_value(stored.signed.data).get("content"), str):
            return self._public_state(stored.sequence)
        delivery = self._peer.delivery(stored.key)
        delivery = delivery and self._without_replaced_keys(delivery, stored.key)
        if delivery is None:
            return None
        delivery = self._without_newcomers(delivery, stored)
        hosted = self._hosted_among(delivery.reached)
        if hosted:
            text, title = self._describe_hosted(delivery, hosted)
        else:
            text, title = self._describe(delivery, stored.sequence)
        status: dict[str, JsonValue] = {
            "state": delivery.state,
            "text": text,
            "title": title,
            "mayChange": bool(delivery.pending),
        }
        return {**status, "mark": "on-its-way"} if hosted else status

    def _public_state(self, sequence: int) -> JsonValue:
        """Return ``state`` for a public message. It can gain copies at any time."""
        words = self._words
        if self._peer.copies(sequence):
            state = "on-its-way"
            text = words.pgettext("one message", "Sent")
        elif self._broadcast.sends_public or self._peer.host:
            state = "waiting"
            text = words.gettext("Not confirmed")
        else:
            state = "waiting"
            text = words.gettext("Waiting")
        return {"state": state, "text": text, "title": self.copies(sequence), "mayChange": True}

    def _without_replaced_keys(self, delivery: Delivery, key: MsgId) -> Delivery | None:
        """Leave out the replaced keys of a circle's members; None if no reader remains.

        A private circle can admit a member's new key in place of a lost one, which is still among
        the readers. A message would then wait for the lost key for ever.
        """
        peer = self._peer
        opened = peer.private.get(key)
        if opened is None or opened.group is None:
            return delivery
        if opened.group not in self._second_keys:
            circle = private_circle_of(peer, opened.group)
            readers = {peer.id, *delivery.reached, *delivery.pending}
            self._second_keys[opened.group] = second_keys(peer, readers, circle) if circle else {}
        new_keys = self._second_keys[opened.group]
        pending = tuple(feed for feed in delivery.pending if feed not in new_keys)
        # An old key that has the message is still named while the new key lacks it.
        reached = tuple(
            feed for feed in delivery.reached if feed not in new_keys or new_keys[feed] in pending
        )
        if not (reached or pending):
            return None
        return Delivery(delivery.state if pending else "delivered", reached, pending)

    def _without_newcomers(self, delivery: Delivery, stored: Stored) -> Delivery:
        """Leave out the pending and hosted readers who joined a group after the message.

        Otherwise each newcomer would turn all earlier messages from "Delivered" back into "Sent".
        They stay if the message has no other readers.
        """
        unconfirmed = {*delivery.pending, *self._hosted_among(delivery.reached)}
        opened = self._peer.private.get(stored.key) if unconfirmed else None
        if opened is None or opened.group is None:
            return delivery
        if opened.group not in self._additions:
            self._additions[opened.group] = self._peer.groups.memberships.additions(opened.group)
        timestamp = decode_row(stored).timestamp
        newcomers = {
            feed
            for feed, addition in self._additions[opened.group].items()
            if feed in unconfirmed and addition.is_after(stored.received_no, timestamp)
        }
        reached = tuple(feed for feed in delivery.reached if feed not in newcomers)
        pending = tuple(feed for feed in delivery.pending if feed not in newcomers)
        if not (reached or pending):
            return delivery
        return Delivery(delivery.state if pending else "delivered", reached, pending)

    def _hosted_among(self, readers: Sequence[FeedId]) -> list[FeedId]:
        if readers and self._hosts is None:
            self._hosts = self._peer.hosts()
        return [reader for reader in readers if reader in (self._hosts or ())]

    def _describe_hosted(self, delivery: Delivery, hosted: Sequence[FeedId]) -> tuple[str, str]:
        """Return the word and its explanation for a message that has reached hosted readers.

        Nobody records when a phone fetches a message from its host, so the word is only "Sent".
        """
        words = self._words
        direct = [reader for reader in delivery.reached if reader not in hosted]
        sentences = (
            (words.gettext("Delivered to {people}."), direct),
            (
                words.gettext("It is at the host of {people}, but may not be on their phone."),
                hosted,
            ),
            (words.gettext("{people} may already have it."), delivery.pending),
        )
        title = " ".join(
            sentence.format(people=self._list_names(people))
            for sentence, people in sentences
            if people
        )
        return words.pgettext("one message", "Sent"), title

    def _describe(self, delivery: Delivery, sequence: int) -> tuple[str, str]:
        """Return the word and its explanation for a private message; see ``state``."""
        words = self._words
        reached = delivery.reached
        pending = delivery.pending
        if delivery.state == "waiting" and self._broadcast.sends_private:
            return words.gettext("Not confirmed"), words.gettext(
                "Radio confirms nothing. It counts as delivered once an answer arrives."
            )
        if delivery.state == "waiting":
            return words.gettext("Waiting"), words.gettext(
                "No other computer has confirmed it yet. Lichen passes it on when it is connected "
                "to one that takes your messages."
            )
        # The message has left this computer, yet no peer has confirmed it. So it went by radio.
        if not reached and not self._peer.copies(sequence):
            return words.gettext("Sent by radio"), words.gettext(
                "Radio confirms nothing. It counts as delivered once an answer arrives."
            )
        if not reached:
            title = words.gettext("Another computer has it. {people} may already have it.")
            return words.pgettext("one message", "Sent"), title.format(
                people=self._list_names(pending)
            )
        title = words.gettext("Delivered to {people}.").format(people=self._list_names(reached))
        if not pending:
            return words.gettext("Delivered"), title
        rest = words.gettext("{people} may already have it.").format(
            people=self._list_names(pending)
        )
        return words.pgettext("one message", "Sent"), f"{title} {rest}"

    def route_warning(self, readers: Collection[FeedId], is_group: bool = False) -> JsonValue:
        """Return a warning about the readers who may not get a message; None if there are none.

        A *route* to somebody is a sign that their peer wants the owner's messages. The keys are:

            text         the warning
            watched      the ids, joined by commas, that an open page passes to ``watch_route``;
                         empty if the page is not to update the warning
            can_invite   whether an invite would help

        A group is warned of missing routes only if no member is reached, because members who have
        joined are unknown until they write. The owner's public block, and a *fork* (a feed that has
        split into two versions), stop messages for certain, so they are always named.
        """
        words = self._words
        fork_texts = fork_warnings(
            self._peer, apart_among(self._peer, readers), words, self._list_names
        )
        obstacles = self._peer.unreachable(readers)
        withheld = withheld_from(self._peer, obstacles)
        if is_group and len(obstacles) < len({*readers} - {self._peer.id}):  # somebody is reached
            obstacles = {feed: obstacles[feed] for feed in withheld}
        if not (obstacles or fork_texts):
            return None
        reasons = {**obstacles, **dict.fromkeys(withheld, "withheld")}
        sentences = {
            "withheld": words.gettext(
                "You block {people} in public, so this will not arrive until you unblock them."
            ),
            "you-block": words.gettext(
                "You block {people}. Others may still pass this on to them."
            ),
            "blocks-you": words.gettext("You are blocked by {people}, so this will not arrive."),
            "no-route": words.gettext(
                "Lichen knows no way to reach {people}, so this may never arrive. "
                "Ask them to follow you, or send them an invite."
            ),
        }
        route_texts = [
            sentence.format(people=self._list_names(people))
            for obstacle, sentence in sentences.items()
            if (people := [feed for feed in obstacles if reasons[feed] == obstacle])
        ]
        text = " ".join([*fork_texts, *route_texts])
        watched = ",".join(obstacles) if len(obstacles) <= NAMES_MAX and not fork_texts else ""
        return {"text": text, "watched": watched, "can_invite": "no-route" in obstacles.values()}

    def _list_names(self, feeds: Sequence[FeedId]) -> str:
        """Return people's names as "A, B and C". Those beyond ``NAMES_MAX`` are only counted."""
        peer = self._peer
        words = self._words
        named = feeds[:NAMES_MAX]
        if unknown := [feed for feed in named if feed not in self._names]:
            faces = member_faces(peer, unknown)
            self._names |= {feed: distinct_name(feed, faces[feed], words) for feed in unknown}
        names = [words.isolate(self._names[feed]) for feed in named]
        if more := len(feeds) - len(named):
            names.append(
                words.ngettext("{n} other", "{n} others", more).format(n=words.number(more))
            )
        if len(names) == 1:
            return names[0]
        pattern = words.gettext("{some} and {last}")
        return pattern.format(some=", ".join(names[:-1]), last=names[-1])


async def watch_copies(visit: Visit) -> JsonValue:
    """Return ``DeliveryTexts.state`` by sequence, for the own messages listed in ``of``."""
    listed = visit.query.get("of", "").split(",")[:WATCHED_MAX]
    # A reply that refers to a message shows that its author has it. The oldest message comes first,
    # so that one search for such references covers all of them.
    sequences = sorted(
        {int(digits) for digits in listed if digits.isdecimal() and len(digits) <= _DIGITS_MAX}
    )
    # Wait until the newest references and groups are indexed.
    await visit.peer.private.folded(ReferencesView.name, "groups")
    state = DeliveryTexts(visit).state
    own_message = partial(visit.peer.log.at, visit.peer.id)
    return await asyncio.to_thread(
        lambda: {str(sequence): state(own_message(sequence)) for sequence in sequences}
    )


async def watch_route(visit: Visit) -> JsonValue:
    """Return the warning about the people in ``to``, or null once routes to them are known.

    The parameter ``group`` says that they are the readers of a group.
    """
    readers = [*filter(is_feed_id, visit.query.get("to", "").split(",")[:WATCHED_MAX])]
    warning = DeliveryTexts(visit).route_warning
    return await asyncio.to_thread(warning, readers, "group" in visit.query)
