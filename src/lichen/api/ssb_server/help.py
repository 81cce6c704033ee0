"""Help texts in the format of muxrpc-usage, which command lines display."""

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue

GROUPS = {
    "": "the log of a Lichen peer",
    "blobs": "store and exchange files",
    "friends": "who follows and blocks whom",
    "gossip": "addresses of peers, and connections",
    "links2": "query the links in messages",
    "ooo": "get a message without its feed",
    "query": "query messages with filter, map and reduce",
}

OPTIONS = {
    "address": ("string", "a multiserver address"),
    "dest": ("string", "the id that is linked to or followed"),
    "end": ("number", "the byte before which to end"),
    "gt": ("number", "begin after this time or sequence"),
    "gte": ("number", "begin at this time or sequence"),
    "host": ("string", "the host of the peer"),
    "id:blob": ("BlobId", "the blob"),
    "id:feed": ("FeedId", "the feed or peer"),
    "id:message": ("MessageId", "the message"),
    "key:blob": ("BlobId", "the blob"),
    "key:feed": ("FeedId", "the id of the peer"),
    "keys": ("boolean", "include the keys of messages"),
    "limit": ("number", "end after so many items"),
    "live": ("boolean", "stay open and send what is new"),
    "lt": ("number", "end before this time or sequence"),
    "lte": ("number", "end at this time or sequence"),
    "max:blob": ("number", "refuse a blob with more bytes"),
    "max:hops": ("number", "the greatest number of hops"),
    "meta": ("boolean", "include details"),
    "old": ("boolean", "include what is already here"),
    "port": ("number", "the port of the peer"),
    "private": ("boolean", "decrypt private messages"),
    "query": ("JSONString", "a list of $filter, $map and $reduce steps"),
    "rel": ("string", "the member of the content that holds the link"),
    "reverse": ("boolean", "go in the opposite direction"),
    "scope": ("string", "device, local or public"),
    "seq": ("number", "the first sequence"),
    "source": ("FeedId", "the feed that links or follows"),
    "start:blob": ("number", "the first byte"),
    "start:hops": ("FeedId", "the feed from which hops are counted"),
    "timeout": ("number", "milliseconds to wait; 0 waits without limit"),
    "type:gossip": ("string", "global (pubs) or local (the local network)"),
    "type:message": ("string", "the type of the content"),
    "values": ("boolean", "include the values of messages"),
}
"""Type and description. A suffix after a colon distinguishes options with the same name."""

_STREAM = "live old reverse limit"
_RANGE = f"{_STREAM} gt gte lt lte keys values private"
_PEER = "address host port key:feed"

COMMANDS = {
    "add": ("store a signed message of another feed", ""),
    "address": ("the addresses of this peer", "scope"),
    "createFeedStream": ("all messages, by the time that their authors claim", _RANGE),
    "createHistoryStream": ("a feed as peers get it", "id:feed seq limit live keys values"),
    "createLogStream": ("all messages, by the time of receipt", _RANGE),
    "createUserStream": ("the messages of one feed", f"id:feed {_RANGE}"),
    "del": ("delete a feed that is no longer replicated", "id:feed"),
    "get": ("one message", "id:message private meta"),
    "getFeedState": ("key and sequence of the newest message of a feed", "id:feed"),
    "getLatest": ("the newest message of a feed", "id:feed"),
    "getVectorClock": ("the newest sequence of every feed", ""),
    "latest": ("the newest sequence and time of every feed", ""),
    "latestSequence": ("the newest sequence of a feed", "id:feed"),
    "links": ("links from messages to ids", f"source dest rel keys values meta {_STREAM}"),
    "messagesByType": ("the messages of one type", f"type:message {_RANGE}"),
    "progress": ("how far views and replication are", ""),
    "publish": ("publish the options as a message; recps encrypts it", "type:message"),
    "rebuild": ("rebuild all views", ""),
    "status": ("the state of log, views and connections", ""),
    "version": ("the version of Lichen", ""),
    "whoami": ("the own id", ""),
    "blobs.add": ("store a file", "id:blob"),
    "blobs.changes": ("the ids of new blobs", ""),
    "blobs.get": ("the bytes of a blob", "key:blob max:blob"),
    "blobs.getSlice": ("a part of a blob", "key:blob start:blob end"),
    "blobs.has": ("whether a blob is here", "id:blob"),
    "blobs.ls": ("the blobs that are here", "meta live old"),
    "blobs.push": ("have peers fetch a blob", "id:blob"),
    "blobs.rm": ("delete a blob here", "id:blob"),
    "blobs.size": ("the size of a blob in bytes", "id:blob"),
    "blobs.want": ("ask peers for a blob and wait for it", "id:blob"),
    "friends.createFriendStream": ("the feeds within reach", "live meta"),
    "friends.get": ("the follow graph, or a part of it", "source dest"),
    "friends.hopStream": ("the hops to each feed, and changes", "live old"),
    "friends.hops": ("the hops to each feed", "start:hops max:hops reverse"),
    "friends.isBlocking": ("whether one feed blocks another", "source dest"),
    "friends.isFollowing": ("whether one feed follows another", "source dest"),
    "friends.stream": ("the follow graph, and changes", ""),
    "gossip.add": ("save an address", _PEER),
    "gossip.changes": ("news of peers and connections", ""),
    "gossip.connect": ("connect to a peer", f"id:feed {_PEER}"),
    "gossip.disable": ("turn a way of finding peers off", "type:gossip"),
    "gossip.disconnect": ("close the connection with a peer", "id:feed"),
    "gossip.enable": ("turn a way of finding peers on", "type:gossip"),
    "gossip.get": ("one known peer", "id:feed"),
    "gossip.peers": ("all known peers", ""),
    "gossip.reconnect": ("close all connections and dial again", ""),
    "gossip.remove": ("forget the addresses of a peer", "id:feed"),
    "links2.read": ("run a query on links", f"query {_STREAM}"),
    "ooo.get": ("one message, from a peer if it is not here", "id:message timeout"),
    "query.explain": ("which index a query would use", f"query {_STREAM}"),
    "query.read": ("run a query on messages", f"query {_STREAM}"),
}
"""Description and options of each method."""


async def describe(group: str, call: OwnCall) -> JsonValue:
    """Return the description of a group of methods; the empty name stands for the top level."""
    commands: dict[str, JsonValue] = {}
    for path, (description, options) in COMMANDS.items():
        parent, _, name = path.rpartition(".")
        if parent == group and (method := call.service.methods.get(path)):
            args = {option.partition(":")[0]: _option(option) for option in options.split()}
            commands[name] = {"type": method.kind, "description": description, "args": args}
    return {"description": GROUPS[group], "commands": commands}


def _option(name: str) -> JsonValue:
    kind, description = OPTIONS[name]
    return {"type": kind, "description": description, "optional": True}
