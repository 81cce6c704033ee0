"""What local programs may call: the names of ``ssb-server``, and our own under ``lichen.``.

Each method takes a call and returns a value or yields items; the table at the end is the manifest.
"""

from collections import ChainMap
from collections.abc import AsyncGenerator, AsyncIterator, MutableMapping, Sequence
from functools import partial

import msgspec

from lichen.api import nearby, pause, people
from lichen.api.call import OwnCall
from lichen.api.doctor import distrusted_peers, examine, free_bytes
from lichen.api.ssb_server.server import status_members
from lichen.feed.boxes.links import parse_unbox_link
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import is_msg_id
from lichen.feed.uris import from_uri
from lichen.node.app import App, Encoded, Item, Method, answer, source
from lichen.node.errors import ApiError, ServerError
from lichen.node.home import HOPS_MAX
from lichen.node.later import later
from lichen.node.net.runs import encode_for_program
from lichen.node.private.boxes import open_stored, open_with
from lichen.node.values import pause_json, phrase_json, to_json
from lichen.store.log import Stored
from lichen.version import __version__
from lichen.words import N_, phrase_of


async def whoami(call: OwnCall) -> JsonValue:
    """Return the own id."""
    return {"id": call.service.keyring.id}


async def manifest(call: OwnCall) -> JsonValue:
    """Return every method and its kind, as a tree of names."""
    tree: dict[str, JsonValue] = {}
    for name, method in sorted(call.service.methods.items()):
        *parents, last = name.split(".")
        place = tree
        for parent in parents:
            inner = place.setdefault(parent, {})
            assert isinstance(inner, dict), "no method is named like a group of methods"
            place = inner
        place[last] = method.kind
    return tree


async def publish(call: OwnCall) -> Item:
    """Publish one content; return the message once it is durable."""
    content = call.args[0] if call.args else None
    (stored,) = await call.peer.publish([_with_options(content)])
    return Encoded(encode_for_program(call.service.store.log, stored))


def _with_options(content: JsonValue) -> JsonValue:
    """Accept ``{content: {...}}`` as well, as newer programs call it."""
    if isinstance(content, dict) and "type" not in content and "content" in content:
        inner = content["content"]
        if isinstance(inner, dict) and "recps" in content:
            return {**inner, "recps": content["recps"]}
        return inner
    return content


async def publish_many(call: OwnCall) -> JsonValue:
    """Publish contents in one durable batch: all of them or none."""
    contents = call.args[0] if call.args else None
    if not isinstance(contents, list):
        raise ApiError("usage", N_("{method} takes a list of contents.", method="publishMany"))
    messages = await call.service.publish(contents)
    return [{"key": message.key, "sequence": message.sequence} for message in messages]


async def get(call: OwnCall) -> Item:
    """Return the value of a message by its id; with ``{id, meta: true}`` key and value.

    With ``private: true`` a private message is opened if the owner can read it, or with the key in
    ``unbox``. A link with ``?unbox=`` opens it only with that key, for anybody can write one. A
    number is a position in the log.
    """
    log = call.service.store.log
    options = call.options() or {"id": call.args[0] if call.args else None}
    wanted, is_private = options.get("id"), options.get("private") is True
    has_key = is_private and options.get("unbox")
    link = parse_unbox_link(f"{wanted}?unbox={options['unbox']}" if has_key else str(wanted))
    if type(wanted) is int and 0 < wanted <= log.last_no and (found := log.at_numbers([wanted])):
        return Encoded(encode_for_program(log, found[0]))
    try:
        stored = find_message(call, link.target if link else wanted)
    except ApiError as fault:
        if fault.slug != "not-found":
            raise ServerError(fault, "TypeError") from None
        raise ServerError(fault, "NotFoundError", f"Key not found in database [{wanted}]") from None
    if opened := link and open_with(link.key, stored):
        stored = opened
    elif is_private:
        stored = open_stored(call.service.keyring, stored)
    return Encoded(encode_for_program(log, stored) if options.get("meta") else stored.data)


def find_message(call: OwnCall, wanted: JsonValue) -> Stored:
    """Return a stored message by id or ``ssb:`` URI. Raises ApiError if it is not here."""
    wanted = clean_pasted(wanted) if isinstance(wanted, str) else wanted
    if isinstance(wanted, str) and wanted.startswith("ssb:"):
        wanted = _sigil(wanted)
    if not isinstance(wanted, str) or not is_msg_id(wanted):
        raise ApiError(
            "usage",
            N_("{id} is not a message id.", id=repr(wanted)),
            N_("Expected format: %…=.sha256"),
        )
    stored = call.service.store.log.get(MsgId(wanted))
    if stored is None:
        raise ApiError("not-found", N_("The message {id} is not available here.", id=wanted))
    return stored


def _sigil(uri: str) -> str:
    try:
        return from_uri(uri)
    except ValueError as error:
        reason = phrase_of(str(error))
        raise ApiError(
            "usage", N_("{uri} is not a known ssb: address: {reason}.", uri=uri, reason=reason)
        ) from error


async def resolve(call: OwnCall) -> JsonValue:
    """Return the ids that begin like a prefix: ``(prefix, "feed" | "msg" | "any")``."""
    prefix = call.args[0] if call.args else ""
    kind = call.args[1] if len(call.args) > 1 else "any"
    if not isinstance(prefix, str) or not prefix:
        raise ApiError("usage", N_("Specify an id or the beginning of one."))
    prefix = clean_pasted(prefix)
    if prefix.startswith("ssb:"):
        prefix = _sigil(prefix)
    return [*await call.peer.ids_beginning(prefix, str(kind))]


async def status(call: OwnCall) -> JsonValue:
    """Return how the peer is: identity, log, views, connections, guard."""
    service = call.service
    core, closed = service.shell.core.snapshot(), service.shell.close_reasons
    peers = tuple(people.with_dates(core.peers))
    return {
        "version": __version__,
        "id": service.keyring.id,
        "directory": str(service.home.directory),
        "isRunning": service.listeners is not None,
        "startedAt": service.started_at,
        "addresses": list(service.listeners.addresses()) if service.listeners else [],
        "hops": service.hops_max,
        "messages": service.store.log.count(),
        "unaudited": service.store.log.unaudited_count(),
        "audit": to_json(service.auditing()),
        "feeds": len(service.store.log.clock()),
        "ownSequence": service.store.log.received(service.keyring.id),
        "blobs": {
            "count": service.store.blobs.count,
            "bytes": service.store.blobs.total_bytes,
        },
        "freeBytes": free_bytes(service),
        "writeTrouble": to_json(service.store.trouble),
        "damage": service.store.faults.damage or None,
        "distrustedPeers": [*distrusted_peers(service)],
        "forkedFeeds": [*sorted(service.store.log.forked())],
        "limitedFeeds": [*service.feed_limit.feeds()],
        "isGuarded": service.shell.is_guarded,
        "paused": pause_json(service.store.pause),
        "lan": to_json(service.lan),
        "proxy": service.route.shown,
        "views": to_json(service.store.views.progress()),
        "folding": to_json(service.store.views.behind()),
        "network": to_json(msgspec.structs.replace(core, close_reasons=closed, peers=peers)),
        **status_members(service),
    }


async def folding(call: OwnCall) -> JsonValue:
    """Return what the views do not show yet, ``{messages, total, rate, left_s}``; null if all."""
    return to_json(call.service.store.views.behind())


async def get_address(call: OwnCall) -> JsonValue:
    """Return the first multiserver address at which this peer can be reached; "" for none."""
    addresses = call.service.listeners.addresses() if call.service.listeners else []
    return addresses[0] if addresses else ""


async def hear(call: OwnCall) -> AsyncIterator[Item]:
    """Stream notices of what happens from now on."""
    async for notice in call.service.hub.notices():
        yield to_json(notice)


async def doctor(call: OwnCall) -> JsonValue:
    """Examine everything; return a list of findings with remedies."""
    findings = await examine(call.service)
    return [
        {
            "check": finding.check,
            "verdict": finding.verdict,
            "words": str(finding.words),
            "remedy": str(finding.remedy),
            "feeds": [*finding.feeds],
            "phrases": {
                "words": phrase_json(finding.words),
                "remedy": phrase_json(finding.remedy),
            },
        }
        for finding in findings
    ]


async def set_hops(call: OwnCall) -> JsonValue:
    """Set how far to replicate; without an argument return it."""
    hops = call.args[0] if call.args else None
    if hops is not None:
        if not isinstance(hops, int) or isinstance(hops, bool) or not 0 <= hops <= HOPS_MAX:
            raise ApiError(
                "usage", N_("Steps must be a whole number from 0 to {most}.", most=HOPS_MAX)
            )
        call.service.set_hops(hops)
    return call.service.hops_max


METHODS: dict[str, Method] = {
    "whoami": answer(whoami, reads="always"),
    "manifest": answer(manifest, reads="always"),
    "publish": answer(publish),
    "get": answer(get, reads="always"),
    "status": answer(status, reads="always"),
    "getAddress": answer(get_address, reads="always"),
    "friends.isFollowing": answer(people.is_following, reads="always"),
    "friends.isBlocking": answer(people.is_blocking, reads="always"),
    "friends.graph": answer(people.graph, reads="always"),
    "conn.connect": answer(people.connect),
    "conn.peers": answer(people.peers, reads="always"),
    "conn.disconnect": answer(nearby.disconnect),
    "conn.forget": answer(nearby.forget),
    "conn.addresses": answer(nearby.addresses, reads="always"),
    "lichen.hops": answer(people.hops, reads="always"),
    "lichen.trust": answer(people.trust),
    "lichen.nearby": answer(nearby.nearby, reads="always"),
    "lichen.lan": answer(nearby.lan, reads="without arguments"),
    "lichen.proxy": answer(nearby.proxy, reads="without arguments"),
    "lichen.publishMany": answer(publish_many),
    "lichen.resolve": answer(resolve, reads="always"),
    "lichen.folding": answer(folding, reads="always"),
    "lichen.hear": source(hear),
    "lichen.doctor": answer(doctor, reads="always"),
    "lichen.importFile": source(later("lichen.api.file_import:import_file")),
    "lichen.liftGuard": answer(pause.lift_guard),
    "lichen.confirmOnlyCopy": answer(pause.confirm_only_copy),
    "lichen.continueBranch": answer(pause.continue_branch),
    "lichen.setHops": answer(set_hops, reads="without arguments"),
}


def methods_of(apps: Sequence[App]) -> MutableMapping[str, Method]:
    """Return every method of a peer with these apps; each app's get a peer of its own.

    A table is imported when a name is looked up that no table before it has.
    """
    return ChainMap(
        dict(METHODS),
        *(
            later(f"lichen.api.ssb_server{part}.methods:METHODS")
            for part in ("", ".streams", ".query")
        ),
        *(later(f"lichen.api.{part}:METHODS") for part in ("blobs", "maintenance", "private")),
        *(later(partial(_methods_for, app)) for app in apps),
        later("lichen.api.invites:METHODS"),
        later("lichen.api.offline:METHODS"),
        later("lichen.api.neighbours:METHODS"),
        later("lichen.api.operations:METHODS"),
        later("lichen.api.storage:METHODS"),
    )


def _methods_for(app: App) -> dict[str, Method]:
    return {
        name: msgspec.structs.replace(method, run=partial(_run_for, app.name, method))
        for name, method in app.methods.items()
    }


def _run_for(app: str, method: Method, call: OwnCall) -> AsyncGenerator[Item, None]:
    return method.run(call.for_app(app))
