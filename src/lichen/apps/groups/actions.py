"""The owner's actions in private groups: create, rename, invite, leave and write.

The API methods (``service.py``) and the pages share these functions, which check the input and
leave keys and encryption to ``peer.groups``. Inviting somebody sends them the group's key, which
cannot be taken back. So an invited person is listed as a member at once, whether or not they
accept.

A *circle* is a set of people who decide together. A private one lives in a group, and the group is
then shown as its chat; see ``circles.py``.
"""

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
    """Create a group with its name and first invitation, in one transaction.

    ``text`` is a note for the invited people. If one of them cannot be invited, the group is
    created without inviting anybody, and is returned with that refusal; otherwise the second result
    is None. Raises ApiError, and creates nothing, for an empty name or too many people.
    """
    check_people(people)
    clean_name = check_name(name)
    reason = next(filter(None, map(peer.groups.why_not_invite_to_new, people)), None)
    info = await peer.groups.create(
        # The naming message refers to the group's first message, whose id is not known yet.
        lambda root: encode_name(root, clean_name),
        () if reason else people,
        invitation_text(clean_name, text),
    )
    refusal = ApiError("refused", reason) if reason else None
    return Group(info, clean_name), refusal


async def rename(peer: Peer, group: Group, name: str) -> Stored:
    """Publish a new name for a group. Raises ApiError."""
    clean_name = check_name(name)
    return await peer.groups.publish(encode_name(group.info.root, clean_name), group.info.id)


async def invite(peer: Peer, group: Group, people: Collection[FeedId], text: str = "") -> None:
    """Give people the key of a group. Raises ApiError, and then nobody is invited."""
    if not people:
        raise ApiError("usage", N_("Choose at least one person to invite."))
    check_people(people)
    # A member who is not known to have joined may have declined, and can be invited again.
    if (await asyncio.to_thread(active_members, peer, group)).intersection(people):
        raise ApiError("refused", N_("This person is in the group already."))
    await peer.groups.invite(group.info.id, people, invitation_text(group.name, text))


async def is_host(peer: Peer, group: Group) -> bool:
    """Return whether the owner hosts a member of one of a group's circles, or offers to.

    A host's computer runs the peers of other members. The ``group leave`` command warns a host of
    what becomes of them.
    """
    await peer.circles.folded()
    circles = await asyncio.to_thread(peer.circles.in_group, group.info.id)
    return any(is_host_in(circle, peer.id) for circle in circles)


async def leave(peer: Peer, group: Group, *, is_forced: bool) -> None:
    """Leave a group permanently; do nothing if the owner has left it already.

    Unless ``is_forced``, raises ApiError if an app reports something unsettled there, such as a
    debt.
    """
    if group.info.is_left:
        return
    if not is_forced and (unsettled := await peer.groups.unsettled(group.info.id)):
        hint = N_("Settle this first. To leave all the same, add: --anyway")
        raise ApiError("refused", unsettled[0], hint)
    await peer.groups.leave(group.info.id)


def check_name(name: str) -> str:
    """Return the name as one line. Raises ApiError if it is empty."""
    clean_name = clean_line(name, NAME_CHARACTERS_MAX)
    if not clean_name:
        raise ApiError("usage", N_("A group needs a name."), N_("You can change it later."))
    return clean_name


def check_people(people: Collection[FeedId]) -> None:
    """Raise ApiError for more people than fit into one invitation."""
    if len(people) > INVITED_MAX:
        raise ApiError(
            "usage",
            N_("You can invite at most {most} people at once.", most=INVITED_MAX),
            N_("Invite the others afterwards."),
        )


def invitation_text(name: str, text: str) -> str:
    """Return the text of an invitation: the group's name, then the inviter's note.

    The name is included because it is in a message of the group, which the invited people may not
    have yet.
    """
    # A local program can send a lone surrogate, which a message cannot contain.
    note = text.strip().encode("utf-16", "surrogatepass").decode("utf-16", "replace")
    return "\n\n".join(filter(None, (name, note)))


def why_closed(info: GroupInfo, circle: Circle | None) -> Phrase:
    """Return why the owner cannot write in a group that counts as left.

    ``circle`` is the circle whose chat the group is, if any. Pages present such a group as the
    circle, so the sentence speaks of that. A group also counts as left if only an earlier identity
    of the owner was in it.
    """
    if circle is not None:
        return N_("You are no longer in this circle.")
    if info.is_earlier:
        return N_("Your old identity was in this group.")
    return N_("You are no longer in this group.")


async def prepare(peer: Peer, group: Group, request: PrivatePostRequest) -> Prepared:
    """Build a post for a group, and check its size. Nothing is published. Raises ApiError.

    The post replies in the thread of ``request.root``, or starts a thread if that is None.
    """
    thread_id = None if request.root is None else check_message_id(request.root)
    root_and_branch = None
    if group.info.is_left:
        reason = why_closed(group.info, await asyncio.to_thread(circle_of, peer, group.info))
        hint = N_("To write here, ask a member to invite your new identity.")
        raise ApiError("refused", reason, hint if group.info.is_earlier else "")
    if thread_id is not None:
        # The reply lists the thread's newest messages in ``branch``, so they must be indexed.
        await folded(peer)
        thread = await asyncio.to_thread(read_thread, peer, group, thread_id)
        if not thread.count:
            raise ApiError(
                "not-found", N_("The message {id} is not in this conversation.", id=thread_id)
            )
        root_and_branch = thread_id, branch_of_answer(thread_id, causes_by_time(thread.messages))
    members = [feed for feed in group.info.members if feed != peer.id]
    prepared = await compose(peer, request, members, root_and_branch, group.info.id)
    # The prepared content lacks ``recps``, which counts towards the size. A message that is too
    # long must be refused here, so that a dry run refuses it too.
    check_size(peer, {**prepared.content, "recps": [group.info.id]})
    return prepared
