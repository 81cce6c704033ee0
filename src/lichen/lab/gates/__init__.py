"""Scenarios that measure the deployed brain against fixed bounds, with rivals in the same run."""
