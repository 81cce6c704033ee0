"""The table of the methods of ssb-server. Each handler is imported on first use."""

from functools import partial

from lichen.api import streams as own
from lichen.node.interface.app import Method, answer, duplex, sink, source
from lichen.node.later import later

_WITH_HELP = ("blobs", "friends", "gossip", "links2", "ooo", "query")
_describe = later("lichen.api.ssb_server.help:describe")


def _help(group: str) -> Method:
    return answer(partial(_describe, group), reads="always")


METHODS: dict[str, Method] = {
    "address": answer(later("lichen.api.ssb_server.server:address"), reads="always"),
    "multiserver.address": answer(later("lichen.api.ssb_server.server:address"), reads="always"),
    "multiserver.parse": answer(
        later("lichen.api.ssb_server.server:parse_address"), reads="always"
    ),
    "auth": answer(later("lichen.api.ssb_server.server:auth"), reads="always"),
    "version": answer(later("lichen.api.ssb_server.server:version"), reads="always"),
    "progress": answer(later("lichen.api.ssb_server.server:progress"), reads="always"),
    "add": answer(later("lichen.api.ssb_server.messages:add")),
    "createWriteStream": sink(later("lichen.api.ssb_server.messages:create_write_stream")),
    "del": answer(later("lichen.api.ssb_server.messages:delete")),
    "rebuild": answer(later("lichen.api.ssb_server.messages:rebuild")),
    "getLatest": answer(later("lichen.api.ssb_server.messages:get_latest"), reads="always"),
    "getFeedState": answer(later("lichen.api.ssb_server.messages:get_feed_state"), reads="always"),
    "getVectorClock": answer(
        later("lichen.api.ssb_server.messages:get_vector_clock"), reads="always"
    ),
    "latest": source(later("lichen.api.ssb_server.messages:latest"), reads="always"),
    "latestSequence": answer(
        later("lichen.api.ssb_server.messages:latest_sequence"), reads="always"
    ),
    "blobs.add": sink(later("lichen.api.ssb_server.blobs:add")),
    "blobs.changes": source(later("lichen.api.ssb_server.blobs:changes")),
    "blobs.createWants": source(later("lichen.api.ssb_server.blobs:create_wants")),
    "blobs.ls": source(later("lichen.api.ssb_server.blobs:ls"), reads="always"),
    "blobs.meta": answer(later("lichen.api.ssb_server.blobs:meta"), reads="always"),
    "blobs.push": answer(later("lichen.api.ssb_server.blobs:push")),
    "friends.createFriendStream": source(
        later("lichen.api.ssb_server.friends:create_friend_stream"), reads="always"
    ),
    "friends.get": answer(later("lichen.api.ssb_server.friends:get"), reads="always"),
    "friends.hopStream": source(later("lichen.api.ssb_server.friends:hop_stream"), reads="always"),
    "friends.hops": answer(later("lichen.api.ssb_server.friends:hops"), reads="always"),
    "friends.stream": source(later("lichen.api.ssb_server.friends:stream")),
    "gossip.add": answer(later("lichen.api.ssb_server.gossip:add")),
    "gossip.changes": source(later("lichen.api.ssb_server.gossip:changes")),
    "gossip.connect": answer(later("lichen.api.ssb_server.gossip:connect")),
    "gossip.disable": answer(later("lichen.api.ssb_server.gossip:disable")),
    "gossip.disconnect": answer(later("lichen.api.ssb_server.gossip:disconnect")),
    "gossip.enable": answer(later("lichen.api.ssb_server.gossip:enable")),
    "gossip.get": answer(later("lichen.api.ssb_server.gossip:get"), reads="always"),
    "gossip.peers": answer(later("lichen.api.ssb_server.gossip:peers"), reads="always"),
    "gossip.ping": duplex(later("lichen.api.ssb_server.gossip:ping")),
    "gossip.reconnect": answer(later("lichen.api.ssb_server.gossip:reconnect")),
    "gossip.remove": answer(later("lichen.api.ssb_server.gossip:remove")),
    "replicate.block": answer(later("lichen.api.ssb_server.replicate:block")),
    "replicate.changes": source(later("lichen.api.ssb_server.replicate:changes")),
    "replicate.request": answer(later("lichen.api.ssb_server.replicate:request")),
    "replicate.upto": source(later("lichen.api.ssb_server.replicate:upto"), reads="always"),
    "ebt.block": answer(later("lichen.api.ssb_server.replicate:block")),
    "ebt.peerStatus": answer(later("lichen.api.ssb_server.replicate:peer_status"), reads="always"),
    "ebt.request": answer(later("lichen.api.ssb_server.replicate:request")),
    "ooo.get": answer(later("lichen.api.ssb_server.ooo:get"), reads="always"),
    "private.publish": answer(later("lichen.api.ssb_server.private:publish")),
    "private.unbox": answer(later("lichen.api.ssb_server.private:unbox"), reads="always"),
    "private.read": source(later("lichen.api.ssb_server.query.handlers:read_private")),
    "query.read": source(later("lichen.api.ssb_server.query.handlers:read_messages")),
    "query.explain": answer(later("lichen.api.ssb_server.query.handlers:explain"), reads="always"),
    "backlinks.read": source(later("lichen.api.ssb_server.query.handlers:read_backlinks")),
    "links2.read": source(later("lichen.api.ssb_server.query.handlers:read_links")),
    "createLogStream": source(
        later("lichen.api.ssb_server.streams.messages:create_log_stream"), reads="always"
    ),
    "createRawLogStream": source(
        later("lichen.api.ssb_server.streams.messages:create_raw_log_stream"), reads="always"
    ),
    "createSequenceStream": source(
        later("lichen.api.ssb_server.streams.messages:create_sequence_stream"), reads="always"
    ),
    "createUserStream": source(
        later("lichen.api.ssb_server.streams.messages:create_user_stream"), reads="always"
    ),
    "createHistoryStream": source(
        later("lichen.api.ssb_server.streams.messages:create_history_stream"), reads="always"
    ),
    "createFeedStream": source(
        later("lichen.api.ssb_server.streams.messages:create_feed_stream"), reads="always"
    ),
    "messagesByType": source(
        later("lichen.api.ssb_server.streams.messages:messages_by_type"), reads="always"
    ),
    "links": source(later("lichen.api.ssb_server.streams.links:links"), reads="always"),
    **own.METHODS,
    "help": _help(""),
    **{f"{name}.help": _help(name) for name in _WITH_HELP},
}
