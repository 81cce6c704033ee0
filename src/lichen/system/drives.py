"""File systems and drives: their kinds, how they identify a file, and who else writes to them."""

import os
import re
import sys
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import platformdirs

from lichen.system import android

REMOTE = "remote"
NETWORK_KINDS = frozenset(
    {REMOTE, "9p", "afpfs", "afs", "cifs", "davfs", "nfs", "nfs4", "smb3", "smbfs", "webdav"}
    | {"fuse.gvfsd-fuse", "fuse.rclone", "fuse.sshfs"}
)
DRIVE_FOLDERS = ("/media/", "/run/media/", "/mnt/", "/Volumes/")
"""Where Linux and macOS mount sticks and other added disks."""
MOUNTS = Path("/proc/self/mounts")
_FS_IOC_GETVERSION = 0x8008_7601
_SYNCED_NAMES = {
    "OneDrive": r"onedrive( ?-.+)?",
    "iCloud": r"icloud ?drive|mobile documents",
    "Dropbox": r"dropbox( \(.+\)|-.+)?",
    "Google Drive": r"google ?drive(-.+)?|my drive",
    "Nextcloud": r"nextcloud(-.+)?",
}
_SYNCED_MARKS = {".dropbox.cache": "Dropbox", ".stfolder": "Syncthing"}
"""What a service keeps at the top of its folder, which may have any name."""


class Mount(NamedTuple):
    """A mounted file system. ``kind`` is in lower case, such as ``ext4``."""

    point: Path
    kind: str
    is_writable: bool


def data_folder() -> Path:
    """Return the usual folder for a user's data of Lichen. No system synchronises it."""
    return platformdirs.user_data_path("lichen", appauthor=False)


def folder_for_backups() -> str:
    """Return the folder to suggest for a backup that the owner makes by hand."""
    return str(android.SHARED_STORAGE) if android.IS_ANDROID else "~"


def syncing_service(path: Path) -> str:
    """Return the name of the service that seems to copy a folder to other computers, or ""."""
    real = Path(os.path.realpath(path))
    home = Path(os.path.expanduser("~"))  # noqa: PTH111 (never raises)
    for folder in (real, *real.parents):
        # These never raise, unlike the methods of Path.
        for marker_name, service in _SYNCED_MARKS.items():
            if os.path.lexists(folder / marker_name):
                return service
        for service, pattern in _SYNCED_NAMES.items():
            if folder != home and re.fullmatch(pattern, folder.name.casefold()):
                return service
        in_cloud = home / "Library/Mobile Documents/com~apple~CloudDocs" / folder.name
        if folder in {home / "Desktop", home / "Documents"} and os.path.lexists(in_cloud):
            return "iCloud"
    return ""


def file_system(path: Path) -> str:
    """Return the kind of the file system that holds a path; "" if it is not known."""
    with suppress(OSError):
        if sys.platform == "win32":
            return volume_of(path).kind
        real = path.resolve()
        # The table of mounts has the phone's paths. A container's root is not the phone's root.
        if android.IS_ANDROID and _device_of(real) == _device_of(android.TERMUX_FOLDER):
            real = android.TERMUX_FOLDER
        folders = {real, *real.parents}
        # Of two mounts at one place, the later one is visible.
        around = [mount for mount in reversed(_mounts()) if mount.point in folders]
        if around:
            return max(around, key=lambda mount: len(mount.point.parts)).kind
    return ""


def is_same_disk(path: Path, other: Path) -> bool:
    """Return whether two existing paths would be lost with one disk. Raises ``OSError``."""
    # A phone's shared storage has another device number, but is on the same chip.
    return android.IS_ANDROID or _device_of(path) == _device_of(other)


def is_deleted_with_termux(path: Path) -> bool:
    """Return whether uninstalling Termux deletes what is at a path; False on other systems."""
    if not android.IS_ANDROID:
        return False
    real = Path(os.path.realpath(path))
    # Each disk has a folder for each app, which goes with the app. On a memory card, Termux can
    # write only there.
    if android.TERMUX_PACKAGE in real.parts:
        return True
    disks = (Path(os.path.realpath(android.SHARED_STORAGE)), Path("/storage"))
    return not any(map(real.is_relative_to, disks))


def _device_of(path: Path) -> int:
    return path.stat().st_dev


def find_drives(*, is_writable: bool = False) -> list[Path]:
    """Return where sticks and other added disks are mounted, or only the writable ones. Blocks.

    On Android that is the shared storage, if Termux may use it. Its other mounts are the system's.
    """
    if android.IS_ANDROID:
        may_use = os.access(android.SHARED_STORAGE, os.R_OK | os.W_OK)
        return [android.SHARED_STORAGE] if may_use else []
    try:
        mounts = _mounts()
    except OSError:
        return []
    usable = (mount for mount in mounts if mount.is_writable or not is_writable)
    return sorted({mount.point for mount in usable if _is_added(mount)})


def _is_added(mount: Mount) -> bool:
    if sys.platform == "win32":
        return bool(mount.kind) and mount.point.drive != Path.home().drive
    return mount.kind != "autofs" and str(mount.point).startswith(DRIVE_FOLDERS)


def _mounts() -> list[Mount]:
    if sys.platform in {"linux", "android"}:  # psutil would add a megabyte to every running peer
        rows = (
            [unescape_mount_field(field) for field in line.split(b" ")[1:4]]
            for line in MOUNTS.read_bytes().splitlines()
        )
    else:
        import psutil  # noqa: PLC0415 (slow)

        rows = (
            [partition.mountpoint, partition.fstype, partition.opts]
            for partition in psutil.disk_partitions(True)
        )
    return [
        Mount(Path(point), kind.lower(), not {"ro", "readonly"} & set(options.split(",")))
        for point, kind, options in rows
    ]


def unescape_mount_field(word: bytes) -> str:
    r"""Decode a field of a Linux table of mounts, which writes a space as ``\040``."""
    return os.fsdecode(re.sub(rb"\\([0-3][0-7]{2})", lambda code: bytes([int(code[1], 8)]), word))


def identify(path: Path) -> tuple[int, int, int]:
    """Return a file's inode, the inode's generation and its change time in ns; 0 if unknown.

    Windows reports the time of creation, which programs preserve in copies. Its file ids include a
    generation.
    """
    with path.open("rb") as file:
        status = os.fstat(file.fileno())
        generation = 0
        if sys.platform == "linux":
            import fcntl  # noqa: PLC0415 (not on every system)

            with suppress(OSError):
                answer = fcntl.ioctl(file, _FS_IOC_GETVERSION, bytes(8))
                generation = int.from_bytes(answer[:4], sys.byteorder)
    if sys.platform == "win32":
        return status.st_ino % (1 << 63), 0, 0  # newer Pythons report 128 bits
    return status.st_ino, generation, status.st_ctime_ns


if sys.platform == "win32":
    import win32api
    import win32file

    from lichen.system.windows import os_errors

    class Volume(NamedTuple):
        """The kind of a drive's file system, and the flags of ``GetVolumeInformation``."""

        kind: str
        flags: int

    def volume_of(path: Path) -> Volume:
        """Describe the drive that holds a path."""
        with os_errors(path):
            root = win32file.GetVolumePathName(str(path.resolve()))
            *_, flags, kind = win32api.GetVolumeInformation(root)
            is_remote = win32file.GetDriveType(root) == win32file.DRIVE_REMOTE
        return Volume(REMOTE if is_remote else kind.lower(), flags)


def is_read_only(path: Path) -> bool:
    """Return whether a path is mounted read-only; False on Windows. Raises ``OSError``."""
    if sys.platform == "win32":
        return False
    return bool(os.statvfs(path).f_flag & os.ST_RDONLY)


def has_space(folder: Path, size: int) -> bool:
    """Return whether a folder's disk takes a new file of this size. Raises ``OSError``.

    Only servers ask, which do not run on Windows. There the answer is always True.
    """
    if sys.platform == "win32":
        return True
    disk = os.statvfs(folder)
    lacks_inodes = disk.f_files > 0 and disk.f_favail == 0  # some file systems count none
    return not lacks_inodes and disk.f_bavail * disk.f_frsize >= size
