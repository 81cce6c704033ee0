"""The notices of the peer itself: its disk, its right to sign, and its background work.

A *notice* is something that the owner should attend to. ``sources.py`` gathers these with those of
features and apps, and ``rules.py`` decides by their urgency which one interrupts a page. Of equally
urgent ones, the first wins, so the order here matters.

Two different messages at one position *fork* the owner's feed for good. So the ``gate`` refuses to
sign while the key may have signed elsewhere, and gives a ``Reason``. Two have notices here:

    PAUSED    the data folder is a copy, or the feed has forked; the owner must choose
    GUARDED   own messages may be missing; two peers or the owner must confirm the newest

*Duties* are messages that the peer publishes by itself, such as the close of a question. They also
wait after the guard has ended, until the owner has published or confirmed. A button with
``is_everyday`` leads to a page that paired devices may open.
"""

import asyncio
from collections.abc import Iterator
from contextlib import suppress

from lichen.node.interface.notices import Button, Notice, Urgency
from lichen.node.interface.page import OwnVisit
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.apps import due_duties
from lichen.node.runtime.loops import failing_words
from lichen.node.runtime.service import Service
from lichen.node.signing.rules import OF_MEMBER, Reason
from lichen.node.signing.status import awaits_confirmation, guard_progress
from lichen.people.network import network_of
from lichen.store.errors import StoreError
from lichen.web.old_keys import describe_old_readers
from lichen.words import N_, Phrase, phrase_of

PUBLISHING = "/publishing"
_ABOUT_PUBLISHING = Button(N_("What to do"), PUBLISHING, is_everyday=True)
_TO_STATUS = Button(N_("What to do"), "/status")


def urgent_notices(visit: OwnVisit) -> Iterator[Notice]:
    """Yield the notices that every page has, since the owner can write on any of them."""
    service = visit.service
    if service.gate.reason() is Reason.PAUSED and (pause := service.store.pause):
        yield Notice("pause", Urgency.STOPS_SENDING, pause.message, button=_ABOUT_PUBLISHING)
    # Another SSB app has used this identity, and would fork the feed if it were used again. The
    # warning ends with the first message that is published here.
    if warning := service.predecessors.fork_warning():
        yield Notice("fork-warning", Urgency.LOSES_DATA, N_("Use only Lichen from now on"), warning)


async def home_notices(visit: OwnVisit) -> list[Notice]:
    """Return the notices that only Home, the first page, has."""
    service = visit.service
    notices = [*_about_disk(visit), *_about_guard(service)]
    notices += await _about_duties(visit)
    notices += _about_background_work(visit)
    # With the public network on, the circles' own pages warn of old keys. With it off, a circle's
    # page counts as Home.
    if not visit.has_public_network:
        with suppress(StoreError):
            notices += await asyncio.to_thread(lambda: [*_about_old_keys(visit)])
    # The peer has given up waiting for messages that other peers say they have.
    if service.context.catch_up.is_interrupted():
        title = N_("Some messages of your circles have not arrived yet.")
        text = N_("Questions may be missing, and counts may be too low.")
        notices.append(Notice("missing-messages", Urgency.CANNOT_WAIT, title, text, icon="clock"))
    return notices


def _about_disk(visit: OwnVisit) -> Iterator[Notice]:
    """Yield notices of failing writes, of damage, and of a data folder that is shared."""
    store = visit.service.store
    if store.trouble is not None:
        title = N_("Cannot write to disk: {reason}", reason=phrase_of(store.trouble.reason))
        is_behind = store.views.behind(*store.main_views()) is not None
        text = N_("Some new messages are not shown here yet.") if is_behind else ""
        yield Notice("disk", Urgency.STOPS_SENDING, title, text, _TO_STATUS)
    if store.health.damage:
        yield Notice("damage", Urgency.LOSES_DATA, N_("Data on disk is damaged"), button=_TO_STATUS)
    # The folder is on a network drive, or a service copies it to other computers.
    if not visit.device and (sharing := visit.service.sharing_warning):
        warning, remedy = sharing
        yield Notice("sharing-warning", Urgency.LOSES_DATA, warning, remedy)


def _about_guard(service: Service) -> Iterator[Notice]:
    if service.gate.reason() is Reason.GUARDED:
        title = N_("Publishing is paused")
        text = guard_progress(service.context)
        yield Notice("guard", Urgency.STOPS_SENDING, title, text, _ABOUT_PUBLISHING, icon="key")


async def _about_duties(visit: OwnVisit) -> list[Notice]:
    """Return one notice that lists the duties that wait; an empty list if none does."""
    service = visit.service
    reason = service.gate.reason_for_duties()
    if reason is None:
        return []  # duties are signed at once
    # Hosting has its own notices for a hosted member who may not sign, and for a host who must
    # first say whether it was set up elsewhere, or its backup lacks a removal.
    if reason in OF_MEMBER or service.gate.facts().awaits_answer:
        return []
    links = []
    for duty in await due_duties(service):
        label = Phrase("{what} · {title}", {"what": duty.sentence, "title": duty.title})
        links.append(Button(label if duty.title else duty.sentence, duty.path))
    if not links:
        return []
    confirm = Button(N_("Check and confirm"), PUBLISHING, is_everyday=True)
    notice = Notice(
        "duties",
        Urgency.STOPS_SENDING,
        N_("Lichen sends nothing by itself until you have written or confirmed"),
        # Confirming helps only if nothing else stops the duties.
        button=confirm if awaits_confirmation(service.context) else None,
        icon="clock",
        details=tuple(links),
    )
    return [notice]


def _about_background_work(visit: OwnVisit) -> Iterator[Notice]:
    """Yield one notice that names all background tasks that are failing."""
    problems = visit.service.context.loops.problems()
    if titles := sorted({visit.words.translate(loop.title) for loop in problems}):
        # So grave because background work admits people, closes questions and sends what waits.
        title = failing_words(", ".join(titles))
        yield Notice("failing-work", Urgency.STOPS_SENDING, title, button=_TO_STATUS)


def _about_old_keys(visit: OwnVisit) -> Iterator[Notice]:
    """Yield a notice for each former key of a person that can still read a private circle.

    Somebody who has *moved* uses a new key, but whoever has the old one can read until it is
    removed for good. This reads the database, so call it in a thread.
    """
    peer = visit.peer
    if not network_of(peer, peer.id).successors:
        return  # the owner has accepted nobody's move
    groups = [circle.group for circle in peer.circles.current()]
    for reader in describe_old_readers(peer, groups):
        text = N_(
            "{name} has moved to a new identity. Whoever has the old key can read your circle.",
            name=visit.words.isolate(reader.name),
        )
        removal = None
        if reader.circles:  # those from which the owner could remove the key
            circle_path = f"/circles/{segment_of(reader.circles[0].id)}"
            path = f"{circle_path}/members/{segment_of(reader.old)}/removal"
            removal = Button(N_("Remove for good"), path, is_everyday=True)
        name = f"old-key-{segment_of(reader.old)}"
        title = N_("An old key can still read")
        yield Notice(name, Urgency.EXPOSES, title, text, removal, icon="key")
