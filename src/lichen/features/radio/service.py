"""The methods for radio modems, and for the owner's consent to radio.

They answer the requests in ``api.py``, for the commands and the page, and leave the work to
``Radios``. *Consent* is the owner's public message that stations may send their feed; it needs no
modem. A peer imports this module when it lists or searches its methods, and most peers have no
modem, so the modems' code is imported on use.
"""

from msgspec.structs import asdict

from lichen.api.call import own_methods
from lichen.features.radio import api, radios_of
from lichen.node.interface.app import Method
from lichen.node.runtime.service import Service


async def get_radio(service: Service, _request: api.GetRadio) -> api.RadioStatus:
    """Return the consent and the modems. Raises ApiError."""
    return await radios_of(service).status()


async def add_radio(service: Service, request: api.AddRadio) -> api.AddedModem:
    """Add a modem, or change its settings. Raises ApiError."""
    from lichen.features.radio.setup import parse_setup  # noqa: PLC0415 (most peers have no modem)

    setup = parse_setup(request)
    radios = radios_of(service)
    await radios.add(setup)
    # A modem that sends (``duty`` is not 0) under a call sign must leave encrypted messages out,
    # and the owner is told how many they have.
    encrypted = await radios.count_encrypted() if setup.call and setup.duty else 0
    return api.AddedModem(**asdict(setup), encrypted=encrypted)


async def remove_radio(service: Service, request: api.RemoveRadio) -> api.Setup:
    """Remove a modem. Raises ApiError."""
    return await radios_of(service).remove(request.device)


async def allow_radio(service: Service, request: api.AllowRadio) -> api.RadioConsent:
    """Publish consent or its withdrawal. Raises ApiError."""
    await radios_of(service).allow(request.is_allowed)
    return api.RadioConsent(request.is_allowed)


METHODS: dict[str, Method] = own_methods(get_radio, add_radio, remove_radio, allow_radio)
