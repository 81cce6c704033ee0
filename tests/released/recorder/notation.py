"""How questions are written. ``$name`` is an id of the scenario, ``{name}`` the same in a path.

``forms`` adds the lenient forms of a call. The recorder drops those that the release refuses.
"""

import json
import re
import shlex
from collections.abc import Iterator
from typing import Any

from releases import segment_of

NO_MESSAGE = f"%{'A' * 43}=.sha256"


class Lenient(list[Any]):
    """A call that is saved only if the release accepts it."""


class WithRecipients(list[Any]):
    """A call that is saved only if the release refuses it."""


def forms(method: str, others: str = "", /, **options: Any) -> Iterator[list[Any]]:
    """Yield a call and its variants; ``others`` names further members, which are tried as null."""
    yield WithRecipients([method, options | {"recps": ["$ben"]}])
    yield WithRecipients([method, options | {"recps": []}])
    yield [method, options]
    yield Lenient([method, options | {"unknown": 1} | dict.fromkeys(others.split())])
    for name in sorted(options, key=lambda name: name == "dryRun"):
        for value in (1, 0, 1, None) if isinstance(options[name], bool) else (None,):
            yield Lenient([method, options | {name: value}])
    for name in others.split():
        yield Lenient([method, options | {name: None}])
    if "id" in options:
        yield Lenient([method, options["id"]])
    yield Lenient([method])
    yield Lenient([method, None])


def once(method: str, /, **options: Any) -> list[list[Any]]:
    """Return a call that cannot be repeated, or whose refusal is saved too."""
    return [[method, options]]


def is_variant(question: list[Any]) -> bool:
    """Return whether a call only tries another form. One that turns off a dry run does more."""
    publishes = isinstance(question[-1], dict) and question[-1].get("dryRun") == 0
    return isinstance(question, Lenient | WithRecipients) and not publishes


def fill(value: Any, ids: dict[str, Any]) -> Any:
    text = re.sub(r"\$(\w+)", lambda match: ids.get(match[1], match[0]), json.dumps(value))
    return type(value)(json.loads(text))


def commands(text: str, ids: dict[str, Any]) -> list[list[str]]:
    return [fill(shlex.split(line), ids) for line in re.split(r"[;\n]", text.strip())]


def pages(text: str, ids: dict[str, Any], token: str) -> list[list[str]]:
    segments = {name: segment_of(key) for name, key in ids.items() if isinstance(key, str)}
    paths = [path.format(**segments).partition("?") for path in text.split()]
    return [[f"{path}.json{mark}{query}", ids[token]] for path, mark, query in paths]
