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

from lichen.system.desktop.entry import SCHEME, Entry
from lichen.system.desktop.session import OPEN_FILES

LSREGISTER = (
    "/System/Library/Frameworks/CoreServices.framework/Frameworks/LaunchServices.framework"
    "/Support/lsregister"
)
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
        return (self.path / "Contents" / "Resources" / "lichen.sh").exists()

    def _build(self, bundle: Path) -> None:
        source = bundle.with_suffix(".applescript")
        source.write_text(_SOURCE, "ascii")
        _run("osacompile", "-o", bundle, source)
        resources, info = bundle / "Contents" / "Resources", bundle / "Contents" / "Info.plist"
        self._write_script(resources / "lichen.sh")
        self._write_icon(resources / "lichen.icns")
        values = plistlib.loads(info.read_bytes())
        values.pop("CFBundleIconName", None)  # the standard icon, which would take precedence
        values |= {
            "CFBundleIdentifier": f"local.{self.name}",
            "CFBundleName": self.title,
            "CFBundleIconFile": "lichen.icns",
            "CFBundleURLTypes": [{"CFBundleURLName": SCHEME, "CFBundleURLSchemes": [SCHEME]}],
        }
        info.write_bytes(plistlib.dumps(values))
        _run("codesign", "--force", "--sign", "-", bundle)  # the changes void its signature


def _run(*command: str | Path) -> None:
    ended = subprocess.run(command, capture_output=True, check=False)  # noqa: S603
    if ended.returncode:
        reason = ended.stderr.decode("utf-8", "replace").strip() or ended.returncode
        raise OSError(errno.EIO, f"{command[0]}: {reason}")
