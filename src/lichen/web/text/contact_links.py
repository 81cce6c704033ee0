"""Renders a plain text in which only phone numbers and e-mail addresses are links.

``web/rendering.py`` gives both public functions to the templates as filters. ``contact_links`` is
for texts without Markdown, such as a member's description of themselves. ``ordered_numbers`` is for
previews, such as the rows in a list of chats. ``markdown.py`` does the same for chat messages.

Right-to-left text would show the groups of a phone number backwards, so a number without a link is
put in ``<bdo dir="ltr">``. A Unicode isolate would not do: groups of Arabic digits would still turn
around in it. A text without right-to-left letters needs neither.

The texts are untrusted. ``Markup.format`` and ``Markup.join`` escape every plain string that they
get.
"""

from markupsafe import Markup

from lichen.text.contact_details import contact_details, phone_like_spans
from lichen.words.isolates import has_right_to_left

_LINK = Markup('<a href="{}" dir="ltr">{}</a>')
_LEFT_TO_RIGHT = Markup('<bdo dir="ltr">{}</bdo>')


def contact_links(text: str) -> Markup:
    """Escape a text, and link its phone numbers and e-mail addresses."""
    render_unlinked = _with_ordered_numbers if has_right_to_left(text) else str
    pieces: list[str] = []
    for line in text.splitlines(keepends=True):
        position = 0
        for start, end, href in contact_details(line):
            pieces += [render_unlinked(line[position:start]), _LINK.format(href, line[start:end])]
            position = end
        pieces.append(render_unlinked(line[position:]))
    return Markup().join(pieces)


def ordered_numbers(text: str) -> str:
    """Keep the phone numbers of a text in typed order, without making links.

    A text without right-to-left letters is returned as a plain string, which the template escapes.
    """
    return _with_ordered_numbers(text) if has_right_to_left(text) else text


def _with_ordered_numbers(text: str) -> str:
    """Return a text as escaped markup, with all that looks like a phone number left to right."""
    pieces: list[str] = []
    position = 0
    for start, end in phone_like_spans(text):
        pieces += [text[position:start], _LEFT_TO_RIGHT.format(text[start:end])]
        position = end
    return Markup().join([*pieces, text[position:]])
