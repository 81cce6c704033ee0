"""What becomes of the polls of a circle that is continued, or that replaces a key. Thread-safe.

A *continuation* is a new circle that carries on an old one. Usually the *deputy* starts it when the
steward is gone, and the members follow by themselves. They see these circles as one, the *street*:
``Community.before`` and ``after`` give its earlier and later circles. An ordinary member can also
continue a circle, but that makes no street. Removing the deputy for good *undoes* a continuation.

Proposals, choices, date polls and sign-ups are asked again, so that newcomers can answer. The new
poll is the *repetition* of its *original*, and begins without answers; people sign theirs again
with ``keep.py``. The same holds for the answers of a key that the steward has *replaced* by a new
one. Only one of the two polls should get a verdict, which ``check_close`` enforces as far as this
peer knows both.

Those who follow a deputy stay members of the old circle, where pledges and tasks go on. So do
*copies*, the polls that a wider circle has passed down (they have an ``origin``).

The *owner* is the person whose peer this is. Pages, lists and closing use this module, but no count
does. See "Continuations" in docs/reference/circle-rules.md.

A *close* ends a poll and gives its *verdict*; the *closer* may write it. The *minutes* are the
steward's record of members. A *pledge* (``has_steps``) is a promise to act if enough others do, a
*task* (``is_on_board``) is a job on the circle's board, and a *sign-up* (``has_slots``) has slots
to take, also for *guests*, who have no peer.

The state ``OPEN`` means that a poll has no close, even if it is overdue. ``queries.asked_again``
gives the id of an open poll's repetition, and ``queries.originals`` a poll's original, then the
original of that, and so on. ``tally.count`` has the answers that count, ``tally.latest``
everybody's latest however late, and ``tally.messages.answers`` all, including withdrawals, which
have no ``vote``. ``replaced`` maps old keys to new ones: in a circle by its own minutes, and in a
community by those of the whole street and of the circles that it continues.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise

from lichen.appkit.member_names import member_names
from lichen.apps.circles import board, queries, repeats, rota
from lichen.apps.circles.api import Note
from lichen.apps.circles.content import Poll, SignedAnswer
from lichen.apps.circles.membership.finality import check_not_undone
from lichen.apps.circles.membership.stewardship import (
    continued_circles,
    is_undone,
    joined_continuation,
)
from lichen.apps.circles.membership.wording import ASKED_AGAIN, CLOSED_BEFORE
from lichen.apps.circles.rules import OPEN, Tally
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Circle, Community, Peer, network_of
from lichen.words import N_


def in_street(peer: Peer, circle: Circle, now_ms: float, old_count: int = 0) -> list[Tally]:
    """Return the polls of a circle and its earlier ones, except those that were asked again.

    If both were closed while the stewards were apart, the continuation's result is the street's. Of
    the polls that are old, that is, finished for about a month, each circle gives only its newest
    ``old_count``.
    """

    def polls_of(listed_circle: Circle) -> list[Tally]:
        old_polls = queries.latest_old(peer, listed_circle, now_ms, old_count)
        return old_polls + queries.in_circle(peer, listed_circle, now_ms)

    earlier_circles = peer.circles.community(circle).before(circle)
    earlier_polls = [tally for old in earlier_circles for tally in polls_of(old)]
    polls = polls_of(circle)
    if not earlier_polls:
        return polls
    return [*polls, *not_repeated(peer, earlier_polls, polls + earlier_polls)]


def not_repeated(peer: Peer, earlier: Iterable[Tally], others: Iterable[Tally]) -> Iterator[Tally]:
    """Return the ``earlier`` polls without those whose place a repetition has taken.

    That is an open poll that is asked again, or any poll whose repetition is among ``others`` and
    has a verdict.
    """
    closed = (tally for tally in others if tally.verdict)
    decided_ids = {old.poll.key for tally in closed for old in queries.originals(peer, tally)}
    undecided = (tally for tally in earlier if tally.poll.key not in decided_ids)
    return (tally for tally in undecided if not queries.asked_again(peer, tally))


def is_filled_again(peer: Peer, tally: Tally, slot: int) -> bool:
    """Return whether a slot has no place left in the repetition of its sign-up.

    Home and the calendar then stop showing the owner's shift of the old circle.
    """
    repetition_id = queries.asked_again(peer, tally)
    repetition = queries.tally_of(peer, repetition_id) if repetition_id else None
    if repetition is None:
        return False
    # The repetition may lack the slot, such as a shift that had passed when it was asked.
    new_slot = repeats.shared_slots(tally.poll, repetition.poll).get(slot)
    return new_slot is not None and not queries.free_places(repetition)[new_slot]


def shown_in(peer: Peer, tally: Tally) -> MsgId | None:
    """Return the circle under which a poll is shown; None for a poll outside circles.

    That is its own circle, or the latest continuation of it that the owner has joined.
    """
    new = joined_continuation(peer, tally.circle) if tally.circle else None
    return new.id if new else tally.poll.circle


def is_answered_again(peer: Peer, tally: Tally) -> bool:
    """Return whether the owner has answered the repetition of a poll, or one of that in turn.

    The overview then leaves out the old poll, so that one promise is not listed twice.
    """
    repetition_id = queries.asked_again(peer, tally)
    repetition = queries.tally_of(peer, repetition_id) if repetition_id else None
    if repetition is None:
        return False
    has_answered = queries.own_answer(repetition, peer.id) is not None
    return has_answered or is_answered_again(peer, repetition)


def left_behind(peer: Peer, new: Circle, now_ms: float) -> list[Tally]:
    """Return the open polls that the continuation ``new`` should ask again, and has not.

    The deputy's peer asks most of them again when it continues the circle, and the circle's page
    lists what remains.
    """
    if peer.circles.community(new).before(new):
        return [tally for tally in _still_open(peer, new, now_ms) if not _stays(tally)]
    # An ordinary member's continuation makes no street with the old circle, and so does not show
    # that circle's polls. All open ones are listed, including pledges. ``continued_circles`` has
    # the latest circle first.
    old = next(iter(continued_circles(peer, new)), None)
    if old is None:
        return []
    still_open = queries.select(peer, queries.in_circle(peer, old, now_ms), "open", now_ms)
    return [
        tally
        for tally in still_open
        # ``similar_in`` finds candidates, and ``repetition`` the one that repeats the poll.
        if not repeats.repetition(tally, queries.similar_in(peer, new, tally))
    ]


def staying(peer: Peer, new: Circle, now_ms: float) -> list[Tally]:
    """Return the open polls and tasks that go on in the circles that deputies have continued."""
    polls = [tally for tally in _still_open(peer, new, now_ms) if _stays(tally)]
    tasks = queries.select(peer, _polls_of_earlier_circles(peer, new, now_ms), "board", now_ms)
    # This leaves out the tasks that are done, or have faded because nobody cares about them.
    unfinished = (board.NEEDED, board.TAKEN)
    return polls + [tally for tally in tasks if board.task_of(tally, now_ms).status in unfinished]


def original_of_new_poll(peer: Peer, poll: Poll, circle: Circle, now_ms: float) -> MsgId | None:
    """Return the id of the open original that ``poll``, about to be asked, would repeat.

    None if no earlier circle has an open poll like it. Of several, the closest is taken.

    The new poll names this id, that of the original's first version, in its field ``repeats``.
    """
    # Alike polls have the same kind, title and origin, and sign-ups also a slot in common. The
    # closest has the same options, or failing that the same description.
    alike = [tally for tally in _still_open(peer, circle, now_ms) if repeats.is_alike(tally, poll)]
    return min(alike, key=lambda tally: repeats.distance(tally, poll)).first_key if alike else None


def check_close(peer: Peer, tally: Tally) -> None:
    """Raise ApiError if a close could give one question a second verdict.

    That is so if its circle was undone, if it has a repetition, which decides instead, or if its
    original or a former deputy's repetition has a verdict already.
    """
    check_not_undone(peer, tally.circle)
    # The close of a copy gives only totals, and no verdict.
    if tally.circle is None or tally.poll.origin is not None:
        return
    short_id = tally.poll.key[:9]
    if repetition_id := queries.asked_again(peer, tally):
        hint = N_("It is decided there: {command}", command=f"lichen poll show {repetition_id[:9]}")
        raise ApiError("refused", ASKED_AGAIN, hint)
    hint = N_("To decide anew: {command}", command=f"lichen poll again {short_id}")
    if queries.is_closed_before(peer, tally):
        raise ApiError("refused", CLOSED_BEFORE, hint)
    if _is_closed_by_former_deputy(peer, tally, tally.circle):
        problem = N_("This question already has a result in a former deputy's circle.")
        raise ApiError("refused", problem, hint)


def awaited(peer: Peer, tally: Tally) -> Sequence[FeedId]:
    """Return who can answer a poll, without the keys that a continuation has replaced.

    The old circle's minutes still list such a key, but no answer is expected from it.
    """
    replaced = peer.circles.community(tally.circle).replaced if tally.circle else {}
    return [feed for feed in queries.electors(tally) if feed not in replaced]


def pledged_but_gone(peer: Peer, tally: Tally) -> list[FeedId]:
    """Return the keys whose pledges count in a continued circle, but that the street has lost.

    A pledge is counted by the old circle's minutes, which record no removal or replacement in the
    continuation. Pledges that are done are left out.
    """
    circle = tally.circle
    if circle is None or not tally.poll.kind.traits.has_steps or tally.withdrawal:
        return []
    if not peer.circles.is_continued(circle):
        return []
    community = peer.circles.community(circle)
    pledgers = (
        answer.author for answer in tally.latest.answers if answer.vote and not answer.is_done
    )
    # ``is_here`` is False for a replaced key, and for somebody who has left or was removed.
    return sorted({key for key in pledgers if not community.is_here(key)})


def not_answered_again(peer: Peer, tally: Tally) -> list[FeedId]:
    """Return who has answered only a poll's original, or only with a key that was replaced.

    The list has their newest keys, and leaves out those who have left or were removed.
    """
    community = _community_after_a_move(peer, tally)
    if community is None:
        return []
    in_originals = (
        answer for old in queries.originals(peer, tally) for answer in old.count.answers
    )
    earlier = [*_of_replaced_keys(tally, community), *in_originals]
    people = {_person(answer, community)[0] for answer in earlier if answer.vote}
    # Any answer of the newest key to this poll, even a withdrawal, counts as answering again.
    people -= {answer.author for answer in tally.messages.answers}
    return sorted(feed for feed in people if _is_here_or_may_join(feed, community))


def not_back(peer: Peer, tally: Tally) -> list[FeedId]:
    """Return who could answer a poll's original, and has yet to join the continuation.

    They cannot answer the repetition yet. ``absences.py`` and ``notes.py`` look for what keeps them
    away.
    """
    community = _community_after_a_move(peer, tally)
    if community is None:
        return []
    old_circles = (old.circle for old in queries.originals(peer, tally) if old.circle)
    # ``remaining`` are the members who have neither left nor been removed for good.
    people = {community.replaced.get(feed, feed) for old in old_circles for feed in old.remaining()}
    absent = people.difference(queries.electors(tally))
    return sorted(feed for feed in absent if _is_here_or_may_join(feed, community))


def earlier_holders(peer: Peer, tally: Tally) -> dict[int, list[SignedAnswer]]:
    """Return, by slot, the answers of those who had it and have not answered since.

    They had it before the sign-up was asked again, or with a key that was replaced. A person has
    answered if their new key has. Each guest of a person counts separately.
    """
    community = _community_after_a_move(peer, tally) if tally.poll.kind.traits.has_slots else None
    if community is None:
        return {}
    holders: dict[int, list[SignedAnswer]] = {}
    polls = [tally, *queries.originals(peer, tally)]
    answered: set[tuple[FeedId, str]] = set()
    for answer in _of_replaced_keys(tally, community):
        answered.add(_person(answer, community))
        for slot in sorted(rota.slots_of(answer)):
            holders.setdefault(slot, []).append(answer)
    # Go back from this poll through its originals. An answer to a later poll overrides earlier
    # ones.
    for new, old in pairwise(polls):
        answered |= {_person(answer, community) for answer in new.messages.answers}
        # This maps the index of each slot of ``old`` to its index here, if this poll still has it.
        new_indexes = repeats.shared_slots(old.poll, tally.poll)
        for answer in (*old.count.answers, *_of_replaced_keys(old, community)):
            person = _person(answer, community)
            if person not in answered and _is_here_or_may_join(person[0], community):
                for slot in sorted(rota.slots_of(answer) & new_indexes.keys()):
                    holders.setdefault(new_indexes[slot], []).append(answer)
    return holders


def _of_replaced_keys(tally: Tally, community: Community) -> list[SignedAnswer]:
    """Return the last answers of the keys that a poll's circle has replaced.

    One is left out once the person's new key has answered, or the person is gone.
    """
    circle = tally.circle
    if circle is None or not circle.replaced:
        return []
    answers = sorted(tally.messages.answers, key=lambda answer: answer.statement.claimed_ms)
    last_by_person = {_person(answer, community): answer for answer in answers}
    return [
        answer
        for (person, _), answer in last_by_person.items()
        if answer.author in circle.replaced and _is_here_or_may_join(person, community)
    ]


def earlier_names(peer: Peer, tally: Tally) -> dict[int, list[str]]:
    """Return the names of the ``earlier_holders``, by slot.

    A guest's name is a text that the answer's author has typed. So if the owner blocks the author,
    the author's name is shown instead.
    """
    holders = earlier_holders(peer, tally)
    if not holders:
        return {}
    people = {answer.author for answers in holders.values() for answer in answers}
    names = member_names(peer, people, tally.circle)
    blocks = network_of(peer, peer.id).blocks

    def name(answer: SignedAnswer) -> str:
        guest = "" if answer.author in blocks else answer.guest
        return guest or names[answer.author]

    return {slot: [*map(name, answers)] for slot, answers in holders.items()}


def circle_to_ask_again_in(peer: Peer, tally: Tally) -> MsgId | None:
    """Return the circle in which a poll is asked again by default; None outside circles.

    That is the latest circle of its street that the owner has joined. Raises ApiError for an open
    copy in a circle whose continuation the owner has joined, since the wider circle decides it.
    """
    # The poll of an undone continuation goes back to the circle that holds again.
    old = peer.circles.reverted_to(tally.circle) if tally.circle else None
    if old is not None and tally.poll.origin is None:
        return (joined_continuation(peer, old) or old).id
    new = joined_continuation(peer, tally.circle) if tally.circle else None
    if new is None:
        return tally.poll.circle
    if _is_copy_in_old_circle(peer, tally):
        problem = N_(
            "This question comes from a wider circle, which adds up the totals and decides."
        )
        raise ApiError("refused", problem, N_("Ask for your circle's seat in the wider circle"))
    return new.id


def keeps_shifts(peer: Peer, tally: Tally, circle: Circle | None) -> bool:
    """Return whether a rota keeps its coming shifts if it is asked again in ``circle``.

    A rota is a sign-up whose slots are shifts. They need people again if it was withdrawn, or moves
    to another circle for the first time. Otherwise the new poll is its next round.
    """
    if tally.withdrawal is not None:
        return True
    if circle is None or circle.id == tally.poll.circle:
        return False
    return not queries.asked_again(peer, tally)


def kept_deadline_ms(tally: Tally, circle: Circle | None, now_ms: float) -> int:
    """Return the deadline that an open poll takes along to another circle, or else 0.

    The caller uses it if it is later than the default, so that moving does not shorten the time to
    answer.
    """
    is_moved = circle is not None and circle.id != tally.poll.circle
    return (tally.poll.deadline_ms or 0) if is_moved and queries.is_open(tally, now_ms) else 0


def is_in_old_circle(peer: Peer, tally: Tally) -> bool:
    """Return whether a deputy has continued a poll's circle, or members answer it in such a one."""
    if tally.circle is None:
        return False
    return peer.circles.is_continued(tally.circle) or _is_asked_by_former_deputy(peer, tally)


def _is_asked_by_former_deputy(peer: Peer, tally: Tally) -> bool:
    """Return whether members have followed a dismissed deputy, who has asked an open poll again.

    The poll still counts in its own circle, in which the owner has stayed.
    """
    circle = tally.circle
    if circle is None or not circle.ever_deputies or tally.state != OPEN:
        return False
    if peer.circles.is_continued(circle):
        return False
    return any(
        new.was_followed_by(new.founder) and not is_undone(peer, new)
        for repetition in _repetitions_by_former_deputies(peer, tally, circle)
        if (new := repetition.circle)
    )


def notes(peer: Peer, tally: Tally) -> Iterator[Note]:
    """Yield the notes on how a poll relates to those of its street's other circles.

    The codes mean:

        asked-again      it is open, and has a repetition
        former-deputy    the same, in a continuation that does not hold for the owner
        closed-before    its original has a verdict
        decided-again    it has a verdict, and so has its repetition
        had-slots        these people had slots that are still free, and have not answered since
        old-copy         a copy is still open in the old circle, whose steward has to close it
        two-copies       the same, and the continuation has a copy too
    """
    if queries.asked_again(peer, tally):
        yield Note("asked-again")
    if _is_asked_by_former_deputy(peer, tally):
        yield Note("former-deputy")
    if any(original.verdict for original in queries.originals(peer, tally)):
        yield Note("closed-before")
    if _is_decided_again(peer, tally):
        yield Note("decided-again")
    if people := _could_keep_slots(peer, tally):
        yield Note("had-slots", people)
    if tally.circle is None or tally.poll.origin is None:
        return
    earlier_circles = peer.circles.community(tally.circle).before(tally.circle)
    circle_ids = {tally.circle.id, *(circle.id for circle in earlier_circles)}
    for copy in queries.copies_of(peer, tally.poll):
        if copy.poll.circle in circle_ids and copy.closer and _is_copy_in_old_circle(peer, copy):
            has_second_copy = queries.asked_again(peer, copy)
            yield Note("two-copies" if has_second_copy else "old-copy", [copy.closer])


def _could_keep_slots(peer: Peer, tally: Tally) -> list[FeedId]:
    """Return the ``earlier_holders`` of the slots that still have a free place."""
    holders = earlier_holders(peer, tally)
    free_places = queries.free_places(tally) if holders else []
    return sorted(
        {answer.author for slot in holders if free_places[slot] for answer in holders[slot]}
    )


def _is_decided_again(peer: Peer, tally: Tally) -> bool:
    """Return whether a closed poll's repetition has a verdict too."""
    if tally.circle is None or tally.verdict is None:
        return False
    later = peer.circles.community(tally.circle).after(tally.circle)
    similar = (candidate for new in later for candidate in queries.similar_in(peer, new, tally))
    return any(_is_decided_repetition(candidate, tally) for candidate in similar)


def _is_decided_repetition(candidate: Tally, original: Tally) -> bool:
    """Return whether ``candidate`` has a verdict, and names a version of ``original``."""
    return bool(candidate.verdict) and repeats.original_key(candidate) in original.versions


def _polls_of_earlier_circles(peer: Peer, new: Circle, now_ms: float) -> list[Tally]:
    circles = peer.circles.community(new).before(new)
    return [tally for old in circles for tally in queries.in_circle(peer, old, now_ms)]


def _still_open(peer: Peer, new: Circle, now_ms: float) -> list[Tally]:
    """Return the open polls of a circle's earlier ones that were not asked again."""
    open_polls = queries.select(peer, _polls_of_earlier_circles(peer, new, now_ms), "open", now_ms)
    return [tally for tally in open_polls if not queries.asked_again(peer, tally)]


def _stays(tally: Tally) -> bool:
    """Return whether a poll goes on in the old circle, instead of being asked again.

    Copies and tasks stay. So does a pledge, which its asker closes, unless it has no closer because
    the asker has left, or the asker is the old steward. It would then wait for the steward whose
    place the deputy has taken, so it is among the polls that are ``left_behind``.
    """
    poll = tally.poll
    if poll.origin is not None or poll.kind.traits.is_on_board:
        return True
    # A pledge is the only kind left here that lacks the trait ``is_asked_again``.
    needs_steward = tally.circle is not None and tally.closer in (None, tally.circle.steward)
    return not poll.kind.traits.is_asked_again and not needs_steward


def _is_closed_by_former_deputy(peer: Peer, tally: Tally, circle: Circle) -> bool:
    """Return whether a poll has a verdict in a continuation that does not hold for the owner."""
    repetitions = _repetitions_by_former_deputies(peer, tally, circle)
    return any(repetition.verdict for repetition in repetitions)


def _repetitions_by_former_deputies(peer: Peer, tally: Tally, circle: Circle) -> list[Tally]:
    """Return the repetitions of a poll in continuations that do not hold for the owner.

    A dismissed deputy may have continued the circle all the same, with members who had not heard of
    the dismissal. A poll that was asked after the deputy's time does not count, or they could
    obstruct every later one.
    """
    asked_ms = tally.poll.statement.claimed_ms
    # These are the deputies whose office ended after the poll was asked.
    deputies = {
        before.state.deputy
        for before, entry in pairwise(circle.minutes)
        if before.state.deputy != entry.state.deputy and asked_ms < entry.statement.claimed_ms
    } - {None}
    if not deputies:
        return []
    # ``successors`` leaves out the circles of a founder who was removed for good, whereas
    # ``in_group`` has all circles of a private group.
    candidate_circles = (
        peer.circles.in_group(circle.group) if circle.group else peer.circles.successors(circle)
    )
    return [
        candidate
        for new in candidate_circles
        if (new.continues, new.group) == (circle.id, circle.group) and new.founder in deputies
        for candidate in queries.similar_in(peer, new, tally)
        if repeats.original_key(candidate) in tally.versions
    ]


def _community_after_a_move(peer: Peer, tally: Tally) -> Community | None:
    """Return the community of a poll; None unless its circle continues one or replaces a key."""
    circle = tally.circle
    if circle is None or not (circle.continues or circle.replaced):
        return None
    return peer.circles.community(circle)


def _person(answer: SignedAnswer, community: Community) -> tuple[FeedId, str]:
    """Return who an answer is for: its author's newest key, and its guest ("" for none)."""
    return community.replaced.get(answer.author, answer.author), answer.guest.casefold()


def _is_here_or_may_join(feed: FeedId, community: Community) -> bool:
    """Return whether somebody who was in a continued circle is here, or may still join."""
    standing = community.member(feed).standing
    # Those who have not joined an ordinary member's continuation are strangers to it. They may
    # still join, unless its steward has declined or removed them.
    if standing == "stranger":
        return not any(feed in circle.refused for circle in community.line)
    # "here" includes those who have yet to follow a deputy. The rest have left or were removed.
    return standing == "here"


def _is_copy_in_old_circle(peer: Peer, tally: Tally) -> bool:
    """Return whether a poll is an open copy in a circle that its deputy has continued."""
    if tally.poll.origin is None or tally.state != OPEN or tally.withdrawal:
        return False
    return tally.circle is not None and peer.circles.is_continued(tally.circle)
