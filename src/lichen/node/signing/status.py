"""Whether the owner can publish, in the words that every page and command uses."""

from typing import Literal

import msgspec

from lichen.gossip.events import IN_PROCESS
from lichen.gossip.limits import GUARD_PEERS_MIN
from lichen.node.runtime.context import Context
from lichen.node.signing.gate import GUARD_REMEDY
from lichen.node.signing.rules import Reason
from lichen.words import N_, Phrase

GUARD_WAITS = N_(
    "Publishing is paused until two other computers confirm that your newest message is here."
)
DUTIES_WAIT = N_("You can publish. Until you do, or confirm, Lichen publishes nothing by itself.")
DUTIES_REMEDY = N_("To see your newest message and confirm: lichen allow-publishing")


class Publishing(msgspec.Struct, frozen=True):
    """What publishing waits for, and what the owner can do about it."""

    state: Literal["allowed", "unconfirmed", "guarded", "paused"]
    words: str
    remedy: str = ""


def publishing_of(context: Context) -> Publishing:
    """Return the state of publishing, as the gate would decide now."""
    reason = context.gate.reason()
    if reason is Reason.GUARDED:
        both = {"first": GUARD_WAITS, "second": guard_progress(context)}
        return Publishing("guarded", Phrase("{first} {second}", both), GUARD_REMEDY)
    if reason is not None:
        error = context.gate.explain(reason)
        return Publishing("paused", error.message, error.hint)
    if awaits_confirmation(context):
        return Publishing("unconfirmed", DUTIES_WAIT, DUTIES_REMEDY)
    return Publishing("allowed", N_("You can publish."))


def awaits_confirmation(context: Context) -> bool:
    """Return whether background work lacks only the owner's confirmation."""
    return context.gate.reason_for_duties() is Reason.AWAITS_OWNER


def guard_progress(context: Context) -> Phrase:
    """Return the sentence that follows ``GUARD_WAITS``."""
    core = context.shell.core
    guard = core.own_feed
    if guard.unmet:
        return N_("One reports messages of yours that have not arrived yet.")
    if len(guard.counted_holders) >= GUARD_PEERS_MIN:
        return N_("Two have confirmed it. Keep Lichen running for a few more seconds.")
    if guard.holders != guard.counted_holders:
        if context.keyring.id in guard.circle_hosts:
            return N_("On a host, your neighbours' computers do not count, so decide yourself.")
        return N_("The computers of your circle count only once all of them have answered.")
    if guard.holders:
        return N_("One has confirmed it.")
    if not guard.claims and all(each.address == IN_PROCESS for each in core.snapshot().peers):
        return N_("No other computer can be asked yet.")
    if not context.store.log.received(context.keyring.id):
        return N_("None of your messages has arrived yet.")
    if guard.claims:
        return N_("Those that answered have fewer of your messages, so they cannot tell.")
    return N_("None has confirmed it yet.")
