"""Following a deputy is final, and the members see one street."""

import pytest
from circle_scenes import answer, ask, found_circle, notes, poll, refused, text_of, until, verdict

from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.feed.circles import encode_entry
from lichen.feed.identity import generate_identity
from lichen.feed.statements import addressed
from lichen.sdk import JsonValue, MsgId
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Trio = list[RunningPeer]


def circle(peer: RunningPeer, key: str) -> api.CircleDetails:
    return peer.call(api.GetCircle(key))


def continued(steward: RunningPeer, deputy: RunningPeer, old: MsgId) -> MsgId:
    """Let a deputy continue a circle, and wait until everybody has followed."""
    steward.call(api.NameDeputy(old, deputy.id))
    new = deputy.call(api.Continue(old)).id
    until(lambda: circle(deputy, new).member_count == circle(deputy, old).member_count)
    return new


def enter(steward: RunningPeer, key: MsgId, **changes: JsonValue) -> None:
    """Write an entry without the checks of today's methods."""
    last = steward.call(api.Minutes(key))[-1].message
    steward.publish(addressed(encode_entry(key, last, changes), circle(steward, key).group or ""))


def again(peer: RunningPeer, key: MsgId) -> MsgId:
    return until(lambda: poll(peer, key).replaced_by)


@pytest.mark.vital
def test_the_old_steward_can_only_leave_or_remove_the_deputy_for_good(trio: Trio) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben, cy, is_private=True)
    proposal = ask(ana, old, "proposal")
    new = continued(ana, ben, old)
    with refused(f"lichen circle leave {new[:9]}"):
        ana.call(api.HandOver(old, cy.id))
    with refused(f"lichen circle deputy {new[:9]}"):
        ana.call(api.NameDeputy(old, None))
    with refused("--for-good"):
        ana.call(api.Remove(old, [ben.id]))
    repetition = again(ana, proposal)
    with refused(f"lichen poll show {repetition[:9]}"):
        ana.call(api.ClosePoll(proposal, anyway=True))
    with refused("asked again"):
        answer(cy, proposal, "agree")
    ben.call(api.ClosePoll(repetition, anyway=True))
    offered = text_of(ana.get(f"{circle_path(old)}/members/{segment_of(ben.id)}"))
    assert "that is final" in offered
    assert not any(label in offered for label in ("Have no", "Hand over", "Remove from"))
    later = ask(cy, new, "proposal", title="Ladder")

    page = f"{circle_path(old)}/members/{segment_of(ben.id)}/removal"
    assert "Removing Ben for good undoes" in text_of(ana.get(page))
    assert "undoes" in ana.run("circle", "remove", old, "Ben", "--for-good").stderr
    until(lambda: not circle(cy, old).is_continued)
    with refused("former deputy's circle"):
        ana.call(api.ClosePoll(proposal, anyway=True))
    assert circle(cy, "mill").id == old
    assert [note.code for note in circle(cy, new).notes] == ["undone"]
    assert cy.run("circle", "list").stdout.count("Mill Lane") == 1
    for path in "/circles", "/":
        assert circle_path(new) not in cy.get(path).text
        assert "Ladder" not in cy.get(path).text
    assert "you are back in the old circle" in text_of(cy.get("/activity"))
    with refused("was undone"):
        answer(cy, later, "agree")
    cy.call(api.Leave("mill"))
    assert cy.call(api.ListCircles()) == []


def test_the_warning_before_a_block_is_about_the_continuation(trio: Trio) -> None:
    ana, ben, cy = trio
    continued(ana, ben, found_circle(ana, ben, cy, is_private=True))
    warning = ana.run("block", ben.id, "--dry-run").stderr
    assert ("They are the steward" in warning, "You are the steward" in warning) == (True, False)


@pytest.mark.vital
def test_who_is_removed_from_a_continuation_is_neither_a_member_nor_awaited(trio: Trio) -> None:
    ana, ben, cy = trio
    new = continued(ana, ben, found_circle(ana, ben, cy, is_private=True))
    ben.call(api.Remove(new, [cy.id]))
    assert "3 of 3 have moved" in text_of(ana.get(circle_path(new)))
    listed = cy.run("circle", "list").stdout
    assert ("has removed you" in listed, "You are a member" in listed) == (True, False)


def test_the_deputys_newcomer_is_shown_the_way_into_the_old_circle(trio: Trio) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben, is_private=True)
    new = continued(ana, ben, old)
    ben.call(api.Invite(new, [cy.id]))
    cy.call("groups.accept", {"group": circle(ben, new).group})
    cy.call(api.Join(new))
    until(lambda: circle(ana, new).member_count == 3)
    ana.call(api.RemoveForGood(old, [ben.id]))
    until(lambda: circle(cy, new).reverted_to == old)
    way_in = f"lichen circle join {old[:9]}"
    listed = cy.run("circle", "list")
    assert "You are not a member" in listed.stdout
    assert way_in in listed.stderr
    assert way_in in cy.run("group", "write", "Mill Lane", "Hello").stderr
    for path in "/activity", circle_path(new):
        assert "Ask to join the old circle" in text_of(cy.get(path))
    cy.call(api.Join("mill"))
    ana.call(api.Admit(old, [cy.id]))
    until(lambda: circle(cy, old).role == "member")


def test_a_replacement_in_an_undone_continuation_is_remembered() -> None:
    with peers(4) as (ana, ben, cy, new_cy):
        old = found_circle(ana, ben, cy, is_private=True)
        new = continued(ana, ben, old)
        ben.call(api.Invite(new, [new_cy.id]))
        new_cy.call("groups.accept", {"group": circle(ben, new).group})
        new_cy.call(api.Join(new))
        ben.call(api.Replace(new, new_cy.id, cy.id))
        ana.call(api.Leave("mill"))
        assert [note.code for note in circle(ana, old).notes][:2] == ["undo", "undo-left"]
        ana.call(api.RemoveForGood(old, [ben.id]))
        until(lambda: circle(new_cy, new).reverted_to == old)
        new_cy.call(api.Join(old))
        with refused("may be a member with another identity"):
            ana.call(api.Admit(old, everybody=True))


def test_a_question_that_the_steward_closed_while_apart_is_not_closed_again(trio: Trio) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben, cy)
    proposal = ask(ana, old, "proposal")
    ana.call(api.NameDeputy(old, ben.id))
    with ana.offline():
        new = ben.call(api.Continue(old)).id
        repetition = again(cy, proposal)
        until(lambda: circle(cy, new).role == "member")
        ana.call(api.ClosePoll(proposal, anyway=True))
        ana.call(api.NameDeputy(old, None))
    assert verdict(ben, proposal)[0] == "rejected"
    assert [circle(peer, old).is_continued for peer in trio] == [False, True, True]
    assert [poll(cy, question).is_in_old_circle for question in (proposal, repetition)] == [
        True,
        False,
    ]
    assert cy.run("poll", "list").stdout.count("(old circle)") == 1
    assert circle(ana, new).role == "outsider"
    assert "closed-before" in notes(cy, repetition)
    assert cy.call(api.ListPolls("waiting")) == []
    with refused("already has a result"):
        ben.call(api.ClosePoll(repetition, anyway=True))
    anew = ben.call(api.AskAgain(repetition, zone="UTC")).id
    assert ben.call(api.ClosePoll(anew, anyway=True)).messages


def test_a_chain_of_continuations_is_one_street(trio: Trio) -> None:
    ana, ben, cy = trio
    first = found_circle(ana, ben, cy)
    ask(ana, first, "task", title="Gate")
    ask(cy, first, "pledge", "3", title="Stream")
    ana.call(api.NameDeputy(first, ben.id))
    with ana.offline():
        second = ben.call(api.Continue(first)).id
        until(lambda: circle(ben, second).member_count == 2)
        ben.call(api.NameDeputy(second, cy.id))
        third = cy.call(api.Continue(second)).id
        until(lambda: circle(cy, third).member_count == 2)
    with ben.offline():
        until(lambda: circle(ana, third).role == "member")
    for path in "/circles", "/":
        assert text_of(ana.get(path)).count("old circle") == 0
        assert f'"{circle_path(third)}"' in ana.get(path).text
    assert "Stream" in text_of(ana.get("/"))
    assert "Gate" in text_of(ana.get(circle_path(third)))
    assert ana.run("circle", "list").stdout.count("Mill Lane") == 1

    with refused("Hand it over"):
        cy.call(api.Leave(first))
    ana.call(api.Leave("mill"))
    assert ana.call(api.ListCircles()) == []
    assert circle(cy, first).notes == []


@pytest.mark.vital
def test_whoever_is_removed_before_following_stays_out(trio: Trio) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben, cy)
    ana.call(api.NameDeputy(old, ben.id))
    with cy.offline():
        new = ben.call(api.Continue(old)).id
        assert ben.call(api.Remove(new, [cy.id])).messages
    cy.call(api.Join(new))
    until(lambda: ana.id in circle(ben, new).members)
    assert [applicant.feed for applicant in circle(ben, new).applicants] == [cy.id]


def test_a_newcomer_answers_dates_and_shifts_and_sees_who_had_them(trio: Trio) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben, is_private=True)
    gone = generate_identity(bytes(32)).id
    enter(ana, old, add=[gone], names={gone: "Dee"})
    dates = ask(ben, old, "date", "2090-01-01 12:00", "2090-01-02 12:00", title="Party")
    rota = ask(ana, old, "sign-up", "Tue 18:00", title="Watering", weeks=2)
    answer(ana, rota, 1)
    ana.call(api.NameDeputy(old, ben.id))
    new = ben.call(api.Continue(old)).id
    ben.call(api.Invite(new, [cy.id]))
    cy.call("groups.accept", {"group": circle(ben, new).group})
    cy.call(api.Join(new))
    until(lambda: circle(cy, new).member_count == 3)
    assert "Dee" in text_of(cy.get(f"/people/{segment_of(gone)}"))
    assert answer(cy, again(cy, dates), 0).messages
    shifts = again(cy, rota)
    assert [e.start_ms for e in poll(cy, shifts).options] == [
        option.start_ms for option in poll(cy, rota).options
    ]
    assert "Before: Ana" in text_of(cy.get(poll_path(shifts))).replace("\u2068", "")
    assert answer(cy, shifts, 0).messages
    assert "Your shift" in text_of(ana.get(circle_path(new)))
    ana.call(api.GiveUp(shifts, [1]))
    assert "Your shift" not in text_of(ana.get(circle_path(new)))
    assert "Before:" not in text_of(cy.get(poll_path(shifts)))


@pytest.mark.vital
def test_a_private_block_keeps_nobody_from_following(trio: Trio) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben, cy)
    for blocker, other in (ben, cy), (cy, ben):
        blocker.call("moderation.block", {"id": other.id, "private": True})
    assert cy.id in circle(ana, continued(ana, ben, old)).members


def test_a_newcomer_is_not_sent_to_join_the_old_circle(trio: Trio) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben)
    pledge = ask(ben, old, "pledge", "2")
    assert "circle join" in cy.run("poll", "show", pledge).stderr
    new = continued(ana, ben, old)
    cy.call(api.Join(new))
    ben.call(api.Admit(new, everybody=True))
    until(lambda: circle(cy, new).role == "member")
    assert poll(cy, pledge).cannot_answer == "not-a-member"
    assert "circle join" not in cy.run("poll", "show", pledge).stderr
    assert "to join" not in text_of(cy.get(poll_path(pledge)))


def test_who_stayed_behind_is_led_to_a_former_deputys_circle(trio: Trio) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben, cy, is_private=True)
    proposal = ask(ana, old, "proposal")
    ana.call(api.NameDeputy(old, ben.id))
    with ana.offline():
        new = ben.call(api.Continue(old)).id
        repetition = again(cy, proposal)
        until(lambda: circle(cy, new).role == "member")
        ana.call(api.NameDeputy(old, None))
        ana.call(api.HandOver(old, cy.id))
    until(lambda: [move.moved for move in circle(ana, old).moves] == [2])
    assert not circle(ana, old).is_continued
    assert f"circle show {new[:9]}" in ana.run("circle", "show", old).stderr
    assert ana.run("poll", "list").stdout.count("(old circle)") == 1
    assert not poll(ana, repetition).is_in_old_circle
    # The old copy still counts among those who have stayed.
    assert "asked this again" in ana.run("poll", "answer", proposal, "agree").stderr
    assert "asked this again" in text_of(ana.get(poll_path(proposal)))
    assert "former-deputy" not in notes(cy, proposal)
