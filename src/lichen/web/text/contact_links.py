"""Renders a plain text in which only phone numbers and e-mail addresses are links."""

from markupsafe import Markup

from lichen.text.contact_details import contact_details

_LINK = Markup('<a href="{}" dir="ltr">{}</a>')


def contact_links(text: str) -> Markup:
    """Escape a text, and link its phone numbers and e-mail addresses."""
    pieces: list[str] = []
    for line in text.splitlines(keepends=True):
        done = 0
        for start, end, href in contact_details(line):
            pieces += [line[done:start], _LINK.format(href, line[start:end])]
            done = end
        pieces.append(line[done:])
    return Markup().join(pieces)
