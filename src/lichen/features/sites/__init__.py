"""Watches whether this computer reaches the sites and the other computers of its circles."""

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
