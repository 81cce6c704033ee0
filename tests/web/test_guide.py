"""The short guide, which the cautions of other pages link to."""

import re
from pathlib import Path

import lichen
from lichen.sdk.testing import peers


def test_each_link_has_its_section() -> None:
    templates = (file.read_text("utf-8") for file in Path(lichen.__file__).parent.rglob("*.html"))
    linked = {name for text in templates for name in re.findall(r"/guide#(\w+)", text)}
    with peers(1) as (peer,):
        sections = re.findall(r'<section [^>]*id="(\w+)"', peer.get("/guide").text)
    assert linked == {*sections}
