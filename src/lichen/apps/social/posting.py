"""The method ``social.post``: where a text belongs, and whom it names."""

import asyncio
from collections.abc import Mapping, Sequence

import msgspec

from lichen.apps.social import content as social
from lichen.apps.social.mentioning import resolve_post
from lichen.apps.social.publishing import Options, Published, folded, publish
from lichen.apps.social.reading import threads
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_blob_id, is_msg_id, normalize_channel
from lichen.node.attachments.files import file_mentions, share_files
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.people.mentioning import Resolved
from lichen.sdk.mentions import AmbiguousNamesError, check_choices, parse_choices
from lichen.sdk.size_limits import parse_warning
from lichen.store.records import Records
from lichen.words import N_

BRANCH_MAX = 20
"""Messages that a post says it answers at once."""


async def post(peer: Peer, options: Options) -> Published:
    """Publish a post: ``{text, root, branch, fork, answers, channel, people, asWritten, dryRun}``.

    ``root``: any message of a thread. ``branch``: what is answered, else the heads of the thread.
    ``fork: true``: begin a side thread at that message instead of continuing its thread.
    ``answers``: the one message of the thread that is answered; ``branch`` names it first, and
    ``reply`` says who wrote it. ``contentWarning``: a line that readers see instead of the text
    until they open it.

    ``@Name`` becomes a mention of the one person you know by that name. If several fit, nothing is
    published: the fault has ``people`` in its details. ``people`` as an option says who is meant:
    ``{Name: id}``, or null for nobody. With ``asWritten: true`` the text stays as it is.
    A dry run of a text with names answers ``people`` as well, ``[{name, id, isOpen, candidates:
    [{id, name, image, known, by}]}]``, and ``unknown``, the names that nobody has. Whoever has
    ``isOpen`` must be chosen; ``known`` is ``named``, ``followed``, ``thread`` or ``nearby``.
    """
    text = options.get("text")
    if not isinstance(text, str) or not text.strip():
        raise ApiError("usage", N_("A post needs text."))
    place = await _place(peer, options)
    resolved = await _resolved(peer, options, text, place)
    answers = options.get("answers")
    content = encode_said(
        peer,
        resolved.text,
        await asyncio.to_thread(file_mentions, peer.blobs, resolved.text),
        place,
        answers=MsgId(answers) if is_msg_id(answers) else None,
        channel=_channel(options.get("channel")),
        warning=parse_warning(options.get("contentWarning")),
    )
    if not options.get("dryRun"):
        if resolved.open_names:
            raise AmbiguousNamesError(resolved.open_names)
        published = await publish(peer, content, options)
        share_files(peer.blobs, resolved.text)
        return published
    made = await publish(peer, content, options)
    if not (resolved.named or resolved.unknown):
        return made
    more: dict[str, JsonValue] = {
        "people": [each.to_json() for each in resolved.named],
        "unknown": list(resolved.unknown),
    }
    return msgspec.structs.replace(made, more=more)


def encode_said(
    store: Records,
    text: str,
    files: Sequence[JsonValue],
    place: social.Place,
    *,
    answers: MsgId | None,
    channel: str | None,
    warning: str = "",
) -> dict[str, JsonValue]:
    """Return the content of a post at its place; ``answers`` is the one message that it answers.

    ``files``: what its mentions say of the files in the text.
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
            reply=() if answered is None else ((answered.key, answered.feed),),
        )
    )
    if warning:
        content["contentWarning"] = warning
    if files:
        named = content.get("mentions")
        content["mentions"] = [*(named if isinstance(named, list) else ()), *files]
    return content


def threads_of(place: social.Place) -> list[MsgId]:
    """Return the threads whose people an answer at a place may call by name."""
    return [thread for thread in (place.root, place.fork) if thread is not None]


async def _resolved(peer: Peer, options: Options, text: str, place: social.Place) -> Resolved:
    choices = parse_choices(options.get("people"))
    if options.get("asWritten") or "@" not in text:
        resolved = Resolved(text)
    else:
        await folded(peer, "contacts")
        resolved = await asyncio.to_thread(
            resolve_post, peer, peer.id, text, choices, threads_of(place)
        )
    check_choices(choices, resolved)
    return resolved


async def _place(peer: Peer, options: Options) -> social.Place:
    root = options.get("root")
    if root is None:
        if any(options.get(name) for name in ("fork", "branch", "answers")):
            raise ApiError(
                "usage", N_("Only a reply has a branch or a fork."), N_("Give root as well.")
            )
        return social.NOWHERE
    for ref in (root, options.get("answers")):
        if ref is not None and not is_msg_id(ref):
            raise ApiError(
                "usage",
                N_("{id} is not a message id.", id=repr(ref)),
                N_("Expected format: %…=.sha256"),
            )
    await folded(peer)
    place = _reply_place(peer, MsgId(str(root)), options)
    for key in (root, options.get("answers"), *place.branch):
        if is_msg_id(key):
            _refuse_public_reply(peer, key)
    return place


def _refuse_public_reply(peer: Peer, key: MsgId) -> None:
    """Raise ApiError if a message is private; the hint names the people who can read it."""
    opened = peer.private.get(key)
    if opened is None:
        return
    others = [feed for feed in opened.recps if feed != peer.id] or [peer.id]
    people = " ".join(f"--to {feed}" for feed in others)
    raise ApiError(
        "usage",
        N_("The message {id} is private, and this reply would be public.", id=key),
        N_(
            "Reply in its conversation or group. In a terminal, add: {options}",
            options=f"--group {opened.group}" if opened.group else people,
        ),
    )


def _reply_place(store: Records, root: MsgId, options: Mapping[str, JsonValue]) -> social.Place:
    """Return where a reply belongs, by the options ``branch``, ``answers`` and ``fork``."""
    given = options.get("branch", [])
    chosen = given if isinstance(given, list) else [given]
    if len(chosen) > BRANCH_MAX or not all(is_msg_id(key) for key in chosen):
        raise ApiError(
            "usage", N_("branch must be a list of at most {most} message ids.", most=BRANCH_MAX)
        )
    branch, is_fork = [MsgId(str(key)) for key in chosen], bool(options.get("fork"))
    answers = options.get("answers")
    if not branch and is_msg_id(answers):
        thread = root if is_fork else threads.thread_root(store, root)
        branch = threads.branch_to(store, thread, answers)
    place = threads.reply_place(store, root, branch, is_fork=is_fork)
    # A thread whose root has not come, or is out of reach, can be answered all the same.
    if place is None:
        raise ApiError(
            "not-found",
            N_("The message {id} is not available here, so you cannot reply to it yet.", id=root),
            N_("Connect to a peer that has it."),
        )
    # Every message of a side thread names the main one, not only the first.
    outer = threads.thread_root(store, place.root or root)
    return place if outer == place.root else msgspec.structs.replace(place, fork=outer)


def _channel(given: JsonValue) -> str | None:
    if given is None:
        return None
    channel = normalize_channel(given) if isinstance(given, str) else None
    if channel is None:
        raise ApiError("usage", N_("{name} is not a valid channel name.", name=repr(given)))
    return channel
