"""The available languages, and the choice of one for a browser or a terminal.

A browser sends ``Accept-Language`` (RFC 9110, 12.5.4); a terminal sets the variables of GNU
gettext. Unavailable languages are skipped, and the fallback is English.
"""

from collections.abc import Iterator, Mapping
from itertools import takewhile
from pathlib import Path
from types import MappingProxyType

DEFAULT = "en"
PSEUDO = "pseudo"

LOCALE_DIRECTORY = Path(__file__).with_name("locale")


def _read_header(path: Path) -> dict[str, str]:
    """Return the fields at the top of a catalogue, which ``make words`` writes one to a line."""
    with path.open(encoding="utf-8-sig") as file:
        lines = [line.strip('"\n').removesuffix("\\n") for line in takewhile(str.strip, file)]
    return dict(line.split(": ", 1) for line in lines if ": " in line)


_HEADERS = {path.stem: _read_header(path) for path in sorted(LOCALE_DIRECTORY.glob("[a-z]*.po"))}

LANGUAGES: Mapping[str, str] = MappingProxyType(
    {
        DEFAULT: "English",
        **{code: header.get("X-Name", code) for code, header in _HEADERS.items()},
        PSEUDO: "[Ƥşḗŭḓǿ]",
    }
)
"""The code and native name of each language that has a catalogue."""

TAGS: Mapping[str, str] = MappingProxyType(
    {code: "en-XA" if code == PSEUDO else code.replace("_", "-") for code in LANGUAGES}
)
"""The language tags (BCP 47); ``en-XA`` is the usual tag of a pseudo-locale."""

RIGHT_TO_LEFT = frozenset(code for code in _HEADERS if _HEADERS[code].get("X-Direction") == "rtl")
_CODES = {tag.lower(): code for code, tag in TAGS.items()} | {PSEUDO: PSEUDO}

HEADER_CHARACTERS_MAX = 1000
"""Browsers send fewer than 100; the rest is ignored."""

_VARIABLES = ("LICHEN_LANGUAGE", "LANGUAGE", "LC_ALL", "LC_MESSAGES", "LANG")


def choose_language(accept_language_header: str) -> str:
    """Return the code of the available language that a browser prefers."""
    best = DEFAULT
    best_weight = 0.0
    for part in accept_language_header[:HEADER_CHARACTERS_MAX].split(","):
        tag, _, parameters = part.partition(";")
        code = _code_of(tag)
        weight = _weight_of(parameters)
        # On a tie the first wins, since browsers list their preference first.
        if code is not None and weight > best_weight:
            best = code
            best_weight = weight
    return best


def language_of_environment(environment: Mapping[str, str]) -> str:
    """Return the code of the language that the variables of a terminal ask for."""
    for wanted in _wanted(environment):
        code = _code_of(wanted)
        if code is not None:
            return code
    return DEFAULT


def _wanted(environment: Mapping[str, str]) -> Iterator[str]:
    """Yield locale names by preference. As in gettext, the first variable set decides."""
    yield environment.get(_VARIABLES[0], "")
    for variable in _VARIABLES[1:]:
        if environment.get(variable):
            yield from environment[variable].split(":")
            return


def _code_of(name: str) -> str | None:
    """Return the code for ``de``, ``de-AT``, ``de_DE.UTF-8`` or ``en-XA``; None if unknown."""
    name = name.strip().partition(".")[0].partition("@")[0].replace("_", "-").lower()
    return _CODES.get(name) or _CODES.get(name.partition("-")[0])


def _weight_of(parameters: str) -> float:
    for parameter in parameters.split(";"):
        name, _, value = parameter.partition("=")
        if name.strip().lower() == "q":
            try:
                weight = float(value)
            except ValueError:
                return 0.0
            return weight if 0 <= weight <= 1 else 0.0
    return 1.0
