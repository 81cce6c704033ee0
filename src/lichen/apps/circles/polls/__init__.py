"""Polls on a running peer: the actions, duties, results and news that concern them.

The rules of counting are pure functions in the package above, such as ``rules.py``.
"""
