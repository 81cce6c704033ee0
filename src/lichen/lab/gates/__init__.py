"""Scenarios that measure the deployed core against fixed bounds, with rivals in the same run."""
