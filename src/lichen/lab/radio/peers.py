"""Radio stations that share their logs with the peers of a world.

The two simulations exchange new messages at fixed steps. On air, each message is a stand-in of the
size of a packed post, and every author has consented.
"""

from collections.abc import Sequence

from lichen.gossip.radio.interface import Channel, FeedsChanged, ModemChanged
from lichen.gossip.radio.station import Station
from lichen.lab.radio.air import Air, MemoryFeeds, Site
from lichen.lab.radio.scenarios import LOSS, POST_BYTES
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.world import World

STEP_S = 20.0


class Stations:
    """The modems of some peers, from now on. Feeds may grow to ``length_max`` messages."""

    def __init__(self, world: World, channel: Channel, length_max: int) -> None:
        self._world = world
        self._channel = channel
        self._air = Air(world.seed, LOSS)
        self._written = {peer.id: [bytes(POST_BYTES)] * length_max for peer in world.peers}
        self._sites: dict[LabPeer, Site] = {}
        world.after(STEP_S, self._step)

    def add(self, peer: LabPeer, in_range: Sequence[LabPeer]) -> None:
        """Give a peer a modem, which hears those of some earlier peers."""
        lengths = {feed: peer.log.received(feed) for feed in self._written if peer.wants(feed)}
        feeds = MemoryFeeds(self._written, lengths)
        rng = Rng("station", self._world.seed, peer.number)
        site = self._sites[peer] = Site(feeds, Station(peer.id, feeds, self._channel, rng))
        for other in in_range:
            site.in_range.append(self._sites[other])
            self._sites[other].in_range.append(site)
        self._air.sites.append(site)
        self._air.deliver(site, FeedsChanged(list(lengths)))
        self._air.deliver(site, ModemChanged(is_ready=True))

    def _step(self) -> None:
        self._air.run(STEP_S)
        for peer, site in self._sites.items():
            lengths = site.feeds.lengths
            log = peer.log
            grown = {}
            for feed, length in lengths.items():
                if log.received(feed) < length:
                    for data in self._world.by_id[feed].log.feeds[feed][
                        log.received(feed) : length
                    ]:
                        peer.import_message(data)
                elif log.audited(feed) > length:
                    grown[feed] = log.audited(feed)
            if grown:
                lengths.update(grown)
                self._air.deliver(site, FeedsChanged(list(grown)))
        self._world.after(STEP_S, self._step)
