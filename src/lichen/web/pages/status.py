"""The pages on the state of the peer: Status, the guide, and why publishing waits or is paused.

A key that was used elsewhere cannot publish until two peers have confirmed its newest message.
The core enforces that. Here the user can reach them and see what returns, or confirm that no newer
message exists. A pause (``api/pause.py``) is explained and ended here, too.
"""

import msgspec

from lichen.api.client import OfflineClient
from lichen.api.doctor import TITLES, Finding, examine
from lichen.api.pause import SENTENCES, method_for
from lichen.features.recovery.progress import Returned, newest_own, read_returned
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.interface.page import Answer, Moved, OwnVisit, Shown, digest_of
from lichen.people.faces import Face
from lichen.version import __version__
from lichen.web.data.readonly import ScriptPeer
from lichen.web.frame import waiting_state
from lichen.web.pages.network import describe_failure
from lichen.words import N_

PROGRESS = "/recovery/progress"
REMEDIES = {
    "backups": ("/recovery/backups", N_("Automatic backups")),
    "disk": ("/settings#files", N_("Limit the disk space for files")),
    "views": ("#views", N_("Show the progress")),
    "publishing": ("/publishing", N_("What this means and what you can do")),
    "network": ("/network", N_("Connect to somebody")),
    "lan": ("/settings#lan", N_("Change local discovery")),
    "proxy": ("/settings#proxy", N_("Change the proxy")),
}
"""For each check, the page that helps with a finding, and the text of its link."""
WITH_PATHS = {"version", "apps", "secret"}
"""The checks whose findings may name files of the computer. Any remedy may, too."""


async def show_status(visit: OwnVisit) -> Answer:
    """Show all findings, problems first. With ``?log``, check the whole log too."""
    service = visit.service
    is_thorough = "log" in visit.query
    findings = await examine(service, is_thorough=is_thorough)
    remedies = REMEDIES
    if visit.device:
        findings = [*filter(None, map(_for_device, findings))]
        closed = ("/settings", "/recovery")
        remedies = {check: to for check, to in REMEDIES.items() if not to[0].startswith(closed)}
    findings.sort(key=lambda finding: ("fail", "warn", "ok").index(finding.verdict))
    return Shown(
        "web/status.html",
        {
            "findings": findings,
            "remedies": remedies,
            "titles": TITLES,
            "faces": await visit.peer.faces({one for each in findings for one in each.feeds}),
            "version": __version__,
            "is_thorough": is_thorough,
            "views": service.store.views.progress(),
            "views_version": digest_of([view.folded for view in service.store.views.progress()]),
            "messages": service.store.log.count(),
            "feeds": len(service.store.log.clock()),
            "started_s": service.started_at,
            "closed": [
                (describe_failure(reason, visit.words), count)
                for reason, count in service.shell.close_reasons.items()
            ],
        },
    )


def _for_device(finding: Finding) -> Finding | None:
    """Return a finding without paths and commands, or None if that leaves nothing to say."""
    has_paths = finding.check in WITH_PATHS
    if finding.verdict == "ok":
        return None if has_paths else finding
    if finding.check in {"views", "network"}:  # they pass, or their link helps
        return msgspec.structs.replace(finding, remedy="")
    remedy = N_("Open this page on the computer that runs your Lichen to see what to do.")
    return msgspec.structs.replace(finding, words="" if has_paths else finding.words, remedy=remedy)


async def watch_views(visit: OwnVisit) -> JsonValue:
    """Return a version that changes as the views progress."""
    progress = visit.service.store.views.progress()
    return {"version": digest_of([view.folded for view in progress])}


async def show_guide(_visit: OwnVisit) -> Answer:
    """Show what to know before the first message."""
    return Shown("web/guide.html")


OVERRIDE_WORDS = SENTENCES["guard"]
"""The sentence that the user must type, as for ``lichen allow-publishing``."""


class Comeback(msgspec.Struct, frozen=True):
    """The progress of getting the own feed back, and the peers that were or could be asked."""

    returned: Returned
    people: list[FeedId]
    offered: dict[FeedId, str]
    rooms: tuple[tuple[FeedId, str], ...]
    is_hidden: bool
    faces: dict[FeedId, Face]
    is_behind: bool
    """A peer reports own messages that are not here."""


async def read_comeback(visit: OwnVisit) -> Comeback:
    """Return the data of the steps on the page Publishing."""
    returned, status = await read_returned(visit.service, decrypts=True), visit.peer.status()
    people = [*dict.fromkeys([*returned.asked, *visit.peer.neighbours()])]
    offered = dict(status.nearby) | returned.pubs
    is_hidden = status.lan_mode == "listen" and not status.has_proxy
    faces = await visit.peer.faces([*people, *offered])
    is_behind = bool(visit.service.shell.core.own_feed.unmet)
    return Comeback(returned, people, offered, status.rooms, is_hidden, faces, is_behind)


async def show_publishing(
    visit: OwnVisit, typed: str = "", *, is_returning: bool = False
) -> Answer:
    """Show why publishing is blocked, and how to override it.

    Only the owner's computer gets the steps of coming back, which count private data.
    """
    pause, shell = visit.service.store.pause, visit.service.shell
    is_script = isinstance(visit.peer, ScriptPeer)
    is_open = not (pause or visit.device or is_script)
    is_unknown = shell.core.snapshot().asked_peers and not visit.peer.log.received(visit.peer.id)
    has_steps = is_open and (is_returning or shell.is_guarded or is_unknown)
    comeback = await read_comeback(visit) if has_steps else None
    data = {
        "pause": pause and {"reason": pause.reason, "words": visit.words.translate(pause.message)},
        "state": waiting_state(visit.service, visit.words),
        "override": visit.words.translate(SENTENCES[pause.reason] if pause else OVERRIDE_WORDS),
        "typed": typed,
        "newest": None if is_script else newest_own(visit.peer, decrypts=True),
        "comeback": comeback,
        "version": digest_of(comeback),
        "faces": comeback.faces if comeback else {},
    }
    return Shown("web/publishing.html", data, 400 if typed else 200)


async def allow_publishing(visit: OwnVisit) -> Answer:
    """Allow publishing if the user has typed the confirmation, or resume the duties."""
    if "last" in visit.form:
        newest = newest_own(visit.peer)
        if newest and newest.key == visit.form["last"]:
            visit.service.shell.resume_duties()
        return Moved("/publishing")
    typed = visit.form.get("words", "")
    method = method_for(typed, visit.words)
    if method is None:
        return await show_publishing(visit, typed or " ")
    await OfflineClient(visit.service).call(method, typed)
    return Moved("/publishing")
