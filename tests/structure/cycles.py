"""Fail if more than five modules import each other in a cycle. ``make lint`` runs this.

Imports for types and imports inside functions count.
"""

import sys

import grimp
import networkx as nx

MODULES_MAX = 5


def large_cycles(package: str) -> list[list[str]]:
    """Return the strongly connected components of the import graph that are too large."""
    imports = grimp.build_graph(package, cache_dir=None)
    graph = nx.DiGraph(
        {module: imports.find_modules_directly_imported_by(module) for module in imports.modules}
    )
    cycles = nx.strongly_connected_components(graph)
    return [sorted(cycle) for cycle in cycles if len(cycle) > MODULES_MAX]


if __name__ == "__main__":
    found = large_cycles(sys.argv[1])
    for cycle in found:
        print(f"{len(cycle)} modules import each other:", *cycle, sep="\n  ")
    sys.exit(bool(found))
