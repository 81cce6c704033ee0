"""The settings that a user chooses, each declared once with its name, type and default.

Flags, ``lichen config``, the Settings pages and the peer all use these declarations. Settings that
only pages need are declared in ``web``. ``lichen --help`` imports this module, so it imports no
peer.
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
"""In MiB. A whole blob is held in memory while it is added, decrypted or shown."""
_PORTS = range(65536)

# Given at each start, by a flag, a variable or the config file.
HOME = Setting("home", str, None)
NETWORK_KEY = Setting("network_key", str, "1KHLiKZvAvjbY1ziZEHMXawbCEIM6qwjCDm3VYRan/s=")
HMAC_KEY = Setting("hmac_key", str, None)
PORT = Setting("port", int, 8008, _PORTS)
WS_PORT = Setting("ws_port", int, None, _PORTS)
HOST = Setting("host", str, None)
VERIFY = Setting[Literal["chain", "all"]]("verify", str, "chain", ("chain", "all"))
BLOB_LIMIT = Setting("blob_limit", int, BLOB_LIMIT_MIN, range(BLOB_LIMIT_MIN, BLOB_LIMIT_MAX + 1))
WEB = Setting("web", bool, default=True)
WEB_PORT = Setting("web_port", int, 8990, _PORTS)
"""8989 belongs to the WebSocket transport of Secure Scuttlebutt."""

# Given in the same ways or changed while the peer runs, and saved in local.db.
HOPS = Setting("hops", int, 2, range(HOPS_MAX + 1))
LAN = Setting("lan", str, "listen", ("announce", "circles", "listen", "off"))
"""An identity that was created in its data folder has the default ``circles`` instead."""
PROXY = Setting("proxy", str, "off")
METERED = Setting("metered", bool, default=False)
PUBS = Setting("pubs", bool, default=True)
TELL_STRANGERS = Setting("tell_strangers", bool, default=False)

# Only saved in local.db.
BLOB_QUOTA = Setting("blob_quota", int, 5_000_000_000)
"""In bytes."""
LANGUAGE = Setting("language", str, "", LANGUAGES)
"""The language of pages and notifications. Empty means that of the browser."""
