"""Deliberate differences from what the releases answered."""

import re
from collections.abc import Iterable
from typing import Any

from releases import Release, since

ABOUT_THE_PROGRAM = re.compile(r"manifest|(\w+\.)?help")
"""Saved calls that list methods and options. They read no data, and are not repeated."""
SUCCESSORS = {
    "lichen.createHistoryStream": "createUserStream",
    "lichen.createUserStream": "createUserStream",
}
"""For a method that no longer exists, the one that must give the saved answer."""

CORRECTIONS = {
    "385b0c59": (
        # A public search says when private messages have results, too.
        r"^social\.search .*\.notes: had 0 items, has 1: .*results in your private messages",
    ),
    "d883760c": (
        # Cleo's deleted message does not count as unread.
        r"^private\.conversations .* -> \.result\[0\]\.unread: was 2, is 1$",
        # The group of a circle is called its chat.
        r'\.label: was "Group", is "Chat"$',
    ),
    "b76538dc": (
        # The slots of a sign-up can be changed.
        r'\.canChange: had \d items, has \d: \[.*"slots", "withdraw"\]$',
        # The steward can withdraw the question of a former member.
        r'\$left_behind.* -> .*\.canChange: had 0 items, has 1: \["withdraw"\]$',
    ),
    "f7ebb7a9": (
        # Anna mirrors Ben. A removal left the mirror's files, although it promised to delete them.
        (
            r'^moderation\.previewRemoval \{"id": "\$ben".* -> '
            r"\.result\.(files|fileBytes): was \d+, is [1-9]\d*$"
        ),
    ),
}
"""Patterns for the lines that a failing test prints, by the last release with the old answer."""


def present_form(call: list[Any]) -> list[Any] | None:
    """Return the call that asks the same today, or None if the call is not about data."""
    method, *arguments = call
    if ABOUT_THE_PROGRAM.fullmatch(method):
        return None
    return [SUCCESSORS.get(method, method), *arguments]


def unexplained(release: Release, lines: Iterable[str]) -> list[str]:
    """Return the differences that no correction after this release explains."""
    patterns = [
        pattern for later in since(release.commit) for pattern in CORRECTIONS.get(str(later), ())
    ]
    return [line for line in lines if not any(re.search(pattern, line) for pattern in patterns)]
