"""The events in a circle that the page Activity lists for the owner, who uses this peer.

``circles/news.py`` calls each function for the circles that it suits, and drops what is old.
Nothing is stored: events are derived from the messages, mostly from the *minutes*, the steward's
chain of entries about the members. ``since(what, cause, sentence)`` makes an event that is news
from the arrival of the message ``cause``. ``what`` and that message form its id, by which it is
marked as read. ``NAME`` stays a placeholder for the message's author.

A *continuation* is a new circle that carries on an earlier one. If the *deputy* founds it, members
join it automatically. A removal *for good* also takes away the key of a private circle, and
*undoes* the continuation of a deputy who is so removed. A *seat* is a circle's vote in a wider one.
"""

from collections.abc import Iterator

from lichen.appkit.member_names import member_faces
from lichen.apps.circles.departures import removal_from
from lichen.apps.circles.events import NAME, News, since
from lichen.apps.circles.membership import access, notices, results, stewardship
from lichen.feed.circles import excluded_by, replaced_by
from lichen.sdk import Circle, Peer, Statement
from lichen.words import N_

DEPUTY_MEMBERS_MIN = 5
"""The number of members from which a steward is asked to name a deputy."""


def circle_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield requests to join, the owner's admission and offices, and the circle's continuations."""
    if circle.steward == peer.id:
        for feed in results.applicants_of(peer, circle):
            sentence = N_("{name} asks to join", name=NAME)
            yield since("asks", circle.requests[feed].statement, sentence)
    for before, entry in zip(circle.minutes, circle.minutes[1:], strict=False):
        # The close of a poll is an entry too, and shares the state of the entry before it.
        if entry.state is before.state or entry.statement.author == peer.id:
            continue
        if entry.state.steward == peer.id:
            sentence = N_("{name} made you the steward of a circle", name=NAME)
            yield since("steward", entry.statement, sentence)
        elif peer.id in entry.state.members and peer.id not in before.state.members:
            # ``replacement_news.py`` reports an admission in the place of an old identity.
            if peer.id not in replaced_by(entry).values():
                yield since("admitted", entry.statement, N_("{name} admitted you", name=NAME))
        elif entry.state.deputy == peer.id != before.state.deputy:
            sentence = N_("{name} made you the deputy of a circle", name=NAME)
            yield since("deputy", entry.statement, sentence)
    if stewardship.lacks_seat(peer, circle) and (hand_over := stewardship.last_hand_over(circle)):
        yield since(
            "seat", hand_over.statement, N_("Ask for your circle's seat in the wider circle")
        )
    for new in peer.circles.successors(circle):
        is_by_other_deputy = circle.is_continued_by_deputy(new) and new.founder != peer.id
        # The owner's peer joins a deputy's continuation unasked, so that stays news after joining.
        if is_by_other_deputy or not new.has_joined(peer.id):
            sentence = N_("{name} continues one of your circles elsewhere", name=NAME)
            if is_by_other_deputy:
                sentence = N_("{name} has continued a circle, and is now its steward", name=NAME)
            yield since("continued", new.minutes[0].statement, sentence)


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
            sentence = N_("Name a deputy, who can continue your circle if you are ever gone")
            yield since("no-deputy", entry.statement, sentence)
            return


def leave_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield who has left since the owner became a member.

    In a public circle, only the steward is told.
    """
    community = peer.circles.community(circle)
    steward = community.latest.steward
    if not (steward == peer.id or circle.group):
        return
    own_keys = {peer.id, *community.own_earlier}
    # A circle and its continuations are left together, and only the latest one reports it.
    in_later_circles = {feed for new in community.after(circle) for feed in new.ever_members}
    for feed, notice in circle.leaves().items():
        # ``vacancy_news`` reports that the steward has left.
        if feed in own_keys or feed == steward:
            continue
        if feed in in_later_circles or community.is_here(feed):
            continue
        # The notice names the last entry that its author knew. Was the owner a member by then?
        if own_keys.intersection(circle.members_known_to(notice)):
            yield since("left", notice, N_("{name} left a circle", name=NAME))


def poster_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield that somebody else has made a poster to which the owner has to agree as a host.

    A poster is a reusable link for asking to join. People without a computer can use it only if a
    *host* agrees to run their peers.
    """
    if circle.poster and circle.poster.maker != peer.id and results.awaits_host(peer, circle):
        poster_entry = next(
            entry for entry in reversed(circle.minutes) if entry.statement.content.get("poster")
        )
        sentence = N_("{name} has made a poster, and waits for you to agree as host", name=NAME)
        yield since("host", poster_entry.statement, sentence)


def vacancy_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield that a circle was handed over to somebody who has left it.

    That happens if the hand-over and the notice of leaving are written before either has arrived.
    """
    hand_over = stewardship.last_hand_over(circle)
    if hand_over is None or not stewardship.has_steward_left(peer, circle):
        return
    if circle.steward == peer.id:
        sentence = N_("{name} made you the steward of a circle that you have left", name=NAME)
        yield since("vacant", hand_over.statement, sentence)
    elif request := circle.requests.get(circle.steward):
        # It is news only once both messages are here.
        at_ms = max(hand_over.statement.received_ms, request.statement.received_ms)
        sentence = N_("{name} is the steward of a circle, but has left it", name=NAME)
        yield News("vacant", request.statement, sentence, at_ms)


def removal_news(peer: Peer, circle: Circle) -> Iterator[tuple[News, str]]:
    """Yield the owner's removal, and each removal for good while the owner was a member.

    With the event comes a text that names the circle, and the others who were removed.
    """
    title = results.name_of(circle)
    if removal := removal_from(peer.circles.community(circle), circle, peer.id):
        sentence = N_("{name} removed you from a circle", name=NAME)
        if "moved" in removal.content:
            sentence = N_(
                "{name} removed you from a circle, because your seat moved to other delegates",
                name=NAME,
            )
        yield since("removed", removal, sentence), title
    # Only a group's own circle can remove for good. In any other, ``key_status`` is None.
    if not circle.removals.excluded or access.key_status(peer, circle) is None:
        return
    for entry in circle.minutes:
        cause = entry.statement
        removed = circle.removals.excluded.intersection(excluded_by(entry))
        if not removed or cause.author == peer.id:
            continue
        if peer.id in removed:
            yield since("excluded", cause, N_("{name} removed you for good", name=NAME)), title
        # An old identity that was replaced is reported by ``replacement_news.py``.
        elif peer.id in entry.state.members and (others := removed - circle.replaced.keys()):
            faces = member_faces(peer, others, circle)
            names = sorted(faces[feed].name or f"{feed[:9]}…" for feed in others)
            sentence = N_("{name} removed somebody for good", name=NAME)
            yield since("excluded", cause, sentence), f"{title}: {', '.join(names)}"


def undo_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield the removal that has undone the continuation ``circle``, unless the owner wrote it."""
    old = peer.circles.reverted_to(circle)
    # The removal is in the minutes of the group's own circle, the first one founded there by its
    # creator.
    own_circle = old and peer.circles.get(peer.groups.keys.status(circle.readers).circle or "")
    if old is None or own_circle is None:
        return
    # Continuations can form a chain. Find the first undone one, whose founder was removed.
    first = circle
    while first.continues != old.id and (before := peer.circles.get(first.continues or "")):
        first = before
    sentence = N_(
        "{name} undid a deputy's continuation, so you are back in the old circle. Check your "
        "answers and shifts there",
        name=NAME,
    )
    if stewardship.must_rejoin(peer, circle):
        sentence = N_("{name} undid a deputy's continuation. Ask to join the old circle", name=NAME)
    for entry in own_circle.minutes:
        if first.founder in excluded_by(entry) and entry.statement.author != peer.id:
            yield since("undone", entry.statement, sentence)


def pin_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield the entry that has pinned the circle's notice, unless the owner wrote it."""
    pinning = notices.pinning_entry(circle)
    if pinning is not None and pinning.author != peer.id:
        yield since("pinned", pinning, N_("{name} pinned a notice", name=NAME))


def edit_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield, for the steward, that the pinned post is not shown because its author edited it."""
    post = notices.taken_down(peer, circle)
    if post is not None and (edit := post.edit):
        cause = Statement(edit.key, edit.author, edit.sequence, {}, circle.readers)
        sentence = N_("{name} edited the pinned notice, so it is not shown", name=NAME)
        yield News("pin-edited", cause, sentence, edit.received_ms)
