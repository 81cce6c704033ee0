"""The page Publishing: why publishing waits or is paused, and what of the own feed has come back.

Publishing while own messages are missing would split (fork) the feed for good. The page has three
cases:

- The *guard*: after an import or a restore, the key cannot publish until two peers have confirmed
  its newest message. Here the owner can reach them, and see what returns (``Comeback``).
- A *pause*: the data folder is a copy, or the feed has forked. Only the owner can end it.
- ``awaits_owner``: the guard has ended, but the peer publishes nothing by itself until the owner
  has published, or confirmed the newest message.

The owner overrides the guard or a pause by typing a sentence. This module only shows the state, and
enforces nothing. ``program/pages/status.py`` also serves the page as ``/publishing``, where paired
devices and scripts can read it, and handles its forms.
"""

import asyncio

import msgspec
from msgspec.structs import replace

from lichen.api.pause import SENTENCES
from lichen.features.recovery.api.comeback import IdentityStatus
from lichen.features.recovery.progress import newest_own, read_identity_status
from lichen.features.recovery.unheard import read_unheard, witnesses
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.interface.page import Answer, OwnVisit, Page, Shown, Watch, digest_of
from lichen.node.runtime.feature import used_features
from lichen.node.runtime.service import Service
from lichen.node.signing.status import guard_progress
from lichen.people.faces import Face
from lichen.people.network import FOLLOWS
from lichen.store.maintenance.report import RESTORED, RestoredMembers

PROGRESS = "/recovery/progress"


class Comeback(msgspec.Struct, frozen=True):
    """The progress of getting the own feed back, and the peers that were or could be asked."""

    returned: IdentityStatus
    """What has come back: counts, the newest own message, and what each peer has."""
    people: list[FeedId]
    """The peers that were asked for the own feed, and the other connected ones."""
    offered: dict[FeedId, str]
    """The addresses to offer for connecting: of peers on the local network, and joined pubs.

    A pub is a server that stores its members' feeds.
    """
    rooms: tuple[tuple[FeedId, str], ...]
    """The joined rooms, each with its name. A room is a server that connects its visitors."""
    is_hidden: bool
    """This peer does not announce itself on the local network, so the page may offer that.

    False with a proxy, with which the peer cannot announce itself.
    """
    faces: dict[FeedId, Face]
    """The name and picture of everybody in ``people``, ``offered`` and ``awaited``."""
    is_behind: bool
    """A peer reports own messages that are not here."""
    members: RestoredMembers | None
    """What a host's restore said about its hosted members; None if there was no such restore."""
    would_be_found: bool = False
    """The peer knows other computers of its private circles, but does not beep for them.

    A *beep* is a broadcast on the local network that only they recognise. The page offers to turn
    it on.
    """
    awaited: tuple[FeedId, ...] = ()
    """The circles' computers that the guard has not heard from, if they are not listed above."""
    has_asked_everybody: bool = False
    """The circles' computers and the followed people have all answered, and the guard stays.

    That is so in a circle of two, and on a host. The owner then has to decide.
    """


async def _read_comeback(visit: OwnVisit) -> Comeback:
    returned = await read_identity_status(visit.service, decrypts=True)
    status = visit.peer.status()
    people = [*dict.fromkeys([*returned.asked, *visit.peer.neighbours()])]
    offered = dict(status.nearby) | returned.pubs
    # In these modes the peer hears others on the local network, but does not announce itself.
    is_hidden = status.lan_mode in ("circles", "listen") and not status.has_proxy
    has_computers = bool(visit.service.circle_feeds.computers())
    unheard = returned.unheard if returned.is_guarded else None
    missing = [f for f in unheard.computers if f not in unheard.once_hosted] if unheard else []
    awaited = tuple(feed for feed in missing if feed not in people and feed not in offered)
    has_heard_circles = bool(has_computers and unheard and not unheard.is_alone and not missing)
    return Comeback(
        returned=returned,
        people=people,
        offered=offered,
        rooms=status.rooms,
        is_hidden=is_hidden,
        would_be_found=is_hidden and has_computers and not visit.service.lan.allows_beeps,
        faces=await visit.peer.faces([*people, *offered, *awaited]),
        is_behind=bool(visit.service.shell.core.own_feed.unmet),
        members=_restored_members(visit.service),
        awaited=awaited,
        has_asked_everybody=has_heard_circles and not await _may_be_confirmed(visit),
    )


async def _may_be_confirmed(visit: OwnVisit) -> bool:
    """Return whether the guard is getting on by itself, or friends outside circles could end it."""
    service = visit.service
    guard = service.shell.core.own_feed
    if guard.unmet or guard.opens_at is not None:
        return True
    relations = await asyncio.to_thread(visit.peer.relations)
    followed = {feed for feed, relation in relations.items() if relation == FOLLOWS}
    return bool(followed.difference(service.circle_feeds.needs.fellows, witnesses(service)))


def _restored_members(service: Service) -> RestoredMembers | None:
    """Return the report of a host's restore, without the lack of a site that has been set since."""
    # The restore has saved this as a setting, so that it outlasts the restart.
    members = msgspec.convert(service.store.local.setting(RESTORED), RestoredMembers | None)
    # A site that lacks only its certificate has had its address all along.
    if members is None or members.site_lacks == "certificate":
        return members
    sites = (feature.hosted_site for feature in used_features(service))
    has_address = any(site(service).origin for site in sites if site)
    return replace(members, site_lacks=None) if has_address else members


async def publishing_page(
    visit: OwnVisit, typed: str = "", *, is_script: bool, is_returning: bool = False
) -> Answer:
    """Show why publishing is blocked, and how to override it.

    ``typed`` is a confirmation that did not match the sentence. ``is_script`` says that a program
    asks, which gets nothing decrypted. ``is_returning`` shows the steps of coming back even without
    the guard. They count private data, so neither a paired device nor a script gets them.
    """
    service = visit.service
    translate = visit.words.translate
    pause = service.store.pause
    shell = service.shell
    may_show_steps = not (pause or visit.device or is_script)
    # Peers were asked for the own feed, and none of it came, so the key may be the wrong one. The
    # steps then stay, even without the guard.
    is_feed_unknown = shell.core.snapshot().asked_peers and not visit.peer.log.received(
        visit.peer.id
    )
    has_steps = may_show_steps and (is_returning or shell.is_guarded or is_feed_unknown)
    comeback = await _read_comeback(visit) if has_steps else None
    is_waiting = shell.is_guarded and not pause
    needs_decision = shell.is_guarded or shell.automatic.awaits_owner or pause is not None
    data = {
        "pause": pause and {"reason": pause.reason, "words": translate(pause.message)},
        "state": {"text": translate(guard_progress(service.context))} if is_waiting else None,
        # The sentence to type. It differs for the guard and for each reason of a pause.
        "override": translate(SENTENCES[pause.reason if pause else "guard"]),
        "typed": typed,
        "newest": None if is_script else newest_own(visit.peer, decrypts=True),
        # The computers that have not been heard from, and may have own messages that are missing
        # here.
        "unheard": await read_unheard(service) if needs_decision and not is_script else None,
        "comeback": comeback,
        # The open page compares this with ``watch_progress``, and refreshes if they differ.
        "version": digest_of(comeback),
        "faces": comeback.faces if comeback else {},
    }
    # ``typed`` is set only if the confirmation was wrong.
    return Shown("web/recovery/publishing.html", data, 400 if typed else 200)


async def show_progress(visit: OwnVisit) -> Answer:
    """Show the page with what has come back, even once publishing is allowed.

    This path has no JSON twin, so no script asks for it.
    """
    return await publishing_page(visit, is_script=False, is_returning=True)


async def watch_progress(visit: OwnVisit) -> JsonValue:
    """Return a version that changes with the page."""
    return {"version": digest_of(await _read_comeback(visit))}


PAGES = (Page(PROGRESS, show_progress),)
WATCHES = (Watch("web.comeback", watch_progress, is_polled=True),)
