"""The two screens of the welcome: a name, then a way into a circle.

Home sends a newcomer here until they have published or the note ``WELCOMED`` is set. A *note* is a
small value on this machine, and a *circle* is a set of people who decide together. Whatever else
there is to set up is offered later, by ``tips.py``.

An invite link that is opened before the first screen is held in the note ``HELD_LINK``, and shown
in place of the second. A script that asks for the page as JSON, its *twin*, neither stores nor uses
it.

A newcomer is *undecided* until they begin either in public or with a private circle. Their name is
not published before that, since it may be meant only for the circle. A peer is *guarded* while
publishing is blocked, as when the owner's feed is fetched back after a restore.
"""

from contextlib import suppress
from urllib.parse import urlencode

from msgspec.structs import replace

from lichen.appkit.forms import shown_form
from lichen.apps.social.api import Introduce, SetName
from lichen.apps.social.names import introduce, set_name
from lichen.apps.social.pages import drafts
from lichen.apps.social.pages.threads import WELCOMED
from lichen.apps.social.pages.tips import HELD_LINK
from lichen.features.invites.join import joined_in, outcome
from lichen.feed.canonical import JsonValue
from lichen.feed.pasted import PASTED_CHARACTERS_MAX
from lichen.sdk import ApiError, StoreError, network_of
from lichen.sdk.web import Answer, Moved, Visit, digest_of

NEAR_MAX = 3
"""The most connected people that are listed, the latest to connect."""


async def show_welcome(visit: Visit) -> Answer:
    """Show the screen that is due.

    A hosted person, whose peer runs on another's computer, has a name and a circle already.
    """
    peer = visit.peer
    if peer.host:
        return Moved("/circles")
    if not visit.is_twin and (link := visit.query.get("address")):
        peer.set_note(HELD_LINK, link[:PASTED_CHARACTERS_MAX])
        return Moved("/welcome")
    if peer.status().is_guarded:
        return await show_name(visit)
    await peer.folded()
    # ``faces`` includes the owner without being asked.
    has_name = (await peer.faces([]))[peer.id].name
    if (has_name or peer.log.received(peer.id)) and (to_link := _release_link(visit)):
        return to_link
    return await (show_join(visit) if has_name else show_name(visit))


async def show_name(visit: Visit, error: ApiError | None = None) -> Answer:
    """Ask for a name, unless the owner's messages are still on their way back.

    That is ``is_returning``. It is false for a *paused* peer, which is guarded because its data
    folder is a copy or its feed is forked. With ``is_unused``, the page also offers to restore an
    existing identity.
    """
    peer = visit.peer
    draft = drafts.find_draft(visit, peer.id)
    status = peer.status()
    typed = (visit.form or (draft.fields if draft else {})).get("name", "")
    data = {
        "typed_name": typed,
        "is_public": visit.has_public_network and not peer.public_network.is_undecided(),
        "is_returning": status.is_guarded and not status.is_paused and not typed,
        "is_unused": not status.is_guarded and not peer.log.received(peer.id),
    }
    return shown_form(visit, "social/welcome/name.html", data, error)


async def show_join(visit: Visit, address: str = "", error: ApiError | None = None) -> Answer:
    """Offer the invitations nearby, a link or a new circle, and show what came of a link.

    ``address`` is a link that was entered and has failed with ``error``.
    """
    peer = visit.peer
    joined = joined_in(visit.query, dict(peer.status().rooms))
    near = peer.neighbours()[-NEAR_MAX:]
    data = {
        "address": " ".join(address.split()),
        "joined": joined,
        "outcome": outcome,
        # Each connected person, and whether the owner follows them.
        "near": {feed: feed in network_of(peer, peer.id).follows for feed in near},
        "version": await _version(visit),
        "faces": await peer.faces([*near, joined.peer] if joined else near),
    }
    page = shown_form(visit, "social/welcome/join.html", data, error)
    return replace(page, template_only={"invitations": await peer.nearby_invitations()})


async def watch_welcome(visit: Visit) -> JsonValue:
    """Return a version that changes with the connected people and their names.

    The open page repeats this query, and reloads its list when the version changes.
    """
    return {"version": await _version(visit)}


async def _version(visit: Visit) -> str:
    near = visit.peer.neighbours()[-NEAR_MAX:]
    faces = await visit.peer.faces(near)
    return digest_of([(feed, faces[feed], visit.peer.relation(feed)) for feed in near])


async def save_own_name(visit: Visit) -> Answer:
    """Save the owner's name. It is published now only if they are in the public network already."""
    if visit.peer.host:
        return Moved("/circles")
    name = visit.form.get("name", "")
    own = visit.peer.id
    public_network = visit.peer.public_network
    # If the name is refused, the draft keeps it for the next visit.
    with suppress(StoreError):
        drafts.save(visit, own, {"name": name})
    async with visit.peer.lock(SetName.LOCK):
        if public_network.is_on() and not public_network.is_undecided():
            await set_name(visit.peer, SetName(own, name))
        else:
            await introduce(visit.peer, Introduce(name))
            # The owner's feed may still be empty, so Home would otherwise lead back here.
            visit.peer.set_note(WELCOMED, True)
    with suppress(StoreError):
        drafts.drop(visit, own)
    return Moved("/welcome")


async def leave_welcome(visit: Visit) -> Answer:
    """End the welcome, and lead to the held link or else to Home."""
    visit.peer.set_note(WELCOMED, True)
    return _release_link(visit) or Moved("/")


def _release_link(visit: Visit) -> Moved | None:
    """Forget the held link, and return a redirect to its page.

    None if there is no link, or it cannot be used now; it then stays held.
    """
    link = visit.peer.note(HELD_LINK)
    if not link or visit.is_twin or visit.peer.status().is_guarded:
        return None
    visit.peer.set_note(HELD_LINK, None)
    return Moved(f"/network/connect?{urlencode({'address': link})}")
