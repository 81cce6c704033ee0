"""The members of a circle, the profile of each, and the form for the owner's.

In a private circle, each member has a profile that only its readers see: a name, a house number
(``place``), a line of text and a photo. A *face* is the name and picture under which somebody is
shown, and the *owner* is the person who uses this peer.

The list is searched twice: here for the query ``q``, and by ``people.js`` while somebody types. So
the page always has every member's row, with its search key, and both must make keys in the same
way.
"""

import asyncio
import re
from collections.abc import Iterable

from lichen.appkit.forms import read_form, shown_form
from lichen.apps.circles import api
from lichen.apps.circles.membership import profiles, results
from lichen.apps.circles.pages.frame import circle_at, current_version
from lichen.apps.circles.pages.switcher import switcher
from lichen.apps.circles.paths import circle_path
from lichen.feed.member_profiles import MemberProfile
from lichen.people.namesakes import place_label
from lichen.sdk import BLOCKS, ApiError, clean_line, network_of
from lichen.sdk.web import Answer, Moved, Shown, Visit, feed_at, segment_of
from lichen.text.search_keys import spellings, typed_spellings

QUERY_CHARACTERS_MAX = 60
_NUMBER_WITH_SUFFIX = re.compile(r"(\d+) ([^\W\d]{1,3}|quater)\b")
"""A house number with a separate suffix, such as "7 bis" or "12 a"."""


async def show_people(visit: Visit) -> Answer:
    """List the members by house number. Those whom the search does not find are hidden.

    A member is found if each typed word, in one of its spellings, occurs in their search key.
    """
    peer = visit.peer
    version = await current_version(visit)
    circle = await circle_at(visit)
    details = await asyncio.to_thread(results.circle_details, peer, circle)
    faces = await peer.faces(circle.members, circle=circle)
    people = await asyncio.to_thread(profiles.people_of, peer, circle, faces)
    query = clean_line(visit.query.get("q", ""), QUERY_CHARACTERS_MAX)
    spellings_by_word = [_in_capitals(typed_spellings(word)) for word in query.split()]
    # Somebody who is shown under a name that they did not choose is also found by their own.
    own_names = {
        feed: f" {face.own_name}"
        for feed, face in faces.items()
        if face.own_name and not face.is_own_name
    }
    names = {person.feed: f"{person.name}{own_names.get(person.feed, '')}" for person in people}
    lines = {
        person.feed: f"{names[person.feed]} {place_label(person.place, visit.words)} {person.text}"
        for person in people
    }
    for person in people:
        # "7bis" also finds "7 bis".
        if number := _NUMBER_WITH_SUFFIX.search(person.place):
            lines[person.feed] += f" {number[1]}{number[2]}"
    keys = {feed: " ".join(_in_capitals(spellings(line))) for feed, line in lines.items()}
    matches = [
        feed
        for feed, key in keys.items()
        if all(
            any(spelling in key for spelling in word_spellings)
            for word_spellings in spellings_by_word
        )
    ]
    data = {
        "version": version,
        "details": details,
        # The other circles to switch to. This also remembers the circle as the one that Home shows.
        "circles": await switcher(visit, circle),
        "people": people,
        "query": query,
        "keys": keys,
        "found": matches,
        "request_count": await asyncio.to_thread(results.request_count, peer, circle),
        "has_poster": results.has_poster(circle),
        "faces": faces,
    }
    return Shown("circles/people.html", data)


async def show_person(visit: Visit) -> Answer:
    """Show a member's profile. Anybody else, or a public circle, leads to their general page."""
    peer = visit.peer
    circle = await circle_at(visit)
    feed = feed_at(visit)
    if circle.group is None or feed not in circle.remaining():
        return Moved(f"/people/{segment_of(feed)}")
    faces = await peer.faces(circle.members, circle=circle)
    people = await asyncio.to_thread(profiles.people_of, peer, circle, faces)
    data = {
        "details": await asyncio.to_thread(results.circle_details, peer, circle),
        "person": next(person for person in people if person.feed == feed),
        "is_muted": feed in (await asyncio.to_thread(network_of, peer, peer.id)).choices.people,
        "is_blocked": peer.relation(feed) == BLOCKS,
        "faces": faces,
    }
    return Shown("circles/person.html", data)


async def show_form(visit: Visit, error: ApiError | None) -> Answer:
    """Show the owner's profile as a form, and who can read it."""
    peer = visit.peer
    circle = await profiles.with_own_profile(peer, (await circle_at(visit)).id)
    # A new name can apply in other circles too, as it does for somebody without a public name.
    renamed = await asyncio.to_thread(profiles.renamed_with, peer, circle)
    data = {
        "details": results.circle_summary(peer, circle),
        "profile": circle.profiles.get(peer.id, MemberProfile()),
        "has_other_circles": len(await asyncio.to_thread(profiles.private_circles, peer)) > 1,
        "renames_others": any(other.group != circle.group for other in renamed),
        # The owner's own face is always included.
        "faces": await peer.faces([], circle=circle),
    }
    return shown_form(visit, "circles/profile.html", data, error)


async def submit(visit: Visit) -> Answer:
    """Save the owner's profile, and show it as the others see it."""
    circle_id = (await circle_at(visit)).id
    # "" removes the photo, and None keeps it.
    image = "" if "no_photo" in visit.form else None
    request = read_form(
        visit, api.SetProfile, "name", "place", "text", circle=circle_id, image=image
    )
    photo = visit.uploads.get("photo")
    await profiles.change(visit.peer, request, photo.data if photo else None)
    return Moved(f"{circle_path(circle_id)}/people/{segment_of(visit.peer.id)}")


def _in_capitals(texts: Iterable[str]) -> list[str]:
    """Return texts in capitals and without punctuation, as ``people.js`` does."""
    return [
        "".join(character for character in text.upper() if character.isalnum() or character == " ")
        for text in texts
    ]
