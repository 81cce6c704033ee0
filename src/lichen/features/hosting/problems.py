"""What a host has to attend to: addresses, posters, seats, disk, backups, clock and members."""

from collections.abc import Iterator

from lichen.api.health import backlog_of
from lichen.api.requests.health import Problem
from lichen.features.hosting import funnel
from lichen.features.hosting.addresses import host_of
from lichen.features.hosting.backups import backup_warning
from lichen.features.hosting.host import NO_ADDRESS, Host
from lichen.features.hosting.member import Member
from lichen.features.hosting.newcomers import new_poster_warning, poster_warnings, seats_warning
from lichen.features.hosting.phone_refusal import phone_refusal
from lichen.features.https.address import LOOPBACK
from lichen.features.recovery.backup_failure import NOT_BACKED_UP, BackupFailure
from lichen.node.errors import ApiError
from lichen.node.runtime.feature_hooks import Finding
from lichen.node.runtime.home import retirement_of
from lichen.node.runtime.service import Service
from lichen.node.signing.status import publishing_of
from lichen.store.maintenance.report import RESTORED
from lichen.system import shell
from lichen.words import N_, Phrase, phrase_of

DISK_FULL = N_("The disk is nearly full, so members can send only text.")
PHONES_CUT_OFF = N_("Some neighbours' phones know only an address that no longer leads here.")
_RESTORE = N_("To take it from a backup: lichen host restore FOLDER")


def hosting_problems(service: Service) -> list[Problem]:
    """Return the problems of a host. They name no member, since reports are shared to get help."""
    return list(_problems(Host.of(service)))


def health_problems(service: Service) -> list[Problem]:
    """Return the problems of a running host. Without a running peer, its site is not tried."""
    if not service.context.is_listening:
        return []
    return [*hosting_problems(service), *_backlogs(Host.of(service))]


def _backlogs(host: Host) -> Iterator[Problem]:
    members = host.roster.all()
    if behind := [e for e in members if e.is_entering or (e.service and backlog_of(e.service))]:
        words = N_(
            "Members whose messages are still being fetched or indexed: {number}.",
            number=len(behind),
        )
        yield Problem.of("indexing", ApiError("refused", words), is_failure=False)


def findings(service: Service) -> Iterator[Finding]:
    """Yield the problems for ``lichen doctor``. Without a running peer, only backups are known."""
    is_running = service.context.is_listening
    for each in hosting_problems(service) if is_running else _backup_problems(service):
        if each.check == "backups" and each.is_failure:  # the check of backups reports it
            continue
        verdict = "fail" if each.is_failure else "warn"
        yield Finding("hosting", verdict, each.error.message, each.error.hint)


def _problems(host: Host) -> Iterator[Problem]:
    if moved := retirement_of(host.service.home):  # any other advice would be to go on here
        yield Problem.of("publishing", moved)
        return
    if refusal := phone_refusal():  # a host's backup has been restored there
        yield Problem.of("members", refusal)
        return
    yield from _address_problems(host)
    if not host.has_disk_space():
        yield Problem.of("disk", ApiError("limit", DISK_FULL, N_("Free up disk space.")))
    if warning := host.roster.files.warning():
        yield Problem.of("disk", warning, is_failure=False)
    if host.hold.question != "elsewhere":  # otherwise the question below says it
        yield from _backup_problems(host.service)
    if host.service.shell.phone_clocks.disagree():
        words = N_(
            "Phones show another time than this computer, which dates all members' messages."
        )
        error = ApiError("invalid", words, N_("Check the date and time on this computer."))
        yield Problem.of("clock", error, is_failure=False)
    yield from _newcomer_problems(host)
    # A host who has left a circle still lets its computers in, but only updated ones dial it.
    is_reached = any(map(host.service.shell.core.is_reached, host.service.circle_feeds.computers()))
    if host.admission.is_outside and not is_reached and host.terms.ends_s is None:
        words = N_("You are in no circle with your members, so their messages may not get out.")
        error = ApiError("refused", words, N_("Ask a member for an invitation."))
        yield Problem.of("members", error, is_failure=False)
    if host.terms.ends_s is None:
        yield from host.standbys.problems()
    if waiting := host.hold.problem:
        yield Problem.of("publishing", waiting)
    elif (publishing := publishing_of(host.service.context)).state != "allowed":
        words = N_("Requests to join wait until you allow publishing.")
        error = ApiError("refused", words, publishing.remedy)
        yield Problem.of("publishing", error, is_failure=False)
    yield from _fork_problems(host)
    for error in host.roster.unreadable.values():
        yield Problem.of("members", ApiError(error.slug, error.message, _RESTORE))
    for member in host.roster.all():
        if fault := fault_of(member):
            words = N_(
                "Member {id} has stopped: {reason}", id=member.folder.name, reason=fault.message
            )
            yield Problem.of("members", ApiError(fault.slug, words, _remedy(member, fault)))


def _newcomer_problems(host: Host) -> Iterator[Problem]:
    """Yield what keeps newcomers out. Members are not affected, so none is a failure."""
    if warning := new_poster_warning(host):
        yield Problem.of("poster", warning, is_failure=False)
    for _circle, expiry in poster_warnings(host):
        yield Problem.of("poster", expiry, is_failure=False)
    if warning := seats_warning(host):
        yield Problem.of("seats", warning, is_failure=False)


def _fork_problems(host: Host) -> Iterator[Problem]:
    """Warn of members who have seen both branches of the host's feed, and so accept no more."""
    own = host.service.keyring.id
    logs = (each.service.store.log for each in host.roster.all() if each.service)
    if number := sum(log.is_forked(own) for log in logs):
        words = N_(
            "Your messages have split in two. Members who no longer get them: {number}.",
            number=number,
        )
        hint = N_("To reach them again, move to a new identity: lichen identity move --help")
        yield Problem.of("members", ApiError("invalid", words, hint), is_failure=False)


def backup_problem(service: Service) -> Problem | None:
    """Return why members could be lost with this computer. A disk that does not work fails."""
    if failure := BackupFailure.of(service).current():
        words = Phrase("{first} {second}", {"first": NOT_BACKED_UP, "second": failure.message})
        return Problem.of("backups", ApiError(failure.slug, words, failure.hint))
    warning = backup_warning(service)
    return Problem.of("backups", warning, is_failure=False) if warning else None


def _backup_problems(service: Service) -> Iterator[Problem]:
    if problem := backup_problem(service):
        yield problem


def _address_problems(host: Host) -> Iterator[Problem]:
    """Yield what is wrong at each address. Only at the main one does that count as a failure."""
    site = host.addresses.status()
    if site.error is not None:
        yield Problem.of("certificate", site.error, is_failure=not host.addresses.is_usable)
    elif not site.origin:
        yield Problem.of("certificate", ApiError("failed", *NO_ADDRESS))
    elif not site.is_open:
        words = N_("The members' site is not open.")
        hint = N_("See: lichen host start --help")
        yield Problem.of("certificate", ApiError("failed", words, hint))
    if warning := untried_warning(host):
        yield Problem.of("untried", warning, is_failure=False)
    if warning := host.addresses.wifi.warning():
        yield Problem.of("wifi", warning, is_failure=False)
    closed_hosts, _open_hosts = hosts_left_behind(host)
    if site.is_open and closed_hosts:
        hint = N_("Run: {command}", command="lichen host sign-in NAME")
        yield Problem.of("address", ApiError("unreachable", PHONES_CUT_OFF, hint), is_failure=False)
    for each in host.addresses.others():
        if error := each.status().error:
            words = Phrase("{origin}: {why}", {"origin": each.origin, "why": error.message})
            hint = N_("If nobody needs it any more: lichen host close {origin}", origin=each.origin)
            can_trust = each is host.addresses.wifi and host.addresses.wifi.route_to_trust
            remedy = error.hint if can_trust else hint
            yield Problem.of("address", ApiError(error.slug, words, remedy), is_failure=False)


def hosts_left_behind(host: Host) -> tuple[set[str], set[str]]:
    """Return the host names at which phones can no longer be brought to the main address.

    The first set has those that are closed. The second has those that still serve the phones, as
    the Wi-Fi address does after the time for moving on has passed.
    """
    known = {member.record.former_host for member in host.roster.all() if member.needs_address}
    left_behind = known - {""} - set(map(host_of, host.awaited_origins()))
    still_open = {host_of(site.origin) for site in host.addresses.others() if site.is_open}
    return left_behind - still_open, left_behind & still_open


def untried_warning(host: Host) -> ApiError | None:
    """Return a warning if nobody has reached a public address that may well not work."""
    addresses = host.addresses
    if not addresses.is_untried:
        return None
    if funnel.is_funnel_name(addresses.public.host):
        words = N_("Nobody has reached {origin} from outside yet.", origin=addresses.public.origin)
        hint = N_("Open it on a phone whose Wi-Fi and Tailscale are off.")
        return ApiError("unreachable", words, hint)
    if not addresses.others():
        return _only_site_untried(host) if addresses.is_usable else None
    words = N_(
        "Nobody has reached {origin} yet. Until then, only new posters and links lead there.",
        origin=addresses.public.origin,
    )
    hint = N_("Open the new address once, to check that it leads here.")
    has_port = any(each.address.domain and not each.address.is_proxied for each in addresses.former)
    if has_port and addresses.public.address.is_proxied:
        hint = N_(
            "If your proxy needs port 443, first put the former name behind it, or close that."
        )
    return ApiError("unreachable", words, hint)


def _only_site_untried(host: Host) -> ApiError | None:
    site = host.website
    address = f"{LOOPBACK}:{site.address.port}"
    if host.service.store.local.setting(RESTORED) is None:
        words = N_("Nobody has reached {origin} yet.", origin=site.origin)
        hint = N_(
            "Set up your proxy to forward to {address}, and open the site once.", address=address
        )
        return ApiError("unreachable", words, hint) if site.address.is_proxied else None
    words = N_("Nobody has reached {origin} since the restore.", origin=site.origin)
    hint = N_("Check that the name leads to this computer, and open the address once.")
    if site.address.is_proxied:
        hint = N_(
            "Backups do not include your proxy. Set it up to forward to {address}, and open the "
            "site once.",
            address=address,
        )
    return ApiError("unreachable", words, hint)


def fault_of(member: Member) -> ApiError | None:
    """Return why a member's peer does not work, although it should."""
    if member.service is None:
        return member.fault if member.should_run else None
    store = member.service.store
    if store.health.damage:
        return ApiError("damaged", N_("Data on disk is damaged"))
    if store.pause is not None and store.pause.reason == "fork":
        return ApiError("invalid", N_("Their messages exist in two versions."))
    if store.trouble is not None:
        reason = phrase_of(store.trouble.reason)
        return ApiError("limit", N_("Cannot write to disk: {reason}", reason=reason))
    return None


def _remedy(member: Member, fault: ApiError) -> str:
    if fault.slug != "damaged":
        return fault.hint
    command = shell.join(["lichen", "fsck", "--heal", "--home", str(member.folder)])
    return N_(
        "Stop Lichen and run {command}, or use a backup: lichen host restore FOLDER",
        command=command,
    )
