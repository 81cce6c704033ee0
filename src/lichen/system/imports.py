"""Imports from several threads at once, without the deadlock of Python 3.14.

A peer imports most modules on first use, from whichever thread needs them. Python 3.14 locks a
submodule before its package. If one thread imports ``package.part`` while another imports
``package``, which itself imports ``part``, each holds the lock that the other needs, and one import
fails with ``_DeadlockError``. Python 3.15 takes the locks from the package downwards, so this file
goes when Lichen requires that version.
"""

import importlib
import sys
from functools import cache
from typing import Any


@cache
def import_packages_first() -> None:
    """Make every later import in this process wait for the package before it locks a submodule."""
    if sys.version_info >= (3, 15):
        return
    # No public hook runs before the lock is taken. This function is private, but 3.14 is final.
    machinery: Any = vars(importlib)["_bootstrap"]
    find_and_load = machinery._find_and_load

    def find_and_load_after_package(name: str, import_module: object) -> object:
        package = name.rpartition(".")[0]
        if package and name not in sys.modules:
            __import__(package)
        return find_and_load(name, import_module)

    machinery._find_and_load = find_and_load_after_package
