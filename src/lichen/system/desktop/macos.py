"""The menu entry on macOS: an AppleScript applet in ~/Applications.

macOS passes a link as an Apple event, which a bundle with only a shell script cannot receive.
"""

import errno
import plistlib
import shutil
import subprocess
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import Any
from xml.parsers.expat import ExpatError

from lichen.system.desktop.entry import SCHEME, Entry
from lichen.system.desktop.services import APPLETS_KEY, bundle_id
from lichen.system.desktop.session import OPEN_FILES, write_text

LSREGISTER = (
    "/System/Library/Frameworks/CoreServices.framework/Frameworks/LaunchServices.framework"
    "/Support/lsregister"
)
_USAGE = {
    "NSLocalNetworkUsageDescription": (
        "Lichen exchanges messages with people on this network, and can ask your router for a port."
    )
}
_INFO = "Contents/Info.plist"
_SCRIPT = "Contents/Resources/lichen.sh"
_SOURCE = f"""\
on run
    runLichen("")
end run

on open location theLink
    runLichen(theLink)
end open location

on runLichen(theLink)
    set theFile to (POSIX path of (path to me)) & "/Contents/Resources/lichen.sh"
    set theWords to (quoted form of theFile) & " " & (quoted form of theLink)
    try
        do shell script "ulimit -S -n {OPEN_FILES}; /bin/sh " & theWords
    on error theReason
        display alert "Lichen" message theReason
    end try
end runLichen
"""


class Applet(Entry):
    """An application bundle, compiled and signed by programs that come with macOS."""

    @property
    def path(self) -> Path:
        """Return the path of the bundle."""
        return Path.home() / "Applications" / f"{self.title}.app"

    def install(self) -> None:
        """Write or replace the bundle, and make it open the links."""
        if self.path.exists() and not self._is_ours():
            raise FileExistsError(errno.EEXIST, "another program has this name", str(self.path))
        with tempfile.TemporaryDirectory() as folder:
            bundle = Path(folder, "Lichen.app")
            self._build(bundle)
            self.remove()
            self.path.parent.mkdir(exist_ok=True)
            shutil.move(bundle, self.path)
        with suppress(OSError):  # Finder also registers it
            _run(LSREGISTER, "-f", self.path)

    def remove(self) -> None:
        """Remove the bundle."""
        if self._is_ours():
            with suppress(OSError):
                _run(LSREGISTER, "-u", self.path)
            shutil.rmtree(self.path)

    def _is_ours(self) -> bool:
        return (self.path / _SCRIPT).exists()

    def _build(self, bundle: Path) -> None:
        source = bundle.with_suffix(".applescript")
        source.write_text(_SOURCE, "ascii")
        _run("osacompile", "-o", bundle, source)
        self._write_script(bundle / _SCRIPT)
        self._write_icon(bundle / "Contents" / "Resources" / "lichen.icns")
        values = _read_plist(bundle / _INFO)
        values.pop("CFBundleIconName", None)  # the standard icon, which would take precedence
        values |= {
            "CFBundleIdentifier": bundle_id(self.name),
            "CFBundleName": self.title,
            "CFBundleIconFile": "lichen.icns",
            "CFBundleURLTypes": [{"CFBundleURLName": SCHEME, "CFBundleURLSchemes": [SCHEME]}],
        }
        _sign(bundle, values | _USAGE)


def update_applet(path: Path) -> None:
    """Declare the use of the local network in our applet, unless it does. Raises OSError."""
    values = _read_plist(path / _INFO)
    if _USAGE.keys() <= values.keys() or not (path / _SCRIPT).exists():
        return
    with tempfile.TemporaryDirectory(prefix=".", dir=path.parent) as folder:
        bundle = shutil.copytree(path, Path(folder, path.name), symlinks=True)
        _sign(bundle, values | _USAGE)
        path.rename(Path(folder, "old"))
        bundle.rename(path)
    _run(LSREGISTER, "-f", path)


def update_agent(path: Path) -> None:
    """Name the applet in a launch agent, unless that names one. Raises OSError."""
    values = _read_plist(path)
    if APPLETS_KEY not in values:
        write_text(path, plistlib.dumps(values | {APPLETS_KEY: [bundle_id(path.stem)]}).decode())


def _read_plist(path: Path) -> dict[str, Any]:
    try:
        return dict(plistlib.loads(path.read_bytes()))
    except (ValueError, TypeError, ExpatError) as error:
        raise OSError(errno.EINVAL, "not a property list", str(path)) from error


def _sign(bundle: Path, values: dict[str, Any]) -> None:
    """Write the properties of a bundle, which voids its signature, and sign it again."""
    (bundle / _INFO).write_bytes(plistlib.dumps(values))
    _run("codesign", "--force", "--sign", "-", bundle)


def _run(*command: str | Path) -> None:
    ended = subprocess.run(command, capture_output=True, check=False)  # noqa: S603
    if ended.returncode:
        reason = ended.stderr.decode("utf-8", "replace").strip() or ended.returncode
        raise OSError(errno.EIO, f"{command[0]}: {reason}")
