"""The names of emoji: Unicode's in English, and GitHub's short ones, from the package ``emoji``."""

import re
from functools import cache

NAMES = re.compile(r"(?<![A-Za-z0-9:/=\\])(?::[\w+-]+:)+(?![A-Za-z0-9:])")
"""A run of names that is not part of a time, a path or ``a::b::c``."""
_NAME = re.compile(r":([\w+-]+):")


def replace_names(words: str) -> str:
    """Return plain text with emoji for the names that are known."""
    return NAMES.sub(lambda run: _NAME.sub(_emoji_of, run[0]), words)


def _emoji_of(name: re.Match[str]) -> str:
    return emoji_by_name().get(name[1].lower(), name[0])


@cache
def emoji_by_name() -> dict[str, str]:
    """Return all emoji by their names in lower case, without colons."""
    from emoji import EMOJI_DATA, STATUS  # noqa: PLC0415 (large, and most texts need none)

    known = [
        entry for entry in EMOJI_DATA.items() if entry[1]["status"] == STATUS["fully_qualified"]
    ]
    names = {data["en"]: sign for sign, data in known}
    names |= {name: sign for sign, data in known for name in data.get("alias", ())}
    return {name.strip(":").lower(): sign for name, sign in names.items()}
