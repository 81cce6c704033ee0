"""A browser repeats items after an update, because it did not get the release's answers."""

from typing import Any

import pytest
from hosted_phone import Phone, start_host
from outbox_items import Browser, browser_key, result_of
from releases import Release, since
from replay import Machine, until

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("release", since("a7f43747"), ids=str)]


def repeat_items(browser: Browser, sent: dict[str, Any]) -> None:
    """Repeat an item that the release has published, and one that never reached it."""
    assert browser_key(browser, sent["path"]) == sent["browser_key"]
    assert result_of(browser, sent) == "done"
    assert result_of(browser, sent | {"id": "lost", "text": "Lost on the way"}) == "done"


def test_the_owner_publishes_nothing_twice(release: Release, machine: Machine) -> None:
    with machine.peer("anna") as anna:
        anna.sign_in()
        repeat_items(anna.http, release.ids["items"]["anna"])
        published = anna.published_after(release.ids["clock"][anna.id])
    # The first message after an update also tells the circle what the peer can read.
    others = [content for content in published if "reads" not in content]
    assert [content["text"] for content in others] == ["Lost on the way"]


def test_a_hosted_member_publishes_nothing_twice(release: Release, machine: Machine) -> None:
    ids = release.ids
    item = ids["items"]["ida-journal"]
    host = start_host(machine, "hana")
    phone = Phone(machine, ids["cookies"]["ida"])
    phone.wait_for(item["path"], item["text"])
    repeat_items(phone, item)

    def new_texts() -> list[str]:
        messages = [*host.client.feed(ids["ida"], after=ids["street_clock"][ids["ida"]])]
        contents = [host.client.get(message.key, private=True).content for message in messages]
        return [content.get("text") for content in contents if "reads" not in content]

    until(lambda: "Lost on the way" in new_texts())
    assert new_texts() == ["Lost on the way"]
