"""The requests and results of paired devices, which are browsers that use this peer from afar.

``commands.py`` and ``pages.py`` send the requests. ``service.py`` answers those named ``lichen.*``.
Those named ``web.*`` need the running web app, whose ``listener/server.py`` answers them.

Devices connect to the *listener*, an HTTPS port of their own, or to a public name with a real
certificate, the *site*. *Pairing* has three steps: ``PairDevice`` makes a code; the device enters
it, and shows a number; ``ConfirmDevice`` with that number lets it in.

``POSITIONAL`` names the members that a caller may give as bare arguments. ``READS = "always"``
marks a method that changes nothing. A ``Hidden`` result stays out of logs and tracebacks.
"""

from collections.abc import Sequence
from typing import Self

import msgspec

from lichen.api.requests import Number, OwnRequest, Record
from lichen.features.https.api import Port, SiteAddress, SiteStatus
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.requests import Json, PathToRead, members_in
from lichen.words import N_


class DeviceRow(Record, frozen=True):
    """A paired device. Times are Unix times."""

    id: str
    name: str
    paired_at: Number
    used_at: Number


class ListenerSettings(Record, frozen=True):
    """The settings of the listener for devices."""

    port: Port = 0
    """0 until one is chosen. It is then kept, since bookmarks contain it."""
    host: str = ""
    """The IP address to listen on. Empty: the interface on which the peer listens."""
    url: str = ""
    """The only origin that devices use. Empty: the computer's ``.local`` name and addresses."""
    certificate: str = ""
    """A PEM file. Empty: Lichen's own certificate."""
    key: str = ""
    """The PEM file with the key of ``certificate``. Empty: the key is in that file."""
    is_proxied: bool = False
    """A reverse proxy provides HTTPS, and the listener speaks plain HTTP on loopback."""


class PairingState(Record, Hidden, frozen=True):
    """The pairing in progress."""

    code: str | None
    """The code to type; null after too many wrong guesses."""
    links: list[str]
    """The link to scan, for each origin."""
    expires_at: Number
    """When the pairing ends, as a Unix time. The first use of the code extends it."""
    name: str | None
    """What the device calls itself. Like ``number``, it is null until one has used the code."""
    number: str | None
    """The digits that the device shows, for the owner to compare and confirm."""
    is_contested: bool
    """A second device has tried the right code, so the first may be somebody else's."""


class ListenerStatus(Record, frozen=True):
    """The state of the listener for devices."""

    listener: ListenerSettings
    is_open: bool
    origins: list[str]
    """The addresses that devices can open, the most lasting first."""
    fingerprint: str | None
    """The SHA-256 of the listener's certificate; null if none is loaded, as behind a proxy."""
    problem: str | None
    """Why the listener cannot be used, in English; null if there is no problem."""
    phrase: Json
    """The problem in a form that can be translated."""
    pairing: PairingState | None
    """Null unless a pairing is in progress."""
    site: SiteStatus = SiteStatus()
    """The public name. While it is open, it is the first of ``origins``."""
    site_address: SiteAddress = SiteAddress()
    """The saved settings of the public name."""


class ListDevices(OwnRequest[list[DeviceRow]]):
    """Return the paired devices."""

    METHOD = "lichen.devices"
    READS = "always"


class RevokeDevice(OwnRequest[DeviceRow]):
    """Revoke a device, which ends its open pages, and return it."""

    METHOD = "lichen.revokeDevice"
    POSITIONAL = ("device",)

    device: str
    """The device's id or name."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Also take a number, since an id can consist of digits."""
        return cls(str(members_in(args, cls.POSITIONAL).get("device")))


class GetListener(OwnRequest[ListenerStatus]):
    """Return the state of the listener, with the pairing in progress."""

    METHOD = "web.deviceStatus"


class SetListener(OwnRequest[ListenerStatus], forbid_unknown_fields=True):
    """Replace all ``ListenerSettings``, unless the new ones do not work."""

    METHOD = "web.deviceListener"

    port: Port = 0
    """0 keeps the port."""
    host: str = ""
    url: str = ""
    certificate: PathToRead = ""
    key: PathToRead = ""
    is_proxied: bool = False

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Refuse unknown members and null, but accept numbers and booleans that come as texts.

        A wrong setting must not silently become its default.
        """
        try:
            return msgspec.convert(members_in(args, ()), cls, strict=False)
        except ValueError as error:
            message = N_("An option is not valid: {reason}.", reason=error)
            raise ApiError("usage", message) from error


class SetDeviceSite(OwnRequest[ListenerStatus]):
    """Give devices a public name with a real certificate, unless that does not work."""

    METHOD = "web.deviceSite"

    address: SiteAddress | None
    """Null removes the name."""


class PairDevice(OwnRequest[ListenerStatus]):
    """Open the listener and make a code. An earlier code stops working."""

    METHOD = "web.pairDevice"


class ConfirmDevice(OwnRequest[DeviceRow | None]):
    """Pair the device that shows a number, and return it."""

    METHOD = "web.confirmDevice"
    POSITIONAL = ("number",)

    number: str | bool
    """``false`` ends the pairing instead, and returns null."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Read anything but ``false`` as the text of a number."""
        number = members_in(args, cls.POSITIONAL).get("number")
        return cls(False if number is False else str(number))
