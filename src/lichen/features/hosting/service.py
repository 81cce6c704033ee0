"""The API methods of hosting, which ``lichen host`` and the pages in Settings call.

A host runs a peer for each of its members, who reach it from a phone through the host's site. They
join by a *poster*: a circle's link, which leads here once the host has agreed to it. The *terms*
are the host's limits and end date, and a member's *words* are their key as recovery words.

``api.py`` declares and describes each request. The handlers here check it, and leave the work to
``Host`` and its parts. The lock "hosting" makes changes of address and restores take turns.
"""

import asyncio
import time
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from lichen.api.call import own_methods
from lichen.appkit.successors import replaced_keys
from lichen.features.hosting import api, limits
from lichen.features.hosting.questions import answer_host_question, get_host_question
from lichen.features.hosting.relocation.service import check_host_move, move_host
from lichen.features.hosting.standby.service import check_take_over, take_over
from lichen.features.https.api import SiteAddress, SiteStatus
from lichen.features.invites.posters.host_link import link_to_host
from lichen.feed.circles import ASKED_NAME_CHARACTERS_MAX
from lichen.feed.member_profiles import PLACE_CHARACTERS_MAX
from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import ApiError, store_errors
from lichen.node.interface.app import Method
from lichen.node.later import later
from lichen.node.runtime.home import refuse_retired
from lichen.node.runtime.service import Service
from lichen.node.tasks import finish, wait_at_most
from lichen.store.maintenance.manifest import copying_to
from lichen.text.lines import clean_line
from lichen.words import N_
from lichen.words.words import DAY_S

if TYPE_CHECKING:
    from lichen.features.hosting import (
        missing_site,
        moving_away,
        problems,
        records,
        restore,
        restore_mark,
        words_requests,
    )
    from lichen.features.hosting.host import Host
    from lichen.features.hosting.member import Member
else:  # imported on first use, since most peers host nobody
    missing_site = later("lichen.features.hosting.missing_site")
    moving_away = later("lichen.features.hosting.moving_away")
    problems = later("lichen.features.hosting.problems")
    records = later("lichen.features.hosting.records")
    restore = later("lichen.features.hosting.restore")
    restore_mark = later("lichen.features.hosting.restore_mark")
    words_requests = later("lichen.features.hosting.words_requests")
    Host = later("lichen.features.hosting.host:Host")


async def start_hosting(service: Service, request: api.StartHosting) -> api.HostingStatus:
    """Turn hosting on, or change it. Raises ApiError."""
    host = _running_host(service)
    async with service.lock("hosting"):
        keeps_address = request.address is None and host.addresses.origin
        # With no address at all, the empty one makes ``set_public`` ask for one.
        change = partial(host.addresses.set_public, request.address or SiteAddress())
        await host.turn_on(None if keeps_address else change)
        host.change_terms(
            members_max=request.members_max or host.terms.members_max,
            quota_bytes=request.quota_bytes or host.terms.quota_bytes,
        )
    return await get_hosting(service, api.GetHosting())


async def host_on_wifi(service: Service, request: api.HostOnWifi) -> api.HostingStatus:
    """Open the site on the present network. Raises ApiError."""
    host = _running_host(service)
    async with service.lock("hosting"):
        await host.turn_on(partial(host.addresses.wifi.turn_on, request.interface, request.port))
    return await get_hosting(service, api.GetHosting())


async def trust_wifi(service: Service, request: api.TrustWifi) -> api.HostingStatus:
    """Trust the Wi-Fi's interface, subnet and gateway, or stop that. Raises ApiError."""
    host = _enabled_host(service)
    async with service.lock("hosting"):
        await host.addresses.wifi.trust(request.route)
    return await get_hosting(service, api.GetHosting())


async def close_address(service: Service, request: api.CloseAddress) -> api.HostingStatus:
    """Close an address. Raises ApiError."""
    host = _enabled_host(service)
    async with service.lock("hosting"):
        # ``turn_on`` also updates posters and members if another address becomes the main one.
        await host.turn_on(partial(host.addresses.close, request.address))
    return await get_hosting(service, api.GetHosting())


async def get_hosting(service: Service, _request: api.GetHosting) -> api.HostingStatus:
    """Return the state of hosting."""
    if not service.home.is_host:
        # Hosting may be off because a restore lacked the members' backups.
        restore_problems = tuple(missing_site.problems(service))
        return api.HostingStatus(
            is_on=False, site=SiteStatus(), address=SiteAddress(), problems=restore_problems
        )
    host = _running_host(service)
    await host.addresses.wifi.wait_for_first_check()
    own_id = service.keyring.id
    posters = [
        api.HostedPoster(
            circle.id,
            _short_name(circle.name),
            link_to_host(service, circle, own_id),
            await host.admission.has_moved(circle),
        )
        for circle in await host.admission.agreed()
        # Without an address, the link would be the one that the circle last heard of.
        if host.addresses.origin
    ]
    return api.HostingStatus(
        is_on=True,
        site=host.addresses.status(),
        address=host.website.address,
        members=host.roster.seats_taken(),
        members_max=host.terms.members_max,
        quota_bytes=host.terms.quota_bytes,
        ends_at=host.terms.ends_s,
        posters=tuple(posters),
        problems=tuple(problems.hosting_problems(service)),
        wifi=host.addresses.wifi.status() if host.addresses.wifi.origin else None,
        wifi_state=host.addresses.wifi.state if host.addresses.wifi.origin else "off",
        former=tuple(site.status() for site in host.addresses.former),
        standbys=tuple(host.standbys.all()),
        route_to_trust=host.addresses.wifi.route_to_trust,
        trusted_route=host.addresses.wifi.trusted_route,
    )


async def end_hosting(service: Service, request: api.EndHosting) -> api.HostingStatus:
    """Announce the end of hosting, or cancel that if ``days`` is None. Raises ApiError."""
    if request.days is None:
        await _enabled_host(service).cancel_end()
    else:
        # After a restore without members, hosting is off already, and only the warning has to end.
        if not missing_site.is_missing(service):
            await _enabled_host(service).end(time.time() + request.days * DAY_S)
        missing_site.dismiss(service)
    return await get_hosting(service, api.GetHosting())


async def host_poster(service: Service, request: api.HostPoster) -> api.HostedPoster:
    """Agree to a poster, or withdraw. Raises ApiError."""
    host = _enabled_host(service)
    link = ""
    circle = await service.peer_for("").circles.find(request.circle)
    if request.agrees:
        _refuse_if_ending(host)
        link = await host.admission.agree(circle.id, host.require_origin())
    else:
        await host.admission.withdraw(circle.id)
    return api.HostedPoster(circle.id, _short_name(circle.name), link)


async def agree_to_own_poster(service: Service, circle: MsgId) -> None:
    """Let a poster that a host has just made for a private circle lead here. Raises ApiError.

    This is the feature's hook ``on_poster``, and no API method.
    """
    if service.home.is_host:
        host = Host.of(service)
        if host.addresses.origin and host.terms.ends_s is None:
            await host.admission.agree(circle, host.addresses.origin)


async def list_members(service: Service, request: api.ListMembers) -> list[api.MemberRow]:
    """Return the members. Raises ApiError."""
    if request.member is not None:
        return [await _row_of(service, await _enabled_host(service).roster.named(request.member))]
    if not service.home.is_host:
        return []
    roster = Host.of(service).roster
    await roster.read_circles()
    house_numbers = await asyncio.to_thread(_house_numbers, service)
    return [await _row_of(service, member, house_numbers) for member in roster.all()]


async def sign_in_member(service: Service, request: api.SignInMember) -> api.MemberLink:
    """Make a sign-in link. Raises ApiError."""
    host = _enabled_host(service)
    member = await host.roster.named(request.member)
    origin = host.require_origin()
    until_s = time.time() + limits.SIGN_IN_S_MAX
    token, link = records.new_link(until_s, local_host=host.addresses.local_host(origin))
    member.change(sign_in=link)
    row = await _row_of(service, member)
    return api.MemberLink(
        link=f"{origin}/sign-in/{token}",
        name=row.name,
        expires_at=link.until_s,
        feed=row.feed,
        place=row.place,
    )


async def note_member_words(service: Service, request: api.NoteMemberWords) -> api.MemberRow:
    """Note that a member has written their words down. Raises ApiError."""
    member = await _enabled_host(service).roster.named(request.member)
    member.change(words_request=None)
    member.note_words()
    return await _row_of(service, member)


async def invite_member(service: Service, request: api.InviteMember) -> api.MemberLink:
    """Return a link with which somebody can move their key here. Raises ApiError.

    It replaces an earlier link for the same name.
    """
    host = _enabled_host(service)
    name = _short_name(request.name)
    now_s = time.time()
    if not name:
        raise ApiError("usage", N_("Give the name of the person."))
    _refuse_if_ending(host)
    origin = host.require_origin()
    # Others on the Wi-Fi can pose as a private address, and would get the words.
    if host.addresses.local_host(origin):
        message = N_("Moving here takes recovery words, which are not safe at a Wi-Fi address.")
        raise ApiError("refused", message, N_("Get a public address first."))
    token, link = records.new_link(now_s + limits.CONSENT_S_MAX, name)
    others = [
        consent
        for consent in host.terms.consents
        if consent.until_s > now_s and consent.name != name
    ]
    host.change_terms(consents=(*others, link))
    return api.MemberLink(f"{origin}/move-here/{token}", name, link.until_s)


async def remove_member(service: Service, request: api.RemoveMember) -> api.MemberRow:
    """Stop a member's peer for good. Raises ApiError.

    It waits briefly for their last messages to reach the host, so the row may still say "leaving".
    """
    member = await _enabled_host(service).roster.named(request.member)
    if member.record.state == "asking":
        message = N_("{name} has not been admitted.", name=member.record.name)
        raise ApiError("refused", message, N_("Delete the request instead."))
    member.move_out(is_removed=True)
    await wait_at_most(limits.HOLD_S, _wait_until_left(member))
    return await _row_of(service, member)


async def _wait_until_left(member: "Member") -> None:
    while member.record.state != "left":
        await member.next_change().wait()


async def delete_member(service: Service, request: api.DeleteMember) -> api.MemberRow:
    """Delete a member's folder. Raises ApiError."""
    host = _enabled_host(service)
    async with host.roster.lock:
        member = await host.roster.named(request.member)
        await finish(host.roster.delete(member))  # to the end, even if the caller goes away
    await host.admission.report_deleted()  # so that no steward admits the deleted key
    await host.check()  # after an announced end, deleting the last member turns hosting off
    return await _row_of(service, member)


async def confirm_deleting(service: Service, request: api.ConfirmDeleting) -> api.MemberRow:
    """Answer a member's request to delete their posts. Raises ApiError."""
    member = await _enabled_host(service).roster.named(request.member)
    moving_away.answer_deleting(member.service, agrees=request.agrees)
    return await _row_of(service, member)


async def restore_members(service: Service, request: api.RestoreMembers) -> int:
    """Restore members from the host's backups. All peers pause meanwhile. Raises ApiError."""

    async def run() -> int:
        async with service.lock("hosting"):
            await _running_host(service).close()
            try:
                return await asyncio.to_thread(_restore, service, Path(request.folder))
            finally:
                await Host.of(service).reopen()

    return await finish(run())  # a caller who goes away must not interrupt it


def _restore(service: Service, folder: Path) -> int:
    """Restore members, and return how many. Blocks.

    If none was here, the host itself has come back without them. That counts as a restore of the
    host, so the backup disk gets its mark for the old computer, and the owner is asked about
    removals from circles.
    """
    directory = service.home.directory
    saved = restore.find_saved(folder, service.keyring)
    if saved is not None and not records.member_folders(directory):
        with store_errors(), copying_to(directory):
            restore_mark.note_restore(saved, directory)
    return restore.restore_missing(service, folder)


def _running_host(service: Service) -> Host:
    """Return the ``Host`` of a peer that keeps running, on or off. Raises ApiError for others."""
    refuse_retired(service.home)
    # A brief peer listens for one command only.
    if not service.context.is_listening or service.context.is_brief:
        message = N_("Hosting needs a running peer.")
        raise ApiError("unreachable", message, N_("Start one: lichen start"))
    return Host.of(service)


def _enabled_host(service: Service) -> Host:
    """Return the ``Host`` of a running peer on which hosting is on. Raises ApiError otherwise."""
    if not service.home.is_host:
        raise ApiError("refused", N_("Hosting is off."), N_("See: lichen host start --help"))
    return _running_host(service)


def _refuse_if_ending(host: Host) -> None:
    if host.terms.ends_s is not None:
        raise ApiError("refused", N_("You have announced the end of hosting. Cancel that first."))


def _short_name(name: str) -> str:
    return clean_line(name, ASKED_NAME_CHARACTERS_MAX)


async def _row_of(
    service: Service, member: "Member", house_numbers: Mapping[FeedId, str] | None = None
) -> api.MemberRow:
    """Return a member's row. A list passes ``house_numbers``, so that they are read only once."""
    record = member.record
    if house_numbers is None:
        house_numbers = await asyncio.to_thread(_house_numbers, service)
    return api.MemberRow(
        id=member.folder.name,
        feed=record.feed,
        name=record.name,
        state=_state_of(member),
        since=record.since_s,
        used_bytes=member.used_bytes(),
        has_words=record.has_words,
        is_steward=member.is_steward,
        needs_address=member.needs_address,
        asks_for_words=words_requests.open_request(member.folder, record) is not None,
        place=house_numbers.get(record.feed, record.ask.place if record.ask else ""),
        is_replaced=await asyncio.to_thread(_is_replaced, service, member),
        is_stolen=record.is_stolen,
        asks_to_delete=moving_away.asks_to_delete(member.service),
        circles=await asyncio.to_thread(_circle_names, service, member),
    )


def _circle_names(service: Service, member: "Member") -> tuple[str, ...]:
    """Return the names of the host's circles that a member is in; none if they cannot be read.

    A community is a circle with those that continue it, and is listed once, by its latest name.
    """
    with suppress(ApiError), store_errors():
        circles = service.peer_for("").circles
        communities = map(circles.community, circles.of(service.keyring.id))
        listing = (community for community in communities if community.is_here(member.record.feed))
        names = {community.latest.id: community.latest.name for community in listing}
        return tuple(map(_short_name, names.values()))
    return ()


def _is_replaced(service: Service, member: "Member") -> bool:
    """Return whether another key has a member's place in one of the host's circles."""
    with suppress(ApiError), store_errors():
        peer = service.peer_for("")
        return member.record.feed in replaced_keys(peer, peer.circles.of(peer.id))
    return False


def _house_numbers(service: Service) -> dict[FeedId, str]:
    """Return the house numbers that the host's circles show. The newest circle wins."""
    with suppress(ApiError), store_errors():
        circles = service.peer_for("").circles
        return {
            feed: clean_line(profile.place, PLACE_CHARACTERS_MAX)
            for circle in circles.of(service.keyring.id)
            for feed, profile in circles.community(circle).profiles().items()
            if profile.place
        }
    return {}


def _state_of(member: "Member") -> str:
    """Return the state for ``MemberRow``, which tells more cases apart than the record."""
    record = member.record
    match record.state:
        case "asking" if record.ask and record.ask.is_refused:
            return "refused"
        case "active" if problems.peer_error(member) or not member.should_run:
            return "stopped"
        case "active" if record.is_unconfirmed or record.was_left_alone:
            return "unconfirmed"
        case "left" if record.is_removed:
            return "removed"
    return record.state


METHODS: dict[str, Method] = own_methods(
    start_hosting,
    host_on_wifi,
    trust_wifi,
    close_address,
    get_hosting,
    end_hosting,
    host_poster,
    check_take_over,
    take_over,
    list_members,
    sign_in_member,
    note_member_words,
    invite_member,
    remove_member,
    delete_member,
    confirm_deleting,
    restore_members,
    get_host_question,
    answer_host_question,
    check_host_move,
    move_host,
)
