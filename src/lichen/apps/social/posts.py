"""Publishing a post: its place in a thread, and whom it mentions."""

import asyncio
from collections.abc import Collection, Sequence

import msgspec

from lichen.appkit.checks import parse_warning
from lichen.apps.social import content as social
from lichen.apps.social.api import PublishPost
from lichen.apps.social.publish import folded, is_private_message, publish
from lichen.apps.social.queries import threads
from lichen.feed.canonical import JsonValue
from lichen.feed.marks import message_mark
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_blob_id, is_msg_id, normalize_channel
from lichen.feed.threads import ThreadPosition
from lichen.people.mentions import Choices, Resolved, describe_names, resolve
from lichen.people.network import as_hex, feeds_marked
from lichen.people.records import Records
from lichen.people.revealing import circle_names_in
from lichen.sdk import (
    AmbiguousNamesError,
    ApiError,
    Peer,
    Published,
    check_message_id,
    file_mentions,
    share_files,
)
from lichen.sdk.mentions import check_choices, parse_choices
from lichen.words import N_

WRITERS_MAX = 500
"""The most authors of a thread who can be mentioned because they wrote in it."""


async def post(peer: Peer, request: PublishPost) -> Published:
    """Publish a post or a reply. Raises ApiError."""
    if not request.text.strip():
        raise ApiError("usage", N_("A post needs text."))
    place = await _place(peer, request)
    resolved = await _resolved(peer, request, place)
    content = post_content(
        peer,
        resolved.text,
        await asyncio.to_thread(file_mentions, peer.blobs, resolved.text),
        place,
        answers=MsgId(request.answers) if request.answers else None,
        channel=_channel(request.channel),
        warning=parse_warning(request.content_warning),
    )
    if resolved.open_names and not request.dry_run:
        raise AmbiguousNamesError(resolved.open_names)
    result = await publish(peer, content, request)
    if not request.dry_run:
        share_files(peer.blobs, resolved.text)
        return result
    described = await with_names(peer, result, resolved)
    return described if resolved.named or resolved.unknown or described.circle_names else result


async def with_names(peer: Peer, result: Published, resolved: Resolved) -> Published:
    """Return the result of a dry run with the names that were found in its text."""
    people, unknown = describe_names(resolved)
    revealed = await asyncio.to_thread(circle_names_in, peer, peer.id, resolved.text)
    return msgspec.structs.replace(result, people=people, unknown=unknown, circle_names=revealed)


def post_content(
    store: Records,
    text: str,
    files: Sequence[JsonValue],
    place: ThreadPosition,
    *,
    answers: MsgId | None,
    channel: str | None,
    warning: str = "",
) -> dict[str, JsonValue]:
    """Return the content of a post.

    ``answers`` is the one message that it replies to. ``files`` are the mentions of its files.
    """
    answered = None if answers is None else store.log.get(answers)
    mentions = tuple(each for each in social.mentions_in(text) if not is_blob_id(each.link))
    content = social.encode_post(
        social.Post(
            text,
            root=place.root,
            branch=place.branch,
            fork=place.fork,
            channel=channel,
            mentions=mentions,
            reply=() if answered is None else ((answered.key, answered.author),),
        )
    )
    if warning:
        content["contentWarning"] = warning
    if files:
        named = content.get("mentions")
        content["mentions"] = [*(named if isinstance(named, list) else ()), *files]
    return content


async def _resolved(peer: Peer, request: PublishPost, place: ThreadPosition) -> Resolved:
    text = request.text
    choices = parse_choices({**request.people})
    if request.as_written or "@" not in text:
        resolved = Resolved(text)
    else:
        await folded(peer, "contacts")
        answered = [thread for thread in (place.root, place.fork) if thread is not None]
        resolved = await asyncio.to_thread(resolve_post, peer, peer.id, text, choices, answered)
    check_choices(choices, resolved)
    return resolved


async def _place(peer: Peer, request: PublishPost) -> ThreadPosition:
    root = request.root
    if root is None:
        if request.fork or request.branch or request.answers:
            raise ApiError(
                "usage", N_("Only a reply has a branch or a fork."), N_("Give root as well.")
            )
        return social.NOWHERE
    if request.answers is not None:
        check_message_id(request.answers)
    await folded(peer)
    place = _reply_place(peer, check_message_id(root), request)
    for key in (root, request.answers, *place.branch):
        if is_msg_id(key):
            _refuse_public_reply(peer, key)
    return place


def _refuse_public_reply(peer: Peer, key: MsgId) -> None:
    """Raise ApiError if a message is private; the hint names the people who can read it."""
    if not is_private_message(peer, key):
        return
    words = N_("The message {id} is private, and this reply would be public.", id=key)
    opened = peer.private.get(key)
    if opened is None:
        raise ApiError("usage", words)
    others = [feed for feed in opened.recps if feed != peer.id] or [peer.id]
    people = " ".join(f"--to {feed}" for feed in others)
    raise ApiError(
        "usage",
        words,
        N_(
            "Reply in its conversation or group. In a terminal, add: {options}",
            options=f"--group {opened.group}" if opened.group else people,
        ),
    )


def _reply_place(store: Records, root: MsgId, request: PublishPost) -> ThreadPosition:
    """Return the place of a reply, given ``branch``, ``answers`` and ``fork``."""
    chosen = request.branch if isinstance(request.branch, list) else [request.branch]
    if len(chosen) > threads.BRANCH_MAX or not all(is_msg_id(key) for key in chosen):
        words = N_("branch must be a list of at most {most} message ids.", most=threads.BRANCH_MAX)
        raise ApiError("usage", words)
    branch = [*map(MsgId, chosen)]
    is_fork = request.fork
    answers = request.answers
    if not branch and is_msg_id(answers):
        thread = root if is_fork else threads.thread_root(store, root)
        branch = threads.branch_to(store, thread, answers)
    place = threads.reply_place(store, root, branch, is_fork=is_fork)
    # A reply needs only some message of the thread; its root may be missing.
    if place is None:
        raise ApiError(
            "not-found",
            N_("The message {id} is not available here, so you cannot reply to it yet.", id=root),
            N_("Connect to a peer that has it."),
        )
    # Every message of a side thread names the main thread, not only the first message.
    outer = threads.thread_root(store, place.root or root)
    return place if outer == place.root else msgspec.structs.replace(place, fork=outer)


def _channel(given: str | None) -> str | None:
    if given is None:
        return None
    channel = normalize_channel(given)
    if channel is None:
        raise ApiError("usage", N_("{name} is not a valid channel name.", name=repr(given)))
    return channel


def resolve_post(
    store: Records,
    viewer: FeedId,
    text: str,
    choices: Choices | None = None,
    threads: Collection[MsgId] = (),
) -> Resolved:
    """Return a text with its unambiguous names turned into links.

    ``choices`` take precedence over the names that the viewer knows. The authors in ``threads``,
    which the text replies to, can be mentioned as well.
    """
    return resolve(store, viewer, text, choices, _writers(store, threads) if "@" in text else ())


def _writers(store: Records, threads: Collection[MsgId]) -> frozenset[FeedId]:
    if not threads:
        return frozenset()
    rows = store.views.read(
        "SELECT DISTINCT feed FROM social_threads"
        " WHERE thread IN (SELECT unhex(value) FROM json_each(?)) LIMIT ?",
        (as_hex([message_mark(thread) for thread in threads]), WRITERS_MAX),
    )
    return frozenset(feeds_marked(store, (mark for (mark,) in rows)))
