"""A newcomer repeats no work for the history of a circle."""

import asyncio
from typing import Any
from unittest.mock import patch

import pytest
from hosts import Street

from lichen.features.invites.posters import admissions, helper, host
from lichen.feed.boxes.groups import Tips, encode_for_group
from lichen.feed.formats.sealing import Letter
from lichen.feed.identity import generate_identity
from lichen.node.runtime import catch_up
from lichen.node.runtime.service import Service
from lichen.store.store import Store
from lichen.store.verification.sharing import SharedFormat

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


def spy(owner: object, name: str) -> Any:
    return patch.object(owner, name, autospec=True, side_effect=getattr(owner, name))


async def fold_all(service: Service) -> None:
    names = (view.name for view in service.store.views.progress())
    await asyncio.wrap_future(service.store.wait_folded(*names))


async def chat(service: Service, count: int) -> None:
    (joined,) = service.groups.memberships.joined().values()
    content = encode_for_group({"type": "post", "text": "Hello"}, joined.group, Tips([]))
    await service.publish_sealed([Letter(content, [joined.group.recipient])] * count)
    await fold_all(service)


@pytest.mark.parametrize("count", [60, 180])
async def test_a_newcomer_verifies_few_signatures(street: Street, count: int) -> None:
    await chat(street.service, count)
    with spy(SharedFormat, "is_signed") as is_signed, spy(Store, "ingest") as ingest:
        store = (await street.join("Bea")).service.store
        await asyncio.wrap_future(store.wait_audited())
        await street.until(lambda: street.service.store.log.received(store.own()))
    assert store.log.audited(street.service.keyring.id) > count
    assert is_signed.call_count < 20
    receivers = {(call.args[0], call.kwargs["is_from_host"]) for call in ingest.call_args_list}
    assert receivers == {(store, True), (street.service.store, False)}


async def test_a_newcomer_awaits_the_key_and_then_the_history(street: Street) -> None:
    bea = await street.phone()
    await bea.sends(street.link, name="Bea")
    send_keys = helper.send_keys
    expect = catch_up.CatchUp.expect
    absent = {generate_identity(bytes(32)).id: 1_000}

    async def send_late(*arguments: Any) -> None:
        await street.until(lambda: looks.called)
        await send_keys(*arguments)

    with (
        patch.object(helper, "send_keys", send_late),
        patch.object(host, "INVITATION_S_MAX", 600),
        patch.object(catch_up.CatchUp, "expect", lambda self, held: expect(self, held | absent)),
        patch.object(catch_up, "QUIET_S", 600),
        spy(host, "additions_of") as looks,
        spy(admissions.Admissions, "_step") as step,
        spy(admissions, "enter") as enter,
    ):
        admitting = asyncio.create_task(street.admit(bea))
        await street.until(lambda: step.call_count >= 4)
        assert enter.call_count <= 1
        catch_up.QUIET_S = 0
        await admitting
    (first,) = bea.service.store.log.at_numbers([1])
    assert first.author == bea.member.record.feed, "she accepted the key before anything arrived"
