"""The words that people read for the fields of results. JSON keeps the fields' names."""

from collections.abc import Sequence

from lichen.research.experiments.experiment import Measured, ResultRow, Run
from lichen.words import N_, Words

KEYS = {
    "net": N_("network"),
    "way": N_("method"),
    "rule": N_("method"),
    "degree": N_("links of each peer"),
}
"""Fields that tell the rows of one run apart."""
SHARES = {
    "delivery": N_("delivered"),
    "fault_tolerance": N_("cuts that isolate no town"),
    "infected": N_("infected by a bad message"),
    "lost_alone": N_("packets lost by one sender"),
    "lost_in_crowd": N_("packets lost by many senders"),
    "reach": N_("share of living peers reached"),
    "reach_accident": N_("reached after accidents"),
    "reach_attack": N_("reached after an attack"),
    "robustness": N_("robustness"),
    "utilisation": N_("share of the link in use"),
}
"""Fields that are shown as percentages."""
TIMES = {
    "all_s": N_("seconds until all feeds are complete"),
    "first_s": N_("seconds until one followed feed is complete"),
    "hops_last": N_("hops until all know"),
    "hops_p50": N_("hops until half know"),
    "hops_p99": N_("hops until 99 % know"),
    "latency_p50_s": N_("seconds until half are delivered"),
    "latency_p99_s": N_("seconds until 99 % are delivered"),
    "least_s": N_("least possible seconds for the followed feeds"),
    "near_s": N_("seconds until all followed feeds are complete"),
    "rounds": N_("rounds"),
    "rounds_all": N_("rounds until the last delivery"),
    "rounds_p50": N_("rounds until half know"),
    "rounds_p90": N_("rounds until 90 % know"),
    "rounds_p90_quiet": N_("rounds until 90 % know, without loss"),
    "rounds_p99": N_("rounds until 99 % know"),
    "score": N_("rounds plus the harm of bad messages"),
    "virtual_s": N_("simulated seconds"),
}
"""Fields in which None means never."""
AMONG_REACHED = {
    "rounds_p50": N_("rounds until half of those reached know"),
    "rounds_p99": N_("rounds until 99 % of those reached know"),
}
"""The experiment ``broadcast`` counts only the peers that a method reaches."""
FIELDS = {
    **KEYS,
    **SHARES,
    **TIMES,
    "bits_each": N_("bits for each peer"),
    "bytes": N_("bytes sent in all"),
    "bytes_each": N_("bytes for each delivery"),
    "conflicts": N_("pairs of adjacent leaders"),
    "copies_each": N_("copies for each peer"),
    "events": N_("simulated events"),
    "grown_km": N_("kilometres of tube grown"),
    "is_best": N_("best number of links"),
    "is_best_of_both": N_("no other is faster and more robust"),
    "is_connected": N_("all towns joined"),
    "journey_ratio": N_("mean journey (shortest tree = 1)"),
    "kept_km": N_("kilometres of tube kept"),
    "leaders": N_("leaders elected"),
    "length_each": N_("length of links for each peer"),
    "length_ratio": N_("total length (shortest tree = 1)"),
    "links": N_("links in all"),
    "links_each": N_("links of each peer"),
    "links_max": N_("links of the largest hub"),
    "messages": N_("messages written"),
    "messages_each": N_("messages for each peer"),
    "near_messages": N_("messages in followed feeds"),
    "notes_each": N_("control notes for each delivery"),
    "queue": N_("packets queued by one sender"),
    "reached": N_("peers reached"),
    "redundancy": N_("extra copies for each delivery"),
    "sends": N_("copies sent in all"),
    "sends_each": N_("copies for each peer"),
    "towns": N_("towns"),
    "trace_hash": N_("hash of all events"),
    "undecided": N_("peers that never decide"),
    "without_leader": N_("peers without a leader"),
}
NAMES = {
    "clique": N_("all to all"),
    "star": N_("star"),
    "tree": N_("tree"),
    "ring": N_("ring"),
    "lattice": N_("grid"),
    "regular": N_("random links"),
    "scale-free": N_("a few hubs"),
    "small-world": N_("small world"),
    "beeps, feedback": N_("adaptive beeps"),
    "beeps, sweep": N_("scheduled beeps"),
    "random numbers": N_("random numbers"),
    "names, coordinated": N_("names, coordinated"),
    "acknowledged tree": N_("acknowledged tree"),
    "flooding": N_("flooding"),
    "push-pull": N_("asking neighbours"),
    "ants": N_("ants"),
}
"""The values of the ``KEYS``."""


def field_label(field: str, words: Words) -> str:
    """Return what a field measures."""
    return words.gettext(FIELDS[field])


def run_label(field: str, runs: Sequence[Run], words: Words) -> str:
    """Return what a field measures in these runs; it differs between experiments."""
    if runs[0].experiment == "broadcast" and field in AMONG_REACHED:
        return words.gettext(AMONG_REACHED[field])
    if field == "reach_accident" and len({run.parameters["gone"] for run in runs}) == 1:
        share = percent(float(runs[0].parameters["gone"]), words)
        return words.gettext("reached after {share} of peers fail").format(share=share)
    return field_label(field, words)


def name_label(name: str, words: Words) -> str:
    """Return the name of a network or a method in everyday words."""
    return words.gettext(NAMES[name]) if name in NAMES else name


def row_label(row: ResultRow, words: Words) -> str:
    """Return what tells a row from the others of its run; empty if it is the only one."""
    if "degree" in row:
        return words.gettext("links: {count}").format(count=row["degree"])
    return next((name_label(str(row[key]), words) for key in KEYS if key in row), "")


def table_fields(row: ResultRow) -> list[str]:
    """Return the fields that are no curves."""
    return [field for field, value in row.items() if not isinstance(value, list)]


def cell(field: str, value: Measured, words: Words) -> str:
    """Format the value of a field."""
    if field in KEYS:
        return name_label(str(value), words)
    if value is None and field not in TIMES:
        return "-"
    if field in SHARES and isinstance(value, int | float):
        return percent(value, words, 2)
    return figure(value, words)


def figure(value: Measured, words: Words) -> str:
    """Format a value compactly."""
    if value is None:
        return words.gettext("never")
    if isinstance(value, bool):
        return words.gettext("yes") if value else words.gettext("no")
    if isinstance(value, float):
        digits = f"{value:.4g}"
        # ``number`` keeps three decimals, and would show a rare event as 0.
        return digits if abs(value) < 0.001 else words.number(float(digits))
    return words.number(value) if isinstance(value, int) else str(value)


def percent(share: float, words: Words, digits: int = 0) -> str:
    """Format a share as a percentage."""
    return f"{words.number(round(100 * share, digits))}\N{NO-BREAK SPACE}%"
