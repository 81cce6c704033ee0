"""The methods for move."""

from lichen.node.app import Method

METHODS: dict[str, Method] = {}
