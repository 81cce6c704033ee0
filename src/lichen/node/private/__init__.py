"""Private messages, groups, drafts and facts: everything that only the owner's key decrypts."""

from importlib import import_module
from typing import TYPE_CHECKING

_RELEASED = {
    **dict.fromkeys(("Opened", "PrivateMessages"), "messages"),
    **dict.fromkeys(("open_stored", "open_with", "unseal", "with_content"), "boxes"),
}
"""The names that a release offered at this path, each with the module that defines it.

They stay so that apps written for that release keep working, and are imported on first use.
"""

if not TYPE_CHECKING:  # a type checker would accept every name

    def __getattr__(name: str) -> object:
        if name not in _RELEASED:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(f"{__name__}.{_RELEASED[name]}"), name)
