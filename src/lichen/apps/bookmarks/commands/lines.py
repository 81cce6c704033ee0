"""Terminal output for lists of messages and for ``tag`` messages."""

from lichen.apps.bookmarks.api import REASONS, Line
from lichen.feed.refs import is_msg_id
from lichen.sdk import StreamRequest
from lichen.sdk.cli import (
    WORDS,
    Content,
    NameLookup,
    Names,
    Session,
    Since,
    _,
    safe_line,
    short_id,
    warn_if_incomplete,
)


def tag_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a ``tag`` message."""
    key = content.get("message")
    if not is_msg_id(key):
        return _("creates a tag")
    words = _("tags {message}") if content.get("tagged") else _("removes a tag from {message}")
    return words.format(message=short_id(key))


async def show_lines(session: Session, request: StreamRequest[Line], since: Since) -> None:
    """Print the messages that a request streams, one line each."""
    async with session.client() as client:
        lines = [
            each async for each in request.stream(client) if since.includes(each.timestamp or 0)
        ]
        names = Names(client)
        await names.learn(line.author for line in lines if line.author)
        await warn_if_incomplete(session.out, client)
    for line in lines:
        title = safe_line(line.title) or WORDS.translate(REASONS[line.state])
        parts = (short_id(line.id), line.author and names.name(line.author), title)
        session.out.value(line, "  ".join(filter(None, parts)))
    if not lines:
        session.out.info(_("This list is empty"))
