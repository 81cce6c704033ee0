"""What a host has to attend to: addresses, posters, seats, disk, backups, clock and members.

A host runs its members' peers, which their phones reach at its site. These problems are listed by
``lichen host status`` (``hosting_problems``), ``health`` (``health_problems``) and ``doctor``
(``findings``). Each has the name of a check, and is a failure unless ``is_failure=False`` makes it
a warning. They name no member, since reports are shared to get help.

The site has a *main* address, to which links lead, and may have others: the Wi-Fi's and former
ones. The check "certificate" reports that the main address is missing, closed or has any error, and
"address" reports trouble at the others. The *hold* is a pause in signing until the host's owner has
answered a question.
"""

from collections.abc import Iterator

from lichen.api.health import backlog_of
from lichen.api.requests.health import Problem
from lichen.features.hosting import funnel
from lichen.features.hosting.addresses import host_of
from lichen.features.hosting.host import NO_ADDRESS, Host
from lichen.features.hosting.member import Member
from lichen.features.hosting.newcomers import new_poster_warning, poster_warnings, seats_warning
from lichen.features.hosting.phone_refusal import phone_refusal
from lichen.features.hosting.wording import NO_BACKUP
from lichen.features.https.address import LOOPBACK
from lichen.features.recovery.backup_failure import NOT_BACKED_UP, BackupFailure
from lichen.features.recovery.backups import OVERDUE, Backups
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
    """Return the problems of a host whose peer is running."""
    return list(_problems(Host.of(service)))


def health_problems(service: Service) -> list[Problem]:
    """Return a host's problems and backlogs. Without a running peer, nothing is checked."""
    if not service.context.is_listening:
        return []
    return [*hosting_problems(service), *_backlogs(Host.of(service))]


def _backlogs(host: Host) -> Iterator[Problem]:
    behind = [
        member
        for member in host.roster.all()
        if member.is_entering or (member.service and backlog_of(member.service))
    ]
    if behind:
        message = N_(
            "Members whose messages are still being fetched or indexed: {number}.",
            number=len(behind),
        )
        yield Problem.of("indexing", ApiError("refused", message), is_failure=False)


def findings(service: Service) -> Iterator[Finding]:
    """Yield the problems for ``lichen doctor``. Without a running peer, only backups are known."""
    is_running = service.context.is_listening
    problems = hosting_problems(service) if is_running else _backup_problems(service)
    for problem in problems:
        # ``doctor`` has a check of its own for backups, which reports a failure.
        if problem.check == "backups" and problem.is_failure:
            continue
        verdict = "fail" if problem.is_failure else "warn"
        yield Finding("hosting", verdict, problem.error.message, problem.error.hint)


def _problems(host: Host) -> Iterator[Problem]:
    # The host has moved to another computer, and any other advice would be to go on here.
    if retirement := retirement_of(host.service.home):
        yield Problem.of("publishing", retirement)
        return
    if refusal := phone_refusal():  # a host's backup has been restored there
        yield Problem.of("members", refusal)
        return
    yield from _address_problems(host)
    if not host.has_disk_space():
        yield Problem.of("disk", ApiError("limit", DISK_FULL, N_("Free up disk space.")))
    if warning := host.roster.files.warning():
        yield Problem.of("disk", warning, is_failure=False)
    # While the host may run elsewhere, it makes no backups, and the hold is reported below.
    if host.hold.question != "elsewhere":
        yield from _backup_problems(host.service)
    if host.service.shell.phone_clocks.disagree():
        message = N_(
            "Phones show another time than this computer, which dates all members' messages."
        )
        error = ApiError("invalid", message, N_("Check the date and time on this computer."))
        yield Problem.of("clock", error, is_failure=False)
    yield from _newcomer_problems(host)
    # A host who has left a circle still lets that circle's computers in, but only updated ones
    # dial it. So the warning stays until one of them is connected.
    circle_computers = host.service.circle_feeds.computers()
    is_reached = any(map(host.service.shell.core.is_reached, circle_computers))
    if host.admission.is_outside and not is_reached and host.terms.ends_s is None:
        message = N_("You are in no circle with your members, so their messages may not get out.")
        error = ApiError("refused", message, N_("Ask a member for an invitation."))
        yield Problem.of("members", error, is_failure=False)
    if host.terms.ends_s is None:
        yield from host.standbys.problems()
    if hold_problem := host.hold.problem:
        yield Problem.of("publishing", hold_problem)
    elif (publishing := publishing_of(host.service.context)).state != "allowed":
        message = N_("Requests to join wait until you allow publishing.")
        error = ApiError("refused", message, publishing.remedy)
        yield Problem.of("publishing", error, is_failure=False)
    yield from _fork_problems(host)
    for error in host.roster.unreadable.values():
        yield Problem.of("members", ApiError(error.slug, error.message, _RESTORE))
    for member in host.roster.all():
        if member_error := peer_error(member):
            message = N_(
                "Member {id} has stopped: {reason}",
                id=member.folder.name,
                reason=member_error.message,
            )
            yield Problem.of(
                "members", ApiError(member_error.slug, message, _remedy(member, member_error))
            )


def _newcomer_problems(host: Host) -> Iterator[Problem]:
    """Yield what keeps newcomers out. Members are not affected, so none is a failure."""
    if warning := new_poster_warning(host):
        yield Problem.of("poster", warning, is_failure=False)
    for _circle, expiry in poster_warnings(host):
        yield Problem.of("poster", expiry, is_failure=False)
    if warning := seats_warning(host):
        yield Problem.of("seats", warning, is_failure=False)


def _fork_problems(host: Host) -> Iterator[Problem]:
    """Warn of members who have seen two versions of the host's feed, and so accept no more."""
    own_id = host.service.keyring.id
    logs = (member.service.store.log for member in host.roster.all() if member.service)
    if count := sum(log.is_forked(own_id) for log in logs):
        message = N_(
            "Your messages have split in two. Members who no longer get them: {number}.",
            number=count,
        )
        hint = N_("To reach them again, move to a new identity: lichen identity move --help")
        yield Problem.of("members", ApiError("invalid", message, hint), is_failure=False)


def backup_problem(service: Service) -> Problem | None:
    """Return why members could be lost with this computer, or None.

    Backups that do not work are a failure. Missing or overdue ones are a warning.
    """
    if failure := BackupFailure.of(service).current():
        message = Phrase("{first} {second}", {"first": NOT_BACKED_UP, "second": failure.message})
        return Problem.of("backups", ApiError(failure.slug, message, failure.hint))
    warning = backup_warning(service)
    return Problem.of("backups", warning, is_failure=False) if warning else None


def backup_warning(service: Service) -> ApiError | None:
    """Return why members could be lost with this computer, or None if backups are in order.

    It reads only the saved status, and does not touch the backup disk.
    """
    status = Backups.of(service).status()
    if status.problem and status.needs_attention:
        return status.problem
    if status.last_s is None or status.is_same_disk:
        return ApiError(
            "not-found",
            NO_BACKUP,
            N_("Run: {command}", command="lichen identity backups set FOLDER"),
        )
    if status.is_overdue:
        hint = N_("Run: {command}", command="lichen identity backups now")
        return ApiError("failed", OVERDUE, hint)
    return None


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
        message = N_("The members' site is not open.")
        hint = N_("See: lichen host start --help")
        yield Problem.of("certificate", ApiError("failed", message, hint))
    if warning := untried_warning(host):
        yield Problem.of("untried", warning, is_failure=False)
    if warning := host.addresses.wifi.warning():
        yield Problem.of("wifi", warning, is_failure=False)
    closed_hosts, _open_hosts = hosts_left_behind(host)
    if site.is_open and closed_hosts:
        hint = N_("Run: {command}", command="lichen host sign-in NAME")
        yield Problem.of("address", ApiError("unreachable", PHONES_CUT_OFF, hint), is_failure=False)
    for other_site in host.addresses.others():
        if error := other_site.status().error:
            message = Phrase("{origin}: {why}", {"origin": other_site.origin, "why": error.message})
            hint = N_(
                "If nobody needs it any more: lichen host close {origin}", origin=other_site.origin
            )
            # If the owner could trust this Wi-Fi, the error's own hint is better than closing it.
            can_trust = other_site is host.addresses.wifi and host.addresses.wifi.route_to_trust
            remedy = error.hint if can_trust else hint
            yield Problem.of("address", ApiError(error.slug, message, remedy), is_failure=False)


def hosts_left_behind(host: Host) -> tuple[set[str], set[str]]:
    """Return the host names that members' phones know, but cannot bring a session from.

    Those members need a sign-in link for the main address. The first set has the names that are
    closed. The second has those that still serve the phones, as the Wi-Fi address does after the
    time for moving on has passed.
    """
    known_hosts = {
        member.record.former_host for member in host.roster.all() if member.needs_address
    }
    left_behind = known_hosts - {""} - set(map(host_of, host.awaited_origins()))
    still_open = {host_of(site.origin) for site in host.addresses.others() if site.is_open}
    return left_behind - still_open, left_behind & still_open


def untried_warning(host: Host) -> ApiError | None:
    """Return a warning if nobody has reached the public address, which may well not work."""
    addresses = host.addresses
    if not addresses.is_untried:
        return None
    # Devices in the host's Tailscale account reach such a name even if nobody else can.
    if funnel.is_funnel_name(addresses.public.host):
        message = N_(
            "Nobody has reached {origin} from outside yet.", origin=addresses.public.origin
        )
        hint = N_("Open it on a phone whose Wi-Fi and Tailscale are off.")
        return ApiError("unreachable", message, hint)
    if not addresses.others():
        # An address that is not usable is reported with its own error.
        return _sole_address_warning(host) if addresses.is_usable else None
    message = N_(
        "Nobody has reached {origin} yet. Until then, only new posters and links lead there.",
        origin=addresses.public.origin,
    )
    hint = N_("Open the new address once, to check that it leads here.")
    former_holds_port = any(
        site.address.domain and not site.address.is_proxied for site in addresses.former
    )
    if former_holds_port and addresses.public.address.is_proxied:
        hint = N_(
            "If your proxy needs port 443, first put the former name behind it, or close that."
        )
    return ApiError("unreachable", message, hint)


def _sole_address_warning(host: Host) -> ApiError | None:
    """Return the warning for an untried address that is the host's only one.

    Return None unless there is a cause for doubt: a proxy that has to be set up, or a restore.
    """
    site = host.website
    address = f"{LOOPBACK}:{site.address.port}"
    if host.service.store.local.setting(RESTORED) is None:
        message = N_("Nobody has reached {origin} yet.", origin=site.origin)
        hint = N_(
            "Set up your proxy to forward to {address}, and open the site once.", address=address
        )
        return ApiError("unreachable", message, hint) if site.address.is_proxied else None
    message = N_("Nobody has reached {origin} since the restore.", origin=site.origin)
    hint = N_("Check that the name leads to this computer, and open the address once.")
    if site.address.is_proxied:
        hint = N_(
            "Backups do not include your proxy. Set it up to forward to {address}, and open the "
            "site once.",
            address=address,
        )
    return ApiError("unreachable", message, hint)


def peer_error(member: Member) -> ApiError | None:
    """Return why a member's peer does not work although it should, or None."""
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


def _remedy(member: Member, error: ApiError) -> str:
    if error.slug != "damaged":
        return error.hint
    command = shell.join(["lichen", "fsck", "--heal", "--home", str(member.folder)])
    return N_(
        "Stop Lichen and run {command}, or use a backup: lichen host restore FOLDER",
        command=command,
    )
