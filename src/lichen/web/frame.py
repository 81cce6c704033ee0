"""Build the visit for a request, and the frame around its page: language, theme, status.

A *visit* is a request as the function of a page gets it. The *frame* is what the layout needs
besides the page's own data: the menu, notices, the connection status, and the *face* (name and
picture) of the *owner*, whose key the peer holds. ``application.py`` asks for both.

Language and appearance are settings of this machine. If unset, the browser's preference applies.

The ``watch_`` functions are the queries with which an open page keeps its frame current;
``live.py`` runs them again after changes. *Folding* means indexing messages into *views*, which are
database tables. A *device* is a browser that is not on the peer's computer, such as a phone's.
"""

import time
from collections.abc import Mapping
from functools import partial

import msgspec
from starlette.requests import Request

from lichen.feed.canonical import JsonValue
from lichen.node.interface.page import OwnVisit, Shown, Upload, Watch, everyday
from lichen.node.runtime.declared_settings import LANGUAGE
from lichen.node.runtime.progress import Backlog
from lichen.node.runtime.service import Service
from lichen.node.signing.rules import Reason
from lichen.node.signing.status import awaits_confirmation, guard_progress
from lichen.people.faces import NOBODY, Face, faces
from lichen.store.errors import StoreError
from lichen.store.log import Stored
from lichen.web import appearance, limits
from lichen.web.access import feed_url
from lichen.web.catch_up import watch_catch_up
from lichen.web.delivery import DeliveryTexts, broadcast_of, watch_route
from lichen.web.files import PageFiles
from lichen.web.navigation import Places
from lichen.web.notices.rules import Arrangement
from lichen.web.notices.sources import arrange
from lichen.web.old_keys import describe_old_readers
from lichen.web.rendering import Frame
from lichen.words import Words, phrase_of, words_for_browser

DEMO_SETTING = "demo"
"""Set in the data folders that ``lichen demo`` makes."""


class FrameBuilder:
    """Builds visits and frames from the peer's settings and state."""

    __slots__ = ("_files", "_places", "_service")

    def __init__(self, service: Service, places: Places) -> None:
        self._service = service
        self._files = PageFiles(service)
        self._places = places

    def visit(
        self,
        request: Request,
        form: Mapping[str, str] | None = None,
        uploads: Mapping[str, Upload] | None = None,
        *,
        origin: str = "",
    ) -> OwnVisit:
        """Return a request as pages see it. ``origin`` replaces the one that the request names."""
        origin = origin or f"http://{request.headers.get('host', '')}"  # the guard has checked it
        return OwnVisit(
            peer=self._service.peer_for(""),
            service=self._service,
            words=self._words(request.headers.get("accept-language", "")).for_pages(),
            now=time.time(),
            path={key: str(value) for key, value in request.path_params.items()},
            query=dict(request.query_params),
            form=form or {},
            uploads=uploads or {},
            origin=origin,
            feed_url=partial(feed_url, self._service.store.local, origin),
        )

    async def frame(
        self, visit: OwnVisit, path: str, page_faces: object = None, *, is_part: bool = False
    ) -> Frame:
        """Return the frame of the page at a path.

        An empty path is for a client that may not be signed in, and gives no menu and no notices.
        ``page_faces`` is the page's variable ``faces``, if it has one, which may spare looking up
        the owner's face.

        ``is_part`` is for a piece of a page, which has no counters in the menu and no notices.
        Neither has a page that a device keeps for when it is offline (``is_kept``), or each message
        would change it.
        """
        is_unconfirmed = awaits_confirmation(self._service.context)
        state: dict[str, JsonValue] = {
            "is_demo": bool(self._service.store.local.setting(DEMO_SETTING)),
            # Nothing is signed, because the data folder is a copy or the own feed has forked.
            "is_paused": bool(path) and self._service.gate.reason() is Reason.PAUSED,
            # The peer publishes nothing by itself until the owner confirms their newest message.
            "is_unconfirmed": is_unconfirmed,
            # A host has to say whether it was set up elsewhere, or its backup lacks a removal.
            "is_held": self._service.gate.facts().question is not None and not is_unconfirmed,
            # Messages of the owner's circles have stopped arriving, so counts may be too low.
            "lacks_messages": self._service.context.catch_up.is_interrupted(),
            "is_kept": visit.is_kept,
        }
        if path and visit.device and not is_part:
            state["device_id"] = visit.device_id
            # The browser encrypts its unsent texts with this key, so the key must not be in a
            # stored page. A device stores only kept pages, and the offline page, which is a part.
            if not visit.is_kept:
                state["browser_key"] = visit.peer.private.drafts.browser_key().hex()
        is_current = not (is_part or visit.is_kept)
        state["call_sign_warning"] = call_sign_warning(self._service, visit.words)
        # The setting "Public network" is off, so pages hide what is public.
        state["is_private"] = not visit.has_public_network
        own_face = self._own_face(page_faces)
        state["lacks_public_name"] = not state["is_private"] and self._is_unnamed(own_face)
        delivery = DeliveryTexts(visit)
        receiving = self._service.catching_up()
        return Frame(
            words=visit.words,
            own=self._service.keyring.id,
            own_face=own_face,
            path=path,
            places=await self._places.tabs(visit, path, counts=is_current) if path else (),
            now=visit.now,
            theme=appearance.THEME.read(self._service.store.local),
            contrast=appearance.CONTRAST.read(self._service.store.local),
            text_size=appearance.TEXT_SIZE.read(self._service.store.local),
            state=connection_state(self._service, visit.words) | state,
            message_parts=partial(message_parts, self._service),
            find_message=self._service.store.log.get,
            is_checked=self._service.store.log.is_checked,
            copies=delivery.copies,
            delivery=delivery.state,
            route_warning=delivery.route_warning,
            folding=partial(folding_state, self._service, visit.words, receiving=receiving),
            waiting=waiting_state(self._service, visit.words),
            old_readers=partial(describe_old_readers, visit.peer),
            files=self._files,
            has_shortcuts=appearance.SHORTCUTS.read(self._service.store.local) == "on",
            device=visit.device,
            hosted=self._service.settings.hosted,
            notices=await arrange(visit, path) if path and is_current else Arrangement(),
        )

    def _own_face(self, page_faces: object) -> Face:
        """Return the owner's face. If it has no name, the one from their circles stands in."""
        own = self._service.keyring.id
        if isinstance(page_faces, dict) and isinstance(face := page_faces.get(own), Face):
            return face
        try:
            face = faces(self._service.store, own, [own])[own]
            if face.name is None:
                private_name = self._service.peer_for("").asked_names().get(own)
                face = msgspec.structs.replace(face, name=private_name)
        except StoreError:
            return NOBODY  # the page that reports the store's error must still render
        # Without its picture, a face gets the generated avatar instead of a broken image.
        if face.image is not None and self._service.blobs.size(face.image) is None:
            return msgspec.structs.replace(face, image=None)
        return face

    def _is_unnamed(self, face: Face) -> bool:
        """Return whether the owner sees a name that the readers of their next post would not."""
        if not face.name or face.public_name:
            return False
        # An undecided owner has begun neither in public nor in private. Their name is published
        # along with their first public message.
        try:
            return not self._service.public_network.is_undecided()
        except StoreError:
            return False

    def _words(self, accept_language: str) -> Words:
        """Return the translator for the chosen language, or else for the browser's."""
        if language := LANGUAGE.read(self._service.store.local):
            return words_for_browser(accept_language, language)
        return words_for_browser(accept_language)


def connection_state(service: Service, words: Words) -> dict[str, JsonValue]:
    """Return the connection status as a ``text`` and a ``mood`` that selects its colour.

    ``mood`` is ``on``, ``wait`` (catching up, or only radio) or ``off`` (no peers, a disk error or
    a pause). For a disk error or a pause, ``place`` is the path of the page that explains it.
    """
    trouble = service.store.trouble
    if trouble is not None:
        reason = words.translate(phrase_of(trouble.reason))
        text = words.gettext("Cannot write to disk: {reason}").format(reason=reason)
        return {"text": text, "mood": "off", "place": "/status"}
    if service.store.health.damage:
        text = words.gettext("Data on disk is damaged")
        return {"text": text, "mood": "off", "place": "/status"}
    if service.store.pause is not None:
        text = words.gettext("Publishing is paused")
        return {"text": text, "mood": "off", "place": "/publishing"}
    # A hosted member's peer runs on a host's computer. Its status names the host instead.
    if hosted := service.settings.hosted:
        text = words.gettext("Hosted by {host}").format(host=hosted.host_name)
        return {"text": text, "mood": "on"}
    status = service.shell.core.snapshot()
    # A room (a relay server) does not count as a connection unless it also exchanges messages.
    count = sum(not service.rooms.is_only_room(peer_status) for peer_status in status.peers)
    if not status.peers and broadcast_of(service).is_open:
        return {"text": words.gettext("Radio only"), "mood": "wait"}
    own = service.keyring.id
    # A host without connections still passes messages between the members whom it runs.
    if count == 0 and (hosted_count := len(service.shell.core.hosting.running - {own})):
        text = words.ngettext("Hosting {n} neighbour", "Hosting {n} neighbours", hosted_count)
        return {"text": text.format(n=hosted_count), "mood": "on", "is_hosting": True}
    if count == 0:
        text = words.gettext("In a room") if status.peers else words.gettext("Not connected")
        return {"text": text, "mood": "off"}
    connections = words.ngettext("{n} connection", "{n} connections", count).format(n=count)
    if status.feeds_behind:
        text = words.gettext("{near}, catching up").format(near=connections)
        return {"text": text, "mood": "wait"}
    return {"text": words.gettext("{near}, up to date").format(near=connections), "mood": "on"}


def call_sign_warning(service: Service, words: Words) -> str | None:
    """Return the warning to show before an encrypted message is published; None if there is none.

    A radio modem with an amateur call sign must not send anything encrypted. A feed can only be
    received in order, so such a message also holds up the later ones.
    """
    if not broadcast_of(service).has_call_sign:
        return None
    return words.gettext(
        "Your radio has a call sign, so it sends neither this nor your later messages to those "
        "who lack this one."
    )


def message_parts(service: Service, stored: Stored) -> list[Shown]:
    """Return what apps add to the page of a message."""
    return [
        app.message_part(service.peer_for(app.name), stored)
        for app in service.apps
        if app.message_part is not None
    ]


async def watch_state(visit: OwnVisit) -> JsonValue:
    """Return the connection status."""
    return connection_state(visit.service, visit.words)


def folding_state(
    service: Service, words: Words, *views: str, receiving: Backlog | None = None
) -> JsonValue:
    """Return the indexing progress as text, value and max, or None if there is none to show.

    ``views`` are those that the page reads; by default all but search. ``receiving`` is the
    progress of fetching messages from other peers. Its estimate is shown if indexing has none.
    Thread-safe.
    """
    behind = service.store.views.behind(*(views or service.store.main_views()))
    # A small backlog is gone before anybody could read about it, unless the store cannot write.
    if behind is None or (behind.messages < limits.BEHIND_TOLD_MIN and not service.store.trouble):
        return None
    indexed_count = behind.total - behind.messages
    text = words.gettext("{have} of {all} messages are indexed.").format(
        have=words.number(indexed_count), all=words.number(behind.total)
    )
    if behind.left_s is not None:
        left = words.duration(behind.left_s)
        text += " " + words.gettext("About {left} left.").format(left=left)
    elif receiving and receiving.left_s is not None:
        left = words.duration(receiving.left_s)
        text += " " + words.gettext("More will arrive for about {left}.").format(left=left)
    return {"text": text, "value": indexed_count, "max": behind.total}


async def watch_folding(visit: OwnVisit) -> JsonValue:
    """Return the indexing progress of the named ``views`` or of all, or null if complete."""
    views = filter(None, visit.query.get("views", "").split(","))
    return folding_state(visit.service, visit.words, *views, receiving=visit.service.catching_up())


def waiting_state(service: Service, words: Words) -> JsonValue:
    """Return a text on what the guard waits for. None if it is lifted, or a pause overrides it.

    The *guard* keeps a peer from signing while some of its own messages may be missing, as after a
    restore.
    """
    if service.gate.reason() is not Reason.GUARDED:
        return None
    return {"text": words.translate(guard_progress(service.context))}


async def watch_publishing(visit: OwnVisit) -> JsonValue:
    """Return what publishing is waiting for, or null if it is allowed."""
    if pause := visit.service.store.pause:
        return {"text": visit.words.translate(pause.message)}
    return waiting_state(visit.service, visit.words)


FRAME_WATCHES = everyday(
    Watch("web.state", watch_state),
    Watch("web.folding", watch_folding),
    Watch("web.catch_up", watch_catch_up),
    Watch("web.publishing", watch_publishing),
    Watch("web.route", watch_route),
)
"""The watches of the frame. ``everyday`` opens them to devices."""
