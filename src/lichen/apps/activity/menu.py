"""The entries in the menu of a message that follow or mute its thread."""

from lichen.apps.activity.threads import choices_of
from lichen.sdk import Peer, Stored
from lichen.sdk.web import Shown, read_entry


def message_part(peer: Peer, stored: Stored) -> Shown:
    """Return the template of the entries, with the message's thread and its state.

    The state is "followed", "muted", or None if the owner has chosen neither.
    """
    thread = read_entry(stored).place.root or stored.key
    choice = choices_of(peer).get(thread)
    return Shown("activity/message.html", {"thread": thread, "state": choice and choice.state})
