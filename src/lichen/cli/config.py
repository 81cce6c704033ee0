"""The config file of a data folder: TOML, with one line for each setting.

A change touches only its own line, so comments are preserved. The file is replaced atomically.
"""

import json
import os
import re
from collections.abc import Callable, Mapping
from pathlib import Path

import click
import platformdirs

from lichen.cli import settings
from lichen.cli.settings import Plain, Setting
from lichen.cli.words import WORDS, _
from lichen.feed.texts import TextError, decode_text
from lichen.node.errors import ApiError, store_errors
from lichen.store.errors import DISK_FULL, reason_of
from lichen.system.drives import data_folder
from lichen.system.files import atomic_file, make_folder
from lichen.system.locks import take_turn
from lichen.words import phrase_of

CONFIG_FILE = "config.toml"
BY_NAME = {setting.name: setting for setting in settings.START if setting.name != "home"}
"""The settings that a file can hold. ``home`` is excluded, since it selects the file."""

_match_line = re.compile(
    r"""(?P<head>\s*["']?(?P<key>[\w-]+)["']?\s*=\s*)"""
    r"""(?:"(?:[^"\\]|\\.)*"|'[^']*'|[^#]*?)(?P<tail>\s*(?:#.*)?)"""
).fullmatch


def config_path(directory: Path) -> Path:
    """Return a data folder's config file: inside it, except for the default directory."""
    is_usual = os.path.realpath(directory) == os.path.realpath(data_folder())
    return (platformdirs.user_config_path("lichen", False) if is_usual else directory) / CONFIG_FILE


def name_of(key: str) -> str:
    """Return the name of a setting, which may be spelt like its flag."""
    return key.lower().replace("-", "_")


def unknown_words(key: str) -> str:
    """Return the message for an unknown setting, with suggestions."""
    from lichen.cli.suggestions import similar_names  # noqa: PLC0415 (only for a slip)

    if name_of(key) == "home":
        return _("Choose the folder with --home.")
    names = similar_names(name_of(key), BY_NAME) or BY_NAME
    return _("There is no setting {name}. Try: {names}").format(name=key, names=", ".join(names))


def read_config(directory: Path, warn: Callable[[str], None]) -> dict[str, object]:
    """Return the settings in the file. Unknown names go to ``warn``. Raises ApiError."""
    path = config_path(directory)
    text = _read(path)
    values = {}
    for key, value in _parse(path, text).items():
        setting = BY_NAME.get(name_of(key))
        if setting is None:
            warn(f"{_place(path, text, key)}: {unknown_words(key)}")
            continue
        try:
            values[setting.name] = _convert(setting, value)
        except click.BadParameter as error:
            raise _unusable(_place(path, text, key), f"{key}: {error.message}") from error
    return values


def change_config(directory: Path, changes: Mapping[str, Plain], *, adds: bool = True) -> None:
    """Set values by name; None removes one. Raises ApiError.

    With ``adds=False``, only settings that are already in the file are changed.
    """
    path = Path(os.path.realpath(config_path(directory)))  # preserve a symbolic link
    try:
        saved = {name_of(key): value for key, value in _parse(path, _read(path)).items()}
        changes = {
            name: value
            for name, value in changes.items()
            if repr(value) != repr(saved.get(name)) and (adds or name in saved)
        }
        if not changes:
            return
        _refuse_other_network(directory, changes)
        make_folder(path.parent)
        with take_turn(path.parent):
            text = _read(path)
            for name, value in changes.items():
                text = _with_value(text, name, value)
            _parse(path, text)
            with atomic_file(path) as file:
                file.write(text.encode(errors="replace"))
    except OSError as error:
        raise _disk_error(path, error) from error


def _refuse_other_network(directory: Path, changes: Mapping[str, Plain]) -> None:
    """Refuse a key with which the data folder would no longer open."""
    from lichen.store.binding import Binding, read_binding, refuse_other  # noqa: PLC0415 (slow)

    texts = (changes.get("network_key"), changes.get("hmac_key"))
    network, hmac = (settings.parse_key(str(text)) if text else None for text in texts)
    with store_errors():
        if (network or hmac) and (bound := read_binding(directory)):
            wanted = Binding(network or bound.network_key, hmac or bound.hmac_key)
            refuse_other(directory, bound, wanted)


def _convert(setting: Setting, value: object) -> object:
    if not isinstance(value, str | int):
        raise click.BadParameter(_("expected a text, a whole number, true or false"))
    return setting.parse(str(value).strip())


def _with_value(text: str, name: str, value: Plain) -> str:
    lines = text.removesuffix("\n").split("\n") if text else []
    # Lines after a table header belong to that table.
    end = next((no for no, line in enumerate(lines) if line.lstrip().startswith("[")), len(lines))
    written = "" if value is None else json.dumps(value, ensure_ascii=False)
    new_lines = []
    for line in lines[:end]:
        match = _match_line(line)
        if match is None or name_of(match["key"]) != name:
            new_lines.append(line)
        elif written:
            new_lines.append(match["head"] + written + match["tail"])
            written = ""
    if written:
        new_lines.append(f"{name} = {written}")
    return "".join(f"{line}\n" for line in (*new_lines, *lines[end:]))


def _read(path: Path) -> str:
    if not os.path.exists(path):  # noqa: PTH110 (opening the folder reports permission errors)
        return ""
    try:
        return decode_text(path.read_bytes()).replace("\xa0", " ")  # copied from a web page
    except TextError as error:
        raise _unusable(path, _("it is not UTF-8 text")) from error
    except OSError as error:
        raise _disk_error(path, error) from error


def _parse(path: Path, text: str) -> dict[str, object]:
    if not text:
        return {}
    import tomllib  # noqa: PLC0415 (slow, and only if there is a file)

    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        hint = _("Write one setting on each line, and texts in straight quotes: {example}")
        raise _unusable(path, str(error), hint.format(example='host = "127.0.0.1"')) from error


def _place(path: Path, text: str, key: str) -> str:
    for number, match in enumerate(map(_match_line, text.split("\n")), start=1):
        if match and match["key"] == key:
            return f"{path}:{number}"
    return str(path)


def _unusable(location: Path | str, reason: str, hint: str = "", slug: str = "usage") -> ApiError:
    template = _("The config file {path} cannot be used: {reason}")
    return ApiError(slug, template.format(path=location, reason=reason), hint)


def _disk_error(path: Path, error: OSError) -> ApiError:
    reason = reason_of(error)
    slug = "limit" if reason == DISK_FULL else "refused"
    return _unusable(path, WORDS.translate(phrase_of(reason)), slug=slug)
