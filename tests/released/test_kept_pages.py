"""A phone renews the pages that it has kept from a release, and loses none of them.

Anna's paired phone and Ida's phone at the host each have a copy. ``ids.json.gz`` has its index.
"""

from functools import partial
from typing import Any

import kept_copy
import paired_phone
import pytest
from hosted_phone import Phone, start_host
from releases import Release, segment_of, since
from replay import Machine

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("release", since("f7ebb7a9"), ids=str)]


def renew_without_loss(fetch: kept_copy.Fetch, held: dict[str, Any]) -> dict[str, Any]:
    """Renew a copy, check that the browser would delete nothing, and return the pages by path."""
    renewed = kept_copy.renew(fetch, held)
    assert renewed["owner"] == held["owner"]
    assert {*held["circles"]} <= {*renewed["circles"]}
    assert held["pages"].keys() <= renewed["pages"].keys()
    # With the state that it knows, the browser would not ask for the new version's pages.
    assert renewed["state"] != held["state"]
    for path, page in held["pages"].items():
        assert renewed["pages"][path].get("location") == page.get("location"), path
    return renewed["pages"]


def test_a_paired_phone_keeps_its_pages(release: Release, machine: Machine) -> None:
    ids = release.ids
    chat_path = f"/groups/{segment_of(ids['yard_root'])}"
    machine.set_clock(later_s=600)  # a question that ends at 10:30 is kept only until then
    with machine.peer("anna") as anna:
        anna.call("groups.write", {"group": ids["yard_group"], "text": "After the update"})
        anna.wait_for_views()
        conversations = anna.call("private.conversations")
        assert any(conversation["unread"] for conversation in conversations)

        fetch = partial(paired_phone.fetch, anna, ids["phone"])
        pages = renew_without_loss(fetch, ids["kept"]["anna"])
        assert "After the update" in pages[chat_path]["html"]
        assert anna.call("private.conversations") == conversations, "a kept page was marked as read"


def test_a_hosted_member_keeps_her_pages(release: Release, machine: Machine) -> None:
    ids = release.ids
    chat_path = ids["street_chat"]
    start_host(machine, "hana")
    phone = Phone(machine, ids["cookies"]["ida"])
    phone.wait_for(chat_path, "Hello from Lou")
    phone.read(chat_path, {"text": "After the update"})
    phone.wait_for(chat_path, "After the update")

    pages = renew_without_loss(partial(phone.request, "GET"), ids["kept"]["ida"])
    assert "After the update" in pages[chat_path]["html"]
