"""What members tell a private circle about themselves: a house number, a line and a photo.

A profile is a field of a ``circle-member`` message, which earlier versions ignore. Each author's
last one counts as a whole. A photo counts only as a link to an encrypted blob.
"""

from collections.abc import Iterable
from typing import Final

from msgspec.structs import asdict

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.boxes.links import encode_unbox_link, parse_unbox_link
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_blob_id
from lichen.feed.statements import Statement

PLACE_CHARACTERS_MAX: Final = 20
"""The length of a profile's ``place``, which stands beside a name on a phone."""
TEXT_CHARACTERS_MAX: Final = 100
"""The length of a profile's ``text``, which stands below a name in a list."""


class MemberProfile(Hidden, frozen=True):
    """A person's profile in one circle. Its texts are untrusted."""

    place: str = ""
    """A house number, or whatever else tells members apart, such as a voice in a choir."""
    text: str = ""
    image: str = ""
    """The link to an encrypted blob, with its key."""


def encode_profile(profile: MemberProfile) -> dict[str, JsonValue]:
    """Return the field with which somebody states their profile."""
    return {"profile": {name: value for name, value in asdict(profile).items() if value}}


def read_profiles(statements: Iterable[Statement]) -> dict[FeedId, MemberProfile]:
    """Return each author's last profile, from statements in the order of their feeds."""
    last = {
        statement.author: fields
        for statement in statements
        if isinstance(fields := statement.content.get("profile"), dict)
    }
    return {
        feed: MemberProfile(
            _text(fields.get("place"), PLACE_CHARACTERS_MAX),
            _text(fields.get("text"), TEXT_CHARACTERS_MAX),
            _image(fields.get("image")),
        )
        for feed, fields in last.items()
    }


def _text(value: JsonValue, characters_max: int) -> str:
    return value[:characters_max] if isinstance(value, str) else ""


def _image(value: JsonValue) -> str:
    link = parse_unbox_link(value) if isinstance(value, str) else None
    return encode_unbox_link(link) if link and is_blob_id(link.target) else ""
