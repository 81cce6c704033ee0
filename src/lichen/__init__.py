"""Lichen: a Secure Scuttlebutt peer.

``connect`` and ``Peer`` are the entrances of ``lichen.library``. They are imported on first use.
"""

from lichen.version import __version__

__all__ = ["Peer", "__version__", "connect"]

TYPE_CHECKING = False  # importing it from typing would slow every command
if TYPE_CHECKING:
    from lichen.library import Peer, connect
else:

    def __getattr__(name: str) -> object:
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from lichen import library  # noqa: PLC0415 (not at start-up)

        return getattr(library, name)
