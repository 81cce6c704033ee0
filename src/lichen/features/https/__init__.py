"""Public HTTPS sites with real certificates. Other features offer them, and give them pages."""

from lichen.node.runtime.feature import Feature

FEATURE = Feature(name="https", title="Public sites", methods={}, commands={})
