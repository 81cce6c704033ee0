"""A start knows all private blocks, and decrypts few messages for that even without private.db."""

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.feed.identity import generate_identity
from lichen.feed.refs import feed_key_bytes
from lichen.node.private import contacts
from lichen.store.schema import delete_database
from lichen.store.views.private import PRIVATE_FILE, PrivateRows

pytestmark = pytest.mark.slow


EARLY, LATE = (generate_identity(bytes([number]) * 32).id for number in (1, 2))
Visit = Callable[[Any], None]


@pytest.fixture
def decrypted(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """List the sequences that are searched for contacts. The private views stay empty."""
    sequences = []
    unseal = contacts.unseal

    def note(keyring: Any, stored: Any) -> Any:
        sequences.append(stored.sequence)
        return unseal(keyring, stored)

    monkeypatch.setattr(contacts, "CHECKPOINT_EVERY", 5)
    monkeypatch.setattr(contacts, "unseal", note)
    monkeypatch.setattr(PrivateRows, "open_with", lambda *_: None)
    return sequences


async def write_feed(site: Any) -> None:
    """Publish seven messages, of which the second and the last are private blocks."""
    post = {"type": "post", "text": "Hi"}
    block = {"type": "contact", "blocking": True}
    note, early, late = (
        {**content, "recps": [site.own]}
        for content in (post, block | {"contact": EARLY}, block | {"contact": LATE})
    )
    for content in (note, early, post, note, note, note, late):
        await site.service.publish([content])


async def searched_at_start(site: Any, decrypted: list[int]) -> list[int]:
    await site.stack.aclose()
    delete_database(site.service.home.directory / PRIVATE_FILE)
    decrypted.clear()
    await site.reopen()
    assert not site.service.shell.core.may_connect(EARLY)
    assert not site.service.shell.core.may_connect(LATE)
    return decrypted


def test_only_contacts_and_newer_messages_are_decrypted(visit: Visit, decrypted: list[int]) -> None:
    async def scene(site: Any) -> None:
        await write_feed(site)
        assert await searched_at_start(site, decrypted) == [2, 6, 7]
        await site.stack.aclose()
        stored = b"".join(file.read_bytes() for file in site.service.home.directory.glob("*.db*"))
        stored += bytes.fromhex(site.service.store.local.setting(contacts.SETTING))
        for secret in (EARLY[1:20].encode(), feed_key_bytes(EARLY), b'"sequences"'):
            assert secret not in stored

    visit(scene)


@pytest.mark.parametrize("saved", [None, "damaged", "ab", "ab" * 90, [1]], ids=str)
def test_a_missing_checkpoint_slows_one_start(
    visit: Visit, decrypted: list[int], saved: Any
) -> None:
    async def scene(site: Any) -> None:
        await write_feed(site)
        site.service.store.local.set_setting(contacts.SETTING, saved)
        assert await searched_at_start(site, decrypted) == [*range(1, 8)]
        assert await searched_at_start(site, decrypted) == [2, 7]

    visit(scene)


def test_the_checkpoint_of_another_branch_hides_no_block(
    visit: Visit, decrypted: list[int], tmp_path: Path
) -> None:
    async def scene(site: Any) -> None:
        log = site.service.home.directory / "log.db"
        await site.stack.aclose()
        empty = shutil.copy(log, tmp_path / "empty.db")
        await site.reopen()
        await site.service.publish([{"type": "post", "text": "Hi"}] * 6)
        other = site.service.store.local.setting(contacts.SETTING)
        assert other
        await site.stack.aclose()
        shutil.copy(empty, log)
        await site.reopen()
        site.service.shell.lift_guard()
        await write_feed(site)
        site.service.store.local.set_setting(contacts.SETTING, other)
        assert await searched_at_start(site, decrypted) == [*range(1, 8)]

    visit(scene)


@pytest.mark.usefixtures("decrypted")
def test_the_checkpoint_never_passes_a_part_that_is_still_searched(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        await write_feed(site)
        local = site.service.store.local
        local.set_setting(contacts.SETTING, None)
        private = contacts.PrivateContacts(site.service.keyring, site.service.store)
        for part in (3, 7), (1, 1), (2, 2):
            assert local.setting(contacts.SETTING) is None
            private.note(part, ())
        assert local.setting(contacts.SETTING)

    visit(scene)
