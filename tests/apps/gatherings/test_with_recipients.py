"""Gatherings that another program has encrypted for some people, as Patchwork does."""

import pytest
from circle_scenes import found_circle, refused, text_of

from lichen.apps.gatherings import api
from lichen.sdk.testing import peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


START = {"epoch": 4_000_000_000_000, "tz": "UTC"}


def test_everything_about_it_stays_among_its_recipients() -> None:
    with peers(3) as (ana, ben, cy):
        circle = found_circle(ana, ben)
        readers = sorted([ana.id, ben.id])
        recps = {"recps": [ana.id, {"link": ben.id, "name": "Ben"}]}
        key = ana.publish({"type": "gathering", "circle": circle, **recps}).key
        about = {"type": "about", "about": key}
        ana.publish({**about, "title": "Surprise", "startDateTime": START, **recps})
        cy.publish({**about, "title": "In public"})
        cy.publish({**about, "title": "An outsider's", "recps": readers})

        path = f"/gatherings/{segment_of(key)}"
        page = ben.get(f"/thread/{segment_of(key)}")
        assert page.path == path
        assert "Surprise" in text_of(page)
        assert "is public" not in text_of(page)
        assert f'href="/private/{segment_of(ana.id)}"' in page.text
        assert "Everybody can" not in text_of(ben.get(f"{path}/edit"))
        assert "Surprise" in text_of(ben.get("/gatherings"))
        assert "Surprise" in text_of(ben.get(f"/private/{segment_of(ana.id)}"))
        assert cy.get(path).status == 404

        assert "1 going" in text_of(ben.post(f"{path}/attend", {"answer": "yes"}))
        for published in (
            ben.call(api.Attend(key, attending=False, dry_run=True)),
            ben.call(api.Edit(key, location="Yard")),
            ana.call(api.Cancel(key)),
        ):
            assert [content["recps"] for content in published.contents] == [readers]
        with refused("too long"):
            ben.call(api.Edit(key, description="x" * 6500))
        seen = ana.call(api.Get(key))
        assert (seen.attendees, seen.location) == ([ben.id], "Yard")
        assert (seen.recipients, seen.group, seen.circle) == (readers, None, None)
        assert "CLASS:PRIVATE" in ben.get(f"{path}/gathering.ics").text
