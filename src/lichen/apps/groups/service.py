"""What local programs may ask and do about private groups: the ``groups.`` methods.

``group`` is a group's id, that of the message which began it, or its name if no other has that.
"""

import asyncio
from collections.abc import AsyncIterator

import msgspec

from lichen.apps.groups import actions, queries
from lichen.apps.groups.queries import Group, Message, Summary, Thread
from lichen.feed.canonical import JsonValue, parse_json
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.node.app import Call, Method, answer, phrase_json, source
from lichen.node.errors import ApiError
from lichen.node.fitting import parse_warning
from lichen.node.groups import Invitation
from lichen.node.mentions import check_choices, describe_names, parse_choices
from lichen.node.net.runs import encode_for_program
from lichen.words import N_

LIMIT_DEFAULT = 30
LIMIT_MAX = 200
"""Threads or messages that are given at once."""


async def list_groups(call: Call) -> JsonValue:
    """Return all groups, those with something new first.

    Each is ``{id, root, name, creator, members, invitedBy, left, unread, last}``: ``root`` is the
    message that began it, ``name`` empty if nobody named it, ``left`` whether the owner has left
    it, ``unread`` how many messages are new, and ``last`` the last message as ``groups.messages``
    gives it, or null.
    """
    await actions.folded(call.peer)
    found = await asyncio.to_thread(queries.summaries, call.peer)
    return [_summary(each) for each in found]


async def invitations(call: Call) -> JsonValue:
    """Return the open invitations, newest first; with ``{declined: true}`` then the declined ones.

    Each is ``{id, root, creator, invitedBy, text, message, declined}``: the group, who began it,
    who sends the invitation, and the id of the message that it came with.
    """
    await actions.folded(call.peer)
    with_declined = bool(call.options().get("declined"))
    found = await asyncio.to_thread(call.peer.groups.invitations, with_declined=with_declined)
    return [_invitation(each) for each in found]


async def members(call: Call) -> JsonValue:
    """Return who is in a group: ``{group}``.

    Each is ``{id, invitedBy}``; null for who began it, or where that is not known.
    """
    group = await _group(call)
    invited_by = await asyncio.to_thread(queries.inviters, call.peer, group)
    return [{"id": feed, "invitedBy": invited_by.get(feed)} for feed in group.info.members]


async def threads(call: Call) -> AsyncIterator[JsonValue]:
    """Stream the threads of a group in which somebody wrote last: ``{group, limit}``.

    Each is ``{root, count, messages}``: the message that began it, how many there are, and the
    first and the newest ones as ``groups.messages`` gives them.
    """
    group, limit = await _group(call), _limit(call)
    before, left = None, limit
    while left:
        found = await asyncio.to_thread(queries.read_threads, call.peer, group, before)
        for thread in found.threads[:left]:
            yield _thread(thread)
        before, left = found.older_before, max(0, left - len(found.threads))
        if before is None:
            return


async def messages(call: Call) -> AsyncIterator[JsonValue]:
    """Stream the newest messages of a thread in order: ``{group, root, limit}``.

    Each is ``{key, author, timestamp, received, text, root}``: ``timestamp`` is when it was written
    as far as that can be, ``root`` the message that began its thread, or null.
    """
    group, limit, root = await _group(call), _limit(call), _root(call)
    if root is None:
        raise ApiError("usage", N_("root is the id of the message that began the thread."))
    found = await asyncio.to_thread(queries.read_thread, call.peer, group, root, limit=limit)
    for each in found.messages:
        yield _message(each)


async def create(call: Call) -> JsonValue:
    """Begin a group: ``{name, people, text}``; answers it as ``groups.list`` does.

    ``people``: whom to invite at once, ``text``: a few words for them; both may be left out. If
    somebody cannot be invited, the fault says that the group is there all the same.
    """
    given = call.options().get("name")
    name = given if isinstance(given, str) else ""
    group, fault = await actions.create(call.peer, name, _people(call), _text(call))
    if fault is not None:
        hint = N_("The group {name} was started, but nobody was invited.", name=group.name)
        raise ApiError(fault.slug, fault.message, hint)
    return _summary(Summary(await _named(call, group.info.id)))


async def invite(call: Call) -> JsonValue:
    """Invite people to a group: ``{group, people, text}``; answers who is in it then."""
    await actions.invite(call.peer, await _group(call), _people(call), _text(call))
    return await members(call)


async def accept(call: Call) -> JsonValue:
    """Accept an invitation: ``{group}``; answers the group as ``groups.list`` does.

    It may be one that was declined. The feeds of its members are fetched from then on.
    """
    info = await call.peer.groups.accept((await _invited(call)).id)
    return _summary(Summary(await _named(call, info.id)))


async def decline(call: Call) -> JsonValue:
    """Decline an invitation: ``{group}``; answers the invitation."""
    invitation = await _invited(call)
    await call.peer.groups.decline(invitation.id)
    return _invitation(msgspec.structs.replace(invitation, is_declined=True))


async def unsettled(call: Call) -> JsonValue:
    """Return what is not settled in a group, such as a debt: ``{group}``.

    Each is ``{text, phrase}``: an English sentence, and how it is made, for translating it.
    """
    group = await _group(call)
    found = [] if group.info.is_left else await call.peer.groups.unsettled(group.info.id)
    return [{"text": str(each), "phrase": phrase_json(each)} for each in found]


async def leave(call: Call) -> JsonValue:
    """Leave a group for good: ``{group, anyway}``; answers it as ``groups.list`` does.

    Without ``anyway`` it is refused while ``groups.unsettled`` lists something.
    """
    await actions.leave(call.peer, await _group(call), is_forced=bool(call.options().get("anyway")))
    return _summary(Summary(await _group(call)))


async def write(call: Call) -> JsonValue:
    """Write to a group: ``{group, text, root, contentWarning, mentions, asWritten, dryRun}``.

    Answers ``{message, group, people}``. ``root``: the thread to answer in; without it a new one
    begins. ``mentions``: a name in the text to the id of who is meant, or null; with ``asWritten``
    no name mentions anybody. ``people``: who can read it beside oneself. With ``dryRun``
    nothing is published; ``content`` stands for ``message``, ``named`` for whom the text names.
    """
    group, options = await _group(call), call.options()
    text, root = _text(call), _root(call)
    others: list[JsonValue] = [each for each in group.info.members if each != call.peer.id]
    readers: dict[str, JsonValue] = {"group": group.info.id, "people": others}
    choices = parse_choices(options.get("mentions"))
    is_as_written = bool(options.get("asWritten"))
    prepared = await actions.prepare(
        call.peer,
        group,
        text,
        root,
        choices,
        is_as_written=is_as_written,
        warning=parse_warning(options.get("contentWarning")),
    )
    check_choices(choices, prepared.said)
    if options.get("dryRun"):
        content: JsonValue = {**prepared.content, "recps": [group.info.id]}
        return {"content": content, **readers, **describe_names(prepared.said)}
    stored = await actions.send(call.peer, group, prepared)
    return {"message": parse_json(encode_for_program(call.peer.log, stored)), **readers}


async def _group(call: Call) -> Group:
    """Return the group that a call is about. Raises ApiError."""
    return await _named(call, call.options().get("group"))


async def _named(call: Call, named: JsonValue) -> Group:
    """Return the one group with this id or name. Raises ApiError."""
    await actions.folded(call.peer)
    infos = await asyncio.to_thread(call.peer.groups.all)
    groups = await asyncio.to_thread(queries.groups_of, call.peer, infos)
    found = [each for each in groups if named in (each.info.id, each.info.root)]
    if not found and isinstance(named, str) and named:
        found = [each for each in groups if each.name.casefold() == named.casefold()]
    if len(found) > 1:
        raise ApiError(
            "usage",
            N_("Several groups are called {name}.", name=str(named)),
            N_("Use the id of one: lichen group list"),
        )
    if not found:
        raise ApiError(
            "not-found",
            N_("You are in no group with the id or name {text}.", text=str(named)),
            N_("Your groups: lichen group list"),
        )
    return found[0]


async def _invited(call: Call) -> Invitation:
    """Return the invitation to the group that a call names. Raises ApiError."""
    await actions.folded(call.peer)
    named = call.options().get("group")
    known = await asyncio.to_thread(call.peer.groups.invitations, with_declined=True)
    found = [each for each in known if named in (each.id, each.root)]
    if not found:
        raise ApiError("not-found", N_("There is no open invitation to {id}.", id=str(named)))
    return found[0]


def _people(call: Call) -> list[FeedId]:
    people = call.options().get("people", [])
    if not isinstance(people, list) or not all(is_feed_id(each) for each in people):
        raise ApiError("usage", N_("people is a list of the ids of feeds."))
    return [FeedId(str(each)) for each in people]


def _text(call: Call) -> str:
    text = call.options().get("text")
    return text if isinstance(text, str) else ""


def _root(call: Call) -> MsgId | None:
    root = call.options().get("root")
    if root is not None and not is_msg_id(root):
        raise ApiError(
            "usage",
            N_("{id} is not a message id.", id=repr(root)),
            N_("Expected format: %…=.sha256"),
        )
    return root


def _limit(call: Call) -> int:
    limit = call.options().get("limit", LIMIT_DEFAULT)
    if not isinstance(limit, int) or not 1 <= limit <= LIMIT_MAX:
        raise ApiError("usage", N_("limit is a whole number up to {most}.", most=LIMIT_MAX))
    return limit


def _summary(found: Summary) -> JsonValue:
    info = found.group.info
    return {
        "id": info.id,
        "root": info.root,
        "name": found.group.name,
        "creator": info.creator,
        "members": list(info.members),
        "invitedBy": info.invited_by,
        "left": info.is_left,
        "unread": found.unread,
        "last": None if found.last is None else _message(found.last),
    }


def _invitation(invitation: Invitation) -> JsonValue:
    return {
        "id": invitation.id,
        "root": invitation.root,
        "creator": invitation.creator,
        "invitedBy": invitation.invited_by,
        "text": invitation.text,
        "message": invitation.message,
        "declined": invitation.is_declined,
    }


def _thread(thread: Thread) -> JsonValue:
    return {
        "root": thread.key,
        "count": thread.count,
        "messages": [_message(each) for each in thread.messages],
    }


def _message(message: Message) -> JsonValue:
    return {
        "key": message.key,
        "author": message.feed,
        "timestamp": message.shown_ms,
        "received": message.stored.received_ms,
        "text": message.said.text,
        "root": message.said.root,
    }


METHODS: dict[str, Method] = {
    "groups.list": answer(list_groups),
    "groups.invitations": answer(invitations),
    "groups.members": answer(members),
    "groups.threads": source(threads),
    "groups.messages": source(messages),
    "groups.create": answer(create),
    "groups.invite": answer(invite),
    "groups.accept": answer(accept),
    "groups.decline": answer(decline),
    "groups.unsettled": answer(unsettled),
    "groups.leave": answer(leave),
    "groups.write": answer(write),
}
