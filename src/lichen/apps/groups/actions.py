"""The owner's actions in groups: create, rename, invite, leave and write."""

import asyncio
from collections.abc import Collection

from lichen.appkit.hosts import is_host_in
from lichen.appkit.private_posts import Prepared, compose
from lichen.appkit.private_requests import PrivatePostRequest
from lichen.apps.groups.circles import circle_of
from lichen.apps.groups.content import encode_name
from lichen.apps.groups.queries import Group, active_members, causes_by_time, read_thread
from lichen.apps.groups.rules import branch_of_answer
from lichen.apps.groups.view import GroupsView
from lichen.feed.boxes.groups import INVITED_MAX
from lichen.feed.message import FeedId
from lichen.people.rules import NAME_CHARACTERS_MAX
from lichen.sdk import (
    ApiError,
    Circle,
    GroupInfo,
    Peer,
    Phrase,
    Stored,
    check_message_id,
    check_size,
)
from lichen.text.lines import clean_line
from lichen.words import N_


async def folded(peer: Peer) -> None:
    """Wait until the views of groups, circles and names have caught up with the log."""
    await peer.folded("contacts", "abouts")
    await peer.circles.folded()
    await peer.private.folded(GroupsView.name)


async def create(
    peer: Peer, name: str, people: Collection[FeedId] = (), text: str = ""
) -> tuple[Group, ApiError | None]:
    """Create a group with its name and first invitation, atomically. Raises ApiError.

    If somebody cannot be invited, nobody is, and the group is returned with that error.
    """
    check_people(people)
    called = check_name(name)
    reason = next(filter(None, map(peer.groups.why_not_invite_to_new, people)), None)
    info = await peer.groups.create(
        lambda root: encode_name(root, called),
        () if reason else people,
        invitation_text(called, text),
    )
    return Group(info, called), ApiError("refused", reason) if reason else None


async def rename(peer: Peer, group: Group, name: str) -> Stored:
    """Publish a new name for a group. Raises ApiError."""
    called = check_name(name)
    return await peer.groups.publish(encode_name(group.info.root, called), group.info.id)


async def invite(peer: Peer, group: Group, people: Collection[FeedId], text: str = "") -> None:
    """Give people the key of a group. Raises ApiError, and then nobody is invited."""
    if not people:
        raise ApiError("usage", N_("Choose at least one person to invite."))
    check_people(people)
    if (await asyncio.to_thread(active_members, peer, group)).intersection(people):
        raise ApiError("refused", N_("This person is in the group already."))
    await peer.groups.invite(group.info.id, people, invitation_text(group.name, text))


async def is_host(peer: Peer, group: Group) -> bool:
    """Return whether the owner hosts a member of one of a group's circles, or offers to."""
    await peer.circles.folded()
    circles = await asyncio.to_thread(peer.circles.in_group, group.info.id)
    return any(is_host_in(each, peer.id) for each in circles)


async def leave(peer: Peer, group: Group, *, is_forced: bool) -> None:
    """Leave a group permanently. Unless forced, raises ApiError if something is unsettled."""
    if group.info.is_left:
        return
    if not is_forced and (unsettled := await peer.groups.unsettled(group.info.id)):
        hint = N_("Settle this first. To leave all the same, add: --anyway")
        raise ApiError("refused", unsettled[0], hint)
    await peer.groups.leave(group.info.id)


def check_name(name: str) -> str:
    """Return the name as one line. Raises ApiError if it is empty."""
    called = clean_line(name, NAME_CHARACTERS_MAX)
    if not called:
        raise ApiError("usage", N_("A group needs a name."), N_("You can change it later."))
    return called


def check_people(people: Collection[FeedId]) -> None:
    """Raise ApiError for more people than fit into one invitation."""
    if len(people) > INVITED_MAX:
        raise ApiError(
            "usage",
            N_("You can invite at most {most} people at once.", most=INVITED_MAX),
            N_("Invite the others afterwards."),
        )


def invitation_text(name: str, text: str) -> str:
    """Return the text of an invitation, with the name that its readers cannot see yet."""
    # A local program can send a lone surrogate, which a message cannot contain.
    words = text.strip().encode("utf-16", "surrogatepass").decode("utf-16", "replace")
    return "\n\n".join(filter(None, (name, words)))


def why_closed(info: GroupInfo, circle: Circle | None) -> Phrase:
    """Return why the owner cannot write in a group that counts as left."""
    if circle is not None:
        return N_("You are no longer in this circle.")
    if info.is_earlier:
        return N_("Your old identity was in this group.")
    return N_("You are no longer in this group.")


async def prepare(peer: Peer, group: Group, request: PrivatePostRequest) -> Prepared:
    """Build a reply or the root of a new thread, and check its size. Raises ApiError."""
    thread = None if request.root is None else check_message_id(request.root)
    place = None
    if group.info.is_left:
        reason = why_closed(group.info, await asyncio.to_thread(circle_of, peer, group.info))
        hint = N_("To write here, ask a member to invite your new identity.")
        raise ApiError("refused", reason, hint if group.info.is_earlier else "")
    if thread is not None:
        await folded(peer)
        found = await asyncio.to_thread(read_thread, peer, group, thread)
        if not found.count:
            raise ApiError(
                "not-found", N_("The message {id} is not in this conversation.", id=thread)
            )
        place = thread, branch_of_answer(thread, causes_by_time(found.messages))
    members = [each for each in group.info.members if each != peer.id]
    prepared = await compose(peer, request, members, place, group.info.id)
    check_size(peer, {**prepared.content, "recps": [group.info.id]})
    return prepared
