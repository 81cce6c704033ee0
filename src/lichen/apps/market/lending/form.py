"""The form that offers something to a private circle, or edits such an offer.

An offer has a ``side`` (``have`` or ``need``) and a ``way`` (``give``, ``lend``, ``sell`` or
``help``). This form asks only for one ``choice``: “I lend”, “I give” or “I need”. When it edits an
offer, it sends that offer's id as ``replaces``, and its side and way, in hidden fields.

``pages.py`` has the routes, and ``offers/actions.py`` checks and publishes the offer. A ``Scope``
is a private circle of which the owner is a member; ``open_scope`` raises ApiError for any other.
"""

from collections.abc import Mapping
from functools import partial

import msgspec

from lichen.appkit.pictures import add_private_picture
from lichen.apps.market.drafts import draft_of
from lichen.apps.market.offers import actions
from lichen.apps.market.offers.api import FORM_FIELDS, AddOffer
from lichen.apps.market.offers.content import is_picture_link
from lichen.apps.market.offers.scopes import Scope, open_scope
from lichen.apps.market.paths import circle_offers_path
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Shown, Visit, message_at

CHOICES = {"lend": ("have", "lend"), "give": ("have", "give"), "need": ("need", "lend")}
"""The side and way of each choice. A need gets ``lend``, though it may be for anything."""


async def compose(visit: Visit) -> Answer:
    """Lead from the entry “Lend or give” in a circle's menu to the form."""
    scope = await open_scope(visit.peer, visit.form.get("circle", ""))
    return Moved(f"{circle_offers_path(scope.circle.id)}/add")


async def show_new(visit: Visit) -> Answer:
    """Show the empty form."""
    scope = await open_scope(visit.peer, message_at(visit, "circle"))
    return show(visit, scope, {"side": visit.query.get("side", ""), "way": "lend"})


async def save(visit: Visit) -> Answer:
    """Send the offer; on an error, show the form again with its input and picture."""
    peer = visit.peer
    form = visit.form
    scope = await open_scope(peer, message_at(visit, "circle"))
    typed = {name: form.get(name, "") for name in FORM_FIELDS}
    # An edited offer keeps a way that the form has no choice for, such as help, unless the choice
    # was changed. A sale becomes a gift, which ``actions.add`` makes a sale if it has a price.
    if form.get("choice") != _choice_of(typed) or typed["way"] in {"", "sell"}:
        typed["side"], typed["way"] = CHOICES.get(form.get("choice", ""), CHOICES["lend"])
    # ``image`` is the link of an earlier upload, which for a circle must be encrypted.
    if form.get("no-image") or not is_picture_link(typed["image"], is_private=True):
        typed["image"] = ""
    try:
        if (upload := visit.uploads.get("picture")) is not None:
            typed["image"] = await add_private_picture(peer, upload)
        fields = {**typed, "circle": scope.circle.id, "language": visit.words.language}
        await actions.add(peer, msgspec.convert(fields, AddOffer), visit.now * 1000)
    except ApiError as error:
        return show(visit, scope, typed, error)
    return Moved(circle_offers_path(scope.circle.id))


def show(
    visit: Visit, scope: Scope, typed: Mapping[str, str], error: ApiError | None = None
) -> Answer:
    """Show the form with the fields ``typed``, and with the ``error`` for which it was refused."""
    fields = {name: typed.get(name, "") for name in FORM_FIELDS}
    data = {
        "circle": scope.label,
        "typed": {**fields, "choice": _choice_of(fields)},
        "days_max": actions.DAYS_MAX,
        "fault": error,
    }
    # The template looks up the form's saved draft. ``template_only`` keeps that from scripts.
    draft = {"draft_of": partial(draft_of, visit)}
    return Shown("market/lending/form.html", data, 400 if error else 200, template_only=draft)


def _choice_of(typed: Mapping[str, str]) -> str:
    """Return the choice that stands for a side and way. A sale or help counts as giving."""
    if typed["side"] == "need":
        return "need"
    return "lend" if typed["way"] == "lend" else "give"
