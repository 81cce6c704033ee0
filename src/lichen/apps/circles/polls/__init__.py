"""Polls on a running peer: the actions, duties, results and news that concern them."""
