"""Whose requests the owner, this peer's user, does not see.

A mute hides chatter, not what waits for an answer. So somebody whom the owner knows can still ask
to borrow a thing while muted. The queries of deals and accounts leave out the requests of
``ignored_requesters`` people, but not what the owner takes part in.
"""

from lichen.sdk import FeedId, Peer, network_of


def ignored_requesters(peer: Peer) -> frozenset[FeedId]:
    """Return who cannot propose a deal or an account: the blocked, and hidden strangers.

    *Hidden* are those whom the owner blocks or mutes, or hides because others block them. *Known*
    are those whom the owner follows, and the members of the owner's circles and groups, unless they
    are blocked.
    """
    hidden = network_of(peer, peer.id).hidden
    # If nobody is hidden, the known people need not be computed.
    return hidden - peer.known() if hidden else hidden
