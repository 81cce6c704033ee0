"""Whose requests the owner does not see. A mute hides chatter, not what waits for an answer."""

from lichen.sdk import FeedId, Peer, network_of


def unheard(peer: Peer) -> frozenset[FeedId]:
    """Return who cannot propose a deal or an account: the blocked, and hidden strangers."""
    hidden = network_of(peer, peer.id).hidden
    return hidden - peer.known() if hidden else hidden
