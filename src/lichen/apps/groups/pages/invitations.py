"""Invitations to groups: their rows on Home, Chats and Circles, their page, and the answer to one.

An invitation gives the key of a group. If it is for a private *circle* in that group, one press
accepts it and asks to join the circle. The circle's messages may not have arrived yet; the answer
is then saved (``consents.py``), and the invitation stays listed as *accepted* until the peer has
asked to join.

The owner agrees only to what was shown. The form sends back a fingerprint of the circle in
``seen``, and sends ``anyway`` if the page has warned that people outside the circle can read it.
"""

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
"""The most readers from outside a circle that the page is given."""


class Row(Hidden, frozen=True):
    """An invitation as pages show it. ``Hidden`` keeps its fields out of logs."""

    invitation: Invitation
    circle: InvitedCircle | None
    """None if it is for a plain group, or comes after the first ``PREVIEWS_MAX`` of its list."""
    is_accepted: bool = False
    """The owner has joined the group, but has not asked to join the circle yet."""
    is_waiting: bool = False
    """The peer will ask by itself once the circle has arrived.

    An accepted invitation without this flag needs the owner: the circle is full, or is not as it
    was shown.
    """

    @property
    def path(self) -> str:
        """The path of the invitation's page."""
        return f"{path_of(self.invitation.root)}/invitation"

    @property
    def fingerprint(self) -> str:
        """A text that changes with the name and the other readers of its circle."""
        return digest_of([self.circle.name, self.circle.others] if self.circle else [])

    @property
    def note(self) -> str:
        """The invitation's text. For a circle, the first line is its name, and is left out."""
        text = self.invitation.text
        return text.partition("\n")[2].strip() if self.circle else text

    @property
    def words(self) -> str:
        """The beginning of ``note``."""
        return chat_words(self.note)


def rows_of(peer: Peer, invitations: Sequence[Invitation]) -> list[Row]:
    """Return the rows of these invitations. Call it in a thread."""
    return [*map(Row, invitations, invited_circles(peer, invitations), strict=False)]


def _accepted_rows(peer: Peer) -> list[Row]:
    return [
        Row(wait.invitation, wait.circle, is_accepted=True, is_waiting=not wait.needs_owner)
        for wait in consents.waits(peer)
    ]


def _open_rows(peer: Peer) -> list[Row]:
    """Return the rows for the newest invitations of known people, then the accepted ones."""
    received = peer.groups.invitations(with_requests=False)
    return [*rows_of(peer, received[:PREVIEWS_MAX]), *_accepted_rows(peer)]


async def show_part(visit: Visit) -> Shown | None:
    """Return the section with known people's newest invitations and the awaited circles.

    Return None if there are none, or while many of the circles' messages are still arriving or
    being indexed.
    """
    await actions.folded(visit.peer)
    rows = await asyncio.to_thread(_open_rows, visit.peer)
    if not rows or visit.peer.circles.is_catching_up():
        return None
    data = {
        "rows": rows,
        "version": digest_of(rows),
        "faces": await visit.peer.faces(row.invitation.invited_by for row in rows),
    }
    return Shown("groups/invitations.html", data)


async def show(visit: Visit) -> Answer:
    """Show an invitation and who else reads its circle, or the wait for that circle."""
    row = await _row_at(visit)
    if row is None:
        return await _redirect_after_answer(visit)
    invitation = row.invitation
    others = row.circle.others[:OTHERS_NAMED_MAX] if row.circle else ()
    people = {invitation.invited_by, invitation.creator, *others}
    data = {
        "row": row,
        "invitation": invitation,
        "path": row.path,
        "others": others,
        "faces": await visit.peer.faces(
            # The pictures of strangers are neither shown nor fetched.
            people,
            unpictured=people - visit.peer.known(),
            is_private=True,
        ),
    }
    return Shown("groups/invitation.html", data)


async def answer(visit: Visit) -> Answer:
    """Decline an invitation, or accept it and join its circle if that is still as it was shown."""
    peer = visit.peer
    row = await _row_at(visit)
    act = visit.form.get("act")
    if row is None:  # answered already, as when the button is pressed twice
        return await _redirect_after_answer(visit)
    if act == "accept":
        # The circle has changed since the form was shown, so show it again and sign nothing.
        if visit.form.get("seen", row.fingerprint) != row.fingerprint:
            return Moved(row.path)
        return Moved(await _accept(peer, row, knows_others="anyway" in visit.form))
    if act == "decline":
        await consents.cancel(peer, row.invitation)
        # An accepted invitation cannot be declined. The owner only stops waiting, and stays in the
        # group.
        if not row.is_accepted:
            await peer.groups.decline(row.invitation.id)
    return Moved("/groups")


async def _accept(peer: Peer, row: Row, *, knows_others: bool) -> str:
    """Accept an invitation, and return the path to show next.

    That is the group's chat, the circle's page, or the invitation's page if that has to warn or
    wait.
    """
    if row.circle is None:
        await peer.groups.accept(row.invitation.id)
        return path_of(row.invitation.root)
    # The button in a list has no warning of other readers, so lead to the page that has.
    if row.circle.others and not knows_others:
        return row.path
    circle_id = await consents.accept(
        peer, row.invitation, row.circle.name, knows_others=knows_others
    )
    return circle_path(circle_id) if circle_id else row.path


async def _row_at(visit: Visit) -> Row | None:
    """Return the open, declined or accepted invitation to the group in the path, or None."""
    if invitation := await invitation_at(visit):
        return (await asyncio.to_thread(rows_of, visit.peer, [invitation]))[0]
    root = message_at(visit, "group")
    rows = await asyncio.to_thread(_accepted_rows, visit.peer)
    return next((row for row in rows if row.invitation.root == root), None)


async def _redirect_after_answer(visit: Visit) -> Moved:
    """Lead from an answered invitation to the circle that was joined last, or else to the chat."""
    peer = visit.peer
    root = message_at(visit, "group")
    group_ids = {info.id for info in await asyncio.to_thread(peer.groups.all) if info.root == root}
    joined = [
        circle
        for circle in await asyncio.to_thread(peer.circles.joined)
        if circle.group in group_ids
    ]
    return Moved(circle_path(joined[-1].id) if joined else path_of(root))


async def watch_waiting(visit: Visit) -> JsonValue:
    """Return a text while the circle of the group in the query ``of`` is waited for, else null.

    The invitation's open page repeats this query, and reloads when the text is gone.
    """
    await visit.peer.circles.folded()
    rows = await asyncio.to_thread(_accepted_rows, visit.peer)
    roots = {row.invitation.root for row in rows if row.is_waiting}
    return {"text": "waiting"} if message_in(visit.query.get("of", "")) in roots else None
