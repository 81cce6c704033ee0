"""Finds people by name and channels by prefix, to show beside search results."""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from lichen.apps.social.queries.entries import read_numbers
from lichen.apps.social.search.excerpts import find_terms
from lichen.apps.social.search.query import Query, Term, match_expression, term_of
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id, normalize_channel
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
ID_LETTERS_MIN = 4
"""The shortest key prefix; anything shorter is treated as a word."""
CHANNELS_MAX = 10
"""The most channels listed."""


def people_meant(store: Records, viewer: FeedId, text: str) -> tuple[FeedId, ...]:
    """Return the feeds for an operator's value: ``me``, an id, a name, or a prefix of either."""
    if text == "me":
        return (viewer,)
    if is_feed_id(text):
        return (text,)
    bare = text.removeprefix("@")
    named = people_named(store, viewer, bare)
    if any(each.is_exact for each in named):
        return tuple(each.feed for each in named[:PEOPLE_MAX])
    called = people_called(store, viewer, bare)
    if called or len(bare) < ID_LETTERS_MIN:
        return tuple(called)
    return tuple(store.log.feeds_with_prefix(bare, PEOPLE_MAX))


def people_called(
    store: Records,
    viewer: FeedId,
    text: str,
    *,
    network: SocialNetwork | None = None,
    limit: int = PEOPLE_MAX,
) -> dict[FeedId, str]:
    """Return the people whose displayed name has words that start with this text.

    The nearest come first. Of many strangers, only exact and recent names are considered.
    Blocked people are included; only their messages are hidden.
    """
    term = term_of(text, is_beginning=True)
    if not term.text:
        return {}
    near = network or network_of(store, viewer)
    match = match_expression(Query(all_of=((term,),)), {})
    sql = "SELECT rowid FROM search_names WHERE search_names MATCH ? ORDER BY rowid DESC LIMIT ?"
    numbers = read_numbers(store, sql, match, CLAIMS_MAX)
    matches: dict[FeedId, str] = {}
    checked = 0
    while checked < len(numbers) and len(matches) < limit:
        claims = _claims(store, numbers[checked : checked + CLAIMS_AT_ONCE])
        matches |= _answering(store, near, _subjects(claims, term), term)
        checked += CLAIMS_AT_ONCE
    unindexed = [*private_names(store, viewer).items(), *introduced(store, "name").items()]
    more = _subjects(unindexed, term)
    if checked < len(numbers) or len(numbers) == CLAIMS_MAX:
        # Follows and exact names are found however many newer names match.
        more += [*near.mine, *feeds_named(store, viewer, text, limit=limit)]
    matches |= _answering(store, near, more, term)
    ranked = sorted(matches.items(), key=lambda one: (near.steps(one[0]), one[1].casefold()))
    return dict(ranked[:limit])


def people_asking_as(store: Records, viewer: FeedId, text: str) -> dict[FeedId, str]:
    """Return who is shown by a matching name from a poster request. Such a name is private."""
    term = term_of(text, is_beginning=True)
    subjects = _subjects(all_asked_names(store, viewer).items(), term) if term.text else []
    shown = asked_names(store, viewer, ranked_names(store, network_of(store, viewer), subjects))
    return {FeedId(feed): names[0].text for feed, names in shown.items()}


def members_matching(peer: Peer, text: str) -> list[tuple[Circle, list[FeedId]]]:
    """Return the members of the owner's circles whose name, house number or line matches.

    Each returned circle has only the profiles that pages may show.
    """
    typed = (term_of(word, is_beginning=not word.isdigit()) for word in text.split())
    terms = [term for term in typed if term.text]
    found = []
    for circle in peer.circles.current() if terms else ():
        members = circle.remaining()
        given = peer.circles.names_in(circle)
        names = {
            feed: f"{face.name or ''} {face.own_name or ''} {given.get(feed, '')}"
            for feed, face in faces(peer, peer.id, members).items()
        }
        profiles = peer.circles.community(circle).profiles()
        lines = {feed: f"{each.place} {each.text}" for feed, each in profiles.items()}
        said = {feed: f"{names.get(feed, '')} {lines.get(feed, '')}" for feed in members}
        feeds = [feed for feed in members if all(find_terms(said[feed], [t]) for t in terms)]
        if feeds:
            found.append((replace(circle, profiles=profiles), feeds))
    return found


def _claims(store: Records, numbers: Sequence[int]) -> list[tuple[str, str]]:
    """Return the subject and the name of these ``about`` messages."""
    abouts = [parse_about(read_entry(one).content) for one in store.log.at_numbers(numbers)]
    return [(each.subject, dict(each.fields).get("name") or "") for each in abouts if each]


def _subjects(claims: Iterable[tuple[str, str]], term: Term) -> list[FeedId]:
    """Return the people to whom a claim gives a matching name."""
    return [each for each, name in claims if find_terms(name, [term]) and is_feed_id(each)]


def _answering(
    store: Records, network: SocialNetwork, subjects: Sequence[FeedId], term: Term
) -> dict[FeedId, str]:
    """Return the displayed name of each subject that has a current name matching the term."""
    return {
        FeedId(subject): names[0].text
        for subject, names in ranked_names(store, network, subjects).items()
        if any(find_terms(each.text, [term]) and answers_to(names, each.text) for each in names)
    }


def channels_beginning(store: Records, text: str) -> list[str]:
    """Return the channels whose names start with a text, sorted by name."""
    begin = normalize_channel(text)
    found: list[str] = []
    while begin is not None and len(found) < CHANNELS_MAX:
        least = found[-1] if found else begin
        ((channel,),) = store.views.read(
            f"SELECT min(channel) FROM social_channels WHERE channel {'>' if found else '>='} ?",  # noqa: S608 (constant SQL)
            (least,),
        )
        if not isinstance(channel, str) or not channel.startswith(begin):
            break
        found.append(channel)
    return found
