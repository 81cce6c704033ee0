"""Tokens: the secrets with which scripts use the HTTP interface.

This feature has the methods and the command that create, list and revoke them. ``api/tokens.py``
stores them, and defines their scopes. This file only declares the feature; ``later`` imports the
methods when they are first needed, and "commands" is the module that has the command.
"""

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
