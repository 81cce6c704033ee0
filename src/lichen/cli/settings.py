"""The settings of commands. Precedence: flag, variable, config file, default.

A flag may come before or after the command's name. ``START`` gives each setting of
``node/runtime/declared_settings.py`` that a peer takes at its start a flag, a ``LICHEN_`` variable
and a help text.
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
from lichen.node.runtime import declared_settings as declared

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
    return cast("int", _parser_for(declared.BLOB_LIMIT).convert(number, None, None))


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
    type: click.ParamType[Any]
    metavar: str
    help: str
    default: Plain = None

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
        help_text = f"{self.help} [{self.variable}]"
        if self.metavar:
            return click.Option([self.flag], type=self.type, metavar=self.metavar, help=help_text)
        return click.Option(
            [f"{self.flag}/--no-{self.flag[2:]}"],
            default=None,
            callback=lambda _ctx, _param, on: None if on is None else self.parse(str(on)),
            help=help_text,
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


def _setting(
    declaration: declared.Setting[Any],
    metavar: str,
    help_text: str,
    parser: click.ParamType[Any] | None = None,
) -> Setting:
    """Return the command line's form of a setting. Without a parser, its declared type is used."""
    parser = parser or _parser_for(declaration)
    return Setting(declaration.name, parser, metavar, help_text, declaration.default)


def _parser_for(declaration: declared.Setting[Any]) -> click.ParamType[Any]:
    allowed = declaration.allowed
    if isinstance(allowed, range):
        return click.IntRange(allowed[0], allowed[-1])
    if allowed is not None:
        return click.Choice(tuple(allowed), case_sensitive=False)
    return click.BOOL if declaration.kind is bool else click.STRING


_KEY = click.types.FuncParamType(parse_key)

HMAC_KEY = _setting(declared.HMAC_KEY, "KEY", _("HMAC key for signatures in this network."), _KEY)
COMMON: tuple[Setting, ...] = (
    _setting(declared.HOME, "DIR", _("Store all data in this folder."), click.Path()),
    _setting(declared.NETWORK_KEY, "KEY", _("Network key, in base64."), _KEY),
    HMAC_KEY,
)
VERIFY = _setting(
    declared.VERIFY,
    "HOW",
    _(
        "Signatures to check before a message is shown: all, or only those not covered by its "
        "chain of messages (chain, the default); the others are checked soon after."
    ),
)
SERVING: tuple[Setting, ...] = (
    _setting(declared.PORT, "PORT", _("Port to listen on; 0: a free one.")),
    _setting(
        declared.WS_PORT, "PORT", _("Also accept peers over WebSocket on this port; 0: a free one.")
    ),
    _setting(declared.HOST, "HOST", _("Interface to listen on; default: all.")),
    _setting(
        declared.HOPS,
        "N",
        _("How far to fetch: 1: people you follow, 2: also the people they follow."),
    ),
    VERIFY,
    _setting(
        declared.BLOB_LIMIT,
        "MIB",
        _("Size limit for files in MiB, up to 128; default: 5, as most peers have it."),
        click.types.FuncParamType(_parse_blob_limit),
    ),
)
ALL = COMMON + SERVING
"""The settings that peers, rooms and pubs have in common."""
START: tuple[Setting, ...] = (
    *ALL,
    _setting(
        declared.LAN,
        "",
        _(
            "Be visible on the local network, or turn local discovery off; the choice is saved. "
            "For the choices in between, see: lichen lan --help"
        ),
        click.types.FuncParamType(_parse_lan),
    ),
    _setting(
        declared.PROXY,
        "PROXY",
        _("SOCKS5 proxy for all outgoing connections: HOST:PORT, tor or off; the choice is saved."),
        click.types.FuncParamType(_check_proxy),
    ),
    _setting(
        declared.METERED,
        "",
        _("Keep fewer neighbours to save data, or the usual number; the choice is saved."),
    ),
    _setting(
        declared.PUBS,
        "",
        _("Connect to pubs that people announce (the default), or not; the choice is saved."),
    ),
    _setting(
        declared.TELL_STRANGERS,
        "",
        _(
            "Tell every peer which files you want and have and who is in your private groups, or "
            "only the peers you chose (the default); the choice is saved."
        ),
    ),
    _setting(declared.WEB, "", _("Run the web app (the default), or not.")),
    _setting(
        declared.WEB_PORT,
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
        setting.name: flags[setting.name] if setting.name in flags else setting.from_environment()
        for setting in settings
    }
