"""Builds the results of the ``circles.*`` methods. Pages and commands show these."""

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
    """Return the name of a circle as one line."""
    return clean_line(circle.name, NAME_CHARACTERS_MAX) if circle else ""


def role_of(circle: Circle, own: FeedId) -> str:
    """Return the owner's role in a circle."""
    if own not in circle.members:
        return "applicant" if circle.has_joined(own) else "outsider"
    if not circle.has_joined(own):
        return "outsider" if own in circle.requests else "listed"
    return "steward" if own == circle.steward else "member"


def circle_summary(peer: Peer, circle: Circle) -> api.CircleSummary:
    """Return the summary of a circle."""
    old = peer.circles.reverted_to(circle)
    community = peer.circles.community(circle)
    return api.CircleSummary(
        id=circle.id,
        name=name_of(circle),
        group=circle.group,
        steward=circle.steward,
        member_count=len(circle.members),
        remaining_count=len(circle.remaining()),
        role="outsider" if old or is_excluded(peer, circle) else role_of(circle, peer.id),
        parent=circle.parent,
        is_continued=peer.circles.is_continued(circle),
        reverted_to=old.id if old else None,
        is_removed_later=_is_removed_later(community, circle, peer.id),
        is_replaced=peer.id in community.replaced,
    )


def _is_removed_later(community: Community, circle: Circle, own: FeedId) -> bool:
    """Return whether the owner was removed from a continuation, and has not asked to join again."""
    later = community.after(circle)
    is_removed = any(removal_from(community, each, own) for each in later)
    return is_removed and not any(each.has_joined(own) for each in later)


def _is_removed(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner was removed from a circle, or from the last one before it."""
    community = peer.circles.community(circle)
    for each in (circle, *community.before(circle)):
        if removal_from(community, each, peer.id):
            return peer.id not in community.replaced
        if peer.id in each.ever_members:
            break
    return False


def circle_details(peer: Peer, circle: Circle) -> api.CircleDetails:
    """Return a circle with its members."""
    old = circle.continues and peer.circles.get(circle.continues)
    pairs = [(old, circle)] if old and circle.founder in old.ever_members else []
    pairs += [(circle, new) for new in peer.circles.successors(circle)]
    requests = peer.circles.poster_requests(circle)
    heirs = circle.members if requests or has_poster(circle) else ()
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
                circle_summary(peer, old),
                circle_summary(peer, new),
                sum(new.newest_key(feed) in new.ever_members for feed in old.remaining()),
                is_by_deputy=_is_continuation(peer, old, new),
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
        poster_requests=len(requests),
        without_posters=[feed for feed in heirs if not circle.knows_posters(feed)],
        hosted=hosted_members(peer, circle),
        is_host=is_host_in(circle, peer.id),
        leavers=circle.leavers(),
        can_write=can_write(peer, circle, peer.id),
        can_steward_write=can_write(peer, circle, circle.steward),
    )


def _notes(peer: Peer, circle: Circle) -> list[Note]:
    is_writable = can_write(peer, circle, peer.id)
    if is_undone(peer, circle):
        if is_excluded(peer, circle):
            return [Note("undone"), Note("excluded")]
        can_rejoin = is_writable and must_rejoin(peer, circle)
        return [Note("undone"), *([Note("rejoin")] if can_rejoin else [])]
    return [
        *steward_notes(peer, circle),
        *_leave_notes(peer, circle),
        *(delegation.notes(peer, circle) if is_writable else ()),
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


def _is_continuation(peer: Peer, old: Circle, new: Circle) -> bool:
    found = peer.circles.continuation(old)
    return found is not None and found.id == new.id


def reporters_of(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the delegates whose totals count in an open poll."""
    tallies = queries.in_circle(peer, circle, time.time() * 1000) if circle.seats else []
    counts = (each.count for each in tallies if each.state == OPEN and not each.withdrawal)
    return sorted({each.author for count in counts for each in count.answers if each.report})


def signed_up(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return who would lose a shift or a slot by leaving a circle."""
    now_ms = time.time() * 1000
    tallies = queries.in_circle(peer, circle, now_ms)
    return sorted({feed for each in tallies for feed in rota.holders(each, now_ms)})


def overdue_voters(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return whose answer counts in a poll that is past its deadline, but not closed yet."""
    now_ms = time.time() * 1000
    tallies = (e for e in queries.in_circle(peer, circle, now_ms) if queries.is_open(e, now_ms))
    counts = (each.count for each in tallies if queries.is_overdue(each.poll, now_ms))
    return sorted({each.author for count in counts for each in count.answers})


def applicants_of(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the applicants of a circle, except blocked ones who are new to its members."""
    old = peer.circles.get(circle.continues) if circle.continues else None
    moving = old.members if old else ()
    return [feed for feed in circle.applicants() if feed in moving or peer.relation(feed) != BLOCKS]


def request_count(peer: Peer, circle: Circle) -> int:
    """Return how many people wait for the owner to admit them."""
    if circle.steward != peer.id:
        return 0
    by_poster = (each.feed for each in peer.circles.poster_requests(circle))
    return len({*applicants_of(peer, circle), *by_poster})


def needs_new_poster(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner should replace a poster that is exposed, full or left behind."""
    if circle.steward != peer.id:
        return False
    if circle.continues and not circle.posters:
        return any(map(has_poster, peer.circles.community(circle).before(circle)))
    if circle.poster is None or not has_poster(circle):
        return False
    if not circle.poster.token and peer.id not in circle.poster.doors:
        return True  # the link of a public circle names its helpers for good
    return circle.is_poster_exposed() or bool(full_helpers(circle, peer.circles.forwarded(circle)))


def awaits_host(peer: Peer, circle: Circle) -> bool:
    """Return whether phones can use a poster only once the owner has agreed to it as a host."""
    return has_poster(circle) and peer.id in circle.awaited_hosts()


def has_poster(circle: Circle) -> bool:
    """Return whether a circle has a poster that has not expired."""
    return circle.poster is not None and time.time() * 1000 < circle.poster.until_ms


def is_unasked(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    """Return whether an applicant is neither known nor invited by a member."""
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


def seat_name(peer: Peer, parent: Circle, child: MsgId) -> str:
    """Return the name of a child circle: from its minutes, or else as a delegate gave it."""
    asked = (parent.requests.get(feed) for feed in parent.members)
    given = next((each.seat_name for each in asked if each and each.seat == child), "")
    return name_of(peer.circles.get(child)) or clean_line(given, NAME_CHARACTERS_MAX)


def _applicant(peer: Peer, circle: Circle, feed: FeedId, *, is_replaced: bool) -> api.Applicant:
    request = circle.requests[feed]
    given = clean_line(request.seat_name, NAME_CHARACTERS_MAX)
    name = name_of(peer.circles.get(request.seat or "")) or given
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
    """Return the member who may be the same person as an applicant, who would then count twice."""
    if applicant in circle.members:
        return None
    newest = circle.newest_key(applicant)
    if newest in circle.members and newest != circle.steward:
        return newest
    linked = peer.circles.linked_replacements(circle).get(applicant)
    return linked or claimed_predecessor(peer, circle, applicant)


def feed_notes(peer: Peer, feeds: Sequence[FeedId]) -> list[Note]:
    """Return notes about those feeds that a block or a size limit keeps from arriving."""
    notes = [*block_notes(peer, feeds), Note("paused", list(peer.replication.paused(feeds)))]
    return [each for each in notes if each.people]


def fork_notes(peer: Peer, people: Sequence[FeedId | None]) -> list[Note]:
    """Return notes on those whose feed has forked, or who have another branch of the owner's."""
    feeds = [*dict.fromkeys(filter(None, people))]
    notes = (
        Note("forked", peer.replication.stopped_by_fork(feeds)),
        Note("unreached", peer.replication.on_other_branch(feeds)),
    )
    return [each for each in notes if each.people]
