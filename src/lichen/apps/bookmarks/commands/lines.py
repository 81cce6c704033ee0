"""Lists of messages, and the messages of tags in a few words."""

from lichen.cli.app import Content, Naming
from lichen.cli.folding import tell_missing
from lichen.cli.ids import Names
from lichen.cli.session import Session, text_member
from lichen.cli.since import Since
from lichen.cli.terminal import clean_line, short_id
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_msg_id


def tag_line(content: Content, _author: str, _names: Naming) -> str:
    """Tell which message somebody tags."""
    key = content.get("message")
    if not is_msg_id(key):
        return _("creates a tag")
    words = _("tags {message}") if content.get("tagged") else _("removes a tag from {message}")
    return words.format(message=short_id(key))


async def show_lines(session: Session, method: str, options: JsonValue, since: Since) -> None:
    """Write the messages that a method lists, one line each."""
    from lichen.apps.bookmarks.lines import REASONS  # noqa: PLC0415 (slow, and not for --help)

    async with session.client() as client:
        lines = since.keep([each async for each in client.source(method, options)], "timestamp")
        names = Names(client)
        await names.learn(filter(None, (text_member(line, "author") for line in lines)))
        await tell_missing(session.out, client)
    for line in lines:
        author, reason = text_member(line, "author"), REASONS[text_member(line, "state")]
        title = clean_line(text_member(line, "title")) or WORDS.tell(reason)
        parts = (short_id(text_member(line, "id")), author and names.name(author), title)
        session.out.value(line, "  ".join(filter(None, parts)))
    if not lines:
        session.out.words(_("This list is empty"))
