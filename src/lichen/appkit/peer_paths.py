"""Checks a path that the running peer has sent, before a program outside the peer uses it."""

from lichen.node.errors import ApiError
from lichen.node.interface.requests import Caller
from lichen.node.interface.shared_paths import is_shared, not_shared
from lichen.words import N_


async def require_same_data_folder(peer: Caller, path: str) -> None:
    """Raise ApiError unless the caller sees the same place at a path in the peer's data folder."""
    if not await is_shared(peer, path):
        hint = N_("Run this where Lichen runs, or mount its data folder there at the same path.")
        raise ApiError("refused", not_shared(path), hint)
