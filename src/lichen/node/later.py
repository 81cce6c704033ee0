"""Tables and functions that are imported when they are first used.

A peer needs the views of every app at its start, but no page before the web app runs and no method
before it is called.
"""

from collections.abc import Callable, Iterable, Iterator
from functools import cache, partial
from typing import Any


class _Later:
    def __init__(self, make: Callable[[], Any]) -> None:
        self._value = cache(make)

    def __getattr__(self, name: str) -> object:
        return getattr(self._value(), name)

    def __call__(self, *args: object, **keywords: object) -> object:
        return self._value()(*args, **keywords)

    def __getitem__(self, key: object) -> object:
        return self._value()[key]

    def __iter__(self) -> Iterator[object]:
        items: Iterable[object] = self._value()
        return iter(items)

    def __bool__(self) -> bool:
        return bool(self._value())

    def __len__(self) -> int:
        return len(self._value())


def _import(source: str) -> object:
    from pkgutil import resolve_name  # noqa: PLC0415 (not for --help)

    return resolve_name(source)


def later(source: str | Callable[[], object]) -> Any:
    """Return a proxy that imports ``"module:name"``, or calls a function, on first use."""
    return _Later(partial(_import, source) if isinstance(source, str) else source)
