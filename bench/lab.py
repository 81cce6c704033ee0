"""Measure the lab against other simulators: ``make bench-lab``, or some benchmarks by name.

python bench/lab.py                     everything, as tables
python bench/lab.py broadcast rivals    some of it
python bench/lab.py --json              a line of JSON for each row

The baselines compute the same model on the same graph, and results are compared before times. Both
sides get the best of three, since other programs share the machine. Mesa, NDlib and SimPy run in a
separate environment, build/baselines, which ``make bench-lab`` installs.
"""

import argparse
import json
import resource
import subprocess
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import figures
import networkx as nx
import numpy as np
from scale import sized

from lichen.gossip.events import Address
from lichen.lab.baselines.broadcast import EagerCore
from lichen.lab.world.links import Uniform
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.tuning import rare_collections
from lichen.lab.world.world import World
from lichen.research.arrays.flood import flood
from lichen.research.arrays.rumours import Way, rounds_to_all
from lichen.research.extras import Engine, best_engine
from lichen.research.graphs.generators import random_regular, small_world
from lichen.research.graphs.graph import Graph
from lichen.research.graphs.measures import (
    delivery_rounds,
    largest_component,
    mean_distance,
    random_peers,
)
from lichen.research.rng import ArrayRng, Floats

BROADCAST_PEERS = sized(1_000_000, 1_000)
BASELINE_PEERS = sized(100_000, 1_000)
EVENTS_PEERS = sized(20_000, 3_000)
"""For event-driven baselines, with which more would take minutes."""
WHOLE_PEERS = sized(1_000, 20)
"""For whole peers with links and logs on the same model; compare the cost per copy."""
WORLD_PEERS = sized((100, 1_000, 4_000), (20,))
TABLES = sized("--all", "slime/shortest-path")
BASELINES = Path("build/baselines/bin/python")
REPEATS = 3


def main() -> None:
    """Run the chosen benchmarks."""
    parser = argparse.ArgumentParser(description="Measure the lab beside other programs.")
    benches: dict[str, Callable[[], list[figures.Row]]] = {
        "broadcast": broadcast,
        "rivals": rivals,
        "world": world,
        "tables": tables,
    }
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(benches))
    parser.add_argument("--json", action="store_true", help="write a line of JSON for each row")
    chosen = parser.parse_args()
    unknown = set(chosen.names) - set(benches)
    if unknown:
        parser.error(f"no benchmark is called {', '.join(sorted(unknown))}")
    show = figures.print_json if chosen.json else figures.print_table
    show([figures.machine()])
    for name in chosen.names or benches:
        for table in by_bench(benches[name]()):
            show(table)


def by_bench(rows: list[figures.Row]) -> list[list[figures.Row]]:
    """Group rows by benchmark, for one table each."""
    names = dict.fromkeys(row.bench for row in rows)
    return [[row for row in rows if row.bench == name] for name in names]


def broadcast() -> list[figures.Row]:
    """Flood one message to a million peers."""
    graph = random_regular(BROADCAST_PEERS, 8, ArrayRng(1, "bench"))
    small = random_regular(100, 4, ArrayRng(1, "bench"))
    rows = []
    for engine in Engine:
        if engine is Engine.NUMBA and best_engine() is not Engine.NUMBA:
            continue
        compile_s, _told = timed(partial(flood, small, 0, engine=engine))
        seconds, result = best(partial(flood, graph, 0, engine=engine))
        assert result.reached == BROADCAST_PEERS
        measured = {
            "seconds": seconds,
            "deliveries_per_s": result.sends / seconds,
            "first_call_s": compile_s,
        }
        rows.append(
            figures.Row(f"one broadcast to {BROADCAST_PEERS:,} peers, 8 links", engine, measured)
        )
    return rows


def rivals() -> list[figures.Row]:
    """Compute equal models with networkx and with the lab."""
    graph = random_regular(BASELINE_PEERS, 8, ArrayRng(1, "rivals"))
    other = networkx_of(graph)
    world = small_world(1000, 10, 0.1, ArrayRng(1, "rivals"))
    other_world = networkx_of(world)
    is_gone = random_peers(graph, BASELINE_PEERS // 2, ArrayRng(1, "gone"))
    return [
        *compare(
            f"flood to {BASELINE_PEERS:,} peers: peers at each hop",
            lambda: list(flood(graph, 0).reached_at),
            lambda: levels(other),
        ),
        *compare(
            f"largest part of {BASELINE_PEERS:,} peers, half of them gone",
            lambda: largest_component(graph, is_gone),
            lambda: survivors(other, is_gone.tolist()),
        ),
        *compare(
            "mean distance of a small world of 1,000",
            lambda: round(mean_distance(world), 9),
            lambda: round(nx.average_shortest_path_length(other_world), 9),
        ),
        *compare(
            "push-pull among 10,000, in plain Python",
            lambda: 5 < rounds_to_all(Way.BOTH, 10_000, ArrayRng(1, "rounds")) < 20,
            lambda: 5 < plain_push_pull(10_000) < 20,
        ),
        *cascade(),
        *arrivals(),
    ]


def cascade() -> list[figures.Row]:
    """Spread something that each link passes on with probability 0.3, beside NDlib."""
    graph = random_regular(EVENTS_PEERS, 8, ArrayRng(1, "cascade"))
    request = {"first": graph.first.tolist(), "second": graph.second.tolist(), "probability": 0.3}
    result = ask_baseline({"model": "cascade", "runs": REPEATS, **request})

    def ours() -> int:
        return flood(graph, 0, loss=0.7, rng=ArrayRng(1, "caught")).reached

    ours()
    seconds, reached = best(ours)
    assert abs(reached - result["result"]) < 0.03 * result["result"], (reached, result["result"])
    return pair(f"cascade among {EVENTS_PEERS:,} peers, p = 0.3", seconds, result)


def arrivals() -> list[figures.Row]:
    """Broadcast over links with delays, against SimPy and Mesa.

    Ours runs in three ways: as arrays; as bare events of a world, like the others; and as whole
    peers with links, frames, logs and validation, which the others lack.
    """
    graph = random_regular(EVENTS_PEERS, 8, ArrayRng(1, "arrivals"))
    delays = 1 + ArrayRng(1, "delays").fractions(len(graph.ends))
    links = {
        "starts": graph.starts.tolist(),
        "ends": graph.ends.tolist(),
        "delays": delays.tolist(),
        "until": 1000.0,
    }
    result = [ask_baseline({"model": model, **links}) for model in ("arrivals", "agents")]
    sources = np.zeros(1, dtype=np.int64)

    def as_arrays() -> Floats:
        rng = ArrayRng(1, "arrivals")
        return delivery_rounds(graph, sources, rng, uplink=None, loss=0, delays=delays - 1)

    array_s, heard = best(as_arrays)
    event_s, heard_as_events = best(lambda: flood_as_events(**links))
    for baseline in result:
        assert np.allclose(heard[0], baseline["result"])
    assert np.allclose(heard[0], heard_as_events)
    # Everybody passes a copy on to all neighbours, Mesa's and SimPy's peers back to its giver too.
    copies = len(graph.ends)
    lichen_seconds = {"lichen, arrays": array_s, "lichen, events of a world": event_s}
    baseline_seconds = {timing["rival"]: timing["seconds"] for timing in result}
    few = random_regular(WHOLE_PEERS, 8, ArrayRng(1, "arrivals"))
    few_s = flood_among_peers(few)
    measured = {
        **{
            subject: (seconds, copies / seconds)
            for subject, seconds in (lichen_seconds | baseline_seconds).items()
        },
        f"lichen, {WHOLE_PEERS:,} whole peers": (few_s, (len(few.ends) - WHOLE_PEERS) / few_s),
    }
    return [
        figures.Row(
            f"when each of {EVENTS_PEERS:,} peers hears, links 1 to 2 s",
            subject,
            {
                "seconds": seconds,
                "copies_per_s": rate,
                **{
                    f"times_{baseline}": rate * s / copies
                    for baseline, s in baseline_seconds.items()
                },
            },
        )
        for subject, (seconds, rate) in measured.items()
    ]


def flood_as_events(
    starts: list[int], ends: list[int], delays: list[float], until: float
) -> list[float]:
    """Flood with only the event queue of a world; return each peer's arrival time."""
    lab = World(1)
    heard: list[float | None] = [None] * (len(starts) - 1)

    def hear(peer: int) -> None:
        if heard[peer] is None:
            heard[peer] = lab.now
            for slot in range(starts[peer], starts[peer + 1]):
                lab.after(delays[slot], hear, ends[slot])

    lab.after(0.0, hear, 0)
    lab.run(until)
    return [-1.0 if at is None else at for at in heard]


def flood_among_peers(graph: Graph) -> float:
    """Flood among cores that do nothing else, over links with frames; return how long it took.

    The time to set up the links is excluded, as it is not part of the model.
    """
    lab = World(1, latency=Uniform(1.0, 2.0))
    lab.jitter = 0.0
    lab.ingest_s = (0.0, 0.0)
    peers = [LabPeer(lab, number, make_core=EagerCore) for number in range(graph.peers)]
    for first, second in zip(graph.first.tolist(), graph.second.tolist(), strict=True):
        address = peers[first].address
        peers[second].addresses[address] = Address(address, peers[first].id)
        peers[second].dials_all = True
    with rare_collections():
        for peer in peers:
            lab.admit(peer)
        lab.run(10.0)
        began = time.perf_counter()
        peers[0].publish()
        lab.run(1000.0)
        seconds = time.perf_counter() - began
    assert all(peer.has(peers[0]) for peer in peers)
    return seconds


def ask_baseline(request: dict[str, Any]) -> dict[str, Any]:
    """Compute a model in the environment of the baselines."""
    if not BASELINES.exists():
        sys.exit(f"{BASELINES} is not there: make bench-lab installs the baselines.")
    script = Path(__file__).with_name("baselines.py")
    done = subprocess.run(
        [BASELINES, script], input=json.dumps(request), capture_output=True, check=True, text=True
    )
    answer: dict[str, Any] = json.loads(done.stdout)
    return answer


def pair(name: str, seconds: float, result: dict[str, Any]) -> list[figures.Row]:
    """Return the rows of one comparison with an external program."""
    faster = result["seconds"] / seconds
    return [
        figures.Row(name, "lichen", {"seconds": seconds, "times_faster": faster}),
        figures.Row(name, result["rival"], {"seconds": result["seconds"]}),
    ]


def world() -> list[figures.Row]:
    """Run the deployed cores from the command line; return the events per CPU second."""
    rows = []
    for peers in WORLD_PEERS:
        command = [sys.executable, "-m", "lichen", "lab", "run", "gossip", "--json", "--peers"]
        before = children_cpu_s()
        seconds, done = timed(
            partial(subprocess.run, [*command, str(peers)], capture_output=True, check=True)
        )
        (result,) = json.loads(done.stdout)["results"]
        measured = {
            "seconds": seconds,
            "events": float(result["events"]),
            "events_per_cpu_s": result["events"] / (children_cpu_s() - before),
            "peak_memory_mib": resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss / 1024,
        }
        rows.append(figures.Row("lichen lab run gossip", f"{peers:,} peers", measured))
    return rows


def children_cpu_s() -> float:
    """Return the CPU seconds of all programs that have ended."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def tables() -> list[figures.Row]:
    """Reproduce every table from the command line."""
    command = [sys.executable, "-m", "lichen", "lab", "reproduce", TABLES, "--json"]
    seconds, done = timed(lambda: subprocess.run(command, capture_output=True, check=False))
    count = float(len(done.stdout.splitlines()))
    assert count, done.stderr
    measured = {"seconds": seconds, "rows": count}
    return [figures.Row(f"lichen lab reproduce {TABLES}", "lichen", measured)]


def compare(
    name: str, run_ours: Callable[[], object], run_theirs: Callable[[], object]
) -> list[figures.Row]:
    """Return the rows of one comparison. Both sides must give the same result.

    Ours is the first row, and has the ratio.
    """
    run_ours()
    our_s, our_result = best(run_ours)
    their_s, their_result = best(run_theirs)
    assert our_result == their_result, name
    baseline = "plain Python" if "plain Python" in name else f"networkx {nx.__version__}"
    return [
        figures.Row(name, "lichen", {"seconds": our_s, "times_faster": their_s / our_s}),
        figures.Row(name, baseline, {"seconds": their_s}),
    ]


def networkx_of(graph: Graph) -> nx.Graph:
    """Return the same graph as networkx holds it."""
    nx_graph = nx.Graph()
    nx_graph.add_nodes_from(range(graph.peers))
    nx_graph.add_edges_from(zip(graph.first.tolist(), graph.second.tolist(), strict=True))
    return nx_graph


def levels(graph: nx.Graph) -> list[int]:
    """Return how many nodes lie at each distance from node 0."""
    counts: list[int] = []
    for distance in nx.single_source_shortest_path_length(graph, 0).values():
        counts += [0] * (distance + 1 - len(counts))
        counts[distance] += 1
    return counts


def survivors(graph: nx.Graph, is_gone: list[bool]) -> int:
    """Return the largest part without the nodes that are gone."""
    left = graph.subgraph([node for node in graph if not is_gone[node]])
    return max(map(len, nx.connected_components(left)))


def plain_push_pull(peers: int) -> int:
    """Return the rounds of push-pull, written the way agents usually are."""
    draw = iter(ArrayRng(2, "plain").below(peers - 1, 60 * peers).tolist())
    knows = [False] * peers
    knows[0] = True
    rounds = 0
    while not all(knows):
        rounds += 1
        before = list(knows)
        for peer in range(peers):
            partner = (peer + 1 + next(draw)) % peers
            if before[peer]:
                knows[partner] = True
            elif before[partner]:
                knows[peer] = True
    return rounds


def timed[Result](function: Callable[[], Result]) -> tuple[float, Result]:
    """Return how long a call took, and its result."""
    began = time.perf_counter()
    result = function()
    return time.perf_counter() - began, result


def best[Result](function: Callable[[], Result]) -> tuple[float, Result]:
    """Return the least time of some calls, and the result."""
    return min((timed(function) for _repeat in range(REPEATS)), key=lambda pair: pair[0])


if __name__ == "__main__":
    main()
