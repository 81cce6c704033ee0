"""Formats the posts of conversations and groups for a terminal.

Texts and names come from other people, so they pass ``safe_line`` or ``safe_block``, which defuse
control characters. A post with a ``label`` is another app's message, such as a question, with its
title as the text. ``hidden_by`` is the steward of a circle who has hidden a post.
"""

from lichen.sdk import DecryptedPost, Delivery, believable_ms
from lichen.sdk.cli import (
    WORDS,
    Names,
    Output,
    _,
    indented,
    local_time,
    safe_block,
    safe_line,
    short_id,
)
from lichen.text.chat import chat_links, chat_text

PREVIEW_CELLS = 60
"""The width of a preview, in the columns of a terminal."""


async def render_post(post: DecryptedPost, names: Names, out: Output) -> str:
    """Return a post of a conversation or group: time, author and short id, text, and reactions."""
    reactions = post.reactions or {}
    reached = post.delivery.reached if post.delivery else ()
    await names.learn(
        [post.author, *reached, *(feed for feeds in reactions.values() for feed in feeds)]
    )
    lines = [_header(post, names, out)]
    if post.content_warning and not post.deleted:
        lines.append(indented(_warning(post)))
    if post.subject:
        lines.append(out.style(indented(safe_line(post.subject)), "bold"))
    # A hidden post has its text only if the command asked for it, as ``lichen show`` does.
    if post.hidden_by and not post.text:
        hint = _("To read it: {command}").format(command=f"lichen show {post.key}")
        lines.append(out.style(indented(hint), "dim"))
    elif not post.deleted:
        text = post_text(post) if post.label else chat_text(post.text, with_targets=True)
        lines.append(indented(safe_block(text).strip("\n")))
        links = chat_links(post.text) if "@" in post.text else ()
        mentions = [link for link in links if link.target.kind == "feed" and link.label]
        lines += await names.mention_notes((link.label, link.target.to) for link in mentions)
    # Indented less than the text, which therefore cannot imitate them.
    lines += [
        f"  [{safe_line(expression) or _('Like')}] {', '.join(map(names.name, feeds))}"
        for expression, feeds in reactions.items()
    ]
    return "\n".join(lines) + "\n"


def _header(post: DecryptedPost, names: Names, out: Output) -> str:
    before_name = [local_time(believable_ms(post.timestamp, post.received))]
    if post.edited:
        before_name.append(_("edited"))
    if post.deleted:
        before_name.append(_("deleted by its author"))
    if post.hidden_by:
        before_name.append(_("hidden by the steward"))
    after_name = [short_id(post.key)]
    # A request is an unasked message from somebody whom the owner does not know.
    if post.is_request:
        after_name.append(_("request"))
    if post.earlier == "from":
        after_name.append(_("from your old identity"))
    elif post.earlier == "to":
        after_name.append(_("to your old identity"))
    if post.delivery:
        after_name.append(_describe_delivery(post.delivery, names))
    parts = [out.style(note, "dim") for note in before_name]
    parts.append(out.style(names.name(post.author), "bold"))
    parts += [out.style(note, "dim") for note in after_name]
    return "  ".join(parts)


def _describe_delivery(delivery: Delivery, names: Names) -> str:
    """Describe how far an own post has come, with names if only some readers have it."""
    if delivery.reached and delivery.pending:
        return _("delivered to {some} of {all}: {people}").format(
            some=WORDS.number(len(delivery.reached)),
            all=WORDS.number(len(delivery.reached) + len(delivery.pending)),
            people=", ".join(map(names.name, delivery.reached)),
        )
    states = {"waiting": _("waiting"), "on-its-way": _("on its way"), "delivered": _("delivered")}
    return states[delivery.state]


def _warning(post: DecryptedPost) -> str:
    return f"{_('Content warning:')} {safe_line(post.content_warning)}"


def post_text(post: DecryptedPost) -> str:
    """Return a post's content warning or text, or the label and title of another app's message.

    For a post that is deleted or hidden, it returns a note that says so.
    """
    if post.deleted:
        return _("deleted by its author")
    if post.hidden_by:
        return _("hidden by the steward")
    if post.content_warning:
        return _warning(post)
    return ": ".join(filter(None, (post.label and _(post.label), post.subject, post.text)))


def text_preview(text: str) -> str:
    """Return the start of a chat message on one line, without markup."""
    return safe_line(chat_text(text), PREVIEW_CELLS)
