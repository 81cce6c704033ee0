"""Messages over radio: modems, consent and the airtime ledger.

With a radio modem, a peer exchanges messages with its neighbours while the internet is down. This
module only declares the feature. Every peer imports it, but most have no modem, so it names the
feature's code with ``later``, which imports on first use. While ``is_used`` is false, the running
part ``Radios`` is not started, and ``broadcast`` is not asked what the modems send.
"""

from typing import TYPE_CHECKING

from lichen.node.later import later
from lichen.node.runtime.feature import Feature
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.features.radio.radios import Radios
    from lichen.node.runtime.service import Service

SETTING = "radio"
"""The setting with the list of modems.

It stays as an empty list when the last one is removed, as the sign that airtime may have been used.
"""


def has_radio(service: "Service") -> bool:
    """Return whether a modem is configured. Most peers have none, and import no radio code."""
    return bool(service.store.local.setting(SETTING))


def radios_of(service: "Service") -> "Radios":
    """Return the modems of a peer, importing their code only now.

    It is for the modules that peers without a modem import too, such as the pages.
    """
    from lichen.features.radio.radios import Radios  # noqa: PLC0415 (most peers have no modem)

    return Radios.of(service)


FEATURE = Feature(
    name="radio",
    title="Radio",
    methods=later("lichen.features.radio.service:METHODS"),
    commands={
        N_("Ways to meet"): {
            "radio": ("commands", N_("Exchange messages over a radio modem.")),
        }
    },
    pages=later("lichen.features.radio.pages:PAGES"),
    watches=later("lichen.features.radio.pages:WATCHES"),
    private_pages=later("lichen.features.radio.pages:PRIVATE_PAGES"),
    parts=(later("lichen.features.radio.radios:Radios"),),
    is_used=has_radio,
    broadcast=later("lichen.features.radio.radios:broadcast_of"),
)
