"""Check, repair, plain (unencrypted) backups and disk usage of a data folder.

This is only the feature's declaration. ``lichen --help`` imports it, so it names its methods and
the modules of its commands instead of importing them. Automatic backups and ``lichen restore``
belong to the feature ``recovery``.
"""

from lichen.node.later import later
from lichen.node.runtime.feature import Feature
from lichen.words import N_

FEATURE = Feature(
    name="maintenance",
    title="Maintenance",
    methods=later("lichen.features.maintenance.service:METHODS"),
    commands={
        N_("Identity and data"): {
            "fsck": ("commands.maintenance", N_("Check the data on disk, and repair it.")),
            "rebuild": ("commands.maintenance", N_("Rebuild views from the log.")),
            "storage": ("commands.storage", N_("List the largest feeds; set the limit per feed.")),
            "compact": ("commands.storage", N_("Give unused space back to the disk.")),
            "backup": ("commands.maintenance", N_("Back up everything that cannot be rebuilt.")),
        }
    },
)
