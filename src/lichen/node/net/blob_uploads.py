"""Releases the uploads of a hosted member that no message or draft names.

A hosted member's peer runs on a host's computer, where the files that they upload count against a
quota and are never evicted. A *released* file is ordinary cache instead, and does not count. A file
is released when the messages that named it are deleted or edited, or when it was never sent and no
draft has named it for a week. Until then its form may still be open.

An upload is a blob with the mark ``ADDED`` (by a program), ``UNSENT`` (attached to a draft) or
``SENT`` (with a message). A *review* runs, for example, before an eviction, before an upload is
refused, and in the host's regular review of files.

Releasing deletes nothing, and each review decides anew, so a file that is named again, or whose
week a wrong clock has cut short, is protected again.
"""

import asyncio
import time

from lichen.feed.marks import feed_mark
from lichen.feed.message import BlobId, FeedId
from lichen.node.net.blob_names import BlobNames, Naming
from lichen.node.net.blobs import ADDED, DRAFTED, SENT, UNSENT
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context


async def review_uploads(context: Context, names: BlobNames) -> Naming | None:
    """Release or protect each upload. Return what names which file, or None if that is unknown."""
    blobs = context.shell.blobs
    own_id = context.keyring.id
    # An upload holds the same lock while it is stored.
    async with context.lock("upload"):
        last_sequence = context.store.log.received(own_id)
        naming = await names.read()
        if naming is None:
            return None
        arrivals = await asyncio.to_thread(context.store.blobs.arrivals)
        # A message that was published meanwhile can name any file.
        knows_all_names = naming.is_complete and last_sequence == context.store.log.received(own_id)
        named = {name.blob for name in naming.current}
        withdrawn = {name.blob for name in naming.withdrawn}
        # A restore loses the marks of what was uploaded since the last full backup.
        for blob in _named_only_by(own_id, naming) & arrivals.keys():
            if blobs.mark(blob) is None:
                blobs.set_mark(blob, SENT)
        for blob, (_, arrived_s) in arrivals.items():
            mark = blobs.mark(blob)
            if mark not in (ADDED, SENT, UNSENT):
                continue
            if blob in named:
                blobs.set_released(blob, is_released=False)
            elif blob in naming.drafted:
                context.store.local.set_setting(DRAFTED + blob, time.time())
                blobs.set_released(blob, is_released=False)
            elif knows_all_names:
                # A sent file had a message, so its age does not release it, even if that message
                # is not found. Only a known deletion or edit does.
                is_old = mark != SENT and _is_old(context, blob, arrived_s)
                blobs.set_released(blob, is_released=is_old or blob in withdrawn)
    return naming


def _named_only_by(feed: FeedId, naming: Naming) -> set[BlobId]:
    """Return the files that somebody's messages name, and that nobody else's have ever named."""
    author_mark = feed_mark(feed)
    named_by_others = {
        name.blob for name in (*naming.current, *naming.withdrawn) if name.author != author_mark
    }
    return {name.blob for name in naming.current} - named_by_others


def _is_old(context: Context, blob: BlobId, arrived_s: float) -> bool:
    """Return whether a week has passed since a file was uploaded, or was last seen in a draft."""
    drafted_s = context.store.local.setting(DRAFTED + blob)
    since_s = drafted_s if isinstance(drafted_s, int | float) else arrived_s
    now_s = time.time()
    if since_s > now_s:  # the clock was ahead then, so the week begins now
        context.store.local.set_setting(DRAFTED + blob, now_s)
    return now_s - since_s > limits.UNNAMED_S_MAX
