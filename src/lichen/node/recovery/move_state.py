"""What local.db holds about a move: the messages to publish, a lost feed, and feeds to serve.

A *move* is the owner's change to a new identity. ``features/recovery`` saves a *plan* together with
the new key, and the peer publishes that when it next opens, so that a crash cannot leave the move
half done.

The plan has the final contents and their time, with the private ones already encrypted. They are
the first messages of the new feed, written in one transaction before anything else can publish. So
an empty feed means that they are due, and a copy of the plan would sign the same messages.
"""

import asyncio

import msgspec

from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.interface.replication import Replication
from lichen.node.runtime.context import Context
from lichen.node.runtime.feed_limit import BYTES_DEFAULT
from lichen.node.runtime.home import ONION_KEY_FILE
from lichen.store.errors import writing
from lichen.system.files import remove_file

PLAN = "move-plan"
"""The setting with the ``Plan``, until it is published."""
LOST = "move-lost-feed"
"""The setting with the id of an old feed that the owner has named as theirs, but has no key for."""
OFFERED = "move-offered-feeds"
"""The setting with the earlier feeds that this peer goes on serving to others."""


class Plan(msgspec.Struct, frozen=True):
    """The first messages of a new feed. Each content is a JSON text."""

    new: FeedId
    now_ms: float
    contents: list[str]


async def finish_move(context: Context) -> None:
    """Publish a saved plan unless that has happened. Call it before the core starts.

    A plan for another key than the present one is dropped. Raises ApiError or ``StoreError``, and
    the peer must not start then: another first message would make the plan look published.
    """
    store = context.store
    keyring = context.keyring
    if (saved := store.local.setting(PLAN)) is None:
        return
    plan = msgspec.convert(saved, Plan)
    if plan.new == keyring.id:
        if plan.contents and not store.log.received(plan.new):
            contents = [text.encode() for text in plan.contents]
            await context.gate.sign_first(contents, plan.now_ms)
        # This is the key of the peer's Tor address. A thief of the old identity may have it too.
        with writing():
            remove_file(context.home.directory / ONION_KEY_FILE)
    await asyncio.wrap_future(store.local.set_setting(PLAN, None, is_durable=True))


def seek_lost_feed(context: Context) -> None:
    """Fetch the feed that the owner has named as their lost one, whoever follows it."""
    if is_feed_id(lost := context.store.local.setting(LOST)):
        Replication(context, LOST).fetch_feeds({lost: BYTES_DEFAULT}, is_private=True)


def offered_feeds(context: Context) -> list[FeedId]:
    """Return the earlier feeds that could still publish when the owner moved from them.

    Their last messages, such as the hand-over of a circle, may not have reached anybody yet.
    """
    saved = context.store.local.setting(OFFERED)
    return [feed for feed in context.keyring.earlier if isinstance(saved, list) and feed in saved]
