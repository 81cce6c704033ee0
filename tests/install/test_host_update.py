"""An installed host of an earlier release is updated as CHANGELOG.md says.

The phones keep the cookies that they got when they joined.
"""

import pytest
from installation import SOURCES, Computer
from installed_street import HOSTS, Phone, Street, until

from lichen import __version__

pytestmark = pytest.mark.campaign


def chat(text: str, *phones: Phone) -> None:
    """Write on each phone, and wait until all of them show it."""
    for number, writer in enumerate(phones):
        writer.write(f"{text} {number}")
        for reader in phones:
            reader.wait_for(f"{text} {number}")


@pytest.mark.parametrize("release", HOSTS)
def test_members_stay_signed_in_and_the_poster_valid(
    computer: Computer, street: Street, release: str
) -> None:
    computer.tool("install", HOSTS[release])
    with computer.peer("--no-pubs"):
        street.found()
        bea = street.join("Bea")
        cy = street.join("Cy")
        waiting = street.ask_to_join("Dee")
        chat("Before the update", bea, cy)
        send_from_old_page = bea.open_form(bea.find_chat(), "text")
        street.turn_on_backups()

    computer.update(SOURCES["wheel"] + "[hosting]")
    with street.start(__version__):
        bea.wait_for("Before the update 1")
        send_from_old_page("From a page that stayed open")
        cy.wait_for("From a page that stayed open")
        street.admit("Dee")
        newcomer = street.join("Eve")
        newcomer.wait_for("Before the update 0")
        chat("After the update", bea, cy, waiting, newcomer)
        until(lambda: list(computer.folder.glob("disk/lichen-files-*")))
