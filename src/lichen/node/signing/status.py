"""Whether the owner can publish, in the words that every page and command uses.

After a restore or an import, own messages may be missing here, and signing another would fork the
feed. So the *guard* blocks publishing until two other peers hold the newest own message and nothing
newer. That is no proof, so *duties*, the messages that background work signs, then wait until the
owner has published or confirmed. The gate decides all this, and this module only describes it.
"""

from pathlib import Path
from typing import Literal

import msgspec

from lichen.gossip.events import IN_PROCESS
from lichen.gossip.limits import GUARD_PEERS_MIN
from lichen.node.runtime.context import Context
from lichen.node.signing.gate import GUARD_REMEDY
from lichen.node.signing.rules import Reason
from lichen.store.maintenance.files import RESTORED_FILE
from lichen.system import shell
from lichen.words import N_, Phrase

GUARD_WAITS = N_(
    "Publishing is paused until two other computers confirm that your newest message is here."
)
DUTIES_WAIT = N_("You can publish. Until you do, or confirm, Lichen publishes nothing by itself.")
DUTIES_REMEDY = N_("To see your newest message and confirm: lichen allow-publishing")


class Publishing(msgspec.Struct, frozen=True):
    """What publishing waits for, and what the owner can do about it."""

    state: Literal["allowed", "unconfirmed", "guarded", "paused"]
    """With "unconfirmed" the owner can publish, but background work waits for them.

    With "guarded", other peers have yet to confirm the newest own message. Any other obstacle is
    "paused".
    """
    words: str
    """The state as a sentence for the owner."""
    remedy: str = ""
    """What the owner can do; empty if there is no advice."""


def publishing_of(context: Context) -> Publishing:
    """Return the state of publishing, as the gate would decide now."""
    publishing = _publishing_of_person(context)
    home = context.root_home
    # All that a pub signs is a duty, so the end of the guard changes nothing for its operator.
    if publishing.state in {"guarded", "unconfirmed"} and home.server_kind == "pub":
        remedy = N_("Next: {command}", command=confirming_command(home.directory))
        words = N_("The pub signs nothing until you confirm.")
        return Publishing(publishing.state, words, after_waiting(home.directory, remedy))
    return publishing


def after_waiting(directory: Path, confirmation: str) -> str:
    """Return the advice to confirm for a pub. If it was restored, the advice to wait comes first.

    Confirming before the pub's newest messages are back would fork its feed.
    """
    if not (directory / RESTORED_FILE).exists():
        return confirmation
    waiting = N_("First let members connect, so that the pub gets its newest messages back.")
    return Phrase("{first} {second}", {"first": waiting, "second": confirmation})


def confirming_command(directory: Path) -> str:
    """Return the command line that allows publishing in a data folder."""
    return shell.join(["lichen", "allow-publishing", "--home", str(directory)])


def _publishing_of_person(context: Context) -> Publishing:
    reason = context.gate.reason()
    if reason is Reason.GUARDED:
        sentences = {"first": GUARD_WAITS, "second": guard_progress(context)}
        return Publishing("guarded", Phrase("{first} {second}", sentences), GUARD_REMEDY)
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
    """Return the sentence that follows ``GUARD_WAITS``: how far the guard has got.

    A peer's *claim* is the last own sequence that it says it has. ``unmet`` are the peers that
    claim more than is here, and ``holders`` those that claim exactly the newest message.
    """
    core = context.shell.core
    guard = core.own_feed
    if guard.unmet:
        return N_("One reports messages of yours that have not arrived yet.")
    if len(guard.counted_holders) >= GUARD_PEERS_MIN:
        return N_("Two have confirmed it. Keep Lichen running for a few more seconds.")
    # A holder that was found only through a circle's site or the local network counts once all
    # computers of the owner's circles have answered, since any of them may have a newer message. A
    # host is among those computers itself, and so would wait in vain.
    if guard.holders != guard.counted_holders:
        if context.keyring.id in guard.circle_hosts:
            return N_("On a host, your neighbours' computers do not count, so decide yourself.")
        return N_("The computers of your circle count only once all of them have answered.")
    if guard.holders:
        return N_("One has confirmed it.")
    # A connection within the process joins a host and its member, which is no other computer.
    if not guard.claims and all(peer.address == IN_PROCESS for peer in core.snapshot().peers):
        return N_("No other computer can be asked yet.")
    if not context.store.log.received(context.keyring.id):
        return N_("None of your messages has arrived yet.")
    if guard.claims:
        return N_("Those that answered have fewer of your messages, so they cannot tell.")
    return N_("None has confirmed it yet.")
