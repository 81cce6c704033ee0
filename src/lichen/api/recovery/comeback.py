"""The methods for comeback."""

from lichen.node.app import Method

METHODS: dict[str, Method] = {}
