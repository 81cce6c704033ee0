"""Shared expenses of a private circle: bills, objections, balances and who pays whom."""
