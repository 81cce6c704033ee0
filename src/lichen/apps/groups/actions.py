"""The owner's actions in groups: create, rename, invite, leave and write."""

import asyncio
from collections.abc import Collection

import msgspec

from lichen.apps.groups.content import encode_name
from lichen.apps.groups.queries import Group, active_members, read_thread
from lichen.apps.groups.rules import branch_of_answer
from lichen.apps.groups.view import GroupsView
from lichen.feed.boxes.curves import KEY_BYTES
from lichen.feed.boxes.envelope import box2
from lichen.feed.boxes.groups import Group as KeyedGroup
from lichen.feed.boxes.groups import Tips, encode_for_group
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed
from lichen.feed.canonical import JsonValue
from lichen.feed.formats.publishable import check_publishable, group_of
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import PostContent, encode_post_content, parse_post_content
from lichen.node.private.groups import INVITED_MAX
from lichen.people.mentions import Choices, Resolved, linked_in, resolve, was_typed_as
from lichen.people.rules import NAME_CHARACTERS_MAX
from lichen.sdk import AmbiguousNamesError, ApiError, Peer, Stored, file_mentions, share_files
from lichen.sdk.size_limits import check_encrypted_size
from lichen.text.lines import clean_line
from lichen.words import N_

NO_KEY = bytes(KEY_BYTES)
"""A dummy key for measuring the size of a box. Such a box never leaves this module."""
NO_ENTROPY = bytes([1]) * KEY_BYTES
DUPLICATE_SEARCH_MAX = 100
"""How many of the owner's newest messages are searched for one that was already sent."""


async def folded(peer: Peer) -> None:
    """Wait until the views of groups and names have caught up with the log."""
    await peer.folded("contacts", "abouts")
    await peer.groups.folded()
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


class Prepared(Hidden, frozen=True):
    """A checked message that is ready to encrypt. ``said`` has its resolved mentions."""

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
) -> Prepared:
    """Build a reply in ``thread``, or the root of a new thread. Raises ApiError.

    ``choices`` says who is meant by the names in the text.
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
    return Prepared(content, named)


async def send(peer: Peer, group: Group, prepared: Prepared) -> Stored:
    """Encrypt and publish a message, and return it once it is durable.

    Only then are its files shared. Raises ApiError, also if a name matches several people.
    """
    if prepared.said.open_names:
        hint = N_("Write whom you mean as a link: {link}", link="[@NAME](ID)")
        raise AmbiguousNamesError(prepared.said.open_names, hint)
    stored = await peer.groups.publish(prepared.content, group.info.id)
    share_files(peer.blobs, prepared.said.text)
    return stored


def find_sent(
    peer: Peer, group: Group, thread: MsgId | None, text: str, since: int
) -> MsgId | None:
    """Return the owner's message with this text in this thread after sequence ``since``.

    This detects a form that is submitted again after a lost response, even across a restart.
    """
    last = peer.log.received(peer.id)
    for sequence in range(last, max(since, last - DUPLICATE_SEARCH_MAX), -1):
        stored = peer.log.at(peer.id, sequence)
        opened = None if stored is None else peer.private.get(stored.key)
        if opened is not None and group_of(opened.content) == group.info.id:
            said = parse_post_content(opened.content)
            if said and said.root == thread and was_typed_as(peer, peer.id, said.text, text):
                return opened.stored.key
    return None


def check_content(peer: Peer, group: Group, content: dict[str, JsonValue]) -> None:
    """Raise ApiError if the content could not be published in the group, e.g. for its size."""

    def seal() -> bytes:
        check_publishable({**content, "recps": [group.info.id]}, peer.id)
        keyed = KeyedGroup(group.info.id, NO_KEY, group.info.root)
        plain = encode_for_group(content, keyed, Tips(()))
        box = box2(plain, peer.id, None, [keyed.recipient], message_key=NO_ENTROPY)
        return encode_boxed(Boxed(BoxKind.BOX2, box))

    check_encrypted_size(peer, seal)
