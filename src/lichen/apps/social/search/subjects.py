"""Finds the gathering, offer or question that a search result is about, to show it as a card.

A gathering is spread over several messages: its first one, and ``about`` messages that set its
title, place and description. Any of them can match a search, as can each version of an offer, or a
chat's post that stands for a card. The message that a match is about is its *subject*. The search
page shows each subject once, as a card with its present state, instead of an excerpt of each match.
"""

import msgspec

from lichen.appkit.private_posts import PrivatePost, card_of
from lichen.apps.social.api import Excerpt
from lichen.apps.social.search.excerpts import excerpt_of
from lichen.apps.social.search.service import SearchResult
from lichen.apps.social.search.words import texts_of
from lichen.feed.refs import is_msg_id
from lichen.sdk import MsgId, Peer, network_of
from lichen.sdk.web import Entry, read_entry


class Subject(msgspec.Struct, frozen=True):
    """A message to show as a card."""

    entry: Entry
    excerpt: Excerpt
    """From the description, which a card lacks. The page shows it if it has a search term."""
    is_repeated: bool
    """A match that arrived later has the same subject, so the page leaves this one out."""


def subjects_of(peer: Peer, result: SearchResult) -> dict[MsgId, Subject]:
    """Return the subject of each match that has one, by the id of the match. Thread-safe."""
    subjects = {}
    seen: set[tuple[str, str]] = set()
    # ``care`` is a content warning, behind which the page must keep the match's text.
    matches = (match.entry for match in result.answer.found if not match.care)
    # The newest comes first, so that it is the one that is not marked as repeated.
    for match in sorted(matches, key=lambda entry: -entry.received_no):
        if entry := _subject_entry(peer, match):
            # A post's text is replaced by its card. Other matches have the words that were found.
            content = entry.content if match.type == "post" else match.content
            # ``texts_of`` would add the location, whichever members are asked for.
            text = "\n\n".join(texts_of({**content, "location": None}, ("text", "description")))
            excerpt = excerpt_of(text, result.query.terms)
            # The later versions of an offer name the first. Anybody could name it, so the author
            # is part of the identity.
            identity = entry.author, str(entry.content.get("first", entry.key))
            subjects[match.key] = Subject(entry, excerpt, is_repeated=identity in seen)
            seen.add(identity)
    return subjects


def _subject_entry(peer: Peer, match: Entry) -> Entry | None:
    """Return the message to show as a card for a match; None to show the match itself."""
    if match.type == "gathering" or (match.type == "market/offer" and match.is_private):
        return match
    if match.type == "about" and is_msg_id(key := match.content.get("about")):
        return _changed_gathering(peer, match, key)
    # A post in a group can name another message of that group under ``card``, to be shown in its
    # place.
    opened = peer.private.get(match.key) if match.is_private and "card" in match.content else None
    post = PrivatePost.read(peer, opened) if opened else None
    # None is for the circle. Without one, only a card that the post's author wrote is accepted.
    return card_of(peer, post, opened.group, None) if opened and post else None


def _changed_gathering(peer: Peer, change: Entry, key: MsgId) -> Entry | None:
    """Return the gathering ``key`` that an ``about`` message changes.

    Returns None if ``key`` is missing or no gathering, or its author is hidden. A private change
    counts only for a private gathering with the same readers, and a public change only for a public
    one.
    """
    stored = peer.log.get(key)
    if stored is None or stored.author in network_of(peer, peer.id).hidden:
        return None
    entry = read_entry(stored)
    if change.is_private:
        opened_gathering = peer.private.get(key)
        opened_change = peer.private.get(change.key)
        if not (opened_gathering and opened_change):
            return None
        gathering_readers = opened_gathering.group or {*opened_gathering.recps}
        change_readers = opened_change.group or {*opened_change.recps}
        if gathering_readers != change_readers:
            return None
        # Read without its decrypted content, as above, a private message has no type.
        entry = read_entry(stored, opened_gathering.content)
    return entry if entry.type == "gathering" else None
