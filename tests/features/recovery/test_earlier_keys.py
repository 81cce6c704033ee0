"""The keys of earlier identities: where they are kept, and how they return."""

import asyncio
import base64
import shutil
from pathlib import Path
from typing import Any

import pytest
from earlier import move, settle
from nacl.bindings import crypto_box_seal

from lichen.features.maintenance.api import BackUp
from lichen.features.maintenance.service import back_up, restore
from lichen.features.recovery.handover import hand_over
from lichen.feed.boxes.curves import curve_public
from lichen.feed.identity import encode_secret_file, generate_identity
from lichen.feed.message import RawMessage
from lichen.node.net.blob_quota import classify_blobs
from lichen.node.recovery.earlier_keys import SETTING
from lichen.node.runtime.home import Home
from lichen.node.runtime.keyring import Keyring

pytestmark = pytest.mark.slow


FIRST, SECOND, THIRD = (generate_identity(bytes([number]) * 32) for number in (1, 2, 3))


async def note(site: Any, text: str) -> Any:
    return (await site.call("private.write", {"people": [site.own], "text": text}))["message"]


async def notes(site: Any) -> list[str]:
    await settle(site)
    return [
        conversation["last"]["text"]
        for conversation in await site.call("private.conversations", {})
    ]


def test_each_move_keeps_all_keys_for_decryption_only() -> None:
    second = Keyring(SECOND, bytes(32))
    third = Keyring(THIRD, bytes(32))
    assert second.add_earlier(Keyring(FIRST, bytes(32)).seal_keys(SECOND, 7))
    assert third.add_earlier(second.seal_keys(THIRD, 9))
    assert [*third.earlier.items()] == [(SECOND.id, 9), (FIRST.id, 7)]
    assert third.identity == THIRD
    for identity in FIRST, SECOND, THIRD:
        assert third.open_sealed(crypto_box_seal(b"share", curve_public(identity.id))) == b"share"
    assert second.open_sealed(crypto_box_seal(b"share", curve_public(THIRD.id))) is None
    assert third.open_sealed(b"short") is None


@pytest.mark.parametrize(
    "sealed", [None, 1, "", "é", "AAAA", Keyring(FIRST, bytes(32)).seal_keys(SECOND, 1)], ids=type
)
def test_damaged_keys_and_those_of_others_are_ignored(sealed: Any) -> None:
    keyring = Keyring(THIRD, bytes(32))
    assert (keyring.add_earlier(sealed), keyring.own_ids) == (False, (THIRD.id,))


def test_a_plain_backup_restores_the_old_key_but_does_not_reveal_it(
    visit: Any, tmp_path: Path
) -> None:
    home = Home(tmp_path / "site")
    backup = tmp_path / "backup"
    secrets = []

    async def save(site: Any) -> None:
        await note(site, "Old note")
        secrets.extend([await move(site), site.service.keyring.identity])
        async for _ in back_up(home.directory, BackUp(str(backup))):
            pass

    async def bring_back() -> None:
        async for _ in restore(backup, home):
            pass

    async def check(site: Any) -> None:
        assert await notes(site) == ["Old note"]

    visit(save)
    seed = secrets[0].seed
    for file in filter(Path.is_file, tmp_path.rglob("*")):
        forms = seed, seed.hex().encode(), base64.b64encode(seed[:30])
        assert not any(form in file.read_bytes() for form in forms), file
    shutil.rmtree(home.directory)
    asyncio.run(bring_back())
    home.secret.write_text(encode_secret_file(secrets[1]))
    home.secret.chmod(0o600)
    visit(check)


@pytest.mark.parametrize("is_old_first", [True, False])
def test_the_new_key_alone_brings_the_old_messages_back(
    visit: Any, tmp_path: Path, is_old_first: bool
) -> None:
    saved: dict[str, Any] = {}

    async def lose(site: Any) -> None:
        await note(site, "Old note")
        saved["old"], saved["new"] = await move(site), site.service.keyring.identity
        saved["log"] = [*site.service.store.log.between(1, 100)]

    async def come_back(site: Any) -> None:
        await hand_over(site.service, saved["new"])
        await site.reopen()
        old = saved["old"].id
        for feed in (old, site.own) if is_old_first else (site.own, old):
            raw = [RawMessage(feed, e.sequence, e.data) for e in saved["log"] if e.author == feed]
            await site.service.context.ingest(raw, verifies_all=True)
            await settle(site)
            is_missing = not site.service.store.log.received(old)
            assert (old in site.service.shell.core.wanted()) == is_missing
        assert await notes(site) == ["Old note"]
        assert site.service.store.local.setting(SETTING)

    visit(lose)
    shutil.rmtree(tmp_path / "site")
    visit(come_back)


def test_files_of_the_old_identity_are_never_evicted(visit: Any) -> None:
    async def scene(site: Any) -> None:
        blobs = site.service.blobs
        public, private = await blobs.add(b"public"), await blobs.add(b"private")
        await site.call("publish", {"type": "post", "text": "", "mentions": [{"link": public}]})
        await note(site, f"![]({private})")
        for blob in public, private:
            blobs.set_mark(blob, None)  # as if they had come back from a friend
        await move(site)
        kinds = [entry.kind for entry in classify_blobs(site.service.context)]
        assert sorted(kinds) == ["own", "private"]

    visit(scene)
