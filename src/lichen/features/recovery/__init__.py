"""Keeping an identity: recovery words, automatic backups, shares, and moving to a new key.

This module only declares the feature; ``Feature`` explains each field. ``later`` imports a module
when it is first used, so that a peer or command starts without loading them all.
"""

from lichen.node.later import later
from lichen.node.runtime.feature import Check, Feature
from lichen.words import N_

FEATURE = Feature(
    name="recovery",
    title=N_("Recovery"),
    methods=later("lichen.features.recovery.service:METHODS"),
    commands={
        N_("Identity and data"): {
            "restore": ("commands.restore_command", N_("Restore a backup into an empty folder.")),
            "identity": ("commands.identity", N_("Protect or recover your identity, or move.")),
            "shares": ("commands.shares", N_("Let friends keep shares of your key.")),
        }
    },
    pages=later("lichen.features.recovery.pages:PAGES"),
    watches=later("lichen.features.recovery.pages:WATCHES"),
    private_pages=later("lichen.features.recovery.pages:PRIVATE_PAGES"),
    parts=(later("lichen.features.recovery.backups:Backups"),),
    private_views=later("lichen.features.recovery.view:VIEWS"),
    work=later("lichen.features.recovery.shares:answering"),
    duties=later("lichen.features.recovery.shares:drill_duties"),
    status=later("lichen.features.recovery.backup_status:status_members"),
    checks=(
        Check(
            "backups",
            N_("Backup"),
            "data",
            later("lichen.features.recovery.backup_status:findings"),
        ),
    ),
    health_checks=(
        Check("forks", N_("Circles"), "data", later("lichen.features.recovery.forks:findings")),
    ),
    first_warning=later("lichen.features.recovery.unheard:first_warning"),
    notices=later("lichen.features.recovery.backups:page_notices"),
)
