"""For peers that are rarely online: a single sync, and bundles of messages in files."""

from lichen.node.later import later
from lichen.node.runtime.feature import Feature
from lichen.words import N_

FEATURE = Feature(
    name="offline",
    title="Sync and bundles",
    methods=later("lichen.features.offline.service:METHODS"),
    commands={
        N_("Ways to meet"): {
            "sync": ("commands.sync", N_("Exchange messages once, and say who has yours.")),
            "bundle": ("commands.bundles", N_("Carry messages to a friend in a file.")),
        }
    },
)
