"""The list of open invitations nearby, under a flood."""

from random import Random

from lichen.feed.identity import generate_identity
from lichen.node.invites.nearby import (
    HEARD_MAX,
    HEARD_PER_SENDER_MAX,
    HEARD_S_MAX,
    HeardInvitations,
)
from lichen.wire.invitations import Invitation

ANA = generate_identity(bytes(32)).id
REAL = Invitation(ANA, 8008, bytes(32), "Ana", "Mill Lane")
ANAS_ADDRESS = "192.168.1.5"


def flood(heard: HeardInvitations, now_s: float, *, senders: int) -> None:
    for number in range(1, 201):
        fake = Invitation(ANA, number, bytes(32), "Ana", "Mill Lane")
        heard.hear(fake, f"10.0.0.{number % senders}", now_s)


def senders_in(heard: HeardInvitations, now_s: float) -> list[str]:
    return [entry.sender for entry in heard.current(now_s).values()]


def test_one_computer_cannot_fill_the_list() -> None:
    heard = HeardInvitations(Random(0))
    flood(heard, 0, senders=1)
    heard.hear(REAL, ANAS_ADDRESS, 0)
    assert senders_in(heard, 0) == ["10.0.0.0"] * HEARD_PER_SENDER_MAX + [ANAS_ADDRESS]


def test_a_later_flood_does_not_displace_an_invitation() -> None:
    heard = HeardInvitations(Random(0))
    heard.hear(REAL, ANAS_ADDRESS, 0)
    flood(heard, 1, senders=200)
    assert len(senders_in(heard, 1)) == HEARD_MAX
    assert senders_in(heard, 1)[0] == ANAS_ADDRESS


def test_a_full_list_takes_an_invitation_and_forgets_the_flood() -> None:
    heard = HeardInvitations(Random(0))
    flood(heard, 0, senders=200)
    heard.hear(REAL, ANAS_ADDRESS, 1)
    assert ANAS_ADDRESS in senders_in(heard, 1)
    assert senders_in(heard, HEARD_S_MAX) == [ANAS_ADDRESS]
