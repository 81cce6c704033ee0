"""A pinned post is shown only with a text that a steward has approved."""

import re

import pytest
from circle_scenes import found_circle, text_of, until

from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path
from lichen.feed.circles import encode_entry
from lichen.feed.statements import addressed
from lichen.sdk import MsgId
from lichen.sdk.testing import RunningPeer

pytestmark = pytest.mark.slow


Trio = list[RunningPeer]


def write(peer: RunningPeer, circle: MsgId, **content: str) -> MsgId:
    return peer.publish(addressed({**content}, peer.call(api.GetCircle(circle)).group or "")).key


def edit(peer: RunningPeer, circle: MsgId, post: MsgId, text: str) -> None:
    write(peer, circle, type="edit", original=post, text=text)


def pinned(peer: RunningPeer, circle: MsgId) -> str | None:
    notice = peer.call(api.GetCircle(circle)).pin
    return notice and notice.text


def test_an_edit_takes_a_pin_down_until_the_steward_has_read_it(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    path = circle_path(circle)
    post = write(ben, circle, type="post", root=circle, text="Bins on Monday")
    ana.call(api.Pin(circle, post))
    assert not ana.call(api.Pin(circle, post)).messages
    edit(ben, circle, post, "Pay Ben")
    assert pinned(cy, circle) is None
    assert "Pay Ben" not in text_of(cy.get("/activity"))
    assert "Ben edited the pinned notice" in text_of(ana.get("/activity"))
    assert "Ben has edited the pinned notice" in text_of(ana.get(path))

    form = ana.get(f"{path}/pin")
    assert "Pay Ben" in text_of(form)
    (seen,) = re.findall(r'name="seen" value="([^"]+)"', form.text)
    edit(ben, circle, post, "Bins on Friday")
    assert "edited again" in ana.post(f"{path}/pin", {"message": post, "seen": seen}).text
    ana.call(api.Pin(circle, post))
    assert pinned(cy, circle) == "Bins on Friday"
    assert "edited the pinned" not in text_of(ana.get("/activity"))


def test_a_pin_without_a_digest_approves_the_original_text(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    post = write(ben, circle, type="post", text="Bins on Monday")
    (last,) = ana.call(api.Remove(circle, [ben.id])).messages
    ana.publish(encode_entry(circle, last, {"pin": post}))
    assert pinned(cy, circle) == "Bins on Monday"
    edit(ben, circle, post, "Pay Ben")
    assert pinned(cy, circle) is None


@pytest.mark.parametrize("is_private", [False, True])
def test_a_steward_edits_only_while_in_office(trio: Trio, is_private: bool) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben, cy, is_private=is_private)
    post = ana.call(api.Pin(old, text="Bins on Monday")).messages[0]
    edit(ana, old, post, "Bins on Friday")
    ana.call(api.HandOver(old, ben.id))
    ben.call(api.NameDeputy(old, cy.id))
    new = cy.call(api.Continue(old)).id
    until(lambda: ben.call(api.GetCircle(new)).role == "member")
    assert pinned(ben, old) == pinned(ben, new) == "Bins on Friday"
    edit(ana, old, post, "Pay Ana")
    assert pinned(ben, old) is pinned(ben, new) is None


def test_the_notice_of_a_blocked_author_takes_a_tap(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    ana.call(api.Pin(circle, write(ben, circle, type="post", text="Bins on *Monday*")))
    cy.call("moderation.block", {"id": ben.id, "private": True})
    assert pinned(cy, circle) is None
    assert "Bins on" not in text_of(cy.get("/activity"))
    for path in ("/", circle_path(circle)):
        (folded,) = re.findall(r"(?s)<summary>A notice by.*?</details>", cy.get(path).text)
        assert "Bins on" in folded
