"""Pure rules for groups: the heads of a thread, and the group's name."""

from collections.abc import Iterable, Mapping, Sequence

import msgspec

from lichen.feed.message import MsgId

BRANCH_MAX = 20
"""The most messages that a reply lists in ``branch``."""
THREAD_PAUSE_MS_MAX = 6 * 3_600_000
"""After a longer silence, a message in the chat starts a thread."""
THREAD_MESSAGES_MAX = 100
"""The chat starts a thread when one is this long, because other programs show a thread whole."""


class Claim(msgspec.Struct, frozen=True):
    """A member's latest name for a group, with its time. An empty name retracts an earlier one."""

    name: str
    at_ms: float


def branch_of_answer(thread: MsgId, causes: Mapping[MsgId, Sequence[MsgId]]) -> tuple[MsgId, ...]:
    """Return the ``branch`` of a new reply: the newest messages that have no reply yet.

    ``causes`` maps the messages of the thread, oldest first, to those that they reply to.
    """
    answered = {cause for each in causes.values() for cause in each}
    return tuple(key for key in reversed([*causes]) if key not in answered)[:BRANCH_MAX] or (
        thread,
    )


def choose_name(claims: Iterable[Claim]) -> str:
    """Return the most recent name, or an empty string if there is none."""
    named = [claim for claim in claims if claim.name]
    return max(named, key=lambda claim: (claim.at_ms, claim.name)).name if named else ""
