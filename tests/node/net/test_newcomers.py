"""Whose knocks a member accepts. ``tests/namespaces`` has newcomers who meet members."""

import asyncio
import os
from typing import Any

import pytest
from msgspec.structs import replace

from lichen.api.client import OfflineClient
from lichen.apps.circles.membership.actions import ADMISSIONS_PER_ENTRY
from lichen.features.invites.posters.service import PEOPLE_PER_ENTRY
from lichen.feed.circles import ASKED_NAME_CHARACTERS_MAX, encode_entry
from lichen.feed.identity import generate_identity
from lichen.feed.permits import Permit, permit_of
from lichen.feed.refs import msg_id_from_bytes
from lichen.feed.rooms import parse_signature
from lichen.node.net.newcomers import Newcomers
from lichen.node.runtime import limits
from lichen.node.runtime.home import network_key_default
from lichen.node.runtime.keyring import Keyring
from lichen.wire.knocks import KNOCK_BYTES, READERS

UNSEEN_ENTRY = msg_id_from_bytes(b"u" * 32)


def keyring(number: int) -> Keyring:
    return Keyring(generate_identity(bytes([number]) * 32), network_key_default())


MEMBER, NEWCOMER, STRANGER = map(keyring, (1, 2, 3))


class Reader:
    """The founder of a private circle with one more member, who may have become its steward."""

    async def found(self, service: Any) -> Reader:
        self.service = service
        self.newcomers = Newcomers(service.context)
        self.newcomers.needs = lambda: service.circle_feeds.needs
        await OfflineClient(service).call("circles.create", "Mill Lane", {"private": True})
        self.circle = await service.peer_for("").circles.find("mill")
        await self.record(add=[MEMBER.id])
        return self

    async def record(self, **changes: Any) -> None:
        circles = self.service.peer_for("").circles
        await circles.publish(encode_entry(self.circle.id, self.circle.last, changes), self.circle)
        await self.service.circle_feeds.settle()
        self.circle = await circles.find("mill")

    def permit(self, signer: Keyring, holder: Keyring = NEWCOMER) -> Permit:
        signature = parse_signature(signer.sign_permit(self.circle.id, UNSEEN_ENTRY, holder.id))
        return Permit(self.circle.id, UNSEEN_ENTRY, signer.id, holder.id, signature)

    def accepts(self, permit: Permit) -> bool:
        self.newcomers.hear(NEWCOMER.knock(permit, [self.service.keyring.id]))
        return permit.holder in self.newcomers.review()


def test_only_a_members_signature_for_this_holder_and_circle_counts(open_peer: Any) -> None:
    async def run() -> None:
        async with open_peer() as service:
            reader = await Reader().found(service)
            permit = reader.permit(MEMBER)
            assert not reader.accepts(reader.permit(STRANGER))
            assert not reader.accepts(replace(permit, holder=STRANGER.id))
            assert not reader.accepts(replace(permit, circle=UNSEEN_ENTRY))
            assert not reader.accepts(replace(permit, after=reader.circle.last))
            assert reader.accepts(permit)
            for number in range(10, 20 + limits.NEWCOMERS_MAX):
                assert reader.accepts(reader.permit(MEMBER, keyring(number)))
            assert len(reader.newcomers.review()) == limits.NEWCOMERS_MAX

    asyncio.run(run())


@pytest.mark.parametrize("end", ["signer removed", "signer blocked", "holder blocked"])
def test_a_removal_or_a_block_ends_a_permit(open_peer: Any, end: str) -> None:
    async def run() -> None:
        async with open_peer() as service:
            reader = await Reader().found(service)
            assert reader.accepts(reader.permit(MEMBER))
            if end == "signer removed":
                await reader.record(remove=[MEMBER.id])
            else:
                feed = MEMBER.id if end == "signer blocked" else NEWCOMER.id
                await service.publish([{"type": "contact", "contact": feed, "blocking": True}])
            assert not reader.newcomers.review()
            assert not reader.accepts(reader.permit(MEMBER))

    asyncio.run(run())


def test_the_permit_of_a_removed_member_is_void(open_peer: Any) -> None:
    async def run() -> None:
        async with open_peer() as service:
            reader = await Reader().found(service)
            await reader.record(remove=[MEMBER.id])
            permit = permit_of(reader.circle, MEMBER.id)
            assert permit is not None
            assert permit.is_signed()
            assert not reader.accepts(permit)

    asyncio.run(run())


def test_only_its_readers_open_a_knock_and_no_two_are_alike() -> None:
    permit = Permit(UNSEEN_ENTRY, UNSEEN_ENTRY, MEMBER.id, NEWCOMER.id, b"s" * 64)
    readers = [keyring(number) for number in range(10, 10 + READERS)]
    ids = [reader.id for reader in readers]
    full = NEWCOMER.knock(permit, ids)
    assert all(reader.open_knock(full) == permit for reader in readers)
    assert STRANGER.open_knock(full) is None

    knocks = [full, *(NEWCOMER.knock(shown, ids[:1]) for shown in (permit, permit, None, None))]
    assert {len(knock) for knock in knocks} == {KNOCK_BYTES}
    pieces = [knock[at : at + 8] for knock in knocks for at in range(0, KNOCK_BYTES, 8)]
    assert len(set(pieces)) == len(pieces)
    for junk in (b"", full[:-1], full[:-1] + bytes([full[-1] ^ 1]), bytes(KNOCK_BYTES)):
        assert readers[0].open_knock(junk) is None
    assert readers[0].open_knock(os.urandom(KNOCK_BYTES)) is None


def test_the_largest_admissions_fit_into_a_message(open_peer: Any) -> None:
    def feeds(count: int) -> list[str]:
        return [keyring(number).id for number in range(10, 10 + count)]

    async def run() -> None:
        async with open_peer() as service:
            reader = await Reader().found(service)
            seats = dict.fromkeys(feeds(ADMISSIONS_PER_ENTRY), UNSEEN_ENTRY)
            await reader.record(add=[*seats], seats=seats)
            assert permit_of(reader.circle, [*seats][-1])
            names = dict.fromkeys(feeds(PEOPLE_PER_ENTRY), "\x01" * ASKED_NAME_CHARACTERS_MAX)
            await reader.record(add=[*names], names=names, host=MEMBER.id)
            assert permit_of(reader.circle, [*names][-1])
            await reader.record(add=feeds(50))
            assert feeds(50)[-1] in reader.circle.members, "an app's entry needs no permits"

    asyncio.run(run())
