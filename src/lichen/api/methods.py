"""The table of all methods, and the basic ones: identity, messages and follows.

A method has the name that it has in ssb-server; Lichen's additions mostly start with ``lichen.``.
The docstrings of requests and of untyped handlers are the text of docs/reference/api.md.
"""

import asyncio
from collections.abc import AsyncGenerator, Iterator, MutableMapping, Sequence
from contextlib import contextmanager
from functools import partial

import msgspec

from lichen.api import health, shared_paths, stop
from lichen.api.call import OwnCall, own_methods
from lichen.api.ignored import is_wrapper
from lichen.api.requests import Number
from lichen.api.requests.messages import GetHops, NewMessage, PublishMany, ResolvePrefix
from lichen.api.table import MethodTable
from lichen.features import load_features
from lichen.feed.boxes.links import parse_unbox_link
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import is_msg_id
from lichen.feed.uris import from_uri
from lichen.node.errors import ApiError, ServerError
from lichen.node.interface.app import App, Call, Encoded, Item, Method, answer
from lichen.node.later import later
from lichen.node.net.runs import encode_for_program
from lichen.node.private.boxes import open_stored, open_with
from lichen.node.runtime.composed import warn_of_empty_objects
from lichen.node.runtime.service import Service
from lichen.store.errors import ContentRefused
from lichen.store.log import Stored
from lichen.words import N_, phrase_of


async def whoami(call: OwnCall) -> JsonValue:
    """Return ``{id}``, the owner's feed id."""
    return {"id": call.service.keyring.id}


async def manifest(call: OwnCall) -> JsonValue:
    """Return the kind of every method, as a tree of names."""
    tree: dict[str, JsonValue] = {}
    for name, method in sorted(call.service.methods.items()):
        *parents, last = name.split(".")
        branch = tree
        for parent in parents:
            inner = branch.setdefault(parent, {})
            assert isinstance(inner, dict), "no method is named like a group of methods"
            branch = inner
        branch[last] = method.kind
    return tree


async def publish(call: OwnCall) -> Item:
    """Publish a content, and return ``{key, value, timestamp}`` once it is on disk.

    Takes the content or ``{content, recps}``. A content with ``recps`` is encrypted. A public one
    with ``{}`` in it is signed as given, with a warning in the log: go-ssb rejects it.
    """
    with _numbering_refusals():
        (stored,) = await call.service.context.publish([_with_options(call.arg())], as_given=True)
    return Encoded(encode_for_program(call.service.store.log, stored))


@contextmanager
def _numbering_refusals() -> Iterator[None]:
    """Tell a program which of its contents is too long; a person is only told by how much."""
    try:
        yield
    except ApiError as error:
        if isinstance(cause := error.__cause__, ContentRefused) and cause.excess:
            raise ApiError(error.slug, cause.message) from cause
        raise


def _with_options(content: JsonValue) -> JsonValue:
    """Unwrap ``{content: {...}}``, the form that newer programs send."""
    if isinstance(content, dict) and is_wrapper(content):
        inner = content["content"]
        if isinstance(inner, dict) and "recps" in content:
            return {**inner, "recps": content["recps"]}
        return inner
    return content


async def publish_many(service: Service, request: PublishMany) -> list[NewMessage]:
    """Publish all contents or none. Raises ApiError."""
    with _numbering_refusals():
        messages = await service.publish_as_given(request.contents)
    if service.context.is_listening:  # otherwise the log is that of the caller, who warns too
        warn_of_empty_objects(messages)
    return [NewMessage(message.key, message.sequence) for message in messages]


async def get(call: OwnCall) -> Item:
    """Return the value of a message. Takes its id, or ``{id, meta, private, unbox}``.

    ``meta`` returns ``{key, value, timestamp}``. ``private`` decrypts it with the owner's keys or
    the key in ``unbox``. A link with ``?unbox=`` is decrypted only with its own key, since anybody
    can write one. A number instead of an id is a position in the log.
    """
    log = call.service.store.log
    options = call.options() or {"id": call.arg()}
    wanted = options.get("id")
    is_private = options.get("private") is True
    has_key = is_private and options.get("unbox")
    link = parse_unbox_link(f"{wanted}?unbox={options['unbox']}" if has_key else str(wanted))
    if (
        type(wanted) is int
        and 0 < wanted <= log.last_no
        and (at_position := log.at_numbers([wanted]))
    ):
        return Encoded(encode_for_program(log, at_position[0]))
    try:
        stored = find_message(call, link.target if link else wanted)
    except ApiError as error:
        if error.slug != "not-found":
            raise ServerError(error, "TypeError") from None
        raise ServerError(error, "NotFoundError", f"Key not found in database [{wanted}]") from None
    if opened := link and open_with(link.key, stored):
        stored = opened
    elif is_private:
        stored = open_stored(call.service.keyring, stored)
    return Encoded(encode_for_program(log, stored) if options.get("meta") else stored.data)


def find_message(call: OwnCall, wanted: JsonValue) -> Stored:
    """Return a stored message by id or ``ssb:`` URI. Raises ApiError."""
    wanted = _with_sigil(wanted) if isinstance(wanted, str) else wanted
    if not is_msg_id(wanted):
        raise ApiError(
            "usage",
            N_("{id} is not a message id.", id=repr(wanted)),
            N_("Expected format: %…=.sha256"),
        )
    stored = call.service.store.log.get(wanted)
    if stored is None:
        raise ApiError("not-found", N_("The message {id} is not available here.", id=wanted))
    return stored


def _with_sigil(pasted: str) -> str:
    uri = clean_pasted(pasted)
    try:
        return from_uri(uri) if uri.startswith("ssb:") else uri
    except ValueError as error:
        reason = phrase_of(str(error))
        raise ApiError(
            "usage", N_("{uri} is not a known ssb: address: {reason}.", uri=uri, reason=reason)
        ) from error


async def resolve_prefix(service: Service, request: ResolvePrefix) -> list[str]:
    """Return the ids that start with a prefix. Raises ApiError."""
    if not request.prefix:
        raise ApiError("usage", N_("Specify an id or the beginning of one."))
    prefix = _with_sigil(request.prefix)
    return list(await service.peer_for("").ids_with_prefix(prefix, request.kind))


async def is_following(call: OwnCall) -> JsonValue:
    """Return whether ``source`` follows ``dest``. Takes ``{source, dest}``."""
    return _edge(call) == 1


async def is_blocking(call: OwnCall) -> JsonValue:
    """Return whether ``source`` blocks ``dest``. Takes ``{source, dest}``."""
    return _edge(call) == -1


def _edge(call: OwnCall) -> int | None:
    options = call.options()
    source = options.get("source")
    target = options.get("dest")
    if source is None or target is None:
        return None
    if not isinstance(source, str) or not isinstance(target, str):
        raise ApiError("usage", N_("{names} must be feed ids.", names="source, dest"))
    edges = call.service.shell.core.graph.edges(FeedId(clean_pasted(source)))
    return edges.get(FeedId(clean_pasted(target)))


async def get_hops(service: Service, _request: GetHops) -> dict[FeedId, Number]:
    """Return the distance of each feed in the follow graph."""
    return dict(service.shell.core.hops())


async def graph(call: OwnCall) -> JsonValue:
    """Return ``{SOURCE: {DEST: value}}``, where 1 is a follow, -1 a block and -2 neither."""
    edges: dict[str, dict[str, JsonValue]] = {}
    # In a thread, because it waits for the view.
    for contact in await asyncio.to_thread(call.service.store.contacts):
        edges.setdefault(contact.source, {})[contact.target] = contact.value
    return {**edges}


METHODS: dict[str, Method] = {
    "whoami": answer(whoami, reads="always"),
    "manifest": answer(manifest, reads="always"),
    "publish": answer(publish),
    "get": answer(get, reads="always"),
    "friends.isFollowing": answer(is_following, reads="always"),
    "friends.isBlocking": answer(is_blocking, reads="always"),
    "friends.graph": answer(graph, reads="always"),
    **own_methods(get_hops, publish_many, resolve_prefix),
}
MODULES = ("connections", "status", "ssb_server.methods", "blobs", "pause")
"""The other modules of this package that have methods."""


def methods_of(apps: Sequence[App]) -> MutableMapping[str, Method]:
    """Return every method of a peer with these apps. Each app's methods get that app's ``Peer``."""
    return MethodTable(
        # These are imported already, so they work after an update.
        METHODS | health.METHODS | stop.METHODS | shared_paths.METHODS,
        core=[later(f"lichen.api.{module}:METHODS") for module in MODULES],
        features=[feature.methods for feature in load_features()],
        apps={app.name: later(partial(_methods_for, app)) for app in apps},
    )


def _methods_for(app: App) -> dict[str, Method]:
    return {
        name: msgspec.structs.replace(method, run=partial(_run_for, app.name, method))
        for name, method in app.methods.items()
    }


def _run_for(app: str, method: Method, call: OwnCall) -> AsyncGenerator[Item]:
    return method.run(Call(call.peer_for(app), call.args, call.items))
