"""The methods that list and revoke paired devices. Pairing needs the web app."""

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue
from lichen.node.interface.app import Method, answer
from lichen.node.values import to_json


async def list_devices(call: OwnCall) -> JsonValue:
    """Return ``{id, name, pairedAt, usedAt}`` of each paired device, in Unix time."""
    return to_json(call.service.devices.all())


async def revoke(call: OwnCall) -> JsonValue:
    """Revoke the device with this id or name, which ends its open pages, and return it."""
    device = call.service.devices.named(str(call.arg()))
    call.service.devices.revoke(device)
    return to_json(device)


METHODS: dict[str, Method] = {
    "lichen.devices": answer(list_devices, reads="always"),
    "lichen.revokeDevice": answer(revoke),
}
