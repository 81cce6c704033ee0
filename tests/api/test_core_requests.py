"""The core's typed requests keep the arguments and results that released programs and peers use."""

from typing import Any

import pytest

from lichen.api.requests import blobs, connections, health, messages, status, streams
from lichen.gossip.connections.schedule import AddressStatus
from lichen.gossip.connections.session import PeerStatus
from lichen.node.errors import ApiError
from lichen.node.runtime.hub import Notice
from lichen.store.maintenance.trouble import Trouble
from lichen.store.views.queries import Behind


@pytest.mark.parametrize(
    ("sent", "args"),
    [
        (connections.SetHops(), []),
        (connections.SetHops(0), [0]),
        (connections.SetMetered(on=False), [False]),
        (connections.SaveSetting("pubs", value=False), ["pubs", False]),
        (connections.SaveSetting("hops"), ["hops"]),
        (messages.PublishMany([]), [[]]),
        (blobs.PinBlob("&a", is_pinned=False), [{"id": "&a", "isPinned": False}]),
        (streams.LogStream(type="post", limit=0), [{"type": "post", "limit": 0}]),
    ],
)
def test_a_request_is_sent_in_its_released_form(sent: Any, args: Any) -> None:
    assert sent.to_args() == args
    assert type(sent).parse(args) == sent


@pytest.mark.parametrize(
    ("args", "meant"),
    [
        ([{"live": 1, "old": None, "gt": None}], streams.LogStream(live=True, old=False)),
        ([{"private": 1}], streams.LogStream(private=False)),
        ([{}, {"private": True}], streams.LogStream(private=False)),
        ([{"path": "a", "private": "yes"}], blobs.AttachFile("a", private=True)),
        ([{"id": "&a", "isPinned": None}], blobs.PinBlob("&a", is_pinned=True)),
        ([{"ready": "yes"}], health.GetHealth(ready=True)),
        (["the typed sentence"], health.LiftGuard()),
    ],
)
def test_loose_arguments_keep_their_meaning(args: Any, meant: Any) -> None:
    assert type(meant).parse(args) == meant


@pytest.mark.parametrize(
    ("kind", "args"),
    [
        (messages.AllowPrivateLink, [1]),
        (messages.AllowPrivateLink, ["true"]),
        (messages.PublishMany, [{"contents": [{"type": "post"}], "recps": ["@a"]}]),
        (connections.SetProxy, [{"proxy": "tor"}]),
        (connections.SaveSetting, ["proxy", {"host": "127.0.0.1"}]),
    ],
)
def test_a_call_that_could_reveal_something_by_mistake_is_refused(kind: Any, args: Any) -> None:
    with pytest.raises(ApiError) as caught:
        kind.parse(args)
    assert caught.value.slug == "usage"


@pytest.mark.parametrize(
    ("result", "origin"),
    [
        (connections.ConnectedPeer, PeerStatus),
        (health.Folding, Behind),
        (status.DialledAddress, AddressStatus),
        (status.NoticeRow, Notice),
        (status.WriteTrouble, Trouble),
    ],
)
def test_a_result_has_the_members_of_the_struct_that_it_repeats(result: Any, origin: Any) -> None:
    assert result.__struct_encode_fields__ == origin.__struct_encode_fields__
