"""Watches whether this computer reaches the sites and the other computers of its circles.

A *circle* is a group of people who act together. A *site* is a web address that a member offers, at
which the other members' computers connect. ``contacts.py`` records when each was last reached,
``isolation.py`` warns if this computer is cut off, and the page and the method list the sites.

This file only declares the feature; ``later`` imports each part when it is first needed. It has no
commands of its own, since hosting adds ``commands.py`` as ``lichen host sites``.
"""

from lichen.node.later import later
from lichen.node.runtime.feature import Check, Feature
from lichen.words import N_

FEATURE = Feature(
    name="sites",
    title="Sites of circles",
    methods=later("lichen.features.sites.service:METHODS"),
    commands={},
    pages=later("lichen.features.sites.pages:PAGES"),
    private_pages=("/circles/{circle}/sites",),
    parts=(later("lichen.features.sites.contacts:Contacts"),),
    health_checks=(
        Check(
            "circles", N_("Circles"), "network", later("lichen.features.sites.isolation:findings")
        ),
    ),
)
