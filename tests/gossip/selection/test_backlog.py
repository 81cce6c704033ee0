"""A backlog over several slow links, and new messages in a mesh, in virtual time."""

import pytest

from lichen.feed.content import Contact
from lichen.lab.acceptance.dissemination import Mesh, sync_newcomer
from lichen.lab.baselines.broadcast import Flood, Plumtree
from lichen.lab.world.formats import lab_identity
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.world import World

pytestmark = pytest.mark.slow


def fetch(uplinks: list[float], feeds: int, length: int) -> tuple[float, float]:
    """Return seconds and copies per message. The neighbours connect in the order given."""
    world = World(seed=1)
    authors = [world.add_peer() for _ in range(feeds)]
    for author in authors * length:
        author.publish({"type": "post", "text": "x" * 350})

    def add_reader() -> LabPeer:
        own = lab_identity(len(world.peers)).id
        return world.add_peer(contacts=tuple(Contact(own, author.id, 1, 1) for author in authors))

    newcomer = add_reader()
    for number, bytes_per_s in enumerate(uplinks):
        holder = add_reader()
        holder.uplink_bytes_per_s = bytes_per_s
        holder.log.feeds.update({author.id: [*author.log.feeds[author.id]] for author in authors})
        world.at(0.3 * number, world.dial, newcomer, holder.address)
    while world.now < 200 and any(newcomer.has(author) < length for author in authors):
        world.run(world.now + 0.5)
    seconds = world.now
    world.run(seconds + 60)
    return seconds, world.message_count / (feeds * length)


def test_a_first_sync_uses_all_links() -> None:
    outcome = sync_newcomer(1, 3_000, None)
    assert outcome.delay_s < 6, "one link needs 17 s"
    assert outcome.surplus_percent <= 10


def test_feeds_that_wait_long_for_their_turn_do_not_come_twice() -> None:
    seconds, copies = fetch([20_000, 20_000], feeds=100, length=30)
    assert seconds < 62, "one link needs 105 s"
    assert copies <= 1.1


def test_a_long_feed_returns_from_a_slow_neighbour_to_a_quick_one() -> None:
    seconds, _ = fetch([600_000, 60_000], feeds=3, length=1_500)
    assert seconds < 8, "the slow link needs 17 s for one feed"


def test_new_messages_arrive_once_and_about_as_fast_as_by_flood() -> None:
    ours, flood, tree = (
        Mesh(1, 24, core, receipts=False).spread(2) for core in (None, Flood, Plumtree)
    )
    assert ours.surplus_percent <= 1
    assert tree.surplus_percent < 50
    assert flood.surplus_percent > 400
    assert ours.delay_s <= 1.05 * flood.delay_s < tree.delay_s < 5
