"""A Windows Python under Wine, in ``build/windows``, with Lichen's wheel installed.

    python tests/windows/wine.py --install                 # prepare it, and install the wheel
    python tests/windows/wine.py -m lichen --help          # run it with the source of this checkout
    python tests/windows/wine.py --wheel -m lichen --help  # run it with the installed wheel

Wine and MinGW are Debian's, Python is conda-forge's for win-64, and the libraries are the wheels
for win_amd64 in the locked versions.
"""

import hashlib
import os
import re
import select
import shutil
import subprocess
import sys
from pathlib import Path, PureWindowsPath

sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))

import debian

PROJECT = Path(__file__).resolve().parents[2]
FOLDER = (PROJECT / "build" / "windows").resolve()
PYTHON = FOLDER / "python" / "python.exe"
LICHEN = PYTHON.parent / "Scripts" / "lichen.exe"
DRIVE_C = FOLDER / "prefix" / "drive_c"
STARTUP = PROJECT / "tests" / "support" / "startup"
COMPILER = "x86_64-w64-mingw32-gcc"
PACKAGES = ("wine", "wine64", "gcc-mingw-w64-x86-64-win32")

# Rust's libraries, nh3 among them, get random numbers from a DLL that Wine 8 lacks.
RANDOM_NUMBERS = """
#include <windows.h>
BOOLEAN NTAPI SystemFunction036(PVOID, ULONG);
__declspec(dllexport) BOOL WINAPI ProcessPrng(PBYTE data, SIZE_T size) {
    return SystemFunction036(data, (ULONG)size);
}
"""
# Newer Pythons ask WMI for the name of the system, which crashes Wine 8.
WITHOUT_WMI = "import sys; sys.modules['_wmi'] = None\n"
# Wine 8 lacks this function. Without it, shutil copies a file by reading and writing.
WITHOUT_COPY_FILE_2 = "import _winapi; vars(_winapi).pop('CopyFile2', None)\n"
# On a busy machine, Wine 8 now and then fails to wake an event loop whose operation has completed,
# also in a program that uses only asyncio. The loop finds the result when it asks again.
SHORT_WAITS = (
    "import _overlapped; _overlapped.GetQueuedCompletionStatus = "
    "lambda port, ms, wait=_overlapped.GetQueuedCompletionStatus: wait(port, min(ms, 100))\n"
)
# The peer learns of a log-off through a window. Wine's usual driver makes none without a screen.
WINDOWS_WITHOUT_SCREEN = (r"HKCU\Software\Wine\Drivers", "/v", "Graphics", "/d", "null")


def environment(**more: str) -> dict[str, str]:
    """Return the variables for a program under Wine."""
    own = {key: value for key, value in os.environ.items() if not key.startswith("PYTHON")}
    wine = {"WINEPREFIX": str(FOLDER / "prefix"), "WINEDEBUG": "-all", "LC_ALL": "C.UTF-8"}
    wine["PYTHONPYCACHEPREFIX"] = "C:\\bytecode"  # that of Linux has other file names in it
    return own | wine | {"WINEDLLOVERRIDES": "winemenubuilder.exe,mscoree,mshtml="} | more


def windows_path(path: Path) -> str:
    """Return how a program under Wine names a file of this machine."""
    path = path.resolve()
    drive, root = ("C:", DRIVE_C) if path.is_relative_to(DRIVE_C) else ("Z:", path.anchor)
    return str(PureWindowsPath(drive, "/", path.relative_to(root)))


def run(*command: object, **variables: str) -> int:
    """Run a program under Wine, and return its exit code."""
    # Python does not start if a standard stream is a file that Wine cannot describe.
    with subprocess.Popen(
        ["wine", *map(str, command)],
        env=environment(**variables),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        umask=0o077,  # Wine derives the permissions of a new file from it, not from its folder
    ) as process:
        process.stdin.close()
        # Not to the end of the pipe: a peer that a failed test has left behind keeps it open.
        while True:
            if select.select([process.stdout], [], [], 1)[0]:
                if not (data := os.read(process.stdout.fileno(), 65536)):
                    break
                sys.stdout.buffer.write(data)
                sys.stdout.flush()
            elif process.poll() is not None:
                break
    return process.returncode


def prepare() -> None:
    """Install Wine, Python and the fixes for Wine 8, unless they are there."""
    if not (shutil.which("wine") and shutil.which(COMPILER)):
        if not debian.may_change_system():
            sys.exit(f"Install Wine and MinGW. {debian.how_to_install(*PACKAGES)}")
        debian.install(*PACKAGES)
    if (FOLDER / "ready").exists():
        return
    if not shutil.which("micromamba"):
        sys.exit("Install micromamba: it fetches the Python for Windows from conda-forge.")
    shutil.rmtree(FOLDER, ignore_errors=True)
    FOLDER.mkdir(parents=True)
    _call(
        "micromamba",
        "create",
        "--yes",
        "--quiet",
        "--always-copy",
        "--prefix",
        PYTHON.parent,
        "--platform",
        "win-64",
        "--channel",
        "conda-forge",
        "python=3.14",
    )
    shutil.rmtree(PYTHON.parent / "lib", ignore_errors=True)  # Windows would take it for Lib
    _call("wine", "winecfg", "-v", "win10")
    library = DRIVE_C / "windows/system32/bcryptprimitives.dll"
    _call(COMPILER, "-shared", "-xc", "-", "-o", library, "-ladvapi32", text=RANDOM_NUMBERS)
    (PYTHON.parent / "Lib/site-packages/without_wmi.pth").write_text(WITHOUT_WMI)
    (PYTHON.parent / "Lib/site-packages/without_copy_file_2.pth").write_text(WITHOUT_COPY_FILE_2)
    (PYTHON.parent / "Lib/site-packages/short_waits.pth").write_text(SHORT_WAITS)
    if run(PYTHON, "-m", "ensurepip"):
        sys.exit("Python does not run under Wine.")
    (FOLDER / "ready").touch()


def install() -> None:
    """Build the wheel; if it has changed, install it and what the tests need with Windows' pip."""
    for old in FOLDER.glob("*.whl"):
        old.unlink()
    build = ("wheel", "--quiet", "--no-deps", "--no-build-isolation", "--wheel-dir", FOLDER)
    _call(sys.executable, "-m", "pip", *build, PROJECT)
    built = next(FOLDER.glob("*.whl"))
    pins = FOLDER / "pins.txt"
    installed = FOLDER / "installed"
    locked = re.findall(r"(?m)^\S+==[^\\\n]+", (PROJECT / "requirements/dev.lock").read_text())
    pins.write_text("\n".join(locked))
    digest = hashlib.sha256(built.read_bytes() + pins.read_bytes()).hexdigest()
    if installed.exists() and installed.read_text() == digest:
        return
    installed.unlink(missing_ok=True)
    run("reg", "add", *WINDOWS_WITHOUT_SCREEN, "/f")
    wheel = windows_path(built)
    pip = (PYTHON, "-m", "pip", "install", "--quiet", "--no-compile", "--no-warn-script-location")
    for arguments in (
        ("--only-binary", ":all:", "--constraint", windows_path(pins), f"{wheel}[test]"),
        ("--no-deps", "--force-reinstall", wheel),
    ):
        if run(*pip, *arguments):
            sys.exit("The wheel cannot be installed under Wine.")
    installed.write_text(digest)


def _call(*command: object, text: str = "") -> None:
    variables = environment() if command[0] == "wine" else None
    subprocess.run([*map(str, command)], input=text, text=True, env=variables, check=True)


if __name__ == "__main__":
    prepare()
    if sys.argv[1:] == ["--install"]:
        install()
    elif sys.argv[1:2] == ["--wheel"]:
        sys.exit(run(PYTHON, *sys.argv[2:]))
    else:
        sys.exit(run(PYTHON, *sys.argv[1:], PYTHONPATH=windows_path(PROJECT / "src")))
