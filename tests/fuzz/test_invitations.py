"""The fuzz targets of open invitations: random bytes, damaged datagrams, and odd fields.

``LICHEN_FUZZ_EXAMPLES`` says how many inputs each target gets.
"""

import json
import os

from hypothesis import example, given, settings
from hypothesis import strategies as st
from sizes import sized

from lichen.feed.identity import generate_identity
from lichen.feed.refs import is_feed_id
from lichen.wire.invitations import PREFIX, Invitation, encode_invitation, parse_invitation
from lichen.wire.limits import INVITATION_BYTES_MAX, INVITATION_NAME_CHARS_MAX

EXAMPLES = int(os.environ.get("LICHEN_FUZZ_EXAMPLES", sized("50", "150")))
ANA = generate_identity(bytes(32)).id
DATAGRAM = encode_invitation(Invitation(ANA, 8008, bytes(32), "Ana", "Mill Lane"))
FIELDS = json.loads(DATAGRAM.removeprefix(PREFIX))

positions = st.integers(0, len(DATAGRAM))
damaged = st.builds(
    lambda start, inserted, end: DATAGRAM[:start] + inserted + DATAGRAM[end:],
    positions,
    st.binary(max_size=8),
    positions,
)
values = st.none() | st.integers() | st.floats() | st.text(max_size=80) | st.lists(st.none())
with_odd_fields = st.dictionaries(st.sampled_from([*FIELDS]), values, max_size=2).map(
    lambda odd: PREFIX + json.dumps(FIELDS | odd).encode()
)
names = st.text(st.characters(exclude_categories=("Cc", "Cs")), max_size=INVITATION_NAME_CHARS_MAX)


@settings(max_examples=EXAMPLES, deadline=None)
@given(st.binary(max_size=700) | damaged | with_odd_fields)
@example(PREFIX + b"[" * 900)
@example(DATAGRAM.replace(b"Ana", b"\\ud800"))
@example(DATAGRAM + b" " * INVITATION_BYTES_MAX)
def test_a_datagram_is_refused_or_within_the_limits(data: bytes) -> None:
    invitation = parse_invitation(data)
    if invitation is None:
        return
    assert len(data) <= INVITATION_BYTES_MAX
    assert is_feed_id(invitation.steward)
    assert 0 < invitation.port < 65_536
    assert len(invitation.seed) == 32
    assert max(len(invitation.name), len(invitation.title)) <= INVITATION_NAME_CHARS_MAX
    assert parse_invitation(encode_invitation(invitation)) == invitation


@settings(max_examples=EXAMPLES, deadline=None)
@given(names, names)
@example("🌿" * INVITATION_NAME_CHARS_MAX, "🌿" * INVITATION_NAME_CHARS_MAX)
def test_any_names_fit_and_a_cut_datagram_is_refused(name: str, title: str) -> None:
    invitation = Invitation(ANA, 65_535, bytes(32), name, title)
    datagram = encode_invitation(invitation)
    assert parse_invitation(datagram) == invitation
    assert parse_invitation(datagram[:-1]) is None
