"""Refuses to publish the key of a private file or message, unless the person insists.

Insisting is a step of its own (``allow``), so it works the same for every command, page and
program. It holds for one publication, and is a setting because each command may be a new process.
"""

import time
from collections.abc import Iterable

from lichen.feed.boxes.links import reveals_key
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.store.local import Local
from lichen.words import N_

ALLOWED_S = 600
"""Time to repeat what was refused; longer than a post can be held."""
_SETTING = "private-link-allowed-at"


class KeyRefused(ApiError):  # noqa: N818 (it says what is the matter)
    """A public content has a key in it. The key is not quoted: errors may be logged."""

    def __init__(self) -> None:
        super().__init__(
            "refused",
            N_(
                "This was not published: it contains a link that lets everybody open a private "
                "file or message."
            ),
            N_(
                "Remove the link with “unbox” in it, or attach the file again. To publish the link "
                "anyway, first run: lichen allow-private-link"
            ),
        )


class KeyGuard:
    """The guard of one peer."""

    def __init__(self, local: Local) -> None:
        self._local = local
        self.refusal_count = 0

    @property
    def is_allowed(self) -> bool:
        """Tell whether the person has insisted a moment ago."""
        at = self._local.setting(_SETTING)
        return isinstance(at, int) and 0 <= time.time() - at <= ALLOWED_S

    def allow(self, is_allowed: bool = True) -> None:
        """Let the next publication with a key pass, or take that back."""
        self._local.set_setting(_SETTING, int(time.time()) if is_allowed else None)

    def check(self, contents: Iterable[JsonValue]) -> bool:
        """Tell whether contents reveal a key; raise ``KeyRefused`` if that is not allowed."""
        if not any(map(reveals_key, contents)):
            return False
        if not self.is_allowed:
            self.refusal_count += 1
            raise KeyRefused
        return True

    def admit(self, contents: Iterable[JsonValue]) -> None:
        """Check contents that are signed next; a key among them uses the permission up."""
        if self.check(contents):
            self.allow(False)
