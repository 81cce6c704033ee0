"""Taking a street over. Each step is skipped once it is done, so a call can be repeated."""

import asyncio

import msgspec

from lichen.api.client import OfflineClient
from lichen.features.hosting import api
from lichen.features.hosting.phone_refusal import refuse_on_phone
from lichen.features.hosting.standby.notices import note_taken_over
from lichen.features.hosting.standby.old_host import host_answers
from lichen.features.invites.api import MakePoster, ShowPoster
from lichen.features.invites.rendezvous import check_days
from lichen.feed.circles import ASKED_NAME_CHARACTERS_MAX, Circle
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service
from lichen.text.lines import clean_line
from lichen.words import N_


class _Continued(msgspec.Struct):
    id: MsgId


async def check_take_over(service: Service, request: api.CheckTakeOver) -> api.TakeOverPlan:
    """Return what taking over would do. Raises ApiError if the owner cannot."""
    circle = await service.peer_for("").circles.find(request.circle)
    plan = await _plan(service, circle)
    return msgspec.structs.replace(plan, host_answers=await host_answers(service, circle))


async def _plan(service: Service, circle: Circle) -> api.TakeOverPlan:
    refuse_on_phone()
    own = service.keyring.id
    if circle.group is None:
        words = N_("Only a private circle can have a host: here, all names would be public.")
        raise ApiError("refused", words)
    if own not in (circle.steward, circle.deputy) or not circle.has_joined(own):
        raise ApiError("refused", N_("Only the steward or the deputy of the circle can do this."))
    status = await api.GetHosting().call(OfflineClient(service))
    if status.ends_at is not None:
        raise ApiError("refused", N_("You have announced the end of hosting. Cancel that first."))
    is_deputy = circle.steward != own
    hosts_nobody = circle.steward not in circle.hosts_in_use()
    return api.TakeOverPlan(
        circle=circle.id,
        name=clean_line(circle.name, ASKED_NAME_CHARACTERS_MAX),
        continues=is_deputy,
        is_steward_elsewhere=is_deputy and hosts_nobody and circle.steward not in circle.hosted,
        origin=status.site.origin,
    )


async def take_over(service: Service, request: api.TakeOver) -> api.HostedPoster:
    """Host, continue the circle, and let its poster lead here. Raises ApiError."""
    client = OfflineClient(service)
    check_days(request.days)
    async with service.lock("take over"):
        plan = await _plan(service, await service.peer_for("").circles.find(request.circle))
        # The site comes first, because a continuation cannot be undone.
        await _open_site(client, request, has_site=bool(plan.origin))
        key = plan.circle
        if plan.continues or await _is_unfinished(service, key):
            done = await client.call("circles.continue", {"circle": key})
            key = msgspec.convert(done, _Continued).id
        if (await ShowPoster(key).call(client)).state != "open":
            await MakePoster(key, request.days).call(client)
        poster = await api.HostPoster(key).call(client)
        if (old := await _continued_by_owner(service, key)) and service.keyring.id in old.hosts:
            await api.HostPoster(old.id, agrees=False).call(client)
        note_taken_over(service, key)
        return poster


async def _open_site(client: OfflineClient, request: api.TakeOver, *, has_site: bool) -> None:
    if request.address is not None:
        await api.StartHosting(request.address).call(client)
    if request.wifi is not None:
        await api.HostOnWifi(request.wifi.interface, request.wifi.port).call(client)
    if not (has_site or request.address or request.wifi):
        words = N_("Phones have no address for your computer.")
        hint = N_("For phones on this Wi-Fi, add --wifi. For more ways: lichen host setup")
        raise ApiError("refused", words, hint)


async def _is_unfinished(service: Service, key: str) -> bool:
    """Return whether the owner continues a circle as its deputy, and has not got to the poster."""
    old = await _continued_by_owner(service, key)
    own = service.keyring.id
    is_deputy = old is not None and old.deputy == own and old.has_joined(own)
    return is_deputy and not (await service.peer_for("").circles.find(key)).posters


async def _continued_by_owner(service: Service, key: str) -> Circle | None:
    """Return the circle that the owner has founded this one to continue."""
    circles = service.peer_for("").circles
    new = await circles.find(key)
    if new.continues is None or new.founder != service.keyring.id:
        return None
    return await asyncio.to_thread(circles.get, new.continues)
