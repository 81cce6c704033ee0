"""A chat message with more files than fit into one is sent in parts.

The first has the text and the quote, and the others only files. All are published together.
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
"""About eighteen fit if they have no descriptions, so a part is rarely prepared twice."""
_TOO_LONG = "invalid"

Prepare = Callable[[PrivatePostRequest], Awaitable[Prepared]]


async def prepare_parts(prepare: Prepare, request: PrivatePostRequest) -> list[Prepared]:
    """Prepare one message if that fits, or else several. Raises ApiError."""
    words, files = split_text(request.text)
    if split_text(words)[1]:
        raise ApiError("usage", N_("Send at most {most} files at once.", most=SPLIT_MAX))
    try:
        return [await prepare(request)]
    except ApiError as error:
        if error.slug != _TOO_LONG or not files:
            raise
    links = [each.markdown for each in files]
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
    """Return a message with as many of the links as fit, and their number."""
    least = 0 if beginning.text.strip() else 1
    count = len(links)
    while True:
        text = with_links(beginning.text, links[:count])
        try:
            return await prepare(replace(beginning, text=text)), count
        except ApiError as error:
            if error.slug != _TOO_LONG or count == least:
                raise
        count -= 1


def check_files_exist(peer: Peer, text: str) -> None:
    """Raise ApiError if an upload was lost while its message waited, as in a restore. Blocks."""
    links = (parse_unbox_link(each.link) for each in split_text(text)[1])
    if any(link and peer.blobs.size(BlobId(link.target)) is None for link in links):
        raise ApiError("not-found", N_("A file of this message is missing. Attach it again."))


def without_part(typed: str, sent: str) -> str | None:
    """Return what precedes ``sent`` in a typed text, or None unless that can be its last part."""
    sent_words, sent_files = split_text(sent)
    words, files = split_text(typed)
    count = len(sent_files)
    if sent_words or not count or files[-count:] != sent_files:
        return None
    return with_links(words, [each.markdown for each in files[:-count]])
