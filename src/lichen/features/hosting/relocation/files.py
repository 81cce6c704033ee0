"""The sessions and the files of the sites, which only a move takes along. Everything blocks.

An ordinary backup of a host has no sessions, so its restore signs every browser out. The last
backup before a move to another computer has them, so that browsers stay signed in.
``departure.py`` reads the files on the old computer, and ``arrival.py`` writes them on the new one.

A *site* is an HTTPS server with its settings and certificates. There are two: that of the hosted
members, and that of the owner's paired devices. A session is a file in a folder ``devices``, where
a second file can hold its subscription to notifications.
"""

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

_SITE_FOLDERS = (f"{FOLDER}/site", "devices/site")
_SESSION_FOLDERS = (f"{FOLDER}/members/*/devices", "devices")
_PATTERNS = (
    *(f"{folder}/**/*" for folder in _SITE_FOLDERS),
    *(
        f"{folder}/*{suffix}"
        for folder in _SESSION_FOLDERS
        for suffix in (SUFFIX, SUBSCRIPTION_SUFFIX)
    ),
)
"""The files to take along.

The listener for devices on the local network is not among them, since it stays behind with the
computer's address.
"""
_REACHED = f"{FOLDER}/site/{REACHED_FILE}"
"""The file which says that a visitor has reached the public address.

It stays behind, since the new computer may lack the proxy or the forwarded port. The host is then
warned until somebody gets through.
"""
_CERTIFICATE_FIELDS = ("certificate", "key")
"""The settings with the paths of a certificate and key that the owner has supplied."""


def read_files(directory: Path) -> dict[str, SavedFile]:
    """Return the files to take along, by their path in a data folder. Raises ``OSError``."""
    files = (file for pattern in _PATTERNS for file in directory.glob(pattern) if file.is_file())
    return {
        file.relative_to(directory).as_posix(): SavedFile(file.read_bytes(), file.stat().st_mtime)
        for file in files
        if file != directory / _REACHED
    }


def read_certificates(files: dict[str, SavedFile]) -> dict[str, bytes]:
    """Return the certificates and keys that the settings of the sites name, by their path.

    They can lie outside the data folder. Unreadable ones are left out.
    """
    contents = {}
    for file in files.values():
        _settings, address = _parse_site(file.data)
        for path in map(address.get, _CERTIFICATE_FIELDS):
            if path and isinstance(path, str):
                with suppress(OSError):
                    contents[path] = Path(path).read_bytes()
    return contents


class FilesRestore:
    """Writes the files of a move into the directory ``to``.

    That is or becomes the data folder ``home``, so paths within the settings name ``home``.
    """

    def __init__(self, move: SavedMove, home: Path, to: Path) -> None:
        self.certificates: set[str] = set()
        """The paths of the certificates that were copied into the data folder, for the report."""
        self.interfaces: set[str] = set()
        """The IP addresses to listen on that were removed from the settings, for the report."""
        self._move = move
        self._home = home
        self._to = to

    def run(self) -> None:
        """Write the files, with settings that work on this computer. Raises ``OSError``."""
        for name, file in self._move.files.items():
            path = self._to / name
            if name.startswith(f"{FOLDER}/members/") and not path.parents[1].is_dir():
                continue  # that member was not restored
            make_folder(path.parent)
            write_file(path, self._adapt_settings(Path(name), file.data))
            # The time of a session's file is that of its last use.
            os.utime(path, (file.changed_s, file.changed_s))

    def _adapt_settings(self, name: Path, data: bytes) -> bytes:
        """Return a site's settings as they work on this computer, and any other file unchanged.

        An IP address that this computer lacks is dropped, so that the site listens where the peer
        does. If the owner's certificate or key is missing here, the move's copies are written
        beside the settings.
        """
        settings, address = _parse_site(data)
        changes: dict[str, JsonValue] = {}
        interface = address.get("interface")
        if interface and isinstance(interface, str) and _is_foreign(interface):
            self.interfaces.add(interface)
            changes["interface"] = ""
        paths = {field: str(address[field]) for field in _CERTIFICATE_FIELDS if address.get(field)}
        has_copies = all(path in self._move.certificates for path in paths.values())
        if has_copies and not all(os.access(path, os.R_OK) for path in paths.values()):
            for field, path in paths.items():
                copy = name.with_name(f"{name.stem}-{field}.pem")
                write_file(self._to / copy, self._move.certificates[path])
                changes[field] = str(self._home / copy)
            self.certificates.add(str(changes["certificate"]))
        if not changes:
            return data
        return encode_setting({**settings, "address": {**address, **changes}}).encode()


def _parse_site(data: bytes) -> tuple[dict[str, JsonValue], dict[str, JsonValue]]:
    """Return the settings of a site and the address within them; both empty for another file."""
    with suppress(ValueError):
        settings = parse_setting(data.decode())
        if isinstance(settings, dict) and isinstance(address := settings.get("address"), dict):
            return settings, address
    return {}, {}


def _is_foreign(interface: str) -> bool:
    """Return whether an IP address is known not to be one of this computer's."""
    try:
        with socket.socket(socket.AF_INET6 if ":" in interface else socket.AF_INET) as probe:
            probe.bind((interface, 0))
    except OSError as error:
        return error.errno in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT)
    return False
