"""Checks a path that the running peer has sent, before a program outside the peer uses it.

The git commands read repositories in the peer's data folder. If the peer runs in a container or a
sandbox, the same path can lead somewhere else for them.
"""

from lichen.node.errors import ApiError
from lichen.node.interface.requests import Caller
from lichen.node.interface.shared_paths import is_shared, not_shared
from lichen.words import N_


async def require_same_data_folder(peer: Caller, path: str) -> None:
    """Raise ApiError if a path in the peer's data folder leads to another place for the caller."""
    if not await is_shared(peer, path):
        hint = N_("Run this where Lichen runs, or mount its data folder there at the same path.")
        raise ApiError("refused", not_shared(path), hint)
