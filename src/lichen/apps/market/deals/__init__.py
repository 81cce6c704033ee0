"""Deals: from a request to the handover, the return and the thanks."""
