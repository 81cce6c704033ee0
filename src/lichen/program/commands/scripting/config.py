"""``paths`` and ``config``: where the files are, what is set, and where each value comes from."""

import re

import click

from lichen.api.requests.connections import SaveSetting
from lichen.api.saved_settings import SAVED, default_lan, read_saved
from lichen.cli import settings
from lichen.cli.command import command, command_group, usage_error
from lichen.cli.config import BY_NAME, change_config, config_path, name_of, unknown_words
from lichen.cli.session import Session, connect
from lichen.cli.settings import LAN_MODES, LAN_WORDS, Plain, Setting
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue
from lichen.node.errors import store_errors
from lichen.node.runtime.declared_settings import NETWORK_KEY
from lichen.node.runtime.home import Settings
from lichen.store.binding import LOG_FILE, read_binding
from lichen.store.blobs import BLOBS_FOLDER, written_folder
from lichen.store.lock import LOCK_FILE
from lichen.store.maintenance.files import LOCAL_FILE, VIEWS_FILE
from lichen.store.views.private import PRIVATE_FILE

FILES = {
    "log": LOG_FILE,
    "local": LOCAL_FILE,
    "views": VIEWS_FILE,
    "private": PRIVATE_FILE,
    "blobs": BLOBS_FOLDER,
    "lock": LOCK_FILE,
}
HIDDEN = "***"
_ROOM_SETTINGS = frozenset({"home", "network_key", "host", "port"})
"""The only settings that a room reads."""
_NOT_FOR_PUBS = frozenset({"lan", "pubs", "web", "web_port"})
"""The settings that a pub ignores. The port of its website is an option of its start."""

_name_argument = click.argument("setting", metavar="NAME")
_origin_option = click.option(
    "--origin", is_flag=True, help=_("Also show where each value comes from.")
)


@command(
    "paths",
    examples=("lichen paths", "lichen paths socket", "lichen paths --json | jq -r .config"),
    exits=(),
)
@click.argument(
    "name",
    metavar="[NAME]",
    type=click.Choice(["data", "config", "secret", "socket", *FILES], case_sensitive=False),
    required=False,
)
def paths_command(session: Session, name: str | None) -> None:
    """Print where the files of Lichen are."""
    home = session.home
    paths = {
        "data": home.directory,
        "config": config_path(home.directory),
        "secret": home.secret,
        "socket": home.socket,
        **{key: home.directory / file for key, file in FILES.items()},
        "blobs": written_folder(home.directory / BLOBS_FOLDER),
    }
    if name is not None:
        session.out.value({name: str(paths[name])}, str(paths[name]))
        return
    lines = (f"{key:<8} {path}" for key, path in paths.items())
    session.out.value({key: str(path) for key, path in paths.items()}, "\n".join(lines))


@command("list", examples=("lichen config list --origin",))
@_origin_option
def list_command(session: Session, origin: bool) -> None:
    """List all settings. Passwords and the keys of other networks are hidden."""
    rows = []
    for name, (value, kind, source) in _in_force(session).items():
        if not _is_used(session, name):
            continue
        masked_value = _without_secrets(name, value)
        if session.out.is_json:
            session.out.line_of_json(_record(name, masked_value, kind, source))
        rows.append([name, _text(masked_value), *[f"{kind} {source}"] * origin])
    if not session.out.is_json:
        session.out.table([_("Setting"), _("Value"), *[_("Origin")] * origin], rows)


@command("get", examples=("lichen config get port", "lichen config get hops --origin"))
@_name_argument
@_origin_option
def get_command(session: Session, setting: str, origin: bool) -> None:
    """Print the value of a setting."""
    name = "home" if setting == "home" else _find(setting).name
    value, kind, source = _in_force(session)[name]
    text = f"{_text(value)}\t{kind} {source}".rstrip() if origin else _text(value)
    session.out.value(_record(name, value, kind, source), text)
    _warn_if_unused(session, name)


@command("set", examples=("lichen config set port 8010", "lichen config set web false"))
@_name_argument
@click.argument("value")
async def set_command(session: Session, setting: str, value: str) -> None:
    """Change a setting. For the names, see: lichen help settings."""
    declared = _find(setting)
    try:
        parsed = declared.parse(value.strip())
    except click.BadParameter as error:
        raise usage_error(f"{declared.name}: {error.message}") from error
    await _change(session, declared, settings.plain(parsed))
    _warn_if_unused(session, declared.name)


@command("unset", examples=("lichen config unset port",))
@_name_argument
async def unset_command(session: Session, setting: str) -> None:
    """Give a setting its default again."""
    await _change(session, _find(setting), None)


config_command = command_group(
    "config",
    _("Show or change settings."),
    get_command,
    list_command,
    set_command,
    unset_command,
    default="list",
    synonyms={"show": "get", "remove": "unset"},
)


def _find(name: str) -> Setting:
    if name_of(name) not in BY_NAME:
        raise usage_error(unknown_words(name))
    return BY_NAME[name_of(name)]


def _is_used(session: Session, name: str) -> bool:
    """Return whether the peer, room or pub of the data folder reads a setting."""
    match session.home.server_kind:
        case "room":
            return name in _ROOM_SETTINGS
        case "pub":
            return name not in _NOT_FOR_PUBS
        case None:
            return True


def _warn_if_unused(session: Session, name: str) -> None:
    if not _is_used(session, name):
        template = _("The server of this folder does not use the setting {name}.")
        session.out.warning(template.format(name=name))


async def _change(session: Session, setting: Setting, value: Plain) -> None:
    name = setting.name
    directory = session.home.directory
    with store_errors():
        is_saved = name in SAVED and read_binding(directory) is not None
    change_config(directory, {name: value}, adds=not is_saved)
    if is_saved:
        async with connect(session.home, Settings()) as client, session.checking(client):
            saved = LAN_MODES.get(str(value)) if name == "lan" else value
            await SaveSetting(name, saved).call(client)
        session.out.info(_("Saved."))
    else:
        template = _("Saved in {path}. This takes effect at the next start.")
        session.out.info(template.format(path=config_path(directory)))
    if session.out.is_json:
        session.out.line_of_json({"name": name, "value": _without_secrets(name, value)})
    if setting.from_environment() is not None:
        template = _("The variable {name} is set, and takes precedence.")
        session.out.warning(template.format(name=setting.variable))


def _in_force(session: Session) -> dict[str, tuple[Plain, str, str]]:
    """Return each setting's value at the next start, the kind of its origin, and the origin."""
    context = click.get_current_context()
    directory = session.home.directory
    with store_errors():
        saved = read_saved(directory)
        bound = read_binding(directory)
    defaults = {setting.name: setting.default for setting in settings.START}
    defaults["lan"] = LAN_WORDS[default_lan(session.home, saved)]
    saved["lan"] = LAN_WORDS.get(str(saved.get("lan")))
    in_force: dict[str, tuple[Plain, str, str]] = {}
    for setting in settings.START:
        name = setting.name
        layers = (
            (context.params.get(name), "flag", setting.flag),
            (context.find_root().params.get(name), "flag", setting.flag),
            (setting.from_environment(), "variable", setting.variable),
            (session.configured(session.home).get(name), "file", config_path(directory)),
            (saved.get(name), "saved", directory / LOCAL_FILE),
            (getattr(bound, name, None), "saved", directory / LOG_FILE),
        )
        set_layers = (layer for layer in layers if layer[0] is not None)
        value, kind, source = next(set_layers, (defaults[name], "default", ""))
        in_force[name] = (settings.plain(directory if name == "home" else value), kind, str(source))
    return in_force


def _record(name: str, value: Plain, kind: str, source: str) -> JsonValue:
    return {"name": name, "value": value, "origin": kind, "source": source or None}


def _text(value: Plain) -> str:
    if isinstance(value, bool):
        return str(value).lower()
    return "" if value is None else str(value)


def _without_secrets(name: str, value: Plain) -> Plain:
    if not isinstance(value, str) or (name, value) == (NETWORK_KEY.name, NETWORK_KEY.default):
        return value
    if name == "proxy":
        return re.sub(r"^(\w+://)?.*@", rf"\1{HIDDEN}@", value)
    return HIDDEN if name.endswith("_key") else value
