"""Tables and functions that are imported when they are first used.

A peer needs the views of every app at its start, but no page before the web app runs and no method
before it is called. So an app declares, for example, ``pages=later("myapp.pages:PAGES")``. For a
built-in app, the peer then starts without importing that module, and an error in it shows only at
the first use. The tables of an installed app are imported when it is loaded, by ``check_app``.
"""

from collections.abc import Callable, Iterable, Iterator
from functools import cache, partial
from typing import Any


class _Later:
    """Stands for a value that is made once, on first use: a function, a sequence or a mapping.

    Python looks up special methods on the class and not through ``__getattr__``, so each one that
    is needed is passed on separately. ``isinstance`` does not see through the proxy.
    """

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
    from pkgutil import resolve_name  # noqa: PLC0415 (``lichen --help`` should not load it)

    return resolve_name(source)


def later(source: str | Callable[[], object]) -> Any:
    """Return a proxy that imports ``"module:name"``, or calls a function, on first use."""
    return _Later(partial(_import, source) if isinstance(source, str) else source)
