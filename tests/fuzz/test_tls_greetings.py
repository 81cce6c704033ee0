"""The fuzz target for TLS greetings: any bytes, also within a real one, raise only ValueError.

``LICHEN_FUZZ_EXAMPLES`` says how many inputs it gets.
"""

import os

from hypothesis import given, settings
from hypothesis import strategies as st
from sizes import sized
from tls_greetings import greeting_for, in_records, with_extensions

from lichen.wire.limits import GREETING_BYTES_MAX
from lichen.wire.tls_greeting import parse_greeting

EXAMPLES = int(os.environ.get("LICHEN_FUZZ_EXAMPLES", sized("50", "150")))
REAL = greeting_for("ana.room.example", "h2")


@settings(max_examples=EXAMPLES, deadline=None)
@given(data=st.binary(max_size=40), at=st.integers(0, 300), size=st.integers(1, 600))
def test_a_full_buffer_is_a_greeting_or_refused(data: bytes, at: int, size: int) -> None:
    changed = REAL[:at] + data + REAL[at + len(data) :]
    for start in (data, changed, in_records(changed[5:], size), with_extensions(data)):
        try:
            early = parse_greeting(start)
            greeting = parse_greeting(start.ljust(GREETING_BYTES_MAX, b"\0"))
        except ValueError:
            continue
        assert greeting is not None
        assert early in (None, greeting)
        assert greeting.name.isprintable()
