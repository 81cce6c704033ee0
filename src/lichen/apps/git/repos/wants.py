"""Pure rules for which packs of a repository are fetched.

For a kept repository, these are the packs of maintainers, the packs that their pushes build on, and
those of people whom the user follows or requested. Everybody else has a small allowance. Sizes in
messages can be false, so a missing pack counts as the largest possible blob.
"""

from collections import Counter
from collections.abc import Callable, Collection, Sequence

import msgspec

from lichen.apps.git import limits
from lichen.apps.git.content import File, Update
from lichen.feed.boxes.blobs import BLOB_BYTES_MAX
from lichen.feed.message import BlobId, FeedId, MsgId

Sizes = Callable[[BlobId], int | None]


class PackSet(msgspec.Struct, frozen=True):
    """The packs of one push, which are checked together. ``key`` is its last update."""

    key: MsgId
    author: FeedId
    packs: tuple[File, ...]
    is_needed: bool
    """The refs depend on it, or the user requested it."""
    is_stranger: bool = False
    """It is fetched within the allowance for strangers."""


def needed_by(ordered: Sequence[Update], first: Collection[MsgId]) -> set[MsgId]:
    """Return these updates and all whose packs they build on, including missing ones."""
    needed = set(first)
    for update in reversed(ordered):
        if update.key in needed:
            needed.update(update.needs)
    return needed


def pack_sets_of(ordered: Sequence[Update], needed: Collection[MsgId]) -> list[PackSet]:
    """Return the packs of each push, oldest first. Pushes whose refs are missing are skipped."""
    partial: dict[tuple[FeedId, MsgId], list[File]] = {}
    found = []
    for update in ordered:
        packs = [pack for link in update.needs for pack in partial.pop((update.author, link), ())]
        packs += update.packs
        if update.is_partial and not update.refs:
            partial[update.author, update.key] = packs
        elif packs:
            found.append(PackSet(update.key, update.author, tuple(packs), update.key in needed))
    return found


def within_allowance(
    pack_sets: Sequence[PackSet], size_of: Sizes, refused: Collection[MsgId]
) -> list[PackSet]:
    """Return the strangers' pushes to fetch. A refused pack uses up its author's allowance."""
    spent: Counter[FeedId] = Counter()
    counts: Counter[FeedId] = Counter()
    sizes = {each.key: [size_of(pack.link) for pack in each.packs] for each in pack_sets}
    allowed, total = [], 0
    for each in sorted(pack_sets, key=lambda each: None in sizes[each.key]):
        cost = sum(BLOB_BYTES_MAX if size is None else size for size in sizes[each.key])
        spent[each.author] += cost
        counts[each.author] += len(each.packs)
        if (
            spent[each.author] <= limits.STRANGER_BYTES_MAX
            and counts[each.author] <= limits.STRANGER_PACKS_MAX
            and total + cost <= limits.STRANGERS_BYTES_MAX
        ):
            total += cost
            allowed.append(msgspec.structs.replace(each, is_stranger=True))
        else:
            total += sum(filter(None, sizes[each.key]))
        if each.key in refused:
            spent[each.author] += limits.STRANGER_BYTES_MAX
    return allowed
