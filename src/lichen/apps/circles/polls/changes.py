"""Changing an open poll: its wording, deadline, dates or slots, withdrawing and taking it over."""

import asyncio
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
    removals,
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
from lichen.apps.circles.view import POLLS, folded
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

FALLBACK_BYTES_MAX = 2000
"""The longest description for Lichen 0.3.0, which fits a private message with any title."""


def allowed(tally: Tally, own: FeedId) -> list[str]:
    """Return the changes that the owner can make to a poll."""
    changes = (WORDING, DEADLINE, DATES, SLOTS, WITHDRAW)
    return [each for each in changes if _refusal(tally, own, each) is None]


async def change(peer: Peer, request: api.ChangePoll) -> api.Asked:
    """Publish all changes of a request, or none."""
    asked, deadline_ms = await _change(peer, request)
    if deadline_ms is None:
        return asked
    return await with_deadline_notices(asked, request.until, deadline_ms, _zone_for(request))


async def _change(peer: Peer, request: api.ChangePoll) -> tuple[api.Asked, int | None]:
    """Return the result without notices about the deadline, and the new deadline."""
    async with peer.circles.lock:
        tally, now = await _indexed_tally(peer, request.id), now_ms()
        old = tally.poll
        title, body = _new_wording(tally, peer.id, request)
        deadline_ms = _new_deadline(tally, peer.id, request, now)
        new = _replacement(tally, peer.id, request, now)
        names = _new_names(tally, peer.id, request, now)
        if names:  # Lichen 0.4.0 knows the correction that a take-over names only if it has words
            title = title or tally.title
        contents = []
        if title or body is not None or (deadline_ms and new is None):
            contents.append(content.encode_change(old, title, body, deadline_ms, names))
        if new is None:
            done = await _publish(peer, old, contents)
            return api.Asked(done.id, done.messages), deadline_ms
        new = replace(new, deadline_ms=deadline_ms or new.deadline_ms)
        # In this order, no reader sees the question as withdrawn without its replacement.
        contents += [content.encode_poll(as_signed(new)), content.encode_withdrawal(old)]
        done = await _publish(peer, old, contents)
        done = await _with_fallback(peer, replace(done, id=done.messages[-2]))
    added = request.add_dates if old.times else ()
    return await with_notices(done, old.kind, added, zone_of(old.zone)), deadline_ms


def planned(tally: Tally, own: FeedId, request: api.ChangePoll, now: float) -> Poll:
    """Return a poll with the options and the deadline that a request would give it."""
    new = _replacement(tally, own, request, now) or renamed(tally, own, request, now)
    return replace(new, deadline_ms=_new_deadline(tally, own, request, now) or new.deadline_ms)


def renamed(tally: Tally, own: FeedId, request: api.ChangePoll, now: float) -> Poll:
    """Return a poll with the names that a request would give its slots."""
    return with_names(tally.poll, _new_names(tally, own, request, now))


async def withdraw(peer: Peer, request: api.WithdrawPoll) -> api.Done:
    """Withdraw the owner's poll or, as the steward, that of a former member."""
    async with peer.circles.lock:
        tally = await _indexed_tally(peer, request.id)
        if tally.withdrawal is not None:
            return api.Done(tally.poll.key, [])
        _check(tally, peer.id, WITHDRAW)
        if tally.circle is not None and tally.poll.asker != peer.id:
            await _record_departure(peer, tally.circle.id, tally.poll.asker)
        return await publish_about(peer, tally.poll, content.encode_withdrawal(tally.poll))


async def take_over(peer: Peer, request: api.TakeOver) -> api.Done:
    """Replace a poll whose asker has left by the same one of the steward."""
    async with peer.circles.lock:
        tally = await _indexed_tally(peer, request.id)
        old = tally.poll
        if old.asker == peer.id and old.key != request.id:
            return api.Done(old.key, [])
        if refusal := _why_ended(tally):
            raise ApiError("refused", refusal)
        if tally.circle is None or not _can_be_taken_over(tally):
            words = N_(
                "Only dates, sign-ups and pledges of somebody who has left can be taken over."
            )
            raise ApiError("refused", words)
        await _record_departure(peer, tally.circle.id, old.asker)
        new = replace(old, replaces=old.key, saw=tally.correction_key)
        done = await _publish(peer, old, [content.encode_poll(as_signed(new))])
        return await _with_fallback(peer, replace(done, id=done.messages[-1]))


def _can_be_taken_over(tally: Tally) -> bool:
    """Return whether a poll has lost its asker. A sign-up needs one only to be changed."""
    poll = tally.poll
    return tally.is_stranded or (poll.kind.traits.has_slots and has_left(poll.asker, tally.circle))


async def _with_fallback(peer: Peer, done: api.Done) -> api.Done:
    """Tell Lichen 0.3.0 the wording and the taken slots of a sign-up's new version."""
    await folded(peer)
    tally = await asyncio.to_thread(queries.tally_of, peer, done.id)
    if tally is None or not tally.poll.kind.traits.has_slots:
        return done
    poll = tally.poll
    title = None if tally.title == poll.title else tally.title
    body = f"{_taken_slots(tally)}\n\n{tally.body}".strip()
    if title is None and body == poll.body:
        return done
    if len(body.encode()) > FALLBACK_BYTES_MAX:
        body = body.encode()[:FALLBACK_BYTES_MAX].decode(errors="ignore") + "…"
    told = await _publish(peer, poll, [content.encode_fallback(poll.key, title, body)])
    return replace(done, messages=[*done.messages, *told.messages])


def _taken_slots(tally: Tally) -> str:
    """Return the taken slots that are still to come, in English, or nothing if there are none."""
    poll = tally.poll
    begun = rota.begun(poll, now_ms())
    totals = tally.latest.totals
    taken = "; ".join(
        f"{label} ({totals[slot]}/{poll.numbers[slot]})"
        for slot, label in enumerate(poll.options)
        if totals[slot] and slot not in begun
    )
    return taken and (
        f"Already taken: {taken}. These answers to the earlier list still count. "
        "Update Lichen to see them here."
    )


async def _record_departure(peer: Peer, key: MsgId, asker: FeedId) -> None:
    """Record that an asker has left: only then do readers let the steward act for them."""
    circle = await stewarded(peer, key)
    if asker in circle.members:
        await record(peer, circle, removals([asker], have_left=True))


async def _indexed_tally(peer: Peer, key: str) -> Tally:
    """Return the state of a poll with all the owner's messages, since only one can replace it."""
    await folded(peer)
    if not await asyncio.to_thread(peer.statements(POLLS).has_feed, peer.id):
        raise ApiError("refused", STILL_INDEXING, TRY_LATER)
    return await queries.open_tally(peer, key)


async def _publish(peer: Peer, poll: Poll, contents: Sequence[Content]) -> api.Done:
    whole = [addressed(each, poll.statement.readers) for each in contents]
    stored = await peer.publish(whole) if whole else []
    return api.Done(poll.key, [each.key for each in stored])


def _new_wording(
    tally: Tally, own: FeedId, request: api.ChangePoll
) -> tuple[str | None, str | None]:
    """Return the title and the body of a request; None for what stays."""
    if request.title is None and request.body is None:
        return None, None
    _check(tally, own, WORDING)
    title = None if request.title is None else parse_line(request.title)
    body = None if request.body is None else request.body.replace("\r\n", "\n").strip()
    if title == "":
        raise ApiError("usage", N_("A question needs a title."))
    return None if title == tally.title else title, None if body == tally.body else body


def _new_names(tally: Tally, own: FeedId, request: api.ChangePoll, now: float) -> Names:
    if not request.rename_slots:
        return {}
    _check(tally, own, SLOTS)
    check_numbering(tally, request.id, [*request.rename_slots])
    return parse_names(tally.poll, request.rename_slots, now)


def _zone_for(request: api.ChangePoll) -> Zone:
    return parse_zone(request.zone) if request.zone else local_zone(is_needed=True)


def _new_deadline(tally: Tally, own: FeedId, request: api.ChangePoll, now: float) -> int | None:
    if not request.until.strip():
        return None
    _check(tally, own, DEADLINE)
    old_ms = tally.poll.deadline_ms or 0
    new_ms = with_deadline(tally.poll, request.until, _zone_for(request), now).deadline_ms or 0
    if new_ms < old_ms:
        raise ApiError("usage", N_("The new deadline must be later than the old one."))
    return new_ms if new_ms > old_ms else None


def _replacement(tally: Tally, own: FeedId, request: api.ChangePoll, now: float) -> Poll | None:
    """Return the replacement that a request asks for, or None if the dates or slots stay."""
    old = tally.poll
    typed = [each for each in request.add_dates if each.strip()]
    if not typed and not request.drop_dates:
        return None
    is_sign_up = old.kind.traits.has_slots
    _check(tally, own, SLOTS if is_sign_up else DATES)
    check_numbering(tally, request.id, request.drop_dates)
    if is_sign_up:
        dropped = [*parse_choices(old, request.drop_dates, now)]  # by the names that they had
        old = renamed(tally, own, request, now)
        new = with_slots(old, typed, dropped, now)
        check_added(tally, old, new)
    else:
        new = with_dates(old, typed, request.drop_dates, now)
    kept = versions.shared_options(old, new)
    is_same = len(kept) == len(old.options) == len(new.options)
    if is_same and all(old.numbers[was] == new.numbers[index] for was, index in kept.items()):
        return None
    deadline_ms = _slots_deadline(old, new, now) if is_sign_up else _dates_deadline(tally, new, now)
    return replace(new, replaces=old.key, saw=None, zone=old.zone, deadline_ms=deadline_ms)


def _slots_deadline(old: Poll, new: Poll, now: float) -> int | None:
    """Return the old deadline, unless it was the last shift, or an added slot would be too late."""
    if old.starts and old.deadline_ms == rota.last_deadline(old):
        return rota.last_deadline(new)
    has_added = len(versions.shared_options(old, new)) < len(new.options)
    if has_added and queries.is_overdue(old, now):
        return default_deadline(new, zone_of(old.zone), now)
    return old.deadline_ms


def _dates_deadline(tally: Tally, new: Poll, now: float) -> int | None:
    """Return the uncut deadline, unless an added date could not be answered or decided by it."""
    old = tally.poll
    if old.deadline_ms is None:
        return None
    deadline_ms = max([old.deadline_ms, *(e for e in _uncut_deadlines(tally, new) if e > now)])
    kept = versions.shared_options(old, new).values()
    added = tuple(start for index, start in enumerate(new.numbers) if index not in kept)
    if added and not now < deadline_ms <= min(added):
        ahead = tuple(each for each in new.numbers if each > now) or added
        return default_deadline(replace(new, numbers=ahead), zone_of(old.zone), now)
    return deadline_ms


def _uncut_deadlines(tally: Tally, new: Poll) -> Iterator[int]:
    """Yield the deadlines that the owner's versions would have had without the dropped dates."""
    first_ms = min(new.numbers)
    if first_ms <= min(tally.poll.numbers):
        return
    zone = zone_of(new.zone)
    for each in tally.versions.values():
        asked_ms = believable_ms(each.statement.claimed_ms, each.statement.received_ms)
        if each.asker != new.asker or each.deadline_ms is None:
            continue
        if each.deadline_ms == default_deadline(each, zone, asked_ms):
            yield default_deadline(new, zone, asked_ms)
        elif each.deadline_ms <= first_ms or min(each.numbers) <= first_ms:
            yield each.deadline_ms


def _check(tally: Tally, own: FeedId, what: str) -> None:
    if refusal := _refusal(tally, own, what):
        raise ApiError("refused", refusal)


def _refusal(tally: Tally, own: FeedId, what: str) -> Phrase | None:
    return _why_ended(tally) or _why_fixed(tally.poll, what) or _why_not_owner(tally, own, what)


def _why_ended(tally: Tally) -> Phrase | None:
    if tally.withdrawal is not None:
        return CANNOT_ANSWER["withdrawn"]
    return None if tally.state == OPEN else CANNOT_ANSWER["closed"]


def _why_fixed(poll: Poll, what: str) -> Phrase | None:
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


def _why_not_owner(tally: Tally, own: FeedId, what: str) -> Phrase | None:
    if what == DEADLINE and rules.is_closed_by_steward(tally.poll):
        return None if tally.closer == own else N_("Only the steward of the circle can do this.")
    is_steward = tally.circle is not None and tally.circle.steward == own
    if tally.poll.asker != own:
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
    return N_("Only members can ask in this circle.") if has_left(own, tally.circle) else None
