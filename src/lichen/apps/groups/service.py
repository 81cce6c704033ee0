"""The methods for private groups; ``api.py`` describes them."""

import asyncio
from collections.abc import AsyncIterator, Sequence

from msgspec.structs import replace

from lichen.appkit.catch_up import after_catch_up
from lichen.appkit.invitations import AcceptCircle, AcceptedCircle
from lichen.appkit.private_posts import PrivatePost
from lichen.appkit.private_requests import (
    LIMIT_MAX,
    GroupSummary,
    ListGroups,
    PublishedPrivately,
    WriteToGroup,
)
from lichen.apps.groups import actions, api, consents, queries
from lichen.apps.groups.circles import circle_of, count_readers, former_members, name_of
from lichen.apps.groups.invitations import InvitedCircle, invited_circles
from lichen.apps.groups.queries import Group, Summary
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.people.rules import named_as, plain_name
from lichen.sdk import (
    ApiError,
    DecryptedPost,
    Invitation,
    Peer,
    Phrase,
    check_limit,
    check_message_id,
    method_table,
    names_of,
    to_json,
    with_details,
)
from lichen.words import N_


async def _list(peer: Peer, _request: ListGroups) -> list[GroupSummary]:
    await actions.folded(peer)
    return await asyncio.to_thread(lambda: [_summary(peer, e) for e in queries.summaries(peer)])


async def _invitations(peer: Peer, request: api.ListInvitations) -> list[api.GroupInvitation]:
    await actions.folded(peer)
    found = await asyncio.to_thread(peer.groups.invitations, with_declined=request.declined)
    circles = await asyncio.to_thread(invited_circles, peer, found)
    return [
        replace(_invitation(each), circle_name=circle.name if circle else None)
        for each, circle in zip(found, circles, strict=True)
    ]


async def _members(peer: Peer, request: api.ListMembers) -> list[api.GroupMember]:
    group = await _group(peer, request.group)
    invited_by = await asyncio.to_thread(queries.inviters, peer, group)
    hosts = await asyncio.to_thread(peer.hosts)
    info = group.info
    circle = await asyncio.to_thread(circle_of, peer, info)
    former = await asyncio.to_thread(former_members, peer, info, circle)
    return [
        api.GroupMember(
            feed,
            invited_by.get(feed),
            hosts.get(feed),
            is_keyless=feed in info.keyless,
            is_former=feed in former,
        )
        for feed in info.members
    ]


async def _threads(peer: Peer, request: api.ListThreads) -> AsyncIterator[api.GroupThread]:
    group = await _group(peer, request.group)
    before = None
    left = check_limit(request.limit, LIMIT_MAX)
    while left:
        found = await asyncio.to_thread(queries.read_threads, peer, group, before)
        for thread in found.threads[:left]:
            messages = await asyncio.to_thread(
                with_details, peer, [*map(_message, thread.messages)]
            )
            yield api.GroupThread(thread.key, thread.count, messages)
        before, left = found.older_before, max(0, left - len(found.threads))
        if before is None:
            return


async def _messages(peer: Peer, request: api.ReadGroupThread) -> AsyncIterator[DecryptedPost]:
    group = await _group(peer, request.group)
    if request.root is None:
        raise ApiError("usage", N_("root is the id of the message that began the thread."))
    limit = check_limit(request.limit, LIMIT_MAX)
    root = check_message_id(request.root)
    found = await asyncio.to_thread(queries.read_thread, peer, group, root, limit=limit)
    for each in await asyncio.to_thread(with_details, peer, [*map(_message, found.messages)]):
        yield each


async def _create(peer: Peer, request: api.CreateGroup) -> GroupSummary:
    people = _check_people(request.people)
    group, error = await actions.create(peer, request.name, people, request.text)
    if error is not None:
        hint = N_("The group {name} was started, but nobody was invited.", name=group.name)
        raise ApiError(error.slug, error.message, hint)
    return await _summary_of(peer, group.info.id)


async def _invite(peer: Peer, request: api.InviteToGroup) -> list[api.GroupMember]:
    group = await _group(peer, request.group)
    await actions.invite(peer, group, _check_people(request.people), request.text)
    return await _members(peer, api.ListMembers(group.info.id))


async def _accept(peer: Peer, request: api.AcceptInvitation) -> GroupSummary:
    info = await peer.groups.accept((await _find_invitation(peer, request.group)).id)
    return await _summary_of(peer, info.id)


async def _accept_circle(peer: Peer, request: AcceptCircle) -> AcceptedCircle:
    await actions.folded(peer)
    invitation, circle = await asyncio.to_thread(_find_circle, peer, request.circle.strip())
    if circle.others and not request.anyway:
        names = await asyncio.to_thread(names_of, peer, peer.id, circle.others)
        people = ", ".join(names.get(feed, feed) for feed in circle.others)
        raise ApiError(
            "refused",
            N_("People outside this circle can read it too, including {people}.", people=people),
            N_("To join all the same, add: --anyway"),
        )
    asked = await consents.accept(peer, invitation, circle.name, knows_others=request.anyway)
    return AcceptedCircle(circle.name, invitation.id, asked)


def _find_circle(peer: Peer, text: str) -> tuple[Invitation, InvitedCircle]:
    """Return the invitation whose id or circle's name begins with a text. Raises ApiError."""
    invitations = [each.invitation for each in consents.waits(peer)]
    invitations += peer.groups.invitations(with_declined=True)
    name = plain_name(text)
    if text.startswith("%"):
        name, invitations = "", [e for e in invitations if e.id.startswith(text.removesuffix("…"))]
    found = [
        (each, circle)
        for each, circle in zip(invitations, invited_circles(peer, invitations), strict=True)
        if text and circle and plain_name(circle.name).startswith(name)
    ]
    found = [pair for pair in found if not pair[0].is_declined] or found
    if not found:
        raise ApiError("not-found", N_("There is no open invitation to {id}.", id=text))
    if len(found) > 1:
        hint = N_("Choose one of: {choices}", choices=", ".join(e.id[:9] for e, _ in found))
        raise ApiError("usage", N_("Several circles have this name."), hint)
    return found[0]


async def _decline(peer: Peer, request: api.DeclineInvitation) -> api.GroupInvitation:
    invitation = await _find_invitation(peer, request.group)
    await peer.groups.decline(invitation.id)
    return replace(_invitation(invitation), declined=True)


async def _unsettled(peer: Peer, request: api.ListUnsettled) -> list[api.Unsettled]:
    group = await _group(peer, request.group)
    found = [] if group.info.is_left else await peer.groups.unsettled(group.info.id)
    # An installed app may give a plain text.
    return [
        api.Unsettled(str(each), to_json(each.to_json()) if isinstance(each, Phrase) else None)
        for each in found
    ]


async def _is_host(peer: Peer, request: api.IsGroupHost) -> bool:
    return await actions.is_host(peer, await _group(peer, request.group))


async def _leave(peer: Peer, request: api.LeaveGroup) -> GroupSummary:
    group = await _group(peer, request.group)
    await actions.leave(peer, group, is_forced=request.anyway)
    return await _summary_of(peer, group.info.id)


async def _write_anyway(peer: Peer, request: api.WriteAnyway) -> list[FeedId]:
    group = await _group(peer, request.group)
    return await peer.groups.keys.write_anyway(group.info.id)


async def _write(peer: Peer, request: WriteToGroup) -> PublishedPrivately:
    group = await _group(peer, request.group)
    prepared = await actions.prepare(peer, group, request)
    info = group.info
    reader_count = await asyncio.to_thread(lambda: count_readers(peer, info, circle_of(peer, info)))
    sent = await prepared.answer(peer, request)
    people = [feed for feed in (*sent.people, *info.former) if feed not in info.keyless]
    return replace(sent, people=people, may_have_more=info.may_have_more, reader_count=reader_count)


async def _group(peer: Peer, text: str) -> Group:
    """Return the one group with this id, root or name. Raises ApiError."""
    await actions.folded(peer)
    infos = await asyncio.to_thread(peer.groups.all)
    groups = await asyncio.to_thread(queries.groups_of, peer, infos)
    found = [each for each in groups if text in (each.info.id, each.info.root)]
    if not found and text:
        found = await asyncio.to_thread(_called, peer, groups, text)
    if len(found) > 1:
        raise ApiError(
            "usage",
            N_("Several groups are called {name}.", name=text),
            N_("Use the id of one: lichen group list"),
        )
    if not found:
        raise ApiError(
            "not-found",
            N_("You are in no group with the id or name {text}.", text=text),
            N_("Your groups: lichen group list"),
        )
    return found[0]


async def _find_invitation(peer: Peer, key: str) -> Invitation:
    """Return the invitation to the group with this id or root. Raises ApiError."""
    await actions.folded(peer)
    for each in await asyncio.to_thread(peer.groups.invitations, with_declined=True):
        if key in (each.id, each.root):
            return each
    raise ApiError("not-found", N_("There is no open invitation to {id}.", id=key))


def _check_people(people: Sequence[FeedId]) -> Sequence[FeedId]:
    if not all(map(is_feed_id, people)):
        raise ApiError("usage", N_("people is a list of the ids of feeds."))
    return people


def _present_name(peer: Peer, group: Group) -> str:
    """Return a group's name as pages show it: a circle's chat follows the circle's renaming."""
    circle = circle_of(peer, group.info)
    return name_of(circle) if circle else group.name


def _called(peer: Peer, groups: Sequence[Group], text: str) -> list[Group]:
    """Return the groups with a name. The chat of a renamed circle answers to both."""
    named = [(name, each) for each in groups for name in (each.name, _present_name(peer, each))]
    return [*{each.info.id: each for each in named_as(text, named)}.values()]


async def _summary_of(peer: Peer, group: str) -> GroupSummary:
    return await asyncio.to_thread(_summary, peer, Summary(await _group(peer, group)))


def _summary(peer: Peer, found: Summary) -> GroupSummary:
    info = found.group.info
    name = _present_name(peer, found.group)
    return GroupSummary(
        id=info.id,
        root=info.root,
        name=name,
        creator=info.creator,
        members=[*info.members],
        invited_by=info.invited_by,
        left=info.is_left,
        unread=found.unread,
        last=_message(found.last) if found.last else None,
        is_earlier=info.is_earlier,
        is_exposed=info.is_exposed,
        former=[feed for feed in info.former if feed not in info.keyless],
        may_have_more=info.may_have_more,
        earlier_name=found.group.name if found.group.name != name else "",
    )


def _message(post: PrivatePost) -> DecryptedPost:
    return post.as_result(post.shown_ms)


def _invitation(it: Invitation) -> api.GroupInvitation:
    return api.GroupInvitation(
        it.id,
        it.root,
        it.creator,
        it.invited_by,
        it.text,
        it.message,
        it.is_declined,
        it.is_request,
        it.is_exposed,
    )


_METHODS = method_table(
    _list,
    _invitations,
    _members,
    _threads,
    _messages,
    _create,
    _invite,
    _accept,
    _accept_circle,
    _decline,
    _unsettled,
    _is_host,
    _leave,
    _write_anyway,
    _write,
)
METHODS = after_catch_up(_METHODS)
