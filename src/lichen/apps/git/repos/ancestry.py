"""Which commits of a bare repository contain which, as git has answered it.

A commit *contains* another if it is that commit or descends from it. ``refs.py`` asks this for many
pairs while it decides between pushes. A commit's id fixes its history, so an answer stays true.

Two merge commits are *twins* if they have the same parents and the same tree, as when two
maintainers merge one pull request while apart. Either has all the work of the other.
"""

import asyncio
from collections.abc import Collection
from pathlib import Path

from lichen.apps.git.process import lines_of, run_git
from lichen.apps.git.repos import checks


class Ancestry:
    """Asks git about pairs of commits, or about many commits at once, and caches the answers."""

    SINGLE_QUERIES_MAX = 30
    """Each query is a process. A caller that has more should ``load`` the whole history once."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._pairs: dict[tuple[str, str], bool] = {}
        self._twins: dict[tuple[str, str], bool] = {}
        self._loaded: list[dict[str, tuple[int, int]]] = []
        """For each ``load``, a table from its commits to two bit masks; see ``_bits_of``."""
        self._tried: set[frozenset[str]] = set()
        """The sets that were given to ``load``, so that one which failed is not tried again."""

    def known(self, commit: str, earlier: str) -> bool | None:
        """Return whether one commit contains another; None if git has yet to be asked."""
        for masks in self._loaded:
            if commit in masks and earlier in masks:
                _own_bit, contained_bits = masks[commit]
                earlier_bit, _contained_bits = masks[earlier]
                return bool(contained_bits & earlier_bit)
        return commit == earlier or self._pairs.get((commit, earlier))

    async def contains(self, commit: str, earlier: str) -> bool:
        """Return whether ``commit`` is ``earlier`` or descends from it."""
        is_contained = self.known(commit, earlier)
        if is_contained is None:
            is_contained = await checks.contains(self._path, commit, earlier)
            self._pairs[commit, earlier] = is_contained
        return is_contained

    async def contains_twin(self, commit: str, merge: str) -> bool:
        """Return whether ``commit`` contains a twin of ``merge``, which it does not contain itself.

        It is False if ``merge`` has only one parent, or if git fails.
        """
        if (commit, merge) not in self._twins:
            options = ("--merges", "--format=%T %P", f"{commit}...{merge}")
            listing = await run_git(self._path, "rev-list", *options)
            # Each merge has two lines: "commit ID", and its tree and parents.
            lines = listing.output.decode().splitlines() if listing.code == 0 else []
            shapes = dict(zip(lines[::2], lines[1::2], strict=False))
            shape = shapes.pop(f"commit {merge}", None)
            self._twins[commit, merge] = shape in shapes.values()
        return self._twins[commit, merge]

    async def load(self, commits: Collection[str]) -> None:
        """Learn all pairs of these commits, unless their history is too large to list."""
        wanted = frozenset(commits)
        if wanted in self._tried:
            return
        # A larger set makes its subsets redundant, here and in ``_loaded``.
        self._tried = {*(tried for tried in self._tried if not tried < wanted), wanted}
        options = ("--topo-order", "--reverse", "--parents", "--stdin")
        ended = await run_git(self._path, "rev-list", *options, data=lines_of(*wanted))
        if ended.code == 0:
            masks = await asyncio.to_thread(_bits_of, wanted, ended.output.decode())
            self._loaded = [*(table for table in self._loaded if not table.keys() < wanted), masks]


def _bits_of(commits: Collection[str], history: str) -> dict[str, tuple[int, int]]:
    """Map each of ``commits`` to its own bit, and the bits of those among them that it contains.

    Each line of ``history`` has a commit and its parents, and parents come first.
    """
    own = {commit: 1 << index for index, commit in enumerate(commits)}
    contained: dict[str, int] = {}
    for line in history.splitlines():
        commit, *parents = line.split()
        bits = own.get(commit, 0)
        for parent in parents:
            inherited = contained.get(parent, 0)
            # Most commits have no bit of their own, and share their parent's large integer.
            bits = bits | inherited if bits else inherited
        contained[commit] = bits
    return {commit: (bit, contained.get(commit, bit)) for commit, bit in own.items()}
