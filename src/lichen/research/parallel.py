"""Many independent computations at once: on all cores, or on a Dask cluster.

Tasks and results are plain values, and a result does not depend on where or when its task ran. Each
result is yielded at once, so an interruption loses only the running tasks.
"""

import logging
import multiprocessing
import os
import signal
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import CancelledError, Future, ProcessPoolExecutor, as_completed
from concurrent.futures.process import BrokenProcessPool
from typing import Any

from lichen.words import N_

CONNECT_S_MAX = 5
"""The timeout for connecting to a scheduler."""
WORKERS_S_MAX = 10
"""The time to wait for a cluster's first worker."""


class ClusterError(Exception):
    """A cluster's scheduler or workers are unavailable or were lost."""


class WorkerError(Exception):
    """A local worker process died during its task."""


def perform_here[Task, Result](
    function: Callable[[Task], Result], tasks: Sequence[Task], workers: int
) -> Iterator[tuple[int, Result]]:
    """Yield number and result of each task as it is done, computed by processes of this machine."""
    context = multiprocessing.get_context("spawn")
    pool = ProcessPoolExecutor(workers, mp_context=context, initializer=_begin_worker)
    try:
        futures: dict[Future[Result], int] = {
            pool.submit(function, task): number for number, task in enumerate(tasks)
        }
        for future in as_completed(futures):
            yield futures[future], future.result()
    except BrokenProcessPool as error:
        raise WorkerError(N_("A process of the lab ended in the middle of its work")) from error
    except BaseException:
        pool.shutdown(wait=False, cancel_futures=True)
        for process in multiprocessing.active_children():
            process.terminate()
        raise
    finally:
        pool.shutdown(cancel_futures=True)


def perform_on_cluster[Task, Result](
    function: Callable[[Task], Result], tasks: Sequence[Task], address: str
) -> Iterator[tuple[int, Result]]:
    """Yield number and result of each task, computed by the workers of a Dask scheduler.

    Raises ``ClusterError``.
    """
    import distributed  # noqa: PLC0415 (a second to import, and only for clusters)

    client = _connect(address)
    try:
        numbers: dict[Any, int] = {
            client.submit(function, task, pure=False): number for number, task in enumerate(tasks)
        }
        for future in distributed.as_completed(list(numbers), loop=client.loop):
            yield numbers[future], future.result()
    except distributed.scheduler.KilledWorker as error:
        raise ClusterError(N_("Workers of the cluster die in the middle of their work")) from error
    except (OSError, CancelledError) as error:
        raise ClusterError(N_("The scheduler at {address} went away", address=address)) from error
    finally:
        client.close(timeout=CONNECT_S_MAX)


def _connect(address: str) -> Any:
    import distributed  # noqa: PLC0415 (see above)

    # We report a lost cluster once; Dask's own log would add a page of tracebacks.
    for name in list(logging.root.manager.loggerDict):
        if name.startswith("distributed"):
            logging.getLogger(name).setLevel(logging.CRITICAL)
    try:
        client = distributed.Client(address, timeout=CONNECT_S_MAX, set_as_default=False)
    except (OSError, TimeoutError, ValueError, AssertionError) as error:
        # It asserts that its own thread begins within ten seconds, which a busy machine may not do.
        raise ClusterError(N_("No scheduler answers at {address}", address=address)) from error
    try:
        client.wait_for_workers(1, timeout=WORKERS_S_MAX)
    except TimeoutError as error:
        client.close(timeout=CONNECT_S_MAX)
        raise ClusterError(
            N_("The scheduler at {address} has no workers", address=address)
        ) from error
    return client


def _begin_worker() -> None:
    # Ctrl-C reaches the whole process group, but only the parent should handle it.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    threading.Thread(target=_leave_with_parent, daemon=True).start()


def _leave_with_parent() -> None:
    """Exit when the parent does, since a killed parent cannot stop its workers."""
    parent = multiprocessing.parent_process()
    assert parent is not None, "a worker has a parent"
    parent.join()
    os._exit(1)
