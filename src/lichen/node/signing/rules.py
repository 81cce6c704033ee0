"""Whether a key may sign. Refusals, the status and the pages all come from ``why_not_sign``.

Two different messages with one sequence *fork* a feed, which ends it for good. So most reasons say
that the key may have signed elsewhere. The others keep a message from reaching a person who was
removed from a circle. This module does no I/O: ``gate.py`` collects the ``Facts`` for it.

- A *return* is a restore or an import of an identity. The *guard* then blocks signing until two
  peers have confirmed the newest own message, or the owner has.
- A *duty* is a message that background work signs on the owner's behalf.
- A *host* runs the peers of its *members*, and keeps their keys. After a restore or an absence, its
  owner may be asked a *question*, which stops the host and the members from signing.
- A circle's *steward* writes its *minutes*, the record of who was admitted and removed.
"""

from enum import Enum, auto
from typing import Literal

import msgspec

from lichen.feed.canonical import parse_json
from lichen.feed.circles import CIRCLE, MEMBER
from lichen.feed.formats.sealing import Letter, OwnContent


class Reason(Enum):
    """Why a key may not sign, and what ends that. If several apply, the first is given."""

    RETIRED = auto()
    """The host has moved to another computer. Nothing ends it."""
    MOVING_OUT = auto()
    """A hosted member takes their key elsewhere. Nothing ends it."""
    AWAITS_HOST = auto()
    """A member's host has an open question. The host's owner answers it."""
    UNCONFIRMED = auto()
    """A member's folder may lack own messages. The member confirms the newest one."""
    LEFT_ALONE = auto()
    """The host was away, so a member may have used their recovery words elsewhere.

    The member's answer to whether they did ends it.
    """
    PAUSED = auto()
    """The folder is a copy, or the feed has forked. The owner chooses this folder or branch."""
    GUARDED = auto()
    """Own messages may be missing. Two peers confirm the newest one, or the owner does."""
    LACKS_MINUTES = auto()
    """The host has minutes that a member lacks, perhaps a removal. They arrive by themselves."""
    CIRCLE_CHANGED = auto()
    """A removal arrived after the message got its key. The sender tries again."""
    OPEN_QUESTION = auto()
    """The host's question concerns this message. The host's owner answers it."""
    HANDING_OVER = auto()
    """The folder is about to get another identity. The restart ends it."""
    AWAITS_OWNER = auto()
    """Background work waits after a return. The owner publishes, confirms or answers."""


class Facts(msgspec.Struct, frozen=True, kw_only=True):
    """The state of a peer. The defaults are those of one that may sign anything.

    A flag without an explanation is explained by the ``Reason`` of the same name.
    """

    is_retired: bool = False
    """The host has moved to another computer, so this data folder must never sign again."""
    is_paused: bool = False
    """The data folder is a copy, or the own feed has forked."""
    is_guarded: bool = False
    is_handing_over: bool = False
    """The data folder is about to get another identity."""
    awaits_owner: bool = False
    """The owner has neither published nor confirmed since the guard was lifted."""
    question: Literal["elsewhere", "removals"] | None = None
    """What the host is asked: whether it was set up elsewhere, or its backup lacks a removal."""
    repeats_removal: bool = False
    """The backup does lack a removal, and this key is a steward's, who has to repeat it."""
    is_member: bool = False
    """This is the peer of a hosted member, not of the host."""
    is_moving_out: bool = False
    is_unconfirmed: bool = False
    was_left_alone: bool = False

    @property
    def awaits_answer(self) -> bool:
        """Whether the host's question is open, and this key is not needed to settle it."""
        return self.question is not None and not self.repeats_removal

    @property
    def is_in_doubt(self) -> bool:
        """Whether the folder itself shows that it may lack own messages."""
        return self.is_paused or self.is_guarded or self.awaits_owner


Minutes = Literal["current", "lacking", "changed"]
"""The result of a member's wait for the minutes that their host has.

"lacking": they did not arrive in time. "changed": they brought a new steward, removal or key.
"""


class Request(msgspec.Struct, frozen=True, kw_only=True):
    """What is to be signed, and for whom. The default is a person's message to a circle."""

    is_duty: bool = False
    """Background work asks, not a person or their program."""
    is_requested: bool = False
    """The duty carries out an invitation link that the owner has made or used since their return.
    """
    is_for_group: bool = True
    """One of the messages is, or may be, for a private group."""
    is_about_members: bool = False
    """All messages pass ``is_about_members``. It matters only with ``Facts.repeats_removal``."""
    minutes: Minutes = "current"


def why_not_sign(facts: Facts, request: Request) -> Reason | None:
    """Return the first reason against signing, or None if the key may sign."""
    reasons = (
        (Reason.RETIRED, facts.is_retired),
        (Reason.MOVING_OUT, facts.is_moving_out),
        (Reason.AWAITS_HOST, facts.is_member and facts.awaits_answer),
        (Reason.UNCONFIRMED, facts.is_unconfirmed),
        (Reason.LEFT_ALONE, facts.was_left_alone),
        (Reason.PAUSED, facts.is_paused),
        (Reason.GUARDED, facts.is_guarded),
        (Reason.LACKS_MINUTES, request.minutes == "lacking"),
        (Reason.CIRCLE_CHANGED, request.minutes == "changed"),
        (Reason.OPEN_QUESTION, facts.question is not None and not _is_exempt(facts, request)),
        (Reason.HANDING_OVER, facts.is_handing_over),
        (Reason.AWAITS_OWNER, request.is_duty and _duty_waits(facts, request)),
    )
    return next((reason for reason, applies in reasons if applies), None)


def _is_exempt(facts: Facts, request: Request) -> bool:
    """Return whether a message may be signed although the host's question is open."""
    # If the host also runs elsewhere, any message could fork the feed.
    if facts.question != "removals":
        return False
    if facts.repeats_removal and request.is_about_members:
        return True  # but not the steward's chat, which would reach the removed person
    # A removal concerns only groups, so the host's scripts can publish anything else once its owner
    # has confirmed with ``allow-publishing``.
    return not (request.is_for_group or facts.is_member or facts.awaits_owner)


def _duty_waits(facts: Facts, request: Request) -> bool:
    """Return whether a duty has to wait for the owner's answer or confirmation."""
    # The guard lifts itself without proof, and only the owner knows what they signed last.
    return facts.awaits_answer or (facts.awaits_owner and not request.is_requested)


OF_MEMBER = frozenset(
    {Reason.MOVING_OUT, Reason.AWAITS_HOST, Reason.UNCONFIRMED, Reason.LEFT_ALONE}
)
"""The reasons that stop a hosted member entirely, and that their host's pages explain."""
CERTAIN = OF_MEMBER | {Reason.RETIRED, Reason.PAUSED, Reason.GUARDED}
"""The reasons that hold for any request, and that need no refresh of the facts."""


def is_about_members(text: OwnContent) -> bool:
    """Return whether a content belongs to the minutes or the keys, or only follows another.

    A function makes its content from the messages signed before it, so it cannot be inspected yet.
    """
    if callable(text):
        return True
    match parse_json(text.content if isinstance(text, Letter) else text):
        case {"type": str(kind)}:
            return kind in (CIRCLE, MEMBER) or kind.startswith("group/")
    return False
