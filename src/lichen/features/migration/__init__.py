"""Import and export of messages, and taking over the folder of a JavaScript peer (``~/.ssb``).

This is only the feature's declaration. ``lichen --help`` imports it, so it names its methods and
the modules of its commands instead of importing them.
"""

from lichen.node.later import later
from lichen.node.runtime.feature import Feature
from lichen.words import N_

FEATURE = Feature(
    name="migration",
    title="Import",
    methods=later("lichen.features.migration.service:METHODS"),
    commands={
        N_("Identity and data"): {
            "import": ("commands.import_files", N_("Import messages from a file.")),
            "export": ("commands.export", N_("Export all messages to a file.")),
        }
    },
)
