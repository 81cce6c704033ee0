"""Acceptance tests: scenarios that measure the deployed core against bounds and baselines."""
