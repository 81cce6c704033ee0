"""Reads and writes the contents that name a private group, and reads those that add members.

A group is named by an ``about`` message whose subject is the group's id, or its *root*: the id of
its first message, which each message of the group repeats in ``tangles.group``. Other programs
write these messages too, so a field of the wrong type counts as absent.

The argument ``group`` is the id of the group whose key decrypted the content. A content that is
about another group is ignored.
"""

from lichen.feed.boxes.groups import AddMember, parse_group_content
from lichen.feed.boxes.tangles import parse_tangle
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.people.rules import NAME_CHARACTERS_MAX
from lichen.text.lines import clean_line

ABOUT = "about"
ADD = "group/add-member"


def parse_name(content: dict[str, JsonValue], group: str) -> str | None:
    """Return the name that a message gives its group, as one line, or None if it gives none.

    An empty string means that the author retracts their earlier name, with ``{remove: true}``. A
    blank name retracts nothing, and gives None.
    """
    if content.get("type") != ABOUT:
        return None
    tangle = parse_tangle(content, "group")
    about = content.get("about")
    subject = about.get("link") if isinstance(about, dict) else about
    if subject is None or subject not in (group, tangle and tangle.root):
        return None
    name = content.get("name")
    if isinstance(name, dict) and name.get("remove"):
        return ""
    if not isinstance(name, str):
        return None
    return clean_line(name, NAME_CHARACTERS_MAX) or None


def parse_added(content: dict[str, JsonValue], group: str) -> tuple[FeedId, ...]:
    """Return the feeds that an invitation adds to the group; none for any other content."""
    parsed = parse_group_content(content)
    return parsed.members if isinstance(parsed, AddMember) and parsed.group.id == group else ()


def encode_name(root: MsgId, name: str) -> dict[str, JsonValue]:
    """Return the content that names the group with this root."""
    return {"type": ABOUT, "about": root, "name": name}
