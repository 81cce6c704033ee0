"""Pure rules for republications, with which a repository does without people who have left.

A clone needs the messages and packs of former maintainers, which a block can keep from a mirror. A
*republication* is an update without refs in which a maintainer supplies both in their own feed:

- Its packs have the objects that the refs reach, and that the present maintainers' packs lack.
- Its files ``standIns`` describe the former maintainers' updates that count. Each *stand-in* has
  the id, author, links and refs of one such update, but no packs and no texts. Updates that do not
  count have stand-ins without refs, because their links order the others.

Only a reader who lacks messages of a former maintainer uses stand-ins, and only in place of missing
messages. A reader who has a message but not its objects takes that ref's value from the stand-in.

The ordinary rules apply to stand-ins. So a republication is nobody's push or approval, moves no ref
for the team, and follows later changes of the team. A reader without the messages has to take its
author's word. It therefore counts only from somebody who could have moved the refs alone.

An *update* is one ``git-update`` message, and its *packs* are files of git objects. ``Trust`` says
whose updates *count*. It is read from the numbered *lists* of maintainers that the repository's
owner publishes, and an update names the last list that its author knew in ``team``. A *threshold*
is how many maintainers must push a commit. ``team/republish.py`` writes republications, and
``repos/mirror.py`` reads them.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import cast

import msgspec
from msgspec.structs import replace

from lichen.apps.git.content import Content, Update, parse_update
from lichen.apps.git.limits import STAND_INS_PER_FILE_MAX
from lichen.apps.git.team.rules import Trust
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.text.pinned import nests_too_deeply


class _Entry(msgspec.Struct, frozen=True):
    """A stand-in as it is written in a file, which is a JSON list of these.

    ``content`` has members of a ``git-update``.
    """

    key: MsgId
    author: FeedId
    sequence: int
    timestamp: float
    content: dict[str, object]


class Republication(msgspec.Struct, frozen=True):
    """A republication that counts, and what it replaces."""

    key: MsgId
    author: FeedId
    covered: dict[FeedId, int]
    """The former maintainers whose removal its author knew of, with the last counting sequence."""
    stand_ins: list[Update]


def is_valid_republication(update: Update, trust: Trust) -> bool:
    """Return whether an update is a republication whose author's word counts.

    That is any maintainer, or with a threshold the owner, as for the default branch (``had_head``).
    The list that it names must be here, because that decides which former maintainers it covers.
    """
    is_by_team = trust.counts(update) and update.team in trust.lists
    return bool(update.stand_in_files) and is_by_team and trust.had_head(update)


def read_republication(update: Update, stand_ins: Iterable[Update], trust: Trust) -> Republication:
    """Return what a valid republication covers, without the stand-ins that it may not give.

    Only a departure that its author knew of is covered. Otherwise a maintainer could invent
    approvals in advance, for the time after somebody has left.
    """
    assert update.team is not None, "a valid republication names a list"
    known_list = trust.lists[update.team]
    covered = {
        feed: departure.last
        for feed, departure in trust.former.items()
        if departure.number <= known_list
    }
    # A stand-in that would count is dropped unless its author is covered. One that does not count
    # keeps only its links.
    allowed = [
        stand_in if trust.counts(stand_in) else replace(stand_in, refs={}, head=None)
        for stand_in in stand_ins
        if stand_in.author in covered or not trust.counts(stand_in)
    ]
    return Republication(update.key, update.author, covered, allowed)


def with_stand_ins(
    updates: Sequence[Update], republication: Republication, received: Mapping[FeedId, int]
) -> list[Update]:
    """Return the updates, and the stand-ins beyond the part of each feed that was ``received``.

    ``received`` maps feeds to the last sequence that is stored; an absent feed counts as 0. A
    reader who has all that counts of the covered feeds gets no stand-in at all.
    """
    if all(received.get(feed, 0) >= last for feed, last in republication.covered.items()):
        return [*updates]
    update_ids = {update.key for update in updates}
    missing = (
        stand_in
        for stand_in in republication.stand_ins
        if stand_in.key not in update_ids and stand_in.sequence > received.get(stand_in.author, 0)
    )
    return [*updates, *missing]


def encode_stand_ins(updates: Sequence[Update]) -> list[bytes]:
    """Return the files that describe some updates, the same bytes for the same updates.

    There is a file even for no updates, because only its files make an update a republication.
    """
    entries = [
        _Entry(
            key=update.key,
            author=update.author,
            sequence=update.sequence,
            timestamp=update.claimed_ms,
            content=_members_of(update),
        )
        for update in updates
    ]
    starts = range(0, len(entries) or 1, STAND_INS_PER_FILE_MAX)
    return [
        msgspec.json.encode(entries[start : start + STAND_INS_PER_FILE_MAX], order="deterministic")
        for start in starts
    ]


def _members_of(update: Update) -> dict[str, object]:
    """Return the members of an update that order it and set refs, without empty ones."""
    members: dict[str, object] = {
        "refs": update.refs,
        "refsBranch": update.after,
        "head": update.head,
        "proposal": update.is_proposal,
        "applied": update.applied,
        "team": update.team,
    }
    return {name: value for name, value in members.items() if value}


def parse_stand_ins(files: Iterable[bytes]) -> list[Update] | None:
    """Return the stand-ins in the files of a republication; None if a file is malformed."""
    stand_ins: list[Update] = []
    for data in files:
        # Versions of Python differ in how deeply nested JSON they can read, and all peers must
        # agree.
        if nests_too_deeply(data):
            return None
        try:
            entries = msgspec.json.decode(data, type=list[_Entry])
        except msgspec.DecodeError, UnicodeError, RecursionError:
            return None
        has_ids = all(is_msg_id(entry.key) and is_feed_id(entry.author) for entry in entries)
        if len(entries) > STAND_INS_PER_FILE_MAX or not has_ids:
            return None
        stand_ins += map(_parse_entry, entries)
    return stand_ins


def _parse_entry(entry: _Entry) -> Update:
    content = cast("Content", entry.content)
    update = parse_update(entry.key, entry.author, entry.sequence, entry.timestamp, content)
    # The objects come with the republication, so a stand-in makes nobody fetch anything.
    return replace(update, needs=(), packs=(), indexes=(), stand_in_files=(), is_partial=False)
