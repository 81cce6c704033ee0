"""Ways in which friends reach this peer behind a router, without a server.

There are three: a port that the router forwards, an onion service through Tor, and a common friend
who passes connections on. ``reach.py`` runs them.

This module only declares the feature. ``lichen --help`` imports it, so it names the feature's code
with ``later``, which imports on first use. ``parts`` are opened and closed with the peer,
``watches`` keep an open page current, and ``status`` adds to ``lichen status``.
"""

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
