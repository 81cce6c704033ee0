"""The one-line form of a ``tag`` message in the terminal."""

from lichen.feed.refs import is_msg_id
from lichen.sdk.cli import Content, NameLookup, _, short_id


def tag_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a ``tag`` message. One that names no message creates a tag."""
    key = content.get("message")
    if not is_msg_id(key):
        return _("creates a tag")
    sentence = _("tags {message}") if content.get("tagged") else _("removes a tag from {message}")
    return sentence.format(message=short_id(key))
