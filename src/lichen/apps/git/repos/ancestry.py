"""Which commits of a bare repository contain which, as git has answered it."""

import asyncio
from collections.abc import Collection
from pathlib import Path

from lichen.apps.git.process import lines_of, run_git
from lichen.apps.git.repos import checks


class Ancestry:
    """Asks git about pairs of commits, or about many commits at once, and caches the answers."""

    SINGLE_QUERIES_MAX = 30
    """Each query is a process. For more, reading the whole history once is cheaper."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._pairs: dict[tuple[str, str], bool] = {}
        self._loaded: list[dict[str, tuple[int, int]]] = []
        """For each commit of a load, its own bit and the bits of all that it contains."""
        self._tried: set[frozenset[str]] = set()

    def known(self, commit: str, earlier: str) -> bool | None:
        """Return whether one commit contains another; None if git has yet to be asked."""
        for bits in self._loaded:
            if commit in bits and earlier in bits:
                return bool(bits[commit][1] & bits[earlier][0])
        return commit == earlier or self._pairs.get((commit, earlier))

    async def contains(self, commit: str, earlier: str) -> bool:
        """Return whether ``commit`` is ``earlier`` or descends from it."""
        found = self.known(commit, earlier)
        if found is None:
            found = await checks.contains(self._path, commit, earlier)
            self._pairs[commit, earlier] = found
        return found

    async def load(self, commits: Collection[str]) -> None:
        """Learn all pairs of these commits, unless their history is too large to list."""
        wanted = frozenset(commits)
        if wanted in self._tried:
            return
        self._tried = {*(each for each in self._tried if not each < wanted), wanted}
        options = ("--topo-order", "--reverse", "--parents", "--stdin")
        ended = await run_git(self._path, "rev-list", *options, data=lines_of(*wanted))
        if ended.code == 0:
            bits = await asyncio.to_thread(_bits_of, wanted, ended.output.decode())
            self._loaded = [*(each for each in self._loaded if not each.keys() < wanted), bits]


def _bits_of(commits: Collection[str], history: str) -> dict[str, tuple[int, int]]:
    """Read lines of a commit and its parents, parents first."""
    own = {commit: 1 << index for index, commit in enumerate(commits)}
    contained: dict[str, int] = {}
    for line in history.splitlines():
        commit, *parents = line.split()
        bits = own.get(commit, 0)
        for parent in parents:
            inherited = contained.get(parent, 0)
            bits = bits | inherited if bits else inherited  # most commits share their parent's
        contained[commit] = bits
    return {commit: (bit, contained.get(commit, bit)) for commit, bit in own.items()}
