"""The methods that list and revoke paired devices, such as the owner's phone.

They use only the files of ``service.devices``, so they also work without the web app. The methods
for pairing need it, and are in ``listener/server.py``. ``own_methods`` names each method by the
type of its request.
"""

from lichen.api.call import own_methods
from lichen.features.devices import api
from lichen.node.runtime.devices import Device
from lichen.node.runtime.service import Service


async def list_devices(service: Service, _request: api.ListDevices) -> list[api.DeviceRow]:
    """Return the paired devices."""
    return [device_row(device) for device in service.devices.all()]


async def revoke_device(service: Service, request: api.RevokeDevice) -> api.DeviceRow:
    """Revoke a device by its id or name, and return it.

    Raises ApiError if no device or several match, or if its file cannot be removed.
    """
    device = service.devices.named(request.device)
    service.devices.revoke(device)
    return device_row(device)


def device_row(device: Device) -> api.DeviceRow:
    """Return a device as the result of a method."""
    return api.DeviceRow(device.id, device.name, device.paired_at, device.used_at)


METHODS = own_methods(list_devices, revoke_device)
