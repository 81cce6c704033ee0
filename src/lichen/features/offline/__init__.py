"""For peers that are rarely online: a single sync, and bundles of messages in files.

This module only declares the feature. ``lichen --help`` imports it, so it names the feature's code
with ``later``, which imports on first use. A command's entry has its module, relative to this
package, and its line of help. ``N_`` marks a text for translation.
"""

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
