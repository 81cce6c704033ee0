"""The names that a viewer sees for people, messages and blobs, and lookup by name.

Private names are included if the store is a peer that can read them. Use ``is_public`` for anything
that leaves this machine.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from heapq import merge
from itertools import chain, groupby, islice
from typing import Any, Protocol, TypeGuard

from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.people.network import SocialNetwork, as_list, network_of
from lichen.people.records import Records
from lichen.people.rules import (
    AGREEING_MIN,
    NAME_CHARACTERS_MAX,
    Claim,
    Name,
    name_skeleton,
    plain_name,
    rank_users,
)
from lichen.text.lines import clean_line

NAMESAKES_MAX = 1_000
"""Feeds with one name that are returned at once."""
SUBJECTS_AT_ONCE = 50
"""Subjects whose names are read in one query during a lookup."""
LABEL_CHARACTERS = 8
"""Characters of an id that stand for a missing name in a mention."""
CLAIMS_MAX = 20_000
"""Claims of strangers read for one page: a hundred feeds, each named by two hundred."""


class Acquainted(Protocol):
    """A store that knows names outside the public views: a running peer."""

    def private_names(self) -> Mapping[str, str]:
        """Return the names that the owner gave in private, by subject."""

    def asked_names(self) -> Mapping[str, str]:
        """Return the names with which people joined the owner's circles, by feed."""

    def given_names(self, among: Collection[FeedId] = ()) -> Mapping[FeedId, Sequence[str]]:
        """Return each person's names in the private circles that the owner shares with some."""

    def hosts(self) -> Mapping[FeedId, FeedId]:
        """Return the host of each hosted person in the owner's circles."""

    def known(self) -> frozenset[FeedId]:
        """Return the owner, the followed people, and the members of joined circles and groups."""

    def introductions(self) -> Mapping[FeedId, Mapping[str, str]]:
        """Return the ``name`` and ``image`` that connected strangers have sent."""


def _is_acquainted(store: object) -> TypeGuard[Acquainted]:
    # isinstance() with a protocol takes as long as a query.
    return hasattr(store, "private_names") and hasattr(store, "introductions")


def private_names(store: Records, viewer: FeedId) -> Mapping[str, str]:
    """Return the viewer's private names, as far as this store may read them."""
    return store.private_names() if viewer == store.own() and _is_acquainted(store) else {}


def known_to(store: Records, viewer: FeedId) -> frozenset[FeedId]:
    """Return whom the viewer follows or shares a circle or group with, if this store can tell."""
    return store.known() if viewer == store.own() and _is_acquainted(store) else frozenset()


def hosts_of(store: Records, viewer: FeedId) -> Mapping[FeedId, FeedId]:
    """Return the host of each hosted person, as far as this store may read them."""
    return store.hosts() if viewer == store.own() and _is_acquainted(store) else {}


def introduced(store: Records, field: str) -> dict[str, str]:
    """Return the values that connected strangers have sent for one field."""
    known = store.introductions() if _is_acquainted(store) else {}
    return {feed: fields[field] for feed, fields in known.items() if fields.get(field)}


def claim_of(author: object, value: object, *, is_line: bool) -> Claim:
    """Build a claim from a row of the view; ``is_line`` cleans it for use as a name."""
    text = None if value is None else str(value)
    if text is not None and is_line:
        text = clean_line(text, NAME_CHARACTERS_MAX) or None
    return Claim(FeedId(str(author)), text)


def ranked_names(
    store: Records,
    network: SocialNetwork,
    subjects: Collection[str],
    *,
    is_public: bool = False,
    is_complete: bool = False,
) -> dict[str, list[Name]]:
    """Return the names of each subject, the displayed one first.

    Names with the source ``others`` are included only if there is no other public name, or with
    ``is_complete``. Without that, strangers cannot name the viewer or the viewer's follows.
    """
    if not subjects:
        return {}
    claims: dict[str, dict[Any, Any]] = {subject: {} for subject in subjects}
    for subject, name in introduced(store, "name").items():
        if subject in claims:
            claims[subject][subject] = name
    for about, author, value in store.views.read(
        "SELECT subject, author, abouts.value FROM json_each(?) s"
        " CROSS JOIN abouts ON subject = s.value AND field = 'name'"
        " WHERE +author IN (?, s.value) OR +author IN (SELECT value FROM json_each(?))",
        (as_list(claims), network.viewer, network.follows_listed),
    ):
        claims[str(about)][author] = value
    private = {} if is_public else private_names(store, network.viewer)

    def rank(subject: str, *, is_whole: bool) -> list[Name]:
        if not claims[subject] and subject not in private:
            return []
        owner = _owner(store, subject)
        viewer = network.viewer
        hidden = network.hidden
        users: dict[str, list[FeedId]] = {}
        for author, value in claims[subject].items():
            counts = value and (author == owner or author not in hidden)
            if counts and (text := clean_line(value, NAME_CHARACTERS_MAX)):
                users.setdefault(text, []).append(author)
        if not is_whole:
            users = {
                text: by
                for text, by in users.items()
                if len(by) >= AGREEING_MIN or owner in by or viewer in by
            }
        return rank_users(users, viewer, network.follows, owner, private.get(subject))

    found = {subject: rank(subject, is_whole=False) for subject in claims}
    unsettled = [
        subject
        for subject, names in found.items()
        if is_complete or all(name.source in {"private", "others"} for name in names)
    ]
    if unsettled:
        for about, author, value in store.views.read(
            "SELECT subject, author, value FROM abouts"
            " WHERE subject IN (SELECT value FROM json_each(?)) AND field = 'name' LIMIT ?",
            (as_list(unsettled), CLAIMS_MAX),
        ):
            if is_complete or about not in network.mine:
                claims[str(about)][author] = value
    return found | {subject: rank(subject, is_whole=True) for subject in unsettled}


def asked_names(
    store: Records, viewer: FeedId, ranked: Mapping[str, Sequence[Name]]
) -> dict[str, list[Name]]:
    """Return the name with which they used a poster, for those in ``ranked`` who have no better.

    Only a circle knows such a name. ``ranked_names`` lacks it, so that no public mention has it.
    A private name stays before it.
    """
    unnamed = {
        feed: [name for name in names if name.source == "private"]
        for feed, names in ranked.items()
        if all(name.source in {"private", "others"} for name in names)
    }
    asked = all_asked_names(store, viewer) if unnamed else {}
    return {
        feed: [*private, Name(text, "owner", (FeedId(feed),))]
        for feed, private in unnamed.items()
        if feed in asked and (text := clean_line(asked[feed], NAME_CHARACTERS_MAX))
    }


def all_asked_names(store: Records, viewer: FeedId) -> Mapping[str, str]:
    """Return every name with which somebody used a poster, as far as this store may read them."""
    return store.asked_names() if viewer == store.own() and _is_acquainted(store) else {}


def given_names(
    store: Records, viewer: FeedId, among: Collection[FeedId] = ()
) -> Mapping[FeedId, Sequence[str]]:
    """Return each person's names in private circles, as far as this store may read them.

    Only the circles count that have all of ``among``, so a text for them reveals no such name.
    """
    return store.given_names(among) if viewer == store.own() and _is_acquainted(store) else {}


def mention_label(store: Records, viewer: FeedId, feed: FeedId) -> str:
    """Return the public name that a feed gave itself, else the viewer's, else a short id."""
    own = own_name_for(store, feed, feed) or own_name_for(store, viewer, feed) or ""
    return (clean_line(own, NAME_CHARACTERS_MAX) or feed[:LABEL_CHARACTERS]).removeprefix("@")


def names_of(
    store: Records, viewer: FeedId, subjects: Sequence[str], *, is_public: bool = False
) -> dict[str, str]:
    """Return the names that the viewer sees for these feeds, messages or blobs, by id.

    Subjects without a name are omitted. Each name is a single printable line. It may be the
    viewer's private name, so pass ``is_public=True`` for anything that others will read.
    """
    found = ranked_names(store, network_of(store, viewer), subjects, is_public=is_public)
    if not is_public:
        found |= asked_names(store, viewer, found)
    return {subject: names[0].text for subject, names in found.items() if names}


def answers_to(names: Sequence[Name], typed: str, *, with_replaced: bool = True) -> Name | None:
    """Return the name of a subject that matches ``typed``, if it identifies the subject.

    The private name does, as do the displayed public one and the owner's if it was outvoted.
    ``with_replaced`` adds those that did before the viewer gave a public name. A lookup tries them
    last, because the viewer may have renamed somebody who imitates another.
    """
    wanted = plain_name(clean_line(typed, NAME_CHARACTERS_MAX))
    public = next((name for name in names if name.source != "private"), None)
    for name in names:
        is_outvoted = name.source == "owner" and public is not None and public.source == "circle"
        counts = name.source == "private" or name is public or is_outvoted
        if counts and plain_name(name.text) == wanted:
            return name
    if with_replaced and public is not None and public.source == "mine":
        earlier = [name for name in names if name.source in {"circle", "owner"}]
        return answers_to(earlier, typed)
    return None


def feeds_named(
    store: Records, viewer: FeedId, name: str, *, after: str = "", limit: int = NAMESAKES_MAX
) -> dict[FeedId, str]:
    """Return the feeds that have this name for the viewer; names the viewer gave win.

    Case is ignored. So are names that only others use, if the feed has a better one. Returns up to
    ``limit`` feeds in the order of their ids, after the id ``after``.
    """
    found = _called(store, network_of(store, viewer), name, "@", after)
    return {FeedId(feed): text for feed, text in islice(found, limit)}


def things_named(store: Records, viewer: FeedId, name: str) -> dict[str, str]:
    """Return the messages and blobs that have this name for the viewer, by id.

    Case is ignored. If the viewer gave the name to any, only those are returned.
    """
    return dict(islice(_called(store, network_of(store, viewer), name, "%&", ""), NAMESAKES_MAX))


def _called(
    store: Records, network: SocialNetwork, name: str, sigils: str, after: str
) -> Iterator[tuple[str, str]]:
    """Yield the subjects that a name means, of those whose id begins with one of the sigils."""
    skeleton = name_skeleton(clean_line(name, NAME_CHARACTERS_MAX))

    def find(
        more: Mapping[str, str], author: str | None, start: str, *, with_replaced: bool = False
    ) -> Iterator[tuple[str, str]]:
        alike = sorted(
            s for s, text in more.items() if s > start and name_skeleton(text) == skeleton
        )
        both = groupby(merge(alike, _with_skeleton(store, skeleton, author, start)))
        subjects = (subject for subject, _ in both if subject[0] in sigils)
        while some := list(islice(subjects, SUBJECTS_AT_ONCE)):
            ranked = ranked_names(store, network, some)
            for subject, names in (ranked | asked_names(store, network.viewer, ranked)).items():
                if (meant := answers_to(names, name, with_replaced=with_replaced)) is not None:
                    yield subject, meant.text

    if mine := list(find(private_names(store, network.viewer), network.viewer, "")):
        return (each for each in mine if each[0] > after)
    unlisted = {**all_asked_names(store, network.viewer), **introduced(store, "name")}
    found = find(unlisted, None, after)
    if first := next(found, None):
        return chain([first], found)
    has_earlier_page = bool(after) and any(find(unlisted, None, ""))
    return found if has_earlier_page else find(unlisted, None, after, with_replaced=True)


def _with_skeleton(store: Records, skeleton: str, author: str | None, after: str) -> Iterator[str]:
    """Yield, by id, the subjects that this author, or any, gave a name with this skeleton."""
    while rows := store.views.read(
        "SELECT DISTINCT subject FROM abouts INDEXED BY abouts_by_skeleton"
        " WHERE field = 'name' AND skeleton = ?1 AND subject > ?2 AND (?3 IS NULL OR author = ?3)"
        " ORDER BY subject LIMIT ?4",
        (skeleton, after, author, SUBJECTS_AT_ONCE),
    ):
        yield from (str(subject) for (subject,) in rows)
        after = str(rows[-1][0])


def own_name_for(store: Records, viewer: FeedId, subject: str) -> str | None:
    """Return the public name that the viewer gave a subject, or None."""
    return own_fields_for(store, viewer, subject).get("name")


def own_fields_for(store: Records, viewer: FeedId, subject: str) -> dict[str, str | None]:
    """Return the fields that the viewer set for a subject; None where retracted."""
    return {
        str(field): None if value is None else str(value)
        for field, value in store.views.read(
            "SELECT field, value FROM abouts WHERE subject = ? AND author = ?"
            " AND field IN ('name', 'description', 'image')",
            (subject, viewer),
        )
    }


def _owner(store: Records, subject: str) -> FeedId | None:
    """Return the owner of a subject: a feed itself, or the author of a message."""
    if is_feed_id(subject):
        return subject
    stored = store.log.get(MsgId(subject)) if is_msg_id(subject) else None
    return None if stored is None else stored.author
