"""A cache of rendered texts."""

import threading
from collections import OrderedDict
from collections.abc import Callable

ENTRIES_MAX = 4000
"""A few hundred pages."""
CHARACTERS_MAX = 8_000_000
"""Some 16 MB at most; a typical page of 30 messages needs 40,000."""


class RenderCache:
    """An LRU cache of messages' HTML, by key and text."""

    __slots__ = ("_cached", "_characters", "_characters_max", "_entries_max", "_lock", "_render")

    def __init__(
        self,
        render: Callable[[str], str],
        entries_max: int = ENTRIES_MAX,
        characters_max: int = CHARACTERS_MAX,
    ) -> None:
        self._render = render
        self._entries_max = entries_max
        self._characters_max = characters_max
        self._characters = 0
        self._cached: OrderedDict[tuple[str, int], str] = OrderedDict()
        self._lock = threading.Lock()

    def html(self, key: str, text: str) -> str:
        """Return the HTML of a message's text, rendering it if it is not cached."""
        version = (key, hash(text))  # an edit changes the text and keeps the key
        with self._lock:
            known = self._cached.get(version)
            if known is not None:
                self._cached.move_to_end(version)
                return known
        # Render outside the lock: two threads may repeat the work, but neither waits.
        made = self._render(text)
        with self._lock:
            self._store(version, made)
        return made

    def _store(self, key: tuple[str, int], made: str) -> None:
        self._characters += len(made) - len(self._cached.pop(key, ""))
        self._cached[key] = made
        while len(self._cached) > self._entries_max or self._characters > self._characters_max:
            _key, dropped = self._cached.popitem(last=False)
            self._characters -= len(dropped)
