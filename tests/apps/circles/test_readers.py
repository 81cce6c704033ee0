"""Pages and commands agree on who can read after a removal or a replacement."""

import pytest
from circle_scenes import found_circle, refused, text_of, until

from lichen.appkit.private_requests import ListGroups
from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


Peers = list[RunningPeer]
SHUTS_OUT = "This also shuts out those who are not members: Cy"
OLD_KEY_READS = "Whoever has the old key can read this."


def chat_of(peer: RunningPeer) -> str:
    (group,) = peer.call(ListGroups())
    return f"/groups/{segment_of(group.root)}"


def ask_to_join(steward: RunningPeer, key: str, newcomer: RunningPeer) -> None:
    steward.call(api.Invite(key, [newcomer.id]))
    newcomer.call("groups.accept", {"group": steward.call(api.GetCircle(key)).group})
    newcomer.call(api.Join(key))
    until(lambda: newcomer.id in steward.call(api.GetCircle(key)).members)


def test_an_invited_reader_is_named_before_a_new_key_and_marked_after_it(trio: Peers) -> None:
    ana, ben, cy = trio
    key = found_circle(ana, ben, is_private=True)
    ana.call(api.Invite(key, [cy.id]))
    cy.call("groups.accept", {"group": ana.call(api.GetCircle(key)).group})
    minutes = f"{circle_path(key)}/minutes"
    assert "cannot read" not in text_of(ana.get(minutes))
    assert SHUTS_OUT in ana.run("circle", "remove", key, ben.id, "--for-good", "--yes").stderr

    sent = ana.call("groups.write", {"group": "Mill Lane", "text": "Hi"})["message"]["key"]
    assert ana._service.peer_for("").delivery(sent) is None
    (line,) = (e for e in ana.run("group", "show", "mill").stderr.split("\n") if "Cy (" in e)
    assert "cannot read new messages" in line
    assert "cannot read new messages" in text_of(ana.get(minutes))
    listed = ana.get(chat_of(ana)).text.partition('id="chat-members"')[2].partition("</ul>")[0]
    assert segment_of(ana.id) in listed
    assert segment_of(cy.id) not in listed
    with refused("removed from this circle for good"):
        ben.call(api.Join(key))


def test_a_removed_member_who_still_reads_is_marked(trio: Peers) -> None:
    ana, ben, cy = trio
    key = found_circle(ana, ben, cy, is_private=True)
    ana.call(api.Remove(key, [cy.id]))
    for text in ana.get(chat_of(ana)).text, ana.run("group", "show", "mill").stderr:
        assert text.count("no longer a member, but can still read") == 1


def test_a_renamed_circles_chat_answers_to_both_names(trio: Peers) -> None:
    ana, ben, _cy = trio
    key = found_circle(ana, ben, is_private=True)
    ana.call(api.Change(key, name="Oak Road"))
    assert [group.name for group in ben.call(ListGroups())] == ["Oak Road"]
    for name in "Oak Road", "Mill Lane":
        assert "To everyone in Oak Road" in ben.run("group", "write", name, "Hi").stderr
        assert ben.call("groups.members", {"group": name})


def test_a_stolen_key_is_marked_for_a_member_who_has_accepted_no_move() -> None:
    with peers(5) as (ana, ben, cy, old, new):
        cy.publish({"type": "about", "about": cy.id, "name": "Cy"})
        key = found_circle(ana, ben, old, is_private=True)
        chess = ben.call("groups.create", {"name": "Chess", "people": [old.id]})["id"]
        for twin in old, new:
            ben.publish({"type": "about", "about": twin.id, "name": "Twin"})
        ask_to_join(ana, key, new)
        ana.call(api.Invite(key, [cy.id]))
        page = f"{circle_path(key)}/replacement?old={segment_of(old.id)}"
        assert SHUTS_OUT in text_of(ana.get(page))
        done = ana.run(
            "circle", "admit", key, new.id, "--in-place-of", old.id, "--for-good", "--yes"
        )
        assert SHUTS_OUT in done.stderr
        assert OLD_KEY_READS not in done.stderr

        assert OLD_KEY_READS in ben.run("group", "write", chess, "Hi").stderr
        assert OLD_KEY_READS not in ben.run("group", "write", "Mill Lane", "Hi").stderr
        assert "An old identity can read" in ben.get(f"/private/{segment_of(old.id)}?part=1").text
        lines = ben.run("post", "--to", "Twin", "Hi").stderr.split("\n")
        assert [line.split()[0] for line in lines if "their old identity" in line] == [old.id]
        for picker in "/private/new", "/groups/new":
            rows = [e for e in ben.get(picker).text.split("<li>") if "their old identity" in e]
            assert [segment_of(old.id) in row for row in rows] == [True]


def test_undoing_a_continuation_names_the_old_key_that_returns() -> None:
    with peers(4) as (ana, ben, cy, new_cy):
        cy.publish({"type": "about", "about": cy.id, "name": "Cy"})
        old = found_circle(ana, ben, cy, is_private=True)
        ana.call(api.NameDeputy(old, ben.id))
        assert "cannot get a new key" in text_of(ben.get(f"{circle_path(old)}/continue"))
        continued = ben.run("circle", "continue", old, "--yes")
        assert "cannot get a new key" in continued.stderr
        new = continued.stdout.strip()
        until(lambda: ben.call(api.GetCircle(new)).member_count == 3)
        ask_to_join(ben, new, new_cy)
        ben.call(api.Replace(new, new_cy.id, cy.id))
        refusal = ben.run("circle", "remove", new, cy.id, "--for-good", "--yes").stderr
        assert "Nobody can be shut out" in refusal
        assert "gets a new key" not in refusal

        returns = "unless you remove them for good first: Cy"
        page = f"{circle_path(old)}/members/{segment_of(ben.id)}/removal"
        assert returns in text_of(ana.get(page))
        with cy.offline():
            done = ana.run("circle", "remove", old, ben.id, "--for-good", "--yes").stderr
        assert returns in done
        assert "The circle got a new key" in done
        assert "may not have reached" not in done
