"""Who is said to read a group, after blocks, removals and departures."""

from typing import Any

import pytest
from commanding import run_command

from lichen.node.interface.paths import segment_of
from lichen.node.private.saved_groups import SETTING

pytestmark = pytest.mark.slow


async def join(site: Any, member: Any) -> list[Any]:
    """Join a group in which Anna has invited Ben, and Ben has invited Cleo."""
    anna = member(1)
    ben = member(2, anna.group)
    cleo = member(3, anna.group)
    anna.say(type="about", about=anna.group.root, name="Orchard")
    anna.invite(site.own, ben.id)
    ben.invite(cleo.id)
    await site.receive(anna.writer, ben.writer)
    await site.call("groups.accept", {"group": anna.group.id})
    return [anna, ben, cleo]


async def remove(site: Any, feed: str) -> None:
    await site.call("moderation.remove", {"id": feed, "private": True})
    await site.reopen()
    await site.receive()


async def page_of(site: Any, group: Any, rest: str = "") -> Any:
    return (await site.get(f"/groups/{segment_of(group.root)}{rest}")).text


@pytest.mark.parametrize("removed", [0, 1])
def test_a_removed_feed_takes_no_member_away(
    visit: Any, member: Any, tmp_path: Any, removed: int
) -> None:
    people: list[Any] = []

    async def scene(site: Any) -> None:
        people.extend(await join(site, member))
        group = people[0].group
        feeds = {person.id for person in people}
        assert "4 members can read this." in await page_of(site, group)
        await remove(site, people[removed].id)
        assert "At least 4 people can read this." in await page_of(site, group)
        assert "There may be more" in await page_of(site, group, "/people")
        assert {*site.service.groups.memberships.fetched} == feeds
        sent = await site.call("groups.write", {"group": group.id, "text": "Hello"})
        assert ({*sent["people"]}, sent["mayHaveMore"]) == (feeds, True)

    visit(scene)
    assert run_command(tmp_path / "site", "rebuild").returncode == 0
    written = run_command(tmp_path / "site", "group", "write", "Orchard", "Hello")
    assert "at least 4 people" in written.stderr


def test_without_saved_members_the_count_is_a_minimum(visit: Any, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna, *_ = await join(site, member)
        await remove(site, anna.id)
        site.service.store.local.set_setting(SETTING, None)
        await site.reopen()
        assert "At least 3 people can read this." in await page_of(site, anna.group)

    visit(scene)


def test_who_has_left_counts_as_a_reader_but_not_as_a_member(visit: Any, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna, ben, _cleo = await join(site, member)
        ben.leave()
        await site.receive(ben.writer)
        assert "At least 4 people can read this." in await page_of(site, anna.group)
        await remove(site, ben.id)
        (group,) = await site.call("groups.list")
        assert (len(group["members"]), group["former"]) == (3, [ben.id])
        assert "but can still read" in await page_of(site, anna.group, "/people")

    visit(scene)
