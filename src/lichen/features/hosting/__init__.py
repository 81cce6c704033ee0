"""Runs a peer for each neighbour who has only a phone."""

import os
from pathlib import Path

from lichen.node.later import later
from lichen.node.runtime.feature import Feature
from lichen.words import N_

FOLDER = "hosting"
TERMS_FILE = f"{FOLDER}/terms.json"


def is_host(directory: Path) -> bool:
    """Return whether hosting is on. Other peers import none of its code."""
    return os.path.exists(directory / TERMS_FILE)  # noqa: PTH110 (never raises)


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
    parts=(later("lichen.features.hosting.host:Host"),),
    on_poster=later("lichen.features.hosting.service:agree_to_own_poster"),
    is_used=lambda service: is_host(service.home.directory),
)
