
from collections.abc import Iterable
from string import ascii_lowercase


def letters_of(paths: Iterable[str]) -> dict[str, str]:
    """Assign each path the key that opens it after ``g``, the same in every language.

    A path gets its initial, else a later letter of it, else any letter that is still free.
    """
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
