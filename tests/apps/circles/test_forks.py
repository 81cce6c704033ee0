"""A steward continues one branch of her forked feed, while a member has the other."""

import time
from collections.abc import Callable
from typing import Any

import pytest
from circle_scenes import answer, ask, found_circle, poll, refused, text_of, until

from lichen.apps.circles import api, duties
from lichen.apps.circles.paths import poll_path
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.message import FeedState
from lichen.node.runtime.receipts import Copies
from lichen.sdk import MsgId
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


Trio = list[RunningPeer]
NOT_ARRIVING = "The messages of Ana have split in two, so new ones no longer arrive here."
NOT_REACHING = "Your messages have split in two, so new ones no longer reach Cy."


def run(peer: RunningPeer, action: Callable[[Any], Any]) -> Any:
    """Await something that takes the peer's service."""
    return peer._network.step(lambda: action(peer._service))


def problems(peer: RunningPeer) -> list[str]:
    health: Any = peer.call("lichen.health")
    assert health["status"] == "ok"
    return [problem["words"] for problem in health.get("problems", ())]


def places(peer: RunningPeer) -> list[str]:
    """Return the texts of Home and of the circle's chat."""
    (group,) = peer._service.groups.all()
    return [text_of(peer.get(path)) for path in ("/", f"/groups/{segment_of(group.root)}")]


@pytest.fixture
def circle(trio: Trio) -> MsgId:
    """Ana's circle, after she has continued the branch that only Ben has."""
    ana, ben, cy = trio
    key = found_circle(ana, ben, cy, is_private=True)
    with cy.offline():
        last = cy._service.store.log.at(ana.id, cy._service.store.log.received(ana.id))
        assert last is not None
        state = FeedState(last.sequence, last.key)
        content = b'{"type":"post","text":"Last words"}'
        identity = ana._service.keyring.identity
        lost = ClassicFormat().create(content, identity, state, 1000 * time.time())
        run(cy, lambda service: service.context.ingest([lost]))
        ana.publish({"type": "post", "text": "From the new computer"})
    until(lambda: ana.call("lichen.health") and ana._service.store.pause)
    ana.call("lichen.continueBranch")
    ana.publish({"type": "post", "text": "Going on"})
    until(lambda: problems(cy))
    return key


def test_both_sides_are_told_until_the_member_fetches_the_feed_again(
    trio: Trio, circle: MsgId
) -> None:
    ana, ben, cy = trio
    assert all(NOT_ARRIVING in text and "then unblock" in text for text in places(cy))
    assert all(NOT_REACHING in text for text in places(ana))
    assert "no longer arrive: 1." in problems(cy)[0]
    assert "no longer get them: 1." in problems(ana)[0]
    assert api.Note("unreached", [cy.id]) in ana.call(api.GetCircle(circle)).notes
    assert not problems(ben)
    assert "split in two" not in str(places(ben))
    service = ana._service
    assert Copies(service.store, service.shell.core, ana.id).has_other_branch(cy.id), "it is saved"

    cy.call("moderation.remove", {"id": ana.id, "private": True})
    cy.call("moderation.unblock", {"id": ana.id})
    with cy.offline():
        pass
    until(lambda: not problems(ana))
    assert not problems(cy)
    assert "split in two" not in str([places(peer) for peer in trio])
    key = ask(ana, circle, "proposal")
    assert answer(cy, key, "agree").messages


def test_a_question_waits_for_the_member_but_can_be_closed_by_hand(
    trio: Trio, circle: MsgId, skip_days: Callable[[float], None]
) -> None:
    ana, ben, _cy = trio
    narrow = ask(ana, circle, "proposal")
    clear = ask(ana, circle, "proposal", title="Bench")
    for peer, key in (ana, narrow), (ana, clear), (ben, clear):
        answer(peer, key, "agree")
    skip_days(9)
    until(lambda: poll(ana, clear).state != "open")
    run(ana, lambda service: duties.perform(service.peer_for("circles")))
    assert poll(ana, narrow).state == "open"
    assert "are missing from: Cy." in text_of(ana.get("/"))
    assert "no longer reach them. Cy" in text_of(ana.get(f"{poll_path(narrow)}/close"))
    with refused("no longer reach them"):
        ana.call(api.ClosePoll(narrow, await_absent=True))
    closed = ana.run("poll", "close", narrow)
    assert (closed.returncode, poll(ana, narrow).state) == (0, "checked")
    assert "no longer reach Cy" in " ".join(closed.stderr.split())


def test_the_warning_ends_when_the_member_is_removed(trio: Trio, circle: MsgId) -> None:
    ana, _ben, cy = trio
    assert problems(ana)
    ana.call(api.Remove(circle, [cy.id]))
    until(lambda: not problems(ana))
    assert "split in two" not in text_of(ana.get("/"))


def test_a_host_speaks_for_its_members_until_it_confirms_the_whole_branch(trio: Trio) -> None:
    ana, host, hosted = trio
    service = ana._service
    length = service.store.log.received(ana.id)
    copies = Copies(service.store, service.shell.core, ana.id)
    copies.save(hosted.id, 0)
    copies.save_other_branch(host.id)
    assert not copies.has_other_branch(hosted.id)
    copies.hosts = {hosted.id: host.id}
    copies.save(host.id, length - 1)
    assert copies.has_other_branch(hosted.id)
    copies.save(host.id, length)
    assert not any(map(copies.has_other_branch, (host.id, hosted.id)))
