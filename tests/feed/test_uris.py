"""``ssb:`` URIs, against ssb-uri2."""

from binascii import b2a_base64
from collections.abc import Callable
from typing import Any

import pytest

from lichen.feed.refs import RefError
from lichen.feed.uris import (
    ActionUri,
    AddressUri,
    KeyUri,
    encode_uri,
    from_uri,
    parse_uri,
    to_uri,
)

DATA = "KZlk189daeeoWUrnj0EBp0y1VFvNdNtemaAIHHNknvs="
Vectors = Callable[[str], list[dict[str, Any]]]


def read(text: str) -> KeyUri | AddressUri | ActionUri | None:
    try:
        return parse_uri(text)
    except RefError:
        return None


def test_uris_are_recognized_as_by_ssb_uri2(vectors: Vectors) -> None:
    for case in vectors("ids/uris.json"):
        uri = read(case["input"])
        assert (uri is not None) is ("isSSBURI" in case["is"]), case["input"]
        assert isinstance(uri, AddressUri) is ("isAddressSSBURI" in case["is"])
        assert isinstance(uri, ActionUri) is ("isExperimentalSSBURI" in case["is"])
        assert (uri.address if isinstance(uri, AddressUri) else None) == case["multiserver"]
        assert (uri.action if isinstance(uri, ActionUri) else None) == case["action"]


def test_sigils_are_read_from_uris_as_by_ssb_uri2(vectors: Vectors) -> None:
    for case in vectors("ids/uris.json"):
        if case["sigil"] is None:
            with pytest.raises(RefError):
                from_uri(case["input"])
            continue
        # ssb-uri2 hands on missing padding, which makes a broken id; here it is restored.
        padded = case["sigil"] if "=." in case["sigil"] else case["sigil"].replace(".", "=.")
        assert from_uri(case["input"]) == padded


def test_uris_are_taken_apart_as_by_ssb_uri2(vectors: Vectors) -> None:
    compared = 0
    for case in vectors("ids/uris.json"):
        uri = read(case["input"])
        parts = case["decompose"]
        if not isinstance(uri, KeyUri) or "error" in parts:
            continue
        assert (uri.type, uri.format) == (parts["type"], parts["format"])
        data = b2a_base64(uri.key, newline=False).decode()
        assert data == parts["data"].partition("?")[0].rstrip("=") + "="
        assert (uri.parent is not None) is ("extraData" in parts)
        compared += 1
    assert compared > 40


def test_sigils_are_written_as_by_ssb_uri2(vectors: Vectors) -> None:
    for case in vectors("ids/sigil-to-uri.json"):
        assert to_uri(case["sigil"]) == case["uri"]
        assert from_uri(case["uri"]) == case["sigil"]


def test_what_was_read_is_written_in_canonical_form(vectors: Vectors) -> None:
    for case in vectors("ids/uris.json"):
        uri = read(case["input"])
        if uri is not None:
            assert parse_uri(encode_uri(uri)) == uri


def test_an_action_keeps_its_parameters() -> None:
    uri = parse_uri("ssb:experimental?action=start-http-auth&sid=%40a%2Fb%3D.ed25519&sc=x%2By")
    assert isinstance(uri, ActionUri)
    assert uri.parameters == {"action": "start-http-auth", "sid": "@a/b=.ed25519", "sc": "x+y"}


@pytest.mark.parametrize(
    "text",
    [
        "",
        "ssb:",
        "ssb:///",
        "ssb:experimental",
        "ssb:experimental?x=1",
        "ssb:address/multiserver",
        "ssb:feed/classic/YQ==",
        "ssb:feed/classic/KZlk189daeeoWUrnj0EBp0y1VFvNdNtemaAIHHNknvt=",
        f"ssb:feed/classic/{DATA}/{DATA}",
    ],
)
def test_other_text_is_refused(text: str) -> None:
    with pytest.raises(RefError):
        parse_uri(text)
    with pytest.raises(RefError):
        to_uri(text)
