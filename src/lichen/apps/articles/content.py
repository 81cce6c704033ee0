"""The message of an article, in the format of Patchwork and Patchfox.

It is ``{type: "blog", title, summary, blog, thumbnail, mentions}``. A message is too short for a
long text, so ``blog`` is the id of a blob, a separate file, with the Markdown. Contents are
untrusted: a member of the wrong type counts as absent.
"""

from collections.abc import Mapping

from lichen.feed.canonical import JsonValue
from lichen.feed.message import BlobId
from lichen.feed.refs import is_blob_id
from lichen.sdk import link_of
from lichen.text.lines import clean_line

TYPE = "blog"
LINES = {"title": 200, "summary": 500, "contentWarning": 200}
"""The one-line members, with their maximum lengths in characters."""
TEXT_BYTES_MAX = 256_000
"""The size limit of a text that is published or shown: about 40,000 words."""


def line_of(content: Mapping[str, JsonValue], name: str) -> str:
    """Return the member ``name`` of ``LINES`` as one line, shortened to its limit; "" if absent."""
    value = content.get(name)
    return clean_line(value, LINES[name]) if isinstance(value, str) else ""


def title_of(content: Mapping[str, JsonValue]) -> str:
    """Return the title to show in lists: the content warning if there is one, else the title."""
    return line_of(content, "contentWarning") or line_of(content, "title")


def blob_of(content: Mapping[str, JsonValue], name: str) -> BlobId | None:
    """Return the blob that a member names, as an id or as ``{link}``; None if it names none."""
    link = link_of(content.get(name))
    return link if is_blob_id(link) else None
