"""Scuttlebutt reconciliation under load: digests, packets that fill up, and flow control.

R. van Renesse, D. Dumitriu, V. Gough, C. Thomas, "Efficient reconciliation and flow control for
anti-entropy protocols", LADIS 2008. Once a second each participant compares digests with one
other, and each gets what it lacks, oldest first and without a gap, the largest backlog first
(scuttle-depth), up to one packet. With flow control, a participant that fills a packet lowers its
rate of new updates by a share, and otherwise raises it by a step; two that meet average their
rates.
"""

import msgspec
import numpy as np

from lichen.research.rng import ArrayRng, Floats, Ints


class RateControl(msgspec.Struct, frozen=True):
    """The parameters of flow control."""

    step: float
    share: float


class Reconciled(msgspec.Struct, frozen=True):
    """The result of a run."""

    staleness: Floats
    """For each second, the age of the oldest update that some participant lacks."""
    rates: Floats
    """Updates a second of each participant at the end."""


def reconcile(
    wanted: Floats, packet: int, seconds: int, control: RateControl | None, rng: ArrayRng
) -> Reconciled:
    """Simulate updates and reconciliation. ``wanted`` is each participant's desired rate."""
    count = len(wanted)
    known = np.zeros((count, count), dtype=np.int64)
    update_counts = np.zeros((seconds + 1, count), dtype=np.int64)
    credit = rng.fractions(count)
    rates = wanted.copy() if control is None else wanted * rng.fractions(count)
    staleness = np.zeros(seconds)
    own = np.arange(count)
    for now in range(seconds):
        credit += rates
        known[own, own] += credit.astype(np.int64)
        credit %= 1
        update_counts[now + 1] = known[own, own]
        for caller in rng.order(count):
            other = int(rng.others(count, np.array([caller]))[0])
            is_full = _send(known, caller, other, packet), _send(known, other, caller, packet)
            if control is not None:
                rates[caller] = rates[other] = (rates[caller] + rates[other]) / 2
                for sender, full in zip((caller, other), is_full, strict=True):
                    rates[sender] *= 1 - control.share if full else 1
                    rates[sender] += 0 if full else control.step
                    rates[sender] = min(rates[sender], wanted[sender])
        oldest = _first_missed(update_counts[: now + 2], known.min(axis=0))
        staleness[now] = now + 1 - oldest
    return Reconciled(staleness, rates)


def fairness(rates: Floats) -> float:
    """Return Jain's index: 1 if all are alike, 1/n if one has everything."""
    return float(rates.sum() ** 2 / (len(rates) * (rates**2).sum()))


def _send(known: Ints, sender: int, receiver: int, packet: int) -> bool:
    """Fill one packet; return whether updates were left over."""
    missing = np.maximum(known[sender] - known[receiver], 0)
    order = np.argsort(-missing, kind="stable")
    before = np.cumsum(missing[order]) - missing[order]
    known[receiver, order] += np.clip(packet - before, 0, missing[order])
    return bool(missing.sum() > packet)


def _first_missed(update_counts: Ints, known_by_all: Ints) -> int:
    """Return the second in which the oldest update that somebody misses was made; else the last."""
    is_missed = (update_counts > known_by_all).any(axis=1)
    return int(np.argmax(is_missed)) if is_missed.any() else len(update_counts) - 1
