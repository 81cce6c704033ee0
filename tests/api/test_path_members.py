"""Every member of a request that names a file is declared as a path, so that it is checked."""

import re
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from typing import get_args

import msgspec
import pytest

import lichen
from lichen.api.shared_paths import is_private_place, writable_folders
from lichen.apps.activity.api import Hook
from lichen.apps.git.api import CreateRelease
from lichen.features.https.api import SiteAddress
from lichen.node.interface.requests import PathUse, path_use_of, paths_in
from lichen.system import mounts

pytestmark = pytest.mark.slow


PACKAGE = Path(lichen.__file__).parent
READ, WRITE, RUN = PathUse
PATHS = {
    "activity.hook command": RUN,
    "blobs.addFile path": READ,
    "blobs.attach path": READ,
    "git.releases.create files": READ,
    "lichen.backup path": WRITE,
    "lichen.checkHostMove folder": WRITE,
    "lichen.importFile path": READ,
    "lichen.importIdentity backup": READ,
    "lichen.makeBundle clock": READ,
    "lichen.makeBundle path": WRITE,
    "lichen.makeClock path": WRITE,
    "lichen.moveHost folder": WRITE,
    "lichen.readBundle path": READ,
    "lichen.restoreMembers folder": READ,
    "lichen.setBackups folder": WRITE,
    "lichen.setReach password_file": READ,
    "web.deviceListener certificate": READ,
    "web.deviceListener key": READ,
    "SiteAddress certificate": READ,
    "SiteAddress key": READ,
}
NOT_CHECKED = {
    "git.issues.comment path": "a file in a repository",
    "git.push path": "the peer has chosen it, and git's helper has checked it",
    "git.push commands": "updates of refs",
    "lichen.locatePath path": "the check itself",
}
LOOKS_LIKE_PATH = re.compile(
    r"(^|_)(path|file|folder|dir|directory|backup|certificate|command|program|output)s?$"
)


def members_of(title: str, annotation: object) -> Iterator[tuple[str, object]]:
    """Yield the name and annotation of each member of a request, and of the structs in it."""
    if isinstance(annotation, type) and issubclass(annotation, msgspec.Struct):
        for field in msgspec.structs.fields(annotation):
            yield f"{title or annotation.__name__} {field.name}", field.type
            yield from members_of("", field.type)
    for argument in get_args(annotation):
        yield from members_of("", argument)


@pytest.fixture(scope="module")
def members() -> dict[str, object]:
    """Return the members of all requests, also of those that only a server or the web app has."""
    requests = set()
    for source in PACKAGE.rglob("*.py"):
        if '    METHOD = "' in source.read_text("utf-8"):
            parts = source.relative_to(PACKAGE.parent).with_suffix("").parts
            module = import_module(".".join(parts).removesuffix(".__init__"))
            classes = (value for value in vars(module).values() if isinstance(value, type))
            requests |= {request for request in classes if hasattr(request, "METHOD")}
    return dict(member for request in requests for member in members_of(request.METHOD, request))


def test_these_members_are_paths(members: dict[str, object]) -> None:
    assert {name: use for name, kind in members.items() if (use := path_use_of(kind))} == PATHS


def test_a_member_that_is_named_like_a_path_is_declared_as_one(members: dict[str, object]) -> None:
    named_like_paths = {
        name
        for name, kind in members.items()
        if LOOKS_LIKE_PATH.search(name.split()[1]) and kind is not bool
    }
    assert named_like_paths - PATHS.keys() == NOT_CHECKED.keys()


def test_nothing_calls_a_method_with_a_path_by_its_name() -> None:
    """Only a typed request checks its paths."""
    names = "|".join(re.escape(member.split()[0]) for member in PATHS)
    by_name = re.compile(rf'\.(call|source)\(\s*"({names})"')
    sources = PACKAGE.rglob("*.py")
    assert [source for source in sources if by_name.search(source.read_text("utf-8"))] == []


def test_paths_are_found_in_lists_and_structs() -> None:
    class Nested(msgspec.Struct):
        address: SiteAddress | None

    release = CreateRelease(repo="repo", tag="v1", files=["/a", "/b"])
    assert [*paths_in(release)] == [("/a", READ), ("/b", READ)]
    assert [*paths_in(Hook(["/bin/notify", "/argument"]))] == [("/bin/notify", RUN)]
    assert [*paths_in(Nested(SiteAddress(certificate="/chain.pem")))] == [("/chain.pem", READ)]
    assert [*paths_in(Hook())] == [*paths_in(Nested(None))] == []


@pytest.mark.unix("the paths are those of a container")
def test_in_a_container_only_volumes_last(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    table = tmp_path / "mountinfo"
    table.write_text(
        "1 0 0:50 / / rw master:1 - overlay overlay rw\n"
        "2 1 8:1 /volumes/lichen /data rw - ext4 /dev/sda1 rw\n"
        "3 1 8:17 / /mnt/my\\040disk rw - ext4 /dev/sdb1 rw\n"
        "4 1 8:1 /hosts /etc/hosts rw - ext4 /dev/sda1 rw\n"
    )
    monkeypatch.setattr(mounts, "OWN_TABLE", table)
    monkeypatch.setattr(mounts, "SYSTEM_TABLE", table)
    assert is_private_place(Path("/var/tmp"), Path("/data"))
    assert not is_private_place(Path("/mnt/my disk/lichen"), Path("/data"))
    assert not is_private_place(Path("/var/tmp"), Path("/srv/data-without-a-volume"))
    assert mounts.lasting_mount_points() == [Path("/data"), Path("/mnt/my disk")]


def test_folders_that_are_meant_for_lichen_are_suggested_first(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    points = [tmp_path / name for name in ("mnt", "lichen-backups", "disk")]
    for folder in (*points, tmp_path / "disk" / "lichen"):
        folder.mkdir()
    monkeypatch.setattr(mounts, "lasting_mount_points", lambda: points)
    monkeypatch.setattr("lichen.api.shared_paths.UNIT_BACKUP_FOLDER", points[1])
    assert writable_folders(tmp_path / "data")[:3] == [points[2] / "lichen", points[1], points[0]]
