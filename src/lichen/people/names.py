"""The names that a viewer sees for people, messages and blobs, and lookup by name.

Anybody can name any *subject* in an ``about`` message. The latest name from one author is a
*claim*, and the view ``abouts`` has them all. ``rules.rank_users`` orders the names of a subject by
their ``source``:

    private   the viewer's name for it, in a message to themselves
    mine      the viewer's public name for it
    circle    several of the viewer's follows agree on it (unrelated to circles)
    owner     chosen by the person themselves, or by the author of the message
    others    any other

Further names are outside that view, and only a running peer knows them. Members give names in their
circles, when they ask to join or later: ``asked_names`` has one for each person, and
``given_names`` all those in private circles. A connected stranger can send an *introduction*, which
stands in for the name in their feed.

Private names and those from circles are included only if the viewer is the owner of such a peer.
Use ``is_public`` for anything that leaves this machine.

A lookup finds subjects by the *skeleton* of a name, an indexed key that ignores case, accents and
the like, and then checks that the viewer really sees that name.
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
"""The most subjects with one name that are returned at once."""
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
        """Return each person's names in the private circles that all of ``among`` can read."""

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
    """Return the ``name`` or ``image`` that each connected stranger has sent, by feed."""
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
    """Return the names of each subject, the displayed one first; an empty list if it has none.

    Names with the source ``others`` are included only if there is no other public name, or with
    ``is_complete``. Without that, strangers cannot name the viewer or the viewer's follows. Hidden
    people can name only themselves and their own messages.
    """
    if not subjects:
        return {}
    # By subject and author. An introduction comes first, so that a name from the feed replaces it.
    claims: dict[str, dict[Any, Any]] = {subject: {} for subject in subjects}
    for subject, name in introduced(store, "name").items():
        if subject in claims:
            claims[subject][subject] = name
    # First only the claims that usually decide: those of the viewer, the subject and the follows. A
    # ``+`` keeps SQLite from using an index for that column.
    for about, author, value in store.views.read(
        "SELECT subject, author, abouts.value FROM json_each(?) s"
        " CROSS JOIN abouts ON subject = s.value AND field = 'name'"
        " WHERE +author IN (?, s.value) OR +author IN (SELECT value FROM json_each(?))",
        (as_list(claims), network.viewer, network.follows_listed),
    ):
        claims[str(about)][author] = value
    private = {} if is_public else private_names(store, network.viewer)

    def rank(subject: str, *, with_others: bool) -> list[Name]:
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
        if not with_others:
            users = {
                text: by
                for text, by in users.items()
                if len(by) >= AGREEING_MIN or owner in by or viewer in by
            }
        return rank_users(users, viewer, network.follows, owner, private.get(subject))

    ranked = {subject: rank(subject, with_others=False) for subject in claims}
    unsettled = [
        subject
        for subject, names in ranked.items()
        if is_complete or all(name.source in {"private", "others"} for name in names)
    ]
    # Only now are the claims of strangers read, of which there can be very many.
    if unsettled:
        for about, author, value in store.views.read(
            "SELECT subject, author, value FROM abouts"
            " WHERE subject IN (SELECT value FROM json_each(?)) AND field = 'name' LIMIT ?",
            (as_list(unsettled), CLAIMS_MAX),
        ):
            if is_complete or about not in network.mine:
                claims[str(about)][author] = value
    return ranked | {subject: rank(subject, with_others=True) for subject in unsettled}


def asked_names(
    store: Records, viewer: FeedId, ranked: Mapping[str, Sequence[Name]]
) -> dict[str, list[Name]]:
    """Return new lists of names, with the name from a circle, for those who have no better.

    These are the people in ``ranked`` who have no public name, or only names of the source
    ``others``, which it replaces. A private name stays before it. Only a circle knows such a name.
    ``ranked_names`` lacks it, so that no public mention has it.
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
    """Return one name from circles for each person, as far as this store may read them."""
    return store.asked_names() if viewer == store.own() and _is_acquainted(store) else {}


def given_names(
    store: Records, viewer: FeedId, among: Collection[FeedId] = ()
) -> Mapping[FeedId, Sequence[str]]:
    """Return each person's names in private circles, as far as this store may read them.

    Only the circles count that have all of ``among``, so a text for them reveals no such name.
    """
    return store.given_names(among) if viewer == store.own() and _is_acquainted(store) else {}


def mention_label(store: Records, viewer: FeedId, feed: FeedId) -> str:
    """Return the label for a public mention of a feed, without its ``@``.

    That is the public name that the feed gave itself, else the viewer's public name for it, else
    the start of its id.
    """
    name = own_name_for(store, feed, feed) or own_name_for(store, viewer, feed) or ""
    return (clean_line(name, NAME_CHARACTERS_MAX) or feed[:LABEL_CHARACTERS]).removeprefix("@")


def names_of(
    store: Records, viewer: FeedId, subjects: Sequence[str], *, is_public: bool = False
) -> dict[str, str]:
    """Return the names that the viewer sees for these feeds, messages or blobs, by id.

    Subjects without a name are omitted. Each name is a single printable line. It may be the
    viewer's private name, so pass ``is_public=True`` for anything that others will read.
    """
    ranked = ranked_names(store, network_of(store, viewer), subjects, is_public=is_public)
    if not is_public:
        ranked |= asked_names(store, viewer, ranked)
    return {subject: names[0].text for subject, names in ranked.items() if names}


def answers_to(names: Sequence[Name], typed: str, *, with_replaced: bool = True) -> Name | None:
    """Return the name of a subject that matches ``typed`` and identifies the subject, or None.

    ``names`` is a list from ``ranked_names``. The private name identifies the subject. So do the
    displayed public one, and the subject's own if the viewer's follows have outvoted it.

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
    matches = _subjects_named(store, network_of(store, viewer), name, "@", after)
    return {FeedId(feed): text for feed, text in islice(matches, limit)}


def things_named(store: Records, viewer: FeedId, name: str) -> dict[str, str]:
    """Return the messages and blobs that have this name for the viewer, by id.

    Case is ignored. If the viewer gave the name to any, only those are returned.
    """
    return dict(
        islice(_subjects_named(store, network_of(store, viewer), name, "%&", ""), NAMESAKES_MAX)
    )


def _subjects_named(
    store: Records, network: SocialNetwork, name: str, sigils: str, after: str
) -> Iterator[tuple[str, str]]:
    """Yield the id and name of each subject that a name means, by id, after the id ``after``.

    ``sigils`` are the first characters of the wanted ids: ``@`` feeds, ``%`` messages, ``&`` blobs.
    Only the first of these that exist are yielded: subjects to which the viewer gave the name,
    those that have it, and those that had it before the viewer renamed them.
    """
    skeleton = name_skeleton(clean_line(name, NAME_CHARACTERS_MAX))

    def find(
        unindexed: Mapping[str, str], author: str | None, start: str, *, with_replaced: bool = False
    ) -> Iterator[tuple[str, str]]:
        """Search ``unindexed`` and the claims of ``author``, or of all, after the id ``start``."""
        alike = sorted(
            subject
            for subject, text in unindexed.items()
            if subject > start and name_skeleton(text) == skeleton
        )
        # Both are sorted, so ``groupby`` joins a subject that is in both.
        groups = groupby(merge(alike, _with_skeleton(store, skeleton, author, start)))
        subjects = (subject for subject, _ in groups if subject[0] in sigils)
        while batch := list(islice(subjects, SUBJECTS_AT_ONCE)):
            ranked = ranked_names(store, network, batch)
            for subject, names in (ranked | asked_names(store, network.viewer, ranked)).items():
                if (meant := answers_to(names, name, with_replaced=with_replaced)) is not None:
                    yield subject, meant.text

    # From the start whatever ``after`` is, since a name from the viewer wins on every page.
    if named_by_viewer := list(find(private_names(store, network.viewer), network.viewer, "")):
        return (match for match in named_by_viewer if match[0] > after)
    other_names = {**all_asked_names(store, network.viewer), **introduced(store, "name")}
    matches = find(other_names, None, after)
    if first := next(matches, None):
        return chain([first], matches)
    # If earlier pages had matches, this is only the end of the list, and nothing falls back.
    has_earlier_page = bool(after) and any(find(other_names, None, ""))
    return matches if has_earlier_page else find(other_names, None, after, with_replaced=True)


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
