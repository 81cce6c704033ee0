"""The method ``social.people``: a page of follows, followers, blocks or another such list.

This module checks the request and converts the result. ``queries/people.py`` reads the lists. A
list is the owner's, or with ``of`` that of another person. ``mutual`` (the friends of both) and
``introducers`` (the person's followers whom the owner follows) exist only for another person.
"""

import asyncio

from lichen.apps.social.api import PEOPLE_KINDS, ListedPerson, ListPeople, PeopleKind, PeoplePage
from lichen.apps.social.publish import check_id
from lichen.apps.social.queries.people import KINDS_OF_OTHERS, PEOPLE_PAGE_MAX, Person, people
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.people.view import NamesView
from lichen.sdk import EVERYTHING, ApiError, Peer, check_limit, method_table
from lichen.words import N_


async def _list_people(peer: Peer, request: ListPeople) -> PeoplePage:
    kind = PEOPLE_KINDS.get(request.kind)
    limit = request.limit
    before = request.before
    if kind is None:
        raise ApiError("usage", N_("kind must be one of: {names}.", names=", ".join(PEOPLE_KINDS)))
    check_limit(limit, PEOPLE_PAGE_MAX)
    # ``EVERYTHING`` is a number beyond any position in the log.
    if before is not None and not 0 <= before < EVERYTHING:
        raise ApiError(
            "usage",
            N_("This is not a valid position in a list."),
            N_("Use “before” from the previous response, or omit it."),
        )
    of = _check_whose_list(kind, request.of)
    await peer.folded("contacts", NamesView.name)
    page = await asyncio.to_thread(
        people, peer, peer.id, kind, of=of, name=request.name, before=before, limit=limit
    )
    return PeoplePage([*map(_as_listed_person, page.people)], page.older_before)


def _check_whose_list(kind: PeopleKind, of: str | None) -> FeedId | None:
    """Return the feed whose list is requested; None for the owner. Raises ApiError."""
    if of is None:
        if kind in {"mutual", "introducers"}:
            raise ApiError("usage", N_("The list {kind} needs a person: use --of.", kind=kind))
        return None
    check_id(of, is_feed_id, N_("feed"))
    if kind not in KINDS_OF_OTHERS:
        names = ", ".join(KINDS_OF_OTHERS)
        raise ApiError("usage", N_("Other people have only these lists: {names}.", names=names))
    return FeedId(of)


def _as_listed_person(person: Person) -> ListedPerson:
    return ListedPerson(
        id=person.feed,
        name=person.face.name,
        mine=person.relation.mine,
        theirs=person.relation.theirs,
        introduced_by=list(person.introduced_by),
        looks_like=person.face.looks_like,
        is_blocked_privately=person.is_blocked_privately,
        message_bytes=person.storage.message_bytes if person.storage else None,
        file_bytes=person.storage.file_bytes if person.storage else None,
    )


METHODS = method_table(_list_people)
