"""Whom a host lets in: the computers of its circles, and of its members' circles that it serves."""

from typing import Any

import pytest
from hosts import Street
from laptops import Laptops, circle_at, failures, feed_of, has_all_of, is_connected

from lichen.api.client import OfflineClient
from lichen.feed.sites import site_address
from lichen.gossip import events
from lichen.node.errors import ApiError

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def assert_turned_away(caller: Street, host: Street) -> None:
    assert feed_of(caller) not in host.service.circle_feeds.computers()
    with pytest.raises(ApiError, match="accepts only the members"):
        await caller.call("conn.connect", site_address(host.origin, feed_of(host)))


async def hand_over_and_move_away(ana: Street, heir: Street) -> None:
    await ana.call("circles.handOver", {"circle": ana.circle, "to": feed_of(heir)})
    await ana.call("circles.leave", ana.circle)
    await ana.call("groups.leave", {"group": circle_at(ana).group, "anyway": True})
    await ana.until(lambda: circle_at(heir).has_left(feed_of(ana)))
    await heir.call("circles.remove", ana.circle, [feed_of(ana)])
    await ana.until(lambda: has_all_of(ana, heir))


async def test_a_member_cannot_let_a_stranger_in_by_naming_them_as_host(
    laptops: Laptops, until: Any
) -> None:
    ana = laptops.ana
    dan = await laptops.join("Dan")
    zed = await laptops.start("Zed")
    claim = {"type": "circle-member", "host": feed_of(zed)}
    await dan.service.peer_for("").circles.publish(claim, circle_at(dan))
    await until(lambda: feed_of(dan) in ana.service.circle_feeds.needs.named_hosts)
    await assert_turned_away(zed, ana)


async def test_a_hosted_member_cannot_let_a_stranger_in_by_founding_a_circle(
    laptops: Laptops, until: Any
) -> None:
    ana = laptops.ana
    bea = (await ana.join("Bea")).service
    zed = await laptops.start("Zed")
    created = await OfflineClient(bea).call("circles.create", {"name": "Other", "private": True})
    circles = bea.peer_for("").circles
    other = await circles.find(created["id"])
    entry = {"type": "circle", "after": other.last, "add": [feed_of(zed), feed_of(ana)]}
    await circles.publish(entry, other)
    await until(lambda: feed_of(zed) in bea.circle_feeds.needs.fellows)
    await assert_turned_away(zed, ana)


async def test_a_host_who_has_moved_away_still_connects_laptops_and_phones(
    laptops: Laptops, until: Any
) -> None:
    ana = laptops.ana
    phone = await ana.join("Bea")
    dan = await laptops.join("Dan")
    await hand_over_and_move_away(ana, dan)
    await laptops.stop(dan)
    await ana.restart()
    await until(lambda: ana.service.circle_feeds.computers() == {feed_of(dan)})
    dan = await laptops.start("Dan")
    for author in dan, phone:
        await author.service.publish([{"type": "post", "text": "Still here"}])
    await until(lambda: has_all_of(dan, phone) and has_all_of(phone, dan))
    assert dan.service.circle_feeds.computers() == {feed_of(ana)}
    assert ana.service.shell.core.is_fellow(feed_of(dan))
    assert dan.service.shell.core.is_fellow(feed_of(ana))
    assert await dan.call("lichen.health") == {"status": "ok"}
    assert [warning for warning in await words_of_problems(ana) if "in no circle" in warning] == []


async def test_health_warns_if_the_circles_host_takes_this_computer_for_a_stranger(
    laptops: Laptops, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana = laptops.ana
    await ana.join("Bea")
    dan = await laptops.join("Dan")
    await hand_over_and_move_away(ana, dan)
    await laptops.stop(dan)
    monkeypatch.setattr(ana.service.circle_feeds, "computers", set)  # as up to Lichen 0.5.0
    await until(lambda: not ana.service.circle_feeds.needs.fellows)
    dan = await laptops.start("Dan")
    await until(lambda: "site-stranger" in failures(dan))
    assert any("turns it away" in warning for warning in await words_of_problems(dan))

    monkeypatch.delattr(ana.service.circle_feeds, "computers")
    dan.service.shell.deliver(events.Resumed())
    await until(lambda: is_connected(dan, ana))
    assert await words_of_problems(dan) == []


async def words_of_problems(computer: Street) -> list[str]:
    health = await computer.call("lichen.health")
    return [problem["words"] for problem in health.get("problems", [])]
