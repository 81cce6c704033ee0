"""Whom a newcomer asks with a poster, and how far the replies are believed."""

import time
from typing import Any
from unittest.mock import AsyncMock

import msgspec
import pytest

from lichen.features.invites.posters import applications
from lichen.features.invites.posters.applications import Applications, after_replies
from lichen.features.invites.posters.helper import HelperReply
from lichen.features.invites.posters.host import sign_request
from lichen.features.invites.posters.keys import STEWARDS_MAX
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.invites import PeerAddress
from lichen.feed.short_links import ShortLink
from lichen.gossip.events import FeedsSought
from lichen.node.invites import websites
from lichen.node.invites.pending_circles import Application, PendingCircle
from lichen.node.runtime.limits import HELPERS_ASKED_MAX
from lichen.node.runtime.shell import Shell

BEA = generate_identity(bytes([1]) * 32)
ANA, ROOM, POSTER, *OTHERS = (generate_identity(n.to_bytes(32)).id for n in range(60))
CIRCLE: Any = f"%{'A' * 43}=.sha256"
UNTIL_MS = 4 * 10**12


def application_of(identity: Identity) -> Application:
    return Application(
        circle=PendingCircle(CIRCLE, ANA, inviter=ANA, accepted_s=time.time(), awaits="door"),
        request=sign_request(identity, POSTER, "Bea", ""),
        short=ShortLink("https://room.test", "a" * 26),
        seed=bytes(32),
        room=PeerAddress(f"net:127.0.0.1:1~shs:{ROOM[1:45]}", ROOM),
        tag="",
        until_ms=UNTIL_MS,
        doors=(ANA,),
        had_room=True,
    )


def test_only_an_admission_names_stewards_and_only_some() -> None:
    no_feed: Any = "no feed"
    replies = {
        OTHERS[0]: HelperReply("waiting", ROOM),
        ANA: HelperReply("admitted", no_feed, tuple(OTHERS)),
    }
    assert after_replies(application_of(BEA), replies, 0).stewards == tuple(OTHERS[:STEWARDS_MAX])


def test_a_decline_outlasts_the_reply_of_somebody_who_is_behind() -> None:
    declined = after_replies(application_of(BEA), {ANA: HelperReply("declined")}, 0)
    later = after_replies(declined, {OTHERS[0]: HelperReply("waiting")}, 0)
    assert later.circle.refusal == "declined"


def test_an_undelivered_request_expires_with_its_poster() -> None:
    ends = [after_replies(application_of(BEA), {}, now_ms) for now_ms in (UNTIL_MS, UNTIL_MS + 1)]
    assert [end.circle.refusal for end in ends] == [None, "expired"]


@pytest.mark.anyio
async def test_few_are_asked_and_feeds_are_fetched_privately_after_admission(
    open_peer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    delivered: list[object] = []
    deliver = Shell.deliver
    redeem = AsyncMock(return_value=msgspec.json.encode(HelperReply("waiting")))
    monkeypatch.setattr(Shell, "deliver", lambda *args: (delivered.append(args[1]), deliver(*args)))
    monkeypatch.setattr(applications, "redeem", redeem)
    monkeypatch.setattr(websites, "find_helpers", AsyncMock(return_value=OTHERS))

    def sought() -> set[bool]:
        events = (event for event in delivered if isinstance(event, FeedsSought))
        return {event.is_private for event in events if ANA in event.quotas}

    async with open_peer("bea", listens=False) as bea:
        monkeypatch.setattr(type(bea.rooms), "join", AsyncMock())
        await bea.publish([{"type": "contact", "contact": OTHERS[0], "blocking": True}])
        application = application_of(bea.keyring.identity)
        await Applications.of(bea).begin(application)
        asked_peers = {call.args[1].peer for call in redeem.call_args_list}
        assert asked_peers == {ANA, *OTHERS[1:HELPERS_ASKED_MAX]}
        assert sought() == set()

        redeem.return_value = msgspec.json.encode(HelperReply("admitted", ANA))
        await Applications.of(bea).begin(application)
        assert sought() == {True}
