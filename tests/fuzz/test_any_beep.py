"""The fuzz target for beeps: any bytes raise nothing, and name no port but the sender's own.

``LICHEN_FUZZ_EXAMPLES`` says how many inputs it gets.
"""

import os
import random

from hypothesis import given, settings
from hypothesis import strategies as st
from sizes import sized

from lichen.feed.message import FeedId
from lichen.wire.beeps import BEEP_BYTES, Beeper, pair_keys

EXAMPLES = int(os.environ.get("LICHEN_FUZZ_EXAMPLES", sized("50", "150")))
ANA = FeedId("@ana")
BEN = FeedId("@ben")
ANAS_KEYS = {BEN: pair_keys(bytes(32), bytes(32), ANA, BEN)}
BENS_KEYS = {ANA: pair_keys(bytes(32), bytes(32), BEN, ANA)}
BENS_PORT = 8009


@settings(max_examples=EXAMPLES, deadline=None)
@given(data=st.binary(max_size=BEEP_BYTES + 20), at=st.integers(0, BEEP_BYTES))
def test_only_the_real_slot_is_an_answer(data: bytes, at: int) -> None:
    ana = Beeper("10.0.0.1", random.Random(1).randbytes)
    ben = Beeper("10.0.0.2", random.Random(2).randbytes)
    ben.hear(ana.next_beep(ANAS_KEYS, 8008, 0.0), "10.0.0.1", BENS_KEYS, 0.0)
    real = ben.next_beep(BENS_KEYS, BENS_PORT, 0.0)

    for forged in (data, data.ljust(BEEP_BYTES, b"\0")):
        assert ana.hear(forged, "10.0.0.2", ANAS_KEYS, 0.0) is None
    for changed in (real[:at], real[:at] + data + real[at + len(data) :]):
        answer = ana.hear(changed, "10.0.0.2", ANAS_KEYS, 0.0)
        assert answer is None or (answer.peer, answer.port) == (BEN, BENS_PORT)

    assert ana.hear(real, "10.0.0.2", ANAS_KEYS, 0.0) is not None
    assert len(ana.next_beep(ANAS_KEYS, 8008, 0.0)) == BEEP_BYTES
