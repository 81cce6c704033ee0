"""Every place where people look for something ignores letter variants."""

import re

from circle_scenes import found_circle, until

from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path
from lichen.apps.market.offers.api import AddOffer
from lichen.apps.social.api import FollowsByName, Search
from lichen.sdk.testing import peers

NAME = "Jürgen Łoś السيد"
TYPED = ("juergen", "JURGEN", "los", "سيد")


def test_people_offers_and_posts_are_found_by_variants() -> None:
    with peers(2) as (ana, other):
        other.publish({"type": "about", "about": other.id, "name": NAME})
        ana.publish({"type": "contact", "contact": other.id, "following": True})
        street = found_circle(ana, other, is_private=True)
        other.call(api.SetProfile(street, NAME, "٢٥"))
        ana.call(AddOffer(title="السلم, l\u2019œuf ٢٥"))
        people = f"{circle_path(street)}/people"
        until(lambda: "٢٥" in ana.get(people).text and ana.call(FollowsByName(NAME)))
        for typed in TYPED:
            assert [person.id for person in ana.call(FollowsByName(typed))] == [other.id]
            assert other.id in ana.post("/suggest", {"typed": f"@{typed}"}).text
            page = ana.get(f"{people}?q={typed}+25").text
            assert len(re.findall(r'data-words="[^"]*">', page)) == 1
        for typed in ("سلم", "بالسلم", "oeuf", "l'oeuf", "۲۵"):
            assert "l\u2019œuf" in ana.get(f"/market?words={typed}").text
            assert len(ana.call(Search(typed)).found) == 1
        assert "l\u2019œuf" not in ana.get("/market?words=boeuf").text
