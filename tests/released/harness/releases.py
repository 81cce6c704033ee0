"""The recorded releases, and their files."""

import gzip
import json
import tarfile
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
    Release("f2fa3fa7"),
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


def segment_of(key: str) -> str:
    """Return an id as it stands in the path of a page."""
    return key[1:44].replace("+", "-").replace("/", "_") if key[0] in "@%&" else key
