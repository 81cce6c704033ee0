"""Explains the core's choice of neighbours, for both pages and the terminal."""

from collections.abc import Mapping

from lichen.gossip.node import Node
from lichen.gossip.status import Choice, Choices, Why
from lichen.words import N_, N_many

__all__ = [
    "REASONS",
    "Choice",
    "Choices",
    "advice",
    "advice_for",
    "describe_feeds",
    "describe_slots",
    "describe_source",
]

RELIABLE_LINKS_MIN = 3  # with fewer, one loss leaves a single link or none

REASONS: Mapping[Why, str] = {
    "room": N_("You have joined this room."),
    "asked": N_("You asked for this connection."),
    "friend": N_("Your only connection to somebody you follow."),
    "new": N_("Today's new neighbour, on trial."),
    "covers": N_("Chosen for feeds that few other neighbours carry."),
    "spare": N_("Chosen because a place was free."),
    "called-us": N_("It connected to you."),
    "dialling": N_("Connecting…"),
    "failed": N_("The last attempt failed."),
    "nothing-new": N_("The last connection brought nothing new."),
    "due": N_("Waiting for its turn."),
    "not-needed": N_("Not needed: all places are taken."),
    "dismissed": N_("You disconnected this peer."),
    "blocked": N_("You block this peer."),
}
_SOURCES = {
    "lan": N_("on this Wi-Fi"),
    "called-us": N_("incoming"),
    "invite": N_("by invite"),
    "room": N_("via a room"),
    "pub": N_("announced pub"),
}


def describe_source(source: str) -> str:
    """Describe where the address of a peer came from."""
    return _SOURCES.get(source, N_("by address"))


def describe_feeds(choice: Choice) -> list[str]:
    """Return sentences about the feeds that a peer has."""
    count = choice.carries
    if choice.why in {"room", "blocked"} or (choice.is_estimate and not count):
        return []
    if choice.is_estimate:
        return [
            N_many(
                "It probably carries {n} feed that you want.",
                "It probably carries {n} feeds that you want.",
                count,
            )
        ]
    carried = N_many(
        "It carries {n} feed that you want.", "It carries {n} feeds that you want.", count
    )
    scarce = N_many(
        "{n} has fewer than two other sources.",
        "{n} have fewer than two other sources.",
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


def advice_for(core: Node, choices: Choices) -> str:
    """Return the advice for a peer as it is now."""
    is_heard = any(each.wants_own or not each.has_begun for each in core.exchanges())
    return advice(choices, has_nearby=bool(core.snapshot().staged), is_heard=is_heard)


def advice(choices: Choices, *, has_nearby: bool, is_heard: bool = True) -> str:
    """Return the advice that would help this peer most, or a sentence that all is well."""
    links = [each for each in choices.links if each.why != "room"]
    if not links:
        return _advice_unconnected(choices, has_nearby=has_nearby)
    if not any(each.is_friend for each in links):
        return N_("Nobody you follow is connected. Follow a peer you know, or invite a friend.")
    if not is_heard:
        return N_("No connected peer keeps your messages. Ask one of them to follow you.")
    if len(links) < RELIABLE_LINKS_MIN:
        return N_("You depend on very few connections. One or two more would make it reliable.")
    if choices.feeds_uncovered:
        return N_many(
            "{n} feed that you want has no source right now. A room or a pub may help.",
            "{n} feeds that you want have no source right now. A room or a pub may help.",
            choices.feeds_uncovered,
        )
    if choices.feeds_single:
        return N_many(
            "{n} feed reaches you through one peer only. Another friend or a pub may help.",
            "{n} feeds reach you through one peer only. Another friend or a pub may help.",
            choices.feeds_single,
        )
    return N_("If one of them disconnects, new messages still reach you.")


def _advice_unconnected(choices: Choices, *, has_nearby: bool) -> str:
    if has_nearby:
        return N_("Somebody is nearby. Connect to them, or use an invite.")
    if choices.links:
        return N_(
            "What you write is sent with your next connection. Connect to somebody in your room, "
            "or invite a friend."
        )
    if any(each.why == "failed" for each in choices.candidates):
        return N_("No known peer answers. Check your network connection, or use a new invite.")
    return N_(
        "What you write is sent with your next connection. Invite a friend, or use an invite."
    )
