"""Reads the settings of a JavaScript Scuttlebutt peer, as ssb-config (npm) does.

They are needed to import such a peer's folder (usually ``~/.ssb``), and to serve the programs that
used it. They come from the file ``config`` in that folder. For the folder that the user's account
uses, further files and environment variables apply, and take precedence. *Members* are the names
and values of such a source, as nested dictionaries.

A file is JSON with comments, or INI. An unreadable one is refused: without its network key or host,
the peer would appear where its owner does not want it.
"""

import json
import os
import re
from base64 import b64encode
from contextlib import suppress
from pathlib import Path
from typing import Annotated, Any

import msgspec

from lichen.feed.texts import decode_text
from lichen.node.errors import ApiError, cannot_read
from lichen.node.migration.folder import CONFIG_FILE, app_name, user_folder, usual_folder
from lichen.node.neighbours.public import is_loopback
from lichen.node.runtime.home import network_key_default
from lichen.store.binding import Binding, read_binding, refuse_other
from lichen.words import N_

_Key = Annotated[bytes, msgspec.Meta(min_length=32, max_length=32)]
"""A key of 32 bytes, which the file has in base64."""
_Port = Annotated[int, msgspec.Meta(ge=0, le=65535)]
_STRING_OR_COMMENT = re.compile(r'("(?:[^"\\]|\\.)*")|//[^\n]*|/\*.*?\*/', re.DOTALL)
"""Strings are matched too, as group 1, so that ``//`` within one begins no comment."""
_ACCOUNT_FILES = (
    "/etc/{}/config",
    "/etc/{}rc",
    ".config/{}/config",
    ".config/{}",
    ".{}/config",
    ".{}rc",
)
"""``{}`` is the app name. Relative paths begin in the home folder. Later files win."""
_EVERY_INTERFACE = ("::", "0.0.0.0")  # noqa: S104 (read, not chosen)


class _Caps(msgspec.Struct, frozen=True):
    shs: _Key | None = None
    """The network key, which the handshake uses; None for the main network."""
    sign: _Key | None = None
    """The HMAC key with which the network's messages are signed, if it has one."""


class _Listener(msgspec.Struct, frozen=True):
    host: str | None = None
    port: _Port | None = None
    scope: str | list[str] = ""
    """Who may connect. ``device`` means this computer only."""


class _Connections(msgspec.Struct):
    incoming: dict[str, list[_Listener]] | None = None
    """The listeners of each transport: ``net`` is TCP, ``ws`` WebSocket. None if not given."""
    outgoing: dict[str, object] = {}


class _Friends(msgspec.Struct, frozen=True):
    hops: float | None = None


class Config(msgspec.Struct):
    """The members of the file that concern Lichen. ``features/migration`` applies them."""

    path: str | None = None
    """The folder that programs use instead of the usual one."""
    host: str | None = None
    port: _Port | None = None
    ws: _Listener | bool | None = None
    caps: _Caps = _Caps()
    friends: _Friends = _Friends()
    connections: _Connections = msgspec.field(default_factory=_Connections)
    local: object = True
    """False turns off the discovery of peers on the local network."""
    gossip: object = None
    master: object = None
    """Read only to report that Lichen ignores it, like ``plugins``."""
    plugins: object = None

    @property
    def binding(self) -> Binding:
        """Return the keys of the network, to which a data folder is bound."""
        return Binding(self.caps.shs or network_key_default(), self.caps.sign)

    def refuse_other(self, directory: Path) -> None:
        """Raise ``WrongNetwork`` if a data folder has other keys than those named here.

        A key that the config does not name, or a folder that is not bound yet, is no conflict.
        """
        if bound := read_binding(directory):
            named = Binding(self.caps.shs or bound.network_key, self.caps.sign or bound.hmac_key)
            refuse_other(directory, bound, named)

    @property
    def uses_pubs(self) -> bool:
        """Return whether the addresses in ``pub`` messages are dialled."""
        return not isinstance(self.gossip, dict) or self.gossip.get("autoPopulate") is not False

    @property
    def listening(self) -> dict[str, str | int]:
        """Return those of the settings ``host``, ``port`` and ``ws_port`` that the file has.

        The top-level members win over ``connections.incoming``. A host that means every interface
        is left out, and so is port 0.
        """
        incoming = self.connections.incoming or {}
        tcp_listeners = [_Listener(port=self.port), *incoming.get("net", ())]
        ws_listeners = [self.ws] if isinstance(self.ws, _Listener) else []
        ws_listeners += incoming.get("ws", ())
        host = self.host or self._incoming_host()
        settings = {
            "host": None if host in _EVERY_INTERFACE else host,
            "port": next((listener.port for listener in tcp_listeners if listener.port), None),
            "ws_port": next((listener.port for listener in ws_listeners if listener.port), None),
        }
        return {name: value for name, value in settings.items() if value}

    def _incoming_host(self) -> str | None:
        """Return the one interface that serves all TCP listeners, None for every interface.

        If the file has ``incoming`` without any TCP listener, the result is ``localhost``.
        """
        if self.connections.incoming is None:
            return None
        hosts = {
            listener.host or ("localhost" if listener.scope in ("device", ["device"]) else "::")
            for listener in self.connections.incoming.get("net", ())
        }
        if len(hosts) == 1:
            return hosts.pop()
        return "localhost" if all(map(is_loopback, hosts)) else None

    @property
    def uses_only_tor(self) -> bool:
        """Return whether the file names Tor, and not TCP, for outgoing connections."""
        outgoing = self.connections.outgoing
        return bool(outgoing.get("onion")) and not outgoing.get("net")

    @property
    def unused(self) -> list[str]:
        """Return the names of settings that Lichen ignores and the user might miss."""
        listed = self.plugins if isinstance(self.plugins, dict) else {}
        plugins = [f"plugins.{name}" for name, is_on in listed.items() if is_on]
        return [*(["master"] if self.master else []), *plugins]


def served_folder() -> Path:
    """Return the folder that the programs of this account use. Raises ApiError."""
    return Path(_account_members(app_name()).get("path") or usual_folder()).absolute()


def read_config(folder: Path) -> Config:
    """Read a folder's config, plus the account's settings if they apply. Raises ApiError.

    They apply to the usual folder and to the one that they name, but not to a copy elsewhere.
    """
    members = _read_members(folder / CONFIG_FILE)
    name = app_name()
    real_folder = folder.resolve()
    account_folders = [usual_folder()]
    with suppress(ApiError):  # a mistake in the account's settings must not stop another folder
        account_folders.append(served_folder())
    if real_folder in map(Path.resolve, account_folders):
        _merge(members, _account_members(name))
    # Not strict, because INI files and variables give numbers as text.
    return msgspec.convert(members, Config, strict=False)


def _account_members(name: str) -> dict[str, Any]:
    """Merge the files and variables that rc (npm) reads in any working directory."""
    members: dict[str, Any] = {}
    for pattern in _ACCOUNT_FILES:
        _merge(members, _read_members(user_folder() / pattern.format(name)))
    for variable, text in os.environ.items():
        if variable.lower().startswith(f"{name.lower()}_"):
            # ``ssb_caps__shs=KEY`` means ``{"caps": {"shs": "KEY"}}``.
            value: Any = text
            for part in reversed(variable[len(name) + 1 :].split("__")):
                value = {part: value}
            _merge(members, _checked(value, f"${variable}"))
    return members


def _merge(members: dict[str, Any], more: dict[str, Any]) -> dict[str, Any]:
    """Merge ``more`` into ``members`` at every depth, and return ``members``.

    Values in ``more`` win, but None and "" count as not given.
    """
    for name, value in more.items():
        if isinstance(value, dict):
            existing = members.get(name)
            members[name] = _merge(existing if isinstance(existing, dict) else {}, value)
        elif value not in (None, ""):
            members[name] = value
    return members


def _read_members(path: Path) -> dict[str, Any]:
    """Return the checked members of a file; none if it is missing. Raises ApiError."""
    try:
        text = decode_text(path.read_bytes())
        # A comment is replaced by its line breaks, so that errors name the right line.
        uncommented = _STRING_OR_COMMENT.sub(
            lambda match: match[1] or "\n" * match[0].count("\n"), text
        )
        if uncommented.lstrip()[:1] in ("{", ""):
            # ``int`` raises ValueError for NaN and Infinity, which JSON does not have.
            return _checked(json.loads(uncommented.rstrip() or "{}", parse_constant=int), path)
        return _checked(_parse_ini(text), path)
    except FileNotFoundError, IsADirectoryError, NotADirectoryError:
        return {}
    except OSError as error:
        raise cannot_read(path, error) from error
    except (ValueError, TypeError, RecursionError) as error:
        raise _unusable(path, error) from error


def _checked(members: dict[str, Any], source: object) -> dict[str, Any]:
    """Return the non-empty members. Raises ApiError, naming ``source``, for a wrong type."""
    members = _merge({}, members)
    try:
        msgspec.convert(members, Config, strict=False)
    except msgspec.ValidationError as error:
        raise _unusable(source, error) from error
    return members


def _unusable(source: object, error: Exception) -> ApiError:
    message = N_("The config file {path} cannot be used: {reason}", path=source, reason=error)
    return ApiError("usage", message)


def _parse_ini(text: str) -> dict[str, Any]:
    """Parse an INI file, in which ``[a.b]`` nests sections. Raises ValueError or TypeError."""
    members: dict[str, Any] = {}
    section = members
    for line in map(str.strip, re.sub(r"[;#].*", "", text).splitlines()):
        name, is_pair, value = (part.strip(" \t\"'") for part in line.partition("="))
        if is_pair:
            section[name] = {"true": True, "false": False}.get(value, value)
        elif line.startswith("["):
            section = members
            for part in line.strip("[]").split("."):
                # Called on the class, so that ``[a.b]`` after ``a = 1`` raises TypeError.
                section = dict.setdefault(section, part, {})
        elif line:
            raise ValueError(repr(line[:80]))
    return members


def encode_config(host: str, port: int, binding: Binding) -> bytes:
    """Return a config file that points programs to this peer, for a folder that has none."""
    keys = {"shs": binding.network_key, "sign": binding.hmac_key}
    caps = {name: b64encode(key).decode() for name, key in keys.items() if key}
    members = {**({"host": host} if host else {}), "port": port, "caps": caps}
    return json.dumps(members, indent=2).encode() + b"\n"
