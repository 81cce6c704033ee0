"""What local programs may ask and do about people and their posts: the ``social.`` methods.

Whatever publishes answers ``{"message": {key, value, timestamp}}``; ``{"already": true}`` when it
was so before and nothing was published; and with ``dryRun`` ``{"content": ...}``, which is what
would be published.
"""

import math
from collections.abc import AsyncIterator, Callable, Mapping

from lichen.apps.social import content as social
from lichen.apps.social.fields import profile_fields, profile_name
from lichen.apps.social.posting import post
from lichen.apps.social.publishing import Options, Published, acting, folded, publish
from lichen.apps.social.reading import threads
from lichen.apps.social.reading.entries import Gap
from lichen.apps.social.reading.reactions import own_vote
from lichen.apps.social.reading.subjects import later_title
from lichen.apps.social.revising.service import REVISING_METHODS
from lichen.apps.social.rules import EXPRESSION_CHARACTERS_MAX, clean_expression
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_blob_id, is_feed_id, is_msg_id
from lichen.node.app import Call, Encoded, Method, answer, source
from lichen.node.errors import ApiError
from lichen.node.net.runs import encode_for_program
from lichen.node.peer import Peer
from lichen.node.values import to_json
from lichen.people import abouts
from lichen.people import names as known_names
from lichen.people.circle import BLOCKS, FOLLOWS, circle_of
from lichen.people.faces import faces
from lichen.sdk.blocks import unblock_contents
from lichen.words import N_, Phrase

NAMES_ASKED_MAX = 1000
TIMELINE_DEFAULT = 30
TIMELINE_MAX = 1000


async def thread(call: Call) -> AsyncIterator[JsonValue | Encoded]:
    """Stream the thread of a message in reading order.

    A message that is referred to but not here is ``{"key", "isMissing": true}``. What blocked
    feeds wrote is left out; other hidden messages are ``{"key", "hidden": cause}``.
    ``{id, hidden: true}`` gives all. ``looksLike``: for whom the author can be mistaken.
    ``title``: what its author has called the root in a later message, as for a gathering.
    """
    key = _ref_argument(call, is_msg_id, N_("message"))
    await folded(call.peer)
    store = call.peer
    root = threads.thread_root(store, MsgId(key))
    entries = threads.read_thread(store, root)
    if not entries:
        raise ApiError("not-found", N_("The message {id} is not available here.", id=key))
    circle = circle_of(store, store.id)
    seen = faces(store, store.id, {each.feed for each in entries}, circle=circle)
    for item in threads.with_gaps(store, root, entries):
        if isinstance(item, Gap):
            yield {"key": item.key, "isMissing": True}
        elif not (why := circle.cause_of(item.feed, item.content)) or call.options().get("hidden"):
            title = item.key == root and later_title(store, item)
            added = {"looksLike": seen[item.feed].looks_like, "title": title}
            yield _with_members(encode_for_program(store.log, item.stored), added)
        elif item.feed not in circle.blocks:
            yield {"key": item.key, "hidden": to_json(why)}


def _with_members(data: bytes, members: Mapping[str, JsonValue]) -> Encoded:
    """Return an encoded object with those of some members that are not empty."""
    added = (f',"{key}":{encode_compact(value)}' for key, value in members.items() if value)
    return Encoded(data[:-1] + "".join(added).encode() + b"}")


async def name(call: Call) -> JsonValue:
    """Return the name of a feed, message or blob, as it counts for you; null for none."""
    subject = _ref_argument(call, _is_ref, N_("feed or message"))
    await folded(call.peer)
    store = call.peer
    return known_names.names_of(store, call.peer.id, [subject]).get(subject)


async def names(call: Call) -> JsonValue:
    """Return id to name for ``{ids: [...]}``; ids without a name are left out."""
    ids = call.options().get("ids")
    if not isinstance(ids, list) or len(ids) > NAMES_ASKED_MAX:
        raise ApiError(
            "usage",
            N_(
                "{method} takes a list of at most {most} ids.", method="names", most=NAMES_ASKED_MAX
            ),
        )
    wanted = [ref for ref in ids if isinstance(ref, str) and _is_ref(ref)]
    await folded(call.peer)
    found = known_names.names_of(call.peer, call.peer.id, wanted)
    return dict(found)


async def by_name(call: Call) -> JsonValue:
    """Return the feeds known by a name, ``[{id, name}]``; one that you named so counts alone.

    After the name may stand ``{limit, after}``: they come in the order of their ids, so many after
    this one.
    """
    wanted = call.args[0] if call.args else None
    options = call.args[1] if len(call.args) > 1 and isinstance(call.args[1], dict) else {}
    if not isinstance(wanted, str):
        raise ApiError("usage", N_("{method} takes a name.", method="byName"))
    after, limit = options.get("after", ""), options.get("limit", known_names.NAMESAKES_MAX)
    if not isinstance(limit, int) or not 1 <= limit <= known_names.NAMESAKES_MAX:
        raise ApiError(
            "usage",
            N_("limit must be a whole number up to {most}.", most=known_names.NAMESAKES_MAX),
        )
    await folded(call.peer)
    found = known_names.feeds_named(call.peer, call.peer.id, wanted, after=str(after), limit=limit)
    return [{"id": feed, "name": known_as} for feed, known_as in found.items()]


async def timeline(call: Call) -> AsyncIterator[JsonValue | Encoded]:
    """Stream the newest posts that begin a thread, newest first: ``{limit, lt}``.

    ``lt``: only those received before this time, as the last one's ``timestamp`` says it.
    """
    limit, end_ms = call.options().get("limit", TIMELINE_DEFAULT), call.options().get("lt")
    if not isinstance(limit, int) or not 0 <= limit <= TIMELINE_MAX:
        raise ApiError("usage", N_("limit must be a whole number up to {most}.", most=TIMELINE_MAX))
    if end_ms is not None and not isinstance(end_ms, int | float):
        raise ApiError("usage", N_("{name} must be a number.", name="lt"))
    await folded(call.peer)
    sent, store = 0, call.peer
    last_no = store.log.last_no
    if end_ms is not None:
        last_no = store.log.last_no_at(math.nextafter(end_ms, -math.inf))
    hidden = circle_of(store, store.id).hidden
    for stored in threads.newest_roots(store, last_no):
        if sent >= limit:
            break
        if stored.feed not in hidden:
            yield Encoded(encode_for_program(store.log, stored))
            sent += 1


async def vote(peer: Peer, options: Options) -> Published:
    """Like a message, or (``value: 0``) no longer: ``{id, value, expression, dryRun}``."""
    key = _ref_in(options, is_msg_id, N_("message"))
    value, given = options.get("value", 1), options.get("expression", "")
    if not isinstance(value, int) or isinstance(value, bool) or value not in {0, 1}:
        raise ApiError("usage", N_("The value of a vote must be 1, or 0 to withdraw it."))
    expression = clean_expression(given) if isinstance(given, str) else None
    if expression is None or expression != given:
        raise ApiError(
            "usage",
            N_(
                "An expression must be a word or a symbol of at most {most} characters.",
                most=EXPRESSION_CHARACTERS_MAX,
            ),
        )
    if value and peer.private.get(MsgId(key)) is not None:
        raise ApiError(
            "usage", N_("The message {id} is private, and this reaction would be public.", id=key)
        )
    wanted = (1, expression) if value else (0, "")
    await folded(peer)
    said = own_vote(peer, peer.id, MsgId(key))
    content = social.encode_vote(social.Vote(key, *wanted))
    # Nothing was ever said, or it was taken back: both mean that there is nothing to take back.
    is_already = said == wanted or (value == 0 and (said is None or said[0] == 0))
    return await publish(peer, content, options, is_already=is_already)


async def follow(peer: Peer, options: Options) -> Published:
    """Follow a feed: ``{id, dryRun}``."""
    feed = _other_feed(peer, options, N_("You cannot follow yourself."))
    is_already = peer.relation(feed) == FOLLOWS
    return await publish(peer, abouts.encode_follow(feed), options, is_already=is_already)


async def unfollow(peer: Peer, options: Options) -> Published:
    """Follow or block a feed no longer: ``{id, dryRun}``."""
    feed = _other_feed(peer, options, N_("You cannot unfollow yourself."))
    if (end := await unblock_contents(peer, feed)) and "recps" in end[0]:  # it was a private block
        return Published(end[0], None if options.get("dryRun") else (await peer.publish(end))[0])
    is_already = peer.relation(feed) not in {FOLLOWS, BLOCKS}
    return await publish(peer, abouts.encode_unfollow(feed), options, is_already=is_already)


async def block(peer: Peer, options: Options) -> Published:
    """Block a feed: ``{id, dryRun}``."""
    feed = _other_feed(peer, options, N_("You cannot block yourself."))
    is_already = peer.relation(feed) == BLOCKS
    return await publish(peer, abouts.encode_block(feed), options, is_already=is_already)


async def set_name(peer: Peer, options: Options) -> Published:
    """Name a feed, message or blob: ``{id, name, dryRun}``."""
    subject = _ref_in(options, _is_ref, N_("feed or message"))
    new_name = profile_name(options.get("name"))
    await folded(peer)
    own = peer.id
    is_already = known_names.own_name_for(peer, own, subject) == new_name
    content = abouts.encode_name(subject, new_name)
    return await publish(peer, content, options, is_already=is_already)


async def set_profile(peer: Peer, options: Options) -> Published:
    """Say who somebody is: ``{id, name, description, image, dryRun}``, ``id`` being you if absent.

    What is absent stays as it is; null takes back what you said. One message says all that changes.
    """
    own = peer.id
    subject = _ref_in(options, _is_ref, N_("feed or message")) if "id" in options else own
    wanted = profile_fields(options)
    await folded(peer)
    said = known_names.own_fields_for(peer, own, subject)
    changed = {
        key: value
        for key, value in wanted.items()
        if said.get(key) != (abouts.link_of(value) if key == "image" else value)
    }
    content = abouts.encode_profile(subject, changed or wanted)
    return await publish(peer, content, options, is_already=not changed)


def _is_ref(text: str) -> bool:
    return is_feed_id(text) or is_msg_id(text) or is_blob_id(text)


def _ref_argument(call: Call, is_right: Callable[[str], bool], kind: str) -> str:
    first = call.args[0] if call.args else None
    return _ref_in(first if isinstance(first, dict) else {"id": first}, is_right, kind)


def _ref_in(options: Options, is_right: Callable[[str], bool], kind: str) -> str:
    ref = options.get("id")
    if not isinstance(ref, str) or not is_right(ref):
        raise ApiError("usage", N_("{id} is not the id of a {kind}.", id=repr(ref), kind=kind))
    return ref


def _other_feed(peer: Peer, options: Options, refusal: Phrase) -> FeedId:
    feed = _ref_in(options, is_feed_id, N_("feed"))
    if feed == peer.id:
        raise ApiError("usage", refusal, N_("Give the id of somebody else."))
    return FeedId(feed)


METHODS: dict[str, Method] = {
    **REVISING_METHODS,
    "social.thread": source(thread, reads="always"),
    "social.name": answer(name, reads="always"),
    "social.names": answer(names, reads="always"),
    "social.byName": answer(by_name, reads="always"),
    "social.timeline": source(timeline, reads="always"),
    "social.post": acting(post),
    "social.follow": acting(follow, lock="social.relation"),
    "social.unfollow": acting(unfollow, lock="social.relation"),
    "social.block": acting(block, lock="social.relation"),
    "social.vote": acting(vote, lock="social.vote"),
    "social.setName": acting(set_name, lock="social.about"),
    "social.setProfile": acting(set_profile, lock="social.about"),
}
