"""Addresses, EBT notes and secret files, parsed by Lichen and by the JavaScript packages.

Where the two differ on purpose, the generator leaves it out or the test says so.
"""

import json
import random
from base64 import b64encode
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from sizes import sized

from lichen.feed.addresses import AddressError, encode_address, parse_addresses, parse_net_address
from lichen.feed.identity import SecretError, generate_identity, parse_secret_file
from lichen.gossip.exchange.notes import decode_note, parse_notes

pytestmark = pytest.mark.slow


RunNode = Callable[..., list[bytes]]
COUNT = sized(600, 2_000)

KEY = "+MDEgxFBU1cqQ/gsr1m0ISOda5K3F3B60Rg9yudbYNc="
FEED = f"@{KEY}.ed25519"
SEED = "MahyBYQuHb2DaDvLOUYuwKgdveCymUOfCW6YG299xF8="
HOSTS = ["a.example", "localhost", "10.0.0.1", "::1", "fe80!:!:1", "b_c.d.example", "a.example."]
PORTS = ["8008", "0", "65535", "99999", "x"]


def ask(run_node: RunNode, modules: Path, kind: str, values: list[Any]) -> list[Any]:
    lines = [json.dumps([kind, value]).encode() for value in values]
    return [json.loads(line) for line in run_node("readers.js", lines, str(modules))]


def write_part(rng: random.Random) -> str:
    """Write a multiserver address; web sockets always with slashes and a port, as ssb-ref does."""
    transport = rng.choice(["net", "net", "ws", "wss", "onion", "unix", "tunnel"])
    host = rng.choice(HOSTS)
    port = rng.choice(PORTS[:1] * 9 + PORTS)
    if transport.startswith("ws"):
        host, port = f"//{host}", port or "80"
    text = f"{transport}:{host}:{port}"
    if rng.random() < 0.1:
        return text
    text += rng.choice([f"~shs:{KEY}"] * 9 + ["~noauth", f"~shs:{KEY[1:]}"])
    return text + rng.choice(["", "", f":{SEED}", f":{SEED}#hint", ":"])


def write_address(rng: random.Random) -> str:
    if rng.random() < 0.7:
        return ";".join(write_part(rng) for _ in range(rng.choice([1, 1, 1, 2, 3])))
    host = rng.choice([*HOSTS, "wss://a.example"]).replace("!", "")  # theirs makes up localhost
    text = f"{host}:{rng.choice(['8008', '1', 'x'])}:{FEED}"
    return rng.choice([text, text, f"{text}~{SEED}", f"{text}~{SEED}#hint", FEED])


def test_addresses(run_node: RunNode, modern_modules: Path) -> None:
    rng = random.Random(1)
    texts = sorted({write_address(rng) for _ in range(COUNT)})
    compared = 0
    for text, their_answer in zip(
        texts, ask(run_node, modern_modules, "address", texts), strict=True
    ):
        try:
            parts = parse_addresses(text)
        except AddressError:
            parts = []
        if their_answer["parts"] is not None:
            assert len(parts) == their_answer["parts"], text
        if ";" in text:
            continue  # theirs gives up at the first that has a wrong port, ours goes on
        their_address = their_answer["place"]
        try:
            address = parse_net_address(text)
        except AddressError:
            assert their_address is None, text
            assert their_answer["invite"] is None, text
            continue
        if their_address is None:
            assert "~" in text, text
            assert their_answer["invite"] == encode_address(address), text
            continue
        host = their_address["host"].replace("wss://", "").replace("ws://", "")
        our_address = (address.host, address.port, address.key)
        assert our_address == (host, their_address["port"], their_address["key"]), text
        compared += 1
    assert compared > COUNT / 20


def write_value(rng: random.Random, depth: int = 0) -> Any:
    kind = rng.randrange(9 if depth < 2 else 7)
    if kind == 0:
        return rng.randrange(-50, 50)
    if kind == 1:
        return rng.randrange(-(2**34), 2**34)
    if kind == 2:
        return rng.uniform(-9, 9) * 10 ** rng.randrange(12)
    if kind == 3:
        return rng.choice([-1, -1.0, 2**31, 2**53, 2**64, 1e300, -0.0, 0.5, 3.0])
    if kind == 4:
        return str(rng.randrange(-50, 50))
    if kind == 5:
        return rng.choice(["", " 7 ", "1e1", "1.5", "x", "-1", ".5", "7.", "1_0", "nan", "\u0663"])
    if kind == 6:
        return rng.choice([None, True, False])
    return [write_value(rng, depth + 1) for _ in range(rng.randrange(3))] if kind == 7 else {}


def test_notes(run_node: RunNode, modern_modules: Path) -> None:
    rng = random.Random(2)
    values = [write_value(rng) for _ in range(COUNT)]
    answers = ask(run_node, modern_modules, "note", values)
    for value, their_note in zip(values, answers, strict=True):
        members = parse_notes(json.dumps({FEED: value}).encode())
        assert members is not None
        note = decode_note(members[FEED])
        assert [note.sequence, note.replicates, note.receives] == their_note, value


def write_secret(rng: random.Random) -> str:
    identity = generate_identity(rng.randbytes(32))
    members: dict[str, Any] = {
        "curve": "ed25519",
        "public": b64encode(identity.public).decode() + ".ed25519",
        "private": b64encode(identity.secret).decode() + ".ed25519",
        "id": identity.id,
    }
    for name in ("curve", "id"):
        if rng.random() < 0.2:
            del members[name]
    if rng.random() < 0.1:
        members["id"] = rng.choice([identity.id[1:], "", None, 5, "ssb:feed/bendybutt-v1/x"])
    text = json.dumps(members, indent=rng.choice([None, 0, 2, "\t"]))
    if rng.random() < 0.2:
        index = rng.randrange(len(text))
        text = f"{text[:index]}\n{text[index:]}"
    elif rng.random() < 0.3:
        text = text.replace("\n", "\r\n")
    if rng.random() < 0.1:
        text = rng.choice([members["private"], text[: rng.randrange(len(text))], f"{text},", "{}}"])
    return rng.choice(["", "# WARNING\n#\n", "\n"]) + text + rng.choice(["", "\n# end", " # end\n"])


def test_secret_files(run_node: RunNode, modern_modules: Path) -> None:
    rng = random.Random(3)
    files = [write_secret(rng).encode() for _ in range(1_000)]
    answers = ask(run_node, modern_modules, "secret", [b64encode(file).decode() for file in files])
    for file, their_keys in zip(files, answers, strict=True):
        try:
            identity = parse_secret_file(file)
        except SecretError:
            assert their_keys is None, file
            continue
        if their_keys is None:  # text around the object is passed over here, and not there
            assert b64encode(identity.secret) in b"".join(file.split()), file
            continue
        assert their_keys["id"] == identity.id, file
        assert their_keys["private"] == b64encode(identity.secret).decode() + ".ed25519"
