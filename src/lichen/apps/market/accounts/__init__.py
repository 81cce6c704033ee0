"""Accounts between neighbours: mutual credit in which an entry needs two signatures."""
