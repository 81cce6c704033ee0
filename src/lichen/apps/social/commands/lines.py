"""Short descriptions of the social app's message types, for the terminal.

The command line finds each function by its name, ``TYPE_line``, for the types that this package's
``COMMANDS`` lists. It passes the message's untrusted content, its author and a lookup for names.
The first line of the result says what the author did, and further lines are shown below as the
body. An empty result means that the content is malformed. The caller removes control characters.

Poncho Wonky and Oasis are other Scuttlebutt apps, which have message types of their own.
"""

from lichen.apps.social import content as social
from lichen.feed.refs import is_feed_id
from lichen.feed.revisions import original_of
from lichen.feed.votes import parse_vote
from lichen.people import abouts
from lichen.sdk.cli import Content, NameLookup, _, safe_line, short_id


def post_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe where a post was written, and add its text below."""
    post = social.parse_post(content)
    if post is None:
        return ""
    summary = _("post")
    if post.root:
        summary = _("reply in {thread}").format(thread=short_id(post.root))
    if post.channel:
        summary += " #" + safe_line(post.channel, 30)
    return "\n".join([summary, *_warning_lines(content), post.text])


def _warning_lines(content: Content) -> list[str]:
    """Return a list with the line of the content warning; empty if there is none."""
    warning = content.get("contentWarning")
    return [f"{_('Content warning:')} {warning}"] if isinstance(warning, str) and warning else []


def contact_line(content: Content, _author: str, names: NameLookup) -> str:
    """Describe a follow, a block, or the end of either. ``flagged`` counts as a block."""
    target = abouts.link_of(content.get("contact"))
    if target is None:
        return ""
    if content.get("blocking") or content.get("flagged"):
        summary = _("blocks {name}")
    elif content.get("following") is True:
        summary = _("follows {name}")
    else:
        summary = _("no longer follows or blocks {name}")
    return summary.format(name=names.name(target))


def about_line(content: Content, author: str, names: NameLookup) -> str:
    """Describe a message that names or describes its author, somebody else or a thing."""
    about = abouts.parse_about(content)
    if about is None:
        return ""
    name = dict(about.fields).get("name")
    if about.subject == author:
        summary = _("is now called {name}") if name else _("describes themselves")
    else:
        summary = _("names {subject}: {name}") if name else _("describes {subject}")
    return summary.format(subject=names.name(about.subject), name=safe_line(name or "", 40))


def vote_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a like, or its withdrawal."""
    vote = parse_vote(content)
    if vote is None:
        return ""
    summary = _("likes {message}") if vote.value > 0 else _("no longer likes {message}")
    return summary.format(message=short_id(vote.link))


def channel_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a channel subscription."""
    channel = content.get("channel")
    is_subscribed = content.get("subscribed")
    if not isinstance(channel, str) or not isinstance(is_subscribed, bool):
        return ""
    summary = _("subscribes to {channel}") if is_subscribed else _("unsubscribes from {channel}")
    return summary.format(channel="#" + safe_line(channel.lstrip("#"), 30))


def radio_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe the author's consent to their messages being sent by radio, or its end."""
    if not isinstance(is_allowed := content.get("allowed"), bool):
        return ""
    return _("allows their messages on radio") if is_allowed else _("withdraws consent to radio")


def edit_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe an edit. Its text is shown at the original, if the edit is valid."""
    original_id = original_of(content)
    return _("edits {message}").format(message=short_id(original_id)) if original_id else ""


def drop_content_request_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a deletion request."""
    original_id = original_of(content)
    return (
        _("asks to delete {message}").format(message=short_id(original_id)) if original_id else ""
    )


def post_edit_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe an edit in Poncho Wonky's form, which Lichen also writes beside its own."""
    original_id = original_of(content)
    summary = _("edits {message} (format of Poncho Wonky)")
    return summary.format(message=short_id(original_id)) if original_id else ""


tombstone_line = drop_content_request_line
"""The type ``tombstone`` is another app's form of a deletion request."""


def feed_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a short post of Oasis."""
    return _with_text(_("post"), content, "text")


def bookclub_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a book of Poncho Wonky."""
    return _with_text(_("book"), content, "title")


def _with_text(summary: str, content: Content, member: str) -> str:
    """Return a summary, and below it the content warning or else the text in ``member``."""
    text = "".join(_warning_lines(content)) or content.get(member)
    return f"{summary}\n{text}" if isinstance(text, str) else summary


def identity_move_line(content: Content, _author: str, names: NameLookup) -> str:
    """Describe the claim that the author is the new identity of the feed ``from``."""
    old = content.get("from")
    summary = _("claims to be the new identity of {name}")
    return summary.format(name=names.name(old)) if is_feed_id(old) else ""


def identity_move_answer_line(content: Content, _author: str, names: NameLookup) -> str:
    """Describe that the author accepts somebody's claim to a new identity, or takes that back."""
    old = content.get("from")
    new = content.get("to")
    if not is_feed_id(old) or not is_feed_id(new):
        return ""
    summary = _("no longer accepts the move from {old} to {new}")
    if content.get("accepted") is True:
        summary = _("accepts the move from {old} to {new}")
    return summary.format(old=names.name(old), new=names.name(new))
