"""Replies of a control port, made of Tor's words and any bytes, raise only the expected errors.

``LICHEN_FUZZ_EXAMPLES`` says how many inputs are tried.
"""

import asyncio
import os
from contextlib import suppress
from pathlib import Path
from unittest.mock import Mock

from hypothesis import given, settings
from hypothesis import strategies as st
from sizes import sized

from lichen.features.reach.tor_control import Control, TorError

EXAMPLES = int(os.environ.get("LICHEN_FUZZ_EXAMPLES", sized("100", "1000")))
NOISE = st.binary(max_size=6)
NAMES = st.lists(st.sampled_from([b"\\", b"\\000", b"\\777", b'\\"']) | NOISE, max_size=4)
HEXES = st.just(b"aB" * 32) | NOISE
LINES = st.one_of(
    st.sampled_from([b"250 OK", b"250-a", b"250+a", b"650 a", b"515 a", b"."]),
    st.tuples(HEXES, HEXES).map(lambda both: b"250 SERVERHASH=%s SERVERNONCE=%s" % both),
    NOISE,
)
METHODS = st.lists(st.sampled_from([b"NULL", b"SAFECOOKIE", b"HASHEDPASSWORD"]) | NOISE, max_size=2)


def test_any_replies(tmp_path: Path) -> None:
    cookie = tmp_path / "cookie"
    cookie.write_bytes(bytes(32))

    async def authenticate(data: bytes) -> None:
        reader = asyncio.StreamReader()
        reader.feed_data(data)
        reader.feed_eof()
        with suppress(TorError, ConnectionError):
            await Control(reader, Mock()).authenticate(cookie)

    @settings(max_examples=EXAMPLES)
    @given(METHODS, NAMES, st.lists(LINES, max_size=4))
    def check(methods: list[bytes], name: list[bytes], lines: list[bytes]) -> None:
        path = bytes(cookie) + b"".join(name)
        offer = b'250 AUTH METHODS=%s COOKIEFILE="%s"' % (b",".join(methods), path)
        asyncio.run(authenticate(b"\r\n".join([offer, *lines])))

    check()
