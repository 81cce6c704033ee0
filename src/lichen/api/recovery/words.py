"""The methods for words."""

from lichen.node.app import Method

METHODS: dict[str, Method] = {}
