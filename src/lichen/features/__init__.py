"""The features of the peer itself, one folder each, such as invites or hosting.

Unlike an app, a feature gets the whole ``Service``, which is all parts of an open peer. Each
package in ``NAMES`` declares itself as ``FEATURE``.
"""

from functools import cache
from importlib import import_module
from pathlib import Path

from lichen.node.runtime.feature import Feature

NAMES = (
    "invites",
    "reach",
    "offline",
    "radio",
    "https",
    "devices",
    "hosting",
    "sites",
    "recovery",
    "migration",
    "maintenance",
    "tokens",
    # One line for each feature. Its place among the imports is in pyproject.toml.
)
FOLDER = Path(__file__).parent


@cache
def load_features() -> tuple[Feature, ...]:
    """Return the declaration of every feature."""
    return tuple(import_module(f"lichen.features.{name}").FEATURE for name in NAMES)
