"""The methods for shares."""

from lichen.node.app import Method

METHODS: dict[str, Method] = {}
