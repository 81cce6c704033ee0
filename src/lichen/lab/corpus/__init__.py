"""Generates the log of a fictional network from a seed, for benchmarks and tests.

Keys and signatures are real. People follow, post, reply, like and block in many scripts, and edge
cases occur in known shares. Only ``Random.random`` is used, because Python guarantees its sequence
across versions.
"""

from lichen.lab.corpus.generator import CorpusSummary, generate_corpus

__all__ = ["CorpusSummary", "generate_corpus"]
