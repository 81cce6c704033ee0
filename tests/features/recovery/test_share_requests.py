"""Requests and answers survive mail, and only honest answers give a key."""

import textwrap
from dataclasses import replace
from pathlib import Path
from typing import Any

import msgspec
import pytest
from keepers import FRIENDS, OWNER, answers_to
from shamir_mnemonic import Share

from lichen.features.recovery.api.shares import KeptShares
from lichen.features.recovery.share_messages import make_shares
from lichen.features.recovery.share_requests import ANSWERS_MAX, RequestFile, ShareRequest, _encode
from lichen.features.recovery.slip39 import split
from lichen.feed.identity import generate_identity
from lichen.node.errors import ApiError
from lichen.node.runtime.home import Home
from lichen.node.runtime.keyring import Keyring
from lichen.system.permissions import is_exposed

MALLORY = generate_identity(b"m" * 32)


@pytest.fixture
def own(tmp_path: Path) -> RequestFile:
    request_file = RequestFile(Home(tmp_path))
    request_file.open()
    return request_file


def forged(own: RequestFile, shares: Any, owner: str = OWNER.id) -> str:
    answer = {"owner": owner, "name": "Maren", "helper": "Eve", "shares": shares}
    return _encode("answer", own.open().seal(msgspec.json.encode(answer)))


def faults(own: RequestFile) -> list[str]:
    return [helper.fault for helper in own.collected()[0].helpers]


def test_a_request_survives_mail(own: RequestFile) -> None:
    request = own.open()
    wrapped = textwrap.indent(textwrap.fill(request.text, 7), "> > ").replace("\n", "=\r\n")
    for text in (wrapped, request.text.upper(), request.text.replace(" ", "\u200b\xa0")):
        assert ShareRequest.parse(f"Hi, it's me! “{text}” The end.\n-- \nMaren\n{text}") == request
    assert len(request.words) == 6


def test_a_changed_or_false_request_is_refused_or_has_other_words(own: RequestFile) -> None:
    text = own.open().text
    false = ShareRequest(bytes([9]) + bytes(31))
    changed = text[:20] + "ab"[text[20] == "a"] + text[21:]
    keys = (bytes(32), b"short")
    for bad in ("", text[:-9], changed, *(ShareRequest(key).text for key in keys)):
        with pytest.raises(ApiError, match="cut off or changed"):
            ShareRequest.parse(bad)
    with pytest.raises(ApiError, match="several"):
        ShareRequest.parse(f"{text} {false.text}")
    assert ShareRequest.parse(false.text).words != own.open().words
    with pytest.raises(ApiError, match="another request"):
        own.add(answers_to(false.text)[0])


def test_answers_survive_a_restart_until_they_are_erased(own: RequestFile, tmp_path: Path) -> None:
    request = own.open()
    answers = answers_to(request.text)
    own.add(f"{answers[4]}\n> {request.text}")
    own.add(answers[1])
    assert own.collected()[0].describe() == "Answers so far: 2, 3 needed."
    again = RequestFile(Home(tmp_path))
    assert again.open() == request
    with pytest.raises(ApiError, match="same as answer 2"):
        again.add(answers[1])
    again.add(answers[0])
    assert [collection.identity for collection in again.collected()] == [OWNER]
    (file,) = tmp_path.iterdir()
    assert not is_exposed(file)
    again.erase()
    assert not [*tmp_path.iterdir()]


def test_a_wrong_answer_and_one_of_another_set_are_named(own: RequestFile) -> None:
    shares = split(OWNER, 3, 5)
    while (
        Share.from_mnemonic(other := split(OWNER, 3, 5)[0]).identifier
        == (first := Share.from_mnemonic(shares[0])).identifier
    ):
        pass
    for share in (replace(first, value=bytes(32)).mnemonic(), other, shares[1], shares[2]):
        own.add(forged(own, [share]))
    assert "At least one of these answers is wrong" in own.collected()[0].describe()
    own.add(forged(own, [split(OWNER, 2, 2)[0], shares[3]]))
    assert own.collected()[0].identity == OWNER
    assert faults(own) == ["Wrong answer", "From another set of shares", "", "", ""]


def test_only_the_named_id_is_accepted_and_one_answer_counts_once(own: RequestFile) -> None:
    shares = split(MALLORY, 2, 4)
    own.add(forged(own, shares[:1]))
    own.add(forged(own, shares[1:2]))
    own.add(forged(own, shares, MALLORY.id))
    summaries = [
        (collection.owner, collection.count, collection.identity) for collection in own.collected()
    ]
    assert summaries == [(OWNER.id, 2, None), (MALLORY.id, 1, None)]


def test_malformed_and_surplus_answers_are_refused(own: RequestFile) -> None:
    share = split(OWNER, 2, 2)[0]
    for shares, owner in ([], OWNER.id), (["x"], OWNER.id), (7, OWNER.id), ([share], "@x"):
        with pytest.raises(ApiError, match="damaged"):
            own.add(forged(own, shares, owner))
    for mnemonic in split(OWNER, 16, 16)[:ANSWERS_MAX]:
        own.add(forged(own, [mnemonic]))
    with pytest.raises(ApiError, match="too many"):
        own.add(forged(own, [share]))


def test_a_share_opens_only_for_its_keeper_and_as_its_owners(own: RequestFile) -> None:
    content: Any = make_shares(OWNER, [friend.id for friend in FRIENDS], 2)[0]
    for keeper, owner, box in (
        (OWNER, OWNER, content["box"]),
        (FRIENDS[1], OWNER, content["box"]),
        (FRIENDS[0], MALLORY, content["box"]),
        (FRIENDS[0], OWNER, "ü"),
    ):
        with pytest.raises(ApiError, match="belongs to somebody else"):
            own.open().answer(
                Keyring(keeper, b""), KeptShares(owner.id, "", [box], has_moved=False), ""
            )
