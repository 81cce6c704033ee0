"""Changes a module as soon as it has run, before any other module can use it.

This file imports nothing new, because tests count the modules of a start.
"""

import sys


class AfterImport:
    """An import hook that leaves finding to the others, and calls ``change`` with some modules."""

    def __init__(self, names: set[str], change: object) -> None:
        assert not names & sys.modules.keys(), "Lichen was imported too early"
        self._names = names
        self._change = change

    def find_spec(self, name: str, *where: object) -> object:
        if name not in self._names:
            return None
        others = sys.meta_path[sys.meta_path.index(self) + 1 :]
        spec = next(filter(None, (finder.find_spec(name, *where) for finder in others)), None)
        if spec is not None:
            execute = spec.loader.exec_module

            def execute_and_change(module: object) -> None:
                execute(module)
                self._change(module)

            spec.loader.exec_module = execute_and_change
        return spec
