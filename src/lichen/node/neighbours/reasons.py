"""Explains the core's choice of neighbours, for both pages and the terminal.

The core (``gossip.Node``) chooses which peers to connect to, and reports that as ``Choices``: its
*links* (the connected peers, or neighbours), and its *candidates* (peers that it could dial). Each
is a ``Choice`` with a slug ``why``. This module turns those into sentences for the Network page and
``lichen peers --why``, and picks one piece of advice. ``N_`` marks a text that is translated when
it is shown.

A *friend* is somebody whom the owner follows. A peer *carries* the feeds that it stores and passes
on. A *room* only relays connections, and carries nothing. A *site* is the web address of a host,
who runs the peers of some members of a private circle.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from lichen.feed.message import FeedId
from lichen.gossip.status import Choice, Choices, Why
from lichen.system import features
from lichen.words import N_, N_many

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service

__all__ = [
    "REASONS",
    "Choice",
    "Choices",
    "advice",
    "advice_for",
    "circle_advice",
    "describe_feeds",
    "describe_slots",
    "describe_source",
]

RELIABLE_LINKS_MIN = 3  # with fewer, one loss leaves a single link or none

REASONS: Mapping[Why, str] = {
    "room": N_("You have joined this room."),
    "site": N_("It has a site for your circle."),
    "asked": N_("Lichen was told to connect to it."),
    "friend": N_("Your only connection to somebody you follow."),
    "introducer": N_("It connects you with friends whom you cannot reach directly."),
    "new": N_("Today's new neighbour, on trial."),
    "covers": N_("Chosen for messages that few other neighbours carry."),
    "spare": N_("Chosen because a place was free."),
    "called-us": N_("It connected to you."),
    "dialling": N_("Connecting…"),
    "failed": N_("The last attempt failed."),
    "nothing-new": N_("The last connection brought nothing new."),
    "due": N_("Waiting for its turn."),
    "not-needed": N_("Not needed: all places are taken."),
    "dismissed": N_("You disconnected this computer."),
    "blocked": N_("You block them."),
}
STRANGER = N_(
    "It is a stranger's computer, so Lichen does not rely on it, and might not know its name."
)
"""Said of a peer that dialled in, and whose feed is not wanted. It counts in no other figures."""
_SOURCES = {
    "lan": N_("on this Wi-Fi"),
    "called-us": N_("incoming"),
    "invite": N_("by invite"),
    "friend": N_("address sent by them"),
    "introducer": N_("through a friend"),
    "room": N_("via a room"),
    "site": N_("through their site"),
    "pub": N_("public server"),
}


def describe_source(source: str) -> str:
    """Describe where the address of a peer came from. Any source not listed is "by address"."""
    return _SOURCES.get(source, N_("by address"))


def describe_feeds(choice: Choice) -> list[str]:
    """Return sentences about the feeds that a peer carries; none for a room or a blocked peer."""
    if choice.why in {"room", "blocked"}:
        return []
    return _describe_counts(choice) + ([STRANGER] if choice.is_stranger else [])


def _describe_counts(choice: Choice) -> list[str]:
    """Say how many of the wanted feeds a peer carries, and how many of those are scarce.

    The count is an estimate from the follow graph until the peer has said what it has.
    """
    count = choice.carries
    if choice.is_estimate and not count:
        return []
    if choice.is_estimate:
        return [
            N_many(
                "It probably has messages by {n} person in your network.",
                "It probably has messages by {n} people in your network.",
                count,
            )
        ]
    carried = N_many(
        "It has messages by {n} person in your network.",
        "It has messages by {n} people in your network.",
        count,
    )
    scarce = N_many(
        "That makes it useful: for {n} of them, you have at most one other source.",
        "That makes it useful: for {n} of them, you have at most one other source.",
        choice.scarce,
    )
    return [carried, scarce] if choice.scarce else [carried]


def describe_slots(choices: Choices) -> str:
    """Describe how many of the slots for outgoing connections are in use."""
    return N_(
        "Outgoing connections: {count}. Lichen chooses up to {most}.",
        count=choices.dialled,
        most=choices.dialled_max,
    )


def count_hosted(service: "Service") -> int:
    """Return how many other people's peers run on this computer. None of them is a connection."""
    return len(service.shell.core.hosting.running - {service.keyring.id})


def advice_for(service: "Service", choices: Choices) -> str:
    """Return the one piece of advice for the running peer; that about circles comes first."""
    core = service.shell.core
    about_circles = circle_advice(
        choices,
        service.circle_feeds.computers(),
        is_beeping=service.lan.allows_beeps,
        has_proxy=service.route.proxy is not None,
    )
    if about_circles is not None:
        return about_circles
    # The general advice would tell a busy host that they are on their own.
    if not choices.links and count_hosted(service):
        return N_("No computer is connected besides the one with your neighbours' accounts.")
    # A peer with which replication has not begun yet may still turn out to want the own feed.
    is_own_feed_wanted = any(
        exchange.wants_own or not exchange.has_begun for exchange in core.exchanges()
    )
    has_nearby = bool(core.snapshot().staged)
    return advice(choices, has_nearby=has_nearby, is_heard=is_own_feed_wanted)


def circle_advice(
    choices: Choices, computers: set[FeedId], *, is_beeping: bool, has_proxy: bool
) -> str | None:
    """Return how the ``computers`` of the owner's private circles are reached, or could be.

    Return None if there are none, or if friends are connected: the general advice then fits.
    ``is_beeping`` says that this computer sends the broadcasts by which they find it on a Wi-Fi.
    """
    if not computers or any(link.is_friend for link in choices.links):
        return None
    connected = computers & {link.peer for link in choices.links}
    if connected == computers:
        return N_("Every computer of your circles is connected.")
    if connected:
        return N_(
            "The other computers of your circles get your messages when they next meet one that "
            "has them."
        )
    if has_proxy:
        return N_(
            "No other computer of your circle is within reach. Behind a proxy, you need a room "
            "or a member with a public address."
        )
    if not is_beeping:
        return N_(
            "No other computer of your circle is within reach. They can find this one on a Wi-Fi "
            "if you choose “Only my circles” in Settings."
        )
    if features.RUNS_IN_TERMUX:  # two phones on somebody else's Wi-Fi may receive no broadcasts
        return N_(
            "No other computer of your circle is within reach. Turn on your hotspot, and let one "
            "of them join it with mobile data off."
        )
    return N_(
        "No other computer of your circle is within reach. Join the same Wi-Fi as one of them. "
        "Both need a current Lichen, and neither may be hidden or block the other."
    )


def advice(choices: Choices, *, has_nearby: bool, is_heard: bool = True) -> str:
    """Return the advice that would help this peer most, or a sentence that all is well.

    ``has_nearby`` says that an unconnected peer was seen on the local network. ``is_heard`` is
    False if no connected peer wants the owner's feed.
    """
    links = [link for link in choices.links if link.why != "room"]
    if not links:
        return _advice_unconnected(choices, has_nearby=has_nearby)
    if not any(link.is_friend or link.why == "site" for link in links):
        return N_("Nobody you follow is connected. Follow someone you know, or invite a friend.")
    if not is_heard:
        return N_("No connected computer keeps your messages. Ask one of them to follow you.")
    if len(links) < RELIABLE_LINKS_MIN:
        return N_("You depend on very few connections. One or two more would make it reliable.")
    if choices.feeds_uncovered:
        return N_many(
            "Nobody connected has the messages of {n} person. A room or a server may help.",
            "Nobody connected has the messages of {n} people. A room or a server may help.",
            choices.feeds_uncovered,
        )
    if choices.feeds_single:
        return N_many(
            "{n} person reaches you through one computer only. Another friend may help.",
            "{n} people reach you through one computer only. Another friend may help.",
            choices.feeds_single,
        )
    return N_("If one of them disconnects, another carries the same people's messages.")


def _advice_unconnected(choices: Choices, *, has_nearby: bool) -> str:
    if has_nearby:
        return N_("Somebody is nearby. Connect to them, or use an invite.")
    if choices.links:  # only rooms are connected
        return N_(
            "What you write is sent with your next connection. Connect to somebody in your room, "
            "or invite a friend."
        )
    if any(candidate.why == "failed" for candidate in choices.candidates):
        return N_("No known computer answers. Check your network connection, or use a new invite.")
    return N_(
        "What you write is sent with your next connection. Invite a friend, or use an invite."
    )
