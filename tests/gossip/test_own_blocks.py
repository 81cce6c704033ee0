"""The owner's block applies at once, although the follow graph is updated after a delay."""

from typing import Any

import msgspec
import pytest

from lichen.feed.content import Contact
from lichen.gossip import effects, events
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.replication import BLOCK, FOLLOW, Changes, Replication


def add_contacts(probe: Any, *contacts: Contact, sender: ConnectionId | None = None) -> list[Any]:
    emitted: list[Any] = probe.dispatch(events.Ingested(sender, 0, (), contacts=contacts))
    return emitted


def receivers(probe: Any) -> set[ConnectionId]:
    return {run.connection for run in probe.of(effects.SendMessages, probe.everything)}


def test_a_post_right_after_a_block_is_not_sent_to_the_blocked_peer(make_probe: Any) -> None:
    probe = make_probe()
    probe.connect_ebt(1, {0: 0})
    friend = probe.connect_ebt(2, {0: 0})
    add_contacts(probe, Contact(probe.own, probe.ids[1], BLOCK, 10))
    probe.publish()
    assert receivers(probe) == {friend}
    assert probe.closed(probe.everything) == ["blocked"]


def test_a_post_stored_together_with_a_block_is_not_sent_either(make_probe: Any) -> None:
    probe = make_probe()
    probe.connect_ebt(1, {0: 0})
    friend = probe.connect_ebt(2, {0: 0})
    stored = probe.log.append(probe.message(0, 1))
    block = Contact(probe.own, probe.ids[1], BLOCK, 10)
    probe.dispatch(msgspec.structs.replace(stored, contacts=(block,)))
    assert receivers(probe) == {friend}


def test_old_blocks_of_an_import_share_one_update(
    make_probe: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    probe = make_probe()
    probe.connect_ebt(1)
    updates = []
    update = Replication.update

    def counted(replication: Replication) -> Changes:
        updates.append(probe.now)
        return update(replication)

    monkeypatch.setattr(Replication, "update", counted)
    for number in range(1, 100):
        add_contacts(probe, Contact(probe.own, probe.ids[number], BLOCK, 10 + number))
    probe.wait(1.0)
    assert len(updates) == 1


def test_a_lifted_block_and_the_block_of_another_close_nothing(make_probe: Any) -> None:
    probe = make_probe()
    probe.connect_ebt(1)
    add_contacts(
        probe,
        Contact(probe.own, probe.ids[1], BLOCK, 10),
        Contact(probe.own, probe.ids[1], FOLLOW, 11),
        Contact(probe.ids[2], probe.ids[1], BLOCK, 1),
    )
    probe.wait(1.0)
    assert probe.closed(probe.everything) == []


def test_a_peer_that_restores_the_own_feed_can_send_its_unblock(make_probe: Any) -> None:
    probe = make_probe()
    sender = probe.connect_ebt(1)
    add_contacts(probe, Contact(probe.own, probe.ids[1], BLOCK, 10), sender=sender)
    add_contacts(probe, Contact(probe.own, probe.ids[1], FOLLOW, 11), sender=sender)
    probe.wait(1.0)
    assert probe.closed(probe.everything) == []
