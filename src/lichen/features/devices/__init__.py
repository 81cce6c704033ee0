"""The web app on a phone: pairing, and the HTTPS listener for paired devices.

A *paired device* is a browser elsewhere that uses this peer's pages. It gets no key and no copy of
the data, so there is still one writer. This file only declares the feature; ``later`` imports each
part when it is first needed. ``program/web_server.py`` starts the listener
(``listener/server.py``), which has the methods for pairing.
"""

from lichen.node.later import later
from lichen.node.runtime.feature import Feature
from lichen.words import N_

FEATURE = Feature(
    name="devices",
    title="Paired devices",
    methods=later("lichen.features.devices.service:METHODS"),
    commands={
        N_("Peer and connections"): {
            "devices": ("commands", N_("Use the web app from a phone.")),
        }
    },
    pages=later("lichen.features.devices.pages:PAGES"),
    watches=later("lichen.features.devices.pages:WATCHES"),
    private_pages=later("lichen.features.devices.pages:PRIVATE_PAGES"),
)
