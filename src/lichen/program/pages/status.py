"""The pages on the state of the peer: Status, the guide, and Publishing with its forms."""

import msgspec

from lichen.api.client import OfflineClient
from lichen.api.doctor import examine, titles_of
from lichen.api.pause import confirmation_for
from lichen.features.invites.pages.network import describe_failure
from lichen.features.recovery.pages.publishing import publishing_page
from lichen.features.recovery.progress import newest_own
from lichen.feed.canonical import JsonValue
from lichen.node.interface.page import Answer, Moved, OwnVisit, Shown, digest_of
from lichen.node.runtime.feature_hooks import Finding
from lichen.version import __version__
from lichen.web.data.readonly import ScriptPeer
from lichen.words import N_

REMEDIES = {
    "backups": ("/recovery/backups", N_("Automatic backups")),
    "disk": ("/settings/storage#files", N_("Limit the disk space for files")),
    "views": ("#views", N_("Show the progress")),
    "publishing": ("/publishing", N_("What this means and what you can do")),
    "network": ("/network", N_("Connect to somebody")),
    "lan": ("/settings/privacy#lan", N_("Change local discovery")),
    "proxy": ("/settings/privacy#proxy", N_("Change the proxy")),
    "hosting": ("/settings/hosting", N_("Hosting")),
}
"""For each check, the page that helps with a finding, and the text of its link."""
WITH_PATHS = {"version", "apps", "secret", "hosting"}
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
            "titles": titles_of(service),
            "faces": await visit.peer.faces(
                {feed for finding in findings for feed in finding.feeds}
            ),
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


async def show_publishing(visit: OwnVisit, typed: str = "") -> Answer:
    """Show why publishing is blocked, and how to override it."""
    return await publishing_page(visit, typed, is_script=isinstance(visit.peer, ScriptPeer))


async def allow_publishing(visit: OwnVisit) -> Answer:
    """Allow publishing if the user has typed the confirmation, or resume the duties."""
    if "last" in visit.form:
        newest = newest_own(visit.peer)
        if newest and newest.key == visit.form["last"]:
            visit.service.shell.resume_duties()
        return Moved("/publishing")
    typed = visit.form.get("words", "")
    confirmation = confirmation_for(typed, visit.words)
    if confirmation is None:
        return await show_publishing(visit, typed or " ")
    await confirmation.call(OfflineClient(visit.service))
    return Moved("/publishing")
