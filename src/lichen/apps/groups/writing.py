"""What the viewer does in groups: begin one, name it, invite, write. Never twice the same."""

import asyncio
from collections.abc import Collection

import msgspec

from lichen.apps.groups.content import encode_name
from lichen.apps.groups.measuring import check_content
from lichen.apps.groups.reading import Group, active_members, read_thread
from lichen.apps.groups.rules import branch_of_answer
from lichen.apps.groups.view import GroupsView
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.formats.publishable import group_of
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import PostContent, encode_post_content, parse_post_content
from lichen.node.attachments.attaching import file_mentions, share_files
from lichen.node.errors import ApiError
from lichen.node.groups import INVITED_MAX
from lichen.node.mentions import SeveralFit
from lichen.node.peer import Peer
from lichen.people.mentions import Choices, Resolved, linked_in, resolve, was_typed_as
from lichen.people.rules import NAME_CHARACTERS_MAX
from lichen.store.log import Stored
from lichen.text.lines import clean_line
from lichen.words import N_

SAID_LOOKED_AT_MAX = 100
"""Own messages among which one is looked for that was sent before."""


async def folded(peer: Peer) -> None:
    """Wait until groups and names hold what the log got last."""
    await peer.folded("contacts", "abouts")
    await peer.groups.folded()
    await peer.private.folded(GroupsView.name)


async def begin(
    peer: Peer, name: str, people: Collection[FeedId] = (), text: str = ""
) -> tuple[Group, ApiError | None]:
    """Begin a group with its name and invitation, or do nothing. Raises ApiError.

    If somebody cannot be invited, nobody is; the group is returned with that fault.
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
    """Tell all members a new name for their group. Raises ApiError."""
    called = check_name(name)
    return await peer.groups.publish(encode_name(group.info.root, called), group.info.id)


async def invite(peer: Peer, group: Group, people: Collection[FeedId], text: str = "") -> None:
    """Give people the key of a group. Raises ApiError; then nobody was invited."""
    if not people:
        raise ApiError("usage", N_("Choose at least one person to invite."))
    check_people(people)
    if (await asyncio.to_thread(active_members, peer, group)).intersection(people):
        raise ApiError("refused", N_("This person is in the group already."))
    await peer.groups.invite(group.info.id, people, invitation_text(group.name, text))


async def leave(peer: Peer, group: Group, *, is_forced: bool) -> None:
    """Leave a group for good. Raises ApiError: unless forced, also if something is not settled."""
    if group.info.is_left:
        return
    if not is_forced and (unsettled := await peer.groups.unsettled(group.info.id)):
        hint = N_("Settle this first. To leave all the same, add: --anyway")
        raise ApiError("refused", unsettled[0], hint)
    await peer.groups.leave(group.info.id)


def check_name(name: str) -> str:
    """Return a name fit for a line. Raises ApiError for none."""
    called = clean_line(name, NAME_CHARACTERS_MAX)
    if not called:
        raise ApiError("usage", N_("A group needs a name."), N_("You can change it later."))
    return called


def check_people(people: Collection[FeedId]) -> None:
    """Refuse more people than one invitation has room for. Raises ApiError."""
    if len(people) > INVITED_MAX:
        raise ApiError(
            "usage",
            N_("You can invite at most {most} people at once.", most=INVITED_MAX),
            N_("Invite the others afterwards."),
        )


def invitation_text(name: str, text: str) -> str:
    """Return what those who are invited read: they cannot see the group's name before they join."""
    # A program can bring half a surrogate pair, which no message can hold.
    words = text.strip().encode("utf-16", "surrogatepass").decode("utf-16", "replace")
    return "\n\n".join(filter(None, (name, words)))


class Letter(Hidden, frozen=True):
    """A message that can be sealed for a group. ``said``: the text with whom it names."""

    content: dict[str, JsonValue]
    said: Resolved


async def prepare(
    peer: Peer,
    group: Group,
    text: str,
    thread: MsgId | None = None,
    choices: Choices | None = None,
    *,
    is_as_written: bool = False,
    warning: str = "",
) -> Letter:
    """Return a message for a group, in a thread of it or as a new one. Raises ApiError.

    ``choices``: who is meant by the names in the text.
    """
    if not text.strip():
        raise ApiError("usage", N_("A message needs a text."))
    if group.info.is_left:
        raise ApiError("refused", N_("You have left this group, so you cannot write to it."))
    members = set(group.info.members) - {peer.id}
    named = (
        Resolved(text)
        if is_as_written
        else await asyncio.to_thread(resolve, peer, peer.id, text, choices, members)
    )
    files = await asyncio.to_thread(file_mentions, peer.blobs, named.text)
    said = PostContent(named.text, warning=warning, mentions=(*linked_in(named.text), *files))
    if thread is not None:
        await folded(peer)
        found = await asyncio.to_thread(read_thread, peer, group, thread)
        if not found.count:
            raise ApiError("not-found", N_("The message {id} is not in this group.", id=thread))
        branch = branch_of_answer(thread, [each.placed for each in found.messages])
        said = msgspec.structs.replace(said, root=thread, branch=branch)
    content = encode_post_content(said)
    check_content(peer, group, content)
    return Letter(content, named)


async def send(peer: Peer, group: Group, letter: Letter) -> Stored:
    """Seal a message and publish it; return it once it is durable.

    Only then do other peers hear of its files. Raises ApiError: also if a name fits several people.
    """
    if letter.said.open_names:
        hint = N_("Write whom you mean as a link: {link}", link="[@NAME](ID)")
        raise SeveralFit(letter.said.open_names, hint)
    stored = await peer.groups.publish(letter.content, group.info.id)
    share_files(peer.blobs, letter.said.text)
    return stored


def find_sent(
    peer: Peer, group: Group, thread: MsgId | None, text: str, since: int
) -> MsgId | None:
    """Return the own message with this text at this place that came after a number.

    A form whose answer got lost is sent again, also after the peer was started anew.
    """
    last = peer.log.received(peer.id)
    for sequence in range(last, max(since, last - SAID_LOOKED_AT_MAX), -1):
        stored = peer.log.at(peer.id, sequence)
        opened = None if stored is None else peer.private.get(stored.key)
        if opened is not None and group_of(opened.content) == group.info.id:
            said = parse_post_content(opened.content)
            if said and said.root == thread and was_typed_as(peer, peer.id, said.text, text):
                return opened.stored.key
    return None
