"""The table of the methods of ssb-server. Each handler is imported on first use."""

from typing import Any

from lichen.api import streams as own
from lichen.node.interface.app import Method, answer, duplex, sink, source
from lichen.node.later import later

_WITH_HELP = ("blobs", "friends", "gossip", "links2", "ooo", "query")


def _in(place: str) -> Any:
    return later(f"{__package__}.{place}")


def _stream(place: str) -> Method:
    return source(_in(f"streams.{place}"), reads="always")


def _help(group: str) -> Method:
    return answer(lambda call: _in("help:describe")(group, call), reads="always")


METHODS: dict[str, Method] = {
    "address": answer(_in("server:address"), reads="always"),
    "multiserver.address": answer(_in("server:address"), reads="always"),
    "multiserver.parse": answer(_in("server:parse_address"), reads="always"),
    "auth": answer(_in("server:auth"), reads="always"),
    "version": answer(_in("server:version"), reads="always"),
    "progress": answer(_in("server:progress"), reads="always"),
    "add": answer(_in("messages:add")),
    "createWriteStream": sink(_in("messages:create_write_stream")),
    "del": answer(_in("messages:delete")),
    "rebuild": answer(_in("messages:rebuild")),
    "getLatest": answer(_in("messages:get_latest"), reads="always"),
    "getFeedState": answer(_in("messages:get_feed_state"), reads="always"),
    "getVectorClock": answer(_in("messages:get_vector_clock"), reads="always"),
    "latest": source(_in("messages:latest"), reads="always"),
    "latestSequence": answer(_in("messages:latest_sequence"), reads="always"),
    "blobs.add": sink(_in("blobs:add")),
    "blobs.changes": source(_in("blobs:changes")),
    "blobs.createWants": source(_in("blobs:create_wants")),
    "blobs.ls": source(_in("blobs:ls"), reads="always"),
    "blobs.meta": answer(_in("blobs:meta"), reads="always"),
    "blobs.push": answer(_in("blobs:push")),
    "friends.createFriendStream": source(_in("friends:create_friend_stream"), reads="always"),
    "friends.get": answer(_in("friends:get"), reads="always"),
    "friends.hopStream": source(_in("friends:hop_stream"), reads="always"),
    "friends.hops": answer(_in("friends:hops"), reads="always"),
    "friends.stream": source(_in("friends:stream")),
    "gossip.add": answer(_in("gossip:add")),
    "gossip.changes": source(_in("gossip:changes")),
    "gossip.connect": answer(_in("gossip:connect")),
    "gossip.disable": answer(_in("gossip:disable")),
    "gossip.disconnect": answer(_in("gossip:disconnect")),
    "gossip.enable": answer(_in("gossip:enable")),
    "gossip.get": answer(_in("gossip:get"), reads="always"),
    "gossip.peers": answer(_in("gossip:peers"), reads="always"),
    "gossip.ping": duplex(_in("gossip:ping")),
    "gossip.reconnect": answer(_in("gossip:reconnect")),
    "gossip.remove": answer(_in("gossip:remove")),
    "replicate.block": answer(_in("replicate:block")),
    "replicate.changes": source(_in("replicate:changes")),
    "replicate.request": answer(_in("replicate:request")),
    "replicate.upto": source(_in("replicate:upto"), reads="always"),
    "ebt.block": answer(_in("replicate:block")),
    "ebt.peerStatus": answer(_in("replicate:peer_status"), reads="always"),
    "ebt.request": answer(_in("replicate:request")),
    "ooo.get": answer(_in("ooo:get"), reads="always"),
    "private.publish": answer(_in("private:publish")),
    "private.unbox": answer(_in("private:unbox"), reads="always"),
    "private.read": source(_in("query.handlers:read_private")),
    "query.read": source(_in("query.handlers:read_messages")),
    "query.explain": answer(_in("query.handlers:explain"), reads="always"),
    "backlinks.read": source(_in("query.handlers:read_backlinks")),
    "links2.read": source(_in("query.handlers:read_links")),
    "createLogStream": _stream("messages:create_log_stream"),
    "createRawLogStream": _stream("messages:create_raw_log_stream"),
    "createSequenceStream": _stream("messages:create_sequence_stream"),
    "createUserStream": _stream("messages:create_user_stream"),
    "createHistoryStream": _stream("messages:create_history_stream"),
    "createFeedStream": _stream("messages:create_feed_stream"),
    "messagesByType": _stream("messages:messages_by_type"),
    "links": _stream("links:links"),
    **own.METHODS,
    "help": _help(""),
    **{f"{name}.help": _help(name) for name in _WITH_HELP},
}
