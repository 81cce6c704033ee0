"""``POST /probe`` describes the objects, or checks them against the description in ``saved``."""

import json
from typing import Any

from lichen.node.attachments.attaching import attach_files
from lichen.people.circle import circle_of
from surface import check, describe

from lichen.library import CallError, StartError
from lichen.node.app import App, answer
from lichen.node.errors import ApiError
from lichen.node.page import Page, Sent

OBJECTS = (
    "call",
    "visit",
    "visit.words",
    "visit.uploads['upload']",
    "written",
    "peer",
    "peer.blobs",
    "peer.desk",
    "peer.further",
    "peer.groups",
    "peer.groups.all()[0]",
    "peer.groups.invitations()[0]",
    "peer.log",
    "peer.log.get(ids['post'])",
    "peer.private",
    "peer.private.drafts",
    "peer.private.facts",
    "peer.private.get(ids['letter'])",
    "peer.private.views",
    "peer.standing()",
    "peer.views",
    "circle_of(peer, peer.id)",
    "circle_of(peer, peer.id).cause_of(ids['eve'], {})",
    "answer(print)",
    "ApiError('usage', 'text', 'hint')",
    "CallError('text', 'name')",
    "StartError('text', 'name')",
)
FUNCTIONS = {function.__name__: function for function in (answer, ApiError, CallError, StartError)}
FUNCTIONS["circle_of"] = circle_of
calls: list[Any] = []


async def remember(call: Any) -> None:
    calls.append(call)


async def examine(visit: Any) -> Sent:
    scope = FUNCTIONS | {
        "call": calls[-1],
        "visit": visit,
        "peer": visit.peer,
        "ids": calls[-1].options(),
        "written": await attach_files(visit, is_private=False),
    }
    if "saved" not in visit.form:
        result: Any = {code: describe(eval(code, scope)) for code in OBJECTS}
    else:
        result = []
        for code, members in json.loads(visit.form["saved"]).items():
            try:
                result += check(code, eval(code, scope), members)
            except (AttributeError, TypeError) as error:
                result.append(f"{code}: {error}")
    return Sent(json.dumps(result).encode(), "application/json")


APP = App(
    name="probe",
    package="probe",
    methods={"probe.remember": answer(remember)},
    pages=(Page("/probe", examine, "POST"),),
)
