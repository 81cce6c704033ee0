"""The method ``social.post``: a public post, its position in a thread, and whom it mentions.

A reply names its position with three members:

    root     the first message of its thread
    branch   the messages that it comes after; by default the *heads*, which nothing links to yet
    fork     in a *side thread*, whose root is itself a reply: the root of the main thread

To *resolve* a text is to turn each ``@Name`` into a link to the person who is meant. A name that
fits several people is *open* until the request's ``people`` chooses one. A post with an open name
is not published, but a dry run succeeds and lists the candidates.

The web app's composer (``pages/composer.py``) publishes through ``post``, and uses ``post_content``
and ``resolve_post`` for its preview.
"""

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
from lichen.feed.threads import NOWHERE, ThreadPosition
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
    position = await _check_position(peer, request)
    resolved = await _resolve_request(peer, request, position)
    content = post_content(
        peer,
        resolved.text,
        await asyncio.to_thread(file_mentions, peer.blobs, resolved.text),
        position,
        answers=MsgId(request.answers) if request.answers else None,
        channel=_check_channel(request.channel),
        warning=parse_warning(request.content_warning),
    )
    if resolved.open_names and not request.dry_run:
        raise AmbiguousNamesError(resolved.open_names)
    result = await publish(peer, content, request)
    if not request.dry_run:
        # Push the attached files to other peers.
        share_files(peer.blobs, resolved.text)
        return result
    described = await with_names(peer, result, resolved)
    has_names = resolved.named or resolved.unknown or described.circle_names
    return described if has_names else result


async def with_names(peer: Peer, result: Published, resolved: Resolved) -> Published:
    """Return the result of a dry run with the names that were found in its text.

    ``circle_names`` are those that only private circles know, and that the text would make public.
    """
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
    answered_message = None if answers is None else store.log.get(answers)
    # Links to blobs are left out here, because ``files`` has them with their type and size.
    mentions = tuple(
        mention for mention in social.mentions_in(text) if not is_blob_id(mention.link)
    )
    content = social.encode_post(
        social.Post(
            text,
            root=place.root,
            branch=place.branch,
            fork=place.fork,
            channel=channel,
            mentions=mentions,
            reply=()
            if answered_message is None
            else ((answered_message.key, answered_message.author),),
        )
    )
    if warning:
        content["contentWarning"] = warning
    if files:
        text_mentions = content.get("mentions")
        content["mentions"] = [*(text_mentions if isinstance(text_mentions, list) else ()), *files]
    return content


async def _resolve_request(peer: Peer, request: PublishPost, position: ThreadPosition) -> Resolved:
    """Return a request's text with its mentions linked. Raises ApiError for a bad choice."""
    text = request.text
    choices = parse_choices({**request.people})
    if request.as_written or "@" not in text:
        resolved = Resolved(text)
    else:
        await folded(peer, "contacts")
        thread_ids = [thread for thread in (position.root, position.fork) if thread is not None]
        resolved = await asyncio.to_thread(resolve_post, peer, peer.id, text, choices, thread_ids)
    check_choices(choices, resolved)
    return resolved


async def _check_position(peer: Peer, request: PublishPost) -> ThreadPosition:
    """Return where a request's post goes; ``NOWHERE`` if it starts a thread.

    Raises ApiError if the thread is not here, or the post would answer a private message.
    """
    root = request.root
    if root is None:
        if request.fork or request.branch or request.answers:
            raise ApiError(
                "usage", N_("Only a reply has a branch or a fork."), N_("Give root as well.")
            )
        return NOWHERE
    if request.answers is not None:
        check_message_id(request.answers)
    await folded(peer)
    position = _reply_position(peer, check_message_id(root), request)
    for key in (root, request.answers, *position.branch):
        if is_msg_id(key):
            _refuse_public_reply(peer, key)
    return position


def _refuse_public_reply(peer: Peer, key: MsgId) -> None:
    """Raise ApiError if a message is private.

    If the owner can read it, a hint names its readers.
    """
    if not is_private_message(peer, key):
        return
    message = N_("The message {id} is private, and this reply would be public.", id=key)
    opened = peer.private.get(key)
    if opened is None:
        raise ApiError("usage", message)
    others = [feed for feed in opened.recps if feed != peer.id] or [peer.id]
    to_options = " ".join(f"--to {feed}" for feed in others)
    raise ApiError(
        "usage",
        message,
        N_(
            "Reply in its conversation or group. In a terminal, add: {options}",
            options=f"--group {opened.group}" if opened.group else to_options,
        ),
    )


def _reply_position(store: Records, root: MsgId, request: PublishPost) -> ThreadPosition:
    """Return the position of a reply to ``root``, which may be any message of the thread.

    Without a ``branch`` in the request, the answered message comes first, and then the heads.
    """
    branch_ids = request.branch if isinstance(request.branch, list) else [request.branch]
    if len(branch_ids) > threads.BRANCH_MAX or not all(is_msg_id(key) for key in branch_ids):
        message = N_(
            "branch must be a list of at most {most} message ids.", most=threads.BRANCH_MAX
        )
        raise ApiError("usage", message)
    branch = [*map(MsgId, branch_ids)]
    is_fork = request.fork
    answers = request.answers
    if not branch and is_msg_id(answers):
        thread = root if is_fork else threads.thread_root(store, root)
        branch = threads.branch_to(store, thread, answers)
    position = threads.reply_place(store, root, branch, is_fork=is_fork)
    # A reply needs only some message of the thread; its root may be missing.
    if position is None:
        raise ApiError(
            "not-found",
            N_("The message {id} is not available here, so you cannot reply to it yet.", id=root),
            N_("Connect to a peer that has it."),
        )
    # Every message of a side thread names the main thread, not only the first message.
    main_root = threads.thread_root(store, position.root or root)
    return (
        position
        if main_root == position.root
        else msgspec.structs.replace(position, fork=main_root)
    )


def _check_channel(text: str | None) -> str | None:
    if text is None:
        return None
    channel = normalize_channel(text)
    if channel is None:
        raise ApiError("usage", N_("{name} is not a valid channel name.", name=repr(text)))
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
    return resolve(
        store, viewer, text, choices, _thread_authors(store, threads) if "@" in text else ()
    )


def _thread_authors(store: Records, threads: Collection[MsgId]) -> frozenset[FeedId]:
    """Return up to ``WRITERS_MAX`` people who wrote in some threads.

    The view stores threads and feeds as *marks*, which are short forms of their ids.
    """
    if not threads:
        return frozenset()
    rows = store.views.read(
        "SELECT DISTINCT feed FROM social_threads"
        " WHERE thread IN (SELECT unhex(value) FROM json_each(?)) LIMIT ?",
        (as_hex([message_mark(thread) for thread in threads]), WRITERS_MAX),
    )
    return frozenset(feeds_marked(store, (mark for (mark,) in rows)))
