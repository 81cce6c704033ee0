"""Pure rules for private groups: how a reply links into its thread, and what a group is called.

Lichen shows a group as one chat, but other programs show it as threads, so each message is put into
one (see ``pages/threads.py``). Any member can name the group, and the latest name counts.
"""

from collections.abc import Iterable, Mapping, Sequence

import msgspec

from lichen.feed.message import MsgId

BRANCH_MAX = 20
"""The most messages that a reply lists in ``branch``."""
THREAD_PAUSE_MS_MAX = 6 * 3_600_000
"""After a longer silence, the next message in the chat starts a new thread."""
THREAD_MESSAGES_MAX = 100
"""The chat starts a thread when one is this long, because other programs show a thread whole."""


class Claim(msgspec.Struct, frozen=True):
    """The name that one member last gave a group. An empty name retracts their earlier one."""

    name: str
    at_ms: float


def branch_of_answer(thread: MsgId, causes: Mapping[MsgId, Sequence[MsgId]]) -> tuple[MsgId, ...]:
    """Return the ``branch`` of a new reply: the thread's unanswered messages, newest first.

    Readers use ``branch`` to order the reply after those messages. ``causes`` maps the messages of
    the thread, oldest first, to those that they reply to. If it has none, the reply links to
    ``thread``, the id of the root.
    """
    answered = {cause for message_causes in causes.values() for cause in message_causes}
    unanswered = tuple(key for key in reversed([*causes]) if key not in answered)
    return unanswered[:BRANCH_MAX] or (thread,)


def choose_name(claims: Iterable[Claim]) -> str:
    """Return the most recent name that is not retracted, or an empty string if there is none.

    Of two names with the same time, the greater wins, so the order of the claims does not matter.
    """
    named = [claim for claim in claims if claim.name]
    return max(named, key=lambda claim: (claim.at_ms, claim.name)).name if named else ""
