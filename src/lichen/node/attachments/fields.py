"""The fields of a composer: a text without the links at its end, and those links as attachments.

Drafts and messages hold one Markdown text. It is split when a form is shown, and joined when the
form is read, so pages need not know of this. A link within the text stays where it is.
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
_ESCAPED = re.compile(r"\\([!-/:-@\[-`{-~])")
_PLAYED = re.compile("^(audio|video):")


class Attached(msgspec.Struct, frozen=True):
    """An attachment in a form. ``label`` is its description or name, as plain text."""

    markdown: str
    link: str
    label: str
    is_picture: bool


def split_text(text: str) -> tuple[str, list[Attached]]:
    """Return a text without the paragraphs at its end that only link a file, and those files."""
    words = text
    files = list[Attached]()
    while len(files) < SPLIT_MAX:
        before, _, last = words.rstrip().rpartition("\n\n")
        found = _FILE.fullmatch(last.lstrip("\n"))
        if found is None or found[3] in before:
            break
        words = before
        files.insert(0, _attached(found))
    return words, files


def join_fields(form: Mapping[str, str]) -> dict[str, str]:
    """Return a form with its attachments at the end of ``text``, or else of ``description``."""
    joined = dict(form)
    name = "text" if "text" in form else "description"
    links = []
    for file in map(_attached, _FILE.finditer(joined.pop(ATTACHED, ""))):
        if joined.pop(REMOVES + file.link, "") or file.link in form.get(name, ""):
            continue
        typed = joined.pop(DESCRIBES + file.link, file.label)
        described = f"![{label_of(typed, DESCRIPTION_CHARACTERS_MAX)}]({file.link})"
        links.append(file.markdown if typed == file.label else described)
    if links:
        joined[name] = with_links(form.get(name, ""), links)
    return joined


def _attached(found: re.Match[str]) -> Attached:
    label = _ESCAPED.sub(r"\1", found[2]).replace("&amp;", "&")
    is_picture = bool(found[1]) and not _PLAYED.match(label)
    return Attached(found[0], found[3], _PLAYED.sub("", label), is_picture)
