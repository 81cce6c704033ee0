"""A newcomer whose every dial fails is told so, with the reason and what to do."""

import time
from typing import Any

from ports import HOST, reserve_port

from lichen.features.invites.pages.waits import waiting_path
from lichen.features.invites.posters.host import sign_request
from lichen.features.invites.unreached import why_unreached
from lichen.feed.identity import generate_identity
from lichen.feed.invites import PeerAddress
from lichen.feed.short_links import ShortLink
from lichen.gossip.events import Address, AddressAdded
from lichen.node.invites.pending_circles import APPLICATIONS, Application, PendingCircle
from lichen.node.values import to_json
from lichen.sdk.testing import peers

ANA = generate_identity(bytes([1]) * 32).id
CIRCLE: Any = f"%{'A' * 43}=.sha256"
UNREACHED = "Nobody in this circle could be reached: nothing is listening there."
ADVICE = "ask a member whether their computer is on"


def test_the_page_and_the_command_say_why_and_what_to_do(until: Any) -> None:
    with peers(1) as (bea,), reserve_port() as port:
        service = bea._service
        address = f"net:{HOST}:{port}~shs:{ANA[1:45]}"
        pending = PendingCircle(
            CIRCLE, ANA, inviter=ANA, accepted_s=time.time(), awaits="circle", code="123456"
        )
        admitted = Application(
            circle=pending,
            request=sign_request(service.keyring.identity, ANA, "Bea", ""),
            short=ShortLink("https://room.test", "a" * 26),
            seed=bytes(32),
            room=PeerAddress(address, ANA),
            tag="",
            until_ms=0,
            doors=(ANA,),
            had_room=True,
            stewards=(ANA,),
        )
        service.store.local.set_setting(APPLICATIONS, to_json([admitted])).result()
        assert "Waiting for the circle" in bea.get(waiting_path(CIRCLE)).text

        async def dial_in_vain() -> None:
            service.shell.deliver(AddressAdded(Address(address, ANA)))
            await until(lambda: why_unreached(service, pending))

        bea._network.step(dial_in_vain)
        for text in (bea.get(waiting_path(CIRCLE)).text, bea.run("poster", "waiting").stdout):
            assert UNREACHED in text
            assert ADVICE in text
            assert "Waiting for the circle" not in text
