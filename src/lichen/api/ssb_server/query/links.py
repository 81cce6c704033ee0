"""What ssb-backlinks and ssb-links each take for the links of a content."""

import re
from collections.abc import Iterator

from lichen.api.ssb_server.query.values import UNDEFINED, is_truthy, member
from lichen.api.ssb_server.streams.links import links_of
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.refs import is_blob_id, is_feed_id, is_msg_id

CHANNEL_CHARACTERS_MAX = 29
"""Of a channel with its ``#``, as in ssb-backlinks."""
_CHANNEL = re.compile(r"#[^\s#]+")
_NOT_IN_CHANNELS = re.compile(r'[\s,.?!<>()\[\]"#]')
_LINK_DETAILS = {"vote": ("value",), "flag": ("reason",), "image": ("type", "size")}


def destinations(content: JsonValue) -> list[str]:
    """Return each id and ``#channel`` that is a whole text at any depth of a content, once."""
    found: dict[str, None] = {}
    for name, value in content.items() if isinstance(content, dict) else ():
        for text in _texts(value):
            dest = _channel(text) if name == "channel" else text
            if len(dest) <= CHANNEL_CHARACTERS_MAX and _CHANNEL.fullmatch(dest):
                found[_channel(dest)] = None
            elif _is_id(dest):
                found[dest] = None
    return [*found]


def relations(content: JsonValue) -> Iterator[tuple[str, list[object]]]:
    """Yield ``dest`` and ``rel`` of each link; ``rel`` is its name, then what it says."""
    if isinstance(content, dict):
        for name, dest, link in links_of(content):
            yield dest, [name, *map(_without_objects, _details(name, dest, link, content))]


def _details(name: str, dest: str, link: object, content: dict[str, JsonValue]) -> list[object]:
    title = member(link, "name")
    if name == "mentions" and dest[0] == "@":
        return ["@" + (title.lower() if isinstance(title, str) else "")]
    if name == "mentions" and dest[0] == "&":
        file = member(link, "filename")
        return [file if is_truthy(file) else title, member(link, "size")]
    if name == "about" and isinstance(content.get("name"), str):
        return [content["name"]]
    if name == "contact":
        return [content.get("following", UNDEFINED), content.get("blocking", UNDEFINED)]
    return [member(link, detail) for detail in _LINK_DETAILS.get(name, ())]


def _without_objects(value: object) -> object:
    if isinstance(value, list):
        return [_without_objects(each) for each in value]
    return encode_compact(value) if isinstance(value, dict) else value


def _texts(value: JsonValue) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, list | dict):
        for each in value.values() if isinstance(value, dict) else value:
            yield from _texts(each)


def _channel(text: str) -> str:
    return "#" + _NOT_IN_CHANNELS.sub("", text.lower())


def _is_id(text: str) -> bool:
    if text.startswith("%"):
        return is_msg_id(text.replace(".cloaked", ".sha256"))
    return text.startswith(("@", "&")) and (is_feed_id(text) or is_blob_id(text))
