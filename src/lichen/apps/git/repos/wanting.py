"""Which packs of a repository are fetched. Pure.

Of a kept repository: those of people who count, those that their pushes build on, and those of
people whom the user follows or asked for. Everybody else has a small allowance. Sizes in messages
can be false, so a pack that is not here counts as the largest blob.
"""

from collections import Counter
from collections.abc import Callable, Collection, Sequence

import msgspec

from lichen.apps.git import limits
from lichen.apps.git.content import File, Update
from lichen.feed.boxes.blobs import BLOB_BYTES_MAX
from lichen.feed.message import BlobId, FeedId, MsgId

Sizes = Callable[[BlobId], int | None]


class Delivery(msgspec.Struct, frozen=True):
    """The packs of one push, which are checked together. ``key`` is its last update."""

    key: MsgId
    author: FeedId
    packs: tuple[File, ...]
    is_needed: bool
    """The refs depend on it, or the user asked for it."""
    is_strange: bool = False
    """It is fetched within the allowance of strangers."""


def needed_by(ordered: Sequence[Update], first: Collection[MsgId]) -> set[MsgId]:
    """Return these updates and all whose packs they build on, also those that are not here."""
    needed = set(first)
    for update in reversed(ordered):
        if update.key in needed:
            needed.update(update.needs)
    return needed


def deliveries_of(ordered: Sequence[Update], needed: Collection[MsgId]) -> list[Delivery]:
    """Return the packs of each push, oldest first; a push whose refs have not come is left out."""
    begun: dict[tuple[FeedId, MsgId], list[File]] = {}
    found = []
    for update in ordered:
        packs = [pack for link in update.needs for pack in begun.pop((update.author, link), ())]
        packs += update.packs
        if update.is_partial and not update.refs:
            begun[update.author, update.key] = packs
        elif packs:
            found.append(Delivery(update.key, update.author, tuple(packs), update.key in needed))
    return found


def within_allowance(
    deliveries: Sequence[Delivery], size_of: Sizes, refused: Collection[MsgId]
) -> list[Delivery]:
    """Return the pushes of strangers that are fetched. A refused pack ends its author's share."""
    spent: Counter[FeedId] = Counter()
    counts: Counter[FeedId] = Counter()
    sizes = {each.key: [size_of(pack.link) for pack in each.packs] for each in deliveries}
    allowed, total = [], 0
    for each in sorted(deliveries, key=lambda each: None in sizes[each.key]):
        cost = sum(BLOB_BYTES_MAX if size is None else size for size in sizes[each.key])
        spent[each.author] += cost
        counts[each.author] += len(each.packs)
        if (
            spent[each.author] <= limits.STRANGER_BYTES_MAX
            and counts[each.author] <= limits.STRANGER_PACKS_MAX
            and total + cost <= limits.STRANGERS_BYTES_MAX
        ):
            total += cost
            allowed.append(msgspec.structs.replace(each, is_strange=True))
        else:
            total += sum(filter(None, sizes[each.key]))
        if each.key in refused:
            spent[each.author] += limits.STRANGER_BYTES_MAX
    return allowed
