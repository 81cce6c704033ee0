"""The sessions and the files of the sites, which only a move takes along. Everything blocks."""

import errno
import os
import socket
from contextlib import suppress
from pathlib import Path

from lichen.features.hosting import FOLDER
from lichen.features.hosting.records import REACHED_FILE
from lichen.features.hosting.saved import SavedFile, SavedMove
from lichen.feed.canonical import JsonValue
from lichen.node.runtime.devices import SUBSCRIPTION_SUFFIX, SUFFIX
from lichen.store.setting_text import encode_setting, parse_setting
from lichen.system.files import make_folder, write_file

_SITES = (f"{FOLDER}/site", "devices/site")
_SESSIONS = (f"{FOLDER}/members/*/devices", "devices")
_PATTERNS = (
    *(f"{folder}/**/*" for folder in _SITES),
    *(f"{folder}/*{suffix}" for folder in _SESSIONS for suffix in (SUFFIX, SUBSCRIPTION_SUFFIX)),
)
"""The listener for devices on the local network stays behind, with the computer's address."""
_REACHED = f"{FOLDER}/site/{REACHED_FILE}"
"""It stays behind too: the new computer may lack the proxy or the forwarded port."""
_CERTIFICATE_FIELDS = ("certificate", "key")


def read_files(directory: Path) -> dict[str, SavedFile]:
    """Return the files to take along, by their path in a data folder. Raises ``OSError``."""
    found = (file for pattern in _PATTERNS for file in directory.glob(pattern) if file.is_file())
    return {
        file.relative_to(directory).as_posix(): SavedFile(file.read_bytes(), file.stat().st_mtime)
        for file in found
        if file != directory / _REACHED
    }


def read_certificates(files: dict[str, SavedFile]) -> dict[str, bytes]:
    """Return the readable certificates and keys that the settings of the sites name."""
    found = {}
    for file in files.values():
        address = _parse_site(file.data)[1]
        for path in map(address.get, _CERTIFICATE_FIELDS):
            if path and isinstance(path, str):
                with suppress(OSError):
                    found[path] = Path(path).read_bytes()
    return found


class FilesRestore:
    """Writes the files into the directory ``to``, which is or becomes the data folder ``home``."""

    def __init__(self, move: SavedMove, home: Path, to: Path) -> None:
        self.certificates: set[str] = set()
        """The certificates that were put into the data folder."""
        self.interfaces: set[str] = set()
        """The interfaces that were removed from the settings."""
        self._move = move
        self._home = home
        self._to = to

    def run(self) -> None:
        """Write them, with settings that work on this computer. Raises ``OSError``."""
        for name, file in self._move.files.items():
            path = self._to / name
            if name.startswith(f"{FOLDER}/members/") and not path.parents[1].is_dir():
                continue  # that member was not restored
            make_folder(path.parent)
            write_file(path, self._adapt(Path(name), file.data))
            os.utime(path, (file.changed_s, file.changed_s))

    def _adapt(self, name: Path, data: bytes) -> bytes:
        settings, address = _parse_site(data)
        changes: dict[str, JsonValue] = {}
        interface = address.get("interface")
        if interface and isinstance(interface, str) and _is_foreign(interface):
            self.interfaces.add(interface)
            changes["interface"] = ""
        paths = {field: str(address[field]) for field in _CERTIFICATE_FIELDS if address.get(field)}
        is_saved = all(path in self._move.certificates for path in paths.values())
        if is_saved and not all(os.access(path, os.R_OK) for path in paths.values()):
            for field, path in paths.items():
                copy = name.with_name(f"{name.stem}-{field}.pem")
                write_file(self._to / copy, self._move.certificates[path])
                changes[field] = str(self._home / copy)
            self.certificates.add(str(changes["certificate"]))
        if not changes:
            return data
        return encode_setting({**settings, "address": {**address, **changes}}).encode()


def _parse_site(data: bytes) -> tuple[dict[str, JsonValue], dict[str, JsonValue]]:
    """Return the settings of a site and their address, or two empty objects for another file."""
    with suppress(ValueError):
        settings = parse_setting(data.decode())
        if isinstance(settings, dict) and isinstance(address := settings.get("address"), dict):
            return settings, address
    return {}, {}


def _is_foreign(interface: str) -> bool:
    """Return whether an IP address is not one of this computer's."""
    try:
        with socket.socket(socket.AF_INET6 if ":" in interface else socket.AF_INET) as probe:
            probe.bind((interface, 0))
    except OSError as error:
        return error.errno in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT)
    return False
