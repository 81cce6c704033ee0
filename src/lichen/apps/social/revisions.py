"""The methods ``social.edit``, ``social.delete`` and ``social.history``.

A signed message cannot change. So an edit or deletion, together called a *revision*, is a new
message by the same author that names the original. Readers apply it: an ``Entry`` is a message with
its latest revision applied, and ``entry.change`` says whether it was edited or deleted.

Poncho Wonky, another Scuttlebutt program, reads edits only in its own format, ``post-edit``. So a
public edit is published twice: that *copy*, and then Lichen's ``edit``. The history shows the two
as one version. Revisions of private messages are passed on to the SDK, which encrypts them.

A ``received_no`` is a message's position in this peer's log, and is the cursor of the history.
"""

import asyncio
from collections.abc import AsyncIterator, Iterator
from itertools import chain, islice

from lichen.apps.social.api import Delete, Edit, History, Version
from lichen.apps.social.posts import with_names
from lichen.apps.social.publish import is_encrypted, publish
from lichen.apps.social.queries.entries import read_numbers
from lichen.feed.revisions import DELETION, EDIT, REVISES, Content, copy_of, is_copy_of
from lichen.sdk import (
    EVERYTHING,
    ApiError,
    Peer,
    Published,
    delete_private,
    edit_private,
    link_text,
)
from lichen.sdk.mentions import parse_choices
from lichen.sdk.web import Entry, find_entry, read_entry
from lichen.words import N_

PAGE_VERSIONS = 10
"""The number of versions read at once; each may fill a screen."""


def check_revisable(peer: Peer, entry: Entry, kind: str) -> None:
    """Raise ApiError unless the owner may publish this revision of a message in public.

    ``kind`` is ``EDIT`` or ``DELETION``.
    """
    if entry.author != peer.id:
        raise ApiError("refused", N_("Only the author can edit or delete a message."))
    if entry.is_private:
        raise ApiError("usage", N_("Edit or delete a private message in its chat."))
    if entry.type not in REVISES[kind]:
        raise ApiError(
            "usage",
            N_("Only posts can be edited.")
            if kind == EDIT
            else N_("Only posts and articles can be deleted."),
        )
    if kind == EDIT and entry.change == "deleted":
        raise ApiError("refused", N_("This post was deleted, so it cannot be edited."))


async def edit(peer: Peer, request: Edit) -> Published:
    """Replace the text of one of the owner's posts. Raises ApiError."""
    if not request.text.strip():
        raise ApiError("usage", N_("A post needs text."))
    # The lock keeps another revision from being published between the checks and this one.
    async with peer.lock("social.revision"):
        entry = await find_entry(peer, request.id)
        if is_encrypted(peer, entry.key, request):
            choices = parse_choices({**request.people})
            return await edit_private(
                peer, entry.key, request.text, choices, dry_run=request.dry_run
            )
        check_revisable(peer, entry, EDIT)
        linked = await link_text(peer, request.text, request)
        content: Content = {"type": EDIT, "original": entry.key, "text": linked.text}
        if linked.mentions:
            content["mentions"] = linked.mentions
        is_already = linked.text == entry.text
        result = await publish(peer, content, request, is_already=is_already, copy=copy_of(content))
    if result.message:
        # Push the new text's files to other peers.
        linked.share(peer)
    if result.message or result.already:
        return result
    # This was a dry run, whose result also says whom the text would mention.
    return await with_names(peer, result, linked.resolved)


async def delete(peer: Peer, request: Delete) -> Published:
    """Publish a request to delete one of the owner's posts or articles. Raises ApiError."""
    async with peer.lock("social.revision"):
        entry = await find_entry(peer, request.id)
        if is_encrypted(peer, entry.key, request):
            return await delete_private(peer, entry.key, dry_run=request.dry_run)
        check_revisable(peer, entry, DELETION)
        content: Content = {"type": DELETION, "sequence": entry.sequence, "hash": entry.key}
        return await publish(peer, content, request, is_already=entry.change == "deleted")


def versions_of(peer: Peer, entry: Entry, before: int | None = None) -> list[Version]:
    """Return a page of a post's versions, newest first; the last page ends with the original.

    ``before`` is the ``received_no`` of the previous page's last version. A deleted post, and a
    message of another type, has no versions.
    """
    if entry.type != "post" or entry.change == "deleted":
        return []
    revisions = _edits(peer, entry, before or EVERYTHING)
    edits = (revision for revision in revisions if not _is_copy(peer, revision))
    original = read_entry(entry.stored.signed)  # as it was signed, without its edits
    return [_as_version(message) for message in islice(chain(edits, [original]), PAGE_VERSIONS)]


def _as_version(message: Entry) -> Version:
    text = message.content.get("text")
    return Version(
        message.key, message.received_no, message.shown_ms, text if isinstance(text, str) else ""
    )


def _edits(peer: Peer, post: Entry, before: int) -> Iterator[Entry]:
    """Yield the edits of a post that were received before a position, newest first."""
    sql = (
        "SELECT received_no FROM revisions WHERE original = ? AND is_deletion = 0"
        " AND received_no < ? ORDER BY received_no DESC LIMIT ?"
    )
    while numbers := read_numbers(peer, sql, post.received_no, before, PAGE_VERSIONS):
        yield from map(read_entry, peer.log.at_numbers(numbers))
        before = numbers[-1]


def _is_copy(peer: Peer, entry: Entry) -> bool:
    """Return whether a message repeats the edit next to it in its feed."""
    beside = (peer.log.at(entry.author, entry.sequence + step) for step in (1, -1))
    return any(
        is_copy_of(entry.content, read_entry(neighbour).content)
        for neighbour in beside
        if neighbour
    )


async def history(peer: Peer, request: History) -> AsyncIterator[Version]:
    """Stream the versions of a post, newest first."""
    entry = await find_entry(peer, request.id)
    before = None
    # The original is the last version, so the cursor ends at its number.
    while before != entry.received_no:
        versions = await asyncio.to_thread(versions_of, peer, entry, before)
        if not versions:
            return
        for version in versions:
            yield version
        before = versions[-1].received_no
