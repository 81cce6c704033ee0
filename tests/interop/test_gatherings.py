"""Gatherings between Lichen and a JavaScript peer: each reads and answers the other's."""

import json
from pathlib import Path

import pytest
from scenes import SYNC_S_MAX, MakePeer, befriend

pytestmark = pytest.mark.slow


METHODS = Path(__file__).with_name("private.js")
START = {"epoch": 1_936_765_800_000, "tz": "Pacific/Auckland"}


def test_gatherings_go_both_ways(make_peer: MakePeer) -> None:
    lichen = make_peer("lichen")
    other = make_peer("modern")
    befriend(lichen, other)
    lichen.connect(other.address)
    details = {"title": "Seed swap", "start": "2031-05-17 18:30", "zone": START["tz"]}
    our_gathering = lichen.call("gatherings.create", details)["id"]
    other.publish({"type": "gathering"})
    their_gathering = other.messages(other.feed)[-1][0]
    start = {**START, "bias": -720, "silent": False}
    other.publish(
        {"type": "about", "about": their_gathering, "title": "Walk", "startDateTime": start}
    )
    other.publish({"type": "about", "about": our_gathering, "title": "Plant swap"})
    other.publish({"type": "about", "about": our_gathering, "attendee": {"link": other.feed}})

    lichen.wait_for({other.feed: other.received(other.feed)}, SYNC_S_MAX)
    walk, swap = (
        lichen.call("gatherings.get", {"id": key}) for key in (their_gathering, our_gathering)
    )
    assert (walk["title"], walk["startMs"], walk["zone"]) == ("Walk", *START.values())
    assert (swap["title"], swap["attendees"]) == ("Plant swap", [lichen.feed, other.feed])

    lichen.call("gatherings.attend", {"id": their_gathering, "attending": False})
    other.wait_for({lichen.feed: lichen.received(lichen.feed)}, SYNC_S_MAX)
    about = {"type": "about", "about": our_gathering}
    assert [json.loads(text)["content"] for _key, text in other.messages(lichen.feed)][-4:] == [
        {"type": "gathering", "title": "Seed swap"},
        {**about, "title": "Seed swap", "startDateTime": START, "branch": [our_gathering]},
        {**about, "attendee": {"link": lichen.feed}},
        {
            "type": "about",
            "about": their_gathering,
            "attendee": {"link": lichen.feed, "remove": True},
        },
    ]


def test_a_private_gathering_is_answered_in_private(make_peer: MakePeer) -> None:
    lichen = make_peer("lichen")
    other = make_peer("legacy", within=("env", f"NODE_OPTIONS=--require={METHODS}"))
    befriend(lichen, other)
    lichen.connect(other.address)
    recps = sorted([lichen.feed, other.feed])
    key = other.call("publishPrivate", {"type": "gathering", "recps": recps})["key"]
    about = {"type": "about", "about": key, "recps": recps}
    other.call("publishPrivate", {**about, "title": "Supper", "startDateTime": START})
    lichen.wait_for({other.feed: other.received(other.feed)}, SYNC_S_MAX)
    assert lichen.call("gatherings.get", {"id": key})["title"] == "Supper"

    lichen.call("gatherings.attend", {"id": key})
    other.wait_for({lichen.feed: lichen.received(lichen.feed)}, SYNC_S_MAX)
    answer, text = other.messages(lichen.feed)[-1]
    assert json.loads(text)["content"].endswith(".box")
    opened = other.call("open", answer)["value"]["content"]
    assert opened == {**about, "attendee": {"link": lichen.feed}}
