"""Dense or sparse: the best number of links depends on how many messages are harmful.

The networks are random regular graphs of degree 3 to 50, with equal uplinks. Good messages arrive
sooner over more links, until the uplink is the bottleneck. Bad ones infect everybody once catching
x (links - 1) exceeds 1. The score adds both, in rounds; the best degree should fall as
contamination rises.
"""

from lichen.research.experiments.experiment import ResultRow, Values
from lichen.research.graphs.generators import random_regular
from lichen.research.graphs.measures import (
    delivery_rounds,
    infected,
    percentile,
    random_peers,
    reach_without,
    sends_each,
)
from lichen.research.rng import ArrayRng

DEGREES = (3, 4, 5, 6, 8, 10, 14, 20, 30, 50)
SOURCES = 20


def run(seed: int, values: Values) -> list[ResultRow]:
    """Measure every degree, and mark the best."""
    peers = int(values["peers"])
    rows: list[ResultRow] = []
    scores = []
    for degree in DEGREES:
        rng = ArrayRng(seed, "degree", degree)
        graph = random_regular(peers + peers % 2, degree, rng)
        sources = rng.below(graph.peers, SOURCES)
        loss = float(values["loss"])
        rounds = delivery_rounds(graph, sources, rng, uplink=int(values["uplink"]), loss=loss)
        slowest = percentile(rounds, 0.99)
        harm = infected(graph, sources, float(values["catching"]), rng)
        weight = float(values["contamination"]) * float(values["harm_rounds"])
        score = None if slowest is None else slowest + weight * harm
        scores.append(float("inf") if score is None else score)
        is_gone = random_peers(graph, round(float(values["gone"]) * graph.peers), rng)
        rows.append(
            {
                "degree": degree,
                "sends_each": sends_each(graph),
                "rounds_p99": slowest,
                "infected": harm,
                "reach_accident": reach_without(graph, is_gone, SOURCES, loss, rng),
                "score": score,
            }
        )
    for row, score in zip(rows, scores, strict=True):
        row["is_best"] = score == min(scores)
    return rows
