"""What becomes of the polls of a circle that is continued. Thread-safe.

Votes, dates and sign-ups are asked again, so that newcomers can answer, and only one of the two
polls is ever closed. Those who follow a deputy stay in the old circle, where pledges and tasks
go on.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise

from lichen.appkit.member_names import member_names
from lichen.apps.circles import board, queries, repeats, rota
from lichen.apps.circles.api import Note
from lichen.apps.circles.content import Poll, SignedAnswer
from lichen.apps.circles.membership.finality import check_not_undone
from lichen.apps.circles.membership.stewardship import continued_circles, followed
from lichen.apps.circles.membership.wording import ASKED_AGAIN, CLOSED_BEFORE
from lichen.apps.circles.rules import OPEN, Tally
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Circle, Community, Peer, network_of
from lichen.words import N_


def in_street(peer: Peer, circle: Circle, now_ms: float, old_count: int = 0) -> list[Tally]:
    """Return the polls of a circle and its earlier ones, except those that were asked again.

    If both were closed while the stewards were apart, the continuation's result is the street's.
    Of the polls that are old at ``now_ms``, each circle gives only its newest ``old_count``.
    """

    def polls_of(one: Circle) -> list[Tally]:
        old = queries.latest_old(peer, one, now_ms, old_count)
        return old + queries.in_circle(peer, one, now_ms)

    earlier_circles = peer.circles.community(circle).before(circle)
    earlier = [each for old in earlier_circles for each in polls_of(old)]
    own = polls_of(circle)
    return [*own, *not_repeated(peer, earlier, own + earlier)] if earlier else own


def not_repeated(peer: Peer, earlier: Iterable[Tally], others: Iterable[Tally]) -> Iterator[Tally]:
    """Return the polls that were neither asked again, nor decided by one of some others."""
    closed = (each for each in others if each.verdict)
    decided = {old.poll.key for each in closed for old in queries.originals(peer, each)}
    undecided = (each for each in earlier if each.poll.key not in decided)
    return (each for each in undecided if not queries.asked_again(peer, each))


def is_filled_again(peer: Peer, tally: Tally, slot: int) -> bool:
    """Return whether a slot has no place left in the repetition of its sign-up."""
    again = queries.asked_again(peer, tally)
    new = queries.tally_of(peer, again) if again else None
    place = repeats.shared_slots(tally.poll, new.poll).get(slot) if new else None
    return new is not None and place is not None and not queries.free_places(new)[place]


def shown_in(peer: Peer, tally: Tally) -> MsgId | None:
    """Return the circle under which a poll is shown: its own, or the owner's continuation of it."""
    new = followed(peer, tally.circle) if tally.circle else None
    return new.id if new else tally.poll.circle


def is_answered_again(peer: Peer, tally: Tally) -> bool:
    """Return whether the owner has answered the repetition of a poll, or one of that in turn."""
    again = queries.asked_again(peer, tally)
    new = queries.tally_of(peer, again) if again else None
    if new is None:
        return False
    return queries.own_answer(new, peer.id) is not None or is_answered_again(peer, new)


def left_behind(peer: Peer, new: Circle, now_ms: float) -> list[Tally]:
    """Return the open polls that a circle should ask again as a continuation, and has not."""
    if peer.circles.community(new).before(new):
        return [each for each in _still_open(peer, new, now_ms) if not _stays(each)]
    old = next(iter(continued_circles(peer, new)), None)
    if old is None:
        return []
    still_open = queries.select(peer, queries.in_circle(peer, old, now_ms), "open", now_ms)
    return [
        each
        for each in still_open
        if not repeats.repetition(each, queries.similar_in(peer, new, each))
    ]


def staying(peer: Peer, new: Circle, now_ms: float) -> list[Tally]:
    """Return the open polls and tasks that go on in the circles that deputies have continued."""
    polls = [each for each in _still_open(peer, new, now_ms) if _stays(each)]
    tasks = queries.select(peer, _in_earlier(peer, new, now_ms), "board", now_ms)
    wanted = (board.NEEDED, board.TAKEN)
    return polls + [each for each in tasks if board.task_of(each, now_ms).status in wanted]


def repeated_by(peer: Peer, poll: Poll, circle: Circle, now_ms: float) -> MsgId | None:
    """Return the open poll of an earlier circle that a new poll in a circle would repeat."""
    alike = [each for each in _still_open(peer, circle, now_ms) if repeats.is_alike(each, poll)]
    return min(alike, key=lambda e: repeats.distance(e, poll)).first_key if alike else None


def check_close(peer: Peer, tally: Tally) -> None:
    """Raise ApiError if a close could give one question a second verdict."""
    check_not_undone(peer, tally.circle)
    if tally.circle is None or tally.poll.origin is not None:
        return
    key = tally.poll.key[:9]
    if again := queries.asked_again(peer, tally):
        hint = N_("It is decided there: {command}", command=f"lichen poll show {again[:9]}")
        raise ApiError("refused", ASKED_AGAIN, hint)
    hint = N_("To decide anew: {command}", command=f"lichen poll again {key}")
    if queries.is_closed_before(peer, tally):
        raise ApiError("refused", CLOSED_BEFORE, hint)
    if _is_closed_by_former_deputy(peer, tally, tally.circle):
        words = N_("This question already has a result in a former deputy's circle.")
        raise ApiError("refused", words, hint)


def awaited(peer: Peer, tally: Tally) -> Sequence[FeedId]:
    """Return who can answer a poll, without the keys that a continuation has replaced."""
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
    pledgers = (each.author for each in tally.latest.answers if each.vote and not each.is_done)
    return sorted({key for key in pledgers if not community.is_here(key)})


def not_answered_again(peer: Peer, tally: Tally) -> list[FeedId]:
    """Return who has answered only a poll's original, or only with a key that was replaced."""
    community = _community_after_a_move(peer, tally)
    if community is None:
        return []
    in_originals = (each for old in queries.originals(peer, tally) for each in old.count.answers)
    earlier = [*_of_replaced_keys(tally, community), *in_originals]
    people = {_person(each, community)[0] for each in earlier if each.vote}
    people -= {each.author for each in tally.messages.answers}
    return sorted(feed for feed in people if _may_come(feed, community))


def not_back(peer: Peer, tally: Tally) -> list[FeedId]:
    """Return who could answer a poll's original, and has yet to join the continuation."""
    community = _community_after_a_move(peer, tally)
    if community is None:
        return []
    old_circles = (old.circle for old in queries.originals(peer, tally) if old.circle)
    people = {community.replaced.get(f, f) for old in old_circles for f in old.remaining()}
    absent = people.difference(queries.electors(tally))
    return sorted(feed for feed in absent if _may_come(feed, community))


def earlier_holders(peer: Peer, tally: Tally) -> dict[int, list[SignedAnswer]]:
    """Return who had each slot of a sign-up before it was asked again, and has not answered since.

    A person whose key was replaced has answered if the new key has.
    """
    community = _community_after_a_move(peer, tally) if tally.poll.kind.traits.has_slots else None
    if community is None:
        return {}
    found: dict[int, list[SignedAnswer]] = {}
    street = [tally, *queries.originals(peer, tally)]
    answered: set[tuple[FeedId, str]] = set()
    for each in _of_replaced_keys(tally, community):
        answered.add(_person(each, community))
        for slot in sorted(rota.slots_of(each)):
            found.setdefault(slot, []).append(each)
    for new, old in pairwise(street):
        answered |= {_person(each, community) for each in new.messages.answers}
        slots = repeats.shared_slots(old.poll, tally.poll)
        for each in (*old.count.answers, *_of_replaced_keys(old, community)):
            person = _person(each, community)
            if person not in answered and _may_come(person[0], community):
                for slot in sorted(rota.slots_of(each) & slots.keys()):
                    found.setdefault(slots[slot], []).append(each)
    return found


def _of_replaced_keys(tally: Tally, community: Community) -> list[SignedAnswer]:
    """Return the last answers of the keys that a poll's circle has replaced.

    One is left out once the person's new key has answered, or the person is gone.
    """
    circle = tally.circle
    if circle is None or not circle.replaced:
        return []
    answers = sorted(tally.messages.answers, key=lambda each: each.statement.claimed_ms)
    last = {_person(each, community): each for each in answers}
    return [
        answer
        for (person, _), answer in last.items()
        if answer.author in circle.replaced and _may_come(person, community)
    ]


def earlier_names(peer: Peer, tally: Tally) -> dict[int, list[str]]:
    """Return the names of the ``earlier_holders``. A blocked person's stands for their guest's."""
    holders = earlier_holders(peer, tally)
    if not holders:
        return {}
    people = {each.author for slot in holders.values() for each in slot}
    names = member_names(peer, people, tally.circle)
    blocks = network_of(peer, peer.id).blocks

    def name(answer: SignedAnswer) -> str:
        guest = "" if answer.author in blocks else answer.guest
        return guest or names[answer.author]

    return {slot: [*map(name, answers)] for slot, answers in holders.items()}


def place_again(peer: Peer, tally: Tally) -> MsgId | None:
    """Return the circle in which a poll is asked again, unless one is chosen. Raises ApiError."""
    old = peer.circles.reverted_to(tally.circle) if tally.circle else None
    if old is not None and tally.poll.origin is None:
        return (followed(peer, old) or old).id
    new = followed(peer, tally.circle) if tally.circle else None
    if new is None:
        return tally.poll.circle
    if _is_stuck(peer, tally):
        words = N_("This question comes from a wider circle, which adds up the totals and decides.")
        raise ApiError("refused", words, N_("Ask for your circle's seat in the wider circle"))
    return new.id


def keeps_shifts(peer: Peer, tally: Tally, place: Circle | None) -> bool:
    """Return whether the shifts of a rota need people again if it is asked again in a circle."""
    if tally.withdrawal is not None:
        return True
    if place is None or place.id == tally.poll.circle:
        return False
    return not queries.asked_again(peer, tally)


def kept_deadline_ms(tally: Tally, place: Circle | None, now_ms: float) -> int:
    """Return the deadline that an open poll takes along to another circle, or else 0."""
    is_moved = place is not None and place.id != tally.poll.circle
    return (tally.poll.deadline_ms or 0) if is_moved and queries.is_open(tally, now_ms) else 0


def notes(peer: Peer, tally: Tally) -> Iterator[Note]:
    """Yield how a poll relates to its repetition or original, or that its copy has to wait."""
    if queries.asked_again(peer, tally):
        yield Note("asked-again")
    if any(each.verdict for each in queries.originals(peer, tally)):
        yield Note("closed-before")
    if _is_decided_again(peer, tally):
        yield Note("decided-again")
    if people := _could_keep_slots(peer, tally):
        yield Note("had-slots", people)
    if tally.circle is None or tally.poll.origin is None:
        return
    earlier_circles = peer.circles.community(tally.circle).before(tally.circle)
    places = {tally.circle.id, *(each.id for each in earlier_circles)}
    for copy in queries.copies_of(peer, tally.poll):
        if copy.poll.circle in places and copy.closer and _is_stuck(peer, copy):
            yield Note(
                "two-copies" if queries.asked_again(peer, copy) else "old-copy", [copy.closer]
            )


def _could_keep_slots(peer: Peer, tally: Tally) -> list[FeedId]:
    holders = earlier_holders(peer, tally)
    free = queries.free_places(tally) if holders else []
    return sorted({each.author for slot in holders if free[slot] for each in holders[slot]})


def _is_decided_again(peer: Peer, tally: Tally) -> bool:
    """Return whether a closed poll's repetition has a verdict too."""
    if tally.circle is None or tally.verdict is None:
        return False
    later = peer.circles.community(tally.circle).after(tally.circle)
    similar = (each for new in later for each in queries.similar_in(peer, new, tally))
    return any(each.verdict and repeats.original_key(each) in tally.versions for each in similar)


def _in_earlier(peer: Peer, new: Circle, now_ms: float) -> list[Tally]:
    circles = peer.circles.community(new).before(new)
    return [each for old in circles for each in queries.in_circle(peer, old, now_ms)]


def _still_open(peer: Peer, new: Circle, now_ms: float) -> list[Tally]:
    """Return the open polls of a circle's earlier ones that were not asked again."""
    found = queries.select(peer, _in_earlier(peer, new, now_ms), "open", now_ms)
    return [each for each in found if not queries.asked_again(peer, each)]


def _stays(tally: Tally) -> bool:
    poll = tally.poll
    if poll.origin is not None or poll.kind.traits.is_on_board:
        return True
    needs_steward = tally.circle is not None and tally.closer in (None, tally.circle.steward)
    return not poll.kind.traits.is_asked_again and not needs_steward


def _is_closed_by_former_deputy(peer: Peer, tally: Tally, circle: Circle) -> bool:
    """Return whether a poll has a verdict in a continuation that does not hold for the owner.

    A poll from after the deputy's time does not count, or they could obstruct every later one.
    """
    asked_ms = tally.poll.statement.claimed_ms
    deputies = {
        before.state.deputy
        for before, entry in pairwise(circle.minutes)
        if before.state.deputy != entry.state.deputy and asked_ms < entry.statement.claimed_ms
    } - {None}
    if not deputies:
        return False
    others = (
        peer.circles.in_group(circle.group) if circle.group else peer.circles.successors(circle)
    )
    return any(
        each.verdict and repeats.original_key(each) in tally.versions
        for new in others
        if (new.continues, new.group) == (circle.id, circle.group) and new.founder in deputies
        for each in queries.similar_in(peer, new, tally)
    )


def _community_after_a_move(peer: Peer, tally: Tally) -> Community | None:
    """Return the community of a poll; None unless its circle continues one or replaces a key."""
    circle = tally.circle
    if circle is None or not (circle.continues or circle.replaced):
        return None
    return peer.circles.community(circle)


def _person(answer: SignedAnswer, community: Community) -> tuple[FeedId, str]:
    """Return the newest key of an answer's author, and its guest."""
    return community.replaced.get(answer.author, answer.author), answer.guest.casefold()


def _may_come(feed: FeedId, community: Community) -> bool:
    """Return whether somebody who was in a continued circle is here, or may still join."""
    standing = community.member(feed).standing
    # Those who have not joined an ordinary member's continuation are strangers to it.
    if standing == "stranger":
        return not any(feed in circle.refused for circle in community.line)
    return standing == "here"


def _is_stuck(peer: Peer, tally: Tally) -> bool:
    """Return whether a poll is an open copy in a circle that its deputy has continued."""
    if tally.poll.origin is None or tally.state != OPEN or tally.withdrawal:
        return False
    return tally.circle is not None and peer.circles.is_continued(tally.circle)
