"""Changing an open poll: its wording, deadline, dates or slots, withdrawing and taking it over.

These are the API methods ``change``, ``withdraw`` and ``take_over``, which act for the *owner*, the
person whose peer this is. A signed poll cannot be edited, so there are two kinds of change:

- A ``poll-change`` corrects the wording or the names of slots, or extends the deadline.
- Other dates or slots, or another asker, take a new *version*: a poll that names the old one in
  ``replaces``. The answers carry over to the options that stay (``versions.py``).

Versions are needed because a poll ends with a *close*, a list of answers with their totals, which
every peer checks against the poll's options and its closer. If these could change in place, peers
with and without the change would disagree on whether the close is valid.

A *sign-up* has slots to take; in a *rota* (``poll.starts``) they are shifts. ``poll.numbers`` has
the start of each date, or how many people each slot needs. The *steward* of a circle keeps its
*minutes*, the record of who is a member. A poll with ``counts_people`` is passed down to smaller
circles as *copies*, which have an ``origin`` and depend on its dates and its deadline.

``now`` is a Unix time in milliseconds. See "Changes to questions" in docs/reference/messages.md.

``tally.title`` and ``body`` are the latest corrected wording. Those of ``tally.poll`` are the
original, which a new version repeats. The state ``OPEN`` means that a poll has no close, even if it
is overdue. ``shared_options`` maps the index of each unchanged option to its index in a new
version.
"""

from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from lichen.apps.circles import api, content, queries, rota, rules, versions
from lichen.apps.circles.content import Content, Poll
from lichen.apps.circles.corrections import has_left
from lichen.apps.circles.dates import zone_of
from lichen.apps.circles.input import (
    default_deadline,
    parse_choices,
    parse_line,
    with_dates,
    with_deadline,
    with_slots,
)
from lichen.apps.circles.membership.actions import (
    STILL_INDEXING,
    TRY_LATER,
    record,
    removal_entries,
    stewarded,
)
from lichen.apps.circles.polls.actions import (
    check_numbering,
    now_ms,
    publish_about,
    with_deadline_notices,
    with_notices,
)
from lichen.apps.circles.polls.renaming import check_added, parse_names
from lichen.apps.circles.rules import OPEN, Tally
from lichen.apps.circles.slot_names import Names, as_signed, with_names
from lichen.apps.circles.view import has_feeds
from lichen.apps.circles.wording import CANNOT_ANSWER
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import addressed
from lichen.sdk import ApiError, Peer, Zone, believable_ms, local_zone, parse_zone
from lichen.words import N_, Phrase

# What can be changed
WORDING = "wording"
DEADLINE = "deadline"
DATES = "dates"
SLOTS = "slots"
WITHDRAW = "withdraw"


def allowed(tally: Tally, own_id: FeedId) -> list[str]:
    """Return the changes that the owner can make to a poll, such as ``WORDING``."""
    changes = (WORDING, DEADLINE, DATES, SLOTS, WITHDRAW)
    return [what for what in changes if _refusal(tally, own_id, what) is None]


async def change(peer: Peer, request: api.ChangePoll) -> api.Asked:
    """Publish all changes of a request, or none. After new options, the result has a new id."""
    result, deadline_ms = await _change(peer, request)
    if deadline_ms is None:
        return result
    return await with_deadline_notices(result, request.until, deadline_ms, _zone_for(request))


async def _change(peer: Peer, request: api.ChangePoll) -> tuple[api.Asked, int | None]:
    """Publish the changes. Return the result, and the typed deadline if it is a new one."""
    async with peer.circles.lock:
        tally = await _indexed_tally(peer, request.id)
        now = now_ms()
        old = tally.poll
        title, body = _new_wording(tally, peer.id, request)
        deadline_ms = _new_deadline(tally, peer.id, request, now)
        new_version = _replacement(tally, peer.id, request, now)
        names = _new_names(tally, peer.id, request, now)
        contents = []
        # A new version has the deadline itself. An empty ``body`` removes the description.
        if title or body is not None or names or (deadline_ms and new_version is None):
            contents.append(
                content.encode_change(
                    old, title=title, body=body, deadline_ms=deadline_ms, names=names
                )
            )
        if new_version is None:
            done = await _publish(peer, old, contents)
            return api.Asked(done.id, done.messages), deadline_ms
        new_version = replace(new_version, deadline_ms=deadline_ms or new_version.deadline_ms)
        # Lichen 0.2.0 ignores ``replaces`` and shows both versions, so the old one is withdrawn,
        # which marks it "Withdrawn" there. The withdrawal comes last, so that no reader sees it
        # without the replacement. Answers carry over by the signed labels of slots, so the new
        # version repeats these, without their corrected names.
        contents += [content.encode_poll(as_signed(new_version)), content.encode_withdrawal(old)]
        done = await _publish(peer, old, contents)
        done = replace(done, id=done.messages[-2])
    # The result warns of added dates that may have been misread. ``times`` is empty for a sign-up
    # without shifts, whose added slots are plain text.
    added = request.add_dates if old.times else ()
    return await with_notices(done, old.kind, added, zone_of(old.zone)), deadline_ms


def planned(tally: Tally, own_id: FeedId, request: api.ChangePoll, now: float) -> Poll:
    """Return a poll with the options and the deadline that a request would give it.

    This is for the form's preview, and publishes nothing.
    """
    poll = _replacement(tally, own_id, request, now) or renamed(tally, own_id, request, now)
    return replace(poll, deadline_ms=_new_deadline(tally, own_id, request, now) or poll.deadline_ms)


def renamed(tally: Tally, own_id: FeedId, request: api.ChangePoll, now: float) -> Poll:
    """Return a poll with the names that a request would give its slots."""
    return with_names(tally.poll, _new_names(tally, own_id, request, now))


async def withdraw(peer: Peer, request: api.WithdrawPoll) -> api.Done:
    """Withdraw the owner's poll or, as the steward, that of a former member.

    Withdrawing it again is no error, and publishes nothing.
    """
    async with peer.circles.lock:
        tally = await _indexed_tally(peer, request.id)
        if tally.withdrawal is not None:
            return api.Done(tally.poll.key, [])
        _check(tally, peer.id, WITHDRAW)
        # With somebody else's poll, the check passes only for the steward, if the asker has left.
        if tally.circle is not None and tally.poll.asker != peer.id:
            await _record_departure(peer, tally.circle.id, tally.poll.asker)
        return await publish_about(peer, tally.poll, content.encode_withdrawal(tally.poll))


async def take_over(peer: Peer, request: api.TakeOver) -> api.Done:
    """As the steward, replace the poll of somebody who has left by the same one of one's own."""
    async with peer.circles.lock:
        tally = await _indexed_tally(peer, request.id)
        old = tally.poll
        # The request is repeated: its id leads to the version that the owner has published already.
        if old.asker == peer.id and old.key != request.id:
            return api.Done(old.key, [])
        if refusal := _why_ended(tally):
            raise ApiError("refused", refusal)
        if tally.circle is None or not _can_be_taken_over(tally):
            problem = N_(
                "Only dates, sign-ups and pledges of somebody who has left can be taken over."
            )
            raise ApiError("refused", problem)
        await _record_departure(peer, tally.circle.id, old.asker)
        # ``saw`` names the latest correction that the steward has, and readers show the new version
        # in that wording. So a later correction by the former asker does not affect it.
        new_version = replace(old, replaces=old.key, saw=tally.correction_key)
        done = await _publish(peer, old, [content.encode_poll(as_signed(new_version))])
        return replace(done, id=done.messages[-1])


def _can_be_taken_over(tally: Tally) -> bool:
    """Return whether a poll needs a new asker, because its own has left the circle.

    A date poll or a pledge is then *stranded*: nobody can close it. A sign-up is never closed, and
    needs an asker only to be changed.
    """
    poll = tally.poll
    return tally.is_stranded or (poll.kind.traits.has_slots and has_left(poll.asker, tally.circle))


async def _record_departure(peer: Peer, circle_id: MsgId, asker: FeedId) -> None:
    """Record in the minutes that an asker has left, unless they say so already.

    Only then do readers let the steward act for the asker. Raises ApiError unless the owner is the
    steward.
    """
    circle = await stewarded(peer, circle_id)
    if asker in circle.members:
        await record(peer, circle, removal_entries([asker], have_left=True))


async def _indexed_tally(peer: Peer, poll_id: str) -> Tally:
    """Return a poll's tally. Raises ApiError while some of the owner's messages are not indexed.

    Only an author's first replacement of a poll counts, so an earlier one must not be overlooked.
    """
    if not await has_feeds(peer, [peer.id]):
        raise ApiError("refused", STILL_INDEXING, TRY_LATER)
    return await queries.open_tally(peer, poll_id)


async def _publish(peer: Peer, poll: Poll, contents: Sequence[Content]) -> api.Done:
    """Publish messages for the readers of a poll, all or none. ``contents`` may be empty."""
    addressed_contents = [addressed(message, poll.statement.readers) for message in contents]
    stored = await peer.publish(addressed_contents) if addressed_contents else []
    return api.Done(poll.key, [message.key for message in stored])


def _new_wording(
    tally: Tally, own_id: FeedId, request: api.ChangePoll
) -> tuple[str | None, str | None]:
    """Return the new title and the new description; None for one that stays as it is."""
    if request.title is None and request.body is None:
        return None, None
    _check(tally, own_id, WORDING)
    title = None if request.title is None else parse_line(request.title)
    body = None if request.body is None else request.body.replace("\r\n", "\n").strip()
    if title == "":
        raise ApiError("usage", N_("A question needs a title."))
    new_title = None if title == tally.title else title
    new_body = None if body == tally.body else body
    return new_title, new_body


def _new_names(tally: Tally, own_id: FeedId, request: api.ChangePoll, now: float) -> Names:
    """Return the corrected names of slots that a request asks for, by their signed labels."""
    if not request.rename_slots:
        return {}
    _check(tally, own_id, SLOTS)
    # This refuses slots that are given by number, if the numbers have changed since the version
    # that the caller saw (``request.id``).
    check_numbering(tally, request.id, [*request.rename_slots])
    return parse_names(tally.poll, request.rename_slots, now)


def _zone_for(request: api.ChangePoll) -> Zone:
    # With ``is_needed``, an invalid ``TZ`` variable is an error, instead of meaning UTC.
    return parse_zone(request.zone) if request.zone else local_zone(is_needed=True)


def _new_deadline(tally: Tally, own_id: FeedId, request: api.ChangePoll, now: float) -> int | None:
    """Return the typed deadline; None if there is none, or it is the present one."""
    if not request.until.strip():
        return None
    _check(tally, own_id, DEADLINE)
    old_ms = tally.poll.deadline_ms or 0
    new_ms = with_deadline(tally.poll, request.until, _zone_for(request), now).deadline_ms or 0
    # Readers ignore a change that would make the deadline earlier.
    if new_ms < old_ms:
        raise ApiError("usage", N_("The new deadline must be later than the old one."))
    return new_ms if new_ms > old_ms else None


def _replacement(tally: Tally, own_id: FeedId, request: api.ChangePoll, now: float) -> Poll | None:
    """Return the new version that a request asks for; None if the dates or slots stay."""
    old = tally.poll
    typed = [line for line in request.add_dates if line.strip()]
    if not typed and not request.drop_dates:
        return None
    is_sign_up = old.kind.traits.has_slots
    _check(tally, own_id, SLOTS if is_sign_up else DATES)
    check_numbering(tally, request.id, request.drop_dates)
    if is_sign_up:
        # The request drops slots by their present names, so it is read before they are renamed.
        dropped = [*parse_choices(old, request.drop_dates, now)]
        old = renamed(tally, own_id, request, now)
        new = with_slots(old, typed, dropped, now)
        # This refuses an added slot whose label is the signed one of a renamed slot.
        check_added(tally, old, new)
    else:
        new = with_dates(old, typed, request.drop_dates, now)
    new_indexes = versions.shared_options(old, new)
    has_same_options = len(new_indexes) == len(old.options) == len(new.options)
    # A slot that is typed again may still need another number of people.
    if has_same_options and all(
        old.numbers[old_index] == new.numbers[new_index]
        for old_index, new_index in new_indexes.items()
    ):
        return None
    deadline_ms = _slots_deadline(old, new, now) if is_sign_up else _dates_deadline(tally, new, now)
    # Readers accept a replacement only with the same zone. It needs no ``saw``, since the asker's
    # own replacement inherits the corrections.
    return replace(new, replaces=old.key, saw=None, zone=old.zone, deadline_ms=deadline_ms)


def _slots_deadline(old: Poll, new: Poll, now: float) -> int | None:
    """Return the deadline of a sign-up's new version: the old one, with two exceptions.

    A rota that was open until its last shift stays open until its new last shift. A slot that is
    added after the deadline brings the default deadline, so that people can take it.
    """
    # ``last_deadline`` is the earliest deadline that leaves each shift open until it locks.
    if old.starts and old.deadline_ms == rota.last_deadline(old):
        return rota.last_deadline(new)
    has_added = len(versions.shared_options(old, new)) < len(new.options)
    if has_added and queries.is_overdue(old, now):
        return default_deadline(new, zone_of(old.zone), now)
    return old.deadline_ms


def _dates_deadline(tally: Tally, new: Poll, now: float) -> int | None:
    """Return the deadline of a date poll's new version.

    That is the old deadline, or a later one that a dropped date had cut short. The default deadline
    applies instead if a date is added that could not be answered or decided in time: because that
    deadline has passed, or comes after the added date.
    """
    old = tally.poll
    if old.deadline_ms is None:
        return None
    restored = (uncut_ms for uncut_ms in _uncut_deadlines(tally, new) if uncut_ms > now)
    deadline_ms = max([old.deadline_ms, *restored])
    kept_indexes = versions.shared_options(old, new).values()
    added = tuple(start for index, start in enumerate(new.numbers) if index not in kept_indexes)
    if added and not now < deadline_ms <= min(added):
        # The default depends on the earliest date, so those that have passed are left out.
        coming = tuple(start for start in new.numbers if start > now) or added
        return default_deadline(replace(new, numbers=coming), zone_of(old.zone), now)
    return deadline_ms


def _uncut_deadlines(tally: Tally, new: Poll) -> Iterator[int]:
    """Yield the deadlines that the asker's versions would have had without the dropped dates.

    An early date shortens the default deadline, and dropping that date restores the longer one. So
    nothing is yielded unless the earliest date of ``new`` is later than before.
    """
    first_ms = min(new.numbers)
    if first_ms <= min(tally.poll.numbers):
        return
    zone = zone_of(new.zone)
    for version in tally.versions.values():
        # This is the time that the version claims, unless that is implausible, such as after its
        # receipt.
        asked_ms = believable_ms(version.statement.claimed_ms, version.statement.received_ms)
        if version.asker != new.asker or version.deadline_ms is None:
            continue
        # A default deadline is worked out again for the new dates. A typed one may have given way
        # to the default when an early date was added. It returns if it is not after the new first
        # date. It also returns if it was after the first date of its own version, and the new first
        # date is no earlier than that one.
        if version.deadline_ms == default_deadline(version, zone, asked_ms):
            yield default_deadline(new, zone, asked_ms)
        elif version.deadline_ms <= first_ms or min(version.numbers) <= first_ms:
            yield version.deadline_ms


def _check(tally: Tally, own_id: FeedId, what: str) -> None:
    """Raise ApiError unless the owner can make the change ``what``, such as ``WORDING``."""
    if refusal := _refusal(tally, own_id, what):
        raise ApiError("refused", refusal)


def _refusal(tally: Tally, own_id: FeedId, what: str) -> Phrase | None:
    """Return why the owner cannot make the change ``what``; None if they can."""
    return (
        _why_ended(tally) or _why_fixed(tally.poll, what) or _why_not_entitled(tally, own_id, what)
    )


def _why_ended(tally: Tally) -> Phrase | None:
    if tally.withdrawal is not None:
        return CANNOT_ANSWER["withdrawn"]
    return None if tally.state == OPEN else CANNOT_ANSWER["closed"]


def _why_fixed(poll: Poll, what: str) -> Phrase | None:
    """Return why nobody can make the change ``what`` to a poll of this sort, or None.

    A copy gets its corrections and its withdrawal from the wider circle, through ``relay.py``. The
    options of a proposal, a choice or a pledge are fixed: readers accept no version with others.
    """
    if poll.origin is not None:
        return N_("This question comes from a wider circle, which adds up the totals and decides.")
    if what in (DEADLINE, DATES) and poll.counts_people:
        return N_("A question that is passed down keeps its dates and its deadline.")
    if what == DATES and not poll.kind.traits.has_dates:
        return N_("These options cannot be changed. Withdraw the question and ask again.")
    if what == SLOTS and not poll.kind.traits.has_slots:
        return N_("This question is not a sign-up.")
    if what != DEADLINE:
        return None
    if poll.deadline_ms is None:
        return N_("This question has no deadline to extend.")
    if poll.starts and poll.deadline_ms >= rota.last_deadline(poll):
        return N_("This sign-up is already open until its last shift.")
    return None


def _why_not_entitled(tally: Tally, own_id: FeedId, what: str) -> Phrase | None:
    """Return why the change ``what`` is not the owner's to make, or None.

    Changes are the asker's. But the steward extends the polls that the steward closes, and
    withdraws those of former members.
    """
    # The steward closes a circle's proposals and choices.
    if what == DEADLINE and rules.is_closed_by_steward(tally.poll):
        return None if tally.closer == own_id else N_("Only the steward of the circle can do this.")
    is_steward = tally.circle is not None and tally.circle.steward == own_id
    if tally.poll.asker != own_id:
        if what == WITHDRAW and has_left(tally.poll.asker, tally.circle):
            refusal = N_(
                "The identity that asked is no longer a member, so only the steward can withdraw "
                "this question."
            )
            return None if is_steward else refusal
        if is_steward and _can_be_taken_over(tally):
            command = f"lichen poll take-over {tally.poll.key[:9]}"
            return N_("To change this question, take it over first: {command}", command=command)
        return N_("Only the person who asked can do this.")
    # The owner has asked, but may have left the circle since.
    return N_("Only members can ask in this circle.") if has_left(own_id, tally.circle) else None
