"""The texts under the owner's messages on who has them, and the warnings that some may not."""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from functools import partial

from lichen.appkit.blocks import withheld_from
from lichen.appkit.forks import apart_among, fork_warnings
from lichen.appkit.member_names import member_faces, private_circle_of
from lichen.appkit.successors import second_keys
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id
from lichen.node.interface.delivery_state import Delivery
from lichen.node.interface.page import OwnVisit, Visit
from lichen.node.runtime.feature import used_features
from lichen.node.runtime.feature_hooks import Broadcast
from lichen.node.runtime.references import ReferencesView
from lichen.node.runtime.service import Service
from lichen.people.namesakes import distinct_name
from lichen.store.log import Stored
from lichen.store.views.rows import decode_value

WATCHED_MAX = 500
"""The most messages or people that one page can watch: more than any page shows."""
NAMES_MAX = 20
"""The people named in one sentence; the others are counted."""
_DIGITS_MAX = 16


def broadcast_of(service: Service) -> Broadcast:
    """Return the state of the peer's modems. Most peers have none."""
    for feature in used_features(service):
        if feature.broadcast is not None:
            return feature.broadcast(service)
    return Broadcast()


class DeliveryTexts:
    """The texts for one page, or for one round of a watch."""

    __slots__ = ("_broadcast", "_hosts", "_names", "_peer", "_second_keys", "_words")

    def __init__(self, visit: Visit) -> None:
        self._peer = visit.peer
        self._words = visit.words
        self._names: dict[FeedId, str] = {}
        self._second_keys: dict[str, dict[FeedId, FeedId]] = {}
        self._hosts: Mapping[FeedId, FeedId] | None = None
        self._broadcast = (
            broadcast_of(visit.service) if isinstance(visit, OwnVisit) else Broadcast()
        )

    def copies(self, sequence: int) -> str:
        """Return a text on how many peers have the owner's message with this sequence."""
        count = self._peer.copies(sequence)
        words = self._words
        if not count and (self._broadcast.sends_public or self._peer.host):
            return words.gettext("No copy confirmed yet")
        if not count:
            return words.gettext("No copy on another computer yet")
        text = words.ngettext(
            "Copied to {n} other computer", "Copied to {n} other computers", count
        )
        return text.format(n=words.number(count))

    def state(self, stored: Stored | None) -> JsonValue:
        """Return the ``state`` of an own message, its word ``text``, and its sentence ``title``.

        The word is "Delivered" only if every reader has the message on their own computer, so
        never for a public message. ``mark`` names another state whose icon the message gets.
        Returns None for a note to oneself, and for no message.
        """
        if stored is None:
            return None
        if not isinstance(decode_value(stored.signed.data).get("content"), str):
            return self._public_state(stored.sequence)
        delivery = self._peer.delivery(stored.key)
        delivery = delivery and self._by_person(delivery, stored.key)
        if delivery is None:
            return None
        hosted = self._hosted(delivery.reached)
        if hosted:
            text, title = self._describe_hosted(delivery, hosted)
        else:
            text, title = self._describe(delivery, stored.sequence)
        told: dict[str, JsonValue] = {
            "state": delivery.state,
            "text": text,
            "title": title,
            "mayChange": bool(delivery.pending),
        }
        return {**told, "mark": "on-its-way"} if hosted else told

    def _public_state(self, sequence: int) -> JsonValue:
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

    def _by_person(self, delivery: Delivery, key: MsgId) -> Delivery | None:
        """Leave out the old keys of a circle's members; return None if no other reader remains."""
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

    def _hosted(self, readers: Sequence[FeedId]) -> list[FeedId]:
        if readers and self._hosts is None:
            self._hosts = self._peer.hosts()
        return [each for each in readers if each in (self._hosts or ())]

    def _describe_hosted(self, delivery: Delivery, hosted: Sequence[FeedId]) -> tuple[str, str]:
        """Describe a message that hosts have confirmed. Nobody records when a phone fetches it."""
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
        title = " ".join(each.format(people=self._list(who)) for each, who in sentences if who)
        return words.pgettext("one message", "Sent"), title

    def _describe(self, delivery: Delivery, sequence: int) -> tuple[str, str]:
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
        if not reached and not self._peer.copies(sequence):
            return words.gettext("Sent by radio"), words.gettext(
                "Radio confirms nothing. It counts as delivered once an answer arrives."
            )
        if not reached:
            title = words.gettext("Another computer has it. {people} may already have it.")
            return words.pgettext("one message", "Sent"), title.format(people=self._list(pending))
        title = words.gettext("Delivered to {people}.").format(people=self._list(reached))
        if not pending:
            return words.gettext("Delivered"), title
        rest = words.gettext("{people} may already have it.").format(people=self._list(pending))
        return words.pgettext("one message", "Sent"), f"{title} {rest}"

    def route_warning(self, readers: Collection[FeedId], is_group: bool = False) -> JsonValue:
        """Return ``text`` on the readers who may not get a message, or None if there are none.

        ``watched`` are the people to ask about again, and ``can_invite`` says whether an invite
        would help. A group gets a warning only if no member is reached, because members who have
        joined are unknown until they write. A fork and the owner's public block are certain, so
        they are always named.
        """
        words = self._words
        of_forks = fork_warnings(self._peer, apart_among(self._peer, readers), words, self._list)
        found = self._peer.unreachable(readers)
        withheld = withheld_from(self._peer, found)
        if is_group and len(found) < len({*readers} - {self._peer.id}):
            found = {feed: found[feed] for feed in withheld}
        if not (found or of_forks):
            return None
        reasons = {**found, **dict.fromkeys(withheld, "withheld")}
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
        of_routes = [
            sentence.format(people=self._list(people))
            for obstacle, sentence in sentences.items()
            if (people := [feed for feed in found if reasons[feed] == obstacle])
        ]
        text = " ".join([*of_forks, *of_routes])
        watched = ",".join(found) if len(found) <= NAMES_MAX and not of_forks else ""
        return {"text": text, "watched": watched, "can_invite": "no-route" in found.values()}

    def _list(self, feeds: Sequence[FeedId]) -> str:
        peer = self._peer
        words = self._words
        named = feeds[:NAMES_MAX]
        if unknown := [feed for feed in named if feed not in self._names]:
            found = member_faces(peer, unknown)
            self._names |= {feed: distinct_name(feed, found[feed], words) for feed in unknown}
        names = [words.isolate(self._names[feed]) for feed in named]
        if more := len(feeds) - len(named):
            names.append(
                words.ngettext("{n} other", "{n} others", more).format(n=words.number(more))
            )
        if len(names) == 1:
            return names[0]
        both = words.gettext("{some} and {last}")
        return both.format(some=", ".join(names[:-1]), last=names[-1])


async def watch_copies(visit: Visit) -> JsonValue:
    """Return the state of each own message whose sequence a page lists."""
    listed = visit.query.get("of", "").split(",")[:WATCHED_MAX]
    # Oldest first, so that one search for references covers all of them.
    asked = sorted({int(each) for each in listed if each.isdecimal() and len(each) <= _DIGITS_MAX})
    await visit.peer.private.folded(ReferencesView.name, "groups")
    state = DeliveryTexts(visit).state
    own = partial(visit.peer.log.at, visit.peer.id)
    return await asyncio.to_thread(lambda: {str(each): state(own(each)) for each in asked})


async def watch_route(visit: Visit) -> JsonValue:
    """Return the warning about the people in ``to``, or null once routes to them are known."""
    readers = [*filter(is_feed_id, visit.query.get("to", "").split(",")[:WATCHED_MAX])]
    warning = DeliveryTexts(visit).route_warning
    return await asyncio.to_thread(warning, readers, "group" in visit.query)
