"""Summaries of plots, in a few sentences generated from their figures."""

from collections.abc import Callable, Iterable, Sequence
from math import isnan

from lichen.research.experiments.experiment import ResultRow, Run
from lichen.research.experiments.topology import NETS, best_of_both
from lichen.research.report.labels import figure, name_label, percent
from lichen.words import Words

Read = Callable[[Sequence[Run], Words], str]


def summary(runs: Sequence[Run], words: Words) -> str:
    """Return sentences about runs with the same parameters; none for some experiments."""
    read = SUMMARIES.get(runs[0].experiment)
    text = read(runs, words) if read else ""
    if text and len(runs) > 1:
        text += " " + words.gettext("These figures are means over the seeds.")
    elif text and "reach_accident" in runs[0].results[0]:
        text += " " + words.gettext(
            "The peers that fail are one random draw, which may hit a hub. "
            "For a mean over several seeds, use: lichen lab sweep {experiment}"
        ).format(experiment=runs[0].experiment)
    return text


def means(runs: Sequence[Run], key: str, *columns: str) -> dict[str, list[float]]:
    """Return the means of columns over runs, for each value of the column ``key``.

    A missing value, such as a round that never came, makes the mean NaN.
    """
    rows: dict[str, list[ResultRow]] = {}
    for run in runs:
        for row in run.results:
            rows.setdefault(str(row[key]), []).append(row)
    return {
        name: [sum(number(row[column]) for row in own) / len(own) for column in columns]
        for name, own in rows.items()
    }


def number(value: object) -> float:
    """Return a figure as a float, or NaN if it is missing."""
    return float(value) if isinstance(value, int | float) else float("nan")


def _slime(runs: Sequence[Run], words: Words) -> str:
    _ = words.gettext
    fields = ("grown_km", "kept_km", "length_ratio", "journey_ratio", "fault_tolerance")
    ((towns, (grown_km, kept_km, length, journey, tolerance)),) = means(
        runs, "towns", *fields
    ).items()
    growth = _(
        "The mould grew {grown} km of tubes between {towns} towns, and kept the {kept} km that "
        "carried the most food."
    ).format(grown=words.number(round(grown_km)), towns=towns, kept=words.number(round(kept_km)))
    if not all(run.results[0]["is_connected"] for run in runs):
        return growth + " " + _("Some towns were cut off. Try a larger --flow or more --points.")
    network = _(
        "Compared with the shortest tree of lines that joins them all, it needs {length} times as "
        "much tube, and the mean journey is {journey} as long. Any cut splits that tree, but "
        "the mould has a way around {tolerance} of all cuts."
    ).format(
        length=words.number(round(length, 1)),
        journey=percent(journey, words),
        tolerance=percent(tolerance, words),
    )
    return f"{growth} {network}"


def _ants(runs: Sequence[Run], words: Words) -> str:
    means_by_rule = means(runs, "rule", "utilisation", "queue", "lost_in_crowd")
    figures = {}
    for rule, (used, queue, lost) in means_by_rule.items():
        figures[f"{rule.lower()}_used"] = percent(used, words)
        figures[f"{rule.lower()}_queue"] = words.number(round(queue, 1))
        figures[f"{rule.lower()}_lost"] = percent(lost, words, 1)
    return words.gettext(
        "Alone on a link that narrows and widens again, the ants used {ants_used} of it, and TCP "
        "{tcp_used}. On average, the ants kept {ants_queue} packets waiting, and TCP {tcp_queue}. "
        "When {senders} senders shared a link, the ants lost {ants_lost} of their packets, and "
        "TCP, which slows down after a loss, lost {tcp_lost}."
    ).format(senders=runs[0].parameters["senders"], **figures)


def _topology(runs: Sequence[Run], words: Words) -> str:
    _ = words.gettext
    means_by_net = means(runs, "net", "rounds_p90", "robustness", "length_each")
    came = {name: row for name, row in means_by_net.items() if row[0] == row[0]}
    best = [
        _("{net} ({rounds} rounds, robustness {robustness})").format(
            net=name_label(name, words),
            rounds=words.number(round(row[0], 1)),
            robustness=percent(row[1], words, 2),
        )
        for name, row in pareto_front(came).items()
    ]
    late = [name_label(name, words) for name in means_by_net if name not in came]
    missing = [name_label(name, words) for name in NETS if name not in means_by_net]
    lists = {
        _("Best in speed, in robustness or in a mix of both: {nets}."): best,
        _("The news never reaches 90 % of the peers in: {nets}."): late,
        _("Left out, because the links would be too long: {nets}."): missing,
    }
    setting = _("News spreads in rounds through networks that lose {share} of all copies.")
    text = [setting.format(share=percent(number(runs[0].parameters["loss"]), words, 1))]
    if runs[0].parameters["cost"] == "length":
        text.append(_("Each may use the same length of cable, so long links are expensive."))
    text += [line.format(nets=_list(nets, words)) for line, nets in lists.items() if nets]
    if "small-world" in came and "regular" in came:
        text.append(_small_world(came["small-world"], came["regular"], words))
    return " ".join(text)


def _small_world(own: list[float], other: list[float], words: Words) -> str:
    return words.gettext(
        "Compared with random links, the small world needs {time} of the time and {length} of the "
        "cable, and its robustness is {own} against {other}."
    ).format(
        time=percent(own[0] / other[0], words),
        length=percent(own[2] / other[2], words),
        own=percent(own[1], words, 2),
        other=percent(other[1], words, 2),
    )


def pareto_front(came: dict[str, list[float]]) -> dict[str, list[float]]:
    """Return the networks that no other beats in rounds and robustness, fastest first."""
    rows: list[ResultRow] = [{"rounds_p90": row[0], "robustness": row[1]} for row in came.values()]
    chosen = dict(zip(came, best_of_both(rows), strict=True))
    return {name: came[name] for name in sorted(came, key=lambda n: came[n][0]) if chosen[name]}


def _degree(runs: Sequence[Run], words: Words) -> str:
    means_by_degree = means(runs, "degree", "score", "rounds_p99", "infected")
    scored = {links: row for links, row in means_by_degree.items() if not isnan(row[0])}
    if not scored:
        return words.gettext("With no number of links does the news reach 99 % of the peers.")
    best = min(scored, key=lambda links: scored[links][0])
    _score, rounds, infected = scored[best]
    return words.gettext(
        "The best number of links is {links}: news reaches 99 % of the peers in {rounds} rounds, "
        "and a bad message reaches {infected} of them."
    ).format(
        links=words.number(int(best)),
        rounds=words.number(round(rounds, 1)),
        infected=percent(infected, words, 1),
    )


def _election(runs: Sequence[Run], words: Words) -> str:
    _ = words.gettext
    names = ("messages_each", "bits_each", "rounds", "conflicts", "undecided", "without_leader")
    means_by_method = means(runs, "way", *names)
    least = min(means_by_method, key=lambda method: means_by_method[method][1])
    most = max(means_by_method, key=lambda method: means_by_method[method][1])
    faults = [
        _(
            "{way}: {conflicts} pairs of adjacent leaders, {undecided} peers undecided, {without} "
            "without a leader"
        ).format(
            way=name_label(method, words),
            **_figures(row[3:], words, "conflicts", "undecided", "without"),
        )
        for method, row in means_by_method.items()
        if any(row[3:])
    ]
    values = runs[0].parameters
    world = (
        _("With {lost} of messages lost and {silent} of peers silent, {faults}.")
        if faults
        else _(
            "With {lost} of messages lost and {silent} of peers silent, every way ends without a "
            "fault."
        )
    ).format(
        lost=_percent(number(values["loss"])),
        silent=_percent(number(values["silent"])),
        faults="; ".join(faults),
    )
    return f"{_costs(means_by_method, (least, most), words)} {world}"


def _broadcast(runs: Sequence[Run], words: Words) -> str:
    _ = words.gettext
    means_by_method = means(runs, "way", "messages_each", "bits_each", "rounds_all", "reach")
    reach = [
        _("{way} reaches {share} %").format(
            way=name_label(method, words), share=f"{100 * row[3]:.1f}"
        )
        for method, row in means_by_method.items()
    ]
    values = runs[0].parameters
    world = _("With {lost} of messages lost and {gone} of peers gone: {reach} of those left.")
    text = world.format(
        lost=_percent(number(values["loss"])),
        gone=_percent(number(values["gone"])),
        reach=_list(reach, words),
    )
    return f"{_costs(means_by_method, means_by_method, words)} {text}"


def _gossip(runs: Sequence[Run], words: Words) -> str:
    return words.gettext(
        "{share} of the messages were delivered, half of them within {seconds} seconds."
    ).format(
        share=percent(_mean(runs, "delivery"), words, 1),
        seconds=figure(_mean(runs, "latency_p50_s"), words),
    )


def _joining(runs: Sequence[Run], words: Words) -> str:
    return words.gettext(
        "The newcomer had the feeds that it follows after {near} seconds, and all after {whole}."
    ).format(near=figure(_mean(runs, "near_s"), words), whole=figure(_mean(runs, "all_s"), words))


def _mean(runs: Sequence[Run], column: str) -> float:
    return sum(number(run.results[0][column]) for run in runs) / len(runs)


def _costs(means_by_method: dict[str, list[float]], methods: Iterable[str], words: Words) -> str:
    template = words.gettext("{way}: {messages} messages, {bits} bits a peer, {rounds} rounds")
    costs = (
        template.format(
            way=name_label(method, words),
            **_figures(means_by_method[method], words, "messages", "bits", "rounds"),
        )
        for method in methods
    )
    return words.gettext("Cost: {ways}.").format(ways="; ".join(costs))


def _figures(row: Sequence[float], words: Words, *names: str) -> dict[str, str]:
    """Return figures by name, written as in the table. NaN is a round that never came."""
    return {
        name: figure(None if isnan(value) else value, words)
        for name, value in zip(names, row, strict=False)
    }


def _percent(share: float) -> str:
    return f"{100 * share:.3g} %"


def _list(names: Sequence[str], words: Words) -> str:
    if len(names) == 1:
        return names[0]
    return words.gettext("{names} and {last}").format(names=", ".join(names[:-1]), last=names[-1])


SUMMARIES: dict[str, Read] = {
    "topology": _topology,
    "degree": _degree,
    "election": _election,
    "broadcast": _broadcast,
    "gossip": _gossip,
    "joining": _joining,
    "slime": _slime,
    "ants": _ants,
}
