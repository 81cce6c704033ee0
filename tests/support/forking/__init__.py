"""Starts Python programs by forking a server that has imported Lichen, at a fraction of the cost.

Under pytest, ``subprocess`` forks every ``python -m lichen`` and the store's worker, unless a test
has the marker ``real_start``. ``spawn`` and ``run`` also fork scripts and ``python -c``. The
process becomes a child of the caller, so pipes, signals, waiting and exit codes work as usual.
After ``ip netns exec NAME``, the fork enters that network namespace, but gets no mounts of its own.

Starts are real at the full size, on other systems than Linux, and wherever a fork would differ:
with another language or locale, with options for the interpreter, and with rare ones of ``Popen``.
"""

from forking.client import run, spawn

__all__ = ["run", "spawn"]
