"""What a push means for issues and pull requests."""

from lichen.apps.git.remote.push import Push
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.words import N_


async def before_push(peer: Peer, push: Push) -> None:
    """Complete a push before anything of it is published. Raises ApiError to refuse it."""
    for name in push.requests:
        raise ApiError("invalid", N_("{name} is not allowed as the name of a ref.", name=name))
