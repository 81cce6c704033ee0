"""Import and export of messages, and taking over the folder of a JavaScript peer."""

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
