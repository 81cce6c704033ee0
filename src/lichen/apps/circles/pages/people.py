"""The members of a circle, the profile of each, and the form for the owner's."""

import asyncio
import re
from collections.abc import Iterable

from lichen.appkit.forms import read_form, shown_form
from lichen.apps.circles import api
from lichen.apps.circles.membership import profiles, results
from lichen.apps.circles.pages.frame import begin, circle_at
from lichen.apps.circles.pages.switcher import switcher
from lichen.apps.circles.paths import circle_path
from lichen.feed.member_profiles import MemberProfile
from lichen.people.namesakes import place_label
from lichen.sdk import BLOCKS, ApiError, clean_line, network_of
from lichen.sdk.web import Answer, Moved, Shown, Visit, feed_at, segment_of
from lichen.text.search_keys import spellings, typed_spellings

QUERY_CHARACTERS_MAX = 60
_NUMBER_WITH_SUFFIX = re.compile(r"(\d+) ([^\W\d]{1,3}|quater)\b")


async def show_people(visit: Visit) -> Answer:
    """List the members by house number. Those whom the search does not find are hidden."""
    peer = visit.peer
    version = await begin(visit)
    circle = await circle_at(visit)
    details = await asyncio.to_thread(results.circle_details, peer, circle)
    faces = await peer.faces(circle.members, circle=circle)
    people = await asyncio.to_thread(profiles.people_of, peer, circle, faces)
    query = clean_line(visit.query.get("q", ""), QUERY_CHARACTERS_MAX)
    wanted = [_in_capitals(typed_spellings(word)) for word in query.split()]
    others = {
        feed: f" {e.own_name}" for feed, e in faces.items() if e.own_name and not e.is_own_name
    }
    names = {each.feed: f"{each.name}{others.get(each.feed, '')}" for each in people}
    lines = {
        each.feed: f"{names[each.feed]} {place_label(each.place, visit.words)} {each.text}"
        for each in people
    }
    for person in people:
        # "7bis" also finds "7 bis".
        if number := _NUMBER_WITH_SUFFIX.search(person.place):
            lines[person.feed] += f" {number[1]}{number[2]}"
    keys = {feed: " ".join(_in_capitals(spellings(line))) for feed, line in lines.items()}
    found = [
        feed
        for feed, key in keys.items()
        if all(any(spelling in key for spelling in word) for word in wanted)
    ]
    data = {
        "version": version,
        "details": details,
        "circles": await switcher(visit, circle),
        "people": people,
        "query": query,
        "keys": keys,
        "found": found,
        "request_count": await asyncio.to_thread(results.request_count, peer, circle),
        "has_poster": results.has_poster(circle),
        "faces": faces,
    }
    return Shown("circles/people.html", data)


async def show_person(visit: Visit) -> Answer:
    """Show a member's profile. Anybody else has only their general page."""
    peer = visit.peer
    circle = await circle_at(visit)
    feed = feed_at(visit)
    if circle.group is None or feed not in circle.remaining():
        return Moved(f"/people/{segment_of(feed)}")
    faces = await peer.faces(circle.members, circle=circle)
    people = await asyncio.to_thread(profiles.people_of, peer, circle, faces)
    data = {
        "details": await asyncio.to_thread(results.circle_details, peer, circle),
        "person": next(each for each in people if each.feed == feed),
        "is_muted": feed in (await asyncio.to_thread(network_of, peer, peer.id)).choices.people,
        "is_blocked": peer.relation(feed) == BLOCKS,
        "faces": faces,
    }
    return Shown("circles/person.html", data)


async def show_form(visit: Visit, error: ApiError | None) -> Answer:
    """Show the owner's profile as a form, and who can read it."""
    peer = visit.peer
    circle = await profiles.with_own_profile(peer, (await circle_at(visit)).id)
    renamed = await asyncio.to_thread(profiles.renamed_with, peer, circle)
    data = {
        "details": results.circle_summary(peer, circle),
        "profile": circle.profiles.get(peer.id, MemberProfile()),
        "has_other_circles": len(await asyncio.to_thread(profiles.private_circles, peer)) > 1,
        "renames_others": any(each.group != circle.group for each in renamed),
        "faces": await peer.faces([], circle=circle),
    }
    return shown_form(visit, "circles/profile.html", data, error)


async def submit(visit: Visit) -> Answer:
    """Save the owner's profile, and show it as the others see it."""
    key = (await circle_at(visit)).id
    image = "" if "no_photo" in visit.form else None
    request = read_form(visit, api.SetProfile, "name", "place", "text", circle=key, image=image)
    photo = visit.uploads.get("photo")
    await profiles.change(visit.peer, request, photo.data if photo else None)
    return Moved(f"{circle_path(key)}/people/{segment_of(visit.peer.id)}")


def _in_capitals(texts: Iterable[str]) -> list[str]:
    """Return texts in capitals and without punctuation, as ``people.js`` does."""
    return ["".join(c for c in text.upper() if c.isalnum() or c == " ") for text in texts]
