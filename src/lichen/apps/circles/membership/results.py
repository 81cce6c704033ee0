"""Builds the results of the ``circles.*`` methods, which pages and commands show.

``api/circles.py`` describes their fields. Nothing is published here. All is seen from the side of
the *owner*, the person who uses this peer. The terms:

- The *minutes* are the steward's record of members. ``Circle.members`` goes by them, and
  ``Circle.remaining`` leaves out those whose leaving is not recorded yet.
- A *continuation* is a new circle that carries on an earlier one, and a ``Community`` is a circle
  with its continuations by deputies. Removing that deputy *for good* makes one *undone*.
- A *seat* is a child circle's vote in this one, and is held by *delegates*.
- A *poster* is a reusable link for asking to join. Its *helpers* (``doors``) take the requests,
  and a *host* runs the peers of people who have only a phone.
- A ``Note`` is a code with the people whom it concerns. ``wording.py`` has its sentence.
"""

import time
from collections.abc import Sequence

from msgspec.structs import asdict

from lichen.appkit.hosts import is_host_in
from lichen.appkit.successors import claimed_predecessor
from lichen.apps.circles import api, queries, rota
from lichen.apps.circles.api import Note
from lichen.apps.circles.departures import removal_from
from lichen.apps.circles.membership import delegation, finality
from lichen.apps.circles.membership.access import hosted_members, is_excluded, key_notes
from lichen.apps.circles.membership.blocks import block_notes, cut_off_notes
from lichen.apps.circles.membership.invitations import invited_to
from lichen.apps.circles.membership.notices import notice_of, pin_notes
from lichen.apps.circles.membership.stewardship import (
    can_write,
    is_undone,
    must_rejoin,
    not_moved,
    steward_notes,
)
from lichen.apps.circles.rules import OPEN
from lichen.feed.circles import NAME_CHARACTERS_MAX
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posters import full_helpers
from lichen.sdk import BLOCKS, Circle, Community, Peer, clean_line


def name_of(circle: Circle | None) -> str:
    """Return the untrusted name of a circle as one clean line; "" for a circle that is not here."""
    return clean_line(circle.name, NAME_CHARACTERS_MAX) if circle else ""


def role_of(circle: Circle, own_id: FeedId) -> str:
    """Return the owner's role: "steward", "member", "applicant", "listed" or "outsider".

    A steward can list anybody as a member. Such a person is only "listed" until they ask to join.
    """
    if own_id not in circle.members:
        return "applicant" if circle.has_joined(own_id) else "outsider"
    if not circle.has_joined(own_id):
        # Here a request can only be a notice of leaving, which the minutes do not record yet.
        return "outsider" if own_id in circle.requests else "listed"
    return "steward" if own_id == circle.steward else "member"


def circle_summary(peer: Peer, circle: Circle) -> api.CircleSummary:
    """Return the summary of a circle."""
    reverted_to = peer.circles.reverted_to(circle)
    community = peer.circles.community(circle)
    return api.CircleSummary(
        id=circle.id,
        name=name_of(circle),
        group=circle.group,
        steward=circle.steward,
        member_count=len(circle.members),
        remaining_count=len(circle.remaining()),
        # The minutes still list the owner in an undone continuation, and may do so after a removal
        # for good in another circle of the group.
        role="outsider" if reverted_to or is_excluded(peer, circle) else role_of(circle, peer.id),
        parent=circle.parent,
        is_continued=peer.circles.is_continued(circle),
        reverted_to=reverted_to.id if reverted_to else None,
        is_removed_later=_is_removed_later(community, circle, peer.id),
        is_replaced=peer.id in community.replaced,
    )


def _is_removed_later(community: Community, circle: Circle, own_id: FeedId) -> bool:
    """Return whether the owner was removed from a continuation, and has not asked to join again."""
    later = community.after(circle)
    is_removed = any(removal_from(community, new, own_id) for new in later)
    return is_removed and not any(new.has_joined(own_id) for new in later)


def _is_removed(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner was removed from a circle, or from their last one before it.

    It is False if another key has taken the owner's place, which ``is_replaced`` reports.
    """
    community = peer.circles.community(circle)
    for searched in (circle, *community.before(circle)):
        if removal_from(community, searched, peer.id):
            return peer.id not in community.replaced
        if peer.id in searched.ever_members:
            break
    return False


def circle_details(peer: Peer, circle: Circle) -> api.CircleDetails:
    """Return a circle with its members."""
    old = circle.continues and peer.circles.get(circle.continues)
    # Each pair is an old circle and its continuation. Anybody can claim to continue a circle, so
    # the founder must have been in it.
    pairs = [(old, circle)] if old and circle.founder in old.ever_members else []
    pairs += [(circle, new) for new in peer.circles.successors(circle)]
    poster_requests = peer.circles.poster_requests(circle)
    # While a poster is in use, a hand-over warns of members whose peer may not show its requests.
    possible_heirs = circle.members if poster_requests or has_poster(circle) else ()
    replaced = peer.circles.community(circle).replaced
    return api.CircleDetails(
        **asdict(circle_summary(peer, circle)),
        members=list(circle.members),
        applicants=[
            _applicant(peer, circle, feed, is_replaced=feed in replaced)
            for feed in applicants_of(peer, circle)
        ],
        rule=circle.rule,
        quorum=circle.quorum,
        parent_name=name_of(peer.circles.get(circle.parent or "")),
        seats=seats_of(peer, circle),
        moves=[
            api.Move(
                old=circle_summary(peer, old),
                new=circle_summary(peer, new),
                moved=sum(new.newest_key(feed) in new.ever_members for feed in old.remaining()),
                is_by_deputy=_is_deputys_continuation(peer, old, new),
            )
            for old, new in pairs
            if not is_undone(peer, new)
        ],
        notes=_notes(peer, circle),
        deputy=circle.deputy,
        pin=notice_of(peer, circle),
        reporters=reporters_of(peer, circle),
        invited=[] if is_undone(peer, circle) else invited_to(peer, circle),
        unused_links=peer.circles.unused_links(circle.id),
        poster_requests=len(poster_requests),
        without_posters=[feed for feed in possible_heirs if not circle.knows_posters(feed)],
        hosted=hosted_members(peer, circle),
        is_host=is_host_in(circle, peer.id),
        leavers=circle.leavers(),
        can_write=can_write(peer, circle, peer.id),
        can_steward_write=can_write(peer, circle, circle.steward),
    )


def _notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return all notes for a circle's details. An undone continuation only says what to do next."""
    is_writable = can_write(peer, circle, peer.id)
    if is_undone(peer, circle):
        if is_excluded(peer, circle):
            return [Note("undone"), Note("excluded")]
        can_rejoin = is_writable and must_rejoin(peer, circle)
        return [Note("undone"), *([Note("rejoin")] if can_rejoin else [])]
    return [
        *steward_notes(peer, circle),
        *_leave_notes(peer, circle),
        *(delegation.steward_seat_notes(peer, circle) if is_writable else ()),
        *key_notes(peer, circle),
        *(pin_notes(peer, circle) if is_writable else ()),
        *([Note("removed")] if _is_removed(peer, circle) else []),
        *feed_notes(peer, [*circle.members, *not_moved(peer, circle)]),
        *cut_off_notes(peer, circle),
        *fork_notes(peer, [circle.steward, *circle.remaining()]),
    ]


def _leave_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return a note that tells the steward whose leaving is not in the minutes yet."""
    # The peer of a steward who has left records nothing more.
    is_recording = circle.steward == peer.id and circle.has_joined(peer.id)
    leavers = finality.departures(peer, circle) if is_recording else []
    others = [feed for feed in leavers if feed != peer.id]
    return [Note("left", others)] if others else []


def _is_deputys_continuation(peer: Peer, old: Circle, new: Circle) -> bool:
    continuation = peer.circles.continuation(old)
    return continuation is not None and continuation.id == new.id


def reporters_of(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the delegates who have reported their circle's totals in a poll that is open."""
    tallies = queries.in_circle(peer, circle, time.time() * 1000) if circle.seats else []
    counts = (tally.count for tally in tallies if tally.state == OPEN and not tally.withdrawal)
    return sorted({answer.author for count in counts for answer in count.answers if answer.report})


def signed_up(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return who would lose a shift or a slot by leaving a circle."""
    now_ms = time.time() * 1000
    tallies = queries.in_circle(peer, circle, now_ms)
    return sorted({feed for tally in tallies for feed in rota.holders(tally, now_ms)})


def overdue_voters(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return whose answer counts in a poll that is past its deadline, but not closed yet.

    Removing one of them before the close would drop that answer.
    """
    now_ms = time.time() * 1000
    tallies = (
        tally for tally in queries.in_circle(peer, circle, now_ms) if queries.is_open(tally, now_ms)
    )
    counts = (tally.count for tally in tallies if queries.is_overdue(tally.poll, now_ms))
    return sorted({answer.author for count in counts for answer in count.answers})


def applicants_of(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return who waits for admission or a seat, except people whom the owner blocks.

    A blocked member of the circle that this one continues is listed all the same.
    """
    old = peer.circles.get(circle.continues) if circle.continues else None
    old_members = old.members if old else ()
    return [
        feed for feed in circle.applicants() if feed in old_members or peer.relation(feed) != BLOCKS
    ]


def request_count(peer: Peer, circle: Circle) -> int:
    """Return how many people wait for the owner to admit them."""
    if circle.steward != peer.id:
        return 0
    by_poster = (request.feed for request in peer.circles.poster_requests(circle))
    return len({*applicants_of(peer, circle), *by_poster})


def needs_new_poster(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner is the steward, and should make a new poster."""
    if circle.steward != peer.id:
        return False
    # The poster of a continued circle takes no more requests.
    if circle.continues and not circle.posters:
        return any(map(has_poster, peer.circles.community(circle).before(circle)))
    if circle.poster is None or not has_poster(circle):
        return False
    # Only a public circle's poster has no token. Its link leads to the helpers that it named when
    # it was made, so a later steward gets no requests directly.
    if not circle.poster.token and peer.id not in circle.poster.doors:
        return True
    # A removed member could pose as a helper, or a helper has reached its limit of requests.
    return circle.is_poster_exposed() or bool(full_helpers(circle, peer.circles.forwarded(circle)))


def awaits_host(peer: Peer, circle: Circle) -> bool:
    """Return whether phones can use a poster only once the owner has agreed to it as a host."""
    return has_poster(circle) and peer.id in circle.awaited_hosts()


def has_poster(circle: Circle) -> bool:
    """Return whether a circle has a poster that has not expired."""
    return circle.poster is not None and time.time() * 1000 < circle.poster.until_ms


def is_unasked(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    """Return whether an applicant is a stranger to the owner, and has used no member's link."""
    return feed not in peer.known() and feed not in circle.invited


def seats_of(peer: Peer, circle: Circle) -> list[api.Seat]:
    """Return the seats of a circle."""
    return [
        api.Seat(
            circle=child,
            name=seat_name(peer, circle, child),
            delegates=[feed for feed, seat in circle.seats.items() if seat == child],
            is_readable=peer.circles.get(child) is not None,
        )
        for child in dict.fromkeys(circle.seats.values())
    ]


def seat_name(peer: Peer, parent: Circle, child_id: MsgId) -> str:
    """Return the name of a child circle: from its minutes, or else as a delegate gave it."""
    requests = (parent.requests.get(feed) for feed in parent.members)
    claimed_name = next(
        (request.seat_name for request in requests if request and request.seat == child_id), ""
    )
    return name_of(peer.circles.get(child_id)) or clean_line(claimed_name, NAME_CHARACTERS_MAX)


def _applicant(peer: Peer, circle: Circle, feed: FeedId, *, is_replaced: bool) -> api.Applicant:
    request = circle.requests[feed]
    claimed_name = clean_line(request.seat_name, NAME_CHARACTERS_MAX)
    name = name_of(peer.circles.get(request.seat or "")) or claimed_name
    is_request = is_unasked(peer, circle, feed)
    return api.Applicant(
        feed=feed,
        seat=request.seat,
        seat_name=name,
        is_request=is_request,
        may_replace=other_key(peer, circle, feed),
        is_replaced=is_replaced,
    )


def other_key(peer: Peer, circle: Circle, applicant: FeedId) -> FeedId | None:
    """Return the member who may be the same person as an applicant; None if there is none.

    Admitting the applicant beside that member would let one person count twice.
    """
    if applicant in circle.members:
        return None
    # The applicant may be an old key that was replaced. Nobody can be admitted in the steward's
    # place.
    newest = circle.newest_key(applicant)
    if newest in circle.members and newest != circle.steward:
        return newest
    # Or they have used a link that the owner made in place of a member, or claim to have moved from
    # one.
    linked = peer.circles.linked_replacements(circle).get(applicant)
    return linked or claimed_predecessor(peer, circle, applicant)


def feed_notes(peer: Peer, feeds: Sequence[FeedId]) -> list[Note]:
    """Return notes about those feeds that a block or a size limit keeps from arriving."""
    notes = [*block_notes(peer, feeds), Note("paused", list(peer.replication.paused(feeds)))]
    return [note for note in notes if note.people]


def fork_notes(peer: Peer, people: Sequence[FeedId | None]) -> list[Note]:
    """Return notes on those whose feed has forked, or who have another branch of the owner's.

    A feed forks if it has two different messages at one position, and new messages then stop
    arriving. None in ``people`` is skipped.
    """
    feeds = [*dict.fromkeys(filter(None, people))]
    notes = (
        Note("forked", peer.replication.stopped_by_fork(feeds)),
        Note("unreached", peer.replication.on_other_branch(feeds)),
    )
    return [note for note in notes if note.people]
