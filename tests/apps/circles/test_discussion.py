"""A comment under "Discussion" is a reply to its question or gathering."""

import html
import re

from circle_scenes import ask, found_circle, text_of, until

from lichen.apps.circles.paths import poll_path
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of


def test_a_comment_quotes_its_subject_whose_author_is_told(trio: list[RunningPeer]) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    question = poll_path(ask(ana, circle, "proposal", title="Bench"))
    details = {"title": "BBQ", "start": "2099-05-17 18:00", "zone": "UTC", "circle": circle}
    gathering = f"/gatherings/{segment_of(ana.call('gatherings.create', details)['id'])}"
    for path, title in (question, "Bench"), (gathering, "BBQ"):
        until(lambda path=path: "Discussion" in ben.get(path).text)
        (thread,) = re.findall(r'href="(/groups/[^"]+/thread/[^"]+)"', ben.get(path).text)
        comment = f"A dog at the {title.lower()}?"
        ben.post(thread, {"text": comment})
        until(lambda comment=comment: comment in text_of(ana.get("/activity")))
        assert comment not in text_of(cy.get("/activity"))
        chat = html.unescape(ana.get(thread.partition("/thread/")[0]).text)
        assert title in re.findall(r'<a class="chat-quote".*?</a>', chat, re.DOTALL)[-1]
