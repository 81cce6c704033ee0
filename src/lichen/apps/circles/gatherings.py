"""Links a date poll with the gatherings that are made of its result.

The synchronous functions are thread-safe.
"""

import asyncio
from collections.abc import Sequence

from msgspec.structs import replace

from lichen.apps.circles import dates, queries, rules
from lichen.apps.circles.paths import poll_path
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.tallies import read_beside
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import group_of_readers
from lichen.sdk import DateOption, DatePoll, Peer, Statement, network_of


def date_poll(peer: Peer, key: MsgId) -> DatePoll | None:
    """Return a date poll for other apps; None for any other id."""
    tally = queries.tally_of(peer, key)
    if tally is None or not tally.poll.kind.traits.has_dates or not queries.is_in_order(tally):
        return None
    poll = tally.poll
    options = _options(tally)
    chosen = _chosen(tally)
    return DatePoll(
        id=poll.key,
        asker=poll.asker,
        title=tally.title,
        path=poll_path(poll.key),
        readers=poll.statement.readers,
        circle=poll.circle,
        zone=dates.zone_of(poll.zone).name,
        options=options,
        chosen=None if chosen is None else options[chosen],
    )


def announced(peer: Peer, tally: Tally) -> list[MsgId]:
    """Return the gatherings of a poll, without those that strangers or hidden people host."""
    return [each.key for each in _announcements(peer, tally)]


def is_cancelled(peer: Peer, tally: Tally) -> bool:
    """Return whether a poll has gatherings, and all of them are cancelled."""
    keys = announced(peer, tally) if tally.verdict else []
    return bool(keys) and all(
        any(app.is_event_cancelled(its, key) for app, its in peer.apps() if app.is_event_cancelled)
        for key in keys
    )


def unannounced_date(peer: Peer, tally: Tally) -> int | None:
    """Return the index of a poll's chosen date, unless a gathering has been made of it."""
    is_date = tally.poll.kind.traits.has_dates and tally.withdrawal is None
    chosen = _chosen(tally) if is_date else None
    return None if chosen is None or _announcements(peer, tally) else chosen


async def move(peer: Peer, tally: Tally, choices: Sequence[int]) -> None:
    """Move the gatherings of the owner's poll, if an outcome chooses another date.

    Outside a circle, those that others host stay. Raises ApiError.
    """
    if len(choices) != 1 or choices[0] == _chosen(tally):
        return
    poll = await asyncio.to_thread(date_poll, peer, tally.poll.key)
    if poll is None:
        return
    poll = replace(poll, chosen=poll.options[choices[0]])
    made = await asyncio.to_thread(_announcements, peer, tally)
    for key in (each.key for each in made if tally.circle or each.author == peer.id):
        for app, its_peer in peer.apps():
            if app.move_event is not None:
                await app.move_event(its_peer, key, poll)


def composer_fields(peer: Peer, tally: Tally) -> dict[str, str] | None:
    """Return the chosen date as fields for another app's form, such as that of a gathering.

    Returns None once the asker or the owner hosts one, and in a conversation, which cannot have
    gatherings.
    """
    poll = tally.poll
    chosen = _chosen(tally)
    readers = poll.statement.readers
    is_conversation = bool(readers) and not group_of_readers(readers)
    if not poll.kind.traits.has_dates or chosen is None or is_conversation:
        return None
    if any(each.author in (poll.asker, peer.id) for each in _announcements(peer, tally)):
        return None
    fields: dict[str, str] = {"poll": poll.key}
    if tally.circle is not None:
        fields["circle"] = tally.circle.id
    elif readers:  # a form that does not know ``poll`` would publish the details for everybody
        return fields
    zone = dates.zone_of(poll.zone)
    start = dates.moment_in(poll.numbers[chosen], zone)
    return fields | {"title": tally.title, "start": f"{start:%Y-%m-%dT%H:%M}", "zone": zone.name}


def _chosen(tally: Tally) -> int | None:
    """Return the date that the asker has settled on, or else the one that has won."""
    choices = tally.verdict.choices if tally.verdict else ()
    if tally.outcome and tally.outcome.choices:
        choices = tally.outcome.choices
    return choices[0] if len(choices) == 1 else None


def _options(tally: Tally) -> tuple[DateOption, ...]:
    poll = tally.poll
    circle = tally.circle
    leavers = circle.leavers() if circle else ()
    yes: list[list[FeedId]] = [[] for _ in poll.options]
    for each in tally.latest.answers:
        if each.vote and rules.voter_of(poll, circle, each.author) and each.author not in leavers:
            for index in each.vote.choices:
                yes[index].append(each.author)
    zone = dates.zone_of(poll.zone)
    options = []
    for span, people in zip(dates.spans_of(poll), yes, strict=True):
        end_ms = span.end_ms
        if span.is_day:
            end_ms = dates.end_of_day(dates.moment_in(span.start_ms, zone).date(), zone)
        options.append(DateOption(span.start_ms, end_ms, span.is_day, tuple(people)))
    return tuple(options)


def _announcements(peer: Peer, tally: Tally) -> list[Statement]:
    poll = tally.poll
    if not poll.kind.traits.has_dates:
        return []
    hosts = {poll.asker, *(tally.circle.ever_members if tally.circle else peer.known())}
    if tally.circle is None:
        hosts -= network_of(peer, peer.id).hidden
    found = read_beside(peer, tally, poll.key, _gatherings)
    readers = poll.statement.readers
    return [each for each in found if each.author in hosts and each.readers == readers]


def _gatherings(_poll: str, statements: Sequence[Statement]) -> list[Statement]:
    return [each for each in statements if each.type == "gathering" and not each.is_silenced]
