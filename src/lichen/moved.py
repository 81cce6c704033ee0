"""Released import paths of modules that are now elsewhere.

The old path of a module gives the same object as the new one, so classes and state are shared.
The old path of a package gives an empty package, whose modules are found here in turn.
"""

import sys
from importlib import import_module
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from types import ModuleType

MOVED = {
    "lichen.apps.social.reading.circle": "lichen.people.circle",
    "lichen.apps.social.reading.faces": "lichen.people.faces",
    "lichen.apps.social.reading.names": "lichen.people.names",
    "lichen.cli.commands.listing": "lichen.apps.social.commands.listing",
    "lichen.cli.commands.people": "lichen.apps.social.commands.people",
    "lichen.cli.commands.searching": "lichen.apps.social.commands.searching",
    "lichen.gossip.connections.blob_calls": "lichen.gossip.calls.blobs",
    "lichen.gossip.connections.blob_downloads": "lichen.gossip.calls.blob_downloads",
    "lichen.lab.arrays": "lichen.research.arrays",
    "lichen.lab.chance": "lichen.research.chance",
    "lichen.lab.compiled": "lichen.research.compiled",
    "lichen.lab.experiments": "lichen.research.experiments",
    "lichen.lab.extras": "lichen.research.extras",
    "lichen.lab.graphs": "lichen.research.graphs",
    "lichen.lab.parallel": "lichen.research.parallel",
    "lichen.lab.report": "lichen.research.report",
    "lichen.lab.reproduce": "lichen.research.reproduce",
    "lichen.lab.seeds": "lichen.research.seeds",
    "lichen.lab.sweeps": "lichen.research.sweeps",
}
"""Old path and new path. A package stands for all its modules."""
SPLIT = {
    "lichen.apps.social.reading.faces": dict.fromkeys(
        ("Reaction", "own_vote", "reactions"), "lichen.apps.social.reading.reactions"
    ),
}
"""For an old path, the names that went elsewhere than their module, and where they are."""


class _Alias(Loader):
    def __init__(self, new: str) -> None:
        self._new = new

    def exec_module(self, module: ModuleType) -> None:
        # With the real package in its place, Python would load its files a second time.
        if hasattr(module, "__path__"):
            return
        new = sys.modules[module.__name__] = import_module(self._new)
        for name, home in SPLIT.get(module.__name__, {}).items():
            setattr(new, name, getattr(import_module(home), name))


def find_moved(name: str) -> ModuleSpec | None:
    """Return how to import an old path, None if no module moved from there."""
    package, _, last = name.rpartition(".")
    new = f"{MOVED[package]}.{last}" if package in MOVED else MOVED.get(name)
    found = None if new is None else find_spec(new)
    if found is None:
        return None
    is_package = found.submodule_search_locations is not None
    return ModuleSpec(name, _Alias(found.name), is_package=is_package)
