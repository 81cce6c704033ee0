"""The peers that ``lichen.sdk.testing`` gives to the tests of an app."""

import json

import pytest

from lichen.node.errors import ApiError
from lichen.sdk.testing import peers


def test_two_peers_in_three_lines() -> None:
    with peers() as (ana, bo):
        ana.publish({"type": "post", "text": "Hello"})
        assert "Hello" in bo.get("/").text


def test_methods_pages_and_commands_reach_the_same_peer() -> None:
    with peers(1) as (ana,):
        posted = ana.run("post", "From the terminal", "--json")
        assert posted.returncode == 0, posted.stderr
        key = json.loads(posted.stdout)["message"]["key"]
        assert ana.call("get", key)["content"]["text"] == "From the terminal"
        assert [each["key"] for each in ana.call("createLogStream")] == [key]
        assert ana.get("/nothing-here").status == 404
        sent = ana.post("/gatherings/new", {"title": "Picnic", "start": "2040-05-01T10:00"})
        assert (sent.status, sent.path.startswith("/gatherings/")) == (200, True)
        with pytest.raises(ApiError, match="no async method"):
            ana.call("nothing")


def test_what_is_written_apart_arrives_afterwards() -> None:
    with peers(3) as (ana, bo, cleo):
        with ana.offline():
            ana.publish({"type": "post", "text": "On the train"})
            bo.publish({"type": "post", "text": "At home"})
            assert "At home" in cleo.get("/").text
            assert "On the train" not in cleo.get("/").text
            assert "At home" not in ana.get("/").text
        assert "On the train" in cleo.get("/").text
        assert "At home" in ana.get("/").text


def test_a_block_is_not_waited_for() -> None:
    with peers() as (ana, bo):
        ana.publish({"type": "contact", "contact": bo.id, "blocking": True})
        bo.publish({"type": "post", "text": "Unwanted"})
        ana.publish({"type": "post", "text": "Not for Bo"})
        assert "Unwanted" not in ana.get("/").text
        assert "Not for Bo" not in bo.get("/").text
