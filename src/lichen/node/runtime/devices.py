"""The paired devices: browsers elsewhere that may use the web app.

A device proves itself with a secret. Each is a file named after the digest of that secret, so the
folder does not reveal it, and the file's time is that of its last use. A device's id is the start
of the digest. A second file may hold its subscription to push notifications. The sessions of a
hosted member are stored in the same way.

They are not in local.db, so restoring a backup cannot bring back a revoked device, and revoking one
works on a full disk.
"""

import hashlib
import hmac
import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import msgspec

from lichen.node.errors import ApiError, cannot_write
from lichen.system.files import flush_folder, make_folder, remove_file, write_file
from lichen.words import N_

SUFFIX = ".device"
SUBSCRIPTION_SUFFIX = ".push"
ID_CHARACTERS = 8
USE_S = 60.0
"""The resolution of the time of last use, so that most requests write nothing."""


class Device(msgspec.Struct, frozen=True):
    """A paired device. The times are in seconds since 1970."""

    id: str
    name: str
    paired_at: float
    used_at: float


class _Stored(msgspec.Struct, frozen=True):
    """The content of a device's file."""

    name: str
    paired_s: float


class Devices:
    """The folder with the paired devices. Their HTTPS listener keeps its files there too."""

    __slots__ = ("folder", "on_revoke")

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.on_revoke: Callable[[], None] = lambda: None
        """Called after each revocation, even a failed one, which may have removed the file."""

    def all(self) -> list[Device]:
        """Return the devices in the order of pairing."""
        devices = filter(None, map(_read, self.folder.glob(f"*{SUFFIX}")))
        return sorted(devices, key=lambda device: device.paired_at)

    def find(self, secret: str, now_s: float) -> Device | None:
        """Return the device that has a secret, and note that it is in use. None if none has it."""
        file = self._file_of(secret)
        device = _read(file)
        # The difference is negative if the clock was set back.
        if device is not None and abs(now_s - device.used_at) >= USE_S:
            with suppress(OSError):  # the device may be used even if its time cannot be written
                os.utime(file, (now_s, now_s))
        return device

    def add(self, secret: str, name: str, now_s: float) -> Device:
        """Pair a device, durably. Raises ApiError."""
        file = self._file_of(secret)
        self.save(file, msgspec.json.encode(_Stored(name, now_s)))
        return Device(file.name[:ID_CHARACTERS], name, now_s, now_s)

    def revoke(self, device: Device) -> None:
        """Revoke a device, durably. Raises ApiError."""
        try:
            for file in self.folder.glob(f"{device.id}*{SUFFIX}"):
                remove_file(file)
            remove_file(self._subscription_of(device.id))
            flush_folder(self.folder)
        except OSError as error:
            raise cannot_write(self.folder, error) from error
        finally:
            self.on_revoke()

    def id_of(self, secret: str) -> str:
        """Return the id that a device with this secret has, whether or not it is paired."""
        return self._file_of(secret).name[:ID_CHARACTERS]

    def derive_secret(self, device_id: str, purpose: str) -> str:
        """Return a secret that belongs to one device and one purpose, or "" if it is not paired.

        Its key is the whole digest, of which the id shows only the start. So it cannot be computed
        from the id, and cannot be verified after a revocation.
        """
        for file in self.folder.glob(f"*{SUFFIX}"):
            if file.name[:ID_CHARACTERS] == device_id:
                return hmac.digest(file.stem.encode(), purpose.encode(), "sha256").hex()
        return ""

    def subscriptions(self) -> dict[str, bytes]:
        """Return the subscriptions of the paired devices, by id."""
        subscriptions = {}
        for device_id in self._ids():
            with suppress(OSError):  # a device without a subscription has no such file
                subscriptions[device_id] = self._subscription_of(device_id).read_bytes()
        return subscriptions

    def set_subscription(self, device_id: str, data: bytes | None) -> None:
        """Replace a device's subscription, or delete it with None. Raises ApiError.

        It does nothing for a device that is not paired.
        """
        if device_id not in self._ids():
            return
        try:
            if data is None:
                remove_file(self._subscription_of(device_id))
                flush_folder(self.folder)
            else:
                write_file(self._subscription_of(device_id), data)
        except OSError as error:
            raise cannot_write(self.folder, error) from error

    def named(self, text: str) -> Device:
        """Return the device with an id or, failing that, a name in any case. Raises ApiError."""
        devices = self.all()
        wanted = text.strip().casefold()
        matches = [device for device in devices if device.id == wanted]
        matches = matches or [device for device in devices if device.name.casefold() == wanted]
        hint = N_("See: lichen devices list")
        if not matches:
            raise ApiError("not-found", N_("No such device is paired."), hint)
        if len(matches) > 1:
            raise ApiError("usage", N_("Several devices have this name. Give the id."), hint)
        return matches[0]

    def save(self, file: Path, data: bytes) -> None:
        """Replace a file of the folder in one step. Only its owner can read it. Raises ApiError."""
        try:
            make_folder(self.folder)
            write_file(file, data)
        except OSError as error:
            raise cannot_write(self.folder, error) from error

    def _ids(self) -> list[str]:
        return [file.name[:ID_CHARACTERS] for file in self.folder.glob(f"*{SUFFIX}")]

    def _subscription_of(self, device_id: str) -> Path:
        return self.folder / f"{device_id}{SUBSCRIPTION_SUFFIX}"

    def _file_of(self, secret: str) -> Path:
        digest = hashlib.sha256(secret.encode("utf-8", "replace")).hexdigest()
        return self.folder / f"{digest}{SUFFIX}"


def _read(file: Path) -> Device | None:
    """Return the device in a file; None if the file is missing or damaged."""
    try:
        stored = msgspec.json.decode(file.read_bytes(), type=_Stored)
        return Device(file.name[:ID_CHARACTERS], stored.name, stored.paired_s, file.stat().st_mtime)
    except OSError, ValueError:
        return None
