"""``lichen`` with an event loop whose clock advances by ``STEP_S`` at each SIGUSR1.

python stepped_clock.py start --home ...
"""

import asyncio
import math
import signal
import sys
import time

STEP_S = 5


def main() -> int:
    """Run the command."""
    from lichen.cli.main import run  # noqa: PLC0415 (the benchmark needs only the step)
    from lichen.node.runtime import limits  # noqa: PLC0415

    limits.BEAT_LATE_S = math.inf  # otherwise a step is taken for a stall, and does not count
    steps: list[int] = []
    signal.signal(signal.SIGUSR1, lambda *_: steps.append(STEP_S))
    asyncio.BaseEventLoop.time = lambda _: time.monotonic() + sum(steps)  # type: ignore[assignment, method-assign]
    return run(sys.argv[1:])


if __name__ == "__main__":
    sys.exit(main())
