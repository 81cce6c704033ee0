"""Short descriptions of posts, follows, names and likes, for the terminal."""

from lichen.apps.social import content as social
from lichen.feed.refs import is_feed_id
from lichen.feed.revisions import original_of
from lichen.people import abouts
from lichen.sdk.cli import Content, NameLookup, _, safe_line, short_id


def post_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe where a post was written, and add its text below."""
    post = social.parse_post(content)
    if post is None:
        return ""
    words = _("post")
    if post.root:
        words = _("reply in {thread}").format(thread=short_id(post.root))
    if post.channel:
        words += " #" + safe_line(post.channel, 30)
    return "\n".join([words, *_warning_in(content), post.text])


def _warning_in(content: Content) -> list[str]:
    """Return the line of a content warning, if there is one."""
    warning = content.get("contentWarning")
    return [f"{_('Content warning:')} {warning}"] if isinstance(warning, str) and warning else []


def contact_line(content: Content, _author: str, names: NameLookup) -> str:
    """Describe a follow or a block."""
    target = abouts.link_of(content.get("contact"))
    if target is None:
        return ""
    if content.get("blocking") or content.get("flagged"):
        words = _("blocks {name}")
    elif content.get("following") is True:
        words = _("follows {name}")
    else:
        words = _("no longer follows or blocks {name}")
    return words.format(name=names.name(target))


def about_line(content: Content, author: str, names: NameLookup) -> str:
    """Describe a name or a description."""
    about = abouts.parse_about(content)
    if about is None:
        return ""
    name = dict(about.fields).get("name")
    if about.subject == author:
        words = _("is now called {name}") if name else _("describes themselves")
    else:
        words = _("names {subject}: {name}") if name else _("describes {subject}")
    return words.format(subject=names.name(about.subject), name=safe_line(name or "", 40))


def vote_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a like."""
    vote = social.parse_vote(content)
    if vote is None:
        return ""
    words = _("likes {message}") if vote.value > 0 else _("no longer likes {message}")
    return words.format(message=short_id(vote.link))


def channel_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a channel subscription."""
    channel = content.get("channel")
    is_subscribed = content.get("subscribed")
    if not isinstance(channel, str) or not isinstance(is_subscribed, bool):
        return ""
    words = _("subscribes to {channel}") if is_subscribed else _("unsubscribes from {channel}")
    return words.format(channel="#" + safe_line(channel.lstrip("#"), 30))


def radio_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe consent to radio, or its withdrawal."""
    if not isinstance(is_allowed := content.get("allowed"), bool):
        return ""
    return _("allows their messages on radio") if is_allowed else _("withdraws consent to radio")


def edit_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe an edit. Its text is shown at the original, if the edit is valid."""
    key = original_of(content)
    return _("edits {message}").format(message=short_id(key)) if key else ""


def drop_content_request_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a deletion request."""
    key = original_of(content)
    return _("asks to delete {message}").format(message=short_id(key)) if key else ""


def post_edit_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe an edit in Poncho Wonky's form, which Lichen also writes beside its own."""
    key = original_of(content)
    words = _("edits {message} (format of Poncho Wonky)")
    return words.format(message=short_id(key)) if key else ""


tombstone_line = drop_content_request_line


def feed_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a short post of Oasis."""
    return _with_text(_("post"), content, "text")


def bookclub_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a book of Poncho Wonky."""
    return _with_text(_("book"), content, "title")


def _with_text(words: str, content: Content, member: str) -> str:
    text = "".join(_warning_in(content)) or content.get(member)
    return f"{words}\n{text}" if isinstance(text, str) else words


def identity_move_line(content: Content, _author: str, names: NameLookup) -> str:
    """Describe a claim to succeed another feed."""
    old = content.get("from")
    words = _("claims to be the new identity of {name}")
    return words.format(name=names.name(old)) if is_feed_id(old) else ""


def identity_move_answer_line(content: Content, _author: str, names: NameLookup) -> str:
    """Describe the acceptance of such a claim, or its end."""
    old = content.get("from")
    new = content.get("to")
    if not is_feed_id(old) or not is_feed_id(new):
        return ""
    words = _("no longer accepts the move from {old} to {new}")
    if content.get("accepted") is True:
        words = _("accepts the move from {old} to {new}")
    return words.format(old=names.name(old), new=names.name(new))
