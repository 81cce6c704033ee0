"""The API methods that take a street over from a host whose computer is lost for good.

A street is a private circle in which a host runs the peers of members who have only a phone. Its
steward or deputy can host them instead. They have no member's key, so everybody joins again with a
new one. The steps are:

1. Open a site: a web address for the phones.
2. A deputy *continues* the circle: they found a new one that takes its place, and are its steward.
   A steward keeps the circle.
3. Make a poster (the link for asking to join) unless one is open, and let it lead to this site.

Each step is skipped once it is done, so a call can be repeated after a failure. ``OfflineClient``
calls other methods within this process.
"""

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
    """The result of ``circles.continue``: the new circle."""

    id: MsgId


async def check_take_over(service: Service, request: api.CheckTakeOver) -> api.TakeOverPlan:
    """Return what taking over would do, and whether the old host still answers.

    Changes nothing. Raises ApiError if the owner cannot take over.
    """
    circle = await service.peer_for("").circles.find(request.circle)
    plan = await _plan(service, circle)
    return msgspec.structs.replace(plan, host_answers=await host_answers(service, circle))


async def _plan(service: Service, circle: Circle) -> api.TakeOverPlan:
    """Return what taking over would do, without asking the old host. Raises ApiError."""
    refuse_on_phone()
    own_id = service.keyring.id
    if circle.group is None:
        message = N_("Only a private circle can have a host: here, all names would be public.")
        raise ApiError("refused", message)
    if own_id not in (circle.steward, circle.deputy) or not circle.has_joined(own_id):
        raise ApiError("refused", N_("Only the steward or the deputy of the circle can do this."))
    status = await api.GetHosting().call(OfflineClient(service))
    if status.ends_at is not None:
        raise ApiError("refused", N_("You have announced the end of hosting. Cancel that first."))
    is_deputy = circle.steward != own_id
    steward_hosts_nobody = circle.steward not in circle.hosts_in_use()
    return api.TakeOverPlan(
        circle=circle.id,
        name=clean_line(circle.name, ASKED_NAME_CHARACTERS_MAX),
        continues=is_deputy,
        # The steward is neither the lost host nor hosted, so they could take over without a new
        # circle.
        is_steward_elsewhere=is_deputy
        and steward_hosts_nobody
        and circle.steward not in circle.hosted,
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
        circle_id = plan.circle
        if plan.continues or await _is_unfinished(service, circle_id):
            continued = await client.call("circles.continue", {"circle": circle_id})
            circle_id = msgspec.convert(continued, _Continued).id
        if (await ShowPoster(circle_id).call(client)).state != "open":
            await MakePoster(circle_id, request.days).call(client)
        poster = await api.HostPoster(circle_id).call(client)
        # The old circle's poster must stop leading here. Otherwise a printed link would fall
        # back to that circle, which nobody stewards, once the new poster is replaced.
        predecessor = await _predecessor_of_own(service, circle_id)
        if predecessor and service.keyring.id in predecessor.hosts:
            await api.HostPoster(predecessor.id, agrees=False).call(client)
        note_taken_over(service, circle_id)
        return poster


async def _open_site(client: OfflineClient, request: api.TakeOver, *, has_site: bool) -> None:
    """Host at the addresses in a request. Raises ApiError if it has none, and there is no site."""
    if request.address is not None:
        await api.StartHosting(request.address).call(client)
    if request.wifi is not None:
        await api.HostOnWifi(request.wifi.interface, request.wifi.port).call(client)
    if not (has_site or request.address or request.wifi):
        message = N_("Phones have no address for your computer.")
        hint = N_("For phones on this Wi-Fi, add --wifi. For more ways: lichen host setup")
        raise ApiError("refused", message, hint)


async def _is_unfinished(service: Service, circle_id: str) -> bool:
    """Return whether a deputy's take-over was interrupted between founding a circle and its poster.

    The owner is the steward of that new circle, so the plan says that nothing is to be continued.
    But ``circles.continue`` may have steps left, and is called again.
    """
    predecessor = await _predecessor_of_own(service, circle_id)
    own_id = service.keyring.id
    is_deputy = (
        predecessor is not None and predecessor.deputy == own_id and predecessor.has_joined(own_id)
    )
    return is_deputy and not (await service.peer_for("").circles.find(circle_id)).posters


async def _predecessor_of_own(service: Service, circle_id: str) -> Circle | None:
    """Return the circle that this one continues, if the owner has founded this one; else None."""
    circles = service.peer_for("").circles
    circle = await circles.find(circle_id)
    if circle.continues is None or circle.founder != service.keyring.id:
        return None
    return await asyncio.to_thread(circles.get, circle.continues)
