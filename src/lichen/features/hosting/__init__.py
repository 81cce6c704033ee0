"""Hosting: one computer runs a peer for each neighbour who has only a phone.

That computer is the *host*. Its *members* use their peers in a browser, through the host's *site*.
``README.md`` in this folder has the rules and a list of the files.

This module declares the feature. Every peer imports it and most host nobody, so it names everything
with ``later``, which imports on first use. Hooks are described in ``Feature``.
"""

from typing import TYPE_CHECKING

from lichen.node.later import later
from lichen.node.runtime.feature import BackupPart, Check, Feature
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.interface.notices import Notice
    from lichen.node.interface.page import OwnVisit

FOLDER = "hosting"
"""The folder of hosting inside the host's data folder."""
WAS_HOST = "hosting"
"""A setting that says whether hosting was on.

Backups contain it, so a restore that finds no members can tell that they are missing.
"""
_missing_notices = later("lichen.features.hosting.missing_site:page_notices")
_host_notices = later("lichen.features.hosting.notices:page_notices")
_is_superseded = later("lichen.features.hosting.notices:is_superseded")
_standby_notices = later("lichen.features.hosting.standby.notices:notices_at")


def _page_notices(visit: "OwnVisit", path: str) -> "list[Notice]":
    """Return a page's notices for a host, or for somebody in a circle that has a host."""
    service = visit.service
    # If hosting is off, that may be because a restore lacked the members' backups.
    own_notices = _host_notices if service.home.is_host else _missing_notices
    notices: list[Notice] = [*own_notices(visit, path)]
    needs = service.circle_feeds.needs
    knows_a_host = needs.hosts or needs.streets  # hosted fellows, or circles that have a host
    # A host that may run on another computer gives no advice about standbys, the people who could
    # take a circle's hosting over.
    if knows_a_host and not (service.home.is_host and _is_superseded(service)):
        notices += _standby_notices(visit, path)
    return notices


FEATURE = Feature(
    name="hosting",
    title="Hosting",
    methods=later("lichen.features.hosting.service:METHODS"),
    commands={
        N_("Ways to meet"): {
            "host": ("commands.host", N_("Host neighbours who have only a phone.")),
        }
    },
    pages=later("lichen.features.hosting.pages:PAGES"),
    private_pages=later("lichen.features.hosting.pages:PRIVATE_PAGES"),
    watches=later("lichen.features.hosting.pages:WATCHES"),
    parts=(later("lichen.features.hosting.host:Host"),),
    check_hold=later("lichen.features.hosting.hold:check_hold"),
    on_poster=later("lichen.features.hosting.service:agree_to_own_poster"),
    is_used=lambda service: service.home.is_host,
    health=later("lichen.features.hosting.problems:health_problems"),
    checks=(
        Check(
            "hosting", N_("Hosting"), "network", later("lichen.features.hosting.problems:findings")
        ),
    ),
    # Unlike ``checks``, these also run while ``is_used`` is False, as after a restore that
    # lacked the members' backups.
    health_checks=(
        Check(
            "hosting",
            N_("Hosting"),
            "network",
            later("lichen.features.hosting.missing_site:findings"),
        ),
    ),
    notices=_page_notices,
    backup=BackupPart(
        FOLDER,
        WAS_HOST,
        saver=later("lichen.features.hosting.backups:MembersBackup"),
        restore=later("lichen.features.hosting.restore_step:restore_members"),
    ),
    hosted_site=later("lichen.features.hosting.host:hosted_site"),
    before_move=later("lichen.features.hosting.host:withdraw_from_posters"),
)
