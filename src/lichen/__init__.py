"""Lichen: a Secure Scuttlebutt peer.

``connect`` and ``Peer`` are the entrances of ``lichen.library``. They are imported on first use.
"""

import sys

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


class _MovedFinder:
    """The last import finder, so ``lichen.moved`` loads only if an import would fail."""

    def find_spec(self, name: str, *_where: object) -> object:
        if not name.startswith("lichen.") or name == "lichen.moved":
            return None
        from lichen.moved import find_moved  # noqa: PLC0415 (not at start-up)

        return find_moved(name)


sys.meta_path.append(_MovedFinder())  # type: ignore[arg-type]  # the exact type costs an import
