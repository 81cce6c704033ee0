"""The Status page, with the doctor's findings and the progress of the views, and the guide."""

from lichen.api.client import OfflineClient
from lichen.api.doctor import TITLES, examine
from lichen.feed.canonical import JsonValue
from lichen.node.page import Answer, Moved, OwnVisit, Shown, digest_of
from lichen.version import __version__
from lichen.web.pages.network import describe_failure
from lichen.words import N_

REMEDIES = {
    "disk": ("/settings#files", N_("Limit the room for files")),
    "views": ("#views", N_("Show the progress")),
    "publishing": ("/publishing", N_("What this means and what you can do")),
    "network": ("/network", N_("Connect to somebody")),
    "lan": ("/settings#lan", N_("Change local discovery")),
    "proxy": ("/settings#proxy", N_("Change the proxy")),
}
"""For each check, the page that helps with a finding, and the text of its link."""


async def show_status(visit: OwnVisit) -> Answer:
    """Show all findings, problems first. With ``?log``, check the whole log too."""
    service = visit.service
    is_thorough = "log" in visit.query
    findings = await examine(service, is_thorough=is_thorough)
    findings.sort(key=lambda finding: ("fail", "warn", "ok").index(finding.verdict))
    return Shown(
        "web/status.html",
        {
            "findings": findings,
            "remedies": REMEDIES,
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


async def trust_peer(visit: OwnVisit) -> Answer:
    """Trust a distrusted peer again."""
    await OfflineClient(visit.service).call("lichen.trust", visit.form.get("peer", ""))
    return Moved("/status")


async def watch_views(visit: OwnVisit) -> JsonValue:
    """Return a version that changes as the views progress."""
    progress = visit.service.store.views.progress()
    return {"version": digest_of([view.folded for view in progress])}


async def show_guide(_visit: OwnVisit) -> Answer:
    """Show what to know before the first message."""
    return Shown("web/guide.html")
