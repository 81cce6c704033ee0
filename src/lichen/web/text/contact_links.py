"""Renders a plain text in which only phone numbers and e-mail addresses are links.

Right-to-left text would show the groups of a phone number backwards, so a number without a link is
put in ``<bdo dir="ltr">``. In a mere isolate, groups of Arabic digits would still turn around.
"""

from markupsafe import Markup

from lichen.text.contact_details import contact_details, phone_like_spans
from lichen.words.isolates import has_right_to_left

_LINK = Markup('<a href="{}" dir="ltr">{}</a>')
_LEFT_TO_RIGHT = Markup('<bdo dir="ltr">{}</bdo>')


def contact_links(text: str) -> Markup:
    """Escape a text, and link its phone numbers and e-mail addresses."""
    unlinked = _with_ordered_numbers if has_right_to_left(text) else str
    pieces: list[str] = []
    for line in text.splitlines(keepends=True):
        done = 0
        for start, end, href in contact_details(line):
            pieces += [unlinked(line[done:start]), _LINK.format(href, line[start:end])]
            done = end
        pieces.append(unlinked(line[done:]))
    return Markup().join(pieces)


def ordered_numbers(text: str) -> str:
    """Keep the phone numbers of a text in typed order, without links. Templates escape the rest."""
    return _with_ordered_numbers(text) if has_right_to_left(text) else text


def _with_ordered_numbers(text: str) -> str:
    pieces: list[str] = []
    done = 0
    for start, end in phone_like_spans(text):
        pieces += [text[done:start], _LEFT_TO_RIGHT.format(text[start:end])]
        done = end
    return Markup().join([*pieces, text[done:]])
