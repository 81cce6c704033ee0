"""Imports the names of an SDK module on first use.

The stub file beside the module (``.pyi``) is the only list of its names. Type checkers and the
reference read it, too.
"""

import sys
from collections.abc import Callable
from importlib import import_module


def lazy_exports(module: str) -> tuple[list[str], Callable[[str], object], Callable[[], list[str]]]:
    """Return ``__all__``, ``__getattr__`` and ``__dir__`` for a module with a stub."""
    members = vars(sys.modules[module])
    with open(f"{members['__file__']}i", encoding="utf-8") as stub:  # noqa: PTH123 (pathlib is slow to import)
        lines = [line.split() for line in stub if line.startswith("from ")]
    homes = {name: home for _from, home, _import, name, *_as in lines}

    def load(name: str) -> object:
        if name not in homes:
            raise AttributeError(f"module {module!r} has no attribute {name!r}")
        members[name] = getattr(import_module(homes[name]), name)
        return members[name]

    return sorted(homes), load, lambda: sorted(homes)
