"""From switching port mapping on until the peer has its outer address, for each protocol.

A real peer stands behind miniupnpd in network namespaces, which needs root. The router drops the
other two protocols without an answer. Exits with 1 if a run takes longer than the bound.
"""

import statistics
import sys
import tempfile
import time
from pathlib import Path
from typing import Literal

from scale import IS_SMALL, sized

TESTS = Path(__file__).resolve().parents[1] / "tests"
sys.path[:0] = [str(TESTS / name) for name in ("js", "namespaces", "support")]

from homes import Kind, homes  # noqa: E402 (found by the line above)
from lichen_peer import LichenPeer  # noqa: E402 (the same)

BOUND_S = 2.0
RUNS = sized(5, 1)


def measure(protocol: Literal["pcp", "nat-pmp", "upnp"]) -> list[float]:
    """Return the seconds of each run. Each has a new process, which first imports the mapping."""
    seconds = []
    with tempfile.TemporaryDirectory() as name, homes(Kind("cooperative", (protocol,))) as (home,):
        for run in range(RUNS):
            serving = ("--no-lan", "--no-web", "--no-pubs")
            peer = LichenPeer(Path(name) / str(run), within=home.machine.within, serving=serving)
            try:
                peer.start()
                peer.call("lichen.reach")  # the first call of any method imports them all
                began = time.monotonic()
                reach = peer.call("lichen.setReach", {"way": "mapping", "on": True, "waitS": 10})
                seconds.append(time.monotonic() - began)
            finally:
                peer.stop()
            if reach["mapping"]["cause"] != protocol:
                sys.exit(f"not mapped by {protocol}: {reach['mapping']}")
    return seconds


def main() -> int:
    most = 0.0
    for protocol in ("pcp", "nat-pmp", "upnp"):
        seconds = measure(protocol)
        median, most = statistics.median(seconds), max(most, *seconds)
        print(f"mapped by {protocol}: median {median:.2f} s, most {max(seconds):.2f} s")
    if IS_SMALL:
        return 0
    print(f"bound {BOUND_S:.0f} s: {'missed' if most > BOUND_S else 'met'}")
    return int(most > BOUND_S)


if __name__ == "__main__":
    sys.exit(main())
