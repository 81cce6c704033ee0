"""Compare terms.txt and the table of actions with the published vocabulary; see SOURCE.md."""

import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from rdflib import OWL, RDF, RDFS, Graph, Namespace

from lichen.apps.market.rules import ACTIONS

VF = Namespace("https://w3id.org/valueflows/ont/vf#")
_ROLES = {"from": "update", "to": "updateTo"}
_SIGNS = {
    "00": "",
    "+0": "increment",
    "-0": "decrement",
    "0+": "incrementTo",
    "-+": "decrementIncrement",
}
EFFECTS = {
    "side": ("inputOutput", {"both": "outputInput"}),
    "creates": ("createResource", {"from": "optional", "to": "optionalTo"}),
    "pairs_with": ("pairsWith", {}),
    **{name: (f"{name}Effect", _SIGNS) for name in ("accounting", "onhand")},
    **{
        name: (f"{name}Effect", _ROLES)
        for name in ("location", "accountable", "stage", "state", "contained")
    },
}


def fits(graph: Graph, name: str, allowed: Any) -> bool:
    """Return whether a class, an individual or a datatype is in a domain or a range."""
    union = graph.value(allowed, OWL.unionOf)
    kinds = {*graph.transitive_objects(VF[name], RDFS.subClassOf), *graph[VF[name] : RDF.type]}
    names = {kind.split("#")[-1] for kind in kinds}
    names |= {"numericUnion"} if name == "decimal" else set()
    return any(member.fragment in names for member in (graph.items(union) if union else [allowed]))


def differences(graph: Graph, uses: list[list[str]]) -> Iterator[str]:
    for kind, term, target, _least, most in uses:
        for name, side in ((kind, RDFS.domain), (target, RDFS.range)):
            allowed = graph.value(VF[term], side)
            if allowed is None or not fits(graph, name, allowed):
                yield f"{name} is not in the {side.fragment} of {term}"
        bound = graph.value(VF[term], OWL.maxCardinality | OWL.cardinality)
        if bound and int(most) > int(bound):
            yield f"{kind} has too many {term}"
    always = {(kind, VF[term]) for kind, term, _, least, _ in uses if int(least)}
    for term in graph.subjects(OWL.cardinality):
        for kind in {use[0] for use in uses}:
            if fits(graph, kind, graph.value(term, RDFS.domain)) and (kind, term) not in always:
                yield f"{kind} lacks {term.fragment}"
    for name in {subject.fragment for subject in graph.subjects(RDF.type, VF.Action)} ^ set(
        ACTIONS
    ):
        yield f"only one side has the action {name}"
    for name, action in ACTIONS.items():
        for field, (term, codes) in EFFECTS.items():
            our_effect = getattr(action, field)
            their_effect = graph.value(VF[name], VF[term])
            if VF[codes.get(our_effect, our_effect) or "notApplicable"] != their_effect:
                yield f"{term} of {name} is {their_effect}"


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: compare.py PATH/all_vf.TTL")
    published = Graph().parse(data=Path(sys.argv[1]).read_bytes(), format="turtle")
    lines = Path(__file__).with_name("terms.txt").read_text().splitlines()
    found = list(differences(published, [line.split() for line in lines]))
    print(*found, f"{len(lines)} uses, {len(ACTIONS)} actions: {len(found)} differences", sep="\n")
    sys.exit(bool(found))
