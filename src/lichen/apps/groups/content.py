"""What the members of a group call it, and whom they invite.

Reading is tolerant: other people's programs wrote these contents, so a member of the wrong kind
counts as absent. A group is called what a member says in an ``about`` about the message that began
it, or about its id.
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
    """Return what a content of a group calls it, fit for a line; None if it says nothing of that.

    An empty text takes an earlier name back.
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
    return clean_line(name, NAME_CHARACTERS_MAX) or None if isinstance(name, str) else None


def parse_added(content: dict[str, JsonValue], group: str) -> tuple[FeedId, ...]:
    """Return whom a content of a group invites to it."""
    parsed = parse_group_content(content)
    return parsed.members if isinstance(parsed, AddMember) and parsed.group.id == group else ()


def encode_name(root: MsgId, name: str) -> dict[str, JsonValue]:
    """Return the content that names the group which a message began."""
    return {"type": ABOUT, "about": root, "name": name}
