"""The app's items in Activity: polls, reminders, results and requests to join."""

from lichen.apps.circles import queries
from lichen.apps.circles.expiry import STALE_MS
from lichen.apps.circles.membership import notices, results, stewardship
from lichen.apps.circles.membership.news import (
    circle_news,
    edit_news,
    pin_news,
    poster_news,
    removal_news,
    undo_news,
    vacancy_news,
)
from lichen.apps.circles.membership.replacement_news import replacement_news
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.circles.polls.change_news import free_shifts, taken_slot
from lichen.apps.circles.polls.keep import lost_slots
from lichen.apps.circles.polls.news import poll_news
from lichen.sdk import ActivityItem, Circle, FeedId, Peer, SocialNetwork, network_of
from lichen.sdk.web import title_of
from lichen.words import N_


def items(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return the news of the last 30 days, and the reminders to come. Thread-safe."""
    joined = peer.circles.joined()
    circles = [each for each in joined if not stewardship.is_undone(peer, each)]
    known = peer.known()
    unasked = {
        circle.requests[feed].statement.key
        for circle in circles
        for feed in circle.applicants()
        if results.is_unasked(peer, circle, feed)
    }
    found = [
        (each, results.name_of(circle), circle_path(circle.id))
        for circle in circles
        for each in circle_news(peer, circle)
    ]
    found += [
        (each, results.name_of(circle), f"{circle_path(circle.id)}/poster")
        for circle in circles
        for each in poster_news(peer, circle)
    ]
    found += [
        (each, results.name_of(circle), f"{circle_path(circle.id)}/minutes")
        for circle in peer.circles.of(peer.id)
        for each in removal_news(peer, circle)
    ]
    undone = {each[1].key: (each, circle) for circle in joined for each in undo_news(peer, circle)}
    found += [
        (each, results.name_of(circle), circle_path(circle.id)) for each, circle in undone.values()
    ]
    found += [
        (each, results.name_of(circle), circle_path(circle.id))
        for circle in (*circles, *peer.circles.unfinished())
        for each in vacancy_news(peer, circle)
    ]
    network = network_of(peer, peer.id)
    blocks = network.blocks
    found += [
        (each, "" if post.entry.author in blocks else title_of(post.entry), circle_path(circle.id))
        for circle in circles
        if (post := notices.pinned(peer, circle))
        for each in pin_news(peer, circle)
    ]
    found += [
        (each, results.name_of(circle), f"{circle_path(circle.id)}/pin")
        for circle in circles
        for each in edit_news(peer, circle)
    ]
    found += [
        (each, "" if tally.poll.asker in blocks else tally.text.title, poll_path(tally.poll.key))
        for tally in queries.without_requests(peer, now_ms)
        for each in poll_news(peer, tally, now_ms)
        if tally.circle or each[1].author not in network.hidden
    ]
    found += [
        (each, f"{tally.title}: {shifts}", poll_path(tally.poll.key))
        for tally in queries.without_requests(peer, now_ms)
        if tally.poll.asker not in blocks
        for each, shifts in free_shifts(tally, peer.id, now_ms)
        if tally.circle or each[1].author not in network.hidden
    ]
    found += [
        (*taken_slot(tally, slot, cause), poll_path(tally.poll.key))
        for circle in circles
        for tally, slot, cause in lost_slots(peer, circle, now_ms)
    ]
    found += [
        each for circle in peer.circles.of(peer.id) for each in replacement_news(peer, circle)
    ]
    hidden = _silent(peer, network)
    requests = [each for circle in circles for each in _poster_requests(peer, circle)]
    return requests + [
        ActivityItem(
            id=f"{what} {cause.key}",
            message=cause.key,
            author=cause.author,
            sentence=sentence,
            text=text,
            path=path,
            at_ms=at_ms,
            is_private=bool(cause.readers),
            has_dates=what.startswith(("freed ", "taken ")),
            is_request=cause.key in unasked or (what == "continued" and cause.author not in known),
        )
        for (what, cause, sentence, at_ms), text, path in found
        if now_ms - STALE_MS < at_ms and cause.author not in hidden
    ]


def _silent(peer: Peer, network: SocialNetwork) -> frozenset[FeedId]:
    """Return whose news is left out. A mute spares members and applicants, a block stewards."""
    if not network.hidden:
        return frozenset()
    own = [each for each in peer.circles.of(peer.id) if peer.id in (each.founder, *each.requests)]
    fellows = {feed for each in own for feed in (*each.members, *each.applicants())}
    stewards = {entry.state.steward for each in own for entry in each.minutes}
    return network.hidden - stewards - (fellows - network.blocks)


def _poster_requests(peer: Peer, circle: Circle) -> list[ActivityItem]:
    """Return the open requests. Their feeds are not fetched, so the name is part of the text."""
    return [
        ActivityItem(
            id=f"poster {each.poster} {each.feed}",
            message=each.message,
            author=each.feed,
            sentence=N_("Somebody asks to join by poster"),
            text=f"{results.name_of(circle)}: {each.name}",
            path=f"{circle_path(circle.id)}/requests",
            at_ms=each.asked_s * 1000,
            is_private=True,
        )
        for each in peer.circles.poster_requests(circle)
    ]
