"""A pub whose identity followed the station and blocked the listener before it became a pub.

The release has adopted these two as a member and a ban. The operator has then banned Fay.
"""

from typing import Any

import pytest
from releases import Release, since
from replay import LOOPBACK, Machine, until


@pytest.mark.parametrize("release", since("f7ebb7a9"), ids=str)
def test_bans_hold_until_the_operator_lifts_them(release: Release, machine: Machine) -> None:
    ids = release.ids

    def run(*words: str) -> Any:
        return machine.outputs("old-pub", words)[0]

    def new_contents() -> list[Any]:
        messages = run("log", "--author", ids["old_pub"])[ids["old_pub_sequence"] :]
        return [message["value"]["content"] for message in messages]

    def has_feed_of_pub(home: str, address: str) -> bool:
        """Return whether a peer gets the pub's messages when it follows the pub and syncs."""
        machine.outputs(home, ["follow", ids["old_pub"]])
        with machine.peer(home) as peer:
            peer.answer_call("lichen.sync", {"peers": [address]})
            return bool(peer.call("getVectorClock").get(ids["old_pub"]))

    with machine.server("old-pub", "pub", "start", *LOOPBACK) as pub:
        address = pub.started["address"]
        assert [member["id"] for member in run("pub", "members")] == [ids["station"]]
        bans = {ban["id"]: ban["comment"] for ban in run("pub", "bans")}
        assert bans == {ids["listener"]: "", ids["fay"]: "Noise"}
        assert has_feed_of_pub("station", address)
        assert not has_feed_of_pub("listener", address)

        # This is the only new message, so the start has neither repeated nor undone anything.
        run("pub", "unban", ids["listener"])
        (unblock,) = until(new_contents)
        assert (unblock["contact"], unblock["blocking"]) == (ids["listener"], False)
        assert has_feed_of_pub("listener", address)
