"""The one check of who will read a private message: none of its readers should be an old key.

Somebody can *move* to a new identity, as after losing a phone. Once the owner of this peer has
accepted that move, the earlier one is an *old key*, which a thief may have. To *seal* a content is
to encrypt it for its ``recps``, which are people or a private group. For an old key, the rule is:

    an invitation or admission that gives it a group's key   refused
    anything else for a group that it can read               warned
    a deletion or a reaction                                 warned
    what the app's ``purpose_of`` calls a continuation       warned
    anything else that is sealed for it                      refused

So an app that declares nothing cannot write to an old key. What exists already only warns: its
other members still depend on it. ``anyway`` turns a refusal into a warning. What the peer publishes
by itself, a *duty*, is not checked, since nobody is there to answer.

The steward of a circle can also declare a member's key *stolen*. That only warns, since it is no
more than a steward's word.

Methods and forms run within a ``ReaderCheck``, and ``node/old_keys.py`` connects it to sealing.
Pages use the functions above it to warn in advance.
"""

import asyncio
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Protocol

from lichen.feed.boxes.texts import read_recps
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import CIRCLE, Circle, feeds_in
from lichen.feed.formats.publishable import group_of
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.feed.revisions import DELETIONS
from lichen.feed.stolen_keys import stolen_in
from lichen.feed.votes import VOTE
from lichen.node.errors import ApiError
from lichen.node.interface.circles import Circles
from lichen.node.old_keys import ANYWAY, OLD_READERS, Purpose, has_moved
from lichen.node.private.facts import FactsView
from lichen.node.private.groups import Groups
from lichen.node.private.messages import PrivateMessages
from lichen.node.runtime.automatic import is_automatic
from lichen.people.network import network_of
from lichen.people.records import Records
from lichen.words import N_, Phrase

Moves = dict[FeedId, FeedId]
"""Old keys, each with the person's newest."""


class _Peer(Records, Protocol):
    """What is needed here of a ``Peer``."""

    _app: str
    _as_given: bool

    @property
    def id(self) -> FeedId: ...
    @property
    def private(self) -> PrivateMessages: ...
    @property
    def groups(self) -> Groups: ...
    @property
    def circles(self) -> Circles: ...

    def _purpose_of(self, content: Mapping[str, JsonValue]) -> Purpose | None: ...


def moved_among(peer: _Peer, feeds: Collection[FeedId]) -> Moves:
    """Map those feeds whose move the owner has accepted to their newest ids."""
    network = network_of(peer, peer.id)
    latest = {feed: network.latest(feed) for feed in feeds if feed in network.successors}
    # If the "newest" id has moved too, the moves form a loop. Such a feed is left out.
    return {old: new for old, new in latest.items() if new not in network.successors}


def _stolen_keys(peer: _Peer) -> Moves:
    """Map the keys that the owner's circles have declared stolen to the newest. Thread-safe.

    A key maps to itself until the steward has admitted a new one in its place.
    """
    return {
        old: circle.newest_key(old) for circle in peer.circles.joined() for old in stolen_in(circle)
    }


def stolen_readers(peer: _Peer, refs: Iterable[str]) -> Moves:
    """Return the stolen keys among feeds, and among the readers of groups. Thread-safe."""
    stolen = _stolen_keys(peer)
    readers = {feed for ref in refs for feed in _readers_of(peer, ref)} if stolen else set()
    return {old: stolen[old] for old in sorted(readers.intersection(stolen) - {peer.id})}


def old_readers(peer: _Peer, refs: Iterable[str]) -> Moves:
    """Return the old keys among feeds, and among the readers of groups and messages. Thread-safe.

    The owner's earlier keys are left out: ``Groups`` has a stricter rule for them.
    """
    if not network_of(peer, peer.id).successors:
        return {}
    readers = {feed for ref in refs for feed in _readers_of(peer, ref)}
    return moved_among(peer, sorted(readers.difference(peer.private.own_ids)))


def _readers_of(peer: _Peer, ref: str) -> Sequence[FeedId]:
    """Return who reads: a feed itself, or the readers of a private message or of a group.

    The result is empty for any other id.
    """
    if is_feed_id(ref):
        return [ref]
    if is_msg_id(ref) and (opened := peer.private.get(ref)):
        return _readers_of(peer, opened.group) if opened.group else opened.recps
    group = peer.groups.get(ref)
    return group.readers if group else ()


def circles_to_remove_from(peer: _Peer, old: FeedId) -> list[Circle]:
    """Return the private circles in which the owner, as steward, can shut an old key out.

    These are the circles that the key can still read, and that no deputy has continued.
    Thread-safe.
    """
    return [
        circle
        for circle in peer.circles.joined()
        if circle.steward == peer.id and old not in circle.removals.excluded
        if circle.group and old in _readers_of(peer, circle.group)
        # A group can hold several circles, of which only one can change the group's key.
        if peer.groups.keys.status(circle.group).circle == circle.id
        if not peer.circles.is_continued(circle)
    ]


class OldKeyError(ApiError):
    """Something would be sealed for the old keys in ``moves``."""

    def __init__(self, moves: Moves, purpose: Purpose, *, is_form: bool) -> None:
        texts = _form_texts(purpose) if is_form else _call_texts(moves, purpose)
        super().__init__("refused", *texts)
        self.moves = moves
        self.purpose = purpose


def _form_texts(purpose: Purpose) -> tuple[Phrase, Phrase]:
    """Return the message and the hint for a web form, which show no ids."""
    hint = N_("Leave out the note.") if purpose == "note" else N_("Choose the new identity.")
    return N_("This would go to the old identity of somebody who has moved."), hint


def _call_texts(moves: Moves, purpose: Purpose) -> tuple[Phrase, Phrase]:
    """Return the message and the hint for a command or program. They name only the first move."""
    old, new = next(iter(moves.items()))
    hint = N_("Start again with this id instead: {id}", id=new)
    if purpose == "note":
        hint = N_("Leave out the note, and send it to this id instead: {id}", id=new)
    flag = N_("To let the old key read it all the same, add: --anyway")
    return has_moved(old), Phrase("{hint}\n{flag}", {"hint": hint, "flag": flag})


class ReaderCheck:
    """The check for one call or form of the app that has ``peer``.

    With ``anyway``, nothing is refused: the caller has chosen to let old keys read.
    """

    def __init__(self, peer: _Peer, *, anyway: bool, is_form: bool = False) -> None:
        self._peer = peer
        self._anyway = anyway
        self._is_form = is_form
        self.is_running = False
        """Set by ``checking``. A task that outlives the call or form is not checked."""
        self.warned: Moves = {}
        """The old and stolen keys that can read what was let through."""
        self.refusal: OldKeyError | None = None
        """The error that was raised, if any. It is kept here, because a page may catch it."""

    @classmethod
    def for_call(cls, peer: _Peer, args: Sequence[JsonValue]) -> ReaderCheck:
        """Return the check for a call. Every method takes ``anyway`` without declaring it."""
        # ``== 1`` accepts true and 1, as for any other boolean of a request.
        anyway = any(isinstance(arg, dict) and arg.get(ANYWAY) == 1 for arg in args)
        return cls(peer, anyway=anyway)

    def applies_to(self, author: FeedId) -> bool:
        """Return whether the check covers what the running task signs as an author.

        A host runs the peers of several authors in one process, and the check is for one of them.
        """
        is_own = self.is_running and author == self._peer.id
        return is_own and self.is_needed and not is_automatic()

    @property
    def is_needed(self) -> bool:
        """Whether Lichen itself composes the contents: in a form, or a built-in app's method.

        An installed app (``_as_given``) is not checked. Nor are raw methods such as ``publish``,
        which get the peer that has no app.
        """
        return not self._peer._as_given and (self._is_form or bool(self._peer._app))

    def with_warning(self, result: JsonValue) -> JsonValue:
        """Add any warned keys to a result that is an object, or to each object of a list.

        They go into the member ``OLD_READERS``. Any other result is returned unchanged.
        """
        if isinstance(result, list) and self.warned:
            return [self.with_warning(entry) for entry in result]
        if isinstance(result, dict) and self.warned:
            return {**result, OLD_READERS: {str(old): new for old, new in self.warned.items()}}
        return result

    async def readers(self, contents: Sequence[object]) -> None:
        """Check the readers of contents. Raises ApiError."""
        for content in contents:
            if not isinstance(content, dict):  # such as a function of earlier messages
                continue
            recps = content.get("recps")
            named = read_recps(recps if isinstance(recps, list) else [recps])
            people = [ref for ref in named if is_feed_id(ref) and ref != self._peer.id]
            if moves := await self._moves_among(people):
                self._refuse_or_warn(moves, self._purpose_of(content))
            if people:
                await self._warn_of_stolen(people)
            if group := group_of(content):
                await self._check_group(group, content)

    async def newcomers(self, people: Collection[FeedId]) -> None:
        """Check people with whom something begins. Raises ApiError."""
        if moves := await self._moves_among(people):
            self._refuse_or_warn(moves, "beginning")

    async def _check_group(self, group: str, content: Mapping[str, JsonValue]) -> None:
        """Warn of a group's old and stolen keys, and refuse to admit an old key.

        Raises ApiError.
        """
        already_reading = await asyncio.to_thread(old_readers, self._peer, [group])
        if content.get("type") == CIRCLE:
            # This is an entry of a circle's minutes. A duty sends the key to whoever it admits.
            admitted = feeds_in(content.get("add"))
            await self.newcomers([feed for feed in admitted if feed not in already_reading])
            # ``until`` removes somebody for good. That is the remedy, so it needs no warning.
            if "until" in content:
                return
        self.warned |= already_reading
        await self._warn_of_stolen([group])

    async def _warn_of_stolen(self, refs: Sequence[str]) -> None:
        """Warn of the stolen keys that a new key has replaced. An accepted move of one wins."""
        stolen = await asyncio.to_thread(stolen_readers, self._peer, refs)
        self.warned = {old: new for old, new in stolen.items() if new != old} | self.warned

    async def _moves_among(self, people: Collection[FeedId]) -> Moves:
        """Return the old keys among some people, once the owner's latest decisions are indexed."""
        private = self._peer.private
        # Accepted moves are among the owner's private facts. None means that these cannot be read.
        if not people or private.facts.changes() is None:
            return {}
        await private.folded(FactsView.name)
        return await asyncio.to_thread(old_readers, self._peer, people)

    def _purpose_of(self, content: Mapping[str, JsonValue]) -> Purpose:
        if content.get("type") in (*DELETIONS, VOTE):
            return "continuation"
        return self._peer._purpose_of(content) or "beginning"

    def _refuse_or_warn(self, moves: Moves, purpose: Purpose) -> None:
        if purpose != "continuation" and not self._anyway:
            self.refusal = OldKeyError(moves, purpose, is_form=self._is_form)
            raise self.refusal
        self.warned |= moves
