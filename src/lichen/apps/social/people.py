"""The method ``social.people`` for local programs: lists of people, page by page."""

import asyncio
from typing import TypeGuard, get_args

from lichen.apps.social.names import NAMING_METHODS
from lichen.apps.social.queries.people import (
    KINDS_OF_OTHERS,
    PEOPLE_PAGE_MAX,
    PeopleKind,
    Person,
    people,
)
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.app import Call, Method, answer
from lichen.node.errors import ApiError
from lichen.people.view import NamesView
from lichen.store.views.queries import EVERYTHING
from lichen.words import N_

LIMIT_DEFAULT = 50
KINDS: dict[JsonValue, PeopleKind] = {kind: kind for kind in get_args(PeopleKind)}


async def list_people(call: Call) -> JsonValue:
    """Answer ``{kind, of, name, limit, before}``, which are as for ``people``.

    The answer is ``{people: [{id, name, mine, theirs, introducedBy}], before}``; ``before`` is
    where the next page goes on, null after the last. Where they apply, a person also has
    ``looksLike``, ``isBlockedPrivately``, ``messageBytes`` and ``fileBytes``.
    """
    options = call.options()
    kind, limit = (
        KINDS.get(str(options.get("kind", "follows"))),
        options.get("limit", LIMIT_DEFAULT),
    )
    name, before = options.get("name", ""), options.get("before")
    if kind is None:
        raise ApiError(
            "usage", N_("kind must be one of: {names}.", names=", ".join(map(str, KINDS)))
        )
    if not isinstance(name, str):
        raise ApiError("usage", N_("{name} must be a text.", name="name"))
    if not _is_number(limit) or not 1 <= limit <= PEOPLE_PAGE_MAX:
        raise ApiError(
            "usage", N_("limit must be a whole number up to {most}.", most=PEOPLE_PAGE_MAX)
        )
    if before is not None and not (_is_number(before) and 0 <= before < EVERYTHING):
        raise ApiError(
            "usage",
            N_("This is not a valid position in a list."),
            N_("Use “before” from the previous response, or omit it."),
        )
    of = _whose(kind, options.get("of"))
    await call.peer.folded("contacts", NamesView.name)
    page = await asyncio.to_thread(
        people, call.peer, call.peer.id, kind, of=of, name=name, before=before, limit=limit
    )
    return {"people": [_encode(each) for each in page.people], "before": page.older_before}


def _whose(kind: PeopleKind, of: JsonValue) -> FeedId | None:
    """Return whose list is asked for, None for one's own. Raises ApiError."""
    if of is None:
        if kind in {"mutual", "introducers"}:
            raise ApiError("usage", N_("The list {kind} needs a person: use --of.", kind=kind))
        return None
    if not is_feed_id(of):
        raise ApiError("usage", N_("{id} is not the id of a {kind}.", id=repr(of), kind=N_("feed")))
    if kind not in KINDS_OF_OTHERS:
        names = ", ".join(KINDS_OF_OTHERS)
        raise ApiError("usage", N_("Other people have only these lists: {names}.", names=names))
    return of


def _is_number(value: JsonValue) -> TypeGuard[int]:
    return isinstance(value, int) and not isinstance(value, bool)


def _encode(person: Person) -> JsonValue:
    found: dict[str, JsonValue] = {
        "id": person.feed,
        "name": person.face.name,
        "mine": person.relation.mine,
        "theirs": person.relation.theirs,
        "introducedBy": list(person.introduced_by),
    }
    if person.face.looks_like:
        found["looksLike"] = person.face.looks_like
    if person.is_blocked_privately:
        found["isBlockedPrivately"] = True
    if used := person.storage:
        found |= {"messageBytes": used.message_bytes, "fileBytes": used.file_bytes}
    return found


PEOPLE_METHODS: dict[str, Method] = {
    "social.people": answer(list_people, reads="always"),
    **NAMING_METHODS,
}
