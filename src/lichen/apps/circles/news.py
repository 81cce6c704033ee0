"""The app's items in Activity: polls, reminders, results and requests to join."""

from collections.abc import Iterator

from lichen.apps.circles import board, queries, results, rules
from lichen.apps.circles.board import DAY_MS
from lichen.apps.circles.content import SIGN_UP, TASK
from lichen.apps.circles.duties import GRACE_MS
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.circles.queries import STALE_MS
from lichen.apps.circles.rules import Tally
from lichen.sdk import ActivityItem, Circle, Peer, Statement, network_of
from lichen.words import N_, Phrase

REMINDER_MS = DAY_MS
"""How long before a deadline, or the end of a claim, the owner is reminded."""
_NAME = "{name}"

News = tuple[str, Statement, Phrase, float]
"""A word for what has happened, the message that caused it, its sentence, and its time."""


def items(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return the news of the last 30 days, and the reminders to come. Thread-safe."""
    circles, known = peer.circles.joined(), peer.known()
    unasked = {
        circle.requests[feed].statement.key
        for circle in circles
        for feed in circle.applicants()
        if results.is_unasked(peer, circle, feed)
    }
    found = [
        (each, results.name_of(circle), circle_path(circle.id))
        for circle in circles
        for each in _circle_news(peer, circle)
    ]
    found += [
        (each, tally.poll.title, poll_path(tally.poll.key))
        for tally in queries.without_requests(peer)
        for each in _poll_news(peer, tally, now_ms)
    ]
    hidden = network_of(peer, peer.id).hidden if found else frozenset()
    return [
        ActivityItem(
            id=f"{what} {cause.key}",
            message=cause.key,
            author=cause.author,
            sentence=sentence,
            text=text,
            path=path,
            at_ms=at_ms,
            is_private=bool(cause.readers),
            is_request=cause.key in unasked or (what == "continued" and cause.author not in known),
        )
        for (what, cause, sentence, at_ms), text, path in found
        if now_ms - STALE_MS < at_ms and cause.author not in hidden
    ]


def _circle_news(peer: Peer, circle: Circle) -> Iterator[News]:
    if circle.steward == peer.id:
        for feed in results.applicants_of(peer, circle):
            words = N_("{name} asks to join", name=_NAME)
            yield _since("asks", circle.requests[feed].statement, words)
    for before, entry in zip(circle.minutes, circle.minutes[1:], strict=False):
        if entry.state is before.state or entry.statement.author == peer.id:
            continue
        if entry.state.steward == peer.id:
            words = N_("{name} made you the steward of a circle", name=_NAME)
            yield _since("steward", entry.statement, words)
        elif peer.id in entry.state.members and peer.id not in before.state.members:
            yield _since("admitted", entry.statement, N_("{name} admitted you", name=_NAME))
    for new in peer.circles.successors(circle):
        if not new.has_joined(peer.id):
            words = N_("{name} continues one of your circles elsewhere", name=_NAME)
            yield _since("continued", new.minutes[0].statement, words)


def _poll_news(peer: Peer, tally: Tally, now_ms: float) -> Iterator[News]:
    poll, own = tally.poll, peer.id
    asked, deadline_ms = poll.statement, poll.deadline_ms
    if poll.circle and own not in queries.electors(tally) and not _has_answered(tally, own):
        return  # the owner is an observer, or joined after the close
    if poll.asker != own and tally.state == rules.OPEN and (poll.circle or asked.readers):
        if poll.kind == TASK:
            yield _since("asked", asked, N_("{name} put a task on the board", name=_NAME))
        else:
            yield _since("asked", asked, N_("{name} asks", name=_NAME))
    if poll.kind == TASK:
        if lapses_ms := board.task_of(tally, now_ms).lapses_ms.get(own):
            words = N_("A task that you took returns to the board unless you renew it")
            yield f"lapses {lapses_ms}", asked, words, lapses_ms - REMINDER_MS
        return
    duty = queries.duty_of(peer, tally, now_ms)
    if duty == queries.ANSWER and deadline_ms and asked.received_ms < deadline_ms - REMINDER_MS:
        words = N_("A question ends within a day, and you have not answered")
        yield "reminder", asked, words, deadline_ms - REMINDER_MS
    if duty == queries.CLOSE and deadline_ms:
        words = N_("A question could not be closed automatically, and waits for you")
        yield "due", asked, words, deadline_ms + GRACE_MS + DAY_MS / 24
    if poll.kind == SIGN_UP:
        yield from _overfull(tally, own)
    yield from _result_news(tally, own)


def _result_news(tally: Tally, own: str) -> Iterator[News]:
    close = tally.close.statement if tally.close else None
    outcome = tally.outcome.statement if tally.outcome else None
    decided = outcome if tally.poll.origin else close
    if tally.verdict is not None and decided is not None:
        if any(each.author == own for each in queries.acting(tally)):
            yield _since("met", decided, N_("A pledge is met, and you are in it"))
        elif decided.author != own:
            yield _since("result", decided, N_("A question has a result"))
    if tally.state == rules.INVALID and close is not None:
        yield _since("invalid", close, N_("The result of a question is invalid"))
    if outcome is not None and outcome is not decided and outcome.author != own:
        yield _since(
            "outcome", outcome, N_("{name} wrote what follows from a question", name=_NAME)
        )


def _overfull(tally: Tally, own: str) -> Iterator[News]:
    for slot, needed in enumerate(tally.poll.numbers):
        if tally.latest.totals[slot] > needed:
            given = [e.statement for e in tally.latest.answers if e.vote and slot in e.vote.choices]
            if any(each.author == own for each in given):
                words = N_("More people than needed signed up for the same as you")
                yield _since(f"overfull {slot}", max(given, key=lambda e: e.received_no), words)


def _has_answered(tally: Tally, own: str) -> bool:
    return any(each.author == own for each in tally.latest.answers)


def _since(what: str, cause: Statement, sentence: Phrase) -> News:
    return what, cause, sentence, cause.received_ms
