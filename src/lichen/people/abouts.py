"""The content of ``about`` and ``contact`` messages.

With an ``about`` message, anybody can give a name, description or picture to a *subject*: a feed, a
message or a blob. With a ``contact`` message, its author follows or blocks a feed. ``view.py``
indexes what is parsed here, and apps publish what is encoded here.

Parsing is tolerant: a field of the wrong type counts as absent, and content of another type parses
as None. A link is a reference (an id), or an object whose ``link`` is one.
"""

from collections.abc import Mapping

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_blob_id, is_link

ABOUT_FIELDS = ("name", "description", "image")


class About(msgspec.Struct, frozen=True):
    """The fields that an author sets for a subject; None retracts an earlier value."""

    subject: str
    fields: tuple[tuple[str, str | None], ...]


def parse_about(content: JsonValue) -> About | None:
    """Parse an about message: the ``ABOUT_FIELDS`` that it sets or retracts.

    Only ``{"remove": true}`` retracts. A blank text, or a picture that is no blob, is ignored, so
    the author's earlier value stays.
    """
    if not isinstance(content, dict) or content.get("type") != "about":
        return None
    subject = link_of(content.get("about"))
    if subject is None:
        return None
    fields: list[tuple[str, str | None]] = []
    for key in ABOUT_FIELDS:
        value = content.get(key)
        if isinstance(value, dict) and value.get("remove"):
            fields.append((key, None))
            continue
        text = link_of(value) if key == "image" else value
        if key == "image" and not is_blob_id(text):
            continue
        if isinstance(text, str) and text.strip():
            fields.append((key, text))
    return About(subject=subject, fields=tuple(fields))


def encode_name(subject: str, name: str) -> dict[str, JsonValue]:
    """Return the content that names a subject."""
    return {"type": "about", "about": subject, "name": name}


def encode_profile(subject: str, fields: Mapping[str, JsonValue]) -> dict[str, JsonValue]:
    """Return the content that sets fields of a subject; None retracts one."""
    return {
        "type": "about",
        "about": subject,
        **{key: {"remove": True} if value is None else value for key, value in fields.items()},
    }


def encode_follow(target: FeedId) -> dict[str, JsonValue]:
    """Return the content that follows a feed."""
    return {"type": "contact", "contact": target, "following": True, "blocking": False}


def encode_unfollow(target: FeedId) -> dict[str, JsonValue]:
    """Return the content that unfollows and unblocks a feed."""
    return {"type": "contact", "contact": target, "following": False, "blocking": False}


def encode_block(target: FeedId) -> dict[str, JsonValue]:
    """Return the content that blocks a feed."""
    return {"type": "contact", "contact": target, "following": False, "blocking": True}


def link_of(value: JsonValue) -> str | None:
    """Return the reference of a link, written as a string or as an object."""
    text = value.get("link") if isinstance(value, dict) else value
    return text if isinstance(text, str) and is_link(text) else None
