"""Links a date poll with the gatherings (events) that are made of its result.

Gatherings belong to another app. A gathering names the poll in its message; its author is its
*organiser*. The two apps meet through hooks: ``date_poll`` gives other apps the poll, and their
``move_event`` and ``is_event_cancelled`` are called from here.

The *chosen date* is the winner of the close, unless the asker has named another in an *outcome*,
the message that says what follows from a poll or settles its tie. A poll's ``readers`` are empty if
it is public, and else name a private group or the people of a conversation.

The *owner* is the person whose peer this is. ``polls/results.py`` and the pages show the link, and
``polls/closes.py`` calls ``move``. The synchronous functions are thread-safe.

Only a date poll ``has_dates``, and its ``numbers`` are their starts. ``tally.verdict`` is None
until the poll is decided; its ``choices`` are the winner, or the tied dates. ``peer.apps()`` gives
each app with its own ``Peer``, and a hook that an app does not offer is None.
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
    """Return a date poll for other apps.

    Returns None for any other id, and for a poll in a circle whose asker is not known as a present
    or former member.
    """
    tally = queries.tally_of(peer, key)
    if tally is None or not tally.poll.kind.traits.has_dates or not queries.is_in_order(tally):
        return None
    poll = tally.poll
    options = _options(tally)
    chosen = _chosen_index(tally)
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
    """Return the ids of the gatherings that were made of a poll."""
    return [gathering.key for gathering in _gatherings_of(peer, tally)]


def is_cancelled(peer: Peer, tally: Tally) -> bool:
    """Return whether a decided poll has gatherings, and all of them are cancelled."""
    gathering_ids = announced(peer, tally) if tally.verdict else []
    return bool(gathering_ids) and all(_is_event_cancelled(peer, key) for key in gathering_ids)


def _is_event_cancelled(peer: Peer, gathering_id: MsgId) -> bool:
    return any(
        app.is_event_cancelled(app_peer, gathering_id)
        for app, app_peer in peer.apps()
        if app.is_event_cancelled
    )


def unannounced_date(peer: Peer, tally: Tally) -> int | None:
    """Return the index of a poll's chosen date; None if it has none, or has a gathering.

    A circle's agenda lists such a date. Once there is a gathering, that is listed instead.
    """
    is_date = tally.poll.kind.traits.has_dates and tally.withdrawal is None
    chosen = _chosen_index(tally) if is_date else None
    return None if chosen is None or _gatherings_of(peer, tally) else chosen


async def move(peer: Peer, tally: Tally, choices: Sequence[int]) -> None:
    """Move the gatherings of the owner's poll to the date that a new outcome chooses.

    Otherwise the poll and its gatherings would show different dates. ``choices`` are those of the
    outcome, which is not published yet; ``tally`` has the earlier date. Raises ApiError.
    """
    # An outcome that names no date or several, or the same one again, moves nothing.
    if len(choices) != 1 or choices[0] == _chosen_index(tally):
        return
    poll = await asyncio.to_thread(date_poll, peer, tally.poll.key)
    if poll is None:
        return
    poll = replace(poll, chosen=poll.options[choices[0]])
    for gathering in await asyncio.to_thread(_gatherings_of, peer, tally):
        # A move is an ordinary edit, signed by the owner. A circle's gathering is shared, and every
        # member's edits count in it. Outside circles, another organiser's gathering stays as it is.
        if tally.circle is None and gathering.author != peer.id:
            continue
        for app, app_peer in peer.apps():
            if app.move_event is not None:
                await app.move_event(app_peer, gathering.key, poll)


def composer_fields(peer: Peer, tally: Tally) -> dict[str, str] | None:
    """Return the chosen date as fields for another app's form, such as that of a gathering.

    Returns None without a chosen date, once the asker or the owner has made a gathering of it, and
    in a conversation, which cannot have gatherings.
    """
    poll = tally.poll
    chosen = _chosen_index(tally)
    readers = poll.statement.readers
    is_conversation = bool(readers) and not group_of_readers(readers)
    if not poll.kind.traits.has_dates or chosen is None or is_conversation:
        return None
    # A third person's gathering does not end the offer. So the asker can still make their own, the
    # only one in which those who said yes are expected.
    if any(gathering.author in (poll.asker, peer.id) for gathering in _gatherings_of(peer, tally)):
        return None
    fields: dict[str, str] = {"poll": poll.key}
    if tally.circle is not None:
        fields["circle"] = tally.circle.id
    elif readers:
        # A private group without a circle gets no title and no date: a form that does not know the
        # field ``poll`` would publish them for everybody.
        return fields
    zone = dates.zone_of(poll.zone)
    start = dates.moment_in(poll.numbers[chosen], zone)
    return fields | {"title": tally.title, "start": f"{start:%Y-%m-%dT%H:%M}", "zone": zone.name}


def _chosen_index(tally: Tally) -> int | None:
    """Return the index of the date that the asker has chosen, or else of the winner.

    Returns None if there is no such date, as in an open poll or a tie that is not settled.
    """
    choices = tally.verdict.choices if tally.verdict else ()
    if tally.outcome and tally.outcome.choices:
        choices = tally.outcome.choices
    return choices[0] if len(choices) == 1 else None


def _options(tally: Tally) -> tuple[DateOption, ...]:
    """Return the dates, each with the people whose latest answer, even a late one, says yes.

    People who cannot vote in the poll's circle, or have left it, are left out.
    """
    poll = tally.poll
    circle = tally.circle
    # Leavers have announced that they leave, but are still listed until the steward records that.
    leavers = circle.leavers() if circle else ()
    yes_voters: list[list[FeedId]] = [[] for _ in poll.options]
    for answer in tally.latest.answers:
        author = answer.author
        # ``voter_of`` is None for a non-member. Outside circles, anybody is a voter.
        if answer.vote and rules.voter_of(poll, circle, author) and author not in leavers:
            for index in answer.vote.choices:
                yes_voters[index].append(author)
    zone = dates.zone_of(poll.zone)
    options = []
    for span, people in zip(dates.spans_of(poll), yes_voters, strict=True):
        end_ms = span.end_ms
        # Other apps expect a whole day to have an end, which is the start of the next day.
        if span.is_day:
            end_ms = dates.end_of_day(dates.moment_in(span.start_ms, zone).date(), zone)
        options.append(DateOption(span.start_ms, end_ms, span.is_day, tuple(people)))
    return tuple(options)


def _gatherings_of(peer: Peer, tally: Tally) -> list[Statement]:
    """Return the gatherings that name a date poll, and have the same readers.

    Anybody can name a poll, but a gathering that Lichen makes of one takes its readers. One with
    other readers does not announce the date to the people who were asked. Nor may it be moved,
    which could tell the date of a private poll to outsiders.

    In a circle, only the gatherings of present and former members count, and a block or a mute
    hides none, so that all members see the same. Elsewhere the organiser must be the asker or known
    to the owner (followed, or in one of their circles or groups), and not hidden by a block, a
    mute or the blocks of others.
    """
    poll = tally.poll
    if not poll.kind.traits.has_dates:
        return []
    organisers = {poll.asker, *(tally.circle.ever_members if tally.circle else peer.known())}
    if tally.circle is None:
        organisers -= network_of(peer, peer.id).hidden
    # ``read_beside`` reads the messages that name the poll, and caches them as long as its tally.
    return [
        gathering
        for gathering in read_beside(peer, tally, poll.key, _parse_gatherings)
        if gathering.author in organisers and gathering.readers == poll.statement.readers
    ]


def _parse_gatherings(_poll_id: str, statements: Sequence[Statement]) -> list[Statement]:
    """Return the gatherings among messages, except the silenced ones.

    A private circle silences what somebody writes after it has removed them for good.
    """
    return [
        statement
        for statement in statements
        if statement.type == "gathering" and not statement.is_silenced
    ]
