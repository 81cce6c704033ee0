"""The app's items in Activity: polls, reminders, results and requests to join.

Activity is the page of news for the *owner*, the person whose peer this is. It calls ``items``, and
lists an item for as long as that returns it. ``membership/`` and ``polls/`` find the events, as
``News``. This module adds a title and a link to each, and leaves out what is too old or comes from
people whom the owner hides.

The owner *hides* somebody by a mute or a block, or by relying on the blocks of others. That must
not hide what a circle needs from its members, so ``_left_out_authors`` spares some people, and a
blocked person's text is left out instead.

A *steward* keeps a circle's minutes, and can replace a member's key by a new one. A *continuation*
is a new circle with which the deputy carries on; removing the deputy for good *undoes* it. A
*poster* is a reusable link for asking to join.

``network.hidden`` has all hidden people, and ``network.blocks`` those whom the owner blocks. A
message's ``readers`` are empty if it is public.
"""

from collections.abc import Iterator, Mapping, Sequence

from lichen.apps.circles import queries
from lichen.apps.circles.events import News
from lichen.apps.circles.expiry import STALE_MS
from lichen.apps.circles.membership import notices, results, stewardship
from lichen.apps.circles.membership.news import (
    circle_news,
    deputy_news,
    edit_news,
    leave_news,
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
from lichen.apps.circles.rules import Tally
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import ActivityItem, Circle, FeedId, MsgId, Peer, SocialNetwork, network_of
from lichen.sdk.web import title_of
from lichen.words import N_

_OWN_ACTS = ("asked", "outcome", "corrected", "extended", "replaced")
"""The keys of a poll's events that are no news to their author, nor to that author's new key."""


class _Row(Hidden, frozen=True):
    """An event, with the title of what it is about and the page to which it leads."""

    news: News
    text: str
    path: str
    has_dates: bool = False
    """The text quotes the labels of shifts, whose dates a page makes readable."""
    is_request: bool = False
    """A stranger has caused it, so Activity lists it apart, and sends no notification."""
    person: FeedId | None = None
    """The newest key of the cause's author, if a steward has replaced that key."""


def items(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return the news of the last 30 days, what is owed, and the reminders to come. Thread-safe."""
    joined = peer.circles.joined()
    # An undone continuation no longer holds, so its only news is that it was undone.
    circles = [circle for circle in joined if not stewardship.is_undone(peer, circle)]
    # A continuation pins the old circle's notice again, which is news only once.
    latest_circles = [
        circle for circle in circles if not stewardship.joined_continuation(peer, circle)
    ]
    network = network_of(peer, peer.id)
    rows = [
        *_member_rows(peer, circles),
        *_poster_rows(peer, circles),
        *_removal_rows(peer),
        *_undo_rows(peer, joined),
        *_vacancy_rows(peer, circles),
        *_pin_rows(peer, latest_circles, network),
        *_poll_rows(peer, network, now_ms),
        *_free_shift_rows(peer, network, now_ms),
        *_lost_slot_rows(peer, circles, now_ms),
        *_replacement_rows(peer),
    ]
    left_out_authors = _left_out_authors(peer, network)
    # These skip the filter below: they wait for the owner's decision for as long as they are open.
    requests = [request for circle in circles for request in _poster_requests(peer, circle)]
    # ``STALE_MS`` is the 30 days. A reminder that is dated in the future passes too.
    return requests + [
        _item(row)
        for row in rows
        if row.news.is_owed or now_ms - STALE_MS < row.news.at_ms
        if row.news.cause.author not in left_out_authors
    ]


def _item(row: _Row) -> ActivityItem:
    news = row.news
    return ActivityItem(
        id=f"{news.what} {news.cause.key}",
        message=news.cause.key,
        author=row.person or news.cause.author,
        sentence=news.sentence,
        text=row.text,
        path=row.path,
        at_ms=news.at_ms,
        is_private=bool(news.cause.readers),
        has_dates=row.has_dates,
        is_request=row.is_request,
    )


def _circle_row(circle: Circle, news: News, page: str = "", *, is_request: bool = False) -> _Row:
    """Return an event under the name of its circle. ``page`` is added to the circle's path."""
    path = circle_path(circle.id) + page
    return _Row(news, results.name_of(circle), path, is_request=is_request)


def _member_rows(peer: Peer, circles: Sequence[Circle]) -> Iterator[_Row]:
    """Yield requests to join, admissions, offices, continuations and leaves."""
    for circle in circles:
        for news in circle_news(peer, circle):
            yield _circle_row(circle, news, is_request=_is_request(peer, circle, news))
        yield from (_circle_row(circle, news, "/minutes") for news in leave_news(peer, circle))
        yield from (_circle_row(circle, news, "/minutes") for news in deputy_news(peer, circle))


def _is_request(peer: Peer, circle: Circle, news: News) -> bool:
    """Return whether a stranger has caused an event.

    Strangers can cause two of them: anybody can ask to join a circle uninvited, and a former member
    can start a continuation of it. ``peer.known()`` has those whom the owner follows, and the
    members of the owner's circles and groups.
    """
    if news.what == "asks":
        # That is a request to join from an unknown person who has used no member's link.
        return results.is_unasked(peer, circle, news.cause.author)
    return news.what == "continued" and news.cause.author not in peer.known()


def _poster_rows(peer: Peer, circles: Sequence[Circle]) -> Iterator[_Row]:
    """Yield that somebody has made a poster that waits for the owner's agreement as a host."""
    for circle in circles:
        yield from (_circle_row(circle, news, "/poster") for news in poster_news(peer, circle))


def _removal_rows(peer: Peer) -> Iterator[_Row]:
    # Former circles too, since it may be the owner who was removed.
    for circle in stewardship.own_circles_and_continuations(peer):
        for news, text in removal_news(peer, circle):
            yield _Row(news, text, f"{circle_path(circle.id)}/minutes")


def _undo_rows(peer: Peer, joined: Sequence[Circle]) -> list[_Row]:
    # One removal can undo a chain of continuations, and is listed once.
    rows = (_circle_row(circle, news) for circle in joined for news in undo_news(peer, circle))
    return [*{row.news.cause.key: row for row in rows}.values()]


def _vacancy_rows(peer: Peer, circles: Sequence[Circle]) -> Iterator[_Row]:
    """Yield that a circle was handed over to somebody who has left it."""
    # The owner may have become the steward of a circle after leaving it. ``unfinished`` has the
    # circles that the owner has left, but may still have a part in.
    for circle in (*circles, *peer.circles.unfinished()):
        yield from (_circle_row(circle, news) for news in vacancy_news(peer, circle))


def _pin_rows(peer: Peer, circles: Sequence[Circle], network: SocialNetwork) -> Iterator[_Row]:
    for circle in circles:
        # There is no post if none is pinned, the steward has hidden it, or an edit has taken it
        # down.
        if post := notices.pinned(peer, circle):
            for news in pin_news(peer, circle):
                # The steward's act is news, but must not show the words of a blocked person.
                title = "" if post.entry.author in network.blocks else title_of(post.entry)
                yield _Row(news, title, circle_path(circle.id))
    # The steward is told if an edit by its author has taken the pinned post down.
    for circle in circles:
        yield from (_circle_row(circle, news, "/pin") for news in edit_news(peer, circle))


def _poll_rows(peer: Peer, network: SocialNetwork, now_ms: float) -> Iterator[_Row]:
    """Yield the events of the owner's polls. Those that strangers send unasked give none."""
    replaced_in: dict[MsgId | None, Mapping[FeedId, FeedId]] = {}
    for tally in queries.without_requests(peer, now_ms):
        if tally.poll.circle not in replaced_in:
            # This maps each key that the circle's stewards have replaced to the person's newest
            # one. It is looked up once for each circle, and is empty outside circles.
            replaced_in[tally.poll.circle] = peer.replacements(tally.circle)
        for news in poll_news(peer, tally, now_ms):
            person = replaced_in[tally.poll.circle].get(news.cause.author)
            # The author is an earlier key of the owner, which ``poll_news`` takes for somebody
            # else.
            if person == peer.id and news.what in _OWN_ACTS:
                continue
            if not _is_hidden(tally, news, network):
                # A result concerns the owner whoever has asked, so a block hides only the title.
                # ``shown_text`` is the wording that the poll's page shows, original or corrected.
                title = "" if tally.poll.asker in network.blocks else tally.shown_text.title
                yield _Row(news, title, poll_path(tally.poll.key), person=person)


def _free_shift_rows(peer: Peer, network: SocialNetwork, now_ms: float) -> Iterator[_Row]:
    """Yield the shifts that somebody has given up, and that the owner can take."""
    for tally in queries.without_requests(peer, now_ms):
        if tally.poll.asker in network.blocks:
            continue  # the offer would consist of the asker's words
        for news, labels in free_shifts(tally, peer.id, now_ms):
            if not _is_hidden(tally, news, network):
                text = f"{tally.title}: {labels}"
                yield _Row(news, text, poll_path(tally.poll.key), has_dates=True)


def _is_hidden(tally: Tally, news: News, network: SocialNetwork) -> bool:
    """Return whether a hidden person has caused an event outside circles.

    ``_left_out_authors`` spares fellow members for the sake of a circle's business. A poll outside
    circles is no such business, even if a fellow member asks it.
    """
    return tally.circle is None and news.cause.author in network.hidden


def _lost_slot_rows(peer: Peer, circles: Sequence[Circle], now_ms: float) -> Iterator[_Row]:
    """Yield the owner's slots in an old circle's sign-ups that others took in the continuation."""
    for circle in circles:
        for tally, slot, cause in lost_slots(peer, circle, now_ms):
            news, text = taken_slot(tally, slot, cause)
            yield _Row(news, text, poll_path(tally.poll.key), has_dates=True)


def _replacement_rows(peer: Peer) -> Iterator[_Row]:
    # Former circles too, since it may be the owner's key that was replaced.
    for circle in stewardship.own_circles_and_continuations(peer):
        for news, text, path in replacement_news(peer, circle):
            yield _Row(news, text, path)


def _left_out_authors(peer: Peer, network: SocialNetwork) -> frozenset[FeedId]:
    """Return the hidden people whose news is left out.

    A member or applicant of the owner's circles is spared unless the owner blocks them, so that
    polls and requests still show. A present or former steward is spared even then, since results
    and admissions are their messages.
    """
    if not network.hidden:
        return frozenset()
    # Anybody can list the owner as a member, so only circles that the owner founded or asked to
    # join count.
    own_circles = [
        circle
        for circle in peer.circles.of(peer.id)
        if peer.id in (circle.founder, *circle.requests)
    ]
    # Applicants have asked to join, and wait for the steward.
    fellows = {feed for circle in own_circles for feed in (*circle.members, *circle.applicants())}
    stewards = {entry.state.steward for circle in own_circles for entry in circle.minutes}
    return network.hidden - stewards - (fellows - network.blocks)


def _poster_requests(peer: Peer, circle: Circle) -> list[ActivityItem]:
    """Return the open requests to join that the owner has to decide as the steward.

    The feeds of these people are not fetched, so the name that each gave is part of the text.
    """
    return [
        ActivityItem(
            id=f"poster {request.poster} {request.feed}",
            message=request.message,
            author=request.feed,
            sentence=N_("Somebody on your Wi-Fi asks to join")
            if request.is_nearby
            else N_("Somebody asks to join by poster"),
            text=f"{results.name_of(circle)}: {request.name}",
            path=f"{circle_path(circle.id)}/requests",
            at_ms=request.asked_s * 1000,
            is_private=True,
        )
        for request in peer.circles.poster_requests(circle)
    ]
