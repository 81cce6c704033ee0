"""The texts that the page and the commands show, mostly on consent and call signs.

A *station* is a peer with a radio modem, and passes on other people's messages too. It sends an
author's messages only with their *consent*. ``N_`` marks a text that is translated when shown.
"""

from lichen.features.radio.api import AddRadio
from lichen.words import N_, N_many, Phrase

DEFAULTS = AddRadio()
"""What the form for a new modem shows at first."""
CARRIES = N_("Listeners learn whose messages a station carries, and can find out where it stands.")
"""The warning for a modem that sends, and a part of ``DISCLOSURES``."""
DISCLOSURES = (
    N_("Anybody in range can read all your public messages, the earlier ones too."),
    N_("Private messages stay encrypted, but listeners learn who writes them, when and how much."),
    CARRIES,
    N_("Blocks do not keep listeners out, and what was heard cannot be recalled."),
)
"""What to say before consent."""
ALLOWED = N_("Your messages may go on air.")
WITHDRAWAL = N_("After a withdrawal, your later messages stay off the air. Earlier ones do not.")
NOT_ALLOWED = N_("Your own messages do not go on air until you allow it.")
FULL_POWER = N_(
    "A MeshCore board sends at full power, usually 160 mW. Use a frequency where that is legal."
)
"""The warning for a MeshCore board, a LoRa modem whose power Lichen does not set."""
WAITS_BEHIND = N_(
    "With a call sign nothing encrypted is sent. Over radio, your messages wait at the first "
    "private message or bookmark that a listener lacks."
)
"""The warning for a modem with a call sign, which is for amateur bands.

A feed arrives only in order, so one encrypted message holds up all later ones.
"""


def count_encrypted(count: int) -> Phrase:
    """Return the sentence that follows ``WAITS_BEHIND``."""
    return N_many("You have {n} such message.", "You have {n} such messages.", count)
