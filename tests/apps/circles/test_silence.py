"""What still counts of somebody who was removed for good, and what is shown nowhere."""

from typing import Any

import pytest
from circle_scenes import answer, ask, found_circle, poll, refused, text_of, until, verdict

from lichen.apps.circles import api, app
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.groups.pages.paths import path_of
from lichen.sdk.testing import RunningPeer, peers

pytestmark = pytest.mark.slow


SEARCH = "/search?q=words+is:private"


def accounts(peer: RunningPeer, act: str, key: str | None = None, **options: Any) -> Any:
    return peer.call(f"market.accounts.{act}", {"id": key, **options})


def test_results_and_balances_stay_while_texts_vanish(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(app, "PAUSE_S", 0.02)
    monkeypatch.setattr(app, "CHECK_S", 0.2)
    with peers(4) as (ana, dee, mal, new):
        key = found_circle(ana, dee, mal, is_private=True)
        group = ana.call(api.GetCircle(key)).group
        listed: Any = ana.call("groups.list")
        root = listed[0]["root"]
        account = accounts(ana, "propose", circle=key, limit="10 EUR")["id"]
        for peer in dee, mal:
            accounts(peer, "agree", account, limit="10")
        accounts(mal, "pay", account, amount="1", person=ana.id)
        question = ask(dee, key, "date", "2099-01-09", "2099-01-10")
        early = mal.publish({"type": "post", "text": "Early words", "recps": [group]}).key
        with refused("has not settled"):
            ana.call(api.RemoveForGood(key, [mal.id]))

        with ana.offline():
            ana.call(api.RemoveForGood(key, [mal.id], anyway=True))
            answer(mal, question, 1, reason="Rude words")
            ask(mal, key, "proposal", title="Rude words")
            mal.publish({"type": "post", "text": "Rude words", "recps": [group]})
            mal.publish({"type": "about", "about": root, "name": "Rude words", "recps": [group]})
            vote: Any = {"link": early, "value": 1, "expression": "Rude"}
            mal.publish({"type": "vote", "vote": vote, "recps": [group]})
            accounts(mal, "propose", group=group, limit="5 EUR", name="Rude words")
            entry = accounts(mal, "pay", account, amount="3", person=dee.id, note="Rude words")
            accounts(dee, "confirm", entry["id"])
            dee.call(api.ClosePoll(question, anyway=True))
            result = verdict(dee, question)
            for path in path_of(root), poll_path(question), SEARCH:
                assert "Rude" in text_of(dee.get(path))

        until(lambda: not ana.call(api.GetCircle(key)).notes)
        dee.publish({"type": "post", "text": "Secret words", "recps": [group]})
        assert "Secret" not in text_of(mal.get(path_of(root)))
        people = text_of(dee.get(f"{path_of(root)}/people"))
        assert "The circle got a new key." in people
        assert "Others who can read" not in people
        ana.call(api.Invite(key, [new.id]))
        new.call("groups.accept", {"group": group})
        new.call(api.Join(key))
        until(lambda: new.call(api.GetCircle(key)).role == "member")

        pages = path_of(root), circle_path(key), poll_path(question), "/activity", SEARCH
        for peer in ana, dee, new:
            assert (poll(peer, question).state, verdict(peer, question)) == ("checked", result)
            text = " ".join(text_of(peer.get(path)) for path in pages)
            assert "Early words" in text
            assert "Secret words" in text
            assert "At least 3 people" in text
            statement = accounts(peer, "statement", account)
            assert statement["account"]["balances"][dee.id] == "3"
            assert "Rude" not in f"{text} {statement}"
            assert [listed["id"] for listed in accounts(peer, "list")] == [account]
            assert {listed.id for listed in peer.call(api.ListPolls(circle=key))} <= {question}
