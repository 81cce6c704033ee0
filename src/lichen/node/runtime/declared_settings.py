"""The settings that a user chooses, each declared once with its name, type and default.

Flags, ``lichen config``, the Settings pages and the peer all use these declarations. Settings that
only pages need are declared in ``web``. ``lichen --help`` imports this module, so it imports no
peer. ``local.db`` is the database in the data folder that holds this computer's state.
``docs/reference/settings.md`` describes the settings for users.
"""

from collections.abc import Collection
from typing import TYPE_CHECKING, Literal, NamedTuple, cast

from lichen.words import LANGUAGES

if TYPE_CHECKING:
    from lichen.store.local import Local


class Setting[Value](NamedTuple):
    """The declaration of a setting."""

    name: str
    """The name in ``local.db`` or the config file."""
    kind: type
    default: Value
    """None for a setting that is simply unset by default."""
    allowed: Collection[object] | None = None
    """The valid values. None allows every value of the type ``kind``."""

    def is_valid(self, value: object) -> bool:
        """Return whether the setting can have a value."""
        # isinstance() would accept True as a number.
        return type(value) is self.kind and (self.allowed is None or value in self.allowed)

    def is_saved(self, local: "Local") -> bool:
        """Return whether ``local.db`` holds a valid value."""
        return self.is_valid(local.setting(self.name))

    def read(self, local: "Local") -> Value:
        """Return the value in ``local.db``, or the default if that is missing or invalid."""
        value = local.setting(self.name)
        return cast("Value", value) if self.is_valid(value) else self.default


HOPS_MAX = 8
BLOB_LIMIT_MIN = 5
BLOB_LIMIT_MAX = 128
"""In MiB, like the minimum. A whole blob is in memory while it is added, decrypted or shown."""
_PORTS = range(65536)

# Given at each start, by a flag, a variable or the config file.
HOME = Setting("home", str, None)
"""The data folder."""
NETWORK_KEY = Setting("network_key", str, "1KHLiKZvAvjbY1ziZEHMXawbCEIM6qwjCDm3VYRan/s=")
"""Separates one Scuttlebutt network from another. The default is that of the main network."""
HMAC_KEY = Setting("hmac_key", str, None)
"""An additional key for signatures, which some separate networks use."""
PORT = Setting("port", int, 8008, _PORTS)
WS_PORT = Setting("ws_port", int, None, _PORTS)
"""The port for WebSocket connections of peers. Without it, none is opened."""
HOST = Setting("host", str, None)
"""The interface to listen on. Without it, all are used."""
VERIFY = Setting[Literal["chain", "all"]]("verify", str, "chain", ("chain", "all"))
"""``all`` verifies each signature on receipt; ``chain`` leaves most to a background audit."""
BLOB_LIMIT = Setting("blob_limit", int, BLOB_LIMIT_MIN, range(BLOB_LIMIT_MIN, BLOB_LIMIT_MAX + 1))
"""Blobs (files) of this many MiB or more are neither added nor fetched."""
WEB = Setting("web", bool, default=True)
WEB_PORT = Setting("web_port", int, 8990, _PORTS)
"""8989 belongs to the WebSocket transport of Secure Scuttlebutt."""

# Given in the same ways or changed while the peer runs, and saved in local.db.
HOPS = Setting("hops", int, 2, range(HOPS_MAX + 1))
"""Up to how many follows away feeds are replicated."""
LAN = Setting("lan", str, "listen", ("announce", "circles", "listen", "off"))
"""What the peer does on the local network. ``circles`` shows it only to its private circles.

``circles`` is the default of an identity that Lichen 0.6.0 or later has created in its data folder.
Others keep ``listen``, because their owners were promised that the peer stays silent.
"""
PROXY = Setting("proxy", str, "off")
"""The address of a SOCKS5 proxy, ``tor`` or ``off``."""
METERED = Setting("metered", bool, default=False)
"""Dial fewer peers, to spare a connection that is paid by volume."""
PUBS = Setting("pubs", bool, default=True)
"""Dial the public servers that messages announce."""
TELL_STRANGERS = Setting("tell_strangers", bool, default=False)
"""Disclose wanted and stored blobs, and the members of groups, to every peer."""

# Only saved in local.db.
BLOB_QUOTA = Setting("blob_quota", int, 5_000_000_000)
"""The bytes of blobs above which cached ones are evicted."""
LANGUAGE = Setting("language", str, "", LANGUAGES)
"""The language of pages and notifications. Empty means that of the browser."""
