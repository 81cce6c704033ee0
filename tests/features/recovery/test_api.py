"""What the requests of recovery refuse, how they travel, and what they never show."""

from typing import Any

import pytest

from lichen.features.recovery.api import backups, comeback, handover, move, shares, words
from lichen.feed.identity import generate_identity
from lichen.node.errors import ApiError

ID = generate_identity(bytes(32)).id


@pytest.mark.parametrize(
    "kind",
    [comeback.GetIdentityStatus, move.PreviewMove, move.Move, move.GetLastMove, move.ClaimMove],
)
def test_only_true_asks_for_private_data(kind: Any) -> None:
    assert kind.parse(kind(private=True).to_args()).private
    for value in (1, "true", "yes", None, [True]):
        assert not kind.parse([{"private": value}]).private
    assert not kind.parse([{}, {"private": True}]).private


@pytest.mark.parametrize("name", ["claim", "lost", "without", "digest"])
def test_a_move_takes_no_null_for_a_default(name: str) -> None:
    with pytest.raises(ApiError, match=name) as caught:
        move.Move.parse([{name: None}])
    assert caught.value.slug == "usage"


def test_only_a_bare_false_turns_backups_off() -> None:
    assert not backups.SetBackups.parse([False]).is_on
    for value in (0, "false", None, {"isOn": False}):
        assert backups.SetBackups.parse([value]).is_on


def test_requests_are_sent_as_released_peers_read_them() -> None:
    assert backups.SetBackups(is_on=False).to_args() == [False]
    assert backups.SetBackups(every="weekly").to_args() == [{"folder": None, "every": "weekly"}]
    assert words.NoteWordsChecked(ID).to_args() == [ID]
    request = move.Move(claim=False, sequence=0, as_of_ms=0, without=("7",))
    assert request.to_args() == [{"claim": False, "sequence": 0, "asOfMs": 0, "without": ["7"]}]


@pytest.mark.parametrize("members", [{"secret": ["canary"]}, {"secret": "canary", "backup": None}])
def test_a_refused_import_does_not_quote_the_secret(members: Any) -> None:
    with pytest.raises(ApiError) as caught:
        handover.ImportIdentity.parse([members])
    assert "canary" not in f"{caught.value.words} {caught.value.details} {caught.value.__cause__}"


def test_no_repr_shows_a_secret_or_private_text() -> None:
    values = [
        handover.ImportIdentity("canary"),
        comeback.NewestMessage("%key", 0, "canary", "A post"),
        move.MoveEntry("1", "mute", "canary", "", is_private=True, at_ms=0, content={}),
        move.MoveTask("circle", "Circle", "canary", "/"),
        shares.KeptShares(ID, "", ["canary"], has_moved=False),
        shares.Shares(None, [], [], "", earlier_keys="canary"),
    ]
    assert "canary" not in repr(values)
