"""Runs a command as Android would in Termux. Needs root, and a network namespace around it.

    python sandbox.py FLAVOUR FOLDER COMMAND...

FLAVOUR is ``termux`` for Termux's own Python, or ``container`` for one of proot-distro. FOLDER is
the phone's storage, see ``Storage``. The command gets a root folder of its own, and no
capabilities, so it cannot read a file whose mode forbids that.

The kernel does the denying, so that no library can get around it: ``/proc/net``, ``/proc/stat`` and
similar files, netlink, hard links, and ioctls that apps may not use. Only a container has ``/tmp``.
``launcher.py`` adds what Python and proot do differently. Not imitated are Bionic, ARM, f2fs,
SELinux itself, the power saving, and the killing of processes.
"""

import ctypes
import errno
import os
import socket
import struct
import sys
from pathlib import Path
from typing import NamedTuple

TERMUX = Path("/data/data/com.termux/files")
ZONE = "Pacific/Auckland"
REPOSITORY = Path(__file__).resolve().parents[3]
READ_ONLY_FOLDERS = ("bin", "etc", "lib", "lib64", "sbin", "usr")
"""The command is still the owner of the machine's files, and must not change them."""
DENIED_IN_PROC = ("filesystems", "loadavg", "stat", "uptime", "version", "vmstat", "1/mountinfo")
DENIED_IOCTLS = {"FS_IOC_GETVERSION": 0x8008_7601, "SIOCETHTOOL": 0x8946, "SIOCGIFHWADDR": 0x8927}
CALL_NUMBERS = {
    "x86_64": {"link": 86, "linkat": 265, "ioctl": 16, "socket": 41},
    "aarch64": {"link": 37, "linkat": 37, "ioctl": 29, "socket": 198},
}

MS_RDONLY = 0x1
MS_REMOUNT = 0x20
MS_BIND = 0x1000
MS_REC = 0x4000
MS_PRIVATE = 0x4_0000
PR_SET_SECCOMP = 22
PR_CAPBSET_DROP = 24
SECCOMP_MODE_FILTER = 2

libc = ctypes.CDLL(None, use_errno=True)


class Storage(NamedTuple):
    """The files of an imitated phone, as seen from outside."""

    folder: Path

    @property
    def termux(self) -> Path:
        """What uninstalling Termux deletes. It holds the container too."""
        return self.folder / "termux"

    @property
    def shared(self) -> Path:
        """The shared storage. If it does not exist, Termux has no permission to use it."""
        return self.folder / "sdcard"

    @property
    def opened(self) -> Path:
        """Has the address that was last given to the browser."""
        return self.termux / "home" / "opened"


def check(result: int) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def mount(source: object, target: object, flags: int, kind: bytes | None = None) -> None:
    paths = (os.fsencode(str(path)) for path in (source, target))
    check(libc.mount(*paths, kind, ctypes.c_ulong(flags), None))


def mount_over_link(source: Path, link: Path) -> None:
    """Hide a symbolic link behind another one. ``mount`` would follow both."""
    open_tree = 428
    move_mount = 429
    at_cwd = -100
    clone_without_following = 0x101
    from_descriptor = 0x4
    tree = check(libc.syscall(open_tree, at_cwd, bytes(source), clone_without_following))
    check(libc.syscall(move_mount, tree, b"", at_cwd, bytes(link), from_descriptor))


def install_termux(storage: Storage) -> None:
    """Create Termux's folders and programs, unless they are there."""
    for name in ("home", "usr/bin", "usr/tmp", "container/root", "container/tmp"):
        (storage.termux / name).mkdir(mode=0o700, parents=True, exist_ok=True)
    opened = TERMUX / "home" / "opened"
    scripts = {
        "termux-open-url": f'echo "$1" > {opened}.new && mv {opened}.new {opened}',
        "getprop": f'[ "$1" = persist.sys.timezone ] && echo {ZONE}',
        "lichen": f'exec {sys.executable} -P {Path(__file__).with_name("launcher.py")} "$@"',
    }
    for name, line in scripts.items():
        program = storage.termux / "usr/bin" / name
        if not program.exists():
            program.write_text(f"#!/bin/sh\n{line}\n")
            program.chmod(0o700)


def enter_root(storage: Storage, *, is_container: bool) -> None:
    """Build the phone's root folder in mounts that only this process has, and change to it."""
    root = storage.folder / "root"
    (root / "unreadable").mkdir(parents=True, exist_ok=True)
    os.unshare(os.CLONE_NEWNS)
    mount("none", "/", MS_REC | MS_PRIVATE)
    mount(root, root, MS_BIND)

    sources = {Path("/", name): Path("/", name) for name in ("dev", "proc", *READ_ONLY_FOLDERS)}
    sources[TERMUX] = storage.termux
    sources[Path("/sdcard")] = storage.shared
    if is_container:
        sources[Path("/root")] = storage.termux / "container/root"
        sources[Path("/tmp")] = storage.termux / "container/tmp"
    # These come last, because they may lie below /root or /tmp.
    pythons = (sys.prefix, sys.base_prefix, os.path.realpath(sys.base_prefix))
    for folder in (*pythons, REPOSITORY, os.environ.get("TESTS_REUSED")):
        if folder:
            sources[Path(folder)] = Path(folder)
    for path, source in sources.items():
        if source.exists():
            target = root / path.relative_to("/")
            target.mkdir(parents=True, exist_ok=True)
            mount(source, target, MS_BIND | MS_REC)
            if path.parent == Path("/") and path.name in READ_ONLY_FOLDERS:
                mount("none", target, MS_REMOUNT | MS_BIND | MS_RDONLY)

    deny_in_proc(root)
    mount("none", root, MS_REMOUNT | MS_BIND | MS_RDONLY)
    os.chroot(root)


def deny_in_proc(root: Path) -> None:
    unreadable = root / "unreadable"
    mount("none", unreadable, 0, b"tmpfs")
    for table in Path("/proc/self/net").iterdir():
        (unreadable / table.name).touch(mode=0)
    (unreadable / "link").symlink_to("/unreadable")
    mount_over_link(unreadable / "link", root / "proc/net")
    for name in DENIED_IN_PROC:
        mount(unreadable / "dev", root / "proc" / name, MS_BIND)


def deny_calls() -> None:
    """Install a seccomp filter under which some system calls fail with EACCES."""
    numbers = CALL_NUMBERS[os.uname().machine]
    # The offsets of fields in ``struct seccomp_data``.
    call = 0
    first_argument = 16
    second_argument = 24
    denials = [
        {call: numbers["link"]},
        {call: numbers["linkat"]},
        {call: numbers["socket"], first_argument: socket.AF_NETLINK},
        *({call: numbers["ioctl"], second_argument: code} for code in DENIED_IOCTLS.values()),
    ]
    instruction = struct.Struct("HBBI").pack
    load = 0x20
    jump_if_equal = 0x15
    answer = 0x06
    program = []
    for fields in denials:
        for index, (offset, value) in enumerate(fields.items()):
            to_next_denial = 2 * (len(fields) - index) - 1
            program.append(instruction(load, 0, 0, offset))
            program.append(instruction(jump_if_equal, 0, to_next_denial, value))
        program.append(instruction(answer, 0, 0, 0x5_0000 | errno.EACCES))  # SECCOMP_RET_ERRNO
    program.append(instruction(answer, 0, 0, 0x7FFF_0000))  # SECCOMP_RET_ALLOW
    code = ctypes.create_string_buffer(b"".join(program))
    header = struct.pack("HP", len(program), ctypes.addressof(code))
    check(libc.prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, header, 0, 0))


def drop_capabilities() -> None:
    """Let the next program have none. It stays user 0, so that it can read the source tree."""
    last = int(Path("/proc/sys/kernel/cap_last_cap").read_text("ascii"))
    for capability in range(last + 1):
        check(libc.prctl(PR_CAPBSET_DROP, capability, 0, 0, 0))


def main(flavour: str, folder: str, *command: str) -> None:
    is_container = flavour == "container"
    storage = Storage(Path(folder))
    install_termux(storage)
    enter_root(storage, is_container=is_container)
    deny_calls()
    drop_capabilities()
    home = Path("/root") if is_container else TERMUX / "home"
    os.chdir(home)
    os.umask(0o077)
    environment = {
        name: value
        for name, value in os.environ.items()
        if name == "PYTHONPATH" or name.startswith("TESTS_")
    }
    environment |= {
        "ANDROID_ROOT": "/system",
        "HOME": str(home),
        "LANG": "C.UTF-8",
        "PATH": f"{TERMUX}/usr/bin:/usr/bin:/bin",
    }
    if is_container:
        environment["container"] = "proot-distro"
    else:
        environment["TMPDIR"] = f"{TERMUX}/usr/tmp"
    os.execvpe(command[0], command, environment)


if __name__ == "__main__":
    main(*sys.argv[1:])
