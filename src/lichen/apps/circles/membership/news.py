"""The events in a circle that Activity lists."""

from collections.abc import Iterator

from lichen.apps.circles.departures import removal_from
from lichen.apps.circles.events import NAME, News, since
from lichen.apps.circles.membership import access, notices, results, stewardship
from lichen.feed.circles import excluded_by, replaced_by
from lichen.sdk import Circle, Peer, Statement
from lichen.words import N_

DEPUTY_MEMBERS_MIN = 5
"""The size from which a steward is asked to name a deputy."""


def circle_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield the events of a circle that concern the owner."""
    if circle.steward == peer.id:
        for feed in results.applicants_of(peer, circle):
            words = N_("{name} asks to join", name=NAME)
            yield since("asks", circle.requests[feed].statement, words)
    for before, entry in zip(circle.minutes, circle.minutes[1:], strict=False):
        if entry.state is before.state or entry.statement.author == peer.id:
            continue
        if entry.state.steward == peer.id:
            words = N_("{name} made you the steward of a circle", name=NAME)
            yield since("steward", entry.statement, words)
        elif peer.id in entry.state.members and peer.id not in before.state.members:
            if peer.id not in replaced_by(entry).values():  # ``replacement_news`` has that one
                yield since("admitted", entry.statement, N_("{name} admitted you", name=NAME))
        elif entry.state.deputy == peer.id != before.state.deputy:
            words = N_("{name} made you the deputy of a circle", name=NAME)
            yield since("deputy", entry.statement, words)
    if stewardship.lacks_seat(peer, circle) and (handed := stewardship.last_hand_over(circle)):
        yield since("seat", handed.statement, N_("Ask for your circle's seat in the wider circle"))
    for new in peer.circles.successors(circle):
        is_followed = circle.is_continued_by_deputy(new) and new.founder != peer.id
        if is_followed or not new.has_joined(peer.id):
            words = N_("{name} continues one of your circles elsewhere", name=NAME)
            if is_followed:
                words = N_("{name} has continued a circle, and is now its steward", name=NAME)
            yield since("continued", new.minutes[0].statement, words)


def deputy_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Ask the steward to name a deputy, at the first entry that gives them enough members.

    A steward who has had a deputy knows the office, and is not asked.
    """
    if circle.steward != peer.id or circle.ever_deputies:
        return
    if len(circle.remaining()) < DEPUTY_MEMBERS_MIN:
        return
    for entry in circle.minutes:
        if entry.state.steward == peer.id and len(entry.state.members) >= DEPUTY_MEMBERS_MIN:
            words = N_("Name a deputy, who can continue your circle if you are ever gone")
            yield since("no-deputy", entry.statement, words)
            return


def leave_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield who has left since the owner came. In a public circle, only the steward is told."""
    community = peer.circles.community(circle)
    steward = community.latest.steward
    if not (steward == peer.id or circle.group):
        return
    own_keys = {peer.id, *community.own_earlier}
    # A leave is told once: from the latest circle that has had the person.
    told_later = {feed for new in community.after(circle) for feed in new.ever_members}
    for feed, notice in circle.leaves().items():
        # ``vacancy_news`` has the steward's.
        if feed in own_keys or feed == steward or feed in told_later or community.is_here(feed):
            continue
        if own_keys.intersection(circle.members_known_to(notice)):
            yield since("left", notice, N_("{name} left a circle", name=NAME))


def poster_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield that somebody else has made a poster to which the owner has to agree as a host."""
    if circle.poster and circle.poster.maker != peer.id and results.awaits_host(peer, circle):
        made = next(
            each for each in reversed(circle.minutes) if each.statement.content.get("poster")
        )
        words = N_("{name} has made a poster, and waits for you to agree as host", name=NAME)
        yield since("host", made.statement, words)


def vacancy_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield that the steward has left a circle, which happens if a hand-over crosses that."""
    handed = stewardship.last_hand_over(circle)
    if handed is None or not stewardship.has_steward_left(peer, circle):
        return
    if circle.steward == peer.id:
        words = N_("{name} made you the steward of a circle that you have left", name=NAME)
        yield since("vacant", handed.statement, words)
    elif request := circle.requests.get(circle.steward):
        at_ms = max(handed.statement.received_ms, request.statement.received_ms)
        words = N_("{name} is the steward of a circle, but has left it", name=NAME)
        yield News("vacant", request.statement, words, at_ms)


def removal_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield the owner's removal, and each removal for good while the owner was a member."""
    if removal := removal_from(peer.circles.community(circle), circle, peer.id):
        words = N_("{name} removed you from a circle", name=NAME)
        if "moved" in removal.content:
            words = N_(
                "{name} removed you from a circle, because your seat moved to other delegates",
                name=NAME,
            )
        yield since("removed", removal, words)
    if not circle.removals.excluded or access.key_status(peer, circle) is None:
        return
    for entry in circle.minutes:
        cause = entry.statement
        removed = circle.removals.excluded.intersection(excluded_by(entry))
        if not removed or cause.author == peer.id:
            continue
        if peer.id in removed:
            yield since("excluded", cause, N_("{name} removed you for good", name=NAME))
        elif peer.id in entry.state.members and removed - circle.replaced.keys():
            yield since("excluded", cause, N_("{name} removed somebody for good", name=NAME))


def undo_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield the removal that has undone a continuation, unless it was the owner's act."""
    old = peer.circles.reverted_to(circle)
    own_circle = old and peer.circles.get(peer.groups.keys.status(circle.readers).circle or "")
    if old is None or own_circle is None:
        return
    first = circle
    while first.continues != old.id and (before := peer.circles.get(first.continues or "")):
        first = before
    words = N_(
        "{name} undid a deputy's continuation, so you are back in the old circle. Check your "
        "answers and shifts there",
        name=NAME,
    )
    if stewardship.must_rejoin(peer, circle):
        words = N_("{name} undid a deputy's continuation. Ask to join the old circle", name=NAME)
    for entry in own_circle.minutes:
        if first.founder in excluded_by(entry) and entry.statement.author != peer.id:
            yield since("undone", entry.statement, words)


def pin_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield the pinning of the message that is pinned, unless the owner did it."""
    pinning = notices.pinning(circle)
    if pinning is not None and pinning.author != peer.id:
        yield since("pinned", pinning, N_("{name} pinned a notice", name=NAME))


def edit_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield, for the steward, the edit that has taken the pinned post down."""
    post = notices.taken_down(peer, circle)
    if post is not None and (edit := post.edit):
        cause = Statement(edit.key, edit.author, edit.sequence, {}, circle.readers)
        words = N_("{name} edited the pinned notice, so it is not shown", name=NAME)
        yield News("pin-edited", cause, words, edit.received_ms)
