"""Invitations: their rows on Home, Chats and Circles, their page, and the answer to one."""

import asyncio
from collections.abc import Sequence

from lichen.apps.groups import actions, consents
from lichen.apps.groups.circles import circle_path
from lichen.apps.groups.invitations import PREVIEWS_MAX, InvitedCircle, invited_circles
from lichen.apps.groups.pages.paths import invitation_at, path_of
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import Invitation, JsonValue, Peer
from lichen.sdk.web import Answer, Moved, Shown, Visit, digest_of, message_at, message_in
from lichen.text.chat import chat_words

OTHERS_NAMED_MAX = 200


class Row(Hidden, frozen=True):
    """An invitation with its circle. ``is_waiting``: the peer joins that once it has arrived."""

    invitation: Invitation
    circle: InvitedCircle | None
    is_accepted: bool = False
    is_waiting: bool = False

    @property
    def path(self) -> str:
        """The path of its page."""
        return f"{path_of(self.invitation.root)}/invitation"

    @property
    def fingerprint(self) -> str:
        """A text that changes with the name and the other readers of its circle."""
        return digest_of([self.circle.name, self.circle.others] if self.circle else [])

    @property
    def note(self) -> str:
        """Its text, without the name of a circle."""
        text = self.invitation.text
        return text.partition("\n")[2].strip() if self.circle else text

    @property
    def words(self) -> str:
        """The beginning of ``note``."""
        return chat_words(self.note)


def rows_of(peer: Peer, invitations: Sequence[Invitation]) -> list[Row]:
    """Return the rows of these invitations. Call it in a thread."""
    return [*map(Row, invitations, invited_circles(peer, invitations), strict=False)]


def _accepted(peer: Peer) -> list[Row]:
    return [
        Row(each.invitation, each.circle, is_accepted=True, is_waiting=not each.needs_owner)
        for each in consents.waits(peer)
    ]


def _open_rows(peer: Peer) -> list[Row]:
    received = peer.groups.invitations(with_requests=False)
    return [*rows_of(peer, received[:PREVIEWS_MAX]), *_accepted(peer)]


async def show_part(visit: Visit) -> Shown | None:
    """Return the newest invitations of known people, and the circles that are waited for."""
    await actions.folded(visit.peer)
    rows = await asyncio.to_thread(_open_rows, visit.peer)
    if not rows or visit.peer.circles.is_catching_up():
        return None
    data = {
        "rows": rows,
        "version": digest_of(rows),
        "faces": await visit.peer.faces(each.invitation.invited_by for each in rows),
    }
    return Shown("groups/invitations.html", data)


async def show(visit: Visit) -> Answer:
    """Show an invitation and who else reads its circle, or the wait for that circle."""
    row = await _row_at(visit)
    if row is None:
        return await _onward(visit)
    invitation = row.invitation
    others = row.circle.others[:OTHERS_NAMED_MAX] if row.circle else ()
    people = {invitation.invited_by, invitation.creator, *others}
    data = {
        "row": row,
        "invitation": invitation,
        "path": row.path,
        "others": others,
        "faces": await visit.peer.faces(
            people, unpictured=people - visit.peer.known(), is_private=True
        ),
    }
    return Shown("groups/invitation.html", data)


async def answer(visit: Visit) -> Answer:
    """Decline an invitation, or accept it and join its circle if that is still as it was shown."""
    peer, row, act = visit.peer, await _row_at(visit), visit.form.get("act")
    if row is None:
        return await _onward(visit)
    if act == "accept":
        if visit.form.get("seen", row.fingerprint) != row.fingerprint:
            return Moved(row.path)
        return Moved(await _accept(peer, row, knows_others="anyway" in visit.form))
    if act == "decline":
        await consents.cancel(peer, row.invitation)
        if not row.is_accepted:
            await peer.groups.decline(row.invitation.id)
    return Moved("/groups")


async def _accept(peer: Peer, row: Row, *, knows_others: bool) -> str:
    if row.circle is None:
        await peer.groups.accept(row.invitation.id)
        return path_of(row.invitation.root)
    if row.circle.others and not knows_others:
        return row.path
    circle = await consents.accept(peer, row.invitation, row.circle.name, knows_others=knows_others)
    return circle_path(circle) if circle else row.path


async def _row_at(visit: Visit) -> Row | None:
    if invitation := await invitation_at(visit):
        return (await asyncio.to_thread(rows_of, visit.peer, [invitation]))[0]
    root, rows = message_at(visit, "group"), await asyncio.to_thread(_accepted, visit.peer)
    return next((each for each in rows if each.invitation.root == root), None)


async def _onward(visit: Visit) -> Moved:
    """Lead from an answered invitation to the circle that was joined last, or else to the chat."""
    peer = visit.peer
    root = message_at(visit, "group")
    groups = {each.id for each in await asyncio.to_thread(peer.groups.all) if each.root == root}
    joined = [each for each in await asyncio.to_thread(peer.circles.joined) if each.group in groups]
    return Moved(circle_path(joined[-1].id) if joined else path_of(root))


async def watch_waiting(visit: Visit) -> JsonValue:
    """Return a text while the circle of the group in ``of`` is waited for, and else null."""
    await visit.peer.circles.folded()
    rows = await asyncio.to_thread(_accepted, visit.peer)
    roots = {each.invitation.root for each in rows if each.is_waiting}
    return {"text": "waiting"} if message_in(visit.query.get("of", "")) in roots else None
