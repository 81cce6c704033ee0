"""Finds people by name, for the search and for suggestions.

Anybody can name anybody, in an ``about`` message; here that is a *claim* about its *subject*. The
full-text index ``search_names`` has every public claim, even outdated ones, by the message's
position in the log. So it only gives candidates. A candidate counts if the name still identifies
them for the *viewer*, the person who searches: it is the viewer's private name for them, the
displayed public name, or one that ``answers_to`` accepts otherwise.

A *circle* is a group of people who decide together. Its members can have names and profiles there
that must not be published.
"""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from lichen.apps.social.queries.entries import read_numbers
from lichen.apps.social.search.excerpts import find_terms
from lichen.apps.social.search.query import Query, Term, match_expression, term_of
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.people.abouts import parse_about
from lichen.people.faces import faces
from lichen.people.names import (
    all_asked_names,
    answers_to,
    asked_names,
    feeds_named,
    introduced,
    private_names,
    ranked_names,
)
from lichen.people.records import Records
from lichen.people.suggestions import people_named
from lichen.sdk import Circle, Peer, SocialNetwork, network_of
from lichen.sdk.web import read_entry

PEOPLE_MAX = 50
"""The most people that one name can match."""
CLAIMS_MAX = 500
"""The number of newest matching ``about`` messages that are checked for current names."""
CLAIMS_AT_ONCE = 50
"""How many of those messages are read at a time, until enough people are found."""
ID_LETTERS_MIN = 4
"""The shortest text that is tried as the beginning of an id; anything shorter is a word."""


def people_meant(store: Records, viewer: FeedId, text: str) -> tuple[FeedId, ...]:
    """Return the feeds that the value of ``author:`` or ``mentions:`` means; empty for nobody.

    The first reading that fits wins: ``me``, a whole id, a whole name, the beginning of a word in a
    name, or the beginning of an id.
    """
    if text == "me":
        return (viewer,)
    if is_feed_id(text):
        return (text,)
    name = text.removeprefix("@")
    acquaintances = people_named(store, viewer, name)
    # If somebody has exactly this name, those with a similar one who compete for it are included.
    if any(person.is_exact for person in acquaintances):
        return tuple(person.feed for person in acquaintances[:PEOPLE_MAX])
    by_beginning = people_called(store, viewer, name)
    if by_beginning or len(name) < ID_LETTERS_MIN:
        return tuple(by_beginning)
    return tuple(store.log.feeds_with_prefix(name, PEOPLE_MAX))


def people_called(
    store: Records,
    viewer: FeedId,
    text: str,
    *,
    network: SocialNetwork | None = None,
    limit: int = PEOPLE_MAX,
) -> dict[FeedId, str]:
    """Return the people with a word in their name that starts with a text, and their names.

    The viewer comes first, then their follows, then others, each sorted by the displayed name. Of
    many strangers, only exact and recent names are considered. Blocked people are included; only
    their messages are hidden.
    """
    term = term_of(text, is_beginning=True)
    if not term.text:
        return {}
    network = network or network_of(store, viewer)
    match = match_expression(Query(all_of=((term,),)), {})
    sql = "SELECT rowid FROM search_names WHERE search_names MATCH ? ORDER BY rowid DESC LIMIT ?"
    claim_nos = read_numbers(store, sql, match, CLAIMS_MAX)
    matches: dict[FeedId, str] = {}
    checked = 0
    while checked < len(claim_nos) and len(matches) < limit:
        claims = _read_claims(store, claim_nos[checked : checked + CLAIMS_AT_ONCE])
        matches |= _still_named(store, network, _matching_subjects(claims, term), term)
        checked += CLAIMS_AT_ONCE
    # The index lacks the viewer's private names, and those that connected strangers have sent.
    unindexed = [*private_names(store, viewer).items(), *introduced(store, "name").items()]
    candidates = _matching_subjects(unindexed, term)
    has_unread_claims = checked < len(claim_nos) or len(claim_nos) == CLAIMS_MAX
    if has_unread_claims:
        # The viewer, their follows and exact names are found however many newer names match.
        candidates += [*network.mine, *feeds_named(store, viewer, text, limit=limit)]
    matches |= _still_named(store, network, candidates, term)
    ranked = sorted(matches.items(), key=lambda pair: (network.steps(pair[0]), pair[1].casefold()))
    return dict(ranked[:limit])


def people_by_circle_name(store: Records, viewer: FeedId, text: str) -> dict[FeedId, str]:
    """Return the people whose name in one of the viewer's circles matches, and their names.

    They gave that name when they asked to join, or later. It counts only for somebody who has no
    better public name. Do not publish it.
    """
    term = term_of(text, is_beginning=True)
    subjects = _matching_subjects(all_asked_names(store, viewer).items(), term) if term.text else []
    names_by_feed = asked_names(
        store, viewer, ranked_names(store, network_of(store, viewer), subjects)
    )
    return {FeedId(feed): names[0].text for feed, names in names_by_feed.items()}


def members_matching(peer: Peer, text: str) -> list[tuple[Circle, list[FeedId]]]:
    """Return the owner's circles, each with its members who match every word of a text.

    A word is looked for in a member's names, and in the house number and line of their profile in
    the circle. A number must match as a whole, and any other word may be a beginning. Circles
    without a match are left out, and each returned one has only the profiles that pages may show.
    """
    typed = (term_of(word, is_beginning=not word.isdigit()) for word in text.split())
    terms = [term for term in typed if term.text]
    if not terms:
        return []
    matches = []
    for circle in peer.circles.current():
        members = circle.remaining()
        circle_names = peer.circles.names_in(circle)
        names = {
            feed: f"{face.name or ''} {face.own_name or ''} {circle_names.get(feed, '')}"
            for feed, face in faces(peer, peer.id, members).items()
        }
        # The community includes the circles that continue this one. This circle alone could still
        # have the profile of somebody who was removed from a later one.
        profiles = peer.circles.community(circle).profiles()
        lines = {feed: f"{profile.place} {profile.text}" for feed, profile in profiles.items()}
        texts = {feed: f"{names.get(feed, '')} {lines.get(feed, '')}" for feed in members}
        feeds = [feed for feed in members if all(find_terms(texts[feed], [term]) for term in terms)]
        if feeds:
            matches.append((replace(circle, profiles=profiles), feeds))
    return matches


def _read_claims(store: Records, numbers: Sequence[int]) -> list[tuple[str, str]]:
    """Return the subject and the name of the ``about`` messages at these positions in the log."""
    abouts = [parse_about(read_entry(stored).content) for stored in store.log.at_numbers(numbers)]
    return [(about.subject, dict(about.fields).get("name") or "") for about in abouts if about]


def _matching_subjects(claims: Iterable[tuple[str, str]], term: Term) -> list[FeedId]:
    """Return the people to whom a claim gives a matching name. Messages and files are left out."""
    return [subject for subject, name in claims if find_terms(name, [term]) and is_feed_id(subject)]


def _still_named(
    store: Records, network: SocialNetwork, subjects: Sequence[FeedId], term: Term
) -> dict[FeedId, str]:
    """Return the displayed name of each subject that has a current name matching the term."""
    return {
        FeedId(subject): names[0].text
        for subject, names in ranked_names(store, network, subjects).items()
        if any(find_terms(name.text, [term]) and answers_to(names, name.text) for name in names)
    }
