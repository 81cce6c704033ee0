"""The methods that report on shares and check them.

No method gives shares or answers a request. The caller would choose who can open them, and so get
a key. The commands do both in their own process, with the secret file.
"""

import msgspec

from lichen.api.call import OwnCall
from lichen.features.recovery.shares import read_shares, start_drill
from lichen.feed.canonical import JsonValue
from lichen.node.interface.app import Method, answer
from lichen.node.recovery.earlier_keys import SETTING
from lichen.node.values import to_json


async def shares(call: OwnCall) -> JsonValue:
    """Return ``{given, kept, friends, name, earlierKeys}``. Times are Unix times.

    ``given`` is null or the newest set: ``{threshold, givenAt, confirmed, keepers}``, each keeper
    with ``{id, share, state, answeredAt, isDue}``. ``state`` is ``unchecked``, ``asked``,
    ``confirmed``, ``failed``, ``moved`` or ``blocked``. ``kept`` has ``{owner, name, boxes,
    hasMoved}``. ``friends`` are the mutual follows. Only the secret file opens ``boxes`` and
    ``earlierKeys``.
    """
    found = msgspec.structs.asdict(await read_shares(call.service.context, call.peer))
    return to_json({**found, "earlierKeys": call.service.store.local.setting(SETTING)})


async def drill(call: OwnCall) -> JsonValue:
    """Ask the keepers with ``isDue`` to prove that they have their shares; return ``{asked}``."""
    return {"asked": [*await start_drill(call.service.context, call.peer)]}


METHODS: dict[str, Method] = {"lichen.shares": answer(shares), "lichen.drill": answer(drill)}
