"""Splits a chat message that has more files than fit into one message into several *parts*.

A signed message has a size limit, and each file is a Markdown link at the end of the text. The
first part has the words and the quote, and the others only files. ``chat.py`` publishes all parts
together. The words themselves are not split: if they are too long, the message is refused.
"""

from collections.abc import Awaitable, Callable, Sequence

from msgspec.structs import replace

from lichen.appkit.private_posts import Prepared
from lichen.appkit.private_requests import PrivatePostRequest
from lichen.feed.boxes.links import parse_unbox_link
from lichen.feed.message import BlobId
from lichen.node.attachments.fields import SPLIT_MAX, split_text
from lichen.node.errors import ApiError
from lichen.node.interface.peer import Peer
from lichen.text.file_names import with_links
from lichen.words import N_

PART_FILES_MAX = 10
"""The most files in a part.

About eighteen fit if they have no descriptions, so a part is rarely prepared twice.
"""
_TOO_LONG = "invalid"
"""The slug of the ApiError for a content that is refused, as one that is too long is."""

Prepare = Callable[[PrivatePostRequest], Awaitable[Prepared]]
"""An app's function that builds a post without publishing it. It raises ApiError if too long."""


async def prepare_parts(prepare: Prepare, request: PrivatePostRequest) -> list[Prepared]:
    """Prepare one message if that fits, or else several. Raises ApiError."""
    words, files = split_text(request.text)
    # ``split_text`` takes off at most ``SPLIT_MAX`` files, and leaves any others with the words.
    if split_text(words)[1]:
        raise ApiError("usage", N_("Send at most {most} files at once.", most=SPLIT_MAX))
    try:
        return [await prepare(request)]
    except ApiError as error:
        if error.slug != _TOO_LONG or not files:
            raise
    links = [file.markdown for file in files]
    parts: list[Prepared] = []
    while links:
        beginning = PrivatePostRequest(text="") if parts else replace(request, text=words)
        part, count = await _fill(prepare, beginning, links[:PART_FILES_MAX])
        parts.append(part)
        del links[:count]
    return parts


async def _fill(
    prepare: Prepare, beginning: PrivatePostRequest, links: Sequence[str]
) -> tuple[Prepared, int]:
    """Return a part with ``beginning`` and as many of the links as fit, and their number."""
    # A part without words needs a file, or it would be empty.
    count_min = 0 if beginning.text.strip() else 1
    count = len(links)
    while True:
        text = with_links(beginning.text, links[:count])
        try:
            return await prepare(replace(beginning, text=text)), count
        except ApiError as error:
            if error.slug != _TOO_LONG or count == count_min:
                raise
        count -= 1


def check_files_exist(peer: Peer, text: str) -> None:
    """Raise ApiError if a file that a text links is no longer stored. Call it in a thread.

    A restore from a backup can lose an upload while its message waits in a browser's outbox.
    Readers would then see a picture that never arrives.
    """
    links = (parse_unbox_link(file.link) for file in split_text(text)[1])
    if any(link and peer.blobs.size(BlobId(link.target)) is None for link in links):
        raise ApiError("not-found", N_("A file of this message is missing. Attach it again."))


def without_part(typed: str, sent: str) -> str | None:
    """Return a typed text without the files at its end that were sent as the part ``sent``.

    Returns None unless ``sent`` has only files, and they are the last of ``typed``. With this, a
    form that is submitted twice is recognised even if it was split.
    """
    sent_words, sent_files = split_text(sent)
    words, files = split_text(typed)
    count = len(sent_files)
    if sent_words or not count or files[-count:] != sent_files:
        return None
    return with_links(words, [file.markdown for file in files[:-count]])
