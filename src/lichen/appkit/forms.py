"""Forms that are read into a request, and shown again with the error if the request fails.

An app writes two functions for a form: a ``Show`` that renders its page, usually with
``shown_form``, and a ``Submit`` that acts. ``form_page`` makes the routes for both. A ``Visit`` is
one request for a page. ``read_form`` lets a ``Submit`` build the same typed request as the API
takes.
"""

from collections.abc import Awaitable, Callable, Mapping
from typing import Any

import msgspec

from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Page, Shown, Visit
from lichen.node.interface.requests import BaseRequest, wrong_call
from lichen.words import N_

type Show[AnyVisit: Visit] = Callable[[AnyVisit, ApiError | None], Awaitable[Answer]]
"""Shows a page, with the error of its form if there is one."""
type Submit[AnyVisit: Visit] = Callable[[AnyVisit], Awaitable[Answer]]
"""Performs the action of a form, and returns where to go on. Raises ApiError."""

_SWITCH = {"on": True, "yes": True, "off": False, "no": False, "": False}
"""What forms send for a boolean, besides ``1``, ``0``, ``true`` and ``false``.

msgspec converts those four by itself.
"""


def form_page[AnyVisit: Visit](
    path: str, show: Show[AnyVisit], submit: Submit[AnyVisit]
) -> tuple[Page, Page]:
    """Return two routes for one path: GET shows the page, and POST submits its form."""
    return Page(path, lambda visit: show(visit, None)), form_action(path, show, submit)


def form_action[AnyVisit: Visit](path: str, show: Show[AnyVisit], submit: Submit[AnyVisit]) -> Page:
    """Return the POST route of a form. If ``submit`` raises ApiError, ``show`` answers with it."""

    async def post(visit: AnyVisit) -> Answer:
        try:
            return await submit(visit)
        except ApiError as error:
            return await show(visit, error)

    return Page(path, post, "POST")


def by_act[AnyVisit: Visit](actions: Mapping[str, Submit[AnyVisit]]) -> Submit[AnyVisit]:
    """Return the action of a form with several buttons, which the field ``act`` tells apart."""

    async def submit(visit: AnyVisit) -> Answer:
        action = actions.get(visit.form.get("act", ""))
        if action is None:
            raise ApiError("usage", N_("This form could not be read."))
        return await action(visit)

    return submit


def read_form[AnyRequest: BaseRequest[Any]](
    visit: Visit, kind: type[AnyRequest], *fields: str, **fixed: object
) -> AnyRequest:
    """Return a request of the class ``kind``, filled in from a form. Raises ApiError.

    The form sets only the members in ``fields``, so that a browser cannot set any other. The page
    sets those in ``fixed``. Both use the members' Python names. A field that was not sent, such as
    a box that is not ticked, keeps its default.
    """
    members = {member.name: member for member in msgspec.structs.fields(kind)}
    values = {members[name].encode_name: value for name, value in fixed.items()}
    for name in fields:
        member = members[name]
        text = visit.form.get(name)
        if text is not None:
            is_switch = member.type in (bool, bool | None)
            values[member.encode_name] = _SWITCH.get(text, text) if is_switch else text
    try:
        # A form has only texts. ``strict=False`` turns them into numbers and booleans.
        request: AnyRequest = msgspec.convert(values, kind, strict=False)
    except msgspec.ValidationError as error:
        raise wrong_call(kind.METHOD, error) from error
    return request


def shown_form(
    visit: Visit, template: str, data: Mapping[str, object], error: ApiError | None
) -> Shown:
    """Return a page whose template also gets the error as ``fault``, and the input as ``typed``."""
    return Shown(template, {**data, "fault": error, "typed": visit.form}, 400 if error else 200)
