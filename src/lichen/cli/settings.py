"""The settings of commands. Precedence: flag, variable, config file, default.

A flag may come before or after the command's name. Each setting is declared once, in ``START``,
which yields its flag, its ``LICHEN_`` variable, its name in the file and its help.
"""

import base64
import binascii
import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple, cast

import click

from lichen.cli.words import WORDS, _
from lichen.node.errors import ApiError

Plain = str | int | bool | None
"""A value as the config file and ``--json`` write it."""
LAN_MODES = {"on": "announce", "circles": "circles", "quiet": "listen", "off": "off"}
"""The peer's name for each value of the setting ``lan``."""
LAN_WORDS = {mode: word for word, mode in LAN_MODES.items()}


def parse_key(text: str) -> bytes:
    """Decode a 32-byte key from base64. Raises ``click.BadParameter``."""
    try:
        key = base64.b64decode(text, validate=True)
    except binascii.Error:
        key = b""
    if len(key) != 32:
        raise click.BadParameter(_("a key is 32 bytes written in base64 (44 characters)"))
    return key


def plain(value: object) -> Plain:
    """Convert a setting's value to the form in the config file."""
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return value if value is None or isinstance(value, int) else str(value)


def _parse_lan(text: str) -> str:
    with suppress(click.BadParameter):
        return "on" if click.BOOL.convert(text, None, None) else "off"
    return click.Choice(LAN_MODES).convert(text.lower(), None, None)


def _parse_blob_limit(text: str) -> int:
    number = re.sub(r"(?i)\s*m(i?b)?$", "", text)
    return click.IntRange(5, 128).convert(cast("int", number), None, None)  # it parses a text


def _check_proxy(text: str) -> str:
    from lichen.node.net.transports.socks import parse_proxy  # noqa: PLC0415

    try:
        parse_proxy(text)
    except ApiError as error:
        raise click.BadParameter(" ".join(error.translate(WORDS))) from error
    return text


class Setting(NamedTuple):
    """A setting. Without a ``metavar``, its flags are --NAME and --no-NAME."""

    name: str
    type: "click.ParamType[Any]"
    metavar: str
    help: str

    @property
    def variable(self) -> str:
        """Return the name of the environment variable."""
        return "LICHEN_" + self.name.upper()

    @property
    def flag(self) -> str:
        """Return the name of the option."""
        return "--" + self.name.replace("_", "-")

    def option(self) -> click.Option:
        """Return the option for a command."""
        words = f"{self.help} [{self.variable}]"
        if self.metavar:
            return click.Option([self.flag], type=self.type, metavar=self.metavar, help=words)
        return click.Option(
            [f"{self.flag}/--no-{self.flag[2:]}"],
            default=None,
            callback=lambda _ctx, _param, on: None if on is None else self.parse(str(on)),
            help=words,
        )

    def parse(self, text: str) -> object:
        """Parse a value. Raises ``click.BadParameter``."""
        return self.type.convert(text, None, None)

    def from_environment(self) -> object:
        """Return the value of the variable, or None if it is unset or empty."""
        text = os.environ.get(self.variable)
        if not text:
            return None
        try:
            return self.parse(text)
        except click.BadParameter as error:
            raise click.UsageError(f"{self.variable}: {error.message}") from error


_KEY = click.types.FuncParamType(parse_key)

HMAC_KEY = Setting("hmac_key", _KEY, "KEY", _("HMAC key for signatures in this network."))
COMMON: tuple[Setting, ...] = (
    Setting("home", click.Path(), "DIR", _("Store all data in this folder.")),
    Setting("network_key", _KEY, "KEY", _("Network key, in base64.")),
    HMAC_KEY,
)
VERIFY = Setting(
    "verify",
    click.Choice(("chain", "all"), case_sensitive=False),
    "HOW",
    _(
        "Signatures to check before a message is shown: all, or only those not covered by its "
        "chain of messages (chain, the default); the others are checked soon after."
    ),
)
SERVING: tuple[Setting, ...] = (
    Setting("port", click.IntRange(0, 65535), "PORT", _("Port to listen on; 0: a free one.")),
    Setting(
        "ws_port",
        click.IntRange(0, 65535),
        "PORT",
        _("Also accept peers over WebSocket on this port; 0: a free one."),
    ),
    Setting("host", click.STRING, "HOST", _("Interface to listen on; default: all.")),
    Setting(
        "hops",
        click.IntRange(0, 8),
        "N",
        _("How far to fetch: 1: people you follow, 2: also the people they follow."),
    ),
    VERIFY,
    Setting(
        "blob_limit",
        click.types.FuncParamType(_parse_blob_limit),
        "MIB",
        _("Size limit for files in MiB, up to 128; default: 5, as most peers have it."),
    ),
)
ALL = COMMON + SERVING
"""The settings that peers, rooms and pubs have in common."""
START: tuple[Setting, ...] = (
    *ALL,
    Setting(
        "lan",
        click.types.FuncParamType(_parse_lan),
        "",
        _(
            "Be visible on the local network, or turn local discovery off; the choice is saved. "
            "For the choices in between, see: lichen lan --help"
        ),
    ),
    Setting(
        "proxy",
        click.types.FuncParamType(_check_proxy),
        "PROXY",
        _("SOCKS5 proxy for all outgoing connections: HOST:PORT, tor or off; the choice is saved."),
    ),
    Setting(
        "metered",
        click.BOOL,
        "",
        _("Keep fewer neighbours to save data, or the usual number; the choice is saved."),
    ),
    Setting(
        "pubs",
        click.BOOL,
        "",
        _("Connect to pubs that people announce (the default), or not; the choice is saved."),
    ),
    Setting(
        "tell_strangers",
        click.BOOL,
        "",
        _(
            "Tell every peer which files you want and have and who is in your private groups, or "
            "only the peers you chose (the default); the choice is saved."
        ),
    ),
    Setting("web", click.BOOL, "", _("Run the web app (the default), or not.")),
    Setting(
        "web_port",
        click.IntRange(0, 65535),
        "PORT",
        _("Port of the web app on this computer; default: 8990, or a free one."),
    ),
)
"""Every setting."""
QUIET_FLAGS = ("-q", "--quiet")


def quiet_option(flags: Sequence[str] = QUIET_FLAGS) -> click.Option:
    """Return the option that turns off progress and advice."""
    return click.Option(
        [*flags, "hides_info"], is_flag=True, help=_("Print only results, warnings and errors.")
    )


def json_option() -> click.Option:
    """Return the option ``--json``."""
    return click.Option(
        ["--json", "is_json"],
        is_flag=True,
        help=_("Print JSON: one object, or one per line."),
    )


def chosen(
    settings: Sequence[Setting],
    own: Mapping[str, object],
    group: Mapping[str, object],
) -> dict[str, object]:
    """Return each setting's value: the command's flag, the group's flag, the variable, None."""
    flags = {name: value for name, value in (*group.items(), *own.items()) if value is not None}
    return {
        each.name: flags[each.name] if each.name in flags else each.from_environment()
        for each in settings
    }
