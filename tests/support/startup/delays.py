"""Delays the writer and worker threads by some milliseconds, if ``TESTS_DELAY_SEED`` is set.

Load slows all threads alike, so it seldom changes the order of their work. A pause in one thread
does: a file arrives before its message, or an answer is stale when the event loop gets it.

The seed and the name of the running test choose the lengths of the pauses, so a test gets the same
ones alone as in a suite. The system still schedules the threads, so a seed makes an order of events
likely, not certain. This file imports nothing new, because tests count the modules of a start.
"""

import os
import sys
from time import sleep

from import_hooks import AfterImport

SEED_VARIABLE = "TESTS_DELAY_SEED"
SEED = os.environ.get(SEED_VARIABLE)
PAUSES_S = (0, 0, 0, 0, 0.001, 0.002, 0.005, 0.02)
"""Each pause is one of these. They are uneven, so that one thread overtakes another."""
DELAYED = {
    # Before each job of a pool: ``to_thread``, blobs, private messages and the audit.
    "concurrent.futures.thread": "_WorkItem.run",
    # Between the end of a job, in a pool or in the writer, and the news of its result.
    "concurrent.futures._base": "Future.set_result",
    "lichen.store.writer": "Lane._do",
    "lichen.store.views.coordinator": "FoldCoordinator.fold",
    "lichen.store.verification.signatures": "SignaturePass.finish",
}
"""The methods that begin with a pause, by their modules."""

_generators: dict[tuple[str, str], object] = {}
"""A random generator for each test and method."""


def _pause(method_name: str) -> None:
    import random  # noqa: PLC0415
    import threading  # noqa: PLC0415

    # The main thread runs the event loop, and would hold up all peers of a test alike.
    if threading.current_thread() is threading.main_thread():
        return
    test = os.environ.get("PYTEST_CURRENT_TEST", "")
    if (test, method_name) not in _generators:
        _generators[test, method_name] = random.Random(f"{SEED} {test} {method_name}")
    if pause_s := _generators[test, method_name].choice(PAUSES_S):
        sleep(pause_s)


def _delay_method(module: object) -> None:
    full_name = DELAYED[module.__name__]
    class_name, method_name = full_name.split(".")
    owner = getattr(module, class_name)
    method = getattr(owner, method_name)

    def delayed(*arguments: object, **keywords: object) -> object:
        _pause(full_name)
        return method(*arguments, **keywords)

    setattr(owner, method_name, delayed)


if SEED:
    # The first process of pytest has imported a part of the standard library before its plugins.
    for _name in DELAYED.keys() & sys.modules.keys():
        _delay_method(sys.modules[_name])
    sys.meta_path.insert(0, AfterImport(DELAYED.keys() - sys.modules.keys(), _delay_method))
