"""Posters: one printed link with which many people ask to join a circle. See README.md."""

from importlib import import_module
from importlib.util import find_spec
from typing import TYPE_CHECKING

# With ``__getattr__`` in view, a type checker would accept any name from this package.
if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        """Return a name of ``service``, which was released under the path of this package."""
        # A submodule is left to the import system, which asks here before it imports one.
        if name.startswith("__") or find_spec(f"{__name__}.{name}"):
            raise AttributeError(name)
        return getattr(import_module(f"{__name__}.service"), name)
