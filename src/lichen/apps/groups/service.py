"""The API methods for private groups, which commands and local programs call.

``method_table`` finds each handler's method by the type of its request, and ``api.py`` describes
the requests. The handlers resolve the group that a request names, call ``actions.py`` or
``queries.py``, and convert the results.

A private *circle* lives in a group, and a group that was made for one goes by the circle's name.
``groups.accept`` joins only the group; ``groups.acceptCircle`` also asks to join the circle.
``actions.folded`` waits until the stored messages are indexed, so that an answer includes them.
"""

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
    return await asyncio.to_thread(
        lambda: [_summary_result(peer, summary) for summary in queries.summaries(peer)]
    )


async def _invitations(peer: Peer, request: api.ListInvitations) -> list[api.GroupInvitation]:
    await actions.folded(peer)
    invitations = await asyncio.to_thread(peer.groups.invitations, with_declined=request.declined)
    circles = await asyncio.to_thread(invited_circles, peer, invitations)
    return [
        replace(_invitation_result(invitation), circle_name=circle.name if circle else None)
        for invitation, circle in zip(invitations, circles, strict=True)
    ]


async def _members(peer: Peer, request: api.ListMembers) -> list[api.GroupMember]:
    group = await _find_group(peer, request.group)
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
    group = await _find_group(peer, request.group)
    before = None
    remaining = check_limit(request.limit, LIMIT_MAX)
    while remaining:
        page = await asyncio.to_thread(queries.read_threads, peer, group, before)
        for thread in page.threads[:remaining]:
            messages = await asyncio.to_thread(
                with_details, peer, [*map(_post_result, thread.messages)]
            )
            yield api.GroupThread(thread.key, thread.count, messages)
        before = page.older_before
        remaining = max(0, remaining - len(page.threads))
        if before is None:
            return


async def _messages(peer: Peer, request: api.ReadGroupThread) -> AsyncIterator[DecryptedPost]:
    group = await _find_group(peer, request.group)
    if request.root is None:
        raise ApiError("usage", N_("root is the id of the message that began the thread."))
    limit = check_limit(request.limit, LIMIT_MAX)
    root = check_message_id(request.root)
    thread = await asyncio.to_thread(queries.read_thread, peer, group, root, limit=limit)
    for post in await asyncio.to_thread(with_details, peer, [*map(_post_result, thread.messages)]):
        yield post


async def _create(peer: Peer, request: api.CreateGroup) -> GroupSummary:
    people = _check_people(request.people)
    group, error = await actions.create(peer, request.name, people, request.text)
    # The group exists although the call fails, so the hint says so.
    if error is not None:
        hint = N_("The group {name} was started, but nobody was invited.", name=group.name)
        raise ApiError(error.slug, error.message, hint)
    return await _summary_of(peer, group.info.id)


async def _invite(peer: Peer, request: api.InviteToGroup) -> list[api.GroupMember]:
    group = await _find_group(peer, request.group)
    await actions.invite(peer, group, _check_people(request.people), request.text)
    return await _members(peer, api.ListMembers(group.info.id))


async def _accept(peer: Peer, request: api.AcceptInvitation) -> GroupSummary:
    info = await peer.groups.accept((await _find_invitation(peer, request.group)).id)
    return await _summary_of(peer, info.id)


async def _accept_circle(peer: Peer, request: AcceptCircle) -> AcceptedCircle:
    await actions.folded(peer)
    invitation, circle = await asyncio.to_thread(_find_circle, peer, request.circle.strip())
    # Everybody with the group's key can read the circle, also those who got it for another reason.
    if circle.others and not request.anyway:
        names = await asyncio.to_thread(names_of, peer, peer.id, circle.others)
        people = ", ".join(names.get(feed, feed) for feed in circle.others)
        raise ApiError(
            "refused",
            N_("People outside this circle can read it too, including {people}.", people=people),
            N_("To join all the same, add: --anyway"),
        )
    asked_circle_id = await consents.accept(
        peer, invitation, circle.name, knows_others=request.anyway
    )
    return AcceptedCircle(circle.name, invitation.id, asked_circle_id)


def _find_circle(peer: Peer, text: str) -> tuple[Invitation, InvitedCircle]:
    """Return the invitation whose group's id or circle's name begins with a text.

    Accepted invitations that still wait for their circle count too, so that the owner can agree
    again if the circle has changed. Raises ApiError unless exactly one matches.
    """
    invitations = [wait.invitation for wait in consents.waits(peer)]
    invitations += peer.groups.invitations(with_declined=True)
    name = plain_name(text)
    if text.startswith("%"):  # an id, perhaps shortened as commands print it
        name = ""  # matches every name
        id_prefix = text.removesuffix("…")
        invitations = [
            invitation for invitation in invitations if invitation.id.startswith(id_prefix)
        ]
    # An empty text would begin every name, so it matches nothing.
    matches = [
        (invitation, circle)
        for invitation, circle in zip(invitations, invited_circles(peer, invitations), strict=True)
        if text and circle and plain_name(circle.name).startswith(name)
    ]
    # Declined invitations count only if no other one matches.
    matches = [pair for pair in matches if not pair[0].is_declined] or matches
    if not matches:
        raise ApiError("not-found", N_("There is no open invitation to {id}.", id=text))
    if len(matches) > 1:
        hint = N_(
            "Choose one of: {choices}",
            choices=", ".join(invitation.id[:9] for invitation, _ in matches),
        )
        raise ApiError("usage", N_("Several circles have this name."), hint)
    return matches[0]


async def _decline(peer: Peer, request: api.DeclineInvitation) -> api.GroupInvitation:
    invitation = await _find_invitation(peer, request.group)
    await peer.groups.decline(invitation.id)
    return replace(_invitation_result(invitation), declined=True)


async def _unsettled(peer: Peer, request: api.ListUnsettled) -> list[api.Unsettled]:
    group = await _find_group(peer, request.group)
    matters = [] if group.info.is_left else await peer.groups.unsettled(group.info.id)
    # An installed app may give a plain text.
    return [
        api.Unsettled(
            str(matter), to_json(matter.to_json()) if isinstance(matter, Phrase) else None
        )
        for matter in matters
    ]


async def _is_host(peer: Peer, request: api.IsGroupHost) -> bool:
    return await actions.is_host(peer, await _find_group(peer, request.group))


async def _leave(peer: Peer, request: api.LeaveGroup) -> GroupSummary:
    group = await _find_group(peer, request.group)
    await actions.leave(peer, group, is_forced=request.anyway)
    return await _summary_of(peer, group.info.id)


async def _write_anyway(peer: Peer, request: api.WriteAnyway) -> list[FeedId]:
    group = await _find_group(peer, request.group)
    return await peer.groups.keys.write_anyway(group.info.id)


async def _write(peer: Peer, request: WriteToGroup) -> PublishedPrivately:
    group = await _find_group(peer, request.group)
    prepared = await actions.prepare(peer, group, request)
    info = group.info
    reader_count = await asyncio.to_thread(lambda: count_readers(peer, info, circle_of(peer, info)))
    sent = await prepared.answer(peer, request)
    # The result lists who can read: former members keep the key, unless it has been changed since.
    people = [feed for feed in (*sent.people, *info.former) if feed not in info.keyless]
    return replace(sent, people=people, may_have_more=info.may_have_more, reader_count=reader_count)


async def _find_group(peer: Peer, text: str) -> Group:
    """Return the one group with this id, root or name. Raises ApiError."""
    await actions.folded(peer)
    infos = await asyncio.to_thread(peer.groups.all)
    groups = await asyncio.to_thread(queries.groups_of, peer, infos)
    matches = [group for group in groups if text in (group.info.id, group.info.root)]
    if not matches and text:
        matches = await asyncio.to_thread(_groups_called, peer, groups, text)
    if len(matches) > 1:
        raise ApiError(
            "usage",
            N_("Several groups are called {name}.", name=text),
            N_("Use the id of one: lichen group list"),
        )
    if not matches:
        raise ApiError(
            "not-found",
            N_("You are in no group with the id or name {text}.", text=text),
            N_("Your groups: lichen group list"),
        )
    return matches[0]


async def _find_invitation(peer: Peer, key: str) -> Invitation:
    """Return the invitation to the group with this id or root. Raises ApiError."""
    await actions.folded(peer)
    for invitation in await asyncio.to_thread(peer.groups.invitations, with_declined=True):
        if key in (invitation.id, invitation.root):
            return invitation
    raise ApiError("not-found", N_("There is no open invitation to {id}.", id=key))


def _check_people(people: Sequence[FeedId]) -> Sequence[FeedId]:
    if not all(map(is_feed_id, people)):
        raise ApiError("usage", N_("people is a list of the ids of feeds."))
    return people


def _present_name(peer: Peer, group: Group) -> str:
    """Return a group's name as pages show it: a circle's chat has the circle's current name."""
    circle = circle_of(peer, group.info)
    return name_of(circle) if circle else group.name


def _groups_called(peer: Peer, groups: Sequence[Group], text: str) -> list[Group]:
    """Return the groups with a name. A circle's chat matches its own name and the circle's."""
    named = [(name, group) for group in groups for name in (group.name, _present_name(peer, group))]
    return [*{group.info.id: group for group in named_as(text, named)}.values()]


async def _summary_of(peer: Peer, group_id: str) -> GroupSummary:
    """Return the result of a method that changed a group.

    It has no unread count or last message.
    """
    return await asyncio.to_thread(
        _summary_result, peer, Summary(await _find_group(peer, group_id))
    )


def _summary_result(peer: Peer, summary: Summary) -> GroupSummary:
    info = summary.group.info
    name = _present_name(peer, summary.group)
    return GroupSummary(
        id=info.id,
        root=info.root,
        name=name,
        creator=info.creator,
        members=[*info.members],
        invited_by=info.invited_by,
        left=info.is_left,
        unread=summary.unread,
        last=_post_result(summary.last) if summary.last else None,
        is_earlier=info.is_earlier,
        is_exposed=info.is_exposed,
        former=[feed for feed in info.former if feed not in info.keyless],
        may_have_more=info.may_have_more,
        earlier_name=summary.group.name if summary.group.name != name else "",
    )


def _post_result(post: PrivatePost) -> DecryptedPost:
    return post.as_result(post.shown_ms)


def _invitation_result(invitation: Invitation) -> api.GroupInvitation:
    return api.GroupInvitation(
        id=invitation.id,
        root=invitation.root,
        creator=invitation.creator,
        invited_by=invitation.invited_by,
        text=invitation.text,
        message=invitation.message,
        declined=invitation.is_declined,
        is_request=invitation.is_request,
        is_exposed=invitation.is_exposed,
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
# The methods wait while many of the circles' messages are still arriving or being indexed. With
# only a part of them, counts would be too low, and a message could be encrypted with an old key.
METHODS = after_catch_up(_METHODS)
