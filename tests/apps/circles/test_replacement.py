"""Admitting somebody in the place of a member."""

from collections.abc import Callable
from typing import Any

import pytest
from circle_scenes import answer, ask, found_circle, poll, refused, text_of, until

from lichen.apps.circles import api, app
from lichen.apps.circles.paths import circle_path
from lichen.sdk import N_, Groups, Phrase
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


Peers = list[RunningPeer]


def events(peer: RunningPeer, key: str) -> list[tuple[str, list[str]]]:
    return [(row.event, [*row.people]) for row in peer.call(api.Minutes(key))]


def test_one_entry_moves_place_seat_and_office_after_closing_what_is_overdue(
    trio: Peers, skip_days: Callable[[float], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, ben, new = trio
    key = found_circle(ana, ben)
    house = found_circle(ben, name="House")
    overdue = ask(ana, key, "proposal", title="Paint the bench")
    still_open = ask(ana, key, "proposal", until="30d")
    answer(ben, overdue, "agree")
    answer(ben, still_open, "agree")
    ana.call(api.NameDeputy(key, ben.id))
    with refused("has not asked"):
        ana.call(api.Replace(key, new.id, ben.id))
    new.call(api.Join(key))
    with refused("Hand it over"):
        ana.call(api.Replace(key, new.id, ana.id))
    with refused("never been in the circle"):
        ana.call(api.Replace(key, ben.id, new.id))
    with refused("Nobody can be shut out of a public circle"):
        ana.call(api.Replace(key, new.id, ben.id, for_good=True))

    monkeypatch.setattr("lichen.apps.circles.polls.duties.GRACE_MS", float("inf"))
    skip_days(7.5)
    assert ana.call(api.PreviewReplacement(key, ben.id)).overdue == ["Paint the bench"]
    ana.call(api.Replace(key, new.id, ben.id, anyway=True))
    assert ana.call(api.Replace(key, new.id, ben.id)).messages == []
    circle = new.call(api.GetCircle(key))
    assert (circle.members, circle.deputy) == ([ana.id, new.id], new.id)
    assert events(new, key)[-3:] == [
        ("closed", []),
        ("replaced", [new.id, ben.id]),
        ("deputy", [new.id]),
    ]
    assert (poll(new, overdue).state, poll(new, overdue).options[0].total) == ("checked", 1)
    answer(new, still_open, "agree")
    assert poll(ana, still_open).options[0].total == 1
    with refused("taken this place already"):
        ana.call(api.PreviewReplacement(key, ben.id))

    # The old key can only come back in the place of the new one.
    ben.call(api.Join(key, seat=house))
    with refused("may be a member with another identity"):
        ana.call(api.Admit(key, everybody=True))
    ana.call(api.Replace(key, ben.id, new.id))
    ana.call(api.Admit(key, [ben.id]))
    new.call(api.Join(key))
    ana.call(api.Replace(key, new.id, ben.id))
    assert [seat.delegates for seat in ana.call(api.GetCircle(key)).seats] == [[new.id]]


def test_an_admission_in_place_of_an_old_identity_is_one_item_in_activity(trio: Peers) -> None:
    ana, ben, new = trio
    key = found_circle(ana, ben)
    assert "Ana admitted you" in text_of(ben.get("/activity?kind=update"))
    new.call(api.Join(key))
    ana.call(api.Replace(key, new.id, ben.id))
    news = text_of(new.get("/activity?kind=update"))
    assert "Ana admitted you in place of your old identity" in news
    assert news.count("admitted you") == 1


def test_the_page_merges_a_double_member_and_shuts_out_a_stolen_key(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(app, "PAUSE_S", 0.02)
    with peers(4) as (ana, old, new, leaver):
        leaver.publish({"type": "about", "about": leaver.id, "name": "Lea"})
        key = found_circle(ana, old, new, leaver, is_private=True)
        leaver.call(api.Leave(key))
        until(lambda: ana.call(api.GetCircle(key)).member_count == 3)

        async def owes(_groups: Groups, _group: str, _feed: Any) -> list[Phrase]:
            return [N_("This person owes an hour.")]

        monkeypatch.setattr(Groups, "unsettled_of", owes)
        page = f"{circle_path(key)}/replacement?person={segment_of(new.id)}"
        assert segment_of(old.id) in ana.get(page).text
        page += f"&old={segment_of(old.id)}"
        assert "Could somebody else have the old phone or key?" in text_of(ana.get(page))
        refusal = ana.post(page, {"stolen": "yes"})
        # The old key's balance stays with its person, but the earlier leaver would lose the key.
        assert refusal.text.count("This person owes an hour.") == 1
        assert "Lea" in refusal.text.partition("This person owes")[0][-20:]
        ana.post(page, {"stolen": "yes", "anyway": "on"})
        until(lambda: events(new, key)[-1][0] == "key")
        replaced, excluded, _ = events(new, key)[-3:]
        assert (replaced, excluded) == (("replaced", [new.id, old.id]), ("old-excluded", [old.id]))
