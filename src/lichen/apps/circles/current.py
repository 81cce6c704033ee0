"""Which polls are not old, so that daily work need not read the others. Thread-safe.

Home, Activity and the automatic duties go through polls after every change. That must not get
slower as a circle's history grows, so they see only the *current* polls, through ``queries.py``.
``expiry.py`` says when a poll becomes *old*: about a month after it is finished. ``tallies.py``
keeps the counts of the current ones in memory.

A *place* is an id under which the index ``POLLS`` files polls: a circle, a private group or the
owner. Its polls are read once after the peer starts, one at a time, so that the old ones are never
all in memory. After that, a poll is judged again only if it has a new message, its time has come,
or it is current and a circle has changed. All are read again if earlier messages change, or the
clock goes back to when an old one was current.

The result is a *selection*. Each call makes a new one from a copy, so a selection that was returned
can be read without the lock.
"""

import math
from collections.abc import Callable, Collection, Iterable, Sequence
from threading import Lock
from weakref import WeakKeyDictionary

import msgspec
from msgspec.structs import replace

from lichen.apps.circles import expiry, tallies
from lichen.apps.circles.content import DAY_MS, POLL, POSITION, subjects_of, time_of
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.view import POLLS
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.sdk import Peer, Statement, Statements

MARGIN_MS = DAY_MS
"""How much longer a poll stays current than ``expiry.py`` says.

So a selection lacks no current poll if the clock goes back a little, and ``queries.py`` can reuse
it all day.
"""
CHANGED_MAX = 1_000
"""If more ids than this have new messages, the places are read again instead.

The index lists the changes of all polls that it has, including those that do not concern the owner.
"""
LATEST_MAX = 10
"""How many of a circle's newest old polls are remembered, for the last results on its page."""


class _Selection(msgspec.Struct):
    """The current polls of some places, as of one state of the index."""

    mark: object = None
    """That state, as ``Statements.changed_since`` returns it; None before the first reading."""
    minutes: object = None
    """The version of the circles. A steward's close counts only once it is in their minutes."""
    places: dict[str, dict[MsgId, None]] = {}
    """The ids of the current polls of each place that has been read, as an ordered set."""
    old_from_ms: dict[MsgId, float] = {}
    """When each current poll becomes old; infinity while it is unfinished."""
    latest: dict[str, dict[MsgId, float]] = {}
    """For each circle, its newest old polls with the time of asking, newest first."""
    valid_from_ms: float = -math.inf
    """When the last of the omitted polls became old. For earlier times, the selection is wrong."""

    def copy(self) -> _Selection:
        places = {place: {**keys} for place, keys in self.places.items()}
        return replace(
            self, places=places, old_from_ms={**self.old_from_ms}, latest={**self.latest}
        )

    def add(self, key: MsgId, places: Collection[object], old_from_ms: float) -> None:
        """Note a current poll in the known places among ``places``, and where it is already."""
        for place, keys in self.places.items():
            if place in places or key in keys:
                keys[key] = None
                self.old_from_ms[key] = old_from_ms

    def omit(self, key: MsgId, tally: Tally | None, old_from_ms: float) -> None:
        """Take an old poll out of all places. Remember it if it is among its circle's newest."""
        self.valid_from_ms = max(self.valid_from_ms, old_from_ms)
        self.old_from_ms.pop(key, None)
        for keys in self.places.values():
            keys.pop(key, None)
        if tally is None or tally.is_on_board:
            return
        poll = tally.poll
        if poll.circle is not None and poll.circle in self.places:
            asked_ms = {**self.latest.get(poll.circle, {}), poll.key: time_of(poll.statement)}
            newest = sorted(asked_ms.items(), key=lambda pair: -pair[1])
            self.latest[poll.circle] = dict(newest[:LATEST_MAX])


class _Selections:
    """The last selection, and the last one that was made while the index had no gaps.

    An index that is still being built gains earlier messages, which ``changed_since`` cannot list.
    So a selection from it is reused while nothing changes, but later ones start from
    ``last_complete``.
    """

    def __init__(self) -> None:
        self.lock = Lock()
        self.last = _Selection()
        self.last_complete = self.last


def keys_in(peer: Peer, places: Sequence[str], now_ms: float) -> list[MsgId]:
    """Return the ids of the current polls of some places. A poll in two of them comes twice."""
    selection = _selection(peer, places, now_ms)
    return [key for place in places for key in selection.places[place]]


def latest_old(peer: Peer, circle_id: MsgId, now_ms: float) -> list[MsgId]:
    """Return the ids of the newest old polls of a circle, except the tasks of its board."""
    selection = _selection(peer, [circle_id], now_ms)
    # A new message may have made one of them current again.
    return [key for key in selection.latest.get(circle_id, ()) if key not in selection.old_from_ms]


def read_once[Parsed](
    peer: Peer, place: str, parse: Callable[[str, Sequence[Statement]], Parsed]
) -> Parsed:
    """Return what ``parse`` finds in a place, and keep nothing in memory."""
    statements = peer.statements(POLLS)
    parsed = statements.read(place, parse)
    statements.release(place)
    return parsed


def poll_keys(subject: str, statements: Sequence[Statement]) -> list[MsgId]:
    """Return the ids of the polls among the messages that are filed under ``subject``.

    If ``subject`` is a feed, the polls that it has answered follow.
    """
    poll_ids = [statement.key for statement in statements if statement.type == POLL]
    answers = (
        statement
        for statement in statements
        if statement.type == POSITION and statement.author == subject
    )
    return [
        *poll_ids,
        *(root for answer in answers if is_msg_id(root := answer.content.get("root"))),
    ]


def _selection(peer: Peer, places: Collection[str], now_ms: float) -> _Selection:
    """Return a selection that is up to date and covers at least these places."""
    statements = peer.statements(POLLS)
    selections = peer.shared(_selections).setdefault(statements, _Selections())
    with selections.lock:
        mark, changed = statements.changed_since(selections.last_complete.mark)
        base = selections.last_complete
        if mark == selections.last.mark:
            base = selections.last
            changed = ()
        # None means that anything may have changed. An empty selection makes ``_update`` read the
        # places again.
        if changed is None or len(changed) > CHANGED_MAX or now_ms < base.valid_from_ms:
            changed = ()
            base = _Selection()
        selection = base.copy()
        selection.mark = mark
        _update(peer, selection, places, changed, now_ms)
        selections.last = selection
        # Later calls may build on this selection only if the index was complete when ``mark`` was
        # taken, and has gained nothing but new messages since.
        if statements.holds(mark):
            selections.last_complete = selection
        return selection


def _update(
    peer: Peer, selection: _Selection, places: Iterable[str], changed: Iterable[str], now_ms: float
) -> None:
    """Judge the polls of new places, those with a new message, and those whose time has come."""
    due: dict[MsgId, None] = {}
    for place in places:
        if place not in selection.places:
            selection.places[place] = dict.fromkeys(read_once(peer, place, poll_keys))
            due |= selection.places[place]
    # A changed id that is itself a place is skipped: a new poll in it comes with its own id too.
    due |= {key: None for key in changed if is_msg_id(key) and key not in selection.places}
    minutes = peer.circles.version()
    for key, at_ms in selection.old_from_ms.items():
        if at_ms + MARGIN_MS < now_ms or minutes != selection.minutes:
            due[key] = None
    selection.minutes = minutes
    judged: set[MsgId] = set()
    for key in due:
        if key not in judged:
            versions = tallies.versions_of(peer, key)
            _judge(peer, selection, versions, now_ms)
            judged.update(versions)


def _judge(peer: Peer, selection: _Selection, versions: tallies.Versions, now_ms: float) -> None:
    """Add or omit all versions of a poll together, and keep its tallies in memory if it is current.

    A version is the first poll of a question, or one that replaces it. A poll without a tally, such
    as one that has not arrived yet, is not old.
    """
    counted = {tally.poll.key: tally for tally in versions.values() if tally}.values()
    old_from_ms = max((expiry.old_from_ms(tally, peer.id) for tally in counted), default=math.inf)
    for key, tally in versions.items():
        if old_from_ms + MARGIN_MS < now_ms:
            selection.omit(key, tally, old_from_ms)
        else:
            selection.add(key, peer.statements(POLLS).read(key, _places), old_from_ms)
    if any(key in selection.old_from_ms for key in versions):
        tallies.keep(peer, versions)
    else:
        tallies.drop(peer, versions)


def _places(key: str, statements: Sequence[Statement]) -> list[object]:
    """Return the places among whose ``poll_keys`` a poll is."""
    places: list[object] = []
    for statement in statements:
        if statement.type == POLL and statement.key == key:
            places += subjects_of(statement)
        elif statement.type == POSITION and statement.content.get("root") == key:
            places.append(statement.author)
    return places


def _selections(_peer: Peer) -> WeakKeyDictionary[Statements, _Selections]:
    """Create the selections for each reader of the index.

    A script that fetches a page as JSON may see less than the owner, so it has its own reader.
    """
    return WeakKeyDictionary()
