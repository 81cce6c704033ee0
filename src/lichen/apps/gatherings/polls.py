"""The date polls from which gatherings are made.

In a *date poll*, people say which of several dates suit them, and one date is then chosen. Polls
belong to another app, and apps do not import each other. So this module asks each app that has the
hook ``App.date_poll``, and passes it that app's own ``Peer``.
"""

import asyncio
from contextlib import suppress

from lichen.feed.message import MsgId
from lichen.feed.statements import group_of_readers
from lichen.sdk import ApiError, DatePoll, Peer, check_message_id
from lichen.words import N_


async def folded(peer: Peer) -> None:
    """Wait briefly until the polls reflect the newest messages."""
    for app, app_peer in peer.apps():
        if app.date_poll is not None:
            await app_peer.folded(*(view.name for view in app.views))
            # Raised for a caller who may not read private messages. Public polls still count then.
            with suppress(ApiError):
                await app_peer.private.folded(*(view.name for view in app.private_views))


def version(peer: Peer) -> list[int]:
    """Return numbers that change when a poll may have changed, for the cache in ``news.py``."""
    apps = [app for app, _peer in peer.apps() if app.date_poll is not None]
    public = [peer.views.changes(view.name) for app in apps for view in app.views]
    private = [peer.private.views.changes(view.name) for app in apps for view in app.private_views]
    return public + private


def find_poll(peer: Peer, key: MsgId) -> DatePoll | None:
    """Return the date poll with an id, or None. Thread-safe."""
    for app, app_peer in peer.apps():
        if app.date_poll is not None and (poll := app.date_poll(app_peer, key)):
            return poll
    return None


async def decided_poll(peer: Peer, key: str) -> DatePoll:
    """Return a poll whose chosen date can become a gathering. Raises ApiError."""
    await peer.circles.folded()
    await folded(peer)
    poll = await asyncio.to_thread(find_poll, peer, check_message_id(key))
    if poll is None or poll.chosen is None:
        raise ApiError("not-found", N_("This is not a question with a chosen date."))
    # A gathering takes the readers of its poll. Those of a private conversation are people, and
    # Lichen creates a gathering only for everybody or for a group.
    if poll.readers and not group_of_readers(poll.readers):
        raise ApiError(
            "refused",
            N_("A gathering cannot have recipients."),
            N_("To keep it private, announce it in a private circle."),
        )
    return poll
