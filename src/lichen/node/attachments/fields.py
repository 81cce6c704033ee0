"""The fields of a composer: a text without the links at its end, and those links as attachments.

A composer is a form for writing a message. Drafts and messages hold one Markdown text, which links
each attached file in a paragraph of its own. The form shows those files as thumbnails instead. So
the text is split when a form is shown (``split_text``), and joined when any form is read
(``join_fields``), and pages need not know of this. A link within the text stays where it is.
"""

import re
from collections.abc import Mapping

import msgspec

from lichen.feed.refs import KEY_PATTERN
from lichen.node.attachments.files import DESCRIBES, DESCRIPTION_CHARACTERS_MAX
from lichen.text.file_names import label_of, with_links

ATTACHED = "attached"
"""The field with the Markdown of the attachments, separated by spaces."""
REMOVES = "remove "
"""The prefix of the checkbox that removes an attachment; its link follows."""
SPLIT_MAX = 100
"""Further links stay in the text: each attachment has two fields, and a form at most 1,000."""
_FILE = re.compile(
    rf"(!?)\[((?:\\.|[^\[\]\\\n]){{0,2500}})\]\((&{KEY_PATTERN}\.sha256(?:\?unbox=[^)\s]*)?)\)"
)
"""A Markdown link to a blob. The groups are the ``!`` of an embedded file, the label and the link.

The link of an encrypted file has its key after ``?unbox=``.
"""
_ESCAPED = re.compile(r"\\([!-/:-@\[-`{-~])")
"""A punctuation mark that Markdown has escaped with a backslash."""
_PLAYED = re.compile("^(audio|video):")
"""The start of a recording's label. A recording is embedded with ``!``, but is no picture."""


class Attached(msgspec.Struct, frozen=True):
    """An attachment in a form."""

    markdown: str
    """The whole Markdown link, as it stood in the text."""
    link: str
    """The blob's id, with the key if the file is encrypted."""
    label: str
    """The description or name, as plain text."""
    is_picture: bool


def split_text(text: str) -> tuple[str, list[Attached]]:
    """Return a text without the paragraphs at its end that only link a file, and those files."""
    remaining = text
    files = list[Attached]()
    while len(files) < SPLIT_MAX:
        before, _, last = remaining.rstrip().rpartition("\n\n")
        match = _FILE.fullmatch(last.lstrip("\n"))
        # A file that the text also links earlier stays there, since ``join_fields`` would drop it.
        if match is None or match[3] in before:
            break
        remaining = before
        files.insert(0, _parse_attached(match))
    return remaining, files


def join_fields(form: Mapping[str, str]) -> dict[str, str]:
    """Return a form with its attachments at the end of ``text``, or else of ``description``.

    Attachments are left out if their checkbox removes them, or the writer has placed their link in
    the text. An unchanged description keeps the original Markdown.
    """
    joined = dict(form)
    text_field = "text" if "text" in form else "description"
    links = []
    for file in map(_parse_attached, _FILE.finditer(joined.pop(ATTACHED, ""))):
        if joined.pop(REMOVES + file.link, "") or file.link in form.get(text_field, ""):
            continue
        typed = joined.pop(DESCRIBES + file.link, file.label)
        described = f"![{label_of(typed, DESCRIPTION_CHARACTERS_MAX)}]({file.link})"
        links.append(file.markdown if typed == file.label else described)
    if links:
        joined[text_field] = with_links(form.get(text_field, ""), links)
    return joined


def _parse_attached(match: re.Match[str]) -> Attached:
    label = _ESCAPED.sub(r"\1", match[2]).replace("&amp;", "&")
    is_picture = bool(match[1]) and not _PLAYED.match(label)
    return Attached(match[0], match[3], _PLAYED.sub("", label), is_picture)
