"""Which polls are not old, so that daily work need not read the others. Thread-safe.

A *place* is an id under which polls are filed: a circle, a group or the owner. Its polls are read
once in a run, one at a time. After that, only the current ones and those with a new message are.
All are read again if earlier messages change, or the clock goes back to when one was current.
"""

import math
from collections.abc import Callable, Collection, Iterable, Sequence
from threading import Lock
from weakref import WeakKeyDictionary

import msgspec
from msgspec.structs import replace

from lichen.apps.circles import board, expiry, tallies
from lichen.apps.circles.content import POLL, POSITION, subjects_of
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.view import POLLS
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.sdk import Peer, Statement, Statements

MARGIN_MS = board.DAY_MS
"""How much longer a poll stays current, so that an answer for one time holds for the whole day."""
CHANGED_MAX = 1_000
"""Beyond this many changed ids, which may be those of strangers, the places are read again."""
LATEST_MAX = 10
"""The newest old polls of a circle whose ids are kept, for the last results on its page."""


class _Selection(msgspec.Struct):
    """The current polls of some places, as of a mark."""

    mark: object = None
    minutes: object = None
    """The version of the circles. A close counts only once it is in their minutes."""
    places: dict[str, dict[MsgId, None]] = {}
    old_from_ms: dict[MsgId, float] = {}
    latest: dict[str, dict[MsgId, float]] = {}
    """For each circle, its newest old polls with the time of asking, newest first."""
    valid_from_ms: float = -math.inf
    """When the last of the omitted polls became old."""

    def copy(self) -> _Selection:
        places = {place: {**keys} for place, keys in self.places.items()}
        return replace(
            self, places=places, old_from_ms={**self.old_from_ms}, latest={**self.latest}
        )

    def add(self, key: MsgId, places: Collection[object], old_from_ms: float) -> None:
        for place, keys in self.places.items():
            if place in places or key in keys:
                keys[key] = None
                self.old_from_ms[key] = old_from_ms

    def omit(self, key: MsgId, tally: Tally | None, old_from_ms: float) -> None:
        self.valid_from_ms = max(self.valid_from_ms, old_from_ms)
        self.old_from_ms.pop(key, None)
        for keys in self.places.values():
            keys.pop(key, None)
        if tally is None or tally.is_on_board:
            return
        poll = tally.poll
        if poll.circle is not None and poll.circle in self.places:
            asked = {**self.latest.get(poll.circle, {}), poll.key: board.time_of(poll.statement)}
            newest = sorted(asked.items(), key=lambda each: -each[1])
            self.latest[poll.circle] = dict(newest[:LATEST_MAX])


class _Selections:
    """A selection from incomplete views is used while they stay so, but never continued."""

    def __init__(self) -> None:
        self.lock = Lock()
        self.last = _Selection()
        self.last_complete = self.last


def keys_in(peer: Peer, places: Sequence[str], now_ms: float) -> list[MsgId]:
    """Return the polls of some places, without the old ones."""
    selection = _selection(peer, places, now_ms)
    return [key for place in places for key in selection.places[place]]


def latest_old(peer: Peer, circle: MsgId, now_ms: float) -> list[MsgId]:
    """Return the newest old polls of a circle, except the tasks of its board."""
    selection = _selection(peer, [circle], now_ms)
    return [key for key in selection.latest.get(circle, ()) if key not in selection.old_from_ms]


def read_once[Parsed](
    peer: Peer, place: str, parse: Callable[[str, Sequence[Statement]], Parsed]
) -> Parsed:
    """Return what ``parse`` finds in a place, and keep nothing in memory."""
    statements = peer.statements(POLLS)
    found = statements.read(place, parse)
    statements.release(place)
    return found


def poll_keys(subject: str, statements: Sequence[Statement]) -> list[MsgId]:
    """Return the polls among some messages, and those that the feed ``subject`` answered."""
    asked = [each.key for each in statements if each.type == POLL]
    answers = (each for each in statements if each.type == POSITION and each.author == subject)
    return [*asked, *(root for each in answers if is_msg_id(root := each.content.get("root")))]


def _selection(peer: Peer, places: Collection[str], now_ms: float) -> _Selection:
    statements = peer.statements(POLLS)
    known = peer.shared(_selections).setdefault(statements, _Selections())
    with known.lock:
        mark, changed = statements.changed_since(known.last_complete.mark)
        base = known.last_complete
        if mark == known.last.mark:
            base = known.last
            changed = ()
        if changed is None or len(changed) > CHANGED_MAX or now_ms < base.valid_from_ms:
            changed = ()
            base = _Selection()
        selection = base.copy()
        selection.mark = mark
        _update(peer, selection, places, changed, now_ms)
        known.last = selection
        if statements.holds(mark):
            known.last_complete = selection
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
    """Add or omit all versions of a poll. One that cannot be shown yet is not old."""
    shown = {each.poll.key: each for each in versions.values() if each}.values()
    old_from_ms = max((expiry.old_from_ms(each, peer.id) for each in shown), default=math.inf)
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
    found: list[object] = []
    for each in statements:
        if each.type == POLL and each.key == key:
            found += subjects_of(each)
        elif each.type == POSITION and each.content.get("root") == key:
            found.append(each.author)
    return found


def _selections(_peer: Peer) -> WeakKeyDictionary[Statements, _Selections]:
    """Create the selections by reader, since a JSON twin may see less than the owner."""
    return WeakKeyDictionary()
