"""The methods for backups."""

from lichen.node.app import Method

METHODS: dict[str, Method] = {}
