"""A form whose text does not fit into a message says by how much, and keeps the text."""

import re

import pytest
from circle_scenes import found_circle

from lichen.sdk.testing import peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


TEXT = "梯" * 2_000


def test_the_text_fits_once_it_is_shortened_as_told() -> None:
    with peers() as (ana, ben):
        circle = segment_of(found_circle(ana, ben, is_private=True))
        for path in (
            f"/market/circles/{circle}/add",
            f"/circles/{circle}/pin",
            f"/private/{segment_of(ben.id)}",
        ):
            refused = ana.post(path, {"title": "Ladder", "text": TEXT})
            assert refused.status == 400
            assert f"{TEXT}</textarea>" in refused.text
            (count,) = re.findall(r"about (\d+) characters too long", refused.text)
            assert (
                ana.post(path, {"title": "Ladder", "text": TEXT[int(count) // 2 :]}).status == 400
            )
            assert ana.post(path, {"title": "Ladder", "text": TEXT[int(count) + 5 :]}).status == 200
