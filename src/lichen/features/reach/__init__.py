"""Ways in which friends reach this peer behind a router, without a server."""

from lichen.node.later import later
from lichen.node.runtime.feature import Feature
from lichen.words import N_

FEATURE = Feature(
    name="reach",
    title="Being reached",
    methods=later("lichen.features.reach.service:METHODS"),
    commands={
        N_("Ways to meet"): {
            "reach": ("commands", N_("Let friends connect to you without a server.")),
        }
    },
    pages=later("lichen.features.reach.pages:PAGES"),
    watches=later("lichen.features.reach.pages:WATCHES"),
    parts=(later("lichen.features.reach.reach:Reach"),),
    status=later("lichen.features.reach.reach:status_members"),
)
