"""Lichen: a Secure Scuttlebutt peer."""

import sys

__version__ = "0.1.0"


class _MovedFinder:
    """Asked last, so ``lichen.moved`` is loaded only when an import would fail otherwise."""

    def find_spec(self, name: str, *_where: object) -> object:
        if not name.startswith("lichen.") or name == "lichen.moved":
            return None
        from lichen.moved import find_moved  # noqa: PLC0415 (not at start-up)

        return find_moved(name)


sys.meta_path.append(_MovedFinder())  # type: ignore[arg-type]  # the exact type costs an import
