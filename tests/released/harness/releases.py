"""The recorded releases, and their files."""

import gzip
import json
import os
import tarfile
import tempfile
from contextlib import closing
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

import apsw


@dataclass(frozen=True)
class Release:
    commit: str

    def __str__(self) -> str:
        return self.commit

    @property
    def folder(self) -> Path:
        return Path(__file__).resolve().parents[1] / self.commit

    @cached_property
    def ids(self) -> dict[str, Any]:
        return self.load("ids")

    def load(self, name: str) -> Any:
        return json.loads(gzip.decompress((self.folder / f"{name}.json.gz").read_bytes()))

    def unpack(self, name: str, folder: Path) -> Path:
        (file,) = self.folder.glob(f"{name}.tar.*")
        with tarfile.open(file) as archive:
            archive.extractall(folder)
        return folder

    def unpack_code(self, folder: Path) -> Path:
        """Unpack the release's program and pages, once, and return the entry for ``PYTHONPATH``.

        With that entry first, any Python of these tests runs the release as ``-m lichen``.
        Compiling a release takes seconds, so the tests of a run share one copy. ``folder`` is used
        where they share nothing: see ``support/reuse.py``.
        """
        checkout = Path(os.getenv("TESTS_REUSED", folder), self.commit)
        if not checkout.exists():
            checkout.parent.mkdir(parents=True, exist_ok=True)
            unpacked = self.unpack("program", Path(tempfile.mkdtemp(dir=checkout.parent)))
            if (self.folder / "site.tar.xz").exists():
                self.unpack("site", unpacked)
            try:
                unpacked.rename(checkout)
            except OSError:
                if not checkout.exists():  # otherwise another process was quicker
                    raise
        return checkout / "src"

    def label(self, question: list[Any]) -> str:
        """Return a question as it is written in the recorder, with ``$name`` for an id."""
        label = " ".join(part if isinstance(part, str) else json.dumps(part) for part in question)
        for name, key in self.ids.items():
            if isinstance(key, str):
                label = label.replace(key, f"${name}").replace(f"/{segment_of(key)}", f"/${name}")
        return label


RELEASES = (
    Release("385b0c59"),
    Release("d883760c"),
    Release("b76538dc"),
    Release("a7f43747"),
    Release("f7ebb7a9"),
)
"""The oldest is first."""


def since(commit: str) -> tuple[Release, ...]:
    """Return a release and all later ones."""
    return RELEASES[[release.commit for release in RELEASES].index(commit) :]


def mark_as_original(home: Path) -> None:
    """Write the present inode into an unpacked data folder, which otherwise counts as a copy."""
    with closing(apsw.Connection(str(home / "local.db"))) as db:
        db.execute(
            "UPDATE settings SET value = json_set(value, '$.inode', json(?), '$.generation', 0)"
            " WHERE name = 'origin'",
            (str((home / "origin").stat().st_ino),),
        )


def public_names(file: Path) -> dict[str, set[str]]:
    """Return the members of each name in a ``public.txt``; the empty one stands for a call."""
    names = {}
    members = set()
    for line in file.read_text("utf-8").splitlines():
        name, bracket, _ = line.partition("(")
        if name.startswith(" "):
            members.add(name.strip())
        else:
            members = names[":".join(name.rsplit(".", 1))] = {""} if bracket else set()
    return names


def segment_of(key: str) -> str:
    """Return an id as it stands in the path of a page."""
    return key[1:44].replace("+", "-").replace("/", "_") if key[0] in "@%&" else key
