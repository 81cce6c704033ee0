"""Keyboard shortcuts: which letter leads to which place, after ``g``.

Letters come from the paths, so they are the same in every language.
"""

from collections.abc import Iterable
from string import ascii_lowercase


def letters_of(paths: Iterable[str]) -> dict[str, str]:
    """Return a letter for each path: its initial, else a later one, else any, while one is free."""
    names = {path: path.strip("/").lower() or "home" for path in paths}
    wishes = [(path, name[0]) for path, name in names.items()]
    wishes += [(path, letter) for path, name in names.items() for letter in name + ascii_lowercase]
    free = set(ascii_lowercase)
    letters: dict[str, str] = {}
    for path, letter in wishes:
        if path not in letters and letter in free:
            letters[path] = letter
            free.remove(letter)
    return letters
