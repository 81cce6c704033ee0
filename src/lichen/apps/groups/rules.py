"""Pure rules for groups: the order of a thread, its heads, and the group's name."""

from collections.abc import Iterable, Sequence

import msgspec

from lichen.feed.message import MsgId

BRANCH_MAX = 20
"""The most messages that a reply lists in ``branch``."""


class Placed(msgspec.Struct, frozen=True):
    """The position of a message in its thread: after its ``causes``, otherwise by time."""

    key: MsgId
    causes: tuple[MsgId, ...] = ()
    at_ms: float = 0


class Claim(msgspec.Struct, frozen=True):
    """A member's latest name for a group, with its time. An empty name retracts an earlier one."""

    name: str
    at_ms: float


def in_order(messages: Iterable[Placed]) -> list[MsgId]:
    """Sort a thread by time, but with each message after those that it replies to.

    The order of receipt is useless here, because members' feeds may arrive one after another.
    """
    by_time = sorted(messages, key=lambda message: (message.at_ms, message.key))
    by_key = {message.key: message for message in by_time}
    placed: dict[MsgId, None] = {}
    for message in by_time:
        waiting = {message.key: message}
        while waiting:
            key = next(reversed(waiting))
            causes = waiting[key].causes
            open_one = next(
                (by_key[each] for each in causes if each in by_key and each not in placed), None
            )
            if open_one is None or open_one.key in waiting:
                placed.setdefault(waiting.popitem()[0])
            else:
                waiting[open_one.key] = open_one
    return list(placed)


def branch_of_answer(thread: MsgId, messages: Sequence[Placed]) -> tuple[MsgId, ...]:
    """Return the ``branch`` of a new reply: the newest messages that have no reply yet."""
    answered = {cause for message in messages for cause in message.causes}
    heads = [message for message in messages if message.key not in answered]
    heads.sort(key=lambda message: message.at_ms, reverse=True)
    return tuple(message.key for message in heads[:BRANCH_MAX]) or (thread,)


def choose_name(claims: Iterable[Claim]) -> str:
    """Return the most recent name, or an empty string if there is none."""
    named = [claim for claim in claims if claim.name]
    return max(named, key=lambda claim: (claim.at_ms, claim.name)).name if named else ""
