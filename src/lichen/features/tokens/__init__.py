"""Tokens with which scripts use the HTTP interface."""

from lichen.node.later import later
from lichen.node.runtime.feature import Feature
from lichen.words import N_

FEATURE = Feature(
    name="tokens",
    title="Tokens",
    methods=later("lichen.features.tokens.service:METHODS"),
    commands={
        N_("Identity and data"): {
            "token": ("commands", N_("Tokens for scripts that use HTTP.")),
        }
    },
)
