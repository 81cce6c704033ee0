"""The methods of a peer by name, from tables that are imported only when they are searched."""

from collections.abc import Iterator, Mapping, MutableMapping, Sequence

from lichen.api.wishes import heeded
from lichen.node.interface.app import Method

Table = Mapping[str, Method]


class MethodTable(MutableMapping[str, Method]):
    """All methods of a peer. Changes go to ``loaded``, which is searched first.

    No name is in two of the other tables, so their order decides only how much is imported.
    """

    def __init__(
        self,
        loaded: dict[str, Method],
        core: Sequence[Table],
        features: Sequence[Table],
        apps: Mapping[str, Table],
    ) -> None:
        self._loaded = loaded
        self._core = core
        self._features = features
        self._apps = apps

    def _tables_for(self, prefix: str) -> Iterator[Table]:
        """Yield every table, first those that are likely to have names with this prefix."""
        yield self._loaded
        if prefix in self._apps:
            yield self._apps[prefix]
        yield from self._core
        if prefix == "lichen":
            yield from reversed(self._features)  # the last ones are used without a running peer
        yield from self._apps.values()
        yield from self._features

    def _names(self) -> list[str]:
        return list(dict.fromkeys(name for table in self._tables_for("") for name in table))

    def __getitem__(self, name: str) -> Method:
        for table in self._tables_for(name.partition(".")[0]):
            if method := table.get(name):
                return heeded(name, method)
        raise KeyError(name)

    def __setitem__(self, name: str, method: Method) -> None:
        self._loaded[name] = method

    def __delitem__(self, name: str) -> None:
        del self._loaded[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._names())

    def __len__(self) -> int:
        return len(self._names())
