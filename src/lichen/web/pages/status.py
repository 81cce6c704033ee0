"""How the peer does: what the doctor finds, and how far the views are."""

from lichen.api.client import OfflineClient
from lichen.api.doctor import TITLES, examine
from lichen.feed.canonical import JsonValue
from lichen.node.page import Answer, Moved, OwnVisit, Shown, digest_of
from lichen.version import __version__
from lichen.web.pages.network import fault_words
from lichen.words import N_

REMEDIES = {
    "disk": ("/settings#files", N_("Limit the room for files")),
    "views": ("#views", N_("Show the progress")),
    "publishing": ("/publishing", N_("What this means and what you can do")),
    "network": ("/network", N_("Connect to somebody")),
    "lan": ("/settings#lan", N_("Change local discovery")),
    "proxy": ("/settings#proxy", N_("Change the proxy")),
}
"""The page that helps when a check finds something, and what the link to it says."""


async def show_status(visit: OwnVisit) -> Answer:
    """Show everything that was examined, what is wrong first; with ``?log`` the whole log too."""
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
                (fault_words(reason, visit.words), count)
                for reason, count in service.shell.close_reasons.items()
            ],
        },
    )


async def trust_peer(visit: OwnVisit) -> Answer:
    """Trust a peer again that was doubted."""
    await OfflineClient(visit.service).call("lichen.trust", visit.form.get("peer", ""))
    return Moved("/status")


async def watch_views(visit: OwnVisit) -> JsonValue:
    """Tell that views are further than they were."""
    progress = visit.service.store.views.progress()
    return {"version": digest_of([view.folded for view in progress])}
