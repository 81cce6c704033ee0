"""Short summaries of the messages of circles and polls, for commands that list messages.

``COMMANDS`` in this package lists the message types, and the function for each is found by its
name, ``TYPE_line``. All have the same parameters. A content is whatever its author signed, so any
field may be missing or malformed, and a summary says what it claims, not whether it counts. The
formats are in ``docs/reference/messages.md``.
"""

from lichen.apps.circles.content import is_withdrawal, title_of
from lichen.feed.circles import feeds_in
from lichen.sdk.cli import Content, NameLookup, _, safe_line, short_id


def circle_line(content: Content, _author: str, names: NameLookup) -> str:
    """Describe the founding of a circle, or an entry of its minutes, the steward's record."""
    # Each entry names the one before it in ``after``. The founding has none.
    if "after" not in content:
        return f"{_('founds a circle')}\n{_text(content, 'name')}".strip()
    # ``left`` says that the people in ``remove`` went of their own accord.
    removal_sentence = _("Left: {people}") if content.get("left") else _("Removed: {people}")
    feeds_by_sentence = {
        _("Admitted: {people}"): feeds_in(content.get("add")),
        removal_sentence: feeds_in(content.get("remove")),
        _("{people} became the steward."): feeds_in([content.get("steward")]),
    }
    changes = [
        sentence.format(people=", ".join(map(names.name, feeds)))
        for sentence, feeds in feeds_by_sentence.items()
        if feeds
    ]
    return "\n".join([_about(_("changes the circle {id}"), content, "circle"), *changes])


def circle_member_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a request to join a circle, a notice of leaving, or another notice of a member.

    ``joined`` is true for a request and false for leaving. A request can carry other fields too,
    such as ``reads``, so those decide only if ``joined`` is absent.
    """
    if "joined" not in content:
        if "reads" in content:  # says which features the author's program has
            return _("has updated Lichen")
        if "profile" in content or "nickname" in content:
            return _about(_("changes their profile in the circle {id}"), content, "circle")
        # An offer to take a poster's requests, an offer to host, or the use of a member's link.
        if any(field in content for field in ("door", "hosting", "invited")):
            return _about(_("changes the circle {id}"), content, "circle")
    if content.get("joined"):
        return _about(_("asks to join the circle {id}"), content, "circle")
    return _about(_("leaves the circle {id}"), content, "circle")


def poll_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a poll, with its title on a second line."""
    return f"{_('asks a question')}\n{title_of(content)}".strip()


def position_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe an answer to a poll, with its reason on a second line."""
    return f"{_about(_('answers the question {id}'), content)}\n{_text(content, 'reason')}".strip()


def poll_change_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a correction or an extension, with a new title on a second line."""
    return f"{_about(_('changes the question {id}'), content)}\n{title_of(content)}".strip()


def poll_omit_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a closer's confirmation that a withdrawn answer will not be counted."""
    return _about(_("confirms that an answer to {id} is withdrawn"), content)


def poll_close_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a close, the message that ends a poll and lists the counted answers."""
    return _about(_("closes the question {id}"), content)


def poll_resolution_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe an outcome, with its text on a second line, or the withdrawal of a poll.

    An outcome says what follows from a result. Both have the same message type.
    """
    if is_withdrawal(content):
        return _about(_("withdraws the question {id}"), content)
    return f"{_about(_('writes the outcome of {id}'), content)}\n{_text(content, 'body')}".strip()


def _about(sentence: str, content: Content, field: str = "root") -> str:
    """Fill ``{id}`` in a sentence with the short id in a field. ``root`` names a message's poll."""
    return sentence.format(id=short_id(_text(content, field)))


def _text(content: Content, field: str) -> str:
    """Return a field as one line that is safe for a terminal; empty unless it is a text."""
    value = content.get(field)
    return safe_line(value) if isinstance(value, str) else ""
