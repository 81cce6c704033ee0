"""The files of the menu entries of all systems. Scripts take the place of Apple's programs."""

import errno
import os
import plistlib
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from PIL import Image

from lichen.node.runtime import autostart
from lichen.node.runtime.autostart import LOGO
from lichen.system import files, local_network
from lichen.system.desktop import macos, services, windows, xdg

pytestmark = [pytest.mark.slow, pytest.mark.unix("shell scripts, and quotes in file names")]

ODD = 'Zoë\'s "50%u" $HOME `id` a\\b'
ECHO = (sys.executable, "-c", "import os, sys; print(ascii([os.getenv('LANG'), *sys.argv[1:]]))")
OSACOMPILE = """#!/bin/sh
mkdir -p "$2/Contents/Resources" && cp "$3" "$2/Contents/Resources/main.scpt"
echo '<plist><dict><key>CFBundleExecutable</key><string>applet</string>
<key>CFBundleIconName</key><string>applet</string></dict></plist>' > "$2/Contents/Info.plist"
"""


@pytest.fixture
def user(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    for name in [name for name in os.environ if name.startswith("XDG_")]:
        monkeypatch.delenv(name)
    (tmp_path / ODD).mkdir()
    monkeypatch.setenv("HOME", str(tmp_path / ODD))
    return tmp_path / ODD


def entry_of(kind: Any, name: str = "lichen") -> Any:
    return kind(name, "Lichen", (*ECHO, ODD), {"LANG": ODD, "ssb_a-b": "no name in sh"}, LOGO)


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()


def test_the_desktop_file_follows_the_specification(user: Path) -> None:
    entry = entry_of(xdg.DesktopFile)
    entry.install()
    lines = entry.path.read_text().splitlines()
    script = (
        r"/Zoë" r"'s" r' \\"50%%u\\" \\$HOME \\`id\\` a\\\\b/.local/share/lichen-desktop/lichen.sh'
    )
    assert f'Exec=/bin/sh "{user.parent}{script}" %u' in lines
    assert "MimeType=x-scheme-handler/ssb;" in lines
    (icon,) = (line[5:].replace("\\\\", "\\") for line in lines if line.startswith("Icon="))
    with Image.open(icon) as picture:
        assert (picture.size, picture.getpixel((0, 0))[3]) == ((512, 512), 0)
    called = output_of("/bin/sh", Path(icon).with_suffix(".sh"), "-x; y")
    assert called == ascii([ODD, ODD, "--", "-x; y"])


def test_links_return_to_the_program_that_had_them(user: Path) -> None:
    before = (
        "[Added Associations]\nx-scheme-handler/ssb=added.desktop;\n\n"
        "[Default Applications]\nx-scheme-handler/ssb=manyverse.desktop;\ntext/html=web.desktop\n"
    )
    (user / ".config").mkdir()
    (user / "dotfile").write_text(before)
    (user / ".config" / "mimeapps.list").symlink_to(user / "dotfile")
    first, second = (entry_of(xdg.DesktopFile, name) for name in ("lichen", "lichen-2"))
    for entry in (first, second, first):
        entry.install()
    assert (
        "ssb=lichen.desktop;lichen-2.desktop;manyverse.desktop;" in (user / "dotfile").read_text()
    )
    first.remove()
    second.remove()
    assert (user / "dotfile").read_text() == before


def test_a_full_disk_leaves_the_programs_for_links_as_they_were(
    user: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(_descriptor: int) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    real = user / "dotfiles"
    link = user / ".config" / "mimeapps.list"
    real.write_text("[Default Applications]\ntext/html=browser.desktop;\n")
    link.parent.mkdir()
    link.symlink_to(real)
    entry = entry_of(xdg.DesktopFile)
    entry.install()
    installed = real.read_text()
    assert link.is_symlink()
    assert "lichen.desktop" in installed
    monkeypatch.setattr(files, "flush", fail)
    with pytest.raises(OSError, match="mimeapps"):
        entry.remove()
    assert real.read_text() == installed


@pytest.fixture
def mac_tools(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    signer = '#!/bin/sh\ncp "$4/Contents/Info.plist" "$4/signed"\n'
    for name, text in {"osacompile": OSACOMPILE, "codesign": signer}.items():
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o700)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.defpath}")


@pytest.mark.usefixtures("mac_tools", "user")
def test_a_start_declares_the_local_network_in_what_is_installed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    entry = entry_of(macos.Applet)
    unit = services.launchd(services.Job("lichen", (), (), {}, ()), 1)
    monkeypatch.setattr(local_network, "NEEDS_PERMISSION", True)
    monkeypatch.setattr(autostart, "entry_for", lambda _directory: entry)
    monkeypatch.setattr(autostart, "unit_for", lambda _directory: unit)
    autostart.declare_local_network(tmp_path)
    assert (entry.path.exists(), unit.path.exists()) == (False, False)

    entry.install()
    unit.write()
    info = entry.path / "Contents" / "Info.plist"
    new = {path: plistlib.loads(path.read_bytes()) for path in (info, unit.path)}
    old = {path: dict(values) for path, values in new.items()}
    assert old[info].pop("NSLocalNetworkUsageDescription")
    assert old[unit.path].pop("AssociatedBundleIdentifiers") == [new[info]["CFBundleIdentifier"]]
    for path, values in old.items():
        path.write_bytes(plistlib.dumps(values))
    (entry.path / "signed").unlink()
    autostart.declare_local_network(tmp_path)
    assert {path: plistlib.loads(path.read_bytes()) for path in new} == new
    assert (entry.path / "signed").read_bytes() == info.read_bytes()

    info.write_bytes(plistlib.dumps(old[info]))
    unit.path.write_text("<plist><dict>")
    (tmp_path / "codesign").write_text("#!/bin/sh\nexit 1\n")
    autostart.declare_local_network(tmp_path)
    assert plistlib.loads(info.read_bytes()) == old[info], "its signature stays valid"
    assert list(entry.path.parent.iterdir()) == [entry.path]


@pytest.mark.usefixtures("mac_tools")
def test_the_bundle_of_macos(user: Path, tmp_path: Path) -> None:
    entry = entry_of(macos.Applet)
    entry.install()
    entry.install()
    resources = user / "Applications" / "Lichen.app" / "Contents" / "Resources"
    info = plistlib.loads((entry.path / "signed").read_bytes())
    assert info["CFBundleExecutable"] == "applet"
    assert info["CFBundleURLTypes"][0]["CFBundleURLSchemes"] == ["ssb"]
    assert "CFBundleIconName" not in info
    with Image.open(resources / info["CFBundleIconFile"]) as icon:
        assert icon.format == "ICNS"
    assert "quoted form of theLink" in (resources / "main.scpt").read_text()
    assert output_of("/bin/sh", resources / "lichen.sh", "-x") == ascii([ODD, ODD, "--", "-x"])

    (tmp_path / "codesign").write_text("#!/bin/sh\necho no key >&2; exit 1\n")
    with pytest.raises(OSError, match="codesign: no key"):
        entry.install()
    assert (entry.path / "signed").exists(), "the installed bundle stays"
    entry.remove()
    assert not entry.path.exists()

    (entry.path / "Contents").mkdir(parents=True)
    with pytest.raises(FileExistsError):
        entry.install()
    entry.remove()
    assert entry.path.exists(), "it is another program"


def test_the_shortcut_and_keys_of_windows(user: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    shortcuts = []
    values = {}
    monkeypatch.setattr(windows, "known_folder", lambda _number: user)
    monkeypatch.setattr(windows, "write_shortcut", lambda *arguments: shortcuts.append(arguments))
    monkeypatch.setattr(windows, "write_value", lambda *row: values.update({row[:2]: row[2]}))
    command = (r"C:\Zoë B\pythonw.exe", "--home", "D:\\100%1 a\\")
    windows.Shortcut("lichen", "Lichen", command, {}, LOGO).install()
    ((path, target, icon),) = shortcuts
    assert (path.name, target) == ("Lichen.lnk", command)
    with Image.open(icon) as picture:
        assert {(16, 16), (48, 48), (256, 256)} <= picture.info["sizes"]
    assert values[r"Software\Classes\ssb", "URL Protocol"] == ""
    line = values[r"Software\Classes\ssb\shell\open\command", ""]
    assert line == r'"C:\Zoë B\pythonw.exe" --home "D:\100%%1 a\\" -- "%1"'
