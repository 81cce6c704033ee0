"""The API methods that report on shares and check them.

A *share* is a part of the owner's secret key that a friend, its *keeper*, stores. A *drill* asks
the keepers to prove that they can open theirs.

No method gives shares or answers a request for them. The caller would choose who can open them, and
so get a key. The commands do both in their own process, with the secret file.
"""

from lichen.api.call import own_methods
from lichen.features.recovery.api import shares as api
from lichen.features.recovery.shares import read_shares, start_drill
from lichen.node.runtime.service import Service


async def get_shares(service: Service, _request: api.GetShares) -> api.Shares:
    """Return the state of all shares."""
    return await read_shares(service.context, service.peer_for(""))


async def drill(service: Service, _request: api.StartDrill) -> api.DrillStarted:
    """Ask the keepers who are due. Raises ApiError."""
    return api.DrillStarted(await start_drill(service.context, service.peer_for("")))


METHODS = own_methods(get_shares, drill)
