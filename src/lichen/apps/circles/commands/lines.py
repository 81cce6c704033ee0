"""One-line summaries of the messages of circles and polls."""

from lichen.apps.circles.content import is_withdrawal, title_of
from lichen.feed.circles import feeds_in
from lichen.sdk.cli import Content, NameLookup, _, safe_line, short_id


def circle_line(content: Content, _author: str, names: NameLookup) -> str:
    """Describe the founding of a circle, or an entry of its minutes."""
    if "after" not in content:
        return f"{_('founds a circle')}\n{_text(content, 'name')}".strip()
    removed = _("Left: {people}") if content.get("left") else _("Removed: {people}")
    people = {
        _("Admitted: {people}"): feeds_in(content.get("add")),
        removed: feeds_in(content.get("remove")),
        _("{people} became the steward."): feeds_in([content.get("steward")]),
    }
    changes = [
        sentence.format(people=", ".join(map(names.name, feeds)))
        for sentence, feeds in people.items()
        if feeds
    ]
    return "\n".join([_about(_("changes the circle {id}"), content, "circle"), *changes])


def circle_member_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a request to join a circle, a notice of leaving, or of an update."""
    if "reads" in content and "joined" not in content:
        return _("has updated Lichen")
    if ("profile" in content or "nickname" in content) and "joined" not in content:
        return _about(_("changes their profile in the circle {id}"), content, "circle")
    if (
        any(field in content for field in ("door", "hosting", "invited"))
        and "joined" not in content
    ):
        return _about(_("changes the circle {id}"), content, "circle")
    does = (
        _("asks to join the circle {id}") if content.get("joined") else _("leaves the circle {id}")
    )
    return _about(does, content, "circle")


def poll_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a poll, with its title on a second line."""
    return f"{_('asks a question')}\n{title_of(content)}".strip()


def position_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe an answer, with its reason on a second line."""
    return f"{_about(_('answers the question {id}'), content)}\n{_text(content, 'reason')}".strip()


def poll_change_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a correction or an extension, with a new title on a second line."""
    return f"{_about(_('changes the question {id}'), content)}\n{title_of(content)}".strip()


def poll_omit_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe an omission of answers."""
    return _about(_("confirms that an answer to {id} is withdrawn"), content)


def poll_close_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a close."""
    return _about(_("closes the question {id}"), content)


def poll_resolution_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe an outcome, with its text on a second line."""
    if is_withdrawal(content):
        return _about(_("withdraws the question {id}"), content)
    return f"{_about(_('writes the outcome of {id}'), content)}\n{_text(content, 'body')}".strip()


def _about(words: str, content: Content, member: str = "root") -> str:
    return words.format(id=short_id(_text(content, member)))


def _text(content: Content, member: str) -> str:
    value = content.get(member)
    return safe_line(value) if isinstance(value, str) else ""
