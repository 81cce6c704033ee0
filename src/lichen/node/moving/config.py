"""The file ``config`` of ssb-config (npm), in Lichen's terms.

It is JSON with comments, or INI. A file that cannot be understood is refused: without its network
key or its host, the peer would appear where its owner does not want it.
"""

import json
import re
from base64 import b64encode
from pathlib import Path
from typing import Annotated, Any

import msgspec

from lichen.feed.texts import decode_text
from lichen.node.errors import ApiError, cannot_read
from lichen.node.home import network_key_default
from lichen.node.moving.folder import CONFIG_FILE
from lichen.node.neighbours.public import is_loopback
from lichen.store.binding import Binding
from lichen.words import N_

_Key = Annotated[bytes, msgspec.Meta(min_length=32, max_length=32)]
_Port = Annotated[int, msgspec.Meta(ge=0, le=65535)]
_STRING_OR_COMMENT = re.compile(r'("(?:[^"\\]|\\.)*")|//[^\n]*|/\*.*?\*/', re.DOTALL)
_EVERY_INTERFACE = ("::", "0.0.0.0")  # noqa: S104 (read, not chosen)


class _Caps(msgspec.Struct, frozen=True):
    shs: _Key | None = None
    sign: _Key | None = None


class _Listener(msgspec.Struct, frozen=True):
    host: str | None = None
    port: _Port | None = None
    scope: str | list[str] = ""


class _Connections(msgspec.Struct):
    incoming: dict[str, list[_Listener]] | None = None
    outgoing: dict[str, object] = {}


class _Friends(msgspec.Struct, frozen=True):
    hops: int | None = None


class Config(msgspec.Struct):
    """The members of the file that concern Lichen."""

    host: str | None = None
    port: _Port | None = None
    ws: _Listener | bool | None = None
    caps: _Caps = _Caps()
    friends: _Friends = _Friends()
    connections: _Connections = msgspec.field(default_factory=_Connections)
    local: object = True
    master: object = None
    plugins: dict[str, object] = {}

    @property
    def binding(self) -> Binding:
        """Return the keys of the network."""
        return Binding(self.caps.shs or network_key_default(), self.caps.sign)

    @property
    def listening(self) -> dict[str, str | int]:
        """Return those of the settings ``host``, ``port`` and ``ws_port`` that the file has."""
        incoming = self.connections.incoming or {}
        net = [_Listener(port=self.port), *incoming.get("net", ())]
        web = [*([self.ws] if isinstance(self.ws, _Listener) else []), *incoming.get("ws", ())]
        host = self.host or self._incoming_host()
        found = {
            "host": None if host in _EVERY_INTERFACE else host,
            "port": next((each.port for each in net if each.port), None),
            "ws_port": next((each.port for each in web if each.port), None),
        }
        return {name: value for name, value in found.items() if value}

    def _incoming_host(self) -> str | None:
        """Return the one interface that serves all listeners, None for every interface."""
        if self.connections.incoming is None:
            return None
        hosts = {
            each.host or ("localhost" if each.scope in ("device", ["device"]) else "::")
            for each in self.connections.incoming.get("net", ())
        }
        if len(hosts) == 1:
            return hosts.pop()
        return "localhost" if all(map(is_loopback, hosts)) else None

    @property
    def uses_only_tor(self) -> bool:
        """Tell whether the file names Tor, and not TCP, for outgoing connections."""
        outgoing = self.connections.outgoing
        return bool(outgoing.get("onion")) and not outgoing.get("net")

    @property
    def unused(self) -> list[str]:
        """Return the names of members that a person would miss."""
        plugins = [f"plugins.{name}" for name, is_on in self.plugins.items() if is_on]
        return [*(["master"] if self.master else []), *plugins]


def read_config(folder: Path) -> Config:
    """Read the file in a folder; it need not exist. Raises ApiError."""
    path = folder / CONFIG_FILE
    try:
        text = decode_text(path.read_bytes())
        bare = _STRING_OR_COMMENT.sub(lambda found: found[1] or "\n" * found[0].count("\n"), text)
        members = json.loads(bare) if bare.lstrip().startswith("{") else _parse_ini(text)
        return msgspec.convert(members, Config, strict=False)
    except FileNotFoundError:
        return Config()
    except OSError as error:
        raise cannot_read(path, error) from error
    except (ValueError, TypeError, RecursionError, msgspec.ValidationError) as error:
        words = N_("The config file {path} cannot be used: {reason}", path=path, reason=error)
        raise ApiError("usage", words) from error


def _parse_ini(text: str) -> dict[str, Any]:
    members: dict[str, Any] = {}
    section = members
    for line in map(str.strip, re.sub(r"[;#].*", "", text).splitlines()):
        name, is_pair, value = (part.strip(" \t\"'") for part in line.partition("="))
        if is_pair:
            section[name] = {"true": True, "false": False}.get(value, value)
        elif line.startswith("["):
            section = members
            for part in line.strip("[]").split("."):
                section = dict.setdefault(section, part, {})
        elif line:
            raise ValueError(repr(line[:80]))
    return members


def encode_config(host: str, port: int, binding: Binding) -> bytes:
    """Return a file that leads programs to a server."""
    keys = {"shs": binding.network_key, "sign": binding.hmac_key}
    caps = {name: b64encode(key).decode() for name, key in keys.items() if key}
    members = {**({"host": host} if host else {}), "port": port, "caps": caps}
    return json.dumps(members, indent=2).encode() + b"\n"
