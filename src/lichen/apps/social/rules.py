"""Pure rules for the order and heads of a thread.

Order and heads are those of ssb-sort, the JavaScript clients' library. The *causes* of a message
are the messages of the thread that it links to. It comes after its causes, and so after theirs,
whatever the authors' clocks say. Ties are broken by time of receipt, then by claimed time, then by
descending key. The *heads* are the messages that no other links to. A new reply links to them, so
that it comes after everything.
"""

import heapq
from collections.abc import Collection, Container, Iterable, Sequence

from lichen.feed.message import MsgId
from lichen.feed.threads import ThreadMessage


def sort_thread(messages: Iterable[ThreadMessage]) -> list[ThreadMessage]:
    """Return the messages in reading order, each once: causes first, then by time."""
    by_key = {message.key: message for message in messages}
    # The second sort is stable, so the first one breaks its ties.
    ranked = sorted(by_key.values(), key=lambda message: message.key, reverse=True)
    ranked.sort(key=lambda message: (message.received_ms, message.timestamp))
    if _has_causes_first(ranked, by_key):
        return ranked  # true for nearly all threads
    # A topological sort: of the messages whose causes are all placed, the best ranked goes next.
    # Links to messages that are not in the input are ignored.
    rank = {message.key: index for index, message in enumerate(ranked)}
    waiting_for = {
        message.key: {link for link in message.links if link in rank and link != message.key}
        for message in ranked
    }
    waiters: dict[MsgId, list[MsgId]] = {}
    for key, causes in waiting_for.items():
        for cause in causes:
            waiters.setdefault(cause, []).append(key)
    ready = [rank[key] for key, causes in waiting_for.items() if not causes]
    heapq.heapify(ready)
    ordered: list[ThreadMessage] = []
    while ready:
        message = ranked[heapq.heappop(ready)]
        ordered.append(message)
        for waiter in waiters.get(message.key, ()):
            waiting_for[waiter].discard(message.key)
            if not waiting_for[waiter]:
                heapq.heappush(ready, rank[waiter])
    # Hash links cannot form a cycle, but if the input has one, no message may be lost.
    placed = {message.key for message in ordered}
    return ordered + [message for message in ranked if message.key not in placed]


def _has_causes_first(ranked: Sequence[ThreadMessage], keys: Container[MsgId]) -> bool:
    """Return whether no message links to a later one; ``keys`` are those of all of them."""
    placed: set[MsgId] = set()
    for message in ranked:
        placed.add(message.key)
        if any(link not in placed and link in keys for link in message.links):
            return False
    return True


def heads(messages: Collection[ThreadMessage]) -> list[MsgId]:
    """Return the messages that no other of the thread links to, sorted by key."""
    linked = {link for message in messages for link in message.links if link != message.key}
    return sorted({message.key for message in messages} - linked)
